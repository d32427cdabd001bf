/** Whether a deployer, which applies one object at a time and has no bridge, can cut a call on the way. */

import { sortedJson } from '#base/json'
import { isWholeNamespace } from '#policies/access/access'
import { accessOf, type EditablePolicy, subjectOfPolicy } from '#policies/access/access-of'
import { beyond, containsEnd, within } from '#policies/access/beyond'
import { mayOverlap } from '#policies/access/overlap'
import { haveSameMeaning, nameOfPolicy } from '#policies/files/deployed-state'
import { type IsolatedPods, isolationsOfPolicy } from './policy-effect'

/** With `baseline-first`, the calls survive if the policies for every pod are deployed before the others. */
export type SyncOrder = 'any' | 'baseline-first' | 'none'

/** The arguments are the policies of one namespace. */
export function safeSyncOrder(before: readonly EditablePolicy[], after: readonly EditablePolicy[]): SyncOrder {
  if (!canCut(before, after)) return 'any'
  const baselines = after.filter((policy) => {
    const subject = subjectOfPolicy(policy)
    return subject !== undefined && isWholeNamespace(subject)
  })
  const between = [...byName([...before, ...baselines]).values()]
  const losesFirst = beyond(within(accessOf(before), accessOf(after)), accessOf(between)).length > 0
  const isolatesFirst = changesIsolation(before, between)
  return losesFirst || isolatesFirst || canCut(before, between) || canCut(between, after) ? 'none' : 'baseline-first'
}

const byName = (policies: readonly EditablePolicy[]): ReadonlyMap<string, EditablePolicy> =>
  new Map(policies.map((policy) => [nameOfPolicy(policy), policy]))

/**
 * During a sync, each policy has its old or its new version. A connection survives every such mix if one policy allows it
 * in both its versions, or if no version isolates its pod without allowing it.
 */
function canCut(before: readonly EditablePolicy[], after: readonly EditablePolicy[]): boolean {
  const [old, next] = [byName(before), byName(after)]
  const versions = [...new Set([...old.keys(), ...next.keys()])].map((name) => ({
    from: old.get(name),
    to: next.get(name),
  }))
  const changed = versions.filter(({ from, to }) => !haveSameMeaning(from, to))
  if (changed.length < 2) return false
  if (changesIsolation(before, after)) return true
  const accessIn = (policy: EditablePolicy | undefined): ReturnType<typeof accessOf> => accessOf(policy ? [policy] : [])
  const lost = changed.flatMap(({ from, to }) => beyond(accessIn(from), accessIn(to)))
  if (lost.length === 0) return false
  const kept = versions.flatMap(({ from, to }) => (from === to ? accessIn(from) : within(accessIn(from), accessIn(to))))
  const gained = changed.flatMap(({ from, to }) => beyond(accessIn(to), accessIn(from)))
  const [unkept, added] = [beyond(lost, kept), beyond(gained, kept)]
  return unkept.some((one) =>
    added.some(
      (other) => other.direction === one.direction && other.policy.name !== one.policy.name && mayOverlap(one, other),
    ),
  )
}

/** Whether some pod is not isolated throughout by one policy, although a version of another isolates it. */
function changesIsolation(before: readonly EditablePolicy[], after: readonly EditablePolicy[]): boolean {
  const isolationsIn = (policies: readonly EditablePolicy[]): ReadonlyMap<string, IsolatedPods> =>
    new Map(
      policies.flatMap((policy) =>
        isolationsOfPolicy(policy).map((isolation) => [nameOfPolicy(policy) + sortedJson(isolation), isolation]),
      ),
    )
  const [old, next] = [isolationsIn(before), isolationsIn(after)]
  const steady = [...old].flatMap(([key, isolation]) => (next.has(key) ? isolation : []))
  return [...old, ...next].some(
    ([key, { direction, pods }]) =>
      old.has(key) !== next.has(key) &&
      !steady.some((one) => one.direction === direction && containsEnd(one.pods, pods)),
  )
}
