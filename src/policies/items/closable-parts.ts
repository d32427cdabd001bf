/** Chooses the edits of rules that close a decision's connections, and nothing outside them. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { parseIp } from '#base/ip'
import type { Prefix } from '#base/prefix'
import { hostPrefix, printPrefix } from '#base/prefix'
import { subtractPrefixes } from '#base/subtract-prefixes'
import type { Access, AccessEnd, AccessSet } from '#policies/access/access'
import { accessIn, blocksOf, everyone, namespaceOfEnd, peerSideOf } from '#policies/access/access'
import type { RuleAccess } from '#policies/access/access-of'
import { beyond, containsEnd, isSameEnd } from '#policies/access/beyond'
import { isOneAddress } from '#policies/access/index-access'
import { sharesAddresses, sharesPorts } from '#policies/access/overlap'
import { selectsPod } from '#policies/assessment/assessed-access'
import type { Assessed } from '#policies/assessment/namespace-view'
import { statedGroupsOf } from '#policies/needs/group-calls'
import type { Need, Side } from '#policies/needs/need'
import { sides } from '#policies/needs/need'
import { accessOfNeed, endsOfUse } from './chosen-access'
import type { ClosedPart, Item, RulePart } from './item'
import { accessOfParts, partsOfAccess } from './part-access'
import { selectsOnly } from './rule-ends'
import { keyOfPart } from './rule-parts'

type ItemToClose = Pick<Item, 'connections' | 'widening' | 'parts'>

/**
 * Returns the parts that admit nothing but these connections, and the ranges that can leave out their addresses.
 * Any other part stays, and the review reports it if it admits a denied connection.
 */
export function closableParts(view: Assessed, item: ItemToClose): readonly ClosedPart[] {
  const addresses =
    item.widening?.peer === undefined ? item.connections.flatMap((need) => addressesToLeaveOut(view, need)) : []
  return item.parts.flatMap((part): readonly ClosedPart[] => {
    const written = accessOfParts(view.workspace, [part])
    const own = accessOfConnections(view, item, written)
    if (beyond(written, own).length === 0) return [part]
    const except = [...new Map(addresses.map((one) => [printPrefix(one), one])).values()].filter((address) =>
      written.some((rule) => containsEnd(rule[peerSideOf(rule)], blockOf(address))),
    )
    const lost = written.flatMap((rule) => except.map((address) => ({ ...rule, [peerSideOf(rule)]: blockOf(address) })))
    return lost.length > 0 && canHaveExceptions(part) && beyond(lost, own).length === 0 ? [{ ...part, except }] : []
  })
}

/** True if one direction has no rule left for the connections once its closable parts are gone. */
export function closesOneEnd(parts: readonly RulePart[], closable: readonly RulePart[]): boolean {
  const keys = new Set(closable.map(keyOfPart))
  return [...groupBy(parts, ({ policy }) => policy.direction).values()].some((ofEnd) =>
    ofEnd.every((part) => keys.has(keyOfPart(part))),
  )
}

function blockOf(cidr: Prefix): AccessEnd {
  return { kind: 'range', cidr, except: [] }
}

/** Returns the connections under each name that these rules can have for their ends. Only Portolan's own name a group or a wider choice. */
function accessOfConnections(
  view: Assessed,
  { connections, widening }: ItemToClose,
  written: readonly RuleAccess[],
): readonly Access[] {
  const isHandwritten = written.some((rule) => rule.isHandwritten)
  const namedPorts = written.flatMap(({ ports }) => ports).filter(({ kind }) => kind === 'named')
  const sets = connections.flatMap((need) => {
    const wider = isHandwritten ? { groups: {} } : { widening, groups: statedGroupsOf(need) }
    const endsAt = (side: Side, ends: readonly AccessEnd[]): readonly AccessEnd[] => {
      const { owner, role } = need[side]
      const ofRules = written.map((rule) => (side === 'source' ? rule.client : rule.server))
      if (role === 'any-client') return [everyone]
      const isExact = (end: AccessEnd): boolean =>
        owner === undefined ? !isEveryPeer(end) : selectsOnly(view, end, [owner])
      // A person can have changed the exceptions of a block that Portolan wrote.
      const isEditedBlock = (end: AccessEnd): boolean =>
        end.kind === 'range' && ends.flatMap(blocksOf).some(({ cidr }) => printPrefix(cidr) === printPrefix(end.cidr))
      return [
        ...(isHandwritten ? ends.filter(isExact) : [...ends, ...ofRules.filter(isEditedBlock)]),
        ...(owner === undefined ? [] : ofRules.filter(isExact)),
      ]
    }
    const [direct, ...toClusterIps] = accessOfNeed(view, need, wider)
    if (direct === undefined) return []
    const clients = endsAt('source', direct.clients)
    // A named port is among the parts only because it resolves to the connection's own.
    const ports = [...direct.ports, ...namedPorts]
    return [
      { clients, servers: endsAt('target', direct.servers), ports },
      ...toClusterIps.map((set) => ({ ...set, clients })),
    ]
  })
  return sets.flatMap(accessIn)
}

