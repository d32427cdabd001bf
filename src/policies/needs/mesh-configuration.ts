/** Defines which manifests and annotations are a service mesh's own configuration. */

import { type JsonRecord, recordOf, recordsIn } from '#base/json'
import type { RawObject } from '#objects/manifests/text/raw-object'

/** Matches an `apiVersion`, or the key of a label or an annotation. */
const meshDomain = /^(?:[^/]+\.)?(?:istio\.io|linkerd\.io|kuma\.io|consul\.hashicorp\.com|smi-spec\.io)\//

const telemetryKinds = ['Telemetry', 'MeshAccessLog', 'MeshMetric', 'MeshTrace']

/** Whether an object can decide how a mesh routes, carries or authorizes the connections of a pod. */
export function isMeshManifest(object: RawObject): boolean {
  const { kind, value } = object
  const apiVersion = String(value.apiVersion)
  const spec = recordOf(value.spec)
  if (kind === 'ConfigMap') return hasMeshWideSettings(value)
  if (apiVersion.startsWith('gateway.networking.k8s.io/'))
    return isWaypointGateway(object) || recordsIn(spec.parentRefs).some(isServiceReference)
  if (!meshDomain.test(apiVersion) || telemetryKinds.includes(kind)) return false
  return kind !== 'VirtualService' || !isOnlyForIngress(spec)
}

export function isWaypointGateway({ kind, value }: RawObject): boolean {
  return kind === 'Gateway' && String(recordOf(value.spec).gatewayClassName).endsWith('-waypoint')
}

function isServiceReference({ kind }: JsonRecord): boolean {
  return kind === 'Service' || kind === 'ServiceEntry'
}

function hasMeshWideSettings({ metadata, data }: JsonRecord): boolean {
  const name = String(recordOf(metadata).name)
  return name === 'linkerd-config' || (/^istio(?:-|$)/.test(name) && 'mesh' in recordOf(data))
}

/** Whether a VirtualService binds only gateways, and leads only to Services. That of an egress gateway leads to another host. */
function isOnlyForIngress(spec: JsonRecord): boolean {
  const gatewaysOf = ({ gateways }: JsonRecord): readonly unknown[] => (Array.isArray(gateways) ? gateways : [])
  const rules = [spec.http, spec.tls, spec.tcp].flatMap(recordsIn)
  const bound = [spec, ...rules.flatMap(({ match }) => recordsIn(match))].flatMap(gatewaysOf)
  const hosts = rules.flatMap(({ route }) => recordsIn(route)).map(({ destination }) => recordOf(destination).host)
  return (
    gatewaysOf(spec).length > 0 &&
    !bound.includes('mesh') &&
    hosts.every((host) => /^[^.]+(?:$|\.[^.]+\.svc(?:$|\.))/.test(String(host)))
  )
}

/** Other objects of a mesh select these kinds by their labels. */
const selectedKinds = ['Server', 'WorkloadEntry', 'ExternalWorkload']
const releaseLabels = ['helm.sh/chart', 'app.kubernetes.io/version']

/** Returns the parts of a mesh's object that the mesh reads. Those include its own metadata, such as `istio.io/dry-run`. */
export function contentOfMeshManifest({ kind, value }: RawObject): JsonRecord {
  const { apiVersion: _apiVersion, status: _status, metadata, ...content } = value
  const { labels, annotations } = recordOf(metadata)
  return {
    ...content,
    labels: selectedKinds.includes(kind) ? pick(labels, (key) => !releaseLabels.includes(key)) : meshEntriesOf(labels),
    annotations: meshEntriesOf(annotations),
  }
}

/** The annotations for a proxy's resources, logs, metrics and traces. */
const harmlessKeys = [
  /\/(?:sidecar-)?proxy-?(?:cpu|memory|ephemeral-storage)/i,
  /(?:log-?level|log-format|access-log)$/i,
  /^sidecar\.istio\.io\/(?:stats|extraStatTags)/,
  /^(?:viz|jaeger)\.linkerd\.io\//,
  /\.linkerd\.io\/trace-collector/,
]

/** Returns the labels or annotations that belong to a mesh and can affect a connection. */
export function meshEntriesOf(entries: unknown): JsonRecord {
  return pick(entries, (key) => meshDomain.test(key) && !harmlessKeys.some((pattern) => pattern.test(key)))
}

/** The annotations from which `membership.ts` takes enrollment, revisions and skipped ports. */
const modeledKeys = [
  'linkerd.io/inject',
  'sidecar.istio.io/inject',
  'kuma.io/sidecar-injection',
  'consul.hashicorp.com/connect-inject',
  'istio.io/rev',
  'config.linkerd.io/opaque-ports',
  'config.linkerd.io/skip-inbound-ports',
  'config.linkerd.io/skip-outbound-ports',
  'traffic.sidecar.istio.io/includeInboundPorts',
  'traffic.sidecar.istio.io/excludeInboundPorts',
  'traffic.sidecar.istio.io/excludeOutboundPorts',
]

/** Returns the mesh annotations whose effect is not modeled. That includes Linkerd's ingress mode, which routes by headers. */
export function unmodeledAnnotationsOf(annotations: unknown): JsonRecord {
  return pick(meshEntriesOf(annotations), (key, value) => !modeledKeys.includes(key) || value === 'ingress')
}

function pick(record: unknown, keeps: (key: string, value: unknown) => boolean): JsonRecord {
  return Object.fromEntries(Object.entries(recordOf(record)).filter(([key, value]) => keeps(key, value)))
}
