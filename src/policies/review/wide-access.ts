/** The access that is wider than one workload on one port, as plain data for a summary. */

import { distinctValues } from '#base/distinct-values'
import { printRef } from '#base/finding'
import { joinWithLimit } from '#base/text'
import type { CompiledPolicy, Direction } from '#network/policy/rules/policy-rule'
import { type Baseline, connectionOfBaseline, takenBaselines } from '#policies/assessment/baselines'
import type { Assessed, NamespacePolicies } from '#policies/assessment/namespace-view'
import { describeSelected } from '#policies/items/describe-selector'
import { isRarelyRecorded } from '#policies/items/rule-parts'
import { portsTitle, selectsEveryPod, subjectTitle } from '#policies/items/rule-titles'
import { type Breadth, laterSubjectsOf, type WideRule, wideRulesOf } from '#policies/items/wide-rules'
import { workloadEnd } from '#policies/needs/need'
import { titleOfDecision } from '#policies/store/decisions'

/** `subject` names the pods of the policy. `ports` is null for every port. */
export type WideAccess = {
  readonly breadth: Breadth
  readonly direction: Direction
  readonly subject: string
  readonly peer: string
  readonly ports: string | null
  /** Set if the rule has one port, and a service mesh carries more through it. */
  readonly through?: 'tunnel' | 'waypoint'
}

/** Describes the wide rules, without those for cluster DNS and baselines, which a summary lists by themselves. */
export function describeWideAccess(view: Assessed, isWanted: (rule: WideRule) => boolean): readonly WideAccess[] {
  const rules = wideRulesOf(view).filter((wide) => isWanted(wide) && !isOfDns(wide))
  const baselines = rules.length === 0 ? [] : takenBaselines(view.assessment)
  const listed = rules.filter((wide) => !baselines.some((baseline) => isAtPeerOf(view, baseline, wide)))
  const access = listed.map(({ breadth, policy, rule, peers, crowd, peerTitle }): WideAccess => {
    const ports = rule.ports === 'any' || breadth === 'every-port' ? null : portsTitle(rule.ports)
    const peer = crowd === undefined ? joinWithLimit([...new Set(peers.map(describeSelected))], 3) : peerTitle
    return { breadth, direction: policy.direction, subject: nameSubject(view, policy), peer, ports }
  })
  return distinctValues(access)
}

function nameSubject(view: NamespacePolicies, policy: CompiledPolicy): string {
  const later = laterSubjectsOf(view, policy).map((owner) => workloadEnd(owner).title)
  const title = subjectTitle(view, policy)
  return later.length === 0 ? title : `${title} (from now on also ${joinWithLimit(later, 3)})`
}

/**
 * True for a rule that allows only DNS or pings, and not to everyone or every address.
 * A rule that lets pods query any server on the internet is wide, whatever its port.
 */
function isOfDns({ rule: { ports }, crowd }: WideRule): boolean {
  return ports !== 'any' && ports.every(isRarelyRecorded) && (crowd === undefined || crowd === 'any pod')
}

/** True if the rule is the other end of a baseline: it opens only that port of its peer, for any pod. */
function isAtPeerOf(view: Assessed, baseline: Baseline, { policy, rule, crowd }: WideRule): boolean {
  if (crowd !== 'any pod' || policy.direction === baseline.direction || rule.ports === 'any') return false
  const subjects = [...(view.subjects.get(printRef(policy.source.object)) ?? []), ...laterSubjectsOf(view, policy)]
  const hasOnlyItsPort = rule.ports.every(
    (one) =>
      one.kind === 'range' &&
      one.protocol === baseline.protocol &&
      one.range.from === baseline.port &&
      one.range.to === baseline.port,
  )
  return hasOnlyItsPort && subjects.length === 1 && subjects[0] === baseline.peer && !selectsEveryPod(view, policy)
}

export function titleOfBaseline(baseline: Baseline): string {
  return titleOfDecision({ subject: connectionOfBaseline(baseline) })
}
