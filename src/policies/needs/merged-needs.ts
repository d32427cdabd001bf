/** Adds a need for each summary of the long memory: all the addresses and ports of the connections that it merged. */

import { parseIp } from '#base/ip'
import { addressBitsOf, containsIp, type Prefix, parsePrefixOrIp, prefixOf, printPrefix } from '#base/prefix'
import { classifyAddress } from '#flows/address'
import type { MergedConnections } from '#flows/flow-detail'
import { publicClients } from '#policies/store/end-titles'
import { everyPublicClient, theInternet } from './address-ranges'
import { addNeed, addressesOf, anyAddress, type NeedDraft, namedEnd, portTitle, type Use, type Widening } from './need'
import { usesAt } from './other-peers'
import type { NeedSources } from './recorded-needs'

/** A wider range of public addresses is scattered, so its rule names the internet. */
const maxPublicBits = { ipv4: 10, ipv6: 80 }

/** The memory keeps this many addresses of one name. */
const maxAddressesOfName = 16

export function addMergedNeeds(needs: Map<string, NeedDraft>, sources: NeedSources): void {
  // A connection that never worked, such as a scan, cannot break.
  for (const need of [...needs.values()])
    for (const use of need.uses)
      for (const merged of use.fact?.isAllowed ? (use.fact.merged ?? []) : [])
        if (merged.count > 1) addSummary(needs, sources, { need, use, merged })
}

type MergedUse = { readonly need: NeedDraft; readonly use: Use; readonly merged: MergedConnections }

function addSummary(needs: Map<string, NeedDraft>, sources: NeedSources, summary: MergedUse): void {
  const { need, use, merged } = summary
  const [from = need.port, to = from] = merged.ports
  const side = need.source.owner === undefined ? 'source' : 'target'
  const peers = need[side].owner === undefined ? peersOf(sources, summary, side) : undefined
  // The runs of one job have one owner, so the latest stands for all.
  if (peers === undefined && from === to && !merged.hasOtherEnds) return
  const texts = [peers?.widening.text, from < to && `the ports ${from} to ${to}`].filter(
    (text) => typeof text === 'string',
  )
  const name = peers?.title ?? need[side].title
  const ends = { ...need, ...(peers && { [side]: namedEnd(name, 'guess') }) }
  const groupName = {
    client: ends.source.title,
    server: ends.target.title,
    ports: from < to ? `:${from}-${to}` : portTitle(need),
  }
  const key = `merged ${groupName.client} → ${groupName.server}${groupName.ports}`
  const evidence = `the memory reached a limit, and merged ${merged.count} connections${merged.range ? ` with ${merged.range}` : ''}`
  // The key differs from that of any recorded need.
  const added = addNeed(needs, { ...ends, [side]: { ...ends[side], key: `${ends[side].key} merged ${from}-${to}` } })
  added.follows = need
  if (merged.hasOtherEnds) {
    added.unevaluated = { kind: 'unknown', why: `${evidence} of other jobs or pods without an owner` }
    return
  }
  const widening: Widening = { ...peers?.widening, text: texts.join(' on '), ...(from < to && { ports: { from, to } }) }
  const offered = need.bundle?.widening
  const isInOffer = peers === undefined && offered?.ports && offered.ports.from <= from && to <= offered.ports.to
  const isSame = isInOffer || offered?.text === widening.text
  added.bundle = isSame && need.bundle ? need.bundle : { key, name: groupName, evidence, widening }
  need.bundle ??= added.bundle
  added.uses.push(...(peers?.uses ?? []))
  const { pair, peer } = peers?.uses[0] ?? use
  if (from < to) added.uses.push({ pair, peer, lastSeen: Number.POSITIVE_INFINITY, ports: { from, to } })
}

function peersOf(
  sources: NeedSources,
  { need, use, merged }: MergedUse,
  side: 'source' | 'target',
): { title: string; widening: Widening; uses: readonly Use[] } | undefined {
  const parsed = parsePrefixOrIp(merged.range ?? '')
  const identity = use.fact?.peer.identity
  // A node stands for every node already, and a rule for a name covers all its addresses.
  if (parsed === undefined || identity?.kind !== 'address') return undefined
  const hasNameRules = sources.canAllowNames || sources.evaluator.policyIndex.semantics.hasEntities
  if (identity.dnsName && !merged.hasOtherNames && hasNameRules) return undefined
  const cidr: Prefix = { ip: parsed.ip, length: parsed.length }
  const bits = addressBitsOf(cidr.ip.family) - cidr.length
  if (bits === 0 && !merged.hasOtherNames) return undefined
  if (!merged.hasOtherNames && hasKnownAddresses(sources, need, cidr)) return undefined
  const isScattered =
    classifyAddress(identity.address) === 'internet' && (bits > maxPublicBits[cidr.ip.family] || merged.hasOtherNames)
  const address = isScattered && cidr.ip.family === 'ipv4' ? anyAddress : identity.address
  const uses = usesAt(sources, { ...need, uses: [use] }, { kind: 'address', address })
  if (isScattered)
    return side === 'source'
      ? { title: publicClients, widening: everyPublicClient, uses }
      : { title: theInternet.text, widening: theInternet, uses }
  const text = printPrefix(cidr)
  return {
    title: text,
    widening: { text, peer: { kind: 'ranges', blocks: [{ kind: 'ipBlock', path: '', cidr, except: [] }] } },
    uses: uses.map((one) => ({ ...one, addresses: { side, cidr } })),
  }
}

/**
 * True if the recorded addresses of this name explain the merged range, so that no wider rule is needed.
 * The broker also merges the many runs of one client, so a range does not prove that the name has further addresses.
 */
function hasKnownAddresses({ since }: NeedSources, need: NeedDraft, cidr: Prefix): boolean {
  const known = addressesOf(need).flatMap((address) => parseIp(address) ?? [])
  if (need.target.kind !== 'name' || need.lastSeen < since || known.length >= maxAddressesOfName) return false
  const halves = known.filter((ip) => containsIp(cidr, ip)).map((ip) => printPrefix(prefixOf(ip, cidr.length + 1)))
  return new Set(halves).size === 2
}
