/** Finding codes of the EndpointSlice model. */
import type { Finding, FindingTable } from '#base/finding'
import { locationOf, type Meta } from '#objects/model/meta'

export const endpointSliceFindings = {
  'endpointslices.no-pods': {
    severity: 'warning',
    meaning: 'A selector matches no pod that has an address, so the Service has no endpoints.',
    fix: 'Correct the selector or the labels of the pods.',
  },
  'endpointslices.no-pods-read': {
    severity: 'warning',
    meaning: 'The input contains Services with a selector but not a single pod, so their computed slices are empty.',
    fix: 'Add the output of kubectl get pods -A -o yaml.',
  },
  'endpointslices.no-slices-read': {
    severity: 'warning',
    meaning: '--slices input is set, but the input has no EndpointSlices.',
    fix: 'Add the EndpointSlices to the input, or pass --slices computed.',
  },
  'endpointslices.node-missing': {
    severity: 'warning',
    meaning: 'A pod names a Node that does not exist; the controller skips the pod and tries again later.',
    fix: 'Find out why the Node object is gone while its pods are not.',
  },
  'endpointslices.node-unknown': {
    severity: 'info',
    meaning: 'A pod has an address but no node, or no Node was read at all; its endpoint has no zone.',
    fix: 'Add the output of kubectl get nodes -o yaml.',
  },
  'endpointslices.named-port-missing': {
    severity: 'warning',
    meaning: 'No container in the pod declares the named targetPort with that protocol.',
    fix: 'Declare the named port in the container, or use its number as targetPort.',
  },
  'endpointslices.no-address-in-family': {
    severity: 'warning',
    meaning: 'A Service has an IP family in which none of its pods has an address.',
    fix: 'Remove the family from spec.ipFamilies, or give the pods such addresses.',
  },
  'endpointslices.reserved-label': {
    severity: 'info',
    meaning: 'A Service carries a label that the controller sets itself; the value on the Service is ignored.',
    fix: 'Remove the label from the Service.',
  },
  'endpointslices.topology-hints-disabled': {
    severity: 'warning',
    meaning: 'Topology mode Auto cannot assign hints, so traffic goes to all zones.',
    fix: 'Fix the reported cause, or accept cross-zone traffic.',
  },
  'endpointslices.unknown-traffic-distribution': {
    severity: 'warning',
    meaning: 'A trafficDistribution value that Kubernetes does not know; it has no effect.',
    fix: 'Use PreferSameZone or PreferSameNode, or omit the field.',
  },
  'endpointslices.orphan': {
    severity: 'info',
    meaning: 'A slice of the EndpointSlice controller belongs to no Service in the input; it is skipped.',
    fix: 'Add the Service to the input, or delete the slice.',
  },
  'endpointslices.mirror-bad-address': {
    severity: 'warning',
    meaning: 'An address of a manually created Endpoints object is not an IP address; it is not mirrored.',
    fix: 'Correct the address in the Endpoints object.',
  },
  'endpointslices.mirror-too-many': {
    severity: 'warning',
    meaning: 'A subset of an Endpoints object has more than 1000 addresses; the rest is not mirrored.',
    fix: 'Write EndpointSlices in place of the Endpoints object.',
  },
} as const satisfies FindingTable

export type FindingCode = keyof typeof endpointSliceFindings

export function endpointSliceFinding(
  meta: Meta,
  code: FindingCode,
  details: { readonly message: string; readonly path?: string; readonly hint?: string },
): Finding {
  return { code, severity: endpointSliceFindings[code].severity, ...locationOf(meta), ...details }
}
