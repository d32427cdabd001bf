/** Sorts the policies that restrict a trial's subject into those that the trial overrides, and those that can still deny. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { classOf } from '#network/policy/evaluate/classify'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { policiesSelecting, selectRules } from '#network/policy/evaluate/select-rules'
import { deniesFirst } from '#network/policy/rules/deny-precedence'
import type { Direction } from '#network/policy/rules/policy-rule'
import { type DenyPurpose, purposesOf } from '#objects/model/deny-marks'
import { refOf } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'
import { matchesSelector } from '#objects/model/selector'
import { directions } from '#policies/access/access'
import { namespaceIndex } from './namespace-index'
import type { Opening } from './render-trial'

/** Each is `KIND NAMESPACE/NAME`. A policy is in both lists if the trial overrides only a part of it. */
export type AffectedPolicies = {
  readonly overridden: readonly string[]
  readonly stillDenying: readonly string[]
  /** The guarantees and the isolations behind those that still deny. */
  readonly keptDenials: readonly DenyPurpose[]
}

type PodsByEnd = Readonly<Record<Opening['end'], readonly Pod[]>>

export function affectedPolicies(whole: PolicyIndex, ends: PodsByEnd, openings: readonly Opening[]): AffectedPolicies {
  const overridden = new Set<string>()
  const stillDenying = new Set(policiesOfOtherLayers(whole, ends))
  const byPlace = groupBy(openings, ({ end, direction, namespace }) => `${end} ${direction} ${namespace}`)
  const subjectsIn = memoize((index: PolicyIndex) => [
    ...new Set(ends.subject.map((pod) => classOf(index, { kind: 'pod', pod }))),
  ])

  function sortPoliciesOf(pod: Pod, end: Opening['end'], direction: Direction): void {
    const index = namespaceIndex(whole, pod.meta.namespace)
    const subject = classOf(index, { kind: 'pod', pod })
    const near = byPlace.get(`${end} ${direction} ${pod.meta.namespace}`) ?? []
    const isOpened = near.some(({ selector }) => matchesSelector(selector, pod.meta.labels))
    const { policies, rules } = policiesSelecting(index, direction, subject)
    const relevant =
      end === 'subject'
        ? rules
        : subjectsIn(index).flatMap(
            (peer) => selectRules(index, direction, { subject, peer, locality: 'apart' }).matched,
          )
    for (const policy of policies) {
      const denies = relevant.some((one) => one.policy === policy && one.rule.action === 'deny')
      if (!denies && !policy.isolates) continue
      const prevails = !isOpened || policy.tier === 'admin' || (denies && deniesFirst(policy))
      const list = prevails ? stillDenying : overridden
      list.add(printRef(policy.source.object))
    }
  }

  for (const end of ['subject', 'peer'] as const)
    for (const pod of ends[end]) for (const direction of directions) sortPoliciesOf(pod, end, direction)
  const denying = [...stillDenying].sort()
  const keptDenials = denying.flatMap((name) => purposesOf(whole.cluster).get(name) ?? [])
  return { overridden: [...overridden].sort(), stillDenying: denying, keptDenials }
}

/**
 * Names the AuthorizationPolicies and TrafficPolicies in the namespaces of both ends.
 * A mesh and a TrafficPolicy filter a connection whatever the network plugin decides.
 */
function policiesOfOtherLayers({ cluster }: PolicyIndex, { subject, peer }: PodsByEnd): readonly string[] {
  const namespaces = new Set([...subject, ...peer].map(({ meta }) => meta.namespace))
  const ofMesh = [...cluster.platformObjects.values()].filter(({ meta }) => meta.kind.startsWith('AuthorizationPolicy'))
  return [...ofMesh, ...cluster.trafficPolicies.values()]
    .filter(({ meta }) => namespaces.has(meta.namespace))
    .map(({ meta }) => printRef(refOf(meta)))
}
