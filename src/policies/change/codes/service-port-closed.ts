/** `service-port-closed`: a port of a Service was open to every client or to some, and a change ends that. Only a record could show who called it. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { hasPort } from '#base/port-range'
import { joinWithLimit } from '#base/text'
import { onePerWorkload } from '#diagnosis/dependencies/declared-connections'
import type { KnownServicePort } from '#flows/directory'
import { ownerOf } from '#network/policy/evaluate/pod-owner'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { matchesPort } from '#network/policy/evaluate/port-match'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import { type PeerOnPort, splitRule } from '#network/policy/rules/split-rules'
import { selectedPods } from '#objects/model/cluster-index'
import { keyOf } from '#objects/model/meta'
import { type Pod, resolvePort } from '#objects/model/pod'
import type { Service, ServicePort } from '#objects/model/service'
import { viewOf } from '#policies/assessment/namespace-view'
import type { Item } from '#policies/items/item'
import { printOwner } from '#policies/record/pod-owners'
import type { Change } from '../assess-change'
import { rolledOut } from '../changed-access'
import { changedWorkloads } from '../changed-workloads'
import { onlyIn } from '../compare-sides'
import { isolatingPolicies, portsOfOutside } from '../isolation'
import { hasOnlyEndedClients, isWithdrawnByLines } from '../kept-access'
import { riskItem } from '../risk-item'
import type { ChangeSide } from '../side'

/** Whom the ingress rules admit, from the fewest to the most. */
const audiences = ['nobody', 'listed', 'everyone'] as const
type Audience = (typeof audiences)[number]

/** `admitted` is who can still call it. `targetPorts` are those of the pods, which `policies` limit. */
export type ServicePortClosed = {
  readonly kind: 'service-port-closed'
  readonly admitted: Audience
  readonly targetPorts: readonly number[]
  readonly policies: readonly string[]
}

type Backend = { readonly pod: Pod; readonly targetPort: number; readonly audience: Audience }

export function closedPortItems(change: Change, namespace: string): readonly Item<ServicePortClosed>[] {
  const after = rolledOut(change.after.lasting)
  return [...groupBy(closedBackendsOf(change, namespace), ({ audience }) => audience)].flatMap(([admitted, same]) => {
    const names = [...new Set(same.map(({ name }) => name))].sort()
    const policies = same.flatMap(({ pod }) => isolatingPolicies(after, { kind: 'pod', pod }, 'ingress'))
    const clients = admitted === 'nobody' ? 'no client' : 'only the clients that its rules list'
    return riskItem<ServicePortClosed>(viewOf(change.after.lasting, namespace), {
      kind: 'unseen',
      meaning: `ports of Services for ${admitted}`,
      extent: names,
      title: `Service ${joinWithLimit(names, 6)} now admits ${clients}`,
      situation: {
        kind: 'service-port-closed',
        admitted,
        targetPorts: [...new Set(same.map(({ targetPort }) => targetPort))],
        policies: [...new Set(policies.map(({ source }) => printRef(source.object)))],
      },
    })
  })
}

/** Returns a test for the ingress rules of the base whose loss these items report, or have reported until someone accepted it. */
export function closedPortTest(change: Change, namespace: string): (part: PeerOnPort) => boolean {
  const before = rolledOut(change.before.lasting)
  const closed = closedBackendsOf(change, namespace)
  return ({ policy, port }) =>
    policy.direction === 'ingress' &&
    closed.some(
      ({ pod, targetPort }) =>
        before.semantics.matchSubject(policy.subject, classOf(before, { kind: 'pod', pod })) &&
        (port?.kind !== 'range' || hasPort(port.range, targetPort)),
    )
}

