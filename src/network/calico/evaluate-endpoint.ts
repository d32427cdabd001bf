/** Evaluates one direction as Felix's endpoint chain does (felix/rules/endpoints.go), keeping every possible outcome. */
import { groupBy } from '#base/group-by'
import { containsIp } from '#base/prefix'
import type { Decision } from '#network/policy/evaluate/result'
import type { DirectionRules, ProtocolAndPort, RuleAtPort } from '#network/policy/evaluate/semantics'
import type { CompiledPolicy, Direction, OrderedTier, RuleAction } from '#network/policy/rules/policy-rule'
import type { FailsafePort, HostEndpoint } from '#objects/model/calico'
import type { Cluster } from '#objects/model/cluster'
import { calicoObjectsOf } from './endpoints'
import { runMatcher, type SelectorMatchers } from './matchers'

export type CalicoTierResult = {
  readonly tier: OrderedTier
  readonly policies: readonly [CompiledPolicy, ...CompiledPolicy[]]
  /** The policies for which the input does not show whether they select the subject. */
  readonly uncertain: readonly CompiledPolicy[]
  /** The rules that decide or might decide. */
  readonly rules: readonly RuleAtPort[]
  /** Set if no rule may match, so that the tier's default action can apply. */
  readonly reachesEnd: boolean
  readonly actions: ReadonlySet<RuleAction>
}

/** Why traffic bypasses policy, or why the input does not show whether it does. */
export type PolicyExemption =
  'same-pod' | 'same-node' | 'perhaps-same-node' | 'no-endpoint' | 'failsafe' | 'unknown-interface' | 'untracked'

export type EndpointEvaluation = {
  readonly decision: Decision
  readonly exemption?: PolicyExemption
  readonly host?: HostEndpoint
  readonly runs: readonly CalicoTierResult[]
  /** The decision of the endpoint's profile. It is set only if traffic can pass every tier. */
  readonly profile?: Decision
}

export type FailsafePorts = Readonly<Record<Direction, readonly FailsafePort[]>>

/** Felix's defaults (felix/config/config_params.go), unless the default FelixConfiguration replaces them. */
export function failsafePortsOf(cluster: Cluster): FailsafePorts {
  const on = (protocol: string, ports: readonly number[]): readonly FailsafePort[] =>
    ports.map((port) => ({ protocol, port, net: undefined }))
  const both = on('TCP', [179, 2379, 2380, 5473, 6443, 6666, 6667])
  const configured = calicoObjectsOf(cluster, 'felix').find(({ meta }) => meta.name === 'default')?.failsafe
  return {
    ingress: configured?.ingress ?? [...on('TCP', [22]), ...on('UDP', [68]), ...both],
    egress: configured?.egress ?? [...on('UDP', [53, 67]), ...both],
  }
}

export type FelixSettings = { readonly matchers: SelectorMatchers; readonly failsafes: FailsafePorts }

export function evaluateEndpoint(
  { matchers, failsafes }: FelixSettings,
  directionRules: DirectionRules,
  rules: readonly RuleAtPort[],
  at: ProtocolAndPort,
): EndpointEvaluation {
  const { subject, peer, direction, locality } = directionRules
  const exempt = (exemption: PolicyExemption): EndpointEvaluation => ({ decision: 'allowed', exemption, runs: [] })
  if (locality === 'same-pod') return exempt(locality)
  const found = subject.kind === 'node' ? matchers.hostOf(subject) : undefined
  if (subject.kind !== 'pod' && found === undefined) return exempt('no-endpoint')
  // A pod's egress policy also covers traffic to its own node.
  const isLocalExempt = subject.kind === 'node' || direction === 'ingress'
  if (locality === 'same-node' && isLocalExempt) return exempt(locality)
  const isFailsafe = ({ protocol, port, net }: FailsafePort): boolean =>
    protocol === at.protocol &&
    port === at.port &&
    (net === undefined || (peer.ip !== undefined && containsIp(net, peer.ip)))
  if (found !== undefined && failsafes[direction].some(isFailsafe)) return exempt('failsafe')
  const evaluation = {
    ...evaluateTiers(runTiers(matchers, directionRules, rules), found?.host),
    ...(found && { host: found.host }),
  }
  if (found?.isCertain === false) return { ...evaluation, decision: 'unknown', exemption: 'unknown-interface' }
  if (evaluation.runs.some(({ tier, actions }) => tier.stage === 'doNotTrack' && actions.has('allow')))
    return { ...evaluation, decision: 'unknown', exemption: 'untracked' }
  if (locality === 'perhaps-same-node' && isLocalExempt && evaluation.decision !== 'allowed')
    return { ...evaluation, decision: 'unknown', exemption: locality }
  return evaluation
}

/** A tier that is missing from the input can be at any position. */
function evaluateTiers(all: readonly CalicoTierResult[], host: HostEndpoint | undefined): EndpointEvaluation {
  const isPlaced = ({ tier }: CalicoTierResult): boolean => tier.defaultAction !== 'unknown'
  const final = all.findIndex((run) => isPlaced(run) && !run.actions.has('pass'))
  const runs = all.filter((run, index) => final < 0 || index <= final || !isPlaced(run))
  const profile = runs.every(({ actions }) => actions.has('pass')) ? profileDecision(host) : undefined
  const mayAllow = runs.some(({ actions }) => actions.has('allow')) || (profile ?? 'denied') !== 'denied'
  const mayDeny = runs.some(({ actions }) => actions.has('deny')) || (profile ?? 'allowed') !== 'allowed'
  const decision = mayAllow && mayDeny ? 'unknown' : mayAllow ? 'allowed' : 'denied'
  return { decision, runs, ...(profile !== undefined && { profile }) }
}

/** The profile of a pod's namespace allows everything. Profile objects are not read. */
function profileDecision(host: HostEndpoint | undefined): Decision {
  if (host === undefined || host.profiles[0] === 'projectcalico-default-allow') return 'allowed'
  return host.profiles.length === 0 ? 'denied' : 'unknown'
}

function runTiers(
  matchers: SelectorMatchers,
  { policies, subject }: DirectionRules,
  rules: readonly RuleAtPort[],
): CalicoTierResult[] {
  const tiers = groupBy(policies, ({ orderedTier }) => `${orderedTier?.stage} ${orderedTier?.name}`)
  return [...tiers.values()].flatMap((members) => {
    const tier = members[0].orderedTier
    if (tier === undefined) return []
    const uncertain = members.filter(
      (policy) => policy.subject.kind === 'own' && runMatcher(matchers.subjects, policy.subject, subject) === 'maybe',
    )
    const own = rules.filter(({ policy }) => members.includes(policy))
    const sure = own.findIndex(({ policy, isCertain }) => isCertain && !uncertain.includes(policy))
    const deciding = sure < 0 ? own : own.slice(0, sure + 1)
    const actions = new Set(deciding.map(({ rule }) => rule.action))
    if (sure < 0 && tier.defaultAction !== 'pass') actions.add('deny')
    if (sure < 0 && (tier.defaultAction !== 'deny' || uncertain.length === members.length)) actions.add('pass')
    return { tier, policies: members, uncertain, rules: deciding, reachesEnd: sure < 0, actions }
  })
}
