/** `members-denied`: the policies deny the connections that the members of a group have with one peer. */

import { distinctValues } from '#base/distinct-values'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import { theInternet } from '#policies/needs/address-ranges'
import { countUse } from '#policies/needs/count-use'
import { portsOfCall, trafficOfGroup } from '#policies/needs/group-calls'
import { type GroupEnds, isRecorded, type Need, sides } from '#policies/needs/need'
import { type GroupSign, isStated, namesOfMembers, printGroup } from '#policies/record/pod-groups'
import { labelsText } from '#policies/record/required-labels'
import type { Choice, Effect, Risk } from '../choices'
import type { Fact } from '../facts'
import { isUnexplained } from '../irregularity'
import { type AnySituation, type ListedItem, verbsOf } from '../item'
import { type JoinedItems, joinedDenial, joinedFacts, joinedFields, joinItems, listEnds } from '../join-items'
import { joinedNetworkOffer } from '../network-offer'
import { allowingAddresses, joinedAddressOffers } from '../recorded-offer'
import { internetChoiceOf } from './connection-denied'

export type MembersDenied = {
  readonly kind: 'members-denied'
  /** The groups at its ends that are only offered. Until the user takes them, its rules name the recorded members. */
  readonly groups: readonly {
    readonly members: readonly string[]
    readonly labels: string
    readonly sign: GroupSign
  }[]
  /** The connections that would be unexplained, but for the other members. */
  readonly newcomers: readonly { readonly id: string; readonly title: string; readonly days: number }[]
}

/** Replaces the items of a group with one peer by one. The unexplained call of a single member stays an item about that member. */
export function joinMembers<Situation extends AnySituation>(
  assessment: ClusterAssessment,
  items: readonly ListedItem<Situation>[],
): readonly ListedItem<Situation | MembersDenied>[] {
  return joinItems(
    items,
    (item) => keyOfItem(assessment, item),
    (members) => joinedItem(assessment, members),
  )
}

function keyOfItem(assessment: ClusterAssessment, item: ListedItem): string | undefined {
  const { situation, connections, widening, section } = item
  const [first] = connections
  const call = first?.groupCall
  if (!first || !call || situation.kind !== 'connection-denied' || !verbsOf(item).includes('allow')) return undefined
  const isOfGroup = (need: Need): boolean =>
    need.groupCall?.endsKey === call.endsKey && !need.bundle?.isStandard && assessment.whyMemberOnly(need) === undefined
  const areAlike = Object.values(call.groups).every(({ offer }) => offer?.isAlike ?? true)
  if (!areAlike || !connections.every(isOfGroup) || item.facts.some(({ kind }) => kind === 'scan')) return undefined
  const shown = isNewcomer(assessment, item) ? 'question' : section
  // A range, the internet and a doubt each concern one port.
  const offersInternet = item.alternative?.widening === theInternet
  const isOfOnePort = widening !== undefined || offersInternet || shown === 'suspicious'
  return [call.endsKey, shown, !offersInternet, isOfOnePort && portsOfCall(first)].join(' ')
}

/** True if an item is unexplained only because its member is new. */
function isNewcomer(assessment: ClusterAssessment, { section, namespace, connections }: ListedItem): boolean {
  const isExplained = (need: Need): boolean => {
    const traffic = trafficOfGroup(assessment.clusterNeeds, need)
    return !isRecorded(need) || (traffic !== undefined && !isUnexplained(viewOf(assessment, namespace), need, traffic))
  }
  return section === 'suspicious' && connections.every(isExplained)
}

const signsOfIntruder: ReadonlySet<string> = new Set(['unusual', 'undeclared', 'may-be-intruder'])
/** These would be repeated for each member. */
const factsOfOneMember: ReadonlySet<string> = new Set(['pod-without-owner', 'workload-gone', 'selected-by'])

