/**
 * Finds policies that the API server accepts but the agent rejects, and that therefore have no effect. The first fault
 * rejects the whole object. Mirrors pkg/policy/api/rule_validation.go, Cilium 1.16 to 1.19.
 */
import { firstDefined } from '#base/first-defined'
import { parseIp } from '#base/ip'
import { containsIp, parsePrefix } from '#base/prefix'
import { isEntity } from '#network/cilium/identities/entities'
import { splitLabelSource } from '#network/cilium/identities/label'
import {
  type CidrRule,
  type CiliumPolicy,
  type CiliumRuleEntry,
  type CiliumSection,
  type CiliumSelector,
  type CiliumSpec,
  ciliumSections,
} from '#objects/model/cilium-policy'
import { ciliumCapabilities, ciliumSupports } from '#objects/model/cilium-version'
import type { LabelSelector } from '#objects/model/selector'
import type { CiliumSettings } from '../options'
import { portValidationError } from './port-checks'
import type { AgentValidationError, FieldLocation } from './validation-error'

export function agentValidationError(policy: CiliumPolicy, settings: CiliumSettings): AgentValidationError | undefined {
  return firstDefined(policy.specs, (spec) => specFault(spec, policy.isClusterwide, settings))
}

function specFault(
  spec: CiliumSpec,
  isClusterwide: boolean,
  settings: CiliumSettings,
): AgentValidationError | undefined {
  const { path, endpointSelector, nodeSelector, sections } = spec
  const isEmpty = ciliumSections.every((section) => (sections[section] ?? []).length === 0)
  if (isEmpty && ciliumSupports(settings.version, 'emptyRuleRejected')) {
    const why = 'a rule needs at least one ingress, ingressDeny, egress or egressDeny entry'
    return { path, why, hint: `to deny everything, set ${path}.ingress: [{}]` }
  }
  if (nodeSelector !== undefined && !isClusterwide) {
    const why = 'nodeSelector is valid only in a CiliumClusterwideNetworkPolicy'
    return { path: nodeSelector.path, why, hint: 'use endpointSelector, or a clusterwide policy' }
  }
  const subject = firstDefined([endpointSelector, nodeSelector], (one) => one && selectorFault(one))
  if (subject !== undefined) return subject
  for (const section of ciliumSections) {
    const place: FieldLocation = { section, isHost: nodeSelector !== undefined, settings }
    const fault = firstDefined(sections[section] ?? [], (element) => elementFault(element, place))
    if (fault !== undefined) return fault
  }
  return undefined
}

function elementFault(element: CiliumRuleEntry, place: FieldLocation): AgentValidationError | undefined {
  const { settings } = place
  const { path, icmps = [], toPorts = [], nodes = [], requires = [], services = [] } = element
  const kinds = peerKinds(element, place.section)
  if (kinds.length > 1) {
    return { path, why: `${kinds.join(' and ')} cannot be combined in one rule`, hint: 'use a separate rule for each' }
  }
  if (requires.length > 0 && ciliumSupports(settings.version, 'requiresRemoved')) {
    return { path, why: 'fromRequires and toRequires were removed, and the API server rejects them' }
  }
  if (services.length > 0 && toPorts.length > 0 && !ciliumSupports(settings.version, 'toServicesWithPorts')) {
    return { path, why: `toServices with toPorts requires Cilium ${ciliumCapabilities.toServicesWithPorts}` }
  }
  const mesh = element.entities?.find(({ text }) => text === 'cluster-mesh')
  if (mesh !== undefined && !ciliumSupports(settings.version, 'clusterMeshEntity')) {
    return { path: mesh.path, why: `the entity cluster-mesh requires Cilium ${ciliumCapabilities.clusterMeshEntity}` }
  }
  if (nodes.length > 0 && !settings.hasNodeLabels) {
    const why = 'fromNodes and toNodes work only with enable-node-selector-labels'
    return { path, why, hint: 'set enable-node-selector-labels in cilium-config' }
  }
  if (icmps.length > 0 && toPorts.length > 0) {
    return { path, why: 'icmps cannot be combined with toPorts', hint: 'use a separate rule for each' }
  }
  if (icmps.length > 0 && !settings.hasIcmpRules) return { path, why: 'icmps work only with enable-icmp-rules' }
  return (
    firstDefined([...(element.endpoints ?? []), ...requires, ...nodes], selectorFault) ??
    firstDefined(toPorts, (rule) => portValidationError(rule, place)) ??
    firstDefined(element.cidrs ?? [], ({ path: at, text }) => cidrFault(at, text)) ??
    firstDefined(element.cidrSets ?? [], (rule) => cidrRuleFault(rule, settings)) ??
    firstDefined(element.entities ?? [], (entity) =>
      isEntity(entity.text) ? undefined : { path: entity.path, why: `unknown entity ${entity.text}` },
    )
  )
}

