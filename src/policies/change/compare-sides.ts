/** What differs between the files of a change, and the cluster's policies before and after it. */

import type { Cluster } from '#objects/model/cluster'
import { withNamespaces } from '#policies/assessment/deployed-mesh'
import {
  haveSameMeaning,
  hookPhaseOf,
  nameOfPolicy,
  policiesByName,
  policiesOf,
  policyKinds,
} from '#policies/files/deployed-state'
import { isPruned, ownerMarkOf, type Policy } from '#policies/files/policy-fate'
import type { UnreadSource } from '#policies/files/rendering'
import type { Decision, StoredDecision } from '#policies/store/decisions'
import { printDecision } from '#policies/store/decisions-text'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { ChangedLines } from './changed-lines'
import { compareLinesOfSides } from './changed-lines'
import { linesWithKeptRules } from './deleted-lines'
import { retiredWorkloads, type Uninstalled, uninstalledBy } from './retired-objects'
import { type ChangeSide, haveSameEffect, type NamespaceDoubt, objectTextsOf } from './side'

export type Difference = ChangedLines & {
  readonly base: ChangeSide
  readonly head: ChangeSide
  /** The policies that it adds, edits or deletes, by name. */
  readonly policies: ReadonlyMap<string, Policy>
  /** The namespaces in which it changes another object. */
  readonly withObjects: ReadonlySet<string>
  readonly addedDecisions: readonly Decision[]
  readonly removedDecisions: readonly StoredDecision[]
  readonly addedPatterns: readonly StatedPattern[]
  readonly removedPatterns: readonly StatedPattern[]
  /** The waits that only one side has, or that have another date. */
  readonly changedWaits: ChangeSide['decisions']['waits']
  /** The connections whose lines of an earlier format it deletes, if it edits no policy. */
  readonly keptRules: readonly string[]
  readonly changedSources: ChangeSide['unread']
  readonly removedSources: ChangeSide['unread']
  /** The changed sources that were not read, and that no namespace is known to get. */
  readonly straySources: ChangeSide['allUnread']
  readonly newDoubts: readonly NamespaceDoubt[]
}

export function compareSides(base: ChangeSide, head: ChangeSide): Difference {
  const old = policiesByName(base.policies)
  const next = new Map([...unrenderedPolicies(base, head), ...policiesByName(head.policies)])
  const oldObjects = objectTextsOf(base)
  const nextObjects = objectTextsOf(head)
  const objects = [...oldObjects, ...nextObjects].filter(([text]) => oldObjects.has(text) !== nextObjects.has(text))
  const policies = new Map([...old, ...next].filter(([name]) => !haveSameEffect(old.get(name), next.get(name))))
  return {
    base,
    head,
    policies,
    ...compareLinesOfSides(base, head, new Set([...policies.values()].map(({ meta }) => meta.namespace))),
    keptRules: policies.size > 0 ? [] : linesWithKeptRules(base, head),
    withObjects: new Set(objects.map(([, namespace]) => namespace)),
    addedDecisions: onlyIn(head.decisions.all, base.decisions.all, printDecision),
    removedDecisions: onlyIn(base.decisions.all, head.decisions.all, printDecision),
    addedPatterns: onlyIn(head.decisions.patterns, base.decisions.patterns, ({ id }) => id),
    removedPatterns: onlyIn(base.decisions.patterns, head.decisions.patterns, ({ id }) => id),
    changedWaits: [
      ...onlyIn(head.decisions.waits, base.decisions.waits, keyOfWait),
      ...onlyIn(base.decisions.waits, head.decisions.waits, keyOfWait),
    ],
    changedSources: onlyIn(head.unread, base.unread, ({ namespace, name, digest }) => `${namespace} ${name} ${digest}`),
    removedSources: onlyIn(base.unread, head.unread, ({ namespace, name, mark }) => `${namespace} ${mark ?? name}`),
    straySources: onlyIn(
      onlyIn(head.allUnread, base.allUnread, ({ name, digest }) => `${name} ${digest}`),
      head.unread,
      ({ name, digest }: UnreadSource) => `${name} ${digest}`,
    ),
    newDoubts: onlyIn(head.doubts, base.doubts, ({ namespace, message }) => `${namespace} ${message}`),
  }
}

const keyOfWait = ({ id, since }: Difference['changedWaits'][number]): string => `${id} ${since}`

/**
 * Returns the policies of the base that the head cannot render.
 * A policy that gains an unknown variable, or whose source the head fails to render, is not known to be deleted.
 * It has an item of its own.
 */
function unrenderedPolicies(base: ChangeSide, head: ChangeSide): ReadonlyMap<string, Policy> {
  const failedBefore = new Set(base.unread.map(({ failure }) => failure?.key))
  const isUnrendered = ([name, { meta }]: readonly [string, Policy]): boolean =>
    head.unread.some((source) => source.name === name) ||
    head.unread.some(
      ({ namespace, failure, hasPolicyFile }) =>
        failure !== undefined &&
        [namespace, ''].includes(meta.namespace) &&
        // The policies of a plain directory have no keys. Only a new failure can hide them.
        (base.sourceKeys.get(name)?.includes(failure.key) ?? (hasPolicyFile && !failedBefore.has(failure.key))),
    )
  return new Map([...policiesByName(base.policies)].filter(isUnrendered))
}