function joinedItem(assessment: ClusterAssessment, members: JoinedItems): ListedItem<MembersDenied> {
  const [first, second] = members
  const newcomers = members
    .filter((member) => isNewcomer(assessment, member))
    .map(({ id, title, connections }) => ({ id, title, days: countUse(connections)?.days.size ?? 0 }))
    .sort((a, b) => a.days - b.days)
  const isKept = ({ kind }: Fact | Risk): boolean =>
    !(newcomers.length > 0 && signsOfIntruder.has(kind)) && !(second !== undefined && factsOfOneMember.has(kind))
  const allowing = members.flatMap(({ choices }) => choices.filter(({ verb }) => verb === 'allow'))
  const risks: readonly Risk[] = [
    ...(newcomers.length === 0
      ? []
      : [{ kind: 'admits-unusual', connections: newcomers.map(({ title }) => title) } as const]),
    ...distinctValues(allowing.flatMap((own) => own.risks)).filter(isKept),
  ]
  const fields = second === undefined ? first : joinedFields(members)
  const groups = first.connections[0]?.groupCall?.groups ?? {}
  const item: ListedItem<MembersDenied> = {
    ...fields,
    section: newcomers.length > 0 ? 'question' : fields.section,
    title: titleOf(members, fields.section === 'suspicious' ? {} : groups),
    situation: { kind: 'members-denied', groups: describeOffered(assessment, groups), newcomers },
    facts: joinedFacts(members).filter(isKept),
    choices: [
      ...allowing.slice(0, 1).map((own) => ({
        ...own,
        effect: joinedEffect(own, fields.connections),
        risks,
        isSuggested: allowing.every(({ isSuggested }) => isSuggested),
      })),
      joinedDenial(members, members.length, fields.section === 'blocked'),
    ],
  }
  if (second === undefined) return { ...item, titleOfMember: first.title }
  const internet = members.flatMap(({ alternative, namespace }) =>
    alternative?.widening === theInternet ? { ...alternative, namespace } : [],
  )
  const internetRisks = risks.filter(({ kind }) => kind !== 'address-can-change' && kind !== 'may-leave-range')
  const alternative =
    internet.length > 0
      ? { ...internetChoiceOf(item, internetRisks), members: internet }
      : joinedNetworkOffer(item, members)
  return { ...item, ...(alternative && { alternative }), furtherOffers: joinedAddressOffers(item, members) }
}

function joinedEffect({ effect }: Choice, needs: readonly Need[]): Effect {
  if (effect.kind === 'allow-addresses') return allowingAddresses(needs, []).effect
  return effect.kind === 'allow-connections' ? { ...effect, count: needs.length } : effect
}

/** A scheduler can have hundreds of tasks. The connections of the item name the others. */
const maxNamed = 12

function titleOf(members: JoinedItems, groups: GroupEnds): string {
  const [{ title, widening }, second] = members
  const needs = members.flatMap((member) => member.connections)
  if (second === undefined && !Object.values(groups).some(isStated) && widening?.ports === undefined) return title
  const [client, server] = sides.map((side) => {
    const group = groups[side]
    if (group !== undefined && isStated(group)) return printGroup(group)
    const crowd = widening?.peer && needs[0]?.[side].owner === undefined && needs[0]?.bundle?.name
    return (crowd && (side === 'source' ? crowd.client : crowd.server)) || listEnds(needs, side, maxNamed)
  })
  const ports = new Set(needs.toSorted((a, b) => a.port - b.port).map(portsOfCall))
  return `${client} → ${server}${[...ports].join().replaceAll(',:', ',')}`
}

function describeOffered({ inventory }: ClusterAssessment, groups: GroupEnds): MembersDenied['groups'] {
  return [...new Set(Object.values(groups))].flatMap((group) =>
    group.offer
      ? { members: namesOfMembers(inventory, group), labels: labelsText(group.labels), sign: group.offer.sign }
      : [],
  )
}
