/** Compares the ports that a program is configured to listen on with the ports that its Services and probes use. */

import { selectedPods, servicesByNamespace } from '#analysis/service/cluster-index'
import { type Finding, printRef } from '#base/finding'
import { joinWithLimit } from '#base/text'
import type { Cluster } from '#model/cluster'
import { keyOf, labelsMatchSelector, refOf } from '#model/meta'
import { numbersIn, type Probe } from '#model/pod-settings'
import type { Service } from '#model/service'
import type { Workload } from '#model/workload'
import { resolvePort } from './dependencies'
import { queryFinding } from './findings'

/** `number` is the container port that a Service port sends to. */
type Target = { readonly service: Service; readonly port: number; readonly number: number | undefined }

export function listenPortFindings(cluster: Cluster): readonly (Finding & { readonly causeId?: string })[] {
  return [...cluster.workloads.values()].flatMap((workload) => {
    const { meta, settings } = workload
    if (settings === undefined) return []
    const targets = targetsOf(cluster, workload)
    const differs = (setting: string, message: string, hint: string): Finding =>
      queryFinding('check.listen-port-differs', {
        object: refOf(meta),
        origin: meta.origin,
        path: setting,
        message,
        hint,
      })
    return [
      ...settings.listeners.flatMap(({ setting, port, unset }) => {
        const wrong = targets.find(({ number }) => number !== undefined && unset.includes(number))
        if (wrong === undefined || targets.some(({ number }) => number === port)) return []
        const message = `${setting} is ${port}, but Service ${keyOf(wrong.service.meta)} sends to port ${wrong.number}`
        return differs(setting, message, `use one port in ${setting}, containerPort and targetPort`)
      }),
      ...settings.loopbackPorts.flatMap(({ setting, port }) => {
        const target = targets.find(({ number }) => number === port)
        if (target === undefined) return []
        const message = `${setting} opens port ${port} only on the loopback address, which Service ${keyOf(target.service.meta)} cannot reach`
        return differs(setting, message, `listen on 0.0.0.0:${port}`)
      }),
      ...settings.probes.flatMap((probe) => {
        const finding = checkProbe(cluster, workload, probe, targets)
        return finding === undefined ? [] : { ...finding, causeId: `probe ${printRef(refOf(meta))} ${probe.port}` }
      }),
    ]
  })
}

function targetsOf(cluster: Cluster, { meta, template }: Workload): readonly Target[] {
  return (servicesByNamespace(cluster).get(meta.namespace) ?? [])
    .filter(({ selector }) => selector !== undefined && labelsMatchSelector(selector, template.labels))
    .flatMap((service) => {
      const [pod] = selectedPods(cluster, service)
      return service.ports.map(({ port, targetPort }) => ({
        service,
        port,
        number: pod && resolvePort(pod, targetPort),
      }))
    })
}

/** The numbers in the variables, arguments and ConfigMaps of a workload. The program may listen on any of them. */
export function configuredNumbers({ configMaps }: Cluster, { meta, settings }: Workload): readonly number[] {
  const texts = (settings?.configMaps ?? []).flatMap(({ name }) =>
    Object.values(configMaps.get(`${meta.namespace}/${name}`)?.data ?? {}),
  )
  return [...(settings?.numbers ?? []), ...texts.flatMap(numbersIn)]
}

export function probePath({ container, field }: Probe): string {
  return `${field} of container ${container}`
}

/** A probe can use a port number that no container declares, so a number is a fault only with more evidence. */
function checkProbe(
  cluster: Cluster,
  workload: Workload,
  probe: Probe,
  targets: readonly Target[],
): Finding | undefined {
  const { meta, template, settings } = workload
  const { port, declared, field } = probe
  if (declared.includes(port)) return undefined
  const finding = queryFinding('check.probe-port-undeclared', {
    object: refOf(meta),
    origin: meta.origin,
    path: probePath(probe),
    message: `the ${probePath(probe)} uses port ${port}, but the container declares ${joinWithLimit(declared.filter((one) => typeof one === typeof port).map(String)) || 'no such port'}`,
    hint: 'probe a port that the program listens on, and declare that port in the container',
  })
  // The kubelet discards the result of a probe that it cannot run, so a liveness probe does not restart the container.
  if (typeof port === 'string') return { ...finding, severity: field === 'livenessProbe' ? 'warning' : 'error' }
  const isKnown =
    template.spec.containers.some(({ ports }) => ports.some(({ containerPort }) => containerPort === port)) ||
    targets.some(({ number }) => number === port) ||
    configuredNumbers(cluster, workload).includes(port)
  if (isKnown || declared.length === 0) return undefined
  const isServicePort = targets.some((one) => one.port === port)
  const isOutlier = settings?.probes.some((one) => one.container === probe.container && declared.includes(one.port))
  return isServicePort || isOutlier ? { ...finding, severity: 'warning' } : finding
}
