/** Stores and withdraws the rows for every pod: the baselines, and the DNS proxy. */

import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type Baseline, connectionOfBaseline, idOfBaseline } from '#policies/assessment/baselines'
import { heldNamespacesOf, isHeld } from '#policies/assessment/namespace-view'
import { type BaselineOffer, rowsOfOffers } from '#policies/items/rows/baseline-rows'
import { deletedEverywhere } from '#policies/items/rows/close-text'
import { removeDecisions } from '#policies/reconcile/edit-workspace'
import type { Workspace } from '#policies/store/workspace'
import type { Choices } from './choose-items'
import { followAcceptances, renewAcceptances } from './follow-acceptances'
import { writeChoice } from './write-choice'
import { storeWithoutLine } from './write-denials'

/**
 * Writes the rules of the chosen baselines and of the DNS proxy, and stores the acceptances.
 * It edits only `namespaces`, and the peer's own if the files have that.
 * It isolates nothing, because it adds a rule only where one is missing.
 */
export function writeOffers(
  before: ClusterAssessment,
  offers: readonly BaselineOffer[],
  namespaces: readonly string[],
  { assess, reasons }: Pick<Choices, 'reasons'> & { readonly assess: Assessor },
): Workspace {
  const baselines = offers.filter((offer) => offer !== 'dns-proxy')
  const peers = baselines.map(({ peer }) => peer.namespace).filter((name) => isHeld(before, name))
  const edited = writeChoice(before, { added: rowsOfOffers(before, offers, namespaces, reasons) }, assess)
  const reasonOf = (baseline: Baseline | undefined): string | undefined =>
    baseline && reasons?.get(idOfBaseline(baseline))
  // Whoever takes a baseline has accepted the peer's rule for every pod.
  const accepted = renewAcceptances(before, assess(edited, before.judged), [...new Set(peers)], (name) =>
    reasonOf(baselines.find(({ peer }) => peer.namespace === name)),
  )
  const decisions = baselines.flatMap((one) =>
    namespaces.map((namespace) => ({
      namespace,
      verb: 'accept' as const,
      id: idOfBaseline(one),
      subject: connectionOfBaseline(one),
      reason: reasonOf(one),
    })),
  )
  return storeWithoutLine(accepted, decisions)
}

/** Undoes baselines. The connections that depended on them, and that nobody has allowed, become items again. */
export function withdrawBaselines(
  given: ClusterAssessment,
  baselines: readonly Baseline[],
  assess: Assessor,
): Workspace {
  const ids = baselines.map(idOfBaseline)
  const edited = followAcceptances(
    given,
    writeChoice(given, { changed: deletedEverywhere(given, ids) }, assess),
    assess,
  )
  const lines = heldNamespacesOf(given).flatMap((namespace) => ids.map((id) => ({ namespace, id })))
  return removeDecisions(edited, lines)
}
