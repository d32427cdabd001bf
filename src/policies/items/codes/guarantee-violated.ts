/** `guarantee-violated`: the policies allow a connection of a pattern that the user has denied. No decision accepts it. */

import { printRef } from '#base/finding'
import { isGlob } from '#base/glob'
import { printConnections } from '#network/policy/connection-text'
import type { Direction } from '#network/policy/rules/policy-rule'
import { denyPoliciesOf } from '#objects/model/deny-marks'
import { matchesSelector } from '#objects/model/selector'
import { type Access, namespaceNameLabel } from '#policies/access/access'
import { accessSides } from '#policies/access/access-line'
import { deniedAccessOf } from '#policies/access/access-of'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type GuaranteeVerdict, type PolicyState, populationInState } from '#policies/assessment/judge-guarantees'
import { endOfOwner } from '#policies/decisions/pattern-of-need'
import { rulesOfExample } from '#policies/items/example-rules'
import { isPods, type Pattern, printPattern } from '#policies/patterns/pattern'
import type { Example } from '#policies/reach/find-possible'
import { printWay } from '#policies/reach/ways'
import { hasPod, isStated, printGroup } from '#policies/record/pod-groups'
import { selectionOf } from '#policies/record/select-pods'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { Item } from '../item'
import { distinct } from '../rule-parts'

/** `ports` has the form of `policy matrix`. */
export type ExampleConnection = {
  readonly client: string
  readonly server: string
  readonly ports: string
  /** Set if no direct call works: the load balancer, node port or host port that leads to the server. */
  readonly way?: string
}

export type GuaranteeViolated = {
  readonly kind: 'guarantee-violated'
  readonly pattern: string
  readonly reason: string | null
  /** The lines of the decisions that state it. */
  readonly places: readonly string[]
  readonly state: PolicyState
  readonly example: ExampleConnection
  /** Set if a service mesh carries the example. `port` is the one that the server's rule has. */
  readonly mesh?: { readonly port: number; readonly waypoint: string | null }
  /** The ends of the example that need no rule, because no policy isolates them. */
  readonly unisolated: readonly Direction[]
  /** The namespaces of those ends that `--start` can close. */
  readonly openNamespaces: readonly string[]
  /** Set if the guarantee has deny policies, and they do not list this namespace of the example, which a glob matches. */
  readonly unlistedNamespace?: { readonly name: string; readonly exists: boolean }
  /** For each end of the example that no label tells from another workload: the two workloads. */
  readonly sameLabels: readonly (readonly string[])[]
  /** The stated groups of the example's ends, whose shared rule can be the cause. */
  readonly groups: readonly string[]
  /** The arguments of `policy block` for the example, if the files are at fault and a pattern can name its ends. */
  readonly blockable?: readonly string[]
  /** The rules of the applied policies that admit the example, if the files are not at fault. */
  readonly appliedRules: readonly { readonly policy: string; readonly path: string }[]
}

export function violatedItem(
  { id, text, pattern, reason, places }: StatedPattern,
  { state, policyIndex, example }: Extract<GuaranteeVerdict, { kind: 'violated' }>,
  assessment: Pick<ClusterAssessment, 'context' | 'inventory' | 'judged' | 'workspace'>,
): Item<GuaranteeViolated> {
  const { inventory, judged } = assessment
  const canStart = (name: string): boolean => inventory.byLabel.has(name) && !judged.has(name)
  const sameLabels = [example.client, example.server].flatMap(({ owner }) => {
    const other = owner && selectionOf(inventory, owner)?.others.find(({ running }) => running.size > 0)
    return owner && other ? [[owner, other].map(({ namespace, name }) => `${namespace}/${name}`)] : []
  })
  const population = populationInState({ ...assessment, policyIndex }, state)
  const { ends, mesh } = rulesOfExample(population, example)
  const parts = distinct(ends.flatMap((end) => end.parts))
  const unisolated = example.way ? [] : ends.filter((end) => end.parts.length === 0)
  const appliedRules = parts.map(({ policy, path }) => ({ policy: printRef(policy.source.object), path }))
  const blockable =
    state === 'files' && parts.length > 0 && !example.way ? blockableOf(assessment, pattern, example) : undefined
  const denied = deniedAccessOf(denyPoliciesOf(policyIndex.cluster).get(text) ?? [])
  const unlisted = findUnlistedNamespace(pattern, denied, example)
  return {
    id,
    kind: 'open',
    section: 'guarantee',
    title: `never ${text}`,
    situation: {
      kind: 'guarantee-violated',
      pattern: text,
      reason: reason ?? null,
      places,
      state,
      example: describeExample(example),
      ...(mesh && { mesh }),
      unisolated: unisolated.map(({ direction }) => direction),
      openNamespaces: [...new Set(unisolated.flatMap(({ namespace }) => namespace ?? []))].filter(canStart),
      ...(unlisted !== undefined && {
        unlistedNamespace: { name: unlisted, exists: population.namespaces.has(unlisted) },
      }),
      sameLabels,
      ...(blockable && { blockable }),
      groups: (inventory.groups ?? [])
        .filter(
          (group) =>
            isStated(group) && [example.client, example.server].some(({ endpoint }) => hasPod(group, endpoint)),
        )
        .map(printGroup),
      appliedRules: state === 'applied' ? appliedRules : [],
    },
    facts: [],
    choices: [],
    connections: [],
    namespaces: [example.client, example.server].flatMap(({ of }) => of.namespace ?? []),
    // A file can have an applied policy in another form, so its lines would mislead.
    parts: state === 'applied' ? [] : parts,
  }
}

function findUnlistedNamespace(pattern: Pattern, denied: readonly Access[], example: Example): string | undefined {
  return (['client', 'server'] as const).flatMap((side) => {
    const [end, name] = [pattern[side], example[side].of.namespace]
    if (denied.length === 0 || name === undefined || !isPods(end) || !isGlob(end.namespace)) return []
    const isListed = denied.some(
      ({ [side]: pods }) => pods.kind === 'pods' && matchesSelector(pods.namespaces, { [namespaceNameLabel]: name }),
    )
    return isListed ? [] : name
  })[0]
}

export function describeExample({ client, server, ports, way }: Example): ExampleConnection {
  return {
    client: client.title,
    server: server.title,
    ports: printConnections({ allowed: ports, unknown: new Map() }),
    ...(way && { way: printWay(way) }),
  }
}

/**
 * True if policies other than those of the files violate a guarantee.
 * Applying the files, or ending a trial, repairs such a violation. So it must not hold up the files.
 */
export function isViolatedBesideFiles({ situation }: Pick<Item, 'situation'>): boolean {
  return situation.kind === 'guarantee-violated' && 'state' in situation && situation.state !== 'files'
}

function blockableOf(
  { inventory, workspace }: Pick<ClusterAssessment, 'inventory' | 'workspace'>,
  pattern: Pattern,
  example: Example,
): readonly string[] | undefined {
  const [client, server] = accessSides.map((side) => {
    const { owner } = example[side]
    return isPods(pattern[side]) ? owner && endOfOwner(inventory, owner) : pattern[side]
  })
  const [input] = [example.client, example.server].flatMap(({ of }) => workspace.get(of.namespace ?? '') ?? [])
  if (client === undefined || server === undefined || input === undefined || input.isApplied) return undefined
  return [...printPattern({ client, server, ports: pattern.ports }).split(' -> '), input.directory ?? 'DIR']
}
