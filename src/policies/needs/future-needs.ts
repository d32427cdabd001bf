/** Adds what the record implies for the future: other nodes, other addresses of a name, and values that keep changing. */

import { groupBy } from '#base/group-by'
import { parseIp, printIp } from '#base/ip'
import { prefixOf, printPrefix } from '#base/prefix'
import { pluralize } from '#base/text'
import { classifyAddress } from '#flows/address'
import { type AddressIdentity, isLinkLocal } from '#flows/identify-peer'
import { printDay } from '#flows/instant'
import { metadataProxyNamed, metadataServer } from '#objects/model/address-rules'
import { isPing } from '#policies/access/access'
import type { ObservedConnection } from '#policies/record/gather-flows'
import type { Traffic } from '#policies/record/traffic'
import { minPublicClients } from '#policies/rules/public-clients'
import { publicClients } from '#policies/store/end-titles'
import { cover, everyPublicClient, networkOf, theInternet } from './address-ranges'
import { countUse } from './count-use'
import { keepsChanging } from './keeps-changing'
import type { MovedNames } from './moved-names'
import {
  addNeed,
  anyAddress,
  hasOnlyFailed,
  isDeclared,
  isRecorded,
  keyOfServerPort,
  type NeedBundle,
  type NeedDraft,
  namedEnd,
  nameOfNeed,
  portTitle,
  privateAddresses,
  recordedAddressOf,
  rulesOfUse,
  type Use,
} from './need'
import { addNodeUses, presentNodes } from './node-needs'
import { usesAt } from './other-peers'
import { addPortRanges, addPortRangesOfVisitors } from './port-ranges'
import type { NeedSources } from './recorded-needs'

/** Weekly calls begin on at most seven different days. */
const minChanging = { addresses: 3, names: 10, firstDays: 8 }

/**
 * Adds what the recorded needs predict: the next node, address or port.
 * `needs` have one home, so that the result is the same whichever other namespaces were read. Only `moved` comes from all.
 */
export function addFutureNeeds(needs: Map<string, NeedDraft>, sources: NeedSources, moved: MovedNames): void {
  const evaluable = [...needs.values()].filter((need) => need.uses.length > 0 && !isPing(need))
  const all = evaluable.filter((need) => !hasOnlyFailed(need))
  // The repair of a blocked connection must last too. Only what has worked shows that addresses or ports keep changing.
  const outer = evaluable.filter(({ source, target }) => (source.owner === undefined) !== (target.owner === undefined))
  addNodeUses(sources, outer)
  for (const need of outer) noteInterception(sources, need)
  if (sources.evaluator.policyIndex.semantics.view?.lacksEntityRules)
    for (const need of needs.values()) judgeAsAddress(sources, need)
  addPortRangesOfVisitors(needs, sources)
  const recent = all.filter(({ lastSeen, bundle }) => lastSeen >= sources.since && lastSeen > 0 && bundle === undefined)
  const pools = groupBy(recent, (need) => {
    const { source, target, port, protocol } = need
    const [own, peer] = source.owner === undefined ? [target, source] : [source, target]
    const ip =
      peer.owner === undefined && !isDeclared(need) ? parseIp(recordedAddressOf(need.uses[0]) ?? '') : undefined
    if (ip === undefined || peer.role === 'forwarded-clients') return undefined
    if (classifyAddress(printIp(ip)) === 'internet')
      return `${peer === source ? 'public' : 'internet'} ${own.key} ${port}/${protocol}`
    const network = printPrefix(prefixOf(ip, ip.family === 'ipv4' ? 20 : 64))
    return peer.kind === 'name'
      ? undefined
      : `${own === source ? 'to' : `${own.key} from`} ${network} ${port}/${protocol}`
  })
  for (const [key, pool] of pools) if (key !== undefined) addChangingPeers(needs, sources, key, pool)
  joinEarlierVisitors(all)
  const named = outer.filter(({ target }) => target.kind === 'name' && !sources.canAllowName?.(target.title))
  for (const [name, same] of groupBy(named, ({ target }) => target.title)) {
    const present = moved.get(name)
    if (present !== undefined) for (const need of same) need.presentAddresses = [...present.keys()]
    if (present !== undefined || !sources.evaluator.policyIndex.semantics.hasEntities)
      addAddressesOfName(sources, same, recent, present)
  }
  addPortRanges(needs, sources.inventory)
}

