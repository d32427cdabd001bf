/** Compares the names in a pattern with the cluster, so that a typing mistake does not become a pattern that matches nothing. */

import { didYouMean } from '#base/closest-name'
import { isGlob, matchesGlob } from '#base/glob'
import { printIp } from '#base/ip'
import { podNameHint } from '#base/pod-name-hint'
import { hasPort } from '#base/port-range'
import { joinWithLimit } from '#base/text'
import { FlagError } from '#diagnosis/context/query-error'
import type { KnownService } from '#flows/directory'
import { dnsPort } from '#flows/identify-peer'
import { backendPortNumbers, backendsOf } from '#flows/service-backends'
import { isPods, type Pattern, type PodsEnd, podEndsOf, printEnd, printPattern } from '#policies/patterns/pattern'
import { labelSetsOf, namesOwner, ownersOfEnd } from '#policies/patterns/pattern-scope'
import { ownerOfPod, type PodOwner } from '#policies/record/pod-owners'
import { anyValue } from '#policies/record/required-labels'
import type { PodInventory } from '#policies/record/select-pods'
import type { Population } from './population'
import { isSingleAddress } from './population'

type Known = Pick<Population, 'inventory' | 'namespaces' | 'namedNamespaces' | 'isPartial'>

/**
 * Throws if the pattern names something that the cluster lacks.
 * `source` is the flag or the command that has the pattern.
 */
export function rejectUnknownNames(known: Known, pattern: Pattern, source: string): void {
  const problem =
    podEndsOf(pattern)
      .map((end) => problemOfEnd(known, end))
      .find((one) => one !== undefined) ?? problemOfServer(known.inventory, pattern)
  if (problem !== undefined)
    throw new FlagError(`${source} '${printPattern(pattern)}': ${problem}`, problem, 'usage.not-found')
}

/** Returns why a guarantee would hold only because it names nothing. */
export function problemOfGuarantee(known: Known, pattern: Pattern): string | undefined {
  const ends = podEndsOf(pattern)
  const hasNamespace = (end: PodsEnd): boolean =>
    [...known.namespaces, ...known.namedNamespaces].some((name) => matchesGlob(end.namespace, name))
  if (!ends.some(hasNamespace)) return `no namespace matches ${ends.map(({ namespace }) => namespace).join(' or ')}`
  const ofLabels = ends.flatMap((end) => (end.kind === 'labels' && problemOfEnd(known, end)) || [])
  return ofLabels[0] ?? problemOfServer(known.inventory, pattern)
}

/** Returns the mistake of a pattern that has the name, the address or the port of a Service in place of its pods. */
export function problemOfServer(inventory: PodInventory, pattern: Pattern): string | undefined {
  const { server } = pattern
  if (isPods(server)) return problemOfPorts(inventory, pattern)
  const isNamed = ({ name, namespace, addresses }: KnownService): boolean =>
    server.kind === 'name'
      ? server.name === `${name}.${namespace}` ||
        `.${server.name}`.includes(`.${name}.${namespace}.svc.`) ||
        isReplicaName(server.name, `${name}.${namespace}`)
      : server.kind === 'range' && isSingleAddress(server.prefix) && addresses.includes(printIp(server.prefix.ip))
  // Some plugins evaluate the address of cluster DNS, and that of a Service without pods.
  const service = inventory.index.services.find(
    (one) =>
      one.deletedAt === null &&
      isNamed(one) &&
      (server.kind === 'name' || (one.selector !== null && !one.ports.some(({ port }) => port === dnsPort))),
  )
  if (service === undefined) return undefined
  const backends = backendsOfService(inventory, service.namespace, service.name).map(titleOf)
  const advice = backends.length > 0 ? joinWithLimit(backends, 3) : 'the workload or the address behind it'
  return `${printEnd(server)} is the Service ${service.namespace}/${service.name}, and policies see its backends; write ${advice}`
}

/** True for a name such as `db-0.db.shop`, which a headless Service gives to a pod of a StatefulSet. */
function isReplicaName(host: string, service: string): boolean {
  return host.replace(/^[^.]+-\d+\./, '') === service
}

