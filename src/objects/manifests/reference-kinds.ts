/** Kinds of other projects that refer to Services or pods. */

import { keyOf, type Meta } from '#objects/model/meta'
import type { PlatformObject } from '#objects/model/platform-object'
import { type Fields, fieldPathOf, flagAt, hasField, mapAt, mapsAt, nameAt, textsAt } from './kinds/fields'
import { istioService, parseIstioGateway, parseVirtualService } from './kinds/istio-route'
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
import { parseOpenShiftRoute } from './kinds/openshift-route'
import { backendOf, customRoute, mapsBelow, portAt, wordAt } from './kinds/route-fields'
import { parseIngressRoute, parseMiddleware, parseStreamRoute, parseTraefikService } from './kinds/traefik-route'

type Parse = (root: Fields, meta: Meta) => PlatformObject | undefined
type Row = { readonly groups: readonly string[]; readonly isNamespaced: boolean; readonly parse: Parse }

const row = (groups: readonly string[], parse: Parse): Row => ({ groups, isNamespaced: true, parse })
const istio = ['networking.istio.io']
const prometheus = ['monitoring.coreos.com', 'azmonitoring.coreos.com']
const traefik = ['traefik.io', 'traefik.containo.us']

export const referenceKinds: ReadonlyMap<string, Row> = new Map([
  ['IngressRoute', row(traefik, parseIngressRoute)],
  ['IngressRouteTCP', row(traefik, parseStreamRoute)],
  ['IngressRouteUDP', row(traefik, parseStreamRoute)],
  ['TraefikService', row(traefik, parseTraefikService)],
  ['Middleware', row(traefik, parseMiddleware)],
  ['HTTPProxy', row(['projectcontour.io'], parseHttpProxy)],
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
  const hasNatOutgoing = flagAt(spec, 'natOutgoing') === true
  return { type: 'pod-pool', meta, cidr: nameAt(spec, 'cidr') ?? '', isAlwaysTunneled, hasNatOutgoing }
}

/** The names by which commands ask a cluster for these kinds. Calico's IPPool and Istio's policies are read with the other policies. */
export const referenceKindNames: ReadonlyMap<string, string> = new Map(
  [...referenceKinds]
    .filter(([, row]) => row.isNamespaced && row.groups[0] !== 'security.istio.io')
    .map(([kind, { groups }]) => [kind, `${kind}.${groups[0]}`]),
)

function parseHttpProxy(root: Fields, meta: Meta): PlatformObject {
  const backends = mapsBelow(root, ['routes[].services[]', 'tcpproxy.services[]']).flatMap((one) =>
    backendOf(one, meta),
  )
  const hostnames = [nameAt(mapAt(mapAt(root, 'spec'), 'virtualhost'), 'fqdn') ?? []].flat()
  return customRoute(meta, { project: 'Contour', backends, hostnames })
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
