/** `denial-untested`: a change may admit a connection that the user has denied, and the input lacks an end to test it with. */

import type { Finding } from '#base/finding'
import { memoize } from '#base/memoize'
import { parsePrefixOrIp } from '#base/prefix'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import { denialsOf } from '#policies/decisions/decided-needs'
import { type Denial, titleOfDecision } from '#policies/decisions/decisions'
import { endOfOwner, portsOfNeed } from '#policies/decisions/pattern-of-need'
import { reviewFinding } from '#policies/findings/review-findings'
import { needsOfDenial } from '#policies/items/codes/connection-admitted'
import { describeExample, type ExampleConnection } from '#policies/items/codes/guarantee-violated'
import type { ListedItem } from '#policies/items/item'
import { publicClients, theApiServer, theNodes } from '#policies/needs/need'
import { type Pattern, type PatternEnd, podEndsOf } from '#policies/patterns/pattern'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import { findPossible, type Possibility } from '#policies/reach/find-possible'
import { populationOf } from '#policies/reach/population'
import type { PodInventory } from '#policies/record/select-pods'
import type { Change } from '../assess-change'
import { riskItem } from '../risk-item'
import { effectOf } from '../side'

/** `example` is a connection that the change opens, and that can be the denied one. */
export type DenialUntested = { readonly kind: 'denial-untested'; readonly example: ExampleConnection }

export function untestedDenialItems(change: Change): readonly ListedItem<DenialUntested>[] {
  return denialsAtRisk(change).flatMap(({ denial, namespace, example }) => {
    if (example === undefined) return []
    const items = riskItem<DenialUntested>(viewOf(change.after.lasting, namespace), {
      kind: 'unseen',
      meaning: `untested denial ${denial.id}`,
      isCommon: true,
      extent: [example.client, example.server, ...[...change.policies.values()].map(effectOf)],
      title: `the input cannot show whether ${titleOfDecision({ subject: denial })} stays blocked`,
      situation: { kind: 'denial-untested', example },
    })
    return items.map((item) => ({ ...item, namespace }))
  })
}

/** Returns a warning for each untested denial that the change could only undo through a rule for other pods. */
export function untestedDenialNotes(change: Change): readonly Finding[] {
  return denialsAtRisk(change)
    .filter(({ example }) => example === undefined)
    .map(({ denial }) =>
      reviewFinding('review.weak-evidence', {
        message: `the denial of ${titleOfDecision({ subject: denial })} was not checked, because the input lacks its pods, whose labels could match a rule for other pods`,
      }),
    )
}

/** `example` is undefined if the new access is for other workloads of the input, or depends on a selector that cannot be searched. */
type DenialAtRisk = {
  readonly denial: Denial
  readonly namespace: string
  readonly example: ExampleConnection | undefined
}

/** Returns the denials that no other item tests, and between whose possible ends the change may open their port. */
const denialsAtRisk = memoize((change: Change): readonly DenialAtRisk[] => {
  const { lasting } = change.lingering ?? change.after
  const { inventory, decisions, clusterNeeds } = lasting
  if (decisions.denials.length === 0) return []
  const known = new Set([...clusterNeeds.all.values()].flatMap((need) => denialsOf(lasting, need)))
  const search = (pattern: Pattern, exceptions: readonly Pattern[]): Possibility =>
    findPossible(populationOf(lasting), {
      pattern,
      exceptions,
      earlier: { population: populationOf(change.before.lasting), exceptions: [] },
    })
  const absent = new Map(decisions.denials.filter((one) => !known.has(one)).map((one) => [one.id, one]))
  return [...absent.values()].flatMap((denial) => {
    const patterns = patternsOfDenial(inventory, denial)
    const namespace = patterns.flatMap(podEndsOf).find((end) => change.touched.includes(end.namespace))?.namespace
    if (namespace === undefined || isTestedByNeeds(lasting, namespace, denial)) return []
    const opened = patterns.filter((pattern) => search(pattern, []).kind !== 'none')
    if (opened.length === 0) return []
    const [example] = opened
      .map((pattern) => search(pattern, patternsOfOtherWorkloads(inventory, pattern)))
      .flatMap((found) => (found.kind === 'none' ? [] : (found.example ?? [])))
    return { denial, namespace, example: example && describeExample(example) }
  })
})

/** True if `connection-admitted` has the answer: it knows both ends, or a rule admits every pod of the absent one's namespace. */
function isTestedByNeeds(assessment: ClusterAssessment, namespace: string, denial: Denial): boolean {
  return needsOfDenial(viewOf(assessment, namespace), denial).some(
    (need) =>
      (need.source.kind !== 'guess' && need.target.kind !== 'guess') || assessment.verdictOf(need).kind === 'allowed',
  )
}

/** Returns patterns that include the denied connection: one for its server, and one for each address that the server's name had. */
function patternsOfDenial(inventory: PodInventory, denial: Denial): readonly Pattern[] {
  const client = endOfTitle(inventory, denial.source)
  const ports = portsOfNeed(denial)
  if (client === undefined || ports === undefined) return []
  return [denial.target, ...denial.addresses]
    .flatMap((title) => endOfTitle(inventory, title) ?? [])
    .map((server) => ({ client, server, ports }))
}

const endsByTitle: ReadonlyMap<string, PatternEnd> = new Map([
  [theApiServer, { kind: 'api-server' }],
  [theNodes, { kind: 'nodes' }],
  [publicClients, { kind: 'internet' }],
])

/** Returns the end that a denial names. A denial stores no labels, so an absent workload can be any pod of its namespace. */
function endOfTitle(inventory: PodInventory, title: string): PatternEnd | undefined {
  const prefix = parsePrefixOrIp(title)
  if (prefix !== undefined) return { kind: 'range', prefix }
  if (title.includes(' ')) return endsByTitle.get(title)
  const [namespace = '', name] = title.split('/')
  if (name === undefined) return { kind: 'name', name: title }
  const workload = { kind: 'workload', namespace, name } as const
  return ownersOfEnd(inventory, workload).length > 0 ? workload : { kind: 'labels', namespace, labels: {} }
}

/** Returns the parts of a denial's pattern in which a workload of the input takes the place of an absent end. */
function patternsOfOtherWorkloads(inventory: PodInventory, pattern: Pattern): readonly Pattern[] {
  return (['client', 'server'] as const).flatMap((role) => {
    const end = pattern[role]
    const owners = end.kind === 'labels' ? ownersOfEnd(inventory, end) : []
    return owners.map((owner) => ({ ...pattern, [role]: endOfOwner(inventory, owner) }))
  })
}
