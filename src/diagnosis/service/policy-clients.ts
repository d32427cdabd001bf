/** Evaluates which workloads and external addresses can reach a Service's backends under the input's policies. */

import { groupBy } from '#base/group-by'
import { compareIp, type Family, type Ip, parseIp, printIp } from '#base/ip'
import { memoize, once } from '#base/memoize'
import type { AddressRange } from '#network/policy/evaluate/address-segments'
import { decideConnection } from '#network/policy/evaluate/decide-connection'
import type { Endpoint, EndpointClass } from '#network/policy/evaluate/endpoint'
import { isOnHost, isTerminated } from '#network/policy/evaluate/endpoint-facts'
import { evaluateDirection } from '#network/policy/evaluate/evaluate-direction'
import { groupPeers } from '#network/policy/evaluate/peer-groups'
import { ownerOf } from '#network/policy/evaluate/pod-owner'
import { portTableOf } from '#network/policy/evaluate/port-table'
import { classOf, type PolicyIndex } from '#network/policy/evaluate/prepare-policies'
import type { Decision, PolicyReason } from '#network/policy/evaluate/result'
import { mayHaveFamily } from '#network/policy/matrix/class-connections'
import type { ServiceRoute } from '#network/policy/matrix/service-rows'
import type { Direction } from '#network/policy/rules/policy-rule'
import { entryPointsOf } from '#network/routes/entry-points'

/** `name` is the workload or address range. */
export type SampleClient = { readonly name: string; readonly endpoint: Endpoint }

export type BackendReachability = 'all' | 'some' | 'none' | 'unknown'

/** `reason` is the first reason of the deciding direction. For a client that reaches every backend, that is ingress. */
export type ClientReachability = {
  readonly client: SampleClient
  readonly reach: BackendReachability
  readonly direction: Direction
  readonly reason: PolicyReason
  readonly changes: readonly string[]
}

/** A node can always reach its own pods. That exception depends on placement, so clients are evaluated from another node. */
const locality = 'apart'

/** Returns one client per workload and label set, skipping finished pods. */
export function findClients(policyIndex: PolicyIndex, families: readonly Family[]): readonly SampleClient[] {
  return [...podClients(policyIndex), ...otherClients(policyIndex, families)]
}

function otherClients(policyIndex: PolicyIndex, families: readonly Family[]): readonly SampleClient[] {
  return [...proxyClients(policyIndex), ...families.flatMap((family) => addressClients(policyIndex)[family])]
}

/** The connections of Cilium's Ingress and Gateway proxy have the identity `ingress`. */
function proxyClients({ cluster, semantics }: PolicyIndex): readonly SampleClient[] {
  return semantics.hasEntities && entryPointsOf(cluster).some(({ runsOn }) => runsOn === 'nodes')
    ? [{ name: 'Cilium’s ingress proxy', endpoint: { kind: 'entity', name: 'ingress' } }]
    : []
}

const addressClients = memoize((policyIndex: PolicyIndex) => ({
  ipv4: outsideClients(policyIndex, 'ipv4'),
  ipv6: outsideClients(policyIndex, 'ipv6'),
}))

const clientsByNamespace = memoize((policyIndex: PolicyIndex) =>
  groupBy(podClients(policyIndex), ({ endpoint }) => namespaceOf(endpoint)),
)

const hostClients = memoize((policyIndex: PolicyIndex) =>
  podClients(policyIndex).filter(({ endpoint }) => isOnHost(endpoint)),
)

function namespaceOf(endpoint: Endpoint | undefined): string {
  return endpoint?.kind === 'pod' ? endpoint.pod.meta.namespace : ''
}

/** Returns the port that policies see on a client's connection to a backend. A mesh can carry it on a tunnel port. */
export type WirePort = (client: Endpoint, backend: ServiceRoute['backends'][number]) => number

