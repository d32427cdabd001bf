/** `group-offered`: some pods are one application, and the rules would cut off its next member. */

import { distinctValues } from '#base/distinct-values'
import { memoize } from '#base/memoize'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { isWantedForGroup } from '#policies/items/group-access'
import { isClusterDns } from '#policies/needs/dns-needs'
import { portsOfCall } from '#policies/needs/group-calls'
import type { Need } from '#policies/needs/need'
import {
  type GroupOffer,
  isOfOneObject,
  isStated,
  membersOfSet,
  namesOfMembers,
  type PodGroup,
  printGroup,
} from '#policies/record/pod-groups'
import { anyNamespace } from '#policies/record/required-labels'
import { idOfGroup, itemId } from '#policies/store/item-id'
import { type Choice, choice, type Risk } from '../choices'
import { chosenWidening, cutsNextMember, namedNeedsOf, needsOfGroup, openedPairs, viewOfNeed } from '../group-access'
import { type Admitted, type Item, type ListedItem, withOnlyId } from '../item'
import { admittedFor } from '../offer'

/** `offer` is null if the user has stated the group. `example` is a connection that the next member would lack. */
export type GroupOffered = {
  readonly kind: 'group-offered'
  readonly pods: string
  readonly members: readonly string[]
  readonly offer: GroupOffer | null
  readonly example: string
}

/** Returns one item for each group, unless the user has declined it or the rules cover its next member already. */
export function groupItems(
  assessment: ClusterAssessment,
  groups = assessment.inventory.groups ?? [],
): readonly ListedItem<GroupOffered>[] {
  const { inventory, decisions, judged, standingOf } = assessment
  return groups.flatMap((group): readonly ListedItem<GroupOffered>[] => {
    const { offer = null } = group
    const id = idOfGroup(group)
    if (offer !== null && decisions.byId.has(id)) return []
    const cut = cutNeedsOf(assessment, group)
    const [first] = cut
    if (first === undefined) return []
    // Rules that an earlier review wrote for the members keep working, so the offer alone does not fail a closed cluster.
    const wasAsked = [group, ...(group.parts ?? [])].some((one) => decisions.asked.has(idOfGroup(one)))
    const isOpen = wasAsked || cut.some((need) => standingOf(need) !== 'allowed')
    const blocks = offer === null || (offer.isAlike && isOpen)
    const isProposed = offer === null || (offer.isAlike && group.namespace !== anyNamespace)
    const declining =
      offer === null ? choice('remove', { kind: 'remove-group' }) : choice('deny', { kind: 'keep-members-apart' })
    const item: ListedItem<GroupOffered> = {
      id,
      namespace: judged.has(group.namespace) ? group.namespace : (viewOfNeed(assessment, first)?.namespace ?? ''),
      kind: blocks ? 'denied' : 'fragile',
      section: blocks ? 'question' : 'fragile',
      title: `Group ${printGroup(group)}`,
      situation: {
        kind: 'group-offered',
        pods: printGroup(group),
        members: namesOfMembers(inventory, group),
        offer,
        example: `${first.source.title} → ${first.target.title}${portsOfCall(first)}`,
      },
      facts: [],
      choices: [
        { ...statingChoice(assessment, [group], false), isSuggested: isProposed },
        { ...declining, risks: [{ kind: 'next-member-fails' }], isSuggested: !isProposed },
      ],
      connections: [],
      parts: [],
      groups: [group],
      admits: admittedByGroup(assessment, group),
    }
    return [withOfferOfParts(assessment, item, group)]
  })
}

/** Adds the choice of a group for each single namespace to the offer of one across namespaces, and suggests that. */
function withOfferOfParts<Given extends Item>(assessment: ClusterAssessment, item: Given, whole: PodGroup): Given {
  const { decisions } = assessment
  const groups = (whole.parts ?? []).filter((part) => part.offer?.isAlike && !decisions.byId.has(idOfGroup(part)))
  if (groups.length === 0) return item
  const stating = statingChoice(assessment, groups, false, whole)
  const offer: Item = {
    ...item,
    ...withOnlyId(itemId('denied', '', groups.map(idOfGroup).join())),
    groups,
    admits: groups.flatMap((group) => admittedByGroup(assessment, group, whole)),
    choices: [{ ...stating, risks: [...stating.risks, { kind: 'other-namespaces-fail' }], isSuggested: true }],
  }
  return { ...item, choices: item.choices.map((own) => ({ ...own, isSuggested: false })), furtherOffers: [offer] }
}