export function problemOfEnd(known: Known, end: PodsEnd): string | undefined {
  const { inventory, namespaces, isPartial } = known
  const { namespace } = end
  const lacks = isPartial ? 'the input has no' : 'there is no'
  const all = [...inventory.byKey.values()].filter((owner) => matchesGlob(namespace, owner.namespace))
  if (!isGlob(namespace) && !namespaces.has(namespace) && !known.namedNamespaces.has(namespace) && all.length === 0)
    return `${lacks} namespace ${namespace}${suggest(namespace, [...namespaces])}`
  const found = ownersOfEnd(inventory, end)
  if (end.kind === 'labels') return found.length > 0 ? undefined : problemOfLabels(end.labels, all)
  const present = found.filter(({ running }) => running.size > 0)
  if (present.length > 1 && !isGlob(namespace))
    return `${printEnd(end)} names several workloads; write ${present.map(({ key }) => key.toLowerCase()).join(' or ')}`
  if (found.length > 0) return undefined
  if (all.some((owner) => namesOwner(end, owner)))
    return `${printEnd(end)} uses the host network, so policies see it as its node; write nodes`
  const backends = backendsOfService(inventory, namespace, end.name)
  if (backends.length > 0)
    return `${namespace}/${end.name} is a Service, and policies select pods; write ${joinWithLimit(backends.map(titleOf), 3)}`
  const elsewhere = [...inventory.byKey.values()].filter(({ name }) => name === end.name)
  const hint =
    podNameHint(`${namespace}/${end.name}`, all.map(titleOf)) ??
    didYouMean(`${namespace}/${end.name}`, all.map(titleOf)) ??
    (elsewhere.length > 0 ? `; did you mean ${elsewhere[0]?.key.toLowerCase()}?` : listed(all.map(titleOf)))
  return `${lacks} workload ${printEnd(end)}${hint}`
}

/**
 * Returns a message for a label that is probably mistyped.
 * Labels that no pod has can be meant for future pods, unless a pod has nearly the same.
 */
function problemOfLabels(wanted: Readonly<Record<string, string>>, owners: readonly PodOwner[]): string | undefined {
  const present = owners.flatMap(labelSetsOf).flatMap((labels) => Object.entries(labels))
  for (const [key, value] of Object.entries(wanted)) {
    const label = `${key}=${value}`
    const known = new Set(present.map(([ownKey, ownValue]) => `${ownKey}=${value === anyValue ? anyValue : ownValue}`))
    const withPrefix = [...known].find((one) => one.endsWith(`/${label}`))
    const hint = withPrefix === undefined ? didYouMean(label, known) : `; did you mean ${withPrefix}?`
    if (!known.has(label) && hint !== undefined) return `no pod has the label ${label}${hint}`
  }
  return undefined
}

/**
 * Returns a message if the pattern has the port of a Service instead of its target port.
 * Policies apply after a Service has translated the port, so the port of the Service would match no packet.
 */
function problemOfPorts(inventory: PodInventory, { server, ports }: Pattern): string | undefined {
  if (!isPods(server) || server.kind !== 'workload' || ports === undefined || ports.ranges === 'any') return undefined
  const { ranges, protocol = 'TCP' } = ports
  const owners = ownersOfEnd(inventory, server)
  const mappings = inventory.index.services
    .filter(({ namespace, deletedAt }) => namespace === server.namespace && deletedAt === null)
    .flatMap(({ namespace, name, selector, ports: own }) =>
      backendsOf(inventory.index, namespace, selector ?? {})
        .filter((pod) => selector !== null && owners.includes(ownerOfPod(inventory, pod)))
        .flatMap((pod) =>
          own
            .filter((one) => one.protocol === protocol)
            .map(({ port, targetPort }) => ({
              service: `${namespace}/${name}`,
              port,
              targets: backendPortNumbers(pod, protocol, targetPort),
              declared: (pod.ports ?? []).map((one) => one.port),
            })),
        ),
    )
  const served = new Set(mappings.flatMap(({ targets, declared }) => [...targets, ...declared]))
  const isNamed = (port: number): boolean => ranges.some((range) => hasPort(range, port))
  const wrong = mappings.find(
    ({ port, targets }) => isNamed(port) && !served.has(port) && targets.length > 0 && !targets.some(isNamed),
  )
  return (
    wrong &&
    `${wrong.port} is a port of the Service ${wrong.service}, and policies see the port of its pods; write ${wrong.targets[0]}`
  )
}

function backendsOfService(inventory: PodInventory, namespace: string, name: string): readonly PodOwner[] {
  const [{ selector = null } = {}] = inventory.index.servicesByName.get(`${namespace}/${name}`) ?? []
  const pods = selector === null ? [] : backendsOf(inventory.index, namespace, selector)
  return [...new Set(pods.map((pod) => ownerOfPod(inventory, pod)))]
}

function titleOf({ namespace, name }: PodOwner): string {
  return `${namespace}/${name}`
}

function suggest(typed: string, names: readonly string[]): string {
  return didYouMean(typed, names) ?? listed(names)
}

function listed(names: readonly string[]): string {
  return names.length === 0 ? '' : `; there are ${joinWithLimit(names.toSorted(), 8)}`
}