/**
 * Makes a call to a link-local address a call to a plain address, with an unknown result.
 * Without CiliumNetworkPolicy, only an ipBlock can name a link-local address, and it may not match.
 */
function judgeAsAddress(sources: NeedSources, need: NeedDraft): void {
  const peer =
    need.source.owner && !need.target.owner ? rulesOfUse(sources.inventory, need.uses[0])[0]?.peer : undefined
  const address = peer?.kind === 'host' ? peer.address : recordedAddressOf(need.uses[0])
  if (peer === undefined || address === undefined || !isLinkLocal(address)) return
  need.uses.splice(0, need.uses.length, ...usesAt(sources, need, { kind: 'address', address }))
  need.unevaluated ??= { kind: 'unknown', why: `Cilium may treat ${address} as the node, which no ipBlock matches` }
}

/**
 * Adds the calls to a proxy of the metadata address, if the cluster has one.
 * A proxy on the node redirects the call before a policy applies. Only a flow with its backend shows where to.
 */
function noteInterception(sources: NeedSources, need: NeedDraft): void {
  const { index, policyIndex } = sources.evaluator
  if (policyIndex.semantics.hasEntities || need.port !== metadataServer.port) return
  if (!need.uses.some((use) => recordedAddressOf(use) === metadataServer.address)) return
  const [found] = index.workloads.flatMap(({ namespace, name, isHostNetwork }) => {
    const proxy = isHostNetwork ? metadataProxyNamed(name) : undefined
    return proxy === undefined ? [] : { ...proxy, title: `${namespace}/${name}` }
  })
  if (found === undefined) return
  const { title, address, port } = found
  const listeners =
    address === undefined ? presentNodes(index, metadataServer.address) : [{ kind: 'address', address } as const]
  need.redirect = {
    why: `${title} redirects it, by default to port ${port} of ${address ?? 'the client’s node'}; allow that port too`,
    uses: listeners
      .flatMap((listener) => usesAt(sources, need, listener))
      .map((use) => ({ ...use, pair: { ...use.pair, port } })),
  }
}

function byAddress(needs: readonly NeedDraft[]): ReadonlyMap<string, readonly ObservedConnection[]> {
  const facts = needs.flatMap(({ uses }) =>
    uses.flatMap((use) => (recordedAddressOf(use) && use.fact?.isAllowed ? use.fact : [])),
  )
  return groupBy(facts, ({ peer }) => (peer.identity as AddressIdentity).address)
}

function addChangingPeers(
  needs: Map<string, NeedDraft>,
  sources: NeedSources,
  key: string,
  pool: readonly NeedDraft[],
): void {
  const names = pool.filter(({ target }) => target.kind === 'name')
  const isManyNames = keepsChangingNames(names, sources)
  const members = isManyNames ? pool : withoutStrays(pool.filter(({ target }) => target.kind !== 'name'))
  const [first] = members
  if (first === undefined) return
  const addresses = byAddress(members)
  const isCrowd = first.source.kind === 'public'
  const isChanging = isManyNames || keepsChanging(addresses, isCrowd ? minPublicClients : minChanging.addresses)
  // Neighboring private addresses on one port are a pool, of which each client has used only some.
  const isPool = isCrowd
    ? members.length >= minPublicClients
    : addresses.size >= minChanging.addresses &&
      members.every(({ source, target }) => source.kind === 'fixed' || target.kind === 'fixed')
  if (!isChanging && !isPool) return
  const range = isCrowd
    ? { widening: everyPublicClient, next: anyAddress }
    : isManyNames
      ? { widening: theInternet, next: anyAddress }
      : cover([...addresses.keys()], isChanging ? 8 : 4)
  const [block] = range?.widening.peer?.kind === 'ranges' ? range.widening.peer.blocks : []
  if (range === undefined || (!isChanging && !isCrowd && (block?.cidr.length ?? 0) < 26)) return
  const { widening, next } = range
  const peer = namedEnd(isCrowd ? publicClients : widening.text, 'guess')
  const side = first.source.owner === undefined ? 'source' : 'target'
  const ends = { ...first, [side]: peer }
  const group: NeedBundle = {
    key,
    name: { ...nameOfNeed(ends), client: side === 'target' ? null : peer.title },
    evidence: `${pluralize(addresses.size, 'address', 'addresses')}${isChanging ? ', and new ones keep appearing' : ''}`,
    widening,
  }
  for (const need of members) need.bundle = group
  const unrecorded = { kind: 'address', address: next, ...(isManyNames && { dnsName: 'any.invalid' }) } as const
  for (const [need] of isChanging ? groupBy(members, ({ source }) => source.owner).values() : []) {
    const predicted = addNeed(needs, { ...need, [side]: peer })
    predicted.bundle = group
    predicted.uses.push(...usesAt(sources, need, unrecorded))
  }
}

