/** Compares the ports that a program is configured to listen on with the ports that its Services and probes use. */

import { selectedPods, servicesSelecting } from '#analysis/service/cluster-index'
import { printRef } from '#base/finding'
import { joinWithLimit } from '#base/text'
import { type PodSet, podSetsOf } from '#dependencies/pod-sets'
import type { Cluster } from '#model/cluster'
import { keyOf, refOf } from '#model/meta'
import { resolvePort } from '#model/pod'
import { numbersIn, type Probe } from '#model/pod-settings'
import type { Service } from '#model/service'
import { type Fault, type Proof, placeOf } from '../fault'
import { defineRule } from '../rule'
import { refInBase, type Scope } from '../scope'

/** `number` is the container port that a Service port sends to. */
type Target = { readonly service: Service; readonly port: number; readonly number: number | undefined }

const codes = {
  'check.listen-port-differs': {
    severity: 'warning',
    meaning:
      'A Service sends to a container port, but a variable or an argument makes the program listen on another port or only on the loopback address.',
    fix: 'Use the same port in the setting, containerPort and targetPort.',
  },
  'check.probe-port-undeclared': {
    severity: 'info',
    meaning:
      'A probe uses a port that its container does not declare. An error for a port name, and a warning if the input suggests a wrong number.',
    fix: 'Probe a port that the program listens on, and declare it in the container.',
  },
} as const
type Code = keyof typeof codes

export const listenPortsRule = defineRule({ codes, kinds: [], run: findFaults })

function findFaults(scope: Scope): readonly Fault<Code>[] {
  const { cluster } = scope.context
  return [...podSetsOf(cluster).values()].flatMap((workload) => {
    const { meta, settings } = workload
    if (settings === undefined) return []
    const targets = targetsOf(cluster, workload)
    const differs = (setting: string, message: string, hint: string): Fault<Code> => ({
      code: 'check.listen-port-differs',
      ...placeOf(meta, setting),
      message,
      hint,
      proof: 'likely',
      isMismatch: true,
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
      ...settings.probes.flatMap((probe) => checkProbe(scope, workload, probe, targets) ?? []),
    ]
  })
}

function targetsOf(cluster: Cluster, workload: PodSet): readonly Target[] {
  return servicesSelecting(cluster, workload).flatMap((service) => {
    const [pod] = selectedPods(cluster, service)
    return service.ports.map(({ port, targetPort }) => ({
      service,
      port,
      number: pod && resolvePort(pod, targetPort),
    }))
  })
}

/** The numbers in the variables, arguments and ConfigMaps of a workload. The program may listen on any of them. */
export function configuredNumbers({ configMaps }: Cluster, { meta, settings }: PodSet): readonly number[] {
  const texts = (settings?.configMaps ?? []).flatMap(({ name }) =>
    Object.values(configMaps.get(`${meta.namespace}/${name}`)?.data ?? {}),
  )
  return [...(settings?.numbers ?? []), ...texts.flatMap(numbersIn)]
}

function probePath({ container, field }: Probe): string {
  return `${field} of container ${container}`
}

/** A probe can use a port number that no container declares, so a number is a fault only with more evidence. */
function checkProbe(scope: Scope, workload: PodSet, probe: Probe, targets: readonly Target[]): Fault<Code> | undefined {
  const { meta, template, settings } = workload
  const { port, declared, field } = probe
  const {
    context: { cluster },
    base,
  } = scope
  if (declared.includes(port)) return undefined
  const ref = refInBase(scope, refOf(meta))
  const old = ref && base?.cluster.workloads.get(printRef(ref))?.settings?.probes
  const workedBefore = old?.some((one) => probePath(one) === probePath(probe) && one.declared.includes(one.port))
  const fault = (proof: Proof): Fault<Code> => ({
    code: 'check.probe-port-undeclared',
    ...placeOf(meta, probePath(probe)),
    message: `the ${probePath(probe)} uses port ${port}, but the container declares ${joinWithLimit(declared.filter((one) => typeof one === typeof port).map(String)) || 'no such port'}`,
    hint: 'probe a port that the program listens on, and declare that port in the container',
    proof: workedBefore ? 'certain' : proof,
    cause: { kind: 'other', id: `probe ${printRef(refOf(meta))} ${port}` },
  })
  // The kubelet discards the result of a probe that it cannot run, so a liveness probe does not restart the container.
  if (typeof port === 'string') return fault(field === 'livenessProbe' ? 'likely' : 'certain')
  const isKnown =
    template.spec.containers.some(({ ports }) => ports.some(({ containerPort }) => containerPort === port)) ||
    targets.some(({ number }) => number === port) ||
    configuredNumbers(cluster, workload).includes(port)
  if (isKnown || declared.length === 0) return undefined
  const isServicePort = targets.some((one) => one.port === port)
  const isOutlier = settings?.probes.some((one) => one.container === probe.container && declared.includes(one.port))
  return fault(isServicePort || isOutlier ? 'likely' : 'possible')
}
