/** Compiles every policy that Calico enforces, in evaluation order (felix/calc/policy_sorter.go). */

import type { Finding } from '#base/finding'
import { compareText } from '#base/text'
import { compileNetworkPolicy } from '#network/policy/rules/compile-kubernetes-policies'
import { compileTierPolicy } from '#network/policy/rules/compile-tier-policy'
import { policyFinding } from '#network/policy/rules/findings'
import type { CompiledPolicy, OrderedTier } from '#network/policy/rules/policy-rule'
import { type CalicoPolicy, calicoGroups, calicoLabels } from '#objects/model/calico'
import { selectorKeys } from '#objects/model/calico-selector'
import type { Cluster } from '#objects/model/cluster'
import { locationOf } from '#objects/model/meta'
import type { TierPolicy, TierPolicyKind, TierRule } from '#objects/model/tier-policy'
import { eksClusterPolicyKind } from '#objects/model/tier-policy'
import { subjectSelector } from './combine-selectors'
import { compileRule } from './compile-rule'
import { calicoObjectsOf } from './endpoints'
import { compileSubject, createMatchers, type SelectorMatchers } from './matchers'
import { createServicePeers, type ServicePeers } from './service-peers'

export type CalicoCompilation = {
  readonly matchers: SelectorMatchers
  readonly services: ServicePeers
  readonly policies: readonly CompiledPolicy[]
  readonly findings: readonly Finding[]
}

const last = Number.POSITIVE_INFINITY
const defaultOrder = 1_000_000
const kubernetesOrder = 1000

const builtInTiers: readonly OrderedTier[] = [
  { name: 'adminnetworkpolicy', order: 1000, defaultAction: 'pass' },
  { name: 'kube-admin', order: 1000, defaultAction: 'pass' },
  { name: 'default', order: defaultOrder, defaultAction: 'deny' },
  { name: 'baselineadminnetworkpolicy', order: 10_000_000, defaultAction: 'pass' },
  { name: 'kube-baseline', order: 10_000_000, defaultAction: 'pass' },
]

/** The first and last minor release that enforce each kind. */
const releases: Readonly<Record<TierPolicyKind, readonly [number, number]>> = {
  AdminNetworkPolicy: [29, 31],
  BaselineAdminNetworkPolicy: [30, 31],
  ClusterNetworkPolicy: [32, last],
  [eksClusterPolicyKind]: [last, last],
}

export function compileCalico(cluster: Cluster): CalicoCompilation {
  const matchers = createMatchers(cluster)
  const services = createServicePeers(matchers)
  const minor = calicoObjectsOf(cluster, 'version')[0]?.minor
  const tiers = new Map(builtInTiers.map((tier) => [tier.name, tier]))
  for (const { meta, order, passes } of calicoObjectsOf(cluster, 'tier')) {
    const { name } = meta
    tiers.set(name, { name, order: order ?? tiers.get(name)?.order ?? last, defaultAction: passes ? 'pass' : 'deny' })
  }
  const tierNamed = (name: string): OrderedTier => tiers.get(name) ?? { name, order: last, defaultAction: 'unknown' }
  const isEnforced = ({ kind }: TierPolicy): boolean =>
    minor === undefined || (minor >= releases[kind][0] && minor <= releases[kind][1])
  const admin = [...cluster.tierPolicies.values()]
  const own = [...cluster.calicoPolicies.values()].map((policy) => ({
    policy,
    tier: tierNamed(tierNameOf(policy, minor)),
  }))
  const policies = [
    ...admin
      .filter(isEnforced)
      .flatMap((policy) => compileAdminPolicy(policy).map((one) => inTier(one, tierNamed(adminTierName(policy))))),
    ...[...cluster.networkPolicies.values()]
      .flatMap(compileNetworkPolicy)
      .map((one) => inTier({ ...one, priority: kubernetesOrder }, tierNamed('default'))),
    ...own.flatMap(({ policy, tier }) => compilePolicy(policy, tier, { matchers, services })),
  ]
  const findings = [
    ...admin.filter((policy) => !isEnforced(policy)).map((policy) => notEnforced(policy, minor)),
    ...own.flatMap(({ policy, tier }) => [...missingTier(policy, tier), ...ignoredRules(policy)]),
  ]
  return { matchers, services, policies: sortPolicies(policies, minor), findings }
}

/** Before 3.32, the prefix of a stored name decides the tier (libcalico-go/lib/names/policy.go). */
function tierNameOf({ meta, tier, group }: CalicoPolicy, minor: number | undefined): string {
  const hasPrefix = group === calicoGroups[0] && minor !== undefined && minor >= 29 && minor < 32
  return (hasPrefix ? /^([^.]+)\./.exec(meta.name)?.[1] : tier) ?? 'default'
}

function adminTierName({ kind, tier }: TierPolicy): string {
  return kind === 'ClusterNetworkPolicy' ? `kube-${tier}` : kind.toLowerCase()
}

