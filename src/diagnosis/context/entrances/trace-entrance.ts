/** Follows a call to an address that a node translates: from each node at which it can enter, to each kind of backend. */
import { groupBy } from '#base/group-by'
import { parseEndpoint, printIp } from '#base/ip'
import { compareText, joinWithLimit } from '#base/text'
import { classOf, endpointOfIp } from '#network/policy/evaluate/classify'
import { nodeNameOf } from '#network/policy/evaluate/endpoint-facts'
import { behindEntrance } from '#network/policy/evaluate/entrance'
import { serviceNameLabel } from '#objects/model/endpoint-slice'
import { nodeIps } from '#objects/model/node'
import type { PacketPath, PathQuery } from '#objects/model/path'
import type { Service } from '#objects/model/service'
import type { Context } from '../context'
import { slicesOf } from '../environment/endpoint-slices'
import { announcersWithoutPod } from '../platform/announcements'
import { preparedPoliciesOf } from '../prepared-policies'
import { withDoubtedFailure } from '../report'

/** `question` has the entry node, if several are possible, and the backend, if the Service has several. */
export type EntranceTrace = { readonly question: PathQuery; readonly path: PacketPath }

export const announcerUnknown = 'path.announcer-unknown'

/** Each node's rules are computed for the trace, so a large cluster is sampled. */
const max = { nodesWithBackend: 4, otherNodes: 8, backendsOfOneKind: 4 } as const

export function traceEntrance(
  context: Context,
  question: PathQuery,
  walk: (question: PathQuery) => PacketPath,
): readonly EntranceTrace[] {
  const service = balancedServiceOf(context, question)
  const entries = (service ? entryNodesOf(context, service) : []).map((entryNode) => ({ ...question, entryNode }))
  const traces = (entries.length > 0 ? entries : [question]).flatMap((entered) => {
    const { targets } = walk({ ...entered, isReplyWanted: false, passesPolicies: true }).request
    const addresses = question.backend === undefined ? targets.map(({ address }) => address) : []
    const toBackends = sampleBackends(context, entered, addresses).map((backend) => ({ ...entered, backend }))
    return (addresses.length > 1 ? toBackends : [entered]).map((own) => ({ question: own, path: walk(own) }))
  })
  const isAnnounced = service?.loadBalancerIngress.some(({ ip }) => ip === printIp(question.destination.ip))
  const announcers = service && isAnnounced ? announcersWithoutPod(context.cluster, service) : []
  const doubt = `Cilium can announce the address from ${joinWithLimit(announcers, 4)}, where externalTrafficPolicy: Local drops the call. Its Lease cilium-l2announce-${service?.meta.namespace}-${service?.meta.name} shows which node does`
  const announced = announcers.slice(0, 1).map((entryNode) => ({ ...question, entryNode }))
  return [
    ...traces,
    ...announced.map((own) => ({
      question: own,
      path: withDoubtedFailure(walk(own), announcerUnknown, doubt),
    })),
  ]
}

/** Returns undefined if the packet has only one way in. */
function balancedServiceOf(
  { cluster }: Context,
  { source, destination, port, protocol, entryNode }: PathQuery,
): Service | undefined {
  if ((source.pod ?? source.node ?? entryNode) !== undefined) return undefined
  const address = printIp(destination.ip)
  if ([...cluster.nodes.values()].some((node) => nodeIps(node).includes(address))) return undefined
  const [behind] = behindEntrance(cluster, { ip: destination.ip, port }, protocol, 'outside')
  return behind?.kind === 'service' ? behind.service : undefined
}

/** With `externalTrafficPolicy: Local`, a load balancer sends only to the nodes with an endpoint. */
function entryNodesOf(context: Context, { meta, externalTrafficPolicy }: Service): readonly string[] {
  const { cluster } = context
  const serving = new Set(
    slicesOf(context)
      .value.filter((one) => one.meta.namespace === meta.namespace && one.meta.labels[serviceNameLabel] === meta.name)
      .flatMap(({ endpoints }) => endpoints.filter(({ conditions }) => conditions.ready !== false))
      .map(({ nodeName }) => nodeName),
  )
  const nodes = [...cluster.nodes.keys()].sort(compareText)
  const withBackend = nodes.filter((node) => serving.has(node)).slice(0, max.nodesWithBackend)
  if (externalTrafficPolicy === 'Local') return withBackend
  return [...withBackend, ...nodes.filter((node) => !serving.has(node)).slice(0, max.otherNodes)].sort(compareText)
}

/** Backends are of one kind if no policy tells them apart, and if all or none of them are on a node that translates the call. */
function sampleBackends(context: Context, question: PathQuery, addresses: readonly string[]): readonly string[] {
  const { base } = preparedPoliciesOf(context)
  const near = [question.source.node, question.entryNode, nodeNameOf(endpointOfIp(base, question.destination.ip))]
  const kinds = groupBy(addresses, (address) => {
    const { ip, port } = parseEndpoint(address) ?? {}
    const endpoint = ip && endpointOfIp(base, ip)
    const node = endpoint && nodeNameOf(endpoint)
    return `${endpoint && classOf(base, endpoint).id} ${port} ${near.includes(node) && node}`
  })
  return [...kinds.values()].flatMap((own) => own.slice(0, max.backendsOfOneKind))
}

type Judged = { readonly entryNode: string | undefined; readonly hasFailed: boolean }

/** Says for which entry nodes a call fails. Undefined if that does not depend on the node. */
export function describeFailingEntries(context: Context, results: readonly Judged[]): string | undefined {
  const byNode = [...groupBy(results, ({ entryNode }) => entryNode)]
  const nodesWhere = (hasFailed: boolean): readonly string[] =>
    byNode.flatMap(([node, own]) => (own.some((one) => one.hasFailed) === hasFailed ? (node ?? []) : []))
  const [failing, working] = [nodesWhere(true), nodesWhere(false)]
  if (failing.length === 0 || working.length === 0) return undefined
  const { size } = context.cluster.nodes
  const sample = byNode.length < size ? ` (${byNode.length} of ${size} nodes were traced)` : ''
  return `it fails if it enters at ${joinWithLimit(failing, 6)}, and works if it enters at ${joinWithLimit(working, 6)}${sample}`
}
