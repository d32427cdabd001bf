/** `outside-server`: several workloads regularly call one outside server, and would each get the same range for it. */

import { distinctValues } from '#base/distinct-values'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { Assessed, EditScope } from '#policies/assessment/namespace-view'
import { viewOf } from '#policies/assessment/namespace-view'
import { portTitle } from '#policies/needs/need'
import { itemId } from '#policies/store/item-id'
import { irregularityOf } from '../irregularity'
import type { ListedItem } from '../item'
import { type AnySituation, type Item, verbsOf, withOnlyId } from '../item'
import {
  idOfAllOffers,
  type JoinedItems,
  joinedDenial,
  joinedFacts,
  joinedFields,
  joinItems,
  listEnds,
} from '../join-items'
import { minSharing } from '../listing'
import { joinedAddressOffers } from '../recorded-offer'

export type OutsideServer = { readonly kind: 'outside-server' }

/** Replaces the items of those workloads in one namespace by one, and returns the other items as they are. */
export function joinSharedServers<Situation extends AnySituation>(
  assessment: ClusterAssessment,
  items: readonly ListedItem<Situation>[],
): readonly ListedItem<Situation | OutsideServer>[] {
  const serverOfItem = (item: ListedItem): string | undefined =>
    assessment.judged.has(item.namespace) ? serverOf(viewOf(assessment, item.namespace), item) : undefined
  const keyOf = (item: ListedItem): string | undefined => {
    const server = serverOfItem(item)
    return server && `${item.namespace} ${server} ${item.widening?.text}`
  }
  return joinItems(items, keyOf, (members) =>
    members.length < minSharing ? undefined : sharedServerItem(members, serverOfItem(members[0])),
  )
}

function sharedServerItem(members: JoinedItems, server: string | undefined): ListedItem<OutsideServer> {
  const fields = joinedFields(members)
  const item: ListedItem<OutsideServer> = {
    ...fields,
    id: itemId('denied', fields.namespace, members.map(({ id, connectionId = id }) => connectionId).join()),
    offerId: idOfAllOffers(members),
    section: 'question',
    title: `${listEnds(fields.connections, 'source')} → ${server}`,
    situation: { kind: 'outside-server' },
    facts: joinedFacts(members),
    choices: [...allowingAll(members), joinedDenial(members, members.length, false)],
  }
  const wider = members.flatMap(({ alternative, namespace }) => (alternative ? { ...alternative, namespace } : []))
  return {
    ...item,
    ...(wider.length === members.length && {
      alternative: { ...item, ...withOnlyId(idOfAllOffers(wider)), members: wider, choices: allowingAll(wider) },
    }),
    furtherOffers: joinedAddressOffers(item, members),
  }
}

/** Returns the choice that takes each of these equal offers, with the risks of all. */
function allowingAll(offers: readonly Item[]): Item['choices'] {
  const allowing = offers.flatMap(({ choices }) => choices.filter(({ verb }) => verb === 'allow'))
  const risks = distinctValues(allowing.flatMap((own) => own.risks))
  return allowing.slice(0, 1).map((own) => ({ ...own, risks }))
}

/** Returns the DNS name and port of the item's only server. Undefined if the item needs a closer look than its range. */
function serverOf(assessed: EditScope & Pick<Assessed, 'needs' | 'period'>, item: Item): string | undefined {
  const isOfRange =
    item.situation.kind === 'connection-denied' &&
    item.widening !== undefined &&
    item.section !== 'blocked' &&
    item.takenBy !== 'usual'
  if (!isOfRange || !verbsOf(item).includes('allow')) return undefined
  const servers = new Set(
    item.connections.map((need) =>
      need.target.kind === 'name' && irregularityOf(assessed, need) === undefined
        ? need.target.title + portTitle(need)
        : undefined,
    ),
  )
  return servers.size === 1 ? [...servers][0] : undefined
}