/** The clients that show a problem with the port: those that reach only some backends, or a few denied ones if all are denied. */
export function sampleClients(
  policyIndex: PolicyIndex,
  { protocol, backends }: ServiceRoute,
  families: readonly Family[],
  wirePort: WirePort,
): readonly SampleClient[] {
  const targets = backends.map((backend) => ({
    ...backend,
    id: classOf(policyIndex, backend.endpoint, backend.family).id,
  }))
  const distinct = [...groupBy(targets, ({ id, port, family }) => `${id} ${port} ${family}`).values()]
  const reach = ({ endpoint }: SampleClient): BackendReachability =>
    reachOf(
      distinct.flatMap((alike) => {
        const target = alike.find((one) => !isSame(endpoint, one.endpoint))
        if (target === undefined || !mayHaveFamily(policyIndex, endpoint, target.family)) return []
        const source = classOf(policyIndex, endpoint, target.family).id
        return decideConnection(policyIndex, {
          source,
          target: target.id,
          protocol,
          port: wirePort(endpoint, target),
          locality,
        })
      }),
    )
  const mayReach = (client: SampleClient): boolean => reach(client) !== 'none'
  const neighbors = clientsByNamespace(policyIndex).get(namespaceOf(backends[0]?.endpoint)) ?? []
  const others = (): readonly SampleClient[] => {
    const named = distinct.map(([{ endpoint, family }]) => namedClients(policyIndex, { endpoint, family }, protocol))
    return named.includes(undefined)
      ? findClients(policyIndex, families)
      : [
          ...named.flatMap((clients) => clients ?? []),
          ...hostClients(policyIndex),
          ...otherClients(policyIndex, families),
        ]
  }
  if (!neighbors.some(mayReach) && !others().some(mayReach)) {
    return [...neighbors.slice(0, 3), ...families.flatMap((family) => addressClients(policyIndex)[family].slice(0, 1))]
  }
  return distinct.length === 1 ? [] : findClients(policyIndex, families).filter((client) => reach(client) === 'some')
}

/** Returns the pods that the ingress rules of a backend select. It is undefined if any other pod may pass on some port. */
function namedClients(
  policyIndex: PolicyIndex,
  { endpoint, family }: { readonly endpoint: Endpoint; readonly family: Family },
  protocol: ServiceRoute['protocol'],
): readonly SampleClient[] | undefined {
  const { unmatched, matchedBy } = clientGroups(policyIndex)[family]()
  const subject = classOf(policyIndex, endpoint, family)
  const matched = matchedBy({ classes: [subject] }, 'ingress')
  // All pods of a group that no selector matches get the same decision, so one stands for the others.
  const isShutOut = [...unmatched.values()].every((group) => {
    const [peer] = group.find((pod) => !matched.has(pod))?.classes ?? []
    const table = peer && portTableOf(policyIndex, 'ingress', { subject, peer, locality })
    return (table?.protocols[protocol].decisions ?? []).every((decision) => decision === 'denied')
  })
  return isShutOut ? [...matched.keys()].map(({ client }) => client) : undefined
}

const clientGroups = memoize((policyIndex: PolicyIndex) => {
  const groupsIn = (family: Family) => {
    const clients = podClients(policyIndex).filter(({ endpoint }) => !isOnHost(endpoint))
    return groupPeers(
      [policyIndex],
      clients.map((client) => ({ client, classes: [classOf(policyIndex, client.endpoint, family)] })),
    )
  }
  return { ipv4: once(() => groupsIn('ipv4')), ipv6: once(() => groupsIn('ipv6')) }
})

const podClients = memoize((policyIndex: PolicyIndex): readonly SampleClient[] => {
  const found = new Map<string, SampleClient>()
  for (const pod of policyIndex.cluster.pods.values()) {
    if (isTerminated(pod)) continue
    const endpoint: Endpoint = { kind: 'pod', pod }
    const { kind, namespace, name } = ownerOf(policyIndex.cluster, pod)
    const label = kind === 'Pod' ? `${namespace}/${name}` : `${namespace}/${name} (${kind})`
    const key = `${label} ${classOf(policyIndex, endpoint).id}`
    if (!found.has(key)) found.set(key, { name: pod.hostNetwork ? `${label} from another node` : label, endpoint })
  }
  return [...found.values()]
})

