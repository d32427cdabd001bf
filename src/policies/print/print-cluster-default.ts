/** Prints the policy of `namespace *`. It isolates pods as a NetworkPolicy does, and has no deny rule, which no namespace could override. */

import { sha256Hex } from '#base/hash'
import { recordOf, sortedJson } from '#base/json'
import { dumpForKubectl } from '#base/kubectl-yaml'
import { printPrefix } from '#base/prefix'
import { badRequest } from '#diagnosis/context/query-error'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { calicoLabels } from '#objects/model/calico'
import { type ClusterDefaultApi, clusterDefaultKinds, clusterDefaultLabel } from '#objects/model/cluster-default'
import type { SelectorExpression } from '#objects/model/selector'
import { type AccessEnd, type AccessPort, namespaceNameLabel, selectAll } from '#policies/access/access'
import { printAccessEnd } from '#policies/access/access-text'
import { requirementsOf } from '#policies/access/subtract-pods'
import { defaultDenyLabel } from '#policies/reconcile/own-policies'
import { printCalicoSelector } from '#policies/rules/calico-selector'
import { renderCiliumRules, renderSelector } from '#policies/rules/render-rule'
import type { ClusterDefault } from '#policies/store/cluster-default'
import { sortEnds, sortPorts } from './print-order'
import { sourceComment } from './rule-comments'
import { syncWaveAnnotation } from './sync-wave'

export type PrintedDefault = Pick<RawObject, 'apiVersion'> & {
  readonly fileName: string
  readonly text: string
  readonly spec: object
}

type Resolvers = NonNullable<ClusterDefault['dns']>

/** It sorts last, as the default deny of a namespace does. */
const name = 'zz-new-namespaces'

/** Shows whether a person has edited the `spec`. */
const digestAnnotation = 'portolan.dev/digest'

export function printClusterDefault(api: ClusterDefaultApi, exempt: readonly string[], dns: Resolvers): PrintedDefault {
  const kind = clusterDefaultKinds[api]
  const resolvers = { servers: sortEnds(dns.servers), ports: sortPorts(dns.ports) }
  const spec = api === 'cilium.io/v2' ? renderCiliumSpec(exempt, resolvers) : renderCalicoSpec(exempt, resolvers)
  const metadata = {
    name,
    labels: { 'app.kubernetes.io/managed-by': 'portolan', [defaultDenyLabel]: 'true', [clusterDefaultLabel]: 'true' },
    annotations: { [syncWaveAnnotation]: '1', [digestAnnotation]: digestOf(spec) },
  }
  const header = `# ${sourceComment}\n# In every namespace that is not exempt, denies all traffic that no other policy allows, except DNS.\n`
  const yaml = dumpForKubectl({ apiVersion: api, kind, metadata, spec }, { lineWidth: -1, noRefs: true })
  return { apiVersion: api, spec, fileName: `${name}.${kind.toLowerCase()}.yaml`, text: header + yaml }
}

export function isPrintedAs({ apiVersion, value }: RawObject, printed: PrintedDefault): boolean {
  return apiVersion === printed.apiVersion && digestOf(value.spec) === digestOf(printed.spec) && !('specs' in value)
}

export function isEditedByHand({ value }: RawObject): boolean {
  return recordOf(recordOf(value.metadata).annotations)[digestAnnotation] !== digestOf(value.spec) || 'specs' in value
}

function digestOf(spec: unknown): string {
  return `spec-${sha256Hex(sortedJson(spec ?? null), 8).toLowerCase()}`
}

/** `NotIn` alone would also select the endpoints without a namespace, such as Cilium's health checks and Calico's host endpoints. */
function namespacesExcept(key: string, exempt: readonly string[]): readonly SelectorExpression[] {
  const exists = { key, operator: 'Exists', values: [] } as const
  return exempt.length === 0 ? [exists] : [exists, { key, operator: 'NotIn', values: exempt }]
}

/** Cilium ignores an empty list of rules, and isolates a direction for one empty rule. */
function renderCiliumSpec(exempt: readonly string[], { servers, ports }: Resolvers): object {
  const matchExpressions = namespacesExcept('io.kubernetes.pod.namespace', exempt)
  return {
    endpointSelector: renderSelector({ ...selectAll, matchExpressions }, 'k8s:'),
    ingress: [{}],
    egress: servers.flatMap((end) =>
      renderCiliumRules({ direction: 'egress', namespace: '', ends: [end], ports }, () => undefined),
    ),
  }
}

/** Without an order, it comes after every NetworkPolicy. */
function renderCalicoSpec(exempt: readonly string[], { servers, ports }: Resolvers): object {
  return {
    namespaceSelector: printCalicoSelector(namespacesExcept(calicoLabels.name, exempt)),
    types: ['Ingress', 'Egress'],
    egress: servers.flatMap((end) => ports.map((port) => renderCalicoRule(end, port))),
  }
}

function renderCalicoRule(server: AccessEnd, port: AccessPort): object {
  const destination = renderCalicoServer(server)
  if (port.kind === 'all') return { action: 'Allow', destination }
  const ports = [port.kind === 'named' ? port.name : port.from === port.to ? port.from : `${port.from}:${port.to}`]
  return { action: 'Allow', protocol: port.protocol, destination: { ...destination, ports } }
}

function renderCalicoServer(server: AccessEnd): object {
  if (server.kind === 'range')
    return {
      nets: [printPrefix(server.cidr)],
      ...(server.except.length > 0 && { notNets: server.except.map(printPrefix) }),
    }
  if (server.kind !== 'pods')
    throw badRequest(`a policy of Calico cannot allow ${printAccessEnd(server)}; correct dns in the platform line`)
  const ofNamespaces = requirementsOf(server.namespaces).map((one) =>
    one.key === namespaceNameLabel ? { ...one, key: calicoLabels.name } : one,
  )
  return {
    namespaceSelector: printCalicoSelector(ofNamespaces),
    selector: printCalicoSelector(requirementsOf(server.pods)),
  }
}
