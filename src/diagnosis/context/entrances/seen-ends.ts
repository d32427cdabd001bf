/** The ends that the policies see when a client calls a node port, an external IP, a load balancer or a host port. */
import { getOrAdd } from '#base/get-or-add'
import { isSameIp, parseEndpoint, printIp } from '#base/ip'
import { endpointOfIp } from '#network/policy/evaluate/classify'
import type { Endpoint, Entrance } from '#network/policy/evaluate/endpoint'
import { addressOf, isOnHost, nodeNameOf, sendingFrom } from '#network/policy/evaluate/endpoint-facts'
import { keyOf } from '#objects/model/meta'
import type { PathQuery, SeenPeer } from '#objects/model/path'
import type { Protocol } from '#objects/model/service'
import { type Context, memoizePerObjects } from '../context'
import type { Datapath } from '../environment/detect-environment'
import { describeMasqueradeDoubt, masqueradeOfCall } from '../platform/node-masquerade'
import { preparedPoliciesOf } from '../prepared-policies'
import { statusOf } from '../report'
import { walkComputed } from './computed-datapath'
import { announcerUnknown, type EntranceTrace, traceEntrance } from './trace-entrance'

export type EntranceCall = { readonly source: Endpoint; readonly entrance: Entrance; readonly protocol: Protocol }

type AtPort = { readonly endpoint: Endpoint; readonly port: number }

/** What happens to the call on one datapath, from one entry node to one backend. */
export type SeenEnds = {
  readonly datapath: Datapath
  /** Set if the call can enter at several nodes. */
  readonly entryNode?: string | undefined
  /** Set if the input does not show whether the client's node masquerades the call. Both ways then have their ends. */
  readonly assumed?: { readonly isMasqueraded: boolean; readonly doubt: string }
  /** The destination that the client's egress policies see, if any apply. */
  readonly destination?: AtPort | undefined
} & (
  | {
      readonly kind: 'delivered'
      readonly backend: AtPort
      /** The source that the backend's ingress policies see. */
      readonly source: Endpoint
    }
  /** The packet reaches no backend, whatever the policies are, or the input does not show where it goes. */
  | { readonly kind: 'stopped' | 'unknown'; readonly reason: string; readonly fix?: string | undefined }
)

const known = memoizePerObjects(() => new Map<string, readonly SeenEnds[]>())

/** If the input does not show the datapath, the result has the ends of both kube-proxy and Cilium. */
export function seenEndsOf(context: Context, call: EntranceCall): readonly SeenEnds[] {
  const { source, entrance, protocol } = call
  const { datapath } = context.environment
  const ip = addressOf(context.cluster, source, entrance.ip.family)
  if (ip === undefined) {
    const reason = `the input does not show the address from which the client calls ${printIp(entrance.ip)}`
    return [{ kind: 'unknown', datapath: datapath.value, reason }]
  }
  if (ip.family !== entrance.ip.family) return []
  const node = nodeNameOf(source)
  const owner = endpointOfIp(preparedPoliciesOf(context).base, entrance.ip)
  const question: PathQuery = {
    source: { ip, isByName: true, ...(source.kind === 'pod' && { pod: source.pod }), ...(node && { node }) },
    destination: { ip: entrance.ip, ...(owner.kind === 'node' && { node: owner.node.meta.name }) },
    protocol,
    sourcePort: 43210,
    port: entrance.port,
    isReplyWanted: false,
    passesPolicies: true,
  }
  const key = [
    source.kind === 'pod' && keyOf(source.pod.meta),
    printIp(ip),
    printIp(entrance.ip),
    entrance.port,
    protocol,
  ]
  const datapaths: readonly Datapath[] = datapath.source === 'default' ? ['iptables', 'cilium'] : [datapath.value]
  return getOrAdd(known(context), key.join(' '), () =>
    datapaths.flatMap((own) => endsOnDatapath(context, own, source, question)),
  )
}

function endsOnDatapath(
  context: Context,
  datapath: Datapath,
  client: Endpoint,
  question: PathQuery,
): readonly SeenEnds[] {
  const endsWith = (masqueradedBy: string | undefined): readonly SeenEnds[] =>
    traceEntrance(context, { ...question, masqueradedBy }, (one) => walkComputed(context, datapath, one)).map((trace) =>
      endsOfTrace(context, client, trace),
    )
  const masquerade = datapath === 'cilium' ? undefined : masqueradeOfCall(context.cluster, question)
  if (masquerade?.kind !== 'unknown') return endsWith(masquerade?.because)
  const doubt = describeMasqueradeDoubt(masquerade)
  return [false, true].flatMap((isMasqueraded) =>
    endsWith(isMasqueraded ? masquerade.because : undefined).map((ends) => ({
      ...ends,
      assumed: { isMasqueraded, doubt },
    })),
  )
}

function endsOfTrace(context: Context, client: Endpoint, { question, path }: EntranceTrace): SeenEnds {
  const { steps, verdict } = path.request
  const peers = steps.flatMap(({ seenPeer }) => seenPeer ?? [])
  // A node's own policies can apply on the way, and those of the two ends come first and last.
  const egress = client.kind === 'address' ? undefined : peers.find(({ direction }) => direction === 'egress')
  const ingress = peers.findLast(({ direction }) => direction === 'ingress')
  const common = {
    datapath: path.datapath,
    entryNode: question.entryNode,
    destination: egress && { endpoint: endpointOfPeer(context, egress), port: egress.port },
  }
  const status = statusOf([verdict])
  const fix =
    verdict.because[0].code === announcerUnknown
      ? 'set externalTrafficPolicy: Cluster, or run a pod on every node that can announce the address'
      : undefined
  const { ip, port } = parseEndpoint(steps.at(-1)?.packet.destination ?? '') ?? {}
  if (status !== 'ok' || ip === undefined || port === undefined)
    return { ...common, kind: status === 'failed' ? 'stopped' : 'unknown', reason: verdict.because[0].sentence, fix }
  const backend = { endpoint: endpointOfIp(preparedPoliciesOf(context).base, ip), port }
  if (backend.endpoint.kind === 'address' && isSameIp(ip, question.destination.ip))
    return { ...common, kind: 'unknown', reason: `no node translates ${printIp(ip)}: ${verdict.because[0].sentence}` }
  const seen = ingress && endpointOfPeer(context, ingress)
  const isOwnNode = isOnHost(client) && seen?.kind === 'node' && nodeNameOf(seen) === nodeNameOf(client)
  const isKept =
    ingress === undefined || isOwnNode || (!ingress.isWorld && printIp(ingress.ip) === printIp(question.source.ip))
  return { ...common, kind: 'delivered', backend, source: isKept || seen === undefined ? client : seen }
}

function endpointOfPeer(context: Context, { ip, node, isWorld }: SeenPeer): Endpoint {
  const { base } = preparedPoliciesOf(context)
  if (isWorld && base.semantics.hasEntities) return { kind: 'entity', name: 'world' }
  const owner = context.cluster.nodes.get(node ?? '')
  return owner === undefined ? endpointOfIp(base, ip) : sendingFrom({ kind: 'node', node: owner }, ip)
}
