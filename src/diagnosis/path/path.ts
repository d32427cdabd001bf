/** The `path` query: one packet across the cluster, node by node, and optionally its reply. */

import type { Context } from '#diagnosis/context/context'
import { type Coverage, coverageOf } from '#diagnosis/context/coverage/coverage'
import { lookUpOrReportGap } from '#diagnosis/context/coverage/object-gaps'
import { modeledProxyMode } from '#diagnosis/context/environment/engine-settings'
import { contextWithMesh } from '#diagnosis/context/mesh'
import { type Report, statusOf, withDoubtedFailure } from '#diagnosis/context/report'
import { readEndpoints } from '#diagnosis/context/targets/packet-endpoints'
import { relatedFindings } from '#diagnosis/context/targets/related-findings'
import { requireNode } from '#diagnosis/context/targets/require-node'
import { type ProtocolName, parseProtocol, splitPort } from '#diagnosis/context/targets/target-syntax'
import { gatewayReplyAssumptions } from '#diagnosis/dependencies/egress-gateway'
import { reportUnreachedBackend } from '#network/kube-proxy/path/unreached-backend'
import { pathJson } from '#network/netfilter/trace/print/print-path'
import type { HttpRequest } from '#network/routes/http-request'
import type { IcmpInnerPacket, PacketPath, PathQuery } from '#objects/model/path'
import { pathNotes } from '../platform/path-notes'
import { dropForStrayPod } from '../platform/stray-pods'
import { withAddressDoubt } from './assumed-address'
import { createPathFinder, datapathTable } from './datapaths'
import { followWorstEntry } from './failing-entry'
import { followWithIpvs } from './ipvs-path'
import { followWithMesh } from './mesh-path'
import { packetTargetOf } from './packet-target'
import type { PathFinder, PathFinderRequest } from './path-finder'
import { applyGapsToPath } from './path-gaps'
import { withPlatformAddress } from './platform-address'
import { withRequestRules } from './request-path'

export type PathRequest = PathFinderRequest & {
  readonly source: string
  readonly to: string
  /** A number or a port name. For ICMP, the type or `type/code`. */
  readonly port?: number | string | undefined
  readonly protocol?: ProtocolName | undefined
  readonly sourcePort?: number | undefined
  /** The node at which an external packet enters. */
  readonly node?: string | undefined
  /** The `IP:PORT` of the backend to follow. */
  readonly backend?: string | undefined
  readonly reply?: boolean | undefined
  /** The packet that an ICMP error quotes. */
  readonly about?: IcmpInnerPacket | undefined
}

export type PathResult = Omit<PacketPath, 'findings'> & { readonly coverage: Coverage }

export type PathReport = Report<PathResult> &
  Pick<PathFinder, 'names'> & {
    readonly question: PathQuery
    /** Set if the target is a URL. */
    readonly http?: HttpRequest | undefined
    readonly walk: PacketPath
    readonly notes: readonly string[]
  }

export const defaultSourcePort = 43210

export function queryPath(given: Context, request: PathRequest): PathReport {
  const context = contextWithMesh(given)
  const { source, port, node, backend, about } = request
  const { to, http, note, doubt, named } = packetTargetOf(context, source, request.to, port)
  requireNode(context.cluster, node)
  const pathFinder = createPathFinder(context, request)
  const { question, notes } = lookUpOrReportGap(context, [source, to], () =>
    readEndpoints(context.cluster, {
      source,
      target: to,
      protocol: parseProtocol(request.protocol),
      sourcePort: request.sourcePort ?? defaultSourcePort,
      namespace: context.namespace,
      isReplyWanted: request.reply === true,
      ...(port !== undefined && { port: String(port) }),
      ...(node !== undefined && { entryNode: node }),
      ...(backend !== undefined && { backend }),
      ...(about !== undefined && { about }),
    }),
  )
  const traceWith = (finder: PathFinder, query: PathQuery): ReturnType<typeof followWithMesh> => {
    const follow = (own: PathQuery): PacketPath =>
      followWorstEntry(context, own, (one) => followWithIpvs(context, finder, one))
    const meshed = followWithMesh(context, query, follow, http)
    const served = withRequestRules(context, query, withPlatformAddress(context, query, meshed.path, named), http)
    const called = { target: to, isRouted: to !== request.to }
    return { ...meshed, path: withAddressDoubt(context.cluster, query, dropForStrayPod(context, served), called) }
  }
  const { path: traced, notes: meshNotes } = traceWith(pathFinder, question)
  const { walk, gaps } = applyGapsToPath(context, question, withDoubtedFailure(traced, 'coverage.gap', doubt))
  const findings = [...pathFinder.findings, ...walk.findings, ...reportUnreachedBackend(walk, backend)]
  return {
    result: {
      ...pathJson(walk),
      coverage: coverageOf(context, gaps, [
        ...noteDatapath(context, traced, (finder) => traceWith(finder, { ...question, isReplyWanted: false }).path),
        ...pathNotes(context, question, traced, request),
        ...noteGatewayReply(context, question, walk),
      ]),
    },
    status: statusOf([walk.request, walk.reply].flatMap((leg) => leg?.verdict ?? [])),
    findings: relatedFindings(context.cluster, findings, { ip: question.destination.ip, port: question.port }),
    question,
    http,
    walk,
    notes: [...(note === undefined ? [] : [note]), ...meshNotes, ...notes],
    names: pathFinder.names,
  }
}

function noteDatapath(
  context: Context,
  { request }: PacketPath,
  traceWith: (finder: PathFinder) => PacketPath,
): readonly string[] {
  const { datapath, kubeProxyMode } = context.environment
  if (datapathTable[datapath.value].usesKubeProxy && modeledProxyMode[kubeProxyMode.value] !== kubeProxyMode.value) {
    if (request.steps.some(({ at }) => context.rules.some(({ node, isIpvs }) => isIpvs && node === at.node))) return []
    return [`kube-proxy in IPVS mode (${kubeProxyMode.evidence}) routes as in iptables mode. IPVS is not modeled`]
  }
  if (datapath.source !== 'default') return []
  const assumption = 'the Cilium datapath, because the input shows neither Cilium nor kube-proxy'
  const { verdict } = traceWith(datapathTable.iptables.pathFinder(context, {})).request
  if (statusOf([verdict]) === statusOf([request.verdict])) return [`${assumption} (see --datapath)`]
  return [`${assumption}. With --datapath iptables the verdict is ${verdict.kind}`]
}

function noteGatewayReply(context: Context, { source }: PathQuery, { reply }: PacketPath): readonly string[] {
  if (reply?.verdict.kind !== 'allowed' || source.pod !== undefined || source.node !== undefined) return []
  const sender = splitPort(reply.steps[0]?.packet.source ?? '').text
  return gatewayReplyAssumptions(context, [sender], source.ip)
}
