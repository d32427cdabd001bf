/** What the rules of a choice admit, as plain text. The id of the choice hashes that, so it cannot admit more later. */

import { printPortRange } from '#base/port-range'
import { parsePrefixOrIp } from '#base/prefix'
import { canAllowName } from '#diagnosis/context/platform/plugin-view'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { endsOfGroups, patternOfNeed } from '#policies/decisions/pattern-of-need'
import { type GroupEnds, isGuessed, knownAddressesOf, type Need, portTitle, type Widening } from '#policies/needs/need'
import { printGroup } from '#policies/record/pod-groups'
import { itemId } from '#policies/store/item-id'
import type { Admitted, Item } from './item'

export type Offering = Pick<ClusterAssessment, 'clusterNeeds' | 'context' | 'inventory' | 'namedGroupsOf'>

type Offered = Pick<Item, 'connections' | 'widening' | 'patterns' | 'members' | 'admits'>

/** Returns what allowing an item admits, with each text once. */
export function admittedBy(
  offering: Offering,
  { connections, widening, patterns, members, admits }: Offered,
): readonly Admitted[] {
  const all =
    admits ??
    patterns?.map((text) => ({ text, isPattern: true })) ??
    members?.flatMap((member) => admittedBy(offering, member)) ??
    connections.flatMap((need) => admittedFor(offering, need, widening, offering.namedGroupsOf(need)))
  return [...new Map(all.map((one) => [one.text, one])).values()]
}

/**
 * Returns an id that hashes what the offer admits.
 * `subject` tells apart two items whose rules are equal, such as the internet for two names of one client.
 */
export function idOfOffer(offering: Offering, subject: string, offered: Offered): string {
  const texts = admittedBy(offering, offered).map(({ text }) => text)
  return itemId('denied', '', `offer ${subject} ${texts.sort().join()}`)
}

/** Returns what the rules of one need admit, if they name these groups. */
export function admittedFor(
  { context, inventory }: Offering,
  need: Need,
  widening: Widening | undefined,
  groups: GroupEnds,
): readonly Admitted[] {
  const hasOnlyAddresses =
    need.target.kind === 'name' && widening?.peer === undefined && !canAllowName(context, need.target.title)
  const addresses = hasOnlyAddresses && (isGuessed(need) ? ['0.0.0.0/0', '::/0'] : knownAddressesOf(need))
  const servers = addresses
    ? addresses
        .flatMap((address) => parsePrefixOrIp(address) ?? [])
        .map((prefix) => ({ kind: 'range', prefix }) as const)
    : [undefined]
  return servers.map((target) => {
    const pattern = patternOfNeed(inventory, need, widening, { target, ...endsOfGroups(groups) })
    const { pods } = need.target
    const guessed = pods && patternOfNeed(inventory, need, widening, { target: { kind: 'labels', ...pods } })
    return { text: pattern ?? describeRule(need, widening, groups), isPattern: pattern !== undefined, guessed }
  })
}

function describeRule(need: Need, widening: Widening | undefined, groups: GroupEnds): string {
  const widened = widening?.peer && (widening.side ?? (need.source.owner === undefined ? 'source' : 'target'))
  const [client, server] = (['source', 'target'] as const).map((side) =>
    side === widened ? widening?.text : groups[side] ? printGroup(groups[side]) : need[side].title,
  )
  const ports = widening?.ports ? `:${printPortRange(widening.ports, '-')}/${need.protocol}` : portTitle(need)
  return `${client} -> ${server}${ports}`
}