/** Lists the kinds of peer that a rule uses, ignoring empty lists. */
function peerKinds(element: CiliumRuleEntry, section: CiliumSection): readonly string[] {
  const side = section.startsWith('egress') ? 'to' : 'from'
  const members = {
    Endpoints: element.endpoints,
    CIDR: element.cidrs,
    CIDRSet: element.cidrSets,
    Entities: element.entities,
    Nodes: element.nodes,
    Groups: element.groups,
    Services: element.services,
    FQDNs: element.fqdns,
  }
  return Object.entries(members).flatMap(([name, list]) =>
    list === undefined || list.length === 0 ? [] : [side + name],
  )
}

const nameOfKey = /^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$/
const subdomain = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/

function selectorFault({ path, selector }: CiliumSelector): AgentValidationError | undefined {
  return labelSelectorFault(path, selector)
}

function labelSelectorFault(
  path: string,
  { matchLabels, matchExpressions }: LabelSelector,
): AgentValidationError | undefined {
  const badKey = [...Object.keys(matchLabels), ...matchExpressions.map(({ key }) => key)].find(
    (key) => !isLabelKey(key),
  )
  if (badKey !== undefined) return { path, why: `"${badKey}" is not a valid label key` }
  for (const [index, { operator, values }] of matchExpressions.entries()) {
    const at = `${path}.matchExpressions[${index}]`
    const wantsValues = operator === 'In' || operator === 'NotIn'
    if (wantsValues && values.length === 0) return { path: at, why: `${operator} requires values` }
    if (!wantsValues && values.length > 0) return { path: at, why: `${operator} takes no values` }
    const bad = values.find((value) => value !== '' && (value.length > 63 || !nameOfKey.test(value)))
    if (bad !== undefined) return { path: at, why: `"${bad}" is not a valid label value` }
  }
  return undefined
}

function isLabelKey(text: string): boolean {
  const { key } = splitLabelSource(text, 'any')
  const slash = key.indexOf('/')
  const name = key.slice(slash + 1)
  if (name.length > 63 || !nameOfKey.test(name)) return false
  return slash < 0 || (slash <= 253 && subdomain.test(key.slice(0, slash)))
}

function cidrFault(path: string, text: string): AgentValidationError | undefined {
  if (parsePrefix(text) !== undefined || parseIp(text) !== undefined) return undefined
  return { path, why: `"${text}" is not a CIDR or an IP address` }
}

/** In a CIDRSet, a CIDR must have a prefix length. */
function cidrRuleFault(rule: CidrRule, settings: CiliumSettings): AgentValidationError | undefined {
  const { path, cidr, groupSelector } = rule
  if (groupSelector !== undefined && !ciliumSupports(settings.version, 'cidrGroupSelector')) {
    return { path, why: `cidrGroupSelector requires Cilium ${ciliumCapabilities.cidrGroupSelector}` }
  }
  if (groupSelector !== undefined) return labelSelectorFault(`${path}.cidrGroupSelector`, groupSelector)
  if (cidr === undefined) return undefined
  const outer = parsePrefix(cidr)?.prefix
  if (outer === undefined) return { path: `${path}.cidr`, why: `"${cidr}" is not a CIDR: expected ADDRESS/LENGTH` }
  return firstDefined(rule.except, ({ path: at, text }) => {
    const inner = parsePrefix(text)?.prefix
    if (inner === undefined) return { path: at, why: `"${text}" is not a CIDR: expected ADDRESS/LENGTH` }
    if (containsIp(outer, inner.ip) && inner.length >= outer.length) return undefined
    return { path: at, why: `${text} is not within ${cidr}`, hint: 'each except entry must be within its cidr' }
  })
}