/** Returns one address from each range that the policies distinguish, except pod and node ranges. */
function outsideClients(policyIndex: PolicyIndex, family: Family): readonly SampleClient[] {
  const { atoms } = policyIndex.atoms[family]
  return atoms.map(({ from, to }): SampleClient => {
    const [first, last] = [printIp(from), printIp(to)]
    const name = atoms.length === 1 ? 'external addresses' : first === last ? first : `${first}–${last}`
    return { name, endpoint: { kind: 'address', ip: sampleOf({ from, to }) } }
  })
}

/** Preferred sample addresses, because the first address of a range, such as 0.0.0.0, looks like a bug. */
const documented = ['203.0.113.1', '2001:db8::1']

function sampleOf({ from, to }: AddressRange): Ip {
  const sample = documented
    .flatMap((text) => parseIp(text) ?? [])
    .find((ip) => ip.family === from.family && compareIp(from, ip) <= 0 && compareIp(ip, to) <= 0)
  return sample ?? from
}

export function evaluateClient(
  policyIndex: PolicyIndex,
  client: SampleClient,
  { protocol, backends }: ServiceRoute,
  wirePort: WirePort,
): ClientReachability | undefined {
  const request = backends.filter(
    ({ endpoint, family }) => !isSame(client.endpoint, endpoint) && mayHaveFamily(policyIndex, client.endpoint, family),
  )
  const answers = request.map((backend) => {
    const at = { protocol, port: wirePort(client.endpoint, backend), family: backend.family }
    return evaluateBackend(policyIndex, client.endpoint, backend.endpoint, at)
  })
  const [first] = answers
  if (first === undefined) return undefined
  const details = answers.find(({ decision }) => decision !== 'allowed') ?? first
  return { client, reach: reachOf(answers.map(({ decision }) => decision)), ...details }
}

function isSame(client: Endpoint, backend: Endpoint): boolean {
  return client.kind === 'pod' && backend.kind === 'pod' && client.pod === backend.pod
}

function reachOf(decisions: readonly Decision[]): BackendReachability {
  const seen = new Set(decisions)
  if (seen.has('unknown')) return 'unknown'
  if (seen.size > 1) return 'some'
  return seen.has('allowed') ? 'all' : 'none'
}

type BackendAnswer = Pick<ClientReachability, 'direction' | 'reason' | 'changes'> & { readonly decision: Decision }
type At = { readonly protocol: ServiceRoute['protocol']; readonly port: number; readonly family: Family }

function evaluateBackend(
  policyIndex: PolicyIndex,
  source: Endpoint,
  target: Endpoint,
  { family, ...at }: At,
): BackendAnswer {
  const from: EndpointClass = { ...classOf(policyIndex, source, family), endpoint: source }
  const to: EndpointClass = { ...classOf(policyIndex, target, family), endpoint: target }
  const ingress = evaluateDirection(policyIndex, 'ingress', {
    ends: { subject: to, peer: from, locality },
    at,
  }).explained
  const egress = evaluateDirection(policyIndex, 'egress', { ends: { subject: from, peer: to, locality }, at }).explained
  const direction = decides(ingress.decision, egress.decision)
  const { decision, because, changes } = direction === 'ingress' ? ingress : egress
  return { direction, decision, reason: because.at(-1) ?? because[0], changes }
}

/** A denying direction decides first, then one with an unknown verdict. */
function decides(ingress: Decision, egress: Decision): Direction {
  if (ingress === 'denied' || egress === 'allowed') return 'ingress'
  return egress === 'denied' || ingress === 'allowed' ? 'egress' : 'ingress'
}
