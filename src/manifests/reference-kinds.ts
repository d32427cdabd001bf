/** Kinds of other projects that refer to Services or pods. Portolan follows only those references. */

import { keyOf, type Meta } from '#model/meta'
import type { PlatformObject } from '#model/platform-object'
import type { Route, RouteBackend, RouteParent } from '#model/route'
import { type Fields, fieldPathOf, hasField, mapAt, mapsAt, nameAt, textsAt } from './kinds/fields'
import { selectorAt } from './kinds/label-selector'
import {
  parseAuthorizationPolicy,
  parseClientTls,
  parseLinkerdServer,
  parsePeerAuthentication,
  parseServiceEntry,
  parseSidecar,
  wordsAt,
} from './kinds/mesh'
import { labelsAt } from './kinds/meta'

type Parse = (root: Fields, meta: Meta) => PlatformObject | undefined
type Row = { readonly groups: readonly string[]; readonly isNamespaced: boolean; readonly parse: Parse }

const row = (groups: readonly string[], parse: Parse): Row => ({ groups, isNamespaced: true, parse })
const istio = ['networking.istio.io']
const prometheus = ['monitoring.coreos.com', 'azmonitoring.coreos.com']
const traefik = row(
  ['traefik.io', 'traefik.containo.us'],
  namedBackends('Traefik', ['routes[].services[]', 'weighted.services[]']),
)

export const referenceKinds: ReadonlyMap<string, Row> = new Map([
  ['IngressRoute', traefik],
  ['IngressRouteTCP', traefik],
  ['IngressRouteUDP', traefik],
  ['TraefikService', traefik],
  ['HTTPProxy', row(['projectcontour.io'], namedBackends('Contour', ['routes[].services[]', 'tcpproxy.services[]']))],
  ['Route', row(['route.openshift.io'], parseOpenShiftRoute)],
  ['VirtualService', row(istio, parseVirtualService)],
  ['DestinationRule', row(istio, parseDestinationRule)],
  ['Gateway', row(istio, parseIstioGateway)],
  ['ServiceEntry', row(istio, parseServiceEntry)],
  ['Sidecar', row(istio, parseSidecar)],
  ['PeerAuthentication', row(['security.istio.io'], parsePeerAuthentication)],
  ['AuthorizationPolicy', row(['security.istio.io'], parseAuthorizationPolicy)],
  ['Server', row(['policy.linkerd.io'], parseLinkerdServer)],
  ['ServiceMonitor', row(prometheus, monitor('Service', 'endpoints'))],
  ['PodMonitor', row(prometheus, monitor('Pod', 'podMetricsEndpoints'))],
  ['IPPool', { groups: ['crd.projectcalico.org', 'projectcalico.org'], isNamespaced: false, parse: parseIpPool }],
])

function parseIpPool(root: Fields, meta: Meta): PlatformObject {
  const spec = mapAt(root, 'spec')
  const isAlwaysTunneled = ['ipipMode', 'vxlanMode'].some((key) => nameAt(spec, key) === 'Always')
  return { type: 'pod-pool', meta, cidr: nameAt(spec, 'cidr') ?? '', isAlwaysTunneled }
}

/** The names by which commands ask a cluster for these kinds. Calico's IPPool and Istio's policies are read with the other policies. */
export const referenceKindNames: ReadonlyMap<string, string> = new Map(
  [...referenceKinds]
    .filter(([, row]) => row.isNamespaced && row.groups[0] !== 'security.istio.io')
    .map(([kind, { groups }]) => [kind, `${kind}.${groups[0]}`]),
)

/** Returns the maps at paths below `spec`, such as `routes[].services[]`. */
function mapsBelow(root: Fields, paths: readonly string[]): readonly Fields[] {
  const descend = (parents: readonly Fields[], key: string): readonly Fields[] =>
    parents.flatMap((parent) => (key.endsWith('[]') ? mapsAt(parent, key.slice(0, -2)) : mapAt(parent, key)))
  return paths.flatMap((path) => path.split('.').reduce(descend, [mapAt(root, 'spec')]))
}

/** Skips a value that is not a plain name, such as an unresolved variable or Traefik's `NAME@PROVIDER`. */
function wordAt(fields: Fields, key: string): string | undefined {
  return /^[\w.-]+$/.exec(nameAt(fields, key) ?? '')?.[0]
}

function portAt(fields: Fields, key: string): number | string | undefined {
  const port = wordAt(fields, key)
  return port !== undefined && /^\d+$/.test(port) ? Number(port) : port
}

function customRoute(meta: Meta, route: Omit<Route, 'meta' | 'failures'>): PlatformObject {
  return { type: 'custom-route', meta, route: { meta, failures: [], ...route } }
}