/** A rule has such an end where it cannot name the peer, so it admits far more than that peer. */
function isEveryPeer(end: AccessEnd): boolean {
  if (end.kind === 'entity') return end.name === 'world' || end.name === 'cluster'
  return end.kind === 'everyone' || (end.kind === 'range' && end.cidr.length === 0)
}

/** A name has none, because an exception would end when the name moves. The objects show when a node or the API server moves. */
export function addressesToLeaveOut(view: Assessed, need: Need): readonly Prefix[] {
  return sides.flatMap((side) => {
    const { owner, key, kind } = need[side]
    const ip = owner === undefined ? parseIp(key) : undefined
    if (ip !== undefined) return hostPrefix(ip)
    return (kind === 'moving' ? need.uses : [])
      .flatMap((use) => (use.isPredicted ? [] : endsOfUse(view, need, use, side)))
      .flatMap((end) => (end.kind === 'range' && isOneAddress(end) ? end.cidr : []))
  })
}

function canHaveExceptions({ path }: RulePart): boolean {
  return /\.(?:from|to|fromCIDRSet|toCIDRSet)\[\d+\](?:\.\w+)*$/.test(path)
}

/**
 * Returns the parts of a namespace's rules that lie inside a set, and the ranges around it that can leave it out.
 * `rules` are the candidates, and `spared` must stay open.
 */
export function partsInSet(
  view: Assessed,
  rules: readonly RuleAccess[],
  set: AccessSet,
  spared: readonly Access[],
): readonly ClosedPart[] {
  const named = (rule: RuleAccess): readonly Access[] => accessIn(withNamesOfRule(view, set, rule))
  const isInside = (rule: RuleAccess, access: Access): boolean =>
    access[peerSideOf(rule)].kind !== 'entity' && beyond([access], named(rule)).length === 0
  const sparedAt = (rule: RuleAccess): readonly AccessEnd[] =>
    spared.filter(({ ports }) => sharesPorts(ports, rule.ports)).map((one) => one[peerSideOf(rule)])
  const isNeeded = (rule: RuleAccess): boolean =>
    sparedAt(rule).some(
      (end) => end.kind === 'pods' || end.kind === 'name' || sharesAddresses(end, rule[peerSideOf(rule)]),
    )
  const whole = rules.filter((rule) => isInside(rule, rule) && !isNeeded(rule))
  const around = rules.flatMap((rule) => {
    const side = peerSideOf(rule)
    const [hole, other] = side === 'client' ? set.clients : set.servers
    const isAround =
      hole?.kind === 'range' && other === undefined && rule[side].kind === 'range' && containsEnd(rule[side], hole)
    if (!isAround || whole.includes(rule) || !isInside(rule, { ...rule, [side]: hole })) return []
    const kept = sparedAt(rule)
      .flatMap(blocksOf)
      .map(({ cidr }) => cidr)
    return {
      rule,
      except: subtractPrefixes(hole.cidr, kept).filter(
        ({ length }) => !isSameEnd(rule[side], hole) || length > hole.cidr.length,
      ),
    }
  })
  const excepted = partsOfAccess(
    view,
    around.map(({ rule }) => rule),
  ).flatMap((part) => {
    const except =
      around.find(
        ({ rule }) => rule.peerPath === part.path && printRef(rule.policy) === printRef(part.policy.source.object),
      )?.except ?? []
    return canHaveExceptions(part) && except.length > 0 ? { ...part, except } : []
  })
  return [...partsOfAccess(view, whole), ...excepted]
}

/** Adds the selectors of a rule that match only the workloads of a set. */
function withNamesOfRule(view: Assessed, set: AccessSet, rule: RuleAccess): AccessSet {
  const endsAt = (ends: readonly AccessEnd[], written: AccessEnd): readonly AccessEnd[] => {
    const owners = ends.flatMap((end) =>
      (view.inventory.byLabel.get(namespaceOfEnd(end) ?? '') ?? []).filter((owner) =>
        selectsPod(end, view.endpointOf(owner).of),
      ),
    )
    const isName =
      owners.some((owner) => selectsPod(written, view.endpointOf(owner).of)) && selectsOnly(view, written, owners)
    return isName ? [...ends, written] : ends
  }
  return { ...set, clients: endsAt(set.clients, rule.client), servers: endsAt(set.servers, rule.server) }
}