export function onlyIn<Entry, Other = Entry>(
  entries: readonly Entry[],
  others: readonly Other[],
  keyOf: (entry: Entry | Other) => string,
): readonly Entry[] {
  const byKey = new Map(entries.map((entry) => [keyOf(entry), entry]))
  for (const other of others) byKey.delete(keyOf(other))
  return [...byKey.values()]
}

export function hasUnreadChange({ changedSources, newDoubts }: Difference, namespace: string): boolean {
  return [...changedSources, ...newDoubts].some((one) => one.namespace === namespace)
}

export function isEmpty({ base: _base, head: _head, policies, withObjects, ...lists }: Difference): boolean {
  return policies.size + withObjects.size === 0 && Object.values(lists).every(({ length }) => length === 0)
}

export type States = Readonly<Record<'applied' | 'before' | 'after', Cluster>> & {
  /** The deleted policies that nothing is known to prune, and the state with them. */
  readonly unpruned: readonly string[]
  readonly lingering: Cluster | undefined
  /** The changed policies that a merge does not deploy and that the cluster lacks, and the state without that part of the change. */
  readonly undeployed: readonly string[]
  readonly onlyMerged: Cluster | undefined
  /** The policies under which a Job of the change can run. */
  readonly early: Cluster
  /** The changed policies that the cluster does not have as the base has them. */
  readonly drifted: readonly string[]
  /** The workloads that the change removes, as `printOwner` names them. */
  readonly retired: ReadonlySet<string>
  readonly uninstalled: Uninstalled
}

export function statesOf(applied: Cluster, difference: Difference): States {
  const { base, head, policies } = difference
  const inCluster = policiesByName(applied)
  const inBase = policiesByName(base.policies)
  const inHead = policiesByName(head.policies)
  const deleted = [...policies.keys()].filter((name) => !inHead.has(name))
  const unpruned = deleted.filter((name) => {
    const policy = inCluster.get(name)
    return policy !== undefined && !isPruned(policy.meta, base.prunable.has(name))
  })
  // Without a cluster, `applied` has everything that the base renders.
  const running = filterPolicies(applied, (policy) => base.arriving?.has(nameOfPolicy(policy)) !== true)
  const before = withNamespaces(overlay(running, base.policies), base.deployed)
  const merged = withNamespaces(overlay(before, head.policies), head.deployed, base.deployed)
  const without = (names: readonly string[]): Cluster =>
    filterPolicies(merged, (policy) => !names.includes(nameOfPolicy(policy)))
  const undeployed = [...policies.keys()].filter(
    (name) => head.appliedByHand.has(name) && !haveSameMeaning(inCluster.get(name), inHead.get(name)),
  )
  const unchanged = filterPolicies(before, (policy) => undeployed.includes(nameOfPolicy(policy)))
  const comparable = [...policies].flatMap(([name, { meta }]) =>
    inBase.has(name) || !(base.arriving?.has(name) || isBroken(base, meta.namespace, inCluster.get(name))) ? name : [],
  )
  const uninstalled = uninstalledBy(applied, difference)
  return {
    applied,
    before,
    undeployed,
    onlyMerged: undeployed.length === 0 ? undefined : overlay(without([...deleted, ...undeployed]), unchanged),
    after: without(deleted),
    unpruned,
    lingering: unpruned.length === 0 ? undefined : without(deleted.filter((name) => !unpruned.includes(name))),
    early: overlay(
      before,
      filterPolicies(head.policies, ({ meta }) => hookPhaseOf(meta.annotations) === 'before'),
    ),
    drifted: comparable.filter((name) => !haveSameMeaning(inCluster.get(name), inBase.get(name))),
    retired: retiredWorkloads(difference, uninstalled),
    uninstalled,
  }
}

/**
 * True if this side failed to read files that can have the policy.
 * A failure in another namespace can hide the owner of an applied policy.
 */
function isBroken({ workspace, unread, owners }: ChangeSide, namespace: string, applied: Policy | undefined): boolean {
  const mark = applied && ownerMarkOf(applied.meta)
  const lacksOwner = mark !== undefined && !owners.has(mark)
  return (
    workspace.get(namespace)?.isApplied === true ||
    unread.some((source) => (lacksOwner || source.namespace === namespace) && source.failure !== undefined)
  )
}

function overlay(cluster: Cluster, files: Cluster): Cluster {
  const entries = policyKinds.map((kind) => [kind, new Map([...policiesOf(cluster, kind), ...policiesOf(files, kind)])])
  return { ...cluster, ...Object.fromEntries(entries) }
}

export function filterPolicies(cluster: Cluster, keeps: (policy: Policy) => boolean): Cluster {
  const entries = policyKinds.map((kind) => [
    kind,
    new Map([...policiesOf(cluster, kind)].filter(([, one]) => keeps(one))),
  ])
  return { ...cluster, ...Object.fromEntries(entries) }
}