/** A crawler calls many names, each for a short time, and begins to call new ones on many days. */
function keepsChangingNames(names: readonly NeedDraft[], { since }: Pick<NeedSources, 'since'>): boolean {
  if (names.length < minChanging.names) return false
  if (names.filter(({ facts }) => facts.every(({ days }) => days.size <= 2)).length >= minChanging.names) return true
  const uses = names.flatMap((need) => countUse([need]) ?? [])
  const days = countUse(names)?.days.size ?? 0
  const passing = uses.filter((use) => use.days.size * 2 < days)
  const firstDays = new Set(passing.flatMap(({ firstSeen }) => (firstSeen < since ? [] : printDay(firstSeen))))
  return passing.length >= minChanging.names && firstDays.size >= minChanging.firstDays
}

/** Leaves out one or two public servers far from the small range of all others, which would turn that range into the internet. */
function withoutStrays(pool: readonly NeedDraft[]): readonly NeedDraft[] {
  if (pool[0]?.target.kind !== 'public') return pool
  const networks = groupBy(pool, ({ target }) => {
    const ip = parseIp(target.key)
    return ip && printPrefix(networkOf(ip))
  })
  const main = [...networks.values()].reduce((most, one) => (one.length > most.length ? one : most))
  const strays = pool.length - main.length
  const isSmall = cover(main.map(({ target }) => target.key))?.widening !== theInternet
  return isSmall && strays <= Math.min(2, main.length / 5) ? main : pool
}

/**
 * Adds the earlier public clients of a port to the group of its recent ones.
 * Only the recent record shows that a port is public. Its rule then admits the earlier visitors too.
 */
function joinEarlierVisitors(needs: readonly NeedDraft[]): void {
  const visits = needs.filter(({ source, reasons }) => source.kind === 'public' && reasons.size === 0)
  for (const same of groupBy(visits, keyOfServerPort).values()) {
    const crowd = same.find(({ bundle }) => bundle?.widening === everyPublicClient)?.bundle
    if (crowd !== undefined) for (const need of same) need.bundle ??= crowd
  }
}

/**
 * Gives the needs of one DNS name a use for each of its addresses, and a range if those keep changing.
 * Without rules for names, a client must reach every address that any workload got for the name.
 */
