/** `connection-unknown`: the input does not show whether the policies allow some connections. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import type { EditScope } from '#policies/assessment/namespace-view'
import { type Assessed, editableDirections } from '#policies/assessment/namespace-view'
import { idOfNeed } from '#policies/decisions/ids'
import { isPrediction, type Need, needTitle, portTitle, subjectOf } from '#policies/needs/need'
import type { LaterObstacle } from '#policies/standing/judge-deployed'
import { itemId } from '#policies/store/item-id'
import { choice, type Effect } from '../choices'
import { evidenceFacts } from '../facts'
import { alone, type Grouped } from '../group-needs'
import { type Item, withOnlyId } from '../item'
import { canBeAllowed, needsWith } from '../listing'
import { isUncertainAddress } from '../uncertain-addresses'
import { deniedItem } from './connection-denied'

/** `reason` comes from the policy engine's model, or from the reader of the record. */
export type ConnectionUnknown = {
  readonly kind: 'connection-unknown'
  readonly reason: string
  /** Set if a change deletes a mesh's label or annotation, and the item has choices only once the files give it a value. */
  readonly needsOptOut?: true
}

/** One item for each reason why needs cannot be evaluated. */
export function unknownItems(assessed: Assessed): readonly Item<ConnectionUnknown>[] {
  const byReason = groupBy(needsWith(assessed, 'unknown'), (need) => assessed.verdictOf(need).why ?? '')
  return [...byReason].map(([why, needs]) => {
    const alternative = offerOfAddresses(assessed, needs)
    return { ...unknownItem(assessed, needs, why), ...(alternative && { alternative }) }
  })
}

/** Returns the offer to write a rule for each address that a rule for a DNS name leaves uncertain. */
function offerOfAddresses(assessed: Assessed, needs: readonly Need[]): Item | undefined {
  const uncertain = needs.filter((need) => !isPrediction(need) && isUncertainAddress(assessed, need))
  const [first, ...others] = uncertain
  if (first === undefined) return undefined
  const item = deniedItem(assessed, { ...alone(first), needs: [first, ...others] })
  if (others.length === 0) return item
  const ids = uncertain.map((need) => idOfNeed(need)).sort()
  return { ...item, ...withOnlyId(itemId('denied', '', `addresses ${ids.join()}`)) }
}

export function unknownItem(
  assessed: EditScope & Pick<Assessed, 'laterObstaclesOf' | 'policyIndex'>,
  needs: Grouped['needs'],
  why: string,
): Item<ConnectionUnknown> {
  const [first, second] = needs
  const servers = [...new Set(needs.map((need) => need.target.title + portTitle(need)))]
  const adds = additionFor(assessed, needs)
  return {
    id: second === undefined ? unknownId(assessed, first) : itemId('unseen', assessed.namespace, why),
    kind: 'unseen',
    section: 'unseen',
    title:
      needs.length > 3 && servers.length < needs.length
        ? `${needs.length} connections to ${joinWithLimit(servers, 5)}`
        : joinWithLimit(needs.map(needTitle), 3),
    situation: { kind: 'connection-unknown', reason: why },
    facts: evidenceFacts(needs),
    choices: [choice('allow', effects[adds ?? 'none']), choice('deny', { kind: 'block-unless-admitted' })],
    connections: needs,
    parts: [],
    ...(adds && { adds }),
    isDecidedByNeed: true,
  }
}

const effects: Readonly<Record<'current' | 'later' | 'none', Effect>> = {
  current: { kind: 'add-certain-rule' },
  later: { kind: 'add-rules-for-next-version' },
  none: { kind: 'accept' },
}

function additionFor(
  assessed: EditScope & Pick<Assessed, 'laterObstaclesOf' | 'policyIndex'>,
  needs: readonly Need[],
): 'current' | 'later' | undefined {
  if (needs.every((need) => canBeAllowed(assessed, need))) return 'current'
  return needs.some(
    (need) =>
      removableLaterObstacles(assessed, need).length > 0 || (need.isForEnrollment && canBeAllowed(assessed, need)),
  )
    ? 'later'
    : undefined
}

/**
 * Returns the later obstacles of a need that a new rule in the files can remove.
 * A rule for a peer outside the cluster was a choice, such as the internet or one address, so none is written for it.
 */
export function removableLaterObstacles(
  assessed: EditScope & Pick<Assessed, 'laterObstaclesOf'>,
  need: Need,
): readonly LaterObstacle[] {
  if (need.source.owner === undefined || need.target.owner === undefined) return []
  return assessed.laterObstaclesOf(need).filter(({ direction, isByRule, use: { pair } }) => {
    // A waypoint between the two ends has rules in both directions.
    const { namespace } = direction === 'ingress' ? pair.target : pair.source
    return (
      !isByRule && editableDirections(assessed, need).some((own) => subjectOf(need, own).owner?.namespace === namespace)
    )
  })
}

export function unknownId({ verdictOf }: Pick<Assessed, 'verdictOf'>, need: Need): string {
  return idOfNeed(need, 'unseen', verdictOf(need).change)
}
