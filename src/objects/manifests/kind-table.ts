/** The table of supported kinds. To add a kind, write its parser and add a row. */

import type { Meta } from '#objects/model/meta'
import { namePolicyKinds } from '#objects/model/policy-kinds'
import { gatewayGroup, gatewayRouteKinds, type Route } from '#objects/model/route'
import { eksClusterPolicyKind, type TierPolicyKind } from '#objects/model/tier-policy'
import { trafficGroup, trafficGroupAlias } from '#objects/model/traffic-policy/traffic-policy'
import type { WorkloadKind } from '#objects/model/workload'
import { addToDraft, addToDraftAs, addWorkload, type ClusterDraft, markAssumed } from './draft'
import { cidrsAt } from './kinds/addresses'
import { parseCidrGroup, parseCiliumEndpoint, parseCiliumIdentity, parseCiliumNode } from './kinds/cilium/identities'
import {
  parseCiliumEndpointSlice,
  parseEgressGatewayPolicy,
  parseEnvoyConfig,
  parseLocalRedirectPolicy,
} from './kinds/cilium/network'
import { parseCiliumPolicy } from './kinds/cilium/policy'
import { parseConfigMap } from './kinds/config-map'
import { parseEndpointSlice } from './kinds/endpoint-slice'
import { parseEndpoints } from './kinds/endpoints'
import { type Fields, hasField, hasStatus, mapAt } from './kinds/fields'
import { parseNamespace } from './kinds/namespace'
import { parseNode, parseNodeRules } from './kinds/node'
import { parsePod } from './kinds/pod'
import { parsePodSettings } from './kinds/pod-settings'
import { parseNamePolicy } from './kinds/policy/name-policy'
import { parseNetworkPolicy } from './kinds/policy/network-policy'
import { parseTierPolicy } from './kinds/policy/tier-policy'
import { parseGatewayRoute, parseIngress, parseReferenceGrant } from './kinds/route'
import { parseService } from './kinds/service'
import {
  parseEdgeAttachment,
  parseEdgeService,
  parseTrafficPolicy,
  parseTrafficPolicyBinding,
  parseVpcAttachment,
} from './kinds/traffic-object'
import { parseWorkload } from './kinds/workload'

export type KindRow = {
  /** The API groups that serve the kind, current one first. The core group is the empty string. */
  readonly groups: readonly string[]
  readonly isNamespaced: boolean
  readonly add: (root: Fields, meta: Meta, draft: ClusterDraft) => void
}

const addNetworkPolicy = adding(placed(parseNetworkPolicy), (draft) => draft.networkPolicies)
const addCiliumPolicy = adding(placed(parseCiliumPolicy), (draft) => draft.ciliumPolicies)
const addLocalRedirectPolicy = adding(placed(parseLocalRedirectPolicy), (draft) => draft.localRedirectPolicies)
const addReferenceGrant = adding(parseReferenceGrant, (draft) => draft.referenceGrants)
const addEndpointSlice = adding(parseEndpointSlice, (draft) => draft.slices)
const addEndpoints = adding(parseEndpoints, (draft) => draft.endpoints)
const addNamespace = adding(
  (_root, meta) => parseNamespace(meta),
  (draft) => draft.namespaces,
)
const addConfigMap = adding(parseConfigMap, (draft) => draft.configMaps)
const addCidrGroup = adding(parseCidrGroup, (draft) => draft.cidrGroups)
const addCiliumIdentity = adding(parseCiliumIdentity, (draft) => draft.ciliumIdentities)
const addCiliumNode = adding(parseCiliumNode, (draft) => draft.ciliumNodes)
const addEgressGatewayPolicy = adding(parseEgressGatewayPolicy, (draft) => draft.egressGatewayPolicies)
const addEnvoyConfig = adding(parseEnvoyConfig, (draft) => draft.envoyConfigs)