function addAddressesOfName(
  sources: NeedSources,
  needs: readonly [NeedDraft, ...NeedDraft[]],
  recent: readonly NeedDraft[],
  present: ReadonlyMap<string, readonly Traffic[]> = new Map(),
): void {
  const dnsName = needs[0].target.title
  const addresses = new Map<string, readonly Traffic[]>([...byAddress(needs), ...present])
  // If one of several addresses came on only one day, a rule from the other days would have denied it.
  const daysOf = (facts: Traffic[]): number => countUse([{ facts }])?.days.size ?? 0
  const days = [...addresses.values()].map((facts) => daysOf([...facts]))
  const hasRareAddress = days.length > minChanging.addresses && days.includes(1) && days.some((count) => count > 1)
  const range =
    hasRareAddress || keepsChanging(addresses, minChanging.addresses) ? cover([...addresses.keys()]) : undefined
  for (const need of needs) {
    if (addresses.size === 0 && hasOnlyFailed(need)) continue
    if (addresses.size === 0) {
      const guesses = privateAddresses.flatMap((address) =>
        usesAt(sources, need, { kind: 'address', address, dnsName }),
      )
      const { uses = [], group } = assumeAddresses(sources, need, needs, recent) ?? {}
      if (group !== undefined) guesses.push(...need.uses.splice(0, need.uses.length, ...uses))
      need.uses.push(...guesses.map((use) => ({ ...use, isGuess: true })))
      if (group !== undefined) need.bundle ??= group
      else if (looksPublic(need)) need.bundle ??= { key: need.key, name: nameOfNeed(need), widening: theInternet }
      continue
    }
    const own = new Set(need.uses.map(recordedAddressOf))
    const others = [...addresses.keys(), ...(range && !need.bundle ? [range.next] : [])].filter((one) => !own.has(one))
    const uses = others.flatMap((address) => {
      const atAddress = usesAt(sources, need, { kind: 'address', address, dnsName })
      return addresses.has(address) ? atAddress : atAddress.map((use) => ({ ...use, isPredicted: true }))
    })
    // A declaration has only a placeholder for the address.
    need.uses.splice(0, !isRecorded(need) ? need.uses.length : 0, ...uses)
    if (range === undefined) continue
    const evidence = 'new addresses of the name keep appearing'
    need.bundle ??= {
      key: need.key,
      name: { ...nameOfNeed(need), server: dnsName },
      evidence,
      widening: range.widening,
    }
  }
}

/** The labels that private zones commonly have. Clouds also give public names to private databases, which do not use the web ports. */
const privateLabel =
  /(?:^|[.-])(?:internal|intranet|private|privatelink|vpce|vpc|corp|local|localdomain|lan|home|svc|consul)(?:[.-]|$)/

/** True for a name that is probably on the internet. That only chooses the first offer, which says what happens otherwise. */
function looksPublic({ target: { title }, port }: NeedDraft): boolean {
  return [80, 443].includes(port) && title.includes('.') && !privateLabel.test(title)
}

/**
 * Guesses the addresses of a declared name.
 * In a record without names, a declared name is probably the one peer that all of its active clients call on that port.
 * That narrows its rule, and confirms nothing: the need stays unknown until the user accepts it.
 */
function assumeAddresses(
  sources: NeedSources,
  need: NeedDraft,
  declaring: readonly NeedDraft[],
  recent: readonly NeedDraft[],
): { readonly uses: readonly Use[]; readonly group: NeedBundle } | undefined {
  const clients = new Set(declaring.map(({ source }) => source.key))
  const unnamed = recent.filter(
    ({ source, target, port, protocol }) =>
      clients.has(source.key) &&
      /^(?:fixed|public)$/.test(target.kind) &&
      port === need.port &&
      protocol === need.protocol,
  )
  const countClients = (some: readonly NeedDraft[]): number => new Set(some.map(({ source }) => source.key)).size
  const [peer, other] = [
    ...groupBy(unnamed, ({ bundle, target }) => bundle?.widening?.text ?? target.key).values(),
  ].filter((same) => countClients(same) === countClients(unnamed))
  const days = new Set(peer?.flatMap(({ facts }) => facts.flatMap((fact) => [...fact.days])))
  // One client can call anything on a web port.
  if (!peer || other || days.size < 3 || (countClients(peer) < 2 && [80, 443].includes(need.port))) return undefined
  const addresses = [...byAddress(peer).keys()]
  const [address] = addresses
  if (address === undefined) return undefined
  const { widening = { text: address, peer: { kind: 'address', address } } } = peer[0].bundle ?? {}
  const key = `workloads → ${need.target.title}${portTitle(need)}`
  const evidence = `the record has no names, but the clients of this one call ${widening.text} on that port`
  const uses = addresses.flatMap((one) => usesAt(sources, need, { kind: 'address', address: one }))
  return { uses, group: { key, name: { ...nameOfNeed(need), client: null }, evidence, widening } }
}
