/** The nftables dnat, snat, masquerade, redirect and tproxy statements. */
import { compareIp, type Ip, ipFromBigint, ipToBigint, printEndpoint } from '#base/ip'
import { addressBitsOf, maskWords, type Prefix } from '#base/prefix'
import type { Expression } from '#network/netfilter/nftables/expression'
import type { Nat, Statement } from '#network/netfilter/nftables/statement'
import { choosePortInRange, destinationText, printTarget } from '../hooks/nat-range'
import { redirectTo } from '../hooks/redirect'
import { createHop } from '../hooks/rule-site'
import { emptyBranch, type PacketFields, type TraceBranch, withHop } from '../trace-branch'
import { evaluateExpression, hasAddress, singleNumber, singleScalar } from './evaluate'
import type { NftRuleContext } from './rule-site'
import { isIp, type Pattern, printPattern } from './scalar'
import type { ConditionedBranch } from './split'

/** `ended` branches leave the base chain, `misses` continue with the next rule, and `passes` with the next statement. */
export type NatEffect = {
  readonly ended: readonly TraceBranch[]
  readonly misses: readonly ConditionedBranch[]
  readonly passes: readonly ConditionedBranch[]
}

export function applyNatStatement(nat: Nat, part: ConditionedBranch, place: NftRuleContext): NatEffect {
  const value = nat.address ?? nat.port
  if (nat.kind === 'masquerade' || value === undefined) {
    return {
      ended: [nat.kind === 'redirect' ? redirect(part, place, undefined) : translateSource(part, place, undefined)],
      misses: [],
      passes: [],
    }
  }
  const { found, misses } = evaluateExpression(value, part, place)
  // In an inet table `dnat ip to …` does nothing to an IPv6 packet (nft_nat_inet_eval in nft_nat.c).
  const isOther = nat.family !== undefined && (nat.family === 'ip') !== (part.path.fields.family === 'ipv4')
  if (isOther) return { ended: [], misses, passes: found.map((one) => one.part) }
  const ended = found.flatMap(({ part: own, values }) => {
    const sorted = sortValues(nat, values, place)
    const { address } = sorted
    const port = settlePort(sorted.port, own.path.fields.destinationPort, nat)
    if (nat.kind === 'redirect') return [redirect(own, place, port)]
    if (nat.kind === 'snat') return [translateSource(own, place, address)]
    return translateDestination(own, place, { address, port })
  })
  return { ended, misses, passes: [] }
}

/** The kernel derives the new port from the packet's own, unless a random flag is set. */
function settlePort(port: Pattern | undefined, own: number | undefined, { flags }: Nat): Pattern | undefined {
  if (port?.kind !== 'range') return port
  const value = choosePortInRange(printPattern(port), own, flags.includes('random') || flags.includes('fully-random'))
  return value === undefined ? port : { kind: 'one', value }
}

type Sorted = { readonly address: Pattern | undefined; readonly port: Pattern | undefined }

/** A map value can hold both the address and the port. */
function sortValues(nat: Nat, values: readonly (Pattern | undefined)[], place: NftRuleContext): Sorted {
  const [first, second] = values
  if (nat.address === undefined) return { address: undefined, port: first }
  if (second !== undefined) return { address: first, port: second }
  return { address: first, port: nat.port === undefined ? undefined : plainPort(nat.port, place) }
}

function plainPort(port: Expression, place: NftRuleContext): Pattern | undefined {
  const { found } = evaluateExpression(port, { path: emptyBranch, conditions: [] }, place)
  return found[0]?.values[0]
}

function translateDestination(
  part: ConditionedBranch,
  place: NftRuleContext,
  { address, port }: Sorted,
): readonly TraceBranch[] {
  const { path } = part
  const { fields } = path
  const number = port === undefined ? fields.destinationPort : singleNumber(port)
  const targets = address === undefined ? [fields.destination] : addressesOf(address, fields.destination)
  if (targets === undefined || (address !== undefined && !hasAddress(address))) {
    const why = `the dnat target cannot be determined from the rule`
    const hop = createHop(place, 'sent elsewhere')
    return [{ ...withHop(path, hop), end: { kind: 'unknown', why, place: hop } }]
  }
  return targets.map((ip) => {
    const proxy = port !== undefined && number === undefined ? printTarget(ip, printPattern(port)) : undefined
    const sent = withDestination(fields, ip, number)
    const hop = {
      ...createHop(place, `sent to ${proxy ?? printTarget(ip, number)}`),
      action: 'dnat' as const,
      before: destinationText(fields),
      after: destinationText(sent),
    }
    const one = { ...path, share: path.share / targets.length, fields: { ...sent, proxy } }
    return { ...withHop(one, hop), end: { kind: 'accept', rule: place.rule, place: hop } }
  })
}

