/** Chooses between the real EndpointSlices of a cluster and those computed from its pods. */

import type { Finding, Parsed } from '#base/finding'
import { groupBy } from '#base/group-by'
import { selectSlices } from '#network/services/endpointslices/select-slices'
import { type EndpointSlice, managedByLabel, serviceNameLabel } from '#objects/model/endpoint-slice'
import { refOf } from '#objects/model/meta'
import { memoizePerObjects } from '../context'
import { contextFinding } from '../findings'

/**
 * The EndpointSlices to use. For a Service from an API server (it has a UID), the real slices take precedence, because
 * kube-proxy reads those.
 */
export const slicesOf = memoizePerObjects(({ cluster, options }): Parsed<readonly EndpointSlice[]> => {
  const selected = selectSlices(cluster, options.slices ?? 'computed')
  if (options.slices !== undefined || cluster.slices.size === 0) return selected
  const computed = byService(selected.value)
  const findings: Finding[] = []
  for (const [key, real] of byService(cluster.slices.values())) {
    const meta = cluster.services.get(key)?.meta
    const isManaged = real.some((slice) => slice.meta.labels[managedByLabel] === 'endpointslice-controller.k8s.io')
    if (meta?.uid === undefined || !isManaged || routingKey(real) === routingKey(computed.get(key) ?? [])) continue
    computed.set(key, real)
    findings.push(
      contextFinding('environment.slices-differ', {
        message: "the cluster's EndpointSlices differ from those computed from its pods, and the cluster's are used",
        object: refOf(meta),
        hint: 'compare them with portolan endpoints --slices diff, or add --slices computed',
      }),
    )
  }
  return findings.length === 0
    ? selected
    : { value: [...computed.values()].flat(), findings: [...selected.findings, ...findings] }
})

function byService(slices: Iterable<EndpointSlice>): Map<string, EndpointSlice[]> {
  return groupBy(slices, (slice) => `${slice.meta.namespace}/${slice.meta.labels[serviceNameLabel]}`)
}

/** The fields that affect routing, independent of how the endpoints are packed into slices. */
function routingKey(slices: readonly EndpointSlice[]): string {
  return slices
    .flatMap(({ ports, endpoints }) => {
      const portKey = ports
        .map(({ name = '', protocol, port }) => `${name} ${protocol} ${port}`)
        .sort()
        .join()
      return endpoints.map(
        ({
          addresses,
          conditions: { ready = true, serving = ready, terminating = false },
          nodeName,
          forZones,
          forNodes,
        }) => `${addresses[0]} ${ready} ${serving} ${terminating} ${nodeName} ${forZones} ${forNodes} ${portKey}`,
      )
    })
    .sort()
    .join()
}