export const kindTable: ReadonlyMap<string, KindRow> = new Map<string, KindRow>([
  ['Service', { groups: [''], isNamespaced: true, add: addService }],
  ['Pod', { groups: [''], isNamespaced: true, add: addPod }],
  ['EndpointSlice', { groups: ['discovery.k8s.io'], isNamespaced: true, add: addEndpointSlice }],
  ['Endpoints', { groups: [''], isNamespaced: true, add: addEndpoints }],
  ['Node', { groups: [''], isNamespaced: false, add: addNode }],
  ['Namespace', { groups: [''], isNamespaced: false, add: addNamespace }],
  ['ConfigMap', { groups: [''], isNamespaced: true, add: addConfigMap }],
  ['ServiceCIDR', { groups: ['networking.k8s.io'], isNamespaced: false, add: addServiceCidr }],
  ['NetworkPolicy', { groups: ['networking.k8s.io', 'extensions'], isNamespaced: true, add: addNetworkPolicy }],
  ['AdminNetworkPolicy', tierRow('AdminNetworkPolicy')],
  ['BaselineAdminNetworkPolicy', tierRow('BaselineAdminNetworkPolicy')],
  ['ClusterNetworkPolicy', tierRow('ClusterNetworkPolicy')],
  ['Deployment', workloadRow('Deployment', ['apps', 'extensions'])],
  ['ReplicaSet', workloadRow('ReplicaSet', ['apps', 'extensions'])],
  ['DaemonSet', workloadRow('DaemonSet', ['apps', 'extensions'])],
  ['StatefulSet', workloadRow('StatefulSet', ['apps'])],
  ['Job', workloadRow('Job', ['batch'])],
  ['CronJob', workloadRow('CronJob', ['batch'])],
  ['CiliumNetworkPolicy', { groups: ['cilium.io'], isNamespaced: true, add: addCiliumPolicy }],
  ['CiliumClusterwideNetworkPolicy', { groups: ['cilium.io'], isNamespaced: false, add: addCiliumPolicy }],
  ['CiliumCIDRGroup', { groups: ['cilium.io'], isNamespaced: false, add: addCidrGroup }],
  ['CiliumIdentity', { groups: ['cilium.io'], isNamespaced: false, add: addCiliumIdentity }],
  ['CiliumEndpoint', { groups: ['cilium.io'], isNamespaced: true, add: addCiliumEndpoint }],
  ['CiliumNode', { groups: ['cilium.io'], isNamespaced: false, add: addCiliumNode }],
  ['CiliumEndpointSlice', { groups: ['cilium.io'], isNamespaced: false, add: addCiliumEndpointSlice }],
  ['CiliumEgressGatewayPolicy', { groups: ['cilium.io'], isNamespaced: false, add: addEgressGatewayPolicy }],
  ['CiliumLocalRedirectPolicy', { groups: ['cilium.io'], isNamespaced: true, add: addLocalRedirectPolicy }],
  ['CiliumEnvoyConfig', { groups: ['cilium.io'], isNamespaced: true, add: addEnvoyConfig }],
  ['CiliumClusterwideEnvoyConfig', { groups: ['cilium.io'], isNamespaced: false, add: addEnvoyConfig }],
  ['TrafficPolicy', trafficRow(parseTrafficPolicy, (draft) => draft.trafficPolicies)],
  ['TrafficPolicyBinding', trafficRow(parseTrafficPolicyBinding, (draft) => draft.trafficPolicyBindings)],
  ['VPCAttachment', trafficRow(parseVpcAttachment, (draft) => draft.vpcAttachments)],
  ['EdgeService', trafficRow(parseEdgeService, (draft) => draft.edgeServices)],
  ['EdgeAttachment', trafficRow(parseEdgeAttachment, (draft) => draft.edgeAttachments)],
  ['Ingress', routeRow(parseIngress, ['networking.k8s.io', 'extensions'])],
  ...gatewayRouteKinds.map((kind): [string, KindRow] => [kind, routeRow(parseGatewayRoute, [gatewayGroup])]),
  ['ReferenceGrant', { groups: [gatewayGroup], isNamespaced: true, add: addReferenceGrant }],
])

/** Finds a policy kind of a platform by its kind in references. Other versions belong to other programs, and have other fields. */
export function findPlatformPolicyRow(kind: string, apiVersion: string): KindRow | undefined {
  if (kind === eksClusterPolicyKind) return { ...tierRow(kind), groups: ['networking.k8s.aws'] }
  const type = namePolicyKinds.find((one) => one.kind === kind && `${one.group}/${one.version}` === apiVersion)
  if (type === undefined) return undefined
  const parse = placed((root, meta) => parseNamePolicy(root, meta, type))
  const add = (root: Fields, meta: Meta, draft: ClusterDraft): void => {
    const policy = parse(root, meta)
    if (policy !== undefined) addToDraftAs(draft, draft.namePolicies, `${kind} ${meta.namespace}/${meta.name}`, policy)
  }
  return { groups: [type.group], isNamespaced: true, add }
}

function routeRow(parse: (root: Fields, meta: Meta) => Route, groups: readonly string[]): KindRow {
  const add = (root: Fields, meta: Meta, draft: ClusterDraft): void => {
    addToDraftAs(draft, draft.routes, `${meta.kind} ${meta.namespace}/${meta.name}`, parse(root, meta))
  }
  return { groups, isNamespaced: true, add }
}

