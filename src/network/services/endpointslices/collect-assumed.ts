/** Maps the assumed fields of a Service, its pods and their nodes to field paths in its slices. */
import { addToGroup } from '#base/group-by'
import type { Endpoint } from '#objects/model/endpoint-slice'
import type { ClusterNode } from '#objects/model/node'
import type { Pod } from '#objects/model/pod'
import type { Service } from '#objects/model/service'

/** Assumed field paths by endpoint address. */
export type AssumedFieldsByPod = Map<string, readonly string[]>

/** Maps a pod field to its endpoint field. Any other assumed field affects the whole endpoint. */
const podFields: readonly (readonly [field: string, path: string])[] = [
  ['status.podIP', 'addresses'],
  ['status.conditions', 'conditions'],
  ['status.phase', 'conditions'],
  ['spec.nodeName', 'nodeName'],
  ['spec.hostname', 'hostname'],
  ['spec.subdomain', 'hostname'],
  ['metadata.uid', 'targetRef.uid'],
]

const serviceFields = ['spec.ipFamilies', 'spec.ipFamilyPolicy', 'spec.clusterIP', 'spec.clusterIPs']

export function recordAssumedFields(
  assumptions: AssumedFieldsByPod,
  endpoint: Endpoint,
  { pod, node }: { readonly pod: Pod; readonly node: ClusterNode | undefined },
): void {
  const [address] = endpoint.addresses
  if (address === undefined) return
  const ofPod = pod.meta.assumed.map((field) => podFields.find(([start]) => field.startsWith(start))?.[1] ?? '')
  const isZoneGuessed = node?.meta.assumed.some((field) => field === '*' || field.startsWith('metadata.labels'))
  const paths = isZoneGuessed === true ? [...ofPod, 'zone'] : ofPod
  if (paths.length > 0) assumptions.set(address, paths)
}

/** `endpoints[*].addresses` refers to all endpoints of the slice, and `endpoints[3].zone` to one. */
export function assumedFieldsOf(
  service: Service,
  endpoints: readonly Endpoint[],
  assumptions: AssumedFieldsByPod,
): readonly string[] {
  const found = new Map<string, number[]>()
  if (assumptions.size > 0) {
    for (const [at, endpoint] of endpoints.entries()) {
      for (const path of new Set(assumptions.get(endpoint.addresses[0] ?? ''))) {
        addToGroup(found, path, at)
      }
    }
  }
  const ofEndpoints = [...found].flatMap(([path, places]) => {
    const rest = path === '' ? '' : `.${path}`
    return places.length === endpoints.length ? [`endpoints[*]${rest}`] : places.map((at) => `endpoints[${at}]${rest}`)
  })
  return [...ofService(service), ...ofEndpoints]
}

function ofService({ meta }: Service): readonly string[] {
  if (meta.assumed.length === 0) return []
  if (meta.assumed.includes('*')) return ['*']
  return meta.assumed.some((field) => serviceFields.includes(field)) ? ['addressType'] : []
}
