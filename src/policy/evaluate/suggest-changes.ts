/** Suggests policy changes that would reverse a decision. */
import { listOf } from '#base/text'
import { describeEndpoint, describePoint, describePolicy, describeRule } from './describe-policy'
import type { TierEvaluation, TierRun } from './evaluate-tiers'
import type { ConnectionPoint, DirectionRules, RuleAtPort } from './semantics'

export function suggestChanges(
  walk: TierEvaluation,
  directionRules: DirectionRules,
  at: ConnectionPoint,
): readonly string[] {
  switch (walk.decision) {
    case 'allowed':
      return adviseDeny(walk, directionRules, at)
    case 'denied':
      return adviseAllow(walk, directionRules, at)
    case 'unknown':
      return adviseCertainty(walk, at)
    default:
      return walk.decision satisfies never
  }
}

function adviseAllow(walk: TierEvaluation, directionRules: DirectionRules, at: ConnectionPoint): readonly string[] {
  const { direction, peer } = directionRules
  const side = direction === 'ingress' ? 'from' : 'to'
  const wish = `${side} ${describeEndpoint(peer.endpoint)}, ${describePoint(at)}`
  const denying = walk.normal === undefined ? (walk.baseline ?? walk.admin) : undefined
  if (walk.normal !== undefined) {
    const names = walk.normal.policies.slice(0, 5).map(describePolicy).join(', ')
    return [`in ${names} or a new NetworkPolicy, allow ${direction} ${wish}`]
  }
  if (denying === undefined) return []
  const rule = nameOf(denying)
  const isAdmin = denying.tier === 'admin'
  const before = `put a rule that allows ${wish} before ${rule}, in the same policy or in one with a lower priority number`
  return isAdmin
    ? [before]
    : [
        before,
        `or have a NetworkPolicy select ${describeEndpoint(directionRules.subject.endpoint)} for ${direction} and allow it, which overrides the baseline`,
      ]
}

function adviseDeny(walk: TierEvaluation, directionRules: DirectionRules, at: ConnectionPoint): readonly string[] {
  const { direction, subject } = directionRules
  if (walk.bypass !== undefined) return ['no Kubernetes policy can block this traffic']
  if (subject.kind !== 'pod')
    return [
      `restrict it at the other pod, because no Kubernetes policy applies to ${describeEndpoint(subject.endpoint)}`,
    ]
  if (walk.admin?.actions.has('allow'))
    return [`change ${nameOf(walk.admin)}, or put a rule that denies ${describePoint(at)} before it`]
  if (walk.normal !== undefined) {
    const names = walk.normal.rules.map(({ policy, rule }) => `${describePolicy(policy)} ${describeRule(rule)}`)
    return [
      `remove ${names.length === 1 ? '' : 'all of '}${listOf(names, 5)}: ${describeEndpoint(subject.endpoint)} is already isolated for ${direction}`,
    ]
  }
  if (walk.baseline?.actions.has('allow'))
    return [`change ${nameOf(walk.baseline)}, or isolate the pod by a NetworkPolicy`]
  return [
    `have a NetworkPolicy with policyType ${direction === 'ingress' ? 'Ingress' : 'Egress'} select ${describeEndpoint(subject.endpoint)}, which turns on default deny`,
  ]
}

function adviseCertainty(walk: TierEvaluation, at: ConnectionPoint): readonly string[] {
  const tied = [walk.admin, walk.baseline].find((run) => run?.isTied)
  const open = [walk.admin, walk.normal, walk.baseline].flatMap(
    (run) => run?.rules.filter(({ isCertain }) => !isCertain) ?? [],
  )
  return [
    ...(tied === undefined ? [] : ['give the policies different priorities']),
    ...(walk.normal?.isUndefined ? [`check how the network plugin applies NetworkPolicy to ${at.protocol}`] : []),
    ...(walk.bypass === 'perhaps-same-node' ? ['add spec.nodeName, or the output of kubectl get pods -o yaml'] : []),
    ...(open.length === 0 ? [] : [`provide the objects or DNS names that ${listOf(open.map(placeOf), 3)} matches`]),
  ]
}

function placeOf({ policy, rule }: RuleAtPort): string {
  return `${describePolicy(policy)} ${describeRule(rule)}`
}

function nameOf({ rules }: TierRun): string {
  const last = rules.at(-1)
  return last === undefined ? 'the rule' : placeOf(last)
}
