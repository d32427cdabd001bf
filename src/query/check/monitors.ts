/** Checks the selectors and ports of ServiceMonitors and PodMonitors. Prometheus ignores one that matches nothing. */

import { podsByNamespace, selectedPods, servicesByNamespace } from '#analysis/service/cluster-index'
import { type Finding, printRef } from '#base/finding'
import { joinWithLimit } from '#base/text'
import type { Cluster } from '#model/cluster'
import { type Meta, refOf } from '#model/meta'
import { type MonitorEndpoint, type PlatformObjectOf, platformObjectsOf } from '#model/platform-object'
import { describePod, namedPorts, type Pod } from '#model/pod'
import { matchesSelector } from '#model/selector'
import type { Service } from '#model/service'
import { queryFinding } from './findings'
import { mayBeInjected } from './injected-ports'
import { mayBeDeployedTo } from './intended-service'
import { isTypoOf } from './is-typo-of'

type Monitor = PlatformObjectOf<'monitor'>
type Target = Service | Pod

export function monitorFindings(cluster: Cluster): readonly Finding[] {
  return platformObjectsOf(cluster, 'monitor').flatMap((monitor) => {
    const targets = monitoredBy(cluster, monitor)
    if (targets.length === 0) return selectsNothing(cluster, monitor)
    const { meta, endpoints } = monitor
    const broken = endpoints.filter((endpoint) => !targets.some((target) => hasPort(cluster, target, endpoint)))
    const names = [...new Set(targets.flatMap(portNames))]
    return broken.map(({ path, port, targetPort }): Finding => {
      const finding = queryFinding('check.monitor-port-missing', {
        object: refOf(meta),
        origin: meta.origin,
        path,
        message: `${port === undefined ? `targetPort ${targetPort}` : `port ${port}`} is not scraped, because it is not a port of ${joinWithLimit([...new Set(targets.map(describe))], 3)} (named ports: ${joinWithLimit(names) || 'none'})`,
        hint: `set port to the name of a ${monitor.selects === 'Pod' ? 'container' : 'Service'} port`,
      })
      // A monitor can list a port that only some configurations have.
      return broken.length < endpoints.length ? { ...finding, severity: 'warning' } : finding
    })
  })
}

export function monitoredBy(cluster: Cluster, monitor: Monitor): readonly Target[] {
  return candidates(cluster, monitor).filter(({ meta }) => matchesSelector(monitor.selector, meta.labels))
}

function candidates(
  cluster: Cluster,
  { selects, namespaces }: Pick<Monitor, 'selects' | 'namespaces'>,
): readonly Target[] {
  const index: ReadonlyMap<string, readonly Target[]> = (selects === 'Pod' ? podsByNamespace : servicesByNamespace)(
    cluster,
  )
  return (namespaces ?? [...index.keys()]).flatMap((namespace) => index.get(namespace) ?? [])
}

function describe(target: Target): string {
  return 'containers' in target ? describePod(target) : printRef(refOf(target.meta))
}

function portNames(target: Target): readonly string[] {
  return ('containers' in target ? namedPorts(target) : target.ports).flatMap(({ name }) => name || [])
}

function hasPort(cluster: Cluster, target: Target, { port, targetPort }: MonitorEndpoint): boolean {
  if (port !== undefined)
    return portNames(target).includes(port) || ('containers' in target && mayBeInjected(cluster, [target], port))
  const pods = 'containers' in target ? [target] : selectedPods(cluster, target)
  if (targetPort === undefined || pods.length === 0 || mayBeInjected(cluster, pods, targetPort)) return true
  return pods
    .flatMap(({ containers, initContainers }) => [...containers, ...initContainers])
    .some(({ ports }) => ports.some(({ name, containerPort }) => name === targetPort || containerPort === targetPort))
}

/** An operator or a chart can create the targets, so the severity depends on evidence of a mistake. */
function selectsNothing(cluster: Cluster, monitor: Monitor): Finding {
  const { meta, selector, selects, namespaces = [] } = monitor
  const inScope = candidates(cluster, monitor)
  const near = inScope.find((one) => isTypoOf(selector.matchLabels, one.meta.labels))
  const namesake = inScope.find((one) => describe(one).endsWith(`/${meta.name}`))
  const isPlaced = (own: Meta): boolean =>
    namespaces.every(
      (namespace) => !mayBeDeployedTo(cluster, own, { namespace }) && !mayBeDeployedTo(cluster, { namespace }, own),
    )
  const moved = monitoredBy(cluster, { ...monitor, namespaces: undefined }).find((one) => isPlaced(one.meta))
  const evidence =
    (near && `; it differs by one character from the labels of ${describe(near)}`) ??
    (moved && `; ${describe(moved)} matches, but namespaceSelector does not include its namespace`) ??
    (namesake && `; ${describe(namesake)} has other labels`)
  const finding = queryFinding('check.monitor-selects-nothing', {
    object: refOf(meta),
    origin: meta.origin,
    path: 'spec.selector',
    message: `the selector matches no ${selects === 'Pod' ? 'pod' : selects} in the input${evidence ?? ''}`,
    hint: `select the labels in the metadata of the ${selects === 'Pod' ? 'pods' : selects}, in the right namespace`,
  })
  return { ...finding, severity: near ? 'error' : evidence ? 'warning' : 'info' }
}

/** Whether a Service port serves only metrics. An annotated port can also serve the application if it is the only one. */
export function isMetricsPort({ meta, ports }: Service, index: number): boolean {
  const port = ports[index]
  if (port === undefined) return false
  const isAnnotated = ports.length > 1 && meta.annotations['prometheus.io/port'] === String(port.targetPort)
  return (
    /metrics|exporter|prometheus|telemetry|monitoring/.test(port.name) ||
    (isAnnotated && !/http|web|api|grpc/.test(port.name))
  )
}
