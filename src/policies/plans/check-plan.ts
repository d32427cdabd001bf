/** Finds what an edit opens or closes beyond its items, and what it fails to allow. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { printIp } from '#base/ip'
import { printPortRange } from '#base/port-range'
import { containsIp } from '#base/prefix'
import { dnsPort } from '#flows/identify-peer'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import { type Assessed, ownObstacles } from '#policies/assessment/assess-files'
import { sideEffectsOf } from '#policies/items/denied-items'
import type { Item } from '#policies/items/item'
import { deniedId, isDecided, isNeeded, isWanted } from '#policies/items/wanted'
import type { End } from '#policies/needs/need'
import { type Need, needTitle, ownersOf } from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'
import { selectionOf } from '#policies/record/select-pods'
import type { RuleDraftAddition } from '#policies/rules/rule-draft'
import { type AccessChange, accessChanges } from './access-difference'
import type { Addition } from './write-rules'

/** `other` is the end that the rules name. */
export type ChosenRules = Addition & { readonly item: Item; readonly other: End }

export type Plan = {
  readonly before: Assessed
  readonly after: Assessed
  readonly rules: readonly ChosenRules[]
  /** The items whose ids the user gave. Whoever names an item accepts the side effects that it states. */
  readonly named: readonly Item[]
  readonly removed: readonly Item[]
}

/** `effect` completes "the edit would". `items` are the allowed items that can have caused it. */
export type Excess = { readonly effect: string; readonly items: readonly Item[] }

export function findExcess(plan: Plan): readonly Excess[] {
  return [...excessOfNeeds(plan), ...excessOfAccess(plan)]
}

function excessOfAccess(plan: Plan): readonly Excess[] {
  const { before, after, removed } = plan
  const byOwner = groupBy(
    plan.rules.flatMap((chosen) => withTwins(plan, chosen, chosen.owner).map((owner) => ({ chosen, owner }))),
    ({ owner }) => owner,
  )
  const edited = new Set(
    removed.flatMap(({ parts }) => parts.map(({ policy }) => `${policy.direction} ${printRef(policy.source.object)}`)),
  )
  const found: Excess[] = []
  for (const change of accessChanges(before, after)) {
    const { isOpened, direction, subject, peer, ports, protocol } = change
    const own = (subject.owner && byOwner.get(subject.owner)) ?? []
    // Between replicas, kube-router applies a rule to both directions.
    const chosen = own.flatMap((one) =>
      one.chosen.direction === direction || peer.owner === subject.owner ? one.chosen : [],
    )
    const isRemoved = (): boolean =>
      policiesSelecting(before.policyIndex, direction, classOf(before.policyIndex, subject.endpoint)).policies.some(
        ({ source }) => edited.has(`${direction} ${printRef(source.object)}`),
      )
    if (isOpened ? chosen.some((one) => isCovered(plan, one, change)) : isRemoved()) continue
    const [source, target] = direction === 'ingress' ? [peer, subject] : [subject, peer]
    const atPort = chosen.filter((one) => rulesOf(before, one).some((rule) => hasPorts(rule, change)))
    found.push({
      effect: `also ${isOpened ? 'open' : 'close'} the ${direction} of ${source.title} → ${target.title}:${printPortRange(ports, '-')}/${protocol}; edit the policy by hand`,
      items: (atPort.length > 0 ? atPort : chosen).map(({ item }) => item),
    })
  }
  return found
}

function withTwins({ before, named }: Plan, { item }: ChosenRules, owner: PodOwner): readonly PodOwner[] {
  return [owner, ...(named.includes(item) ? (selectionOf(before.inventory, owner)?.others ?? []) : [])]
}

const rulesOf = ({ policyIndex }: Assessed, { rules }: ChosenRules): readonly RuleDraftAddition[] =>
  policyIndex.semantics.hasEntities
    ? [...rules('ciliumnetworkpolicy'), ...rules('networkpolicy')]
    : rules('networkpolicy')

