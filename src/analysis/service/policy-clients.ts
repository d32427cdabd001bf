/** Who may reach the backends of a Service under the policies of the input: pods by workload, and addresses outside. */

import type { ServiceRoute } from '#analysis/policy/matrix/service-rows'
import { groupBy } from '#base/group-by'
import { compareIp, type Family, type Ip, parseIp, printIp } from '#base/ip'
import type { AddressRange } from '#policy/evaluate/address-atoms'
import { decide } from '#policy/evaluate/decide'
import type { Party, PartyClass } from '#policy/evaluate/endpoint'
import { familiesOf, hasEnded } from '#policy/evaluate/endpoint-facts'
import { judgeDirection } from '#policy/evaluate/evaluate-direction'
import { ownerOf } from '#policy/evaluate/pod-owner'
import { classOf, type PolicyWorld } from '#policy/evaluate/prepare-policies'
import type { Decision, PolicyReason } from '#policy/evaluate/result'
import type { Direction } from '#policy/rules/policy-rule'
import { memoize } from './cluster-index'

/** `name` is the workload, or the range of addresses. */
export type Client = { readonly name: string; readonly party: Party }

export type Reach = 'all' | 'some' | 'none' | 'unknown'

/** The first reason of the side that decides; for a client that reaches all, of the side that lets it in. */
export type ClientAnswer = {
  readonly client: Client
  readonly reach: Reach
  readonly direction: Direction
  readonly reason: PolicyReason
  readonly changes: readonly string[]
}

/** A node can always reach its own pods. That exception depends on placement, so clients are evaluated from another node. */
const nearness = 'apart'

/** One client for each workload and set of labels; pods that have ended are none. */
export function findClients(world: PolicyWorld, families: readonly Family[]): readonly Client[] {
  return [...podClients(world), ...families.flatMap((family) => addressClients(world)[family])]
}

const addressClients = memoize((world: PolicyWorld) => ({
  ipv4: outsideClients(world, 'ipv4'),
  ipv6: outsideClients(world, 'ipv6'),
}))

const clientsByNamespace = memoize((world: PolicyWorld) =>
  groupBy(podClients(world), ({ party }) => namespaceOf(party)),
)

function namespaceOf(party: Party | undefined): string {
  return party?.kind === 'pod' ? party.pod.meta.namespace : ''
}

/** The clients that show a problem with the port: those that reach only some backends, or a few denied ones if all are denied. */
export function sampleClients(
  world: PolicyWorld,
  { protocol, backends }: ServiceRoute,
  families: readonly Family[],
): readonly Client[] {
  const targets = backends.map((backend) => ({ ...backend, id: classOf(world, backend.party, backend.family).id }))
  const distinct = [...groupBy(targets, ({ id, port, family }) => `${id} ${port} ${family}`).values()]
  const reach = ({ party }: Client): Reach =>
    reachOf(
      distinct.flatMap((alike) => {
        const target = alike.find((one) => !isSame(party, one.party))
        if (target === undefined || !hasFamily(world, party, target.family)) return []
        const source = classOf(world, party, target.family).id
        return decide(world, {
          source,
          target: target.id,
          protocol,
          port: target.port,
          nearness,
        })
      }),
    )
  const mayReach = (client: Client): boolean => reach(client) !== 'none'
  const neighbors = clientsByNamespace(world).get(namespaceOf(backends[0]?.party)) ?? []
  if (!neighbors.some(mayReach) && !findClients(world, families).some(mayReach)) {
    return [...neighbors.slice(0, 3), ...families.flatMap((family) => addressClients(world)[family].slice(0, 1))]
  }
  return distinct.length === 1 ? [] : findClients(world, families).filter((client) => reach(client) === 'some')
}