function workloadRow(kind: WorkloadKind, groups: readonly string[]): KindRow {
  const add = (root: Fields, meta: Meta, draft: ClusterDraft): void =>
    addWorkload(draft, parseWorkload(root, meta, kind))
  return { groups, isNamespaced: true, add }
}

function tierRow(kind: TierPolicyKind): KindRow {
  const add = (root: Fields, meta: Meta, draft: ClusterDraft): void => {
    const policy = parseTierPolicy(root, meta, kind)
    if (policy !== undefined) addToDraftAs(draft, draft.tierPolicies, `${kind} ${meta.name}`, policy)
  }
  return { groups: ['policy.networking.k8s.io'], isNamespaced: false, add }
}

function trafficRow<T extends { readonly meta: Meta }>(
  parse: Parser<T>,
  mapOf: (draft: ClusterDraft) => Map<string, T>,
): KindRow {
  return { groups: [trafficGroup, trafficGroupAlias], isNamespaced: true, add: adding(parse, mapOf) }
}

/** Returns undefined for an object that is skipped. */
type Parser<T> = (root: Fields, meta: Meta) => T | undefined

function adding<T extends { readonly meta: Meta }>(
  parse: Parser<T>,
  mapOf: (draft: ClusterDraft) => Map<string, T>,
): KindRow['add'] {
  return (root, meta, draft) => {
    const object = parse(root, meta)
    if (object !== undefined) addToDraft(draft, mapOf(draft), object)
  }
}

/** Marks a missing namespace as assumed, because a policy applies only in its namespace. */
function placed<T>(parse: Parser<T>): Parser<T> {
  return (root, meta) => {
    const isPlaced = meta.namespace === '' || hasField(mapAt(root, 'metadata'), 'namespace')
    return parse(root, isPlaced ? meta : { ...meta, assumed: [...meta.assumed, 'metadata.namespace'] })
  }
}

function addService(root: Fields, meta: Meta, draft: ClusterDraft): void {
  const text = parseService(root, meta)
  draft.openServices.set(addToDraft(draft, draft.services, text.service), text)
}

/** A pod that has a status but no address is still pending, and is left unchanged. */
function addPod(root: Fields, meta: Meta, draft: ClusterDraft): void {
  const pod = parsePod(root, meta)
  const [{ kind, name } = meta] = meta.ownerReferences.filter((one) => one.kind !== 'Node')
  const owner = `${kind} ${meta.namespace}/${name}`
  if (!draft.settingsByOwner.has(owner) || kind === 'Pod')
    draft.settingsByOwner.set(owner, parsePodSettings(mapAt(root, 'spec').values, meta.namespace))
  const settings = draft.settingsByOwner.get(owner)
  if (settings !== undefined) pod.settings = settings
  const key = addToDraft(draft, draft.pods, pod)
  const isNew = !hasStatus(root)
  const isOpen = isNew || (pod.podIPs.length > 0 && pod.nodeName === undefined)
  if (isOpen) draft.openPods.set(key, { pod, placement: mapAt(root, 'spec'), isNew, isReady: true })
  else draft.openPods.delete(key)
}

function addNode(root: Fields, meta: Meta, draft: ClusterDraft): void {
  const node = parseNode(root, meta)
  if (!hasStatus(root)) {
    node.isReady = true
    markAssumed(node, 'status.conditions')
    draft.openNodes.add(meta.name)
  } else draft.openNodes.delete(meta.name)
  addToDraft(draft, draft.nodes, node)
  draft.nodeRules.set(meta.name, parseNodeRules(root))
}

function addCiliumEndpoint(root: Fields, meta: Meta, draft: ClusterDraft): void {
  if (draft.ciliumEndpoints.get(`${meta.namespace}/${meta.name}`)?.meta.kind === 'CiliumEndpointSlice') {
    draft.ciliumEndpoints.delete(`${meta.namespace}/${meta.name}`)
  }
  addToDraft(draft, draft.ciliumEndpoints, parseCiliumEndpoint(root, meta))
}

/** A CiliumEndpoint has more detail than its entry in a slice, so it takes precedence. */
function addCiliumEndpointSlice(root: Fields, meta: Meta, draft: ClusterDraft): void {
  for (const endpoint of parseCiliumEndpointSlice(root, meta)) {
    const key = `${endpoint.meta.namespace}/${endpoint.meta.name}`
    if (!draft.ciliumEndpoints.has(key)) draft.ciliumEndpoints.set(key, endpoint)
  }
}

function addServiceCidr(root: Fields, meta: Meta, draft: ClusterDraft): void {
  addToDraft(draft, draft.serviceCidrs, { meta, cidrs: cidrsAt(mapAt(root, 'spec'), 'cidrs') })
}