function closedBackendsOf(change: Change, namespace: string): readonly (Backend & { readonly name: string })[] {
  const [before, after] = [rolledOut(change.before.lasting), rolledOut(change.after.lasting)]
  const uninstalled = onlyIn(change.states.uninstalled.services, change.head.deployed?.services ?? [], keyOf).map(keyOf)
  const services = [...after.cluster.services.values()].filter(
    ({ meta }) => meta.namespace === namespace && !uninstalled.includes(keyOf(meta)),
  )
  // A new workload can be the successor of a removed client, and then still needs the port.
  const addsWorkloads = changedWorkloads(change).added.length > 0
  const isEnded = (part: PeerOnPort): boolean =>
    (!addsWorkloads && hasOnlyEndedClients(change, part)) || isWithdrawnByLines(change, part)
  return services.flatMap((service) =>
    service.ports.flatMap((port) => {
      const next = widestBackend(after, service, port, { retired: change.states.retired })
      const isNew = !before.cluster.services.has(keyOf(service.meta))
      // A new Service is only a guess at the successor of a removed one, and can have other clients.
      if (next === undefined || (isNew && next.audience !== 'nobody')) return []
      const old = formerPortsOf(before, change.head, service, port).flatMap(
        (one) => widestBackend(before, ...one, { isEnded }) ?? [],
      )
      return old.some((one) => rankOf(next) < rankOf(one))
        ? { ...next, name: `${keyOf(service.meta)}:${port.port}` }
        : []
    }),
  )
}

/** Returns the same port before the change. For a new one, it returns those that its Service or its namespace loses. */
function formerPortsOf(
  { cluster: before }: PolicyIndex,
  { deployed }: ChangeSide,
  service: Service,
  port: ServicePort,
): readonly (readonly [Service, ServicePort])[] {
  const isLike = (wanted: ServicePort) => (one: Pick<KnownServicePort, 'port' | 'protocol'>) =>
    one.port === wanted.port && one.protocol === wanted.protocol
  const former = before.services.get(keyOf(service.meta))
  const same = former?.ports.find(isLike(port))
  if (former !== undefined && same !== undefined) return [[former, same]]
  const ofNamespace = [...before.services.values()].filter(({ meta }) => meta.namespace === service.meta.namespace)
  return (former === undefined ? ofNamespace : [former]).flatMap((old) => {
    const kept = deployed?.services.find((one) => keyOf(one) === keyOf(old.meta))?.ports ?? []
    return old.ports.filter((one) => !kept.some(isLike(one))).map((one) => [old, one] as const)
  })
}

const rankOf = ({ audience }: Backend): number => audiences.indexOf(audience)

/** True for a part of a rule whose clients end with the change, or whose lines it withdraws. */
type EndedPart = (part: PeerOnPort) => boolean

/** The pods of a `retired` workload end with the change, so nobody needs to call them. */
function widestBackend(
  index: PolicyIndex,
  service: Service,
  port: ServicePort,
  { retired, isEnded = () => false }: { readonly retired?: ReadonlySet<string>; readonly isEnded?: EndedPart },
): Backend | undefined {
  const backends = onePerWorkload(index.cluster, selectedPods(index.cluster, service)).flatMap((pod) => {
    const targetPort = resolvePort(pod, port.targetPort)
    if (targetPort === undefined || retired?.has(printOwner(ownerOf(index.cluster, pod)))) return []
    return { pod, targetPort, audience: audienceOf(index, pod, { protocol: port.protocol, port: targetPort }, isEnded) }
  })
  return backends.sort((a, b) => rankOf(b) - rankOf(a))[0]
}

/** Any rule for the port lists a client, because the input can lack its pods. */
function audienceOf(
  index: PolicyIndex,
  pod: Pod,
  at: Pick<ServicePort, 'protocol' | 'port'>,
  isEnded: EndedPart,
): Audience {
  const endpoint = { kind: 'pod', pod } as const
  if (isolatingPolicies(index, endpoint, 'ingress').length === 0) return 'everyone'
  const ranges = portsOfOutside(index, endpoint, 'ingress').get(at.protocol) ?? []
  if (ranges.some((range) => hasPort(range, at.port))) return 'everyone'
  const subject = classOf(index, endpoint)
  const names = index.semantics.portNames?.('ingress', subject) ?? subject.ports
  const hasRule = policiesSelecting(index, 'ingress', subject).rules.some(
    ({ policy, rule }) =>
      rule.action !== 'deny' &&
      splitRule({ policy, rule }).some(
        (part) => (part.port === undefined || matchesPort(part.port, at, names)) && !isEnded(part),
      ),
  )
  return hasRule ? 'listed' : 'nobody'
}