const podClients = memoize((world: PolicyWorld): readonly Client[] => {
  const found = new Map<string, Client>()
  for (const pod of world.cluster.pods.values()) {
    if (hasEnded(pod)) continue
    const party: Party = { kind: 'pod', pod }
    const { kind, namespace, name } = ownerOf(world.cluster, pod)
    const label = kind === 'Pod' ? `${namespace}/${name}` : `${namespace}/${name} (${kind})`
    const key = `${label} ${classOf(world, party).id}`
    if (!found.has(key)) found.set(key, { name: pod.hostNetwork ? `${label} from another node` : label, party })
  }
  return [...found.values()]
})

/** One address of each range that policies tell apart; ranges of pods and nodes are told with these. */
function outsideClients(world: PolicyWorld, family: Family): readonly Client[] {
  const { atoms } = world.atoms[family]
  return atoms.map(({ from, to }): Client => {
    const [first, last] = [printIp(from), printIp(to)]
    const name = atoms.length === 1 ? 'external addresses' : first === last ? first : `${first}–${last}`
    return { name, party: { kind: 'address', ip: sampleOf({ from, to }) } }
  })
}

/** An address of documentation where it lies in the range: the first of a range looks like a slip. */
const documented = ['203.0.113.1', '2001:db8::1']

function sampleOf({ from, to }: AddressRange): Ip {
  const sample = documented
    .flatMap((text) => parseIp(text) ?? [])
    .find((ip) => ip.family === from.family && compareIp(from, ip) <= 0 && compareIp(ip, to) <= 0)
  return sample ?? from
}

export function askClient(
  world: PolicyWorld,
  client: Client,
  { protocol, backends }: ServiceRoute,
): ClientAnswer | undefined {
  const asked = backends.filter(
    ({ party, family }) => !isSame(client.party, party) && hasFamily(world, client.party, family),
  )
  const answers = asked.map(({ party, port, family }) =>
    askBackend(world, client.party, party, { protocol, port, family }),
  )
  const [first] = answers
  if (first === undefined) return undefined
  const told = answers.find(({ decision }) => decision !== 'allowed') ?? first
  return { client, reach: reachOf(answers.map(({ decision }) => decision)), ...told }
}

/** A client without any address may get one of either family. */
function hasFamily({ cluster }: PolicyWorld, client: Party, family: Family): boolean {
  const families = familiesOf(cluster, client)
  return families.length === 0 || families.includes(family)
}

function isSame(client: Party, backend: Party): boolean {
  return client.kind === 'pod' && backend.kind === 'pod' && client.pod === backend.pod
}

function reachOf(decisions: readonly Decision[]): Reach {
  const seen = new Set(decisions)
  if (seen.has('unknown')) return 'unknown'
  if (seen.size > 1) return 'some'
  return seen.has('allowed') ? 'all' : 'none'
}

type BackendAnswer = Pick<ClientAnswer, 'direction' | 'reason' | 'changes'> & { readonly decision: Decision }
type At = { readonly protocol: ServiceRoute['protocol']; readonly port: number; readonly family: Family }

function askBackend(world: PolicyWorld, source: Party, target: Party, { family, ...at }: At): BackendAnswer {
  const from: PartyClass = { ...classOf(world, source, family), party: source }
  const to: PartyClass = { ...classOf(world, target, family), party: target }
  const ingress = judgeDirection(world, 'ingress', { ends: { subject: to, peer: from, nearness }, at }).judgement
  const egress = judgeDirection(world, 'egress', { ends: { subject: from, peer: to, nearness }, at }).judgement
  const direction = decides(ingress.decision, egress.decision)
  const { decision, because, changes } = direction === 'ingress' ? ingress : egress
  return { direction, decision, reason: because.at(-1) ?? because[0], changes }
}

/** What one side denies is denied, and then what one side leaves open is open. */
function decides(ingress: Decision, egress: Decision): Direction {
  if (ingress === 'denied' || egress === 'allowed') return 'ingress'
  return egress === 'denied' || ingress === 'allowed' ? 'egress' : 'ingress'
}
