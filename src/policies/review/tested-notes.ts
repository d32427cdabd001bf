/** The warnings of `--allow tested`: what it took, and what the run of tests did not cover. */

import type { Finding } from '#base/finding'
import { joinWithLimit } from '#base/text'
import type { Assessed } from '#policies/assessment/namespace-view'
import { reviewFinding } from '#policies/findings/review-findings'
import { idlePartsOf } from '#policies/items/idle-parts'
import type { ListedItem } from '#policies/items/item'
import { unseenOf } from '#policies/items/listing'
import { keyOfPart } from '#policies/items/rule-parts'
import { isSameServerOffer } from '#policies/items/same-server-offer'
import { didNotRun } from '#policies/items/unseen-workloads'
import { portTitle } from '#policies/needs/need'
import { printOwner } from '#policies/record/pod-owners'
import type { Outcome } from './close-namespaces'

export function testedNotes(outcome: Outcome, assessed: Assessed): readonly Finding[] {
  const { tested, taken, closed } = outcome
  if (tested === undefined || !closed.has(assessed.namespace)) return []
  const warning = reviewFinding('review.tested-allowed', {
    message: '--allow tested allows the calls of every recorded client, so it would admit an intruder too',
    hint: 'use it only for a test cluster, and undo one connection with --deny ID',
  })
  const own = tested.filter(
    ({ namespace, situation }) => namespace === assessed.namespace && situation.kind !== 'workload-unseen',
  )
  return [
    ...(tested.length + taken.length === 0 ? [] : [warning]),
    ...own.map(noteOfTaken),
    ...workloadsThatDidNotRun(assessed),
    ...rulesThatWereNotUsed(outcome, assessed),
  ]
}

function noteOfTaken({ id, title, kind, furtherOffers = [] }: ListedItem): Finding {
  const addresses = furtherOffers
    .filter(isSameServerOffer)
    .flatMap(({ connections }) => connections[0]?.target.title ?? [])
  if (addresses.length > 0)
    return reviewFinding('review.not-tested', {
      message: `${title} is declared, and was not recorded, so the name has no rule`,
      hint: `its client called ${joinWithLimit(addresses)} on that port, probably with a cached DNS answer; restart the client during a recording to confirm that`,
    })
  const message = `--allow tested ${kind === 'unseen' ? 'accepted' : 'allowed'} ${title} (${id})`
  return reviewFinding('review.tested-allowed', { message })
}

/** An acceptance is stored once, and every later run names the workload again. */
function workloadsThatDidNotRun(assessed: Assessed): readonly Finding[] {
  return [...unseenOf(assessed)].flatMap(([owner, why]) => {
    if (!didNotRun(assessed, owner, why)) return []
    const servers = assessed.needs
      .filter((need) => need.source.owner === owner && !need.bundle?.isStandard)
      .filter((need) => assessed.standingOf(need) === 'allowed')
      .map((need) => need.target.title + portTitle(need))
    const reach = joinWithLimit(['DNS', ...servers], 10)
    return reviewFinding('review.not-tested', {
      message: `${printOwner(owner)} did not run, so none of its calls was tested`,
      hint: `it can reach ${reach}, and otherwise only what earlier rules allow it`,
    })
  })
}

/** A flaky test can skip a call, so these rules stay. One that the review lists as an item is left to that item. */
function rulesThatWereNotUsed({ items }: Outcome, assessed: Assessed): readonly Finding[] {
  if (assessed.period === undefined) return []
  const listed = new Set(items.flatMap(({ parts }) => parts.map(keyOfPart)))
  const idle = idlePartsOf(assessed, 'files').filter(({ part }) => !listed.has(keyOfPart(part)))
  return [...new Set(idle.map(({ title, titleOfBothFamilies = title }) => titleOfBothFamilies))].map((title) =>
    reviewFinding('review.not-tested', { message: `this run did not use the rule for ${title}, which stays` }),
  )
}
