/** Declaring a container port is optional, so other evidence decides whether an undeclared targetPort is a fault. */

import { routesByService } from '#analysis/service/check-routes'
import { selectedPods } from '#analysis/service/cluster-index'
import type { Severity } from '#base/finding'
import type { Context } from '#context/context'
import { keyOf, labelsMatchSelector } from '#model/meta'
import { platformObjectsOf } from '#model/platform-object'
import type { ContainerPort } from '#model/pod'
import { isHeadless, type Service } from '#model/service'
import { dependenciesOf } from './dependencies'
import { configuredNumbers } from './listen-ports'
import { monitoredBy } from './monitors'

/** `old` is the Service in the base of a comparison. */
export function targetPortSeverity(context: Context, service: Service, path: string, old?: Service): Severity {
  const { cluster } = context
  const port = service.ports.find((_port, index) => path === `spec.ports[${index}].targetPort`)
  if (port === undefined) return 'warning'
  const declared = selectedPods(cluster, service).flatMap(({ containers }) => containers.flatMap(({ ports }) => ports))
  const isDeclared = (target: number | string): boolean =>
    declared.some(({ containerPort, name }) => containerPort === target || name === target)
  if (isDeclared(port.targetPort)) {
    const otherProtocol = declared.some(
      (one) => one.containerPort === port.targetPort && one.protocol !== port.protocol,
    )
    const hasTwin = service.ports.some((one) => one !== port && one.targetPort === port.targetPort)
    return otherProtocol && !hasTwin ? 'error' : 'warning'
  }
  const workloads = [...cluster.workloads.values()].filter(
    ({ meta, template }) =>
      meta.namespace === service.meta.namespace && labelsMatchSelector(service.selector ?? {}, template.labels),
  )
  const probed = workloads.flatMap(({ settings }) => settings?.probes ?? []).map((probe) => probe.port)
  const mentioned = [...probed, ...workloads.flatMap((one) => configuredNumbers(cluster, one))]
  if (mentioned.includes(port.targetPort)) return 'info'
  if (old?.ports.some((one) => one.port === port.port) === true) return 'error'
  // Clients of a headless Service connect directly to a pod, so its port is often a placeholder that nothing uses.
  if (isHeadless(service) && !hasPortUsers(context, service, port.port)) return 'info'
  const undeclared = new Set(service.ports.map(({ targetPort }) => targetPort).filter((one) => !isDeclared(one)))
  // One undeclared port suggests a mistake. Several suggest that the author does not declare ports.
  if (undeclared.size > 1) return 'info'
  const hasNamesake = port.name !== '' && isDeclared(port.name)
  const isServed = ({ containerPort, name }: ContainerPort): boolean =>
    service.ports.some(({ targetPort }) => targetPort === containerPort || targetPort === name)
  // A wrong number leaves the intended container port without a Service port. Otherwise, this is an extra port.
  const isExtra = !hasNamesake && service.type === 'ClusterIP' && service.ports.length > 2 && declared.every(isServed)
  if (isExtra && !hasPortUsers(context, service, port.port)) return 'info'
  const isOnlyPort =
    service.ports.length === 1 && declared.every((one) => one.containerPort === declared[0]?.containerPort)
  // Templates often declare a port that the program does not use, so only a probe shows that the declaration is right.
  return (hasNamesake || isOnlyPort) && probed.some(isDeclared) ? 'error' : 'warning'
}

/** Whether a route, an address, a webhook or a monitor in the input can use the port. */
function hasPortUsers(context: Context, service: Service, port: number): boolean {
  const { cluster } = context
  const key = keyOf(service.meta)
  return (
    routesByService(cluster).has(key) ||
    dependenciesOf(context).some((one) => keyOf(one) === key && one.port === port) ||
    platformObjectsOf(cluster, 'api-extension').some(({ calls }) =>
      calls.some((one) => keyOf(one) === key && one.port === port),
    ) ||
    platformObjectsOf(cluster, 'monitor').some((monitor) => monitoredBy(cluster, monitor).includes(service))
  )
}