const knownCuts = memoize((assessment: ClusterAssessment) =>
  memoize((group: PodGroup) => {
    const hasNoMember = membersOfSet(assessment.inventory, group).every(({ running }) => running.size === 0)
    const isWanted = (need: Need): boolean => {
      const standing = assessment.standingOf(need)
      if (standing === 'allowed' && !isWantedForGroup(assessment, need)) return false
      // A denied need of a stated group has its own item, whose rule names the group.
      if (isStated(group)) return standing === 'allowed' && need.obsolete === undefined
      if (need.obsolete !== undefined) return hasNoMember && standing !== 'decided' && need.lastSeen >= assessment.since
      return standing === 'allowed' || standing === 'denied'
    }
    return needsOfGroup(assessment, group).filter((need) => isWanted(need) && cutsNextMember(assessment, need, group))
  }),
)

/** Returns the wanted needs of a group that its next member would lack. */
export function cutNeedsOf(assessment: ClusterAssessment, group: PodGroup): readonly Need[] {
  return knownCuts(assessment)(group)
}

function admittedByGroup(assessment: ClusterAssessment, group: PodGroup, whole = group): readonly Admitted[] {
  return namedNeedsOf(assessment, group, whole).flatMap(({ need, groups }) => {
    const view = viewOfNeed(assessment, need)
    if (view === undefined || isClusterDns(need) || assessment.standingOf(need) === 'decided') return []
    return admittedFor(view, need, chosenWidening(view, need), groups)
  })
}

function statingChoice(
  assessment: ClusterAssessment,
  groups: readonly PodGroup[],
  repairs: boolean,
  whole?: PodGroup,
): Choice {
  const risks = groups.flatMap((group): readonly Risk[] => {
    const needs = needsOfGroup(assessment, whole ?? group)
    const opened = openedPairs(assessment, group, whole)
    const joinsRuns =
      !isOfOneObject(group.offer?.sign) &&
      needs.some(({ groupCall }) => groupCall?.groups.source && groupCall.groups.target)
    return [
      ...(opened.count === 0 ? [] : [{ kind: 'opens-pairs', ...opened } as const]),
      ...(joinsRuns ? [{ kind: 'members-reach-each-other' } as const] : []),
      ...(group.namespace === anyNamespace ? [{ kind: 'admits-any-namespace' } as const] : []),
    ]
  })
  return choice('allow', { kind: 'state-group', groups: groups.map(printGroup), repairs }, distinctValues(risks))
}

/** Gives the item of a blocked member the choice of its group, so that the outage does not return with the next member. */
export function withGroupRepair<Given extends ListedItem>(assessment: ClusterAssessment, item: Given): Given {
  const own = item.choices.find(({ verb }) => verb === 'allow')
  if (item.section !== 'blocked' || item.situation.kind !== 'members-denied' || own === undefined) return item
  const all = [...new Set(Object.values(item.connections[0]?.groupCall?.groups ?? {}))]
  const id = itemId('denied', '', `${all.map(idOfGroup)} repair ${item.id}`)
  const groups = all.filter((group) => !isStated(group))
  // A broker knows no decisions, so it prints this id for a stated group too.
  if (groups.length === 0) return { ...item, aliases: [...(item.aliases ?? []), id] }
  const stating = statingChoice(assessment, groups, true)
  const wasDeclined = groups.some((group) => assessment.decisions.byId.has(idOfGroup(group)))
  const isSuggested =
    own.isSuggested === true && !wasDeclined && groups.every(({ namespace }) => namespace !== anyNamespace)
  const risks = [...own.risks.filter(({ kind }) => kind !== 'next-member-fails'), ...stating.risks]
  const range = (item.members?.[0] ?? item).widening
  const repair: Item = {
    ...item,
    ...withOnlyId(id),
    groups,
    members: [item],
    admits: groups.flatMap((group) => admittedByGroup(assessment, group)),
    choices: [{ ...stating, effect: { ...stating.effect, ...(range && { admits: range.text }) }, risks, isSuggested }],
  }
  const narrow = {
    ...own,
    isSuggested: own.isSuggested === true && !isSuggested,
    risks: distinctValues([...own.risks, { kind: 'next-member-fails' } as const]),
  }
  return {
    ...item,
    choices: item.choices.map((one) => (one === own ? narrow : one)),
    furtherOffers: [repair, ...(item.furtherOffers ?? [])],
  }
}
