/** Declaring a container port is optional, so other evidence decides whether an undeclared targetPort is a fault. */

import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { podSetsByNamespace } from '#diagnosis/dependencies/pod-sets'
import { resolutionsTo } from '#diagnosis/dependencies/resolve-dependency'
import type { Cluster } from '#objects/model/cluster'
import { selectedPods, servicesByNamespace } from '#objects/model/cluster-index'
import { keyOf, labelsMatchSelector } from '#objects/model/meta'
import { type ContainerPort, isFromManifest } from '#objects/model/pod'
import { matchesSelector } from '#objects/model/selector'
import { isHeadless, type Service, type ServicePort } from '#objects/model/service'
import type { Proof } from '../fault'
import type { Scope } from '../scope'
import { configuredNumbers } from '../service-targets'

/** Names the port that was probably meant. Undefined if only a running pod can tell. */
export function targetPortHint(
  { context: { cluster }, base }: Scope,
  service: Service,
  port: ServicePort,
): string | undefined {
  const pods = selectedPods(cluster, service)
  const old = base?.cluster.services
    .get(keyOf(service.meta))
    ?.ports.find((one) => one.port === port.port && one.protocol === port.protocol)
  const isTarget = (one: ContainerPort): boolean =>
    one.containerPort === port.targetPort && one.protocol === port.protocol
  const otherwise = `or declare containerPort ${port.targetPort} if the program listens on it`
  if (old !== undefined && old.targetPort !== port.targetPort)
    return `restore targetPort ${old.targetPort}, ${otherwise}`
  // Another targetPort would break the pods that have this one.
  if (pods.some(({ containers }) => containers.some(({ ports }) => ports.some(isTarget)))) return undefined
  const unserved = unservedPorts(cluster, service).filter(({ protocol }) => protocol === port.protocol)
  const [only, ...others] = new Set(unserved.map(({ containerPort }) => containerPort))
  return only !== undefined && others.length === 0 && pods.every(isFromManifest)
    ? `set targetPort to ${only}, ${otherwise}`
    : undefined
}

/** The container ports of a Service's pods that no Service targets. */
export function unservedPorts(cluster: Cluster, service: Service): readonly ContainerPort[] {
  const services = servicesByNamespace(cluster).get(service.meta.namespace) ?? []
  const [pod] = selectedPods(cluster, service)
  const targets = services
    .filter(({ selector }) => selector && pod && labelsMatchSelector(selector, pod.meta.labels))
    .flatMap(({ ports }) => ports.map(({ targetPort }) => targetPort))
  return selectedPods(cluster, service)
    .flatMap(({ containers }) => containers.flatMap(({ ports }) => ports))
    .filter(({ containerPort, name }) => !targets.some((one) => one === containerPort || one === name))
}

/** Whether the policies of the pods agree with their declaration: they list a port that no Service targets, and not this one. */
function isPolicyForOtherPort(cluster: Cluster, service: Service, { targetPort }: ServicePort): boolean {
  const pods = selectedPods(cluster, service)
  const rules = [...cluster.networkPolicies.values()]
    .filter(
      ({ meta, podSelector }) =>
        meta.namespace === service.meta.namespace && pods.some((pod) => matchesSelector(podSelector, pod.meta.labels)),
    )
    .flatMap(({ ingress }) => ingress)
  const listed = rules.flatMap(({ ports }) => ports.map(({ port }) => port))
  const isOpen = rules.some(
    ({ ports }) =>
      ports.length === 0 ||
      ports.some(({ port, endPort }) => port === undefined || port === targetPort || endPort !== undefined),
  )
  return (
    !isOpen &&
    !isHeadless(service) &&
    unservedPorts(cluster, service).some(
      ({ containerPort, name }) => listed.includes(containerPort) || listed.includes(name),
    )
  )
}

export function targetPortProof({ context, base }: Scope, service: Service, path: string | undefined): Proof {
  const { cluster } = context
  const port = service.ports.find((_port, index) => path === `spec.ports[${index}].targetPort`)
  if (port === undefined) return 'likely'
  // The controller of a Gateway opens the ports of its listeners in pods that declare none of them.
  if (Object.keys(service.selector ?? {}).some((key) => key.endsWith('gateway-name'))) return 'possible'
  const declared = selectedPods(cluster, service).flatMap(({ containers }) => containers.flatMap(({ ports }) => ports))
  const isDeclared = (target: number | string): boolean =>
    declared.some(({ containerPort, name }) => containerPort === target || name === target)
  if (isDeclared(port.targetPort)) {
    const otherProtocol = declared.some(
      (one) => one.containerPort === port.targetPort && one.protocol !== port.protocol,
    )
    const hasTwin = service.ports.some((one) => one !== port && one.targetPort === port.targetPort)
    // TCP is the default protocol of a container port, so authors leave it out for the UDP ports of a server with several.
    const isDefaulted = port.protocol !== 'TCP' && service.ports.length > 1
    if (isDefaulted && base?.cluster.services.has(keyOf(service.meta)) !== true) return 'possible'
    return otherProtocol && !hasTwin ? 'certain' : 'likely'
  }
  const workloads = (podSetsByNamespace(cluster).get(service.meta.namespace) ?? []).filter(({ template }) =>
    labelsMatchSelector(service.selector ?? {}, template.labels),
  )
  const isUsed = resolutionsTo(context, service.meta).some(
    ({ dependency: { client, port: own } }) =>
      client.kind === 'proxy' || client.kind === 'scraper' || own === port.port,
  )
  const probed = workloads.flatMap(({ settings }) => settings?.probes ?? []).map((probe) => probe.port)
  const mentioned = [...probed, ...workloads.flatMap((one) => configuredNumbers(cluster, one))]
  if (mentioned.includes(port.targetPort)) return 'possible'
  // A declaration alone does not change the port that a program listens on.
  const former = base?.cluster.services.get(keyOf(service.meta))?.ports.find((one) => one.port === port.port)
  if (former !== undefined && former.targetPort !== port.targetPort) return 'certain'
  if (former !== undefined && !probed.some(isDeclared)) return 'likely'
  const { policies } = preparedPoliciesOf(context).base
  const hasOtherPolicies = policies.some(({ source }) => source.object.kind !== 'NetworkPolicy')
  if (isPolicyForOtherPort(cluster, service, port) && !hasOtherPolicies) return 'certain'
  // Clients of a headless Service connect directly to a pod, so its port is often a placeholder that nothing uses.
  if (isHeadless(service) && !isUsed) return 'possible'
  const undeclared = new Set(service.ports.map(({ targetPort }) => targetPort).filter((one) => !isDeclared(one)))
  // One undeclared port suggests a mistake. Several suggest that the author does not declare ports.
  if (undeclared.size > 1) return 'possible'
  const hasNamesake = port.name !== '' && isDeclared(port.name)
  // A wrong number leaves the intended container port without a Service port. Otherwise, this is an extra port.
  const isExtra =
    !hasNamesake &&
    service.type === 'ClusterIP' &&
    service.ports.length > 1 &&
    unservedPorts(cluster, service).length === 0
  if (isExtra && !isUsed) return 'possible'
  const isOnlyPort =
    service.ports.length === 1 && declared.every((one) => one.containerPort === declared[0]?.containerPort)
  // Templates often declare a port that the program does not use, so only a probe shows that the declaration is right.
  return (hasNamesake || isOnlyPort) && probed.some(isDeclared) ? 'certain' : 'likely'
}