function backendOf(reference: Fields, meta: Meta, port = portAt(reference, 'port')): readonly RouteBackend[] {
  const name = wordAt(reference, 'name')
  if (name === undefined || (nameAt(reference, 'kind') ?? 'Service') !== 'Service') return []
  return [{ path: fieldPathOf(reference, ''), namespace: nameAt(reference, 'namespace') ?? meta.namespace, name, port }]
}

function namedBackends(project: string, paths: readonly string[]): Parse {
  return (root, meta) =>
    customRoute(meta, { project, backends: mapsBelow(root, paths).flatMap((one) => backendOf(one, meta)) })
}

function parseOpenShiftRoute(root: Fields, meta: Meta): PlatformObject {
  const port = portAt(mapAt(mapAt(root, 'spec'), 'port'), 'targetPort')
  const backends = mapsBelow(root, ['to', 'alternateBackends[]']).flatMap((one) => backendOf(one, meta, port))
  return customRoute(meta, { project: 'OpenShift', backends, usesTargetPort: true })
}

/** Istio expands only a name without dots. Any other host that is not a Service name belongs to a ServiceEntry. */
function istioService(host = '', { namespace: own }: Meta): Pick<RouteBackend, 'namespace' | 'name'> | undefined {
  const [, name, namespace = own] = /^([a-z\d-]+)(?:\.([a-z\d-]+)\.svc\.cluster\.local)?$/.exec(host) ?? []
  return name === undefined ? undefined : { namespace, name }
}

function parseVirtualService(root: Fields, meta: Meta): PlatformObject {
  const spec = mapAt(root, 'spec')
  const destinations = mapsBelow(root, ['http[].route[]', 'tcp[].route[]', 'tls[].route[]', 'http[].mirrors[]'])
    .filter(({ values }) => values.weight !== 0)
    .map((one) => mapAt(one, 'destination'))
  const backends = [...destinations, ...mapsBelow(root, ['http[].mirror'])].flatMap((one): readonly RouteBackend[] => {
    const service = istioService(nameAt(one, 'host'), meta)
    const port = portAt(mapAt(one, 'port'), 'number')
    return service === undefined
      ? []
      : [{ path: fieldPathOf(one, ''), ...service, port, subset: wordAt(one, 'subset') }]
  })
  const parents = textsAt(spec, 'gateways').flatMap((text, index): readonly RouteParent[] => {
    // The forms are NAME, NAMESPACE/NAME and the older NAME.NAMESPACE.svc.cluster.local.
    const [name = '', namespace = '.'] = text.includes('/') ? text.split('/').reverse() : text.split('.')
    const path = `spec.gateways[${index}]`
    return text === 'mesh' ? [] : [{ path, namespace: namespace === '.' ? meta.namespace : namespace, name }]
  })
  return customRoute(meta, { project: 'Istio', backends, parents, hostnames: textsAt(spec, 'hosts') })
}

function parseDestinationRule(root: Fields, meta: Meta): PlatformObject {
  const spec = mapAt(root, 'spec')
  const host = nameAt(spec, 'host') ?? ''
  const service = istioService(host, meta)
  const subsets = mapsBelow(root, ['subsets[]']).map(
    (one) => [nameAt(one, 'name') ?? '', labelsAt(one, 'labels')] as const,
  )
  return {
    type: 'subsets',
    meta,
    service: service ? keyOf(service) : '',
    subsets: new Map(subsets),
    host: service ? `${service.name}.${service.namespace}.svc.cluster.local` : host,
    tls: parseClientTls(spec),
    exportTo: wordsAt(spec, 'exportTo'),
    selector: hasField(spec, 'workloadSelector') ? labelsAt(mapAt(spec, 'workloadSelector'), 'matchLabels') : undefined,
  }
}

function parseIstioGateway(root: Fields, meta: Meta): PlatformObject {
  const listeners = mapsBelow(root, ['servers[]'])
    .flatMap((server) => textsAt(server, 'hosts'))
    .map((host) => ({ hostnames: [host.replace(/^.*\//, '')], isSameNamespaceOnly: host.startsWith('./') }))
  return { type: 'istio-gateway', meta, listeners }
}

function monitor(selects: 'Service' | 'Pod', endpointsKey: string): Parse {
  return (root, meta) => {
    const spec = mapAt(root, 'spec')
    const selector = selectorAt(spec, 'selector')
    const scope = mapAt(spec, 'namespaceSelector')
    const names = textsAt(scope, 'matchNames')
    const namespaces = scope.values.any === true ? undefined : names.length > 0 ? names : [meta.namespace]
    const endpoints = mapsAt(spec, endpointsKey).map((one) => ({
      path: fieldPathOf(one, ''),
      port: wordAt(one, 'port'),
      targetPort: portAt(one, 'portNumber') ?? portAt(one, 'targetPort'),
    }))
    return selector && { type: 'monitor', meta, selects, selector, namespaces, endpoints }
  }
}
