/** Parses, defaults and validates NetworkPolicy as the API server does (networking/validation, 1.34). */
import { containsIp, type Prefix, printPrefix } from '#base/prefix'
import { describeValue } from '#objects/manifests/text/raw-object'
import type { Meta } from '#objects/model/meta'
import {
  type IpBlockPeer,
  type NetworkPolicy,
  type NetworkPolicyPeer,
  type NetworkPolicyPort,
  type NetworkPolicyRule,
  type PolicyType,
  policyTypes,
  type SelectorPeer,
} from '#objects/model/network-policy'
import type { LabelSelector } from '#objects/model/selector'
import { type Fields, fieldPathOf, hasField, itemsAt, mapAt, mapsAt } from '../fields'
import type { Writable } from '../writable'
import { readPolicyPort } from './policy-port'
import { ipBlockCidrAt } from './policy-range'
import { readSelector } from './policy-selector'
import { checkUnknownFields, checkVersion, parseUnlessRejected, reportRejection } from './policy-validation'

const everything: LabelSelector = { matchLabels: {}, matchExpressions: [] }

/** Reports findings and returns undefined for a policy that the API server would reject. */
export function parseNetworkPolicy(root: Fields, meta: Meta): NetworkPolicy | undefined {
  return parseUnlessRejected(root, () => {
    checkVersion(root, ['networking.k8s.io/v1'])
    checkUnknownFields(root, ['apiVersion', 'kind', 'metadata', 'spec', 'status'])
    return { meta, ...parseSpecOnce(mapAt(root, 'spec')) }
  })
}

const validSpecs = new WeakMap<Fields['values'], Omit<NetworkPolicy, 'meta'>>()

/**
 * Parses a spec, and keeps the result if it has no finding.
 * A review reads most manifests again, for the other side of a change and after each edit.
 */
function parseSpecOnce(spec: Fields): Omit<NetworkPolicy, 'meta'> {
  const known = validSpecs.get(spec.values)
  if (known !== undefined) return known
  const parsed = parseSpec(spec, (rule) => parseRule(rule, 'to'))
  const { reported, hasRedactedAddress } = spec.reading
  if (reported === undefined && !hasRedactedAddress) validSpecs.set(spec.values, parsed)
  return parsed
}

export function parseSpec<Rule>(
  spec: Fields,
  parseEgressRule: (rule: Fields) => Rule,
): Omit<NetworkPolicy, 'meta' | 'egress'> & { readonly egress: readonly Rule[] } {
  checkUnknownFields(spec, ['podSelector', 'policyTypes', 'ingress', 'egress'])
  const ingress = mapsAt(spec, 'ingress').map((rule) => parseRule(rule, 'from'))
  const egress = mapsAt(spec, 'egress').map(parseEgressRule)
  const types = parseTypes(spec)
  return {
    podSelector: parsePodSelector(spec),
    policyTypes: types.length > 0 ? types : egress.length > 0 ? ['Ingress', 'Egress'] : ['Ingress'],
    hasPolicyTypes: types.length > 0,
    ingress,
    egress,
  }
}

export function parsePodSelector(spec: Fields): LabelSelector {
  return selectorOf(spec, 'podSelector') ?? everything
}

/** Reads `policyTypes`. An empty list gets the same default as an absent one (pkg/apis/networking/v1/defaults.go). */
function parseTypes(spec: Fields): readonly PolicyType[] {
  const items = itemsAt(spec, 'policyTypes')
  const hint = `write ${policyTypes.join(' or ')}`
  if (items.length > 2) {
    reportRejection(spec, 'policyTypes', { problem: 'it has more than two policyTypes', hint })
    return []
  }
  return items.flatMap((item, at) => {
    const type = policyTypes.find((known) => known === item)
    if (type !== undefined) return [type]
    const problem = `${describeValue(item)} is not a valid policyType`
    reportRejection(spec, `policyTypes[${at}]`, { problem, hint })
    return []
  })
}

function parseRule(rule: Fields, peersKey: 'from' | 'to'): NetworkPolicyRule {
  checkUnknownFields(rule, [peersKey, 'ports'])
  return {
    path: fieldPathOf(rule, ''),
    peers: mapsAt(rule, peersKey).flatMap((peer) => parsePeer(peer) ?? []),
    ports: parsePorts(rule),
  }
}

export function parsePorts(rule: Fields): readonly NetworkPolicyPort[] {
  return mapsAt(rule, 'ports').flatMap((port) => parsePort(port) ?? [])
}

export function parsePeer(peer: Fields): NetworkPolicyPeer | undefined {
  checkUnknownFields(peer, ['podSelector', 'namespaceSelector', 'ipBlock'])
  const hasSelectors = hasField(peer, 'podSelector') || hasField(peer, 'namespaceSelector')
  if (hasField(peer, 'ipBlock')) {
    if (hasSelectors) {
      reportRejection(peer, '', {
        problem: 'a peer has both an ipBlock and selectors',
        hint: 'split it into two peers',
      })
    }
    return parseIpBlock(peer, mapAt(peer, 'ipBlock'))
  }
  if (!hasSelectors) {
    const problem = 'a peer has neither podSelector nor namespaceSelector nor ipBlock'
    reportRejection(peer, '', { problem, hint: 'for every pod of every namespace write namespaceSelector: {}' })
    return undefined
  }
  const selectors: Writable<SelectorPeer> = { kind: 'selectors', path: fieldPathOf(peer, '') }
  const namespaceSelector = selectorOf(peer, 'namespaceSelector')
  const podSelector = selectorOf(peer, 'podSelector')
  if (namespaceSelector !== undefined) selectors.namespaceSelector = namespaceSelector
  if (podSelector !== undefined) selectors.podSelector = podSelector
  return selectors
}

function parseIpBlock(peer: Fields, block: Fields): IpBlockPeer | undefined {
  checkUnknownFields(block, ['cidr', 'except'])
  const cidr = ipBlockCidrAt(block, 'cidr', block.values.cidr)
  if (cidr === undefined) return undefined
  const except = itemsAt(block, 'except').flatMap((item, at) => parseExcept(block, { cidr, item, at }) ?? [])
  return { kind: 'ipBlock', path: fieldPathOf(peer, ''), cidr, except }
}

type Except = { readonly cidr: Prefix; readonly item: unknown; readonly at: number }

function parseExcept(block: Fields, { cidr, item, at }: Except): Prefix | undefined {
  const range = ipBlockCidrAt(block, `except[${at}]`, item)
  if (range === undefined) return undefined
  if (containsIp(cidr, range.ip) && range.length > cidr.length) return range
  const problem = `the exception ${printPrefix(range)} is not a strict subset of ${printPrefix(cidr)}`
  reportRejection(block, `except[${at}]`, { problem, hint: 'use a smaller CIDR inside it' })
  return undefined
}

function parsePort(entry: Fields): NetworkPolicyPort | undefined {
  checkUnknownFields(entry, ['protocol', 'port', 'endPort'])
  const read = readPolicyPort(entry)
  return read === undefined ? undefined : { path: fieldPathOf(entry, ''), ...read }
}

function selectorOf(fields: Fields, key: string): LabelSelector | undefined {
  const read = readSelector(fields, key)
  for (const { fields: at, key: field, problem, hint } of read?.problems ?? []) {
    reportRejection(at, field, { problem, hint })
  }
  return read?.selector
}