function hasPorts({ ports }: RuleDraftAddition, { protocol, ports: { from, to } }: AccessChange): boolean {
  const isListed = (number: number): boolean =>
    ports.some(
      ({ port, endPort = Number(port), ...one }) =>
        one.protocol === protocol && (typeof port === 'string' || (port <= number && number <= endPort)),
    )
  return isListed(from) || isListed(to)
}

/** Whether an opened access is the one that the item names. A rule for a name comes with its lookup. */
function isCovered(plan: Plan, chosen: ChosenRules, change: AccessChange): boolean {
  const { other, item } = chosen
  const { endpoint, owner } = change.peer
  if (other.kind === 'name' && change.ports.from === change.ports.to && [dnsPort, 5353].includes(change.ports.from))
    return true
  return rulesOf(plan.before, chosen).some((rule) => {
    const { peer } = rule
    if (!hasPorts(rule, change)) return false
    if (peer.kind === 'world' || peer.kind === 'anywhere') return true
    if (peer.kind === 'pods') {
      const isNamed = other.owner === undefined || item.widening?.peer !== undefined
      const servers = [
        other.owner ?? [],
        ...item.connections.map(({ target }) => (change.direction === 'egress' && target.owner) || []),
      ].flat()
      return (
        endpoint.kind === 'pod' &&
        (isNamed ||
          other.owner?.kind === 'Service' ||
          servers.some((one) => owner && withTwins(plan, chosen, one).includes(owner)))
      )
    }
    if (peer.kind === 'host' || peer.kind === 'api-server') return endpoint.kind !== 'pod'
    if (peer.kind === 'ranges')
      return endpoint.kind !== 'address' || peer.blocks.some(({ cidr }) => containsIp(cidr, endpoint.ip))
    return 'address' in peer && (endpoint.kind !== 'address' || printIp(endpoint.ip) === peer.address)
  })
}

/** Classes cannot tell two names with one address apart, nor a used rule from an idle one. */
function excessOfNeeds({ before, after, rules, named, removed }: Plan): readonly Excess[] {
  const items = new Map(rules.flatMap(({ item }) => item.connections.map((need) => [need.key, item] as const)))
  const closed = new Set(removed.flatMap(({ connections }) => connections.map(({ key }) => key)))
  // The needs that depended on a rule for everyone become items of their own.
  const closesAll = removed.some(({ kind, connections }) => kind === 'open' && connections.length === 0)
  const isBlocked = (assessed: Assessed, need: Need | undefined): boolean =>
    need !== undefined && ownObstacles(assessed, need, assessed.standingOf(need)).length > 0
  return [...before.needs].flatMap(([key, need]): readonly Excess[] => {
    const [was, is] = [isBlocked(before, need), isBlocked(after, after.needs.get(key))]
    const [title, item] = [needTitle(need), items.get(key)]
    if (item !== undefined)
      return is
        ? [{ effect: `leave ${title} denied; no allow rule of this namespace can admit it`, items: [item] }]
        : []
    const now = after.needs.get(key)
    if (was === is || !isWanted(before, need) || (was && now && after.standingOf(now).kind === 'unknown')) return []
    if (is) {
      const isSpared = closesAll || closed.has(key) || isDecided(before, need) || need.follows !== undefined
      return isSpared
        ? []
        : [
            {
              effect: `also deny ${title}${isNeeded(before, need) ? '' : ', which is rare'}; narrow the rule by hand`,
              items: [],
            },
          ]
    }
    const near = rules.filter(
      ({ owner, item: { connections, widening } }) =>
        [owner, ...(selectionOf(before.inventory, owner)?.others ?? [])].some((one) => ownersOf(need).includes(one)) &&
        (widening?.ports !== undefined || connections.some(({ port }) => port === need.port)),
    )
    const isStated = ({ item: one }: ChosenRules): boolean =>
      one.widening?.peer?.kind === 'pods' ||
      (named.includes(one) &&
        (one.widening !== undefined || one.connections.some((own) => sideEffectsOf(before, own).length > 0)))
    if (near.some(isStated) || need.group?.isStandard) return []
    return [
      {
        effect: `also allow ${title} (${deniedId(before, need)}); allow both, or edit the rule by hand`,
        items: near.map((one) => one.item),
      },
    ]
  })
}
