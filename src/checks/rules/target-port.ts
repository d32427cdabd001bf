/** Declaring a container port is optional, so other evidence decides whether an undeclared targetPort is a fault. */

import { selectedPods } from '#analysis/service/cluster-index'
import { podSetsByNamespace } from '#dependencies/pod-sets'
import { resolutionsTo } from '#dependencies/resolve-dependency'
import { keyOf, labelsMatchSelector } from '#model/meta'
import type { ContainerPort } from '#model/pod'
import { isHeadless, type Service } from '#model/service'
import type { Proof } from '../fault'
import type { Scope } from '../scope'
import { configuredNumbers } from '../service-targets'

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
  if (base?.cluster.services.get(keyOf(service.meta))?.ports.some((one) => one.port === port.port) === true)
    return 'certain'
  // Clients of a headless Service connect directly to a pod, so its port is often a placeholder that nothing uses.
  if (isHeadless(service) && !isUsed) return 'possible'
  const undeclared = new Set(service.ports.map(({ targetPort }) => targetPort).filter((one) => !isDeclared(one)))
  // One undeclared port suggests a mistake. Several suggest that the author does not declare ports.
  if (undeclared.size > 1) return 'possible'
  const hasNamesake = port.name !== '' && isDeclared(port.name)
  const isServed = ({ containerPort, name }: ContainerPort): boolean =>
    service.ports.some(({ targetPort }) => targetPort === containerPort || targetPort === name)
  // A wrong number leaves the intended container port without a Service port. Otherwise, this is an extra port.
  const isExtra = !hasNamesake && service.type === 'ClusterIP' && service.ports.length > 1 && declared.every(isServed)
  if (isExtra && !isUsed) return 'possible'
  const isOnlyPort =
    service.ports.length === 1 && declared.every((one) => one.containerPort === declared[0]?.containerPort)
  // Templates often declare a port that the program does not use, so only a probe shows that the declaration is right.
  return (hasNamesake || isOnlyPort) && probed.some(isDeclared) ? 'certain' : 'likely'
}
