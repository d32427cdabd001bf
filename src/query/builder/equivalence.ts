/** Finds the flows that a policy cannot tell apart, so that they share one evaluation. */
import { getOrAdd } from '#base/get-or-add'
import type { Ip } from '#base/ip'
import type { EndpointPair } from '#network/policy/audit/denials'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import { findAddressSegment } from '#network/policy/evaluate/address-segments'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { addressOf } from '#network/policy/evaluate/endpoint-facts'
import type { PolicyIndex } from '#network/policy/evaluate/prepare-policies'
import type { Cluster } from '#objects/model/cluster'

type PodEnd = {
  readonly endpoint: Endpoint
  readonly ip: Ip | undefined
  /** Pods have the same shape number if they differ only in address, service account and `labelValues`. */
  readonly shape: number
  readonly labelValues: readonly string[]
}

/** The two pods of a flow. `port` is an index that identifies its port and protocol. */
export type PodPair = { readonly source: PodEnd; readonly target: PodEnd; readonly port: number }

/**
 * Precomputes the facts about a flow's pods that do not depend on the draft policy. The function returns undefined unless
 * the flow is between pods of two workloads.
 */
export function createPodPairMapper(cluster: Cluster): (pairs: readonly EndpointPair[]) => PodPair | undefined {
  const [shapeOf, portOf] = [numbering(), numbering()]
  const endOf = cached(({ endpoint, of, namespace, hasAllLabels, hasPorts }: AuditEndpoint): PodEnd => {
    const labels = Object.entries(of.labels).map(([key, value]) => (/^[\w.-]+$/.test(value) ? key : [key, value]))
    const shape = shapeOf(JSON.stringify([namespace, hasAllLabels, hasPorts, of.ports, labels]))
    return { endpoint, ip: addressOf(cluster, endpoint, undefined), shape, labelValues: Object.values(of.labels) }
  })
  return ([pair, other]) => {
    if (pair === undefined || other !== undefined || pair.isPortUnknown) return undefined
    const { source, target, port, protocol } = pair
    if (source.of.kind !== 'pod' || target.of.kind !== 'pod' || source.name === target.name) return undefined
    return { source: endOf(source), target: endOf(target), port: portOf(`${port}${protocol}`) }
  }
}

/**
 * Returns a key that is equal for pod pairs that get the same verdict. Label values that the policy does not mention are
 * treated as one value.
 */
export function equivalenceKey(
  { atoms, semantics, cluster }: PolicyIndex,
  manifest: unknown,
): (pair: PodPair) => number {
  const text = JSON.stringify(manifest)
  // toServices selects pods with the selectors of Services.
  const selectors = text.includes('"toServices"') ? [...cluster.services.values()].map(({ selector }) => selector) : []
  const mentioned = new Set(`${text}${JSON.stringify(selectors)}`.match(/[\w.-]+/g))
  const classOf = numbering()
  const idOf = cached(({ endpoint, ip, shape, labelValues }: PodEnd): number => {
    const values = labelValues.map((value) => (mentioned.has(value) ? value : ''))
    const range = ip && `${ip.family} ${findAddressSegment(atoms[ip.family], ip)?.id}`
    return classOf(`${shape} ${values.join()} ${range} ${semantics.distinguish(endpoint, ip)}`)
  })
  // Nested maps avoid building a string for each of thousands of flows in every edit.
  let count = 0
  const keys = cached((_source: number) => cached((_target: number) => cached((_port: number) => count++)))
  return ({ source, target, port }) => keys(idOf(source))(idOf(target))(port)
}

function numbering(): (text: string) => number {
  let count = 0
  return cached(() => count++)
}

function cached<Key, Value>(compute: (key: Key) => Value): (key: Key) => Value {
  const known = new Map<Key, Value>()
  return (key) => getOrAdd(known, key, () => compute(key))
}
