/** Suggests policy changes that would reverse a decision. */
import { joinWithLimit } from '#base/text'
import { describeEndpoint, describePolicy, describeProtocolAndPort, describeRule } from './describe-policy'
import type { TierEvaluation, TierResult } from './evaluate-tiers'
import type { DirectionRules, ProtocolAndPort, RuleAtPort } from './semantics'

export function suggestChanges(
  evaluation: TierEvaluation,
  directionRules: DirectionRules,
  at: ProtocolAndPort,
): readonly string[] {
  switch (evaluation.decision) {
    case 'allowed':
      return adviseDeny(evaluation, directionRules, at)
    case 'denied':
      return adviseAllow(evaluation, directionRules, at)
    case 'unknown':
      return adviseCertainty(evaluation, at)
    default:
      return evaluation.decision satisfies never
  }
}

function adviseAllow(
  evaluation: TierEvaluation,
  directionRules: DirectionRules,
  at: ProtocolAndPort,
): readonly string[] {
  const { direction, peer } = directionRules
  const side = direction === 'ingress' ? 'from' : 'to'
  const wanted = `${side} ${describeEndpoint(peer.endpoint)}, ${describeProtocolAndPort(at)}`
  const denying = evaluation.normal === undefined ? (evaluation.baseline ?? evaluation.admin) : undefined
  if (evaluation.normal !== undefined) {
    const names = evaluation.normal.policies.slice(0, 5).map(describePolicy).join(', ')
    return [`in ${names} or a new NetworkPolicy, allow ${direction} ${wanted}`]
  }
  if (denying === undefined) return []
  const rule = nameOf(denying)
  const isAdmin = denying.tier === 'admin'
  const before = `put a rule that allows ${wanted} before ${rule}, in the same policy or in one with a lower priority number`
  return isAdmin
    ? [before]
    : [
        before,
        `or have a NetworkPolicy select ${describeEndpoint(directionRules.subject.endpoint)} for ${direction} and allow it, which overrides the Baseline tier`,
      ]
}

function adviseDeny(
  evaluation: TierEvaluation,
  directionRules: DirectionRules,
  at: ProtocolAndPort,
): readonly string[] {
  const { direction, subject } = directionRules
  if (evaluation.bypass !== undefined) return ['no Kubernetes policy can block this traffic']
  if (subject.kind !== 'pod')
    return [
      `restrict it at the other pod, because no Kubernetes policy applies to ${describeEndpoint(subject.endpoint)}`,
    ]
  if (evaluation.admin?.actions.has('allow'))
    return [`change ${nameOf(evaluation.admin)}, or put a rule that denies ${describeProtocolAndPort(at)} before it`]
  if (evaluation.normal !== undefined) {
    const names = evaluation.normal.rules.map(({ policy, rule }) => `${describePolicy(policy)} ${describeRule(rule)}`)
    return [
      `remove ${names.length === 1 ? '' : 'all of '}${joinWithLimit(names, 5)}: ${describeEndpoint(subject.endpoint)} is already isolated for ${direction}`,
    ]
  }
  if (evaluation.baseline?.actions.has('allow'))
    return [`change ${nameOf(evaluation.baseline)}, or isolate the pod by a NetworkPolicy`]
  return [
    `have a NetworkPolicy with policyType ${direction === 'ingress' ? 'Ingress' : 'Egress'} select ${describeEndpoint(subject.endpoint)}, which turns on default deny`,
  ]
}

function adviseCertainty(evaluation: TierEvaluation, at: ProtocolAndPort): readonly string[] {
  const tied = [evaluation.admin, evaluation.baseline].find((run) => run?.isTied)
  const open = [evaluation.admin, evaluation.normal, evaluation.baseline].flatMap(
    (run) => run?.rules.filter(({ isCertain }) => !isCertain) ?? [],
  )
  return [
    ...(tied === undefined ? [] : ['give the policies different priorities']),
    ...(evaluation.normal?.isUndefined ? [`check how the network plugin applies NetworkPolicy to ${at.protocol}`] : []),
    ...(evaluation.bypass === 'perhaps-same-node'
      ? ['add spec.nodeName, or the output of kubectl get pods -o yaml']
      : []),
    ...(open.length === 0
      ? []
      : [`provide the objects or DNS names that ${joinWithLimit(open.map(placeOf), 3)} matches`]),
  ]
}

function placeOf({ policy, rule }: RuleAtPort): string {
  return `${describePolicy(policy)} ${describeRule(rule)}`
}

function nameOf({ rules }: TierResult): string {
  const last = rules.at(-1)
  return last === undefined ? 'the rule' : placeOf(last)
}