/** Conntrack does not count a translation to the same destination as DNAT. */
function withDestination(fields: PacketFields, ip: Ip, port: number | undefined): PacketFields {
  const isSame = compareIp(ip, fields.destination) === 0 && port === fields.destinationPort
  return { ...fields, destination: ip, destinationPort: port, isDnat: fields.isDnat || !isSame }
}

const maxAddresses = 256n

/** A prefix keeps the host bits. Within a range, a hash of the source selects the address. */
function addressesOf(pattern: Pattern, destination: Ip): readonly Ip[] | undefined {
  if (pattern.kind === 'one') return isIp(pattern.value) ? [pattern.value] : undefined
  if (pattern.kind === 'prefix') return [mapPrefix(pattern.prefix, destination)]
  if (pattern.kind !== 'range' || !isIp(pattern.from) || !isIp(pattern.to)) return undefined
  const { from, to } = pattern
  const first = ipToBigint(from)
  const count = ipToBigint(to) - first + 1n
  if (count > maxAddresses) return undefined
  return Array.from({ length: Number(count) }, (_, index) => ipFromBigint(from.family, first + BigInt(index)))
}

function mapPrefix(prefix: Prefix, ip: Ip): Ip {
  const mask = maskWords(ip.family, Math.min(prefix.length, addressBitsOf(ip.family)))
  return {
    family: ip.family,
    words: ip.words.map(
      (word, index) => (((prefix.ip.words[index] ?? 0) & (mask[index] ?? 0)) | (word & ~(mask[index] ?? 0))) >>> 0,
    ),
  }
}

function redirect(part: ConditionedBranch, place: NftRuleContext, port: Pattern | undefined): TraceBranch {
  const { path } = part
  const { fields } = path
  const number = port === undefined ? fields.destinationPort : singleNumber(port)
  const ports = number === undefined && port !== undefined ? printPattern(port) : undefined
  const { sent, shown } = redirectTo(place.facts, fields, { port: number, ports })
  const hop = {
    ...createHop(place, `redirected to ${shown}`),
    before: destinationText(fields),
    after: destinationText(sent),
  }
  return { ...withHop({ ...path, fields: sent }, hop), end: { kind: 'accept', rule: place.rule, place: hop } }
}

/** If a mark triggers the masquerade, the rule that set the mark is reported as the cause. */
function translateSource(part: ConditionedBranch, place: NftRuleContext, address: Pattern | undefined): TraceBranch {
  const { path } = part
  const cause = place.hasMarkGate ? path.markCause : undefined
  const conditions = [...new Set([...(cause?.conditions ?? []), ...place.conditions, ...part.conditions])]
  const to = address === undefined ? undefined : printPattern(address)
  const source = singleScalar(address)
  const did = to === undefined ? 'source replaced by the address of the outgoing interface' : `source replaced by ${to}`
  const hop = { ...createHop(place, did), action: 'snat' as const }
  const fields = { ...path.fields, source: source !== undefined && isIp(source) ? source : undefined, isSnat: true }
  const sourceNat = { conditions, rule: cause?.rule ?? place.rule, to }
  const moved = { ...path, fields, sourceNat, sourceInside: undefined, sourceOutside: undefined }
  return { ...withHop(moved, hop), end: { kind: 'accept', rule: place.rule, place: hop } }
}

/** tproxy is not terminal. An accept usually follows it. */
export function applyTproxyStatement(
  statement: Extract<Statement, { readonly kind: 'tproxy' }>,
  part: ConditionedBranch,
  place: NftRuleContext,
): TraceBranch {
  const { path } = part
  const port = statement.port === undefined ? undefined : singleNumber(plainPort(statement.port, place))
  const end = port ?? path.fields.destinationPort ?? ''
  const proxy =
    statement.address?.kind === 'value' ? printEndpoint(String(statement.address.value), end) : `this node:${end}`
  return withHop(
    { ...path, fields: { ...path.fields, isRedirected: true, proxy } },
    createHop(place, `handed to the transparent proxy at ${proxy}`),
  )
}