/** Calico does not implement node and domain name peers, so a rule that has one fails closed. */
function compileAdminPolicy(policy: TierPolicy): readonly CompiledPolicy[] {
  const supported = (rule: TierRule): TierRule => ({
    ...rule,
    peers: rule.peers.map((peer) =>
      peer.kind === 'nodes' || peer.kind === 'domainNames'
        ? { kind: 'unknown', path: peer.path, fields: [peer.kind] }
        : peer,
    ),
  })
  return compileTierPolicy({ ...policy, ingress: policy.ingress.map(supported), egress: policy.egress.map(supported) })
}

function inTier(policy: Omit<CompiledPolicy, 'tier' | 'isolates'>, orderedTier: OrderedTier): CompiledPolicy {
  const { name, order, defaultAction } = orderedTier
  const isolates = defaultAction === 'deny'
  const tier = name === 'default' && isolates ? 'normal' : order < defaultOrder ? 'admin' : 'baseline'
  return { ...policy, tier, orderedTier, isolates }
}

function compilePolicy(
  policy: CalicoPolicy,
  tier: OrderedTier,
  scope: Pick<CalicoCompilation, 'matchers' | 'services'>,
): readonly CompiledPolicy[] {
  const { meta, stage } = policy
  const subject = compileSubject(scope.matchers, policy)
  const mayBeUncertain = selectorKeys(subjectSelector(policy)).some((key) => key.startsWith(calicoLabels.accountPrefix))
  const directions = policy.directions.filter((direction) => stage !== 'preDNAT' || direction === 'ingress')
  return directions.map((direction) => {
    const rules = policy[direction].flatMap((rule) =>
      compileRule(rule, { ...scope, namespace: meta.namespace, direction }),
    )
    const source = { ...locationOf(meta), path: 'spec' }
    const compiled = inTier(
      { source, priority: policy.order ?? last, direction, subject, rules },
      stage === 'filter' ? tier : { ...tier, stage, defaultAction: 'pass' },
    )
    // Evaluation of the `normal` tier assumes that a policy certainly isolates its subjects, so a policy with an uncertain subject
    // cannot use it.
    return mayBeUncertain && compiled.tier === 'normal' ? { ...compiled, tier: 'admin' } : compiled
  })
}

const stages = ['doNotTrack', 'preDNAT', undefined]

function sortPolicies(policies: readonly CompiledPolicy[], minor: number | undefined): readonly CompiledPolicy[] {
  const compare = (a = last, b = last): number => Number(a > b) - Number(a < b)
  const names = new Map(policies.map((policy) => [policy, tieBreaker(policy, minor)]))
  return policies.toSorted(
    (a, b) =>
      stages.indexOf(a.orderedTier?.stage) - stages.indexOf(b.orderedTier?.stage) ||
      compare(a.orderedTier?.order, b.orderedTier?.order) ||
      compareText(a.orderedTier?.name ?? '', b.orderedTier?.name ?? '') ||
      compare(a.priority, b.priority) ||
      compareText(names.get(a) ?? '', names.get(b) ?? ''),
  )
}

/** Orders policies that have the same `order`. An unknown release is assumed to be 3.32. */
function tieBreaker(policy: CompiledPolicy, minor: number | undefined): string {
  const { kind, namespace = '', name } = policy.source.object
  if (minor !== undefined && minor < 32) return storedName(policy)
  return `${name}/${namespace}/${kind === 'NetworkPolicy' ? 'KubernetesNetworkPolicy' : kind}`
}

/** Felix's name for a policy before 3.32. */
function storedName({ source, orderedTier }: CompiledPolicy): string {
  const { kind, namespace, name } = source.object
  const prefix = kind === 'NetworkPolicy' ? 'knp.default.' : `${orderedTier?.name}.`
  return `${namespace === undefined ? '' : `${namespace}/`}${name.startsWith(prefix) ? '' : prefix}${name}`
}

function notEnforced({ kind, meta }: TierPolicy, minor: number | undefined): Finding {
  const [from, to] = releases[kind]
  return policyFinding('policy.not-read', {
    message: `Calico 3.${minor} does not read ${kind}, so the policy is not enforced`,
    ...locationOf(meta),
    hint: `write a GlobalNetworkPolicy, or use Calico 3.${from} ${to === last ? 'or later' : `to 3.${to}`}`,
  })
}

function missingTier({ meta }: CalicoPolicy, { name, defaultAction }: OrderedTier): readonly Finding[] {
  if (defaultAction !== 'unknown') return []
  const message = `Tier ${name} is not in the input, so its order and default action are unknown`
  const place = { ...locationOf(meta), path: 'spec.tier' }
  return [policyFinding('policy.tier-missing', { message, ...place, hint: 'add the Tier to the input' })]
}

function ignoredRules({ meta, directions, ...rules }: CalicoPolicy): readonly Finding[] {
  return (['ingress', 'egress'] as const)
    .filter((direction) => rules[direction].length > 0 && !directions.includes(direction))
    .map((direction) =>
      policyFinding('policy.ignored-rules', {
        message: `types does not include ${direction}, so the ${direction} rules have no effect`,
        ...locationOf(meta),
        path: `spec.${direction}`,
        hint: 'add the direction to types, or delete the rules',
      }),
    )
}
