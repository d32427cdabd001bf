/** The rows for every pod: those of a baseline, and that of the DNS proxy. */

import { printDay } from '#flows/instant'
import { type AccessEnd, accessPort, podsIn } from '#policies/access/access'
import type { LineFacts } from '#policies/access/access-line'
import type { AllowedPeer } from '#policies/assessment/allowed-peers'
import { beforeAnyDecision, type ClusterAssessment } from '#policies/assessment/assess-cluster'
import {
  allowsBaseline,
  type Baseline,
  connectionOfBaseline,
  idOfBaseline,
  oppositeOf,
} from '#policies/assessment/baselines'
import { hasDefaultDeny, isHeld, unlabeledPodOf, viewOf } from '#policies/assessment/namespace-view'
import { selectorEndOf } from '#policies/assessment/workload-ends'
import { presentTimeOf } from '#policies/decisions/waits'
import { lacksDnsProxy } from '#policies/items/codes/dns-proxy-offered'
import type { Item } from '#policies/items/item'
import { accessOfBaseline } from '#policies/items/pattern-access'
import { anyNamespace } from '#policies/record/required-labels'
import type { AddedRow } from '#policies/source/choice-text'
import { titleOfDecision } from '#policies/store/decisions'
import { printSubject } from '#policies/store/decisions-text'
import { dnsProxyId, dnsProxyTitle } from '#policies/store/item-id'
import { accessOfRows, type OpeningRow, rowsForDns, rowsOfOpening } from './opening-rows'
import { rejectUnchosen } from './reject-unchosen'

export type BaselineOffer = NonNullable<Item['offer']>

/** A namespace gets a row only where it lacks the rule, so no pod is isolated. */
export function rowsOfOffers(
  before: ClusterAssessment,
  offers: readonly BaselineOffer[],
  namespaces: readonly string[],
  reasons?: ReadonlyMap<string, string>,
): readonly AddedRow[] {
  const date = printDay(presentTimeOf(before))
  const ofBaselines = offers
    .filter((offer) => offer !== 'dns-proxy')
    .flatMap((baseline) => {
      const decided = { date, reason: reasons?.get(idOfBaseline(baseline)) }
      const rows = rowsOfBaseline(beforeAnyDecision(before), baseline, namespaces, decided)
      rejectUnchosen(before, accessOfRows(rows), [accessOfBaseline(before.inventory, baseline)])
      return rows
    })
  const ofProxy = (offers.includes('dns-proxy') ? namespaces : [])
    .map((name) => viewOf(before, name))
    .filter(lacksDnsProxy)
    .flatMap((view) =>
      rowsForDns(view, { verb: 'allow', id: dnsProxyId, title: dnsProxyTitle, by: 'id', date, lookups: ['*'] }),
    )
  return [...ofBaselines, ...ofProxy]
}

/** `assessment` lacks the rules of all decisions, so only a handwritten baseline makes a rule needless. */
function rowsOfBaseline(
  assessment: ClusterAssessment,
  baseline: Baseline,
  namespaces: readonly string[],
  decided: Pick<LineFacts, 'date' | 'reason'>,
): readonly OpeningRow[] {
  const { direction, peer: owner, protocol, port } = baseline
  const subject = connectionOfBaseline(baseline)
  const [title, subjects] = [titleOfDecision({ subject }), [printSubject(subject)]]
  const facts = { verb: 'allow', id: idOfBaseline(baseline), title, by: 'baseline', ...decided, subjects } as const
  const peersOf = (end: AccessEnd | undefined): readonly AllowedPeer[] =>
    end === undefined ? [] : [{ ends: [end], ports: [accessPort(protocol, port)] }]
  const atPods = namespaces
    .map((name) => viewOf(assessment, name))
    .filter((view) => hasDefaultDeny(view, direction) && !allowsBaseline(view, baseline, view.unlabeledPod, direction))
    .flatMap((view) =>
      rowsOfOpening(view, { direction, peerOwner: owner, peers: peersOf(selectorEndOf(view, owner)) }, facts),
    )
  if (!isHeld(assessment, owner.namespace)) return atPods
  const view = viewOf(assessment, owner.namespace)
  if (allowsBaseline(view, baseline, unlabeledPodOf(view, 'any namespace'), oppositeOf(direction))) return atPods
  const atPeer = { owner, direction: oppositeOf(direction), peers: peersOf(podsIn(anyNamespace)) }
  return [...atPods, ...rowsOfOpening(view, atPeer, facts)]
}
