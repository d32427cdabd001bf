/** Finds a Service's backend pods and the target port of a connection. */
import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import { labelsMatchSelector } from '#objects/model/meta'
import type { DirectoryIndex, KnownPod, KnownPort, KnownService, KnownServicePort } from './directory'
import type { Labels } from './ip-owner'
import { stableLabels } from './stable-labels'

export type ConnectedPort = { readonly protocol: string; readonly port: number }

/** Returns undefined if the connection matches none of the Service's ports. */
export function targetPortOf(service: KnownService | undefined, at: ConnectedPort): number | string | undefined {
  return servicePortOf(service, at)?.targetPort
}

function servicePortOf(
  service: KnownService | undefined,
  { protocol, port }: ConnectedPort,
): KnownServicePort | undefined {
  const own = service?.ports.filter((one) => one.protocol === protocol) ?? []
  return own.find((one) => one.port === port) ?? own.find(({ nodePort }) => nodePort !== 0 && nodePort === port)
}

/** The endpoints of a Service without a selector. kube-proxy matches their ports by name and ignores `targetPort`. */
export function endpointsAtServicePort(
  service: KnownService | undefined,
  at: ConnectedPort,
): readonly { readonly address: string; readonly port: number }[] {
  const called = servicePortOf(service, at)
  if (service === undefined || called === undefined) return []
  return service.endpoints.flatMap(({ address, ports }) =>
    ports
      .filter(({ name, protocol }) => protocol === at.protocol && name === called.name)
      .map(({ port }) => ({ address, port })),
  )
}

/** Returns one pod per distinct label set, preferring running pods and falling back to terminated ones. */
export function backendsOf(index: DirectoryIndex, namespace: string, selector: Labels): readonly KnownPod[] {
  return getOrAdd(knownBackends(index)(selector), namespace, () => findBackends(index, namespace, selector))
}

/** Each client of a Service asks for its backends. */
const knownBackends = memoize((_index: DirectoryIndex) =>
  memoize((_selector: Labels) => new Map<string, readonly KnownPod[]>()),
)

function findBackends(index: DirectoryIndex, namespace: string, selector: Labels): readonly KnownPod[] {
  const selected = (index.podsByNamespace.get(namespace) ?? []).filter(({ labels }) =>
    labelsMatchSelector(selector, labels),
  )
  const running = selected.filter(({ isDead }) => !isDead)
  const kinds = new Map<string, KnownPod>()
  for (const pod of running.length > 0 ? running : selected) {
    const place = pod.isHostNetwork ? pod.addresses.join() : ''
    const ports = pod.ports === null ? 'unknown' : JSON.stringify(pod.ports)
    const key = JSON.stringify([pod.workload, stableLabels(pod.labels), place, ports])
    const known = kinds.get(key)
    if (known === undefined || pod.name < known.name) kinds.set(key, pod)
  }
  return [...kinds.values()].sort((left, right) => (left.name < right.name ? -1 : 1))
}

/** Resolves a port number or name at a pod. An unknown name gives an empty list. */
export function backendPortNumbers(
  pod: { readonly ports: readonly KnownPort[] | null },
  protocol: string,
  port: number | string,
): readonly number[] {
  if (typeof port === 'number') return [port]
  const own = (pod.ports ?? []).filter((one) => one.name === port && one.protocol === protocol)
  return [...new Set(own.map((one) => one.port))]
}
