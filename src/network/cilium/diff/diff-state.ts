/** Checks conntrack and NAT entries for deleted pods, collisions and port exhaustion. */
import { undefinedOnError } from '#base/failure'
import type { Finding, Origin } from '#base/finding'
import { groupBy } from '#base/group-by'
import { type Ip, printEndpoint, printIp } from '#base/ip'
import { containsIp } from '#base/prefix'
import { joinWithLimit, pluralize } from '#base/text'
import type { NodeMaps } from '#network/cilium/maps/node-maps'
import type { RawRow } from '#network/cilium/maps/parse/decode-raw'
import { type DumpFile, stripSysdumpWrapper } from '#network/cilium/maps/parse/parse-dump'
import { parseRawJson, parseRawText } from '#network/cilium/maps/parse/raw-rows'
import { podRanges } from '#network/cilium/maps/render-ipcache'
import { readCiliumState } from '#network/cilium/path/read-state'
import { stateMapOf } from '#network/cilium/path/state-bytes'
import type { CtRow, NatRow } from '#network/cilium/path/state-rows'
import { type CiliumNodeState, createCiliumState } from '#network/cilium/path/state-tables'
import type { DumpedIds } from './diff-by-id'
import { diffFinding, type MapsDiffCode } from './findings'

/** Recognizes `bpf ct list` and `bpf nat list` as text or JSON, also inside a sysdump, and raw dumps of those maps. */
export function isStateDump({ file, text }: DumpFile): boolean {
  const body = stripSysdumpWrapper(text).text.trimStart()
  if (isRawStart(body)) return firstRaw(file, body).some((row) => stateMapOf(file, row) !== undefined)
  if (/^\[\s*\{\s*"Key"\s*:\s*\{/.test(body)) return body.slice(0, 2000).includes('"NextHeader"')
  return /^(?:TCP|UDP|SCTP|ICMP(?:v6)?) (?:IN|OUT|SVC) \S+ -> \S+/im.test(body.slice(0, 4000))
}

function isRawStart(body: string): boolean {
  return /^key:/.test(body) || /^\[\s*\{\s*"key"/.test(body)
}

/** Parses only enough to identify the map. */
function firstRaw(file: string, body: string): readonly RawRow[] {
  if (body.startsWith('key:')) return parseRawText(file, `${body.slice(0, 4000)}\nkey:`)?.rows.slice(0, 1) ?? []
  const end = body.indexOf('}')
  const text = `${body.slice(0, end + 1)}]`
  return undefinedOnError(() => parseRawJson(file, JSON.parse(text)) ?? []) ?? []
}

export function diffState(maps: NodeMaps, file: DumpFile, numbers: DumpedIds): readonly Finding[] {
  const { node } = maps.context
  const state = createCiliumState(maps.settings.policy.version)
  const text = stripSysdumpWrapper(file.text).text
  const read = readCiliumState(state, [{ node, file: file.file, text }], node)
  const own = state.of(node)
  const ask: QueryInput = { maps, numbers, origin: { file: file.file } }
  return [
    ...read.map(({ message }) => diffFinding('maps-diff.state-unread', { message, origin: ask.origin })),
    ...connectionFindings(own, ask),
    ...translationFindings(own, ask),
  ]
}

type QueryInput = { readonly maps: NodeMaps; readonly numbers: DumpedIds; readonly origin: Origin }

function reportMany<T>(
  code: MapsDiffCode,
  rows: readonly T[],
  {
    origin,
    text,
    say,
  }: {
    readonly origin: Origin
    readonly text: (row: T) => string
    readonly say: (count: number, rows: string) => string
  },
): readonly Finding[] {
  if (rows.length === 0) return []
  return [diffFinding(code, { message: say(rows.length, joinWithLimit(rows.map(text), 3)), origin })]
}

function connectionFindings({ ct }: CiliumNodeState, { maps, numbers, origin }: QueryInput): readonly Finding[] {
  const rows = [...ct.values()]
  const isGone = goneFrom(maps)
  const direct = rows.filter(({ isService }) => !isService)
  const services = rows.filter(({ isService }) => isService)
  const of = (count: number): string => pluralize(count, 'connection')
  return [
    ...reportMany(
      'maps-diff.ct-gone-pod',
      direct.filter(({ source, destination }) => isGone(source) || isGone(destination)),
      {
        origin,
        text: ctText,
        say: (count, list) => `${of(count)} with a pod IP that no pod in the input has: ${list}`,
      },
    ),
    ...reportMany(
      'maps-diff.ct-lost-backend',
      services.filter(
        ({ backendId = 0 }) => numbers.backends !== undefined && backendId !== 0 && !numbers.backends.has(backendId),
      ),
      {
        origin,
        text: (row) => `${ctText(row)} to backend ${row.backendId}`,
        say: (count, list) => `${of(count)} to a Service backend that the node no longer has: ${list}`,
      },
    ),
    ...reportMany(
      'maps-diff.ct-unknown-service',
      rows.filter(({ revNat }) => revNat !== 0 && numbers.reverse !== undefined && !numbers.reverse.has(revNat)),
      {
        origin,
        text: (row) => `${ctText(row)} RevNAT=${row.revNat}`,
        say: (count, list) => `${of(count)} with an unknown reverse NAT ID, so replies are not translated: ${list}`,
      },
    ),
  ]
}

/** Matches addresses in the pod CIDRs that no pod or node owns. Without known CIDRs, it matches nothing. */
function goneFrom({ context, lxc }: NodeMaps): (ip: Ip) => boolean {
  const { cluster } = context
  const ranges = podRanges({ cluster })
  const held = new Set([...cluster.pods.values()].flatMap(({ podIPs }) => podIPs))
  for (const { ip } of lxc) held.add(printIp(ip))
  for (const { addresses, healthIps, ingressIps } of cluster.ciliumNodes.values())
    for (const text of [...addresses.map(({ address }) => address), ...healthIps, ...ingressIps]) held.add(text)
  return (ip) => !held.has(printIp(ip)) && ranges.some(({ prefix }) => containsIp(prefix, ip))
}

function translationFindings({ nat }: CiliumNodeState, { maps, origin }: QueryInput): readonly Finding[] {
  const rows = [...nat.values()]
  const isGone = goneFrom(maps)
  const isOwn = ownAddresses(maps)
  const forward = rows.filter(({ direction }) => direction === 'OUT')
  const reverse = rows.filter(({ direction }) => direction === 'IN')
  const of = (count: number): string => pluralize(count, 'SNAT entry', 'SNAT entries')
  return [
    ...reportMany(
      'maps-diff.nat-gone-pod',
      [...forward.filter(({ source }) => isGone(source)), ...reverse.filter(({ to }) => isGone(to.ip))],
      {
        origin,
        text: natText,
        say: (count, list) => `${of(count)} for a pod IP that no pod in the input has: ${list}`,
      },
    ),
    ...reportMany(
      'maps-diff.nat-foreign-address',
      forward.filter(({ to }) => !isOwn(to.ip)),
      {
        origin,
        text: natText,
        say: (count, list) =>
          `${of(count)} with an address that is neither a node IP nor an egress IP of this node: ${list}`,
      },
    ),
    ...collisions(forward, origin),
    ...unpaired(forward, reverse, origin),
    ...scarce(forward, origin),
  ]
}

function ownAddresses({ context, lxc, egress }: NodeMaps): (ip: Ip) => boolean {
  const { cluster, node, devices } = context
  const texts = new Set<string>([...devices.values()].flat())
  for (const { address } of cluster.nodes.get(node)?.addresses ?? []) texts.add(address)
  for (const { address } of cluster.ciliumNodes.get(node)?.addresses ?? []) texts.add(address)
  for (const { ip, flags } of lxc) if ((flags & 1) === 1) texts.add(printIp(ip))
  for (const { egressIp } of egress) texts.add(printIp(egressIp))
  return (ip) => texts.has(printIp(ip))
}

/** If two connections to one destination share a translated port, only one of them gets the replies. */
function collisions(forward: readonly NatRow[], origin: Origin): readonly Finding[] {
  const groups = groupBy(forward, (row) => `${row.protocol} ${natTarget(row)} → ${endText(row.destination, row.port)}`)
  const twice = [...groups].filter(
    ([, rows]) => new Set(rows.map(({ source, sourcePort }) => endText(source, sourcePort))).size > 1,
  )
  return reportMany('maps-diff.nat-collision', twice, {
    origin,
    text: ([place, rows]) =>
      `${place} of ${joinWithLimit(
        rows.map(({ source, sourcePort }) => endText(source, sourcePort)),
        4,
      )}`,
    say: (count, list) =>
      `${pluralize(count, 'SNAT port')} shared by several connections, so only one of them gets replies: ${list}`,
  })
}

/** NAT entries are created in pairs. If one was evicted, replies go to the host. */
function unpaired(forward: readonly NatRow[], reverse: readonly NatRow[], origin: Origin): readonly Finding[] {
  const [ahead, back] = [new Set(forward.map(forwardKey)), new Set(reverse.map(reverseKey))]
  const alone = [
    ...forward.filter((row) => !back.has(forwardKey(row))),
    ...reverse.filter((row) => !ahead.has(reverseKey(row))),
  ]
  return reportMany('maps-diff.nat-unpaired', alone, {
    origin,
    text: natText,
    say: (count, list) =>
      `${pluralize(count, 'SNAT entry', 'SNAT entries')} without an entry for the opposite direction: ${list}`,
  })
}

function forwardKey({ protocol, source, sourcePort, destination, port, to }: NatRow): string {
  return [protocol, endText(source, sourcePort), endText(destination, port), endText(to.ip, to.port)].join(' ')
}

/** The key of the reverse entry, from the destination to the translated address. */
function reverseKey({ protocol, source, sourcePort, destination, port, to }: NatRow): string {
  return [protocol, endText(to.ip, to.port), endText(source, sourcePort), endText(destination, port)].join(' ')
}

/** All connections from one address to one destination share the ports from 32768 up. */
const portCount = 32_768

function scarce(forward: readonly NatRow[], origin: Origin): readonly Finding[] {
  const groups = groupBy(
    forward,
    ({ protocol, to, destination, port }) => `${protocol} ${printIp(to.ip)} → ${endText(destination, port)}`,
  )
  const full = [...groups].filter(([, { length }]) => length > 0.5 * portCount)
  return reportMany('maps-diff.nat-ports-scarce', full, {
    origin,
    text: ([place, { length }]) => `${place} has ${length}`,
    say: (_, list) =>
      `more than half of the ${portCount} SNAT ports for one destination are in use, and drops (reason 167) start before they run out: ${list}`,
  })
}

function endText(ip: Ip, port: number): string {
  return printEndpoint(printIp(ip), port)
}

function natTarget({ to }: NatRow): string {
  return endText(to.ip, to.port)
}

function ctText({ protocol, direction, source, sourcePort, destination, port }: CtRow): string {
  return `${protocol} ${direction} ${endText(source, sourcePort)} -> ${endText(destination, port)}`
}

function natText(row: NatRow): string {
  const { protocol, direction, source, sourcePort, destination, port } = row
  const what = direction === 'OUT' ? 'XLATE_SRC' : 'XLATE_DST'
  return `${protocol} ${direction} ${endText(source, sourcePort)} -> ${endText(destination, port)} ${what} ${natTarget(row)}`
}
