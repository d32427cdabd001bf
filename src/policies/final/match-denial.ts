/** Finds the connections that a line of the decisions names: in the record, and among the present workloads. */

import { groupBy } from '#base/group-by'
import { parseIp, printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import type { DirectoryIndex, KnownWorkload } from '#flows/directory'
import type { PeerIdentity } from '#flows/identify-peer'
import type { Mesh } from '#network/istio/enrollment'
import { carriesPort, routesBetween } from '#network/istio/wire-routes'
import type { EndpointPair } from '#network/policy/audit/denials'
import { type FlowEvaluator, hasPortNumbers } from '#network/policy/audit/evaluate-flow'
import { type AuditEndpoint, peerDestinations } from '#network/policy/audit/flow-endpoints'
import type { DecidedConnection, Denial } from '#policies/store/decisions'
import { type Result, resultOf } from './replay-record'

/** Returns a lookup of the denials that name a connection. That of a DNS name also covers a call to one of its bare addresses. */
export function indexDenials(
  index: DirectoryIndex,
  denials: readonly Denial[],
): (pair: EndpointPair) => readonly Denial[] {
  if (denials.length === 0) return () => denials
  // A range of ports spares the lines inside it, which this check does not read.
  const byClient = groupBy(
    denials.filter(({ endPort }) => endPort === undefined),
    ({ source, port, protocol }) => `${source} ${port}/${protocol}`,
  )
  return ({ source, target, port, protocol }) => {
    const near = byClient.get(`${nameOfEnd(source)} ${port}/${protocol}`) ?? []
    if (near.length === 0 || isAmbiguous(index, source) || isAmbiguous(index, target)) return []
    return near.filter((denial) => [denial.target, ...denial.addresses].includes(nameOfEnd(target)))
  }
}

/** `NAMESPACE/NAME` of a workload, a DNS name or an address, as the decisions have them. */
export function nameOfEnd({ endpoint, workload, name, isOnHost }: AuditEndpoint): string {
  if (endpoint.kind === 'address') return endpoint.dnsName ?? printIp(endpoint.ip)
  if (endpoint.kind !== 'pod' || isOnHost || workload === undefined || endpoint.pod.remoteCluster !== undefined)
    return name
  const { meta } = endpoint.pod
  return `${meta.namespace}/${workload === null || workload.kind === 'Pod' ? meta.name : workload.name}`
}

/** Whether a workload of another kind has the same name. Only the id of a denial tells the two apart. */
function isAmbiguous(index: DirectoryIndex, end: AuditEndpoint): boolean {
  return (workloadsByName(index).get(nameOfEnd(end)) ?? []).some(({ kind }) => kind !== end.workload?.kind)
}

const workloadsByName = memoize(
  ({ workloads }: DirectoryIndex): ReadonlyMap<string, readonly KnownWorkload[]> =>
    groupBy(workloads, ({ namespace, name }) => `${namespace}/${name}`),
)

/** The results of a connection that the record lacks, from the templates of its workloads. It is empty if an end is unknown. */
export function evaluateUnrecorded(
  evaluator: FlowEvaluator,
  connection: DecidedConnection,
  mesh?: Mesh,
): readonly Result[] {
  return evaluateUnrecordedPairs(evaluator, connection, mesh).map(({ result }) => result)
}

/** The same results, each with its pair on the wire. */
export function evaluateUnrecordedPairs(
  evaluator: FlowEvaluator,
  connection: DecidedConnection,
  mesh?: Mesh,
): readonly { readonly pair: EndpointPair; readonly result: Result }[] {
  const { policyIndex, index } = evaluator
  const { protocol, port, addresses } = connection
  if (!hasPortNumbers(protocol)) return []
  const endsOf = (name: string, isTarget: boolean): readonly AuditEndpoint[] =>
    identitiesOf(index, name, isTarget ? addresses : [], isTarget ? 'server' : 'client')
      .flatMap((identity) => peerDestinations(policyIndex, index, { identity, at: { protocol, port }, isTarget }))
      .map(({ endpoint }) => endpoint)
  return endsOf(connection.source, false).flatMap((source) =>
    endsOf(connection.target, true).flatMap((target) =>
      routesBetween(protocol === 'TCP' ? mesh : undefined, source, target)
        .filter((route) => carriesPort(route, port))
        .map(({ waypoint, wirePort = port, decision }) => {
          const pair = { source, target, protocol, port: wirePort }
          const result = waypoint ? 'unknown' : resultOf(evaluator, pair)
          if (result !== 'passes' || decision === 'allowed') return { pair, result }
          return { pair, result: decision === 'denied' ? 'fails' : 'unknown' } as const
        }),
    ),
  )
}

/** Returns the peers that a name in a denial stands for. `podName` keeps two replicas of one workload apart. */
function identitiesOf(
  index: DirectoryIndex,
  name: string,
  addresses: readonly string[],
  podName: string,
): readonly PeerIdentity[] {
  if (parseIp(name) !== undefined) return [{ kind: 'address', address: name }]
  const [workload, namesake] = workloadsByName(index).get(name) ?? []
  if (workload === undefined) return addresses.map((address) => ({ kind: 'address', address, dnsName: name }))
  if (namesake !== undefined || workload.isHostNetwork) return []
  const { namespace, labels } = workload
  return [{ kind: 'pod', address: '', namespace, name: podName, workload, labels, pod: undefined }]
}
