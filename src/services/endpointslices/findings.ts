/** Finding codes of the EndpointSlice model. */
import type { Finding, FindingTable } from '#base/finding'
import { type Meta, refOf } from '#model/meta'

export const findingCodes = {
  'endpointslices.no-pods': {
    severity: 'warning',
    meaning: 'A selector matches no pod that has an address, so the Service has no endpoints.',
  },
  'endpointslices.no-pods-read': {
    severity: 'warning',
    meaning: 'The input contains Services with a selector but not a single pod, so their computed slices are empty.',
  },
  'endpointslices.no-slices-read': {
    severity: 'warning',
    meaning: '--slices input is set, but the input has no EndpointSlices.',
  },
  'endpointslices.node-missing': {
    severity: 'warning',
    meaning: 'A pod names a Node that does not exist; the controller skips the pod and tries again later.',
  },
  'endpointslices.node-unknown': {
    severity: 'info',
    meaning: 'A pod has an address but no node, or no Node was read at all; its endpoint has no zone.',
  },
  'endpointslices.named-port-missing': {
    severity: 'warning',
    meaning: 'No container in the pod declares the named targetPort with that protocol.',
  },
  'endpointslices.no-address-in-family': {
    severity: 'warning',
    meaning: 'A Service has an IP family in which none of its pods has an address.',
  },
  'endpointslices.reserved-label': {
    severity: 'info',
    meaning: 'A Service carries a label that the controller sets itself; the value on the Service is ignored.',
  },
  'endpointslices.topology-hints-disabled': {
    severity: 'warning',
    meaning: 'Topology mode Auto cannot assign hints, so traffic goes to all zones.',
  },
  'endpointslices.unknown-traffic-distribution': {
    severity: 'warning',
    meaning: 'A trafficDistribution value that Kubernetes does not know; it has no effect.',
  },
  'endpointslices.orphan': {
    severity: 'info',
    meaning: 'A slice of the EndpointSlice controller belongs to no Service in the input; it is skipped.',
  },
  'endpointslices.mirror-bad-address': {
    severity: 'warning',
    meaning: 'An address of a manually created Endpoints object is not an IP address; it is not mirrored.',
  },
  'endpointslices.mirror-too-many': {
    severity: 'warning',
    meaning: 'A subset of an Endpoints object has more than 1000 addresses; the rest is not mirrored.',
  },
} as const satisfies FindingTable

export type FindingCode = keyof typeof findingCodes

export function findingAt(
  meta: Meta,
  code: FindingCode,
  told: { readonly message: string; readonly path?: string; readonly hint?: string },
): Finding {
  return { code, severity: findingCodes[code].severity, object: refOf(meta), origin: meta.origin, ...told }
}
