/** Explains a matrix row, grouping ports that the same rules decide. */
import { printOrigin } from '#base/finding'
import type { Family } from '#base/ip'
import { escapeControlCharacters } from '#base/text'
import type { ConnectionSet } from '#network/policy/evaluate/decide-connection'
import type { Endpoint, Locality } from '#network/policy/evaluate/endpoint'
import { commonFamilies, isOnHost, localityOf } from '#network/policy/evaluate/endpoint-facts'
import { evaluateDirection } from '#network/policy/evaluate/evaluate-direction'
import { partitionPorts } from '#network/policy/evaluate/port-match'
import { classOf, type PolicyIndex } from '#network/policy/evaluate/prepare-policies'
import type { PolicyReason } from '#network/policy/evaluate/result'
import { type DirectionEndpoints, selectRules } from '#network/policy/evaluate/select-rules'
import type { ProtocolAndPort } from '#network/policy/evaluate/semantics'
import type { Direction } from '#network/policy/rules/policy-rule'
import {
  allConnectionsLabel,
  type MatrixProtocol,
  matrixProtocols,
  portRangesOfProtocol,
  showConnections,
} from '../connection-text'
import { connectionsBetween } from './class-connections'
import type { MatrixEndpoint, MatrixRow, ServiceEndpoint, WorkloadEndpoint } from './matrix'

/** Returns indented lines. A Service's row is explained by its backends. */
export function explainRow(policyIndex: PolicyIndex, { src, dst }: MatrixRow): readonly string[] {
  if (src.kind === 'route' || dst.kind === 'route')
    return ['    depends on the proxy pods: see policy eval --source NS/POD']
  if (src.kind === 'service' || dst.kind === 'service') return ['    by its backends: see policy eval --to NS/svc/NAME']
  const [sources, targets] = [endpointsOf(src), endpointsOf(dst)]
  // The node of a workload's pod matters only if one end uses the host network.
  const isHosted = [...sources, ...targets].some(isOnHost)
  if (!isHosted) return explainEnds(policyIndex, { source: sources[0], target: targets[0] })
  const byLocality = new Map<Locality, Ends>()
  for (const source of sources) {
    for (const target of targets) {
      const locality = localityOf(source, target)
      if (!byLocality.has(locality)) byLocality.set(locality, { source, target })
    }
  }
  return [...byLocality.values()].flatMap((ends) => explainEnds(policyIndex, ends))
}

function endpointsOf(end: Exclude<MatrixEndpoint, ServiceEndpoint | { kind: 'route' }>): WorkloadEndpoint['members'] {
  return end.kind === 'workload' ? end.members : [end.example]
}

type Ends = { readonly source: Endpoint; readonly target: Endpoint }
type BothEnds = Readonly<Record<Direction, DirectionEndpoints>>

/** IP families are explained separately if policies treat them differently. */
function explainEnds(policyIndex: PolicyIndex, ends: Ends): readonly string[] {
  const families = commonFamilies(policyIndex.cluster, ends.source, ends.target)
  const [first = [], ...others] = families.map((family) => explainFamily(policyIndex, ends, family))
  if (families.length === 0) return explainFamily(policyIndex, ends, undefined)
  if (others.every((other) => other.join() === first.join())) return first
  return families.flatMap((family, at) => {
    const lines = [first, ...others][at] ?? []
    return [`    over ${familyNames[family]}:${lines.length === 0 ? ' nothing' : ''}`, ...lines]
  })
}

const familyNames: Readonly<Record<Family, string>> = { ipv4: 'IPv4', ipv6: 'IPv6' }

function explainFamily(policyIndex: PolicyIndex, ends: Ends, family: Family | undefined): readonly string[] {
  const both = bothEnds(policyIndex, ends, family)
  const groups = new Map<string, Map<MatrixProtocol, string[]>>()
  for (const { protocol, from, to, text } of segmentsOf(
    policyIndex,
    connectionsBetween(policyIndex, ends.source, ends.target, family),
    both,
  )) {
    const ports = groups.get(text) ?? new Map<MatrixProtocol, string[]>()
    groups.set(text, ports)
    ports.set(protocol, [...(ports.get(protocol) ?? []), from === to ? `${from}` : `${from}-${to}`])
  }
  return [...groups].flatMap(([text, ports]) => [`    ${printGroup(ports)}`, ...text.split('\n')])
}

function bothEnds(policyIndex: PolicyIndex, { source, target }: Ends, family: Family | undefined): BothEnds {
  const locality = localityOf(source, target)
  const from = { ...classOf(policyIndex, source, family), endpoint: source }
  const to = { ...classOf(policyIndex, target, family), endpoint: target }
  return { egress: { subject: from, peer: to, locality }, ingress: { subject: to, peer: from, locality } }
}

function printGroup(ports: ReadonlyMap<MatrixProtocol, readonly string[]>): string {
  const isWhole = matrixProtocols.every((protocol) => ports.get(protocol)?.join() === '1-65535')
  if (isWhole) return allConnectionsLabel
  return showConnections([...ports].map(([protocol, texts]) => `${protocol} ${texts.join(',')}`).join('; '))
}

type RangeSegment = {
  readonly protocol: MatrixProtocol
  readonly from: number
  readonly to: number
  readonly text: string
}

/** Splits the row's port ranges at rule boundaries, and merges neighbors with the same explanation. */
function segmentsOf(policyIndex: PolicyIndex, set: ConnectionSet, both: BothEnds): readonly RangeSegment[] {
  const segments: RangeSegment[] = []
  for (const protocol of matrixProtocols) {
    const cuts = cutsOf(policyIndex, both, protocol)
    for (const { from, to } of [set.allowed, set.unknown].flatMap((ranges) => portRangesOfProtocol(ranges, protocol))) {
      const starts = [from, ...cuts.filter((cut) => cut > from && cut <= to)]
      for (const [at, start] of starts.entries()) {
        const end = (starts[at + 1] ?? to + 1) - 1
        const text = reasonsAt(policyIndex, both, { protocol, port: start, isStretch: true })
        const last = segments.at(-1)
        const isMore = last?.protocol === protocol && last.text === text && last.to + 1 === start
        if (isMore) segments[segments.length - 1] = { ...last, to: end }
        else segments.push({ protocol, from: start, to: end, text })
      }
    }
  }
  return segments
}

function cutsOf(policyIndex: PolicyIndex, both: BothEnds, protocol: MatrixProtocol): readonly number[] {
  const cuts = (['egress', 'ingress'] as const).flatMap((direction) =>
    partitionPorts(
      selectRules(policyIndex, direction, both[direction]),
      protocol,
      policyIndex.semantics.ownPorts?.(protocol),
    ),
  )
  return [...new Set(cuts)].sort((a, b) => a - b)
}

function reasonsAt(policyIndex: PolicyIndex, both: BothEnds, at: ProtocolAndPort): string {
  return (['egress', 'ingress'] as const)
    .flatMap((direction) => {
      const { decision, because } = evaluateDirection(policyIndex, direction, { ends: both[direction], at }).explained
      return because.map((reason, index) => {
        const head = index === 0 ? `${direction} ${decision}:` : ''
        return `      ${head.padEnd(16)} ${escapeControlCharacters(printReason(reason))}`
      })
    })
    .join('\n')
}

function printReason({ sentence, path, origin }: PolicyReason): string {
  const where = [path ?? '', origin === undefined ? '' : printOrigin(origin)].filter((part) => part !== '')
  return where.length === 0 ? sentence : `${sentence} (${where.join(', ')})`
}
