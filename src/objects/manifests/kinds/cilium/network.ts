/** Reading CiliumEgressGatewayPolicy, CiliumLocalRedirectPolicy, CiliumEnvoyConfig and CiliumEndpointSlice. */

import { parseIp, printIp } from '#base/ip'
import { withoutUndefined } from '#base/without-undefined'
import type {
  CiliumEgressGatewayPolicy,
  CiliumEnvoyConfig,
  CiliumLocalRedirectPolicy,
  EgressGateway,
  EgressSelector,
  RedirectFrontend,
  RedirectPort,
} from '#objects/model/cilium-network'
import type { CiliumEndpointObject, CiliumStringField } from '#objects/model/cilium-policy'
import type { Meta } from '#objects/model/meta'
import { addressAt } from '../addresses'
import {
  type Fields,
  fieldPathOf,
  flagAt,
  hasField,
  itemsAt,
  mapAt,
  mapsAt,
  nameAt,
  numberAt,
  plainNameAt,
} from '../fields'
import type { Writable } from '../writable'
import {
  ciliumItemsAt,
  ciliumLabelSelectorAt,
  ciliumMapAt,
  ciliumMapsAt,
  ciliumTextAt,
  ciliumTextsAt,
  hasErrorSince,
  reportRejection,
  reportUnknownFields,
} from './fields'
import { checkVersion } from './policy'

/** Returns undefined for a policy that the API server would reject. */
export function parseEgressGatewayPolicy(root: Fields, meta: Meta): CiliumEgressGatewayPolicy | undefined {
  const before = root.reading.findings.length
  checkVersion(root, ['cilium.io/v2'])
  const spec = mapAt(root, 'spec')
  reportUnknownFields(spec, ['selectors', 'destinationCIDRs', 'excludedCIDRs', 'egressGateway', 'egressGateways'])
  for (const key of ['selectors', 'destinationCIDRs'])
    if (!hasField(spec, key)) reportRejection(spec, key, `${key} is required`)
  const single = ciliumMapAt(spec, 'egressGateway')
  const gateway = single === undefined ? undefined : gatewayOf(single)
  const policy = {
    meta,
    selectors: (ciliumMapsAt(spec, 'selectors') ?? []).map(egressSelectorOf),
    destinations: rangesAt(spec, 'destinationCIDRs'),
    excluded: rangesAt(spec, 'excludedCIDRs'),
    ...(gateway !== undefined && { gateway }),
    gateways: (ciliumMapsAt(spec, 'egressGateways') ?? []).map(gatewayOf),
  }
  return hasErrorSince(root, before) ? undefined : policy
}

function egressSelectorOf(entry: Fields): EgressSelector {
  reportUnknownFields(entry, ['podSelector', 'namespaceSelector', 'nodeSelector'])
  const pods = ciliumLabelSelectorAt(entry, 'podSelector')
  const namespaces = ciliumLabelSelectorAt(entry, 'namespaceSelector')
  const nodes = ciliumLabelSelectorAt(entry, 'nodeSelector')
  return {
    path: fieldPathOf(entry, ''),
    ...withoutUndefined({ pods, namespaces, nodes }),
  }
}

function gatewayOf(entry: Fields): EgressGateway {
  reportUnknownFields(entry, ['nodeSelector', 'interface', 'egressIP'])
  if (!hasField(entry, 'nodeSelector')) reportRejection(entry, 'nodeSelector', 'nodeSelector is required')
  const nodeSelector = ciliumLabelSelectorAt(entry, 'nodeSelector') ?? { matchLabels: {}, matchExpressions: [] }
  const device = ciliumTextAt(entry, 'interface')
  const text = ciliumTextAt(entry, 'egressIP')
  const ip = text === undefined || text === '' ? undefined : parseIp(text)
  if (text !== undefined && text !== '' && ip === undefined)
    reportRejection(entry, 'egressIP', `"${text}" is not an IP address`)
  return {
    path: fieldPathOf(entry, ''),
    nodeSelector,
    ...(device !== undefined && device !== '' && { interface: device }),
    ...(ip !== undefined && { egressIp: printIp(ip) }),
  }
}

/** Reads CIDRs. The CRD validates only their syntax, and the Cilium agent interprets the address bits. */
function rangesAt(spec: Fields, key: string): readonly CiliumStringField[] {
  const texts = ciliumTextsAt(spec, key) ?? []
  for (const [index, { text }] of texts.entries()) {
    if (!text.includes('/') || parseIp(text.split('/')[0] ?? '') === undefined) {
      reportRejection(spec, `${key}[${index}]`, `"${text}" is not a CIDR such as 10.0.0.0/8`)
    }
  }
  return texts
}

export function parseLocalRedirectPolicy(root: Fields, meta: Meta): CiliumLocalRedirectPolicy | undefined {
  const before = root.reading.findings.length
  checkVersion(root, ['cilium.io/v2'])
  const spec = mapAt(root, 'spec')
  reportUnknownFields(spec, ['redirectFrontend', 'redirectBackend', 'skipRedirectFromBackend', 'description'])
  const frontend = frontendOf(mapAt(spec, 'redirectFrontend'), meta.namespace)
  if (frontend === undefined) {
    reportRejection(spec, 'redirectFrontend', 'exactly one of addressMatcher and serviceMatcher is required')
  }
  const backend = mapAt(spec, 'redirectBackend')
  reportUnknownFields(backend, ['localEndpointSelector', 'toPorts'])
  const ports = requiredPortsAt(backend)
  const backends = ciliumLabelSelectorAt(backend, 'localEndpointSelector')
  if (backends === undefined) reportRejection(backend, 'localEndpointSelector', 'localEndpointSelector is required')
  if (hasErrorSince(root, before) || frontend === undefined || backends === undefined) return undefined
  return {
    meta,
    frontend,
    backends,
    ports,
    ...(flagAt(spec, 'skipRedirectFromBackend') === true && { skipsBackends: true }),
  }
}

function frontendOf(fields: Fields, namespace: string): RedirectFrontend | undefined {
  if (hasField(fields, 'addressMatcher') === hasField(fields, 'serviceMatcher')) return undefined
  if (hasField(fields, 'addressMatcher')) {
    const matcher = mapAt(fields, 'addressMatcher')
    reportUnknownFields(matcher, ['ip', 'toPorts'])
    const ip = addressAt(matcher, 'ip')
    return ip === undefined ? undefined : { kind: 'address', ip, ports: requiredPortsAt(matcher) }
  }
  const matcher = mapAt(fields, 'serviceMatcher')
  reportUnknownFields(matcher, ['serviceName', 'namespace', 'toPorts'])
  const name = plainNameAt(matcher, 'serviceName')
  if (name === undefined) return undefined
  return {
    kind: 'service',
    name,
    namespace: plainNameAt(matcher, 'namespace') ?? namespace,
    ports: redirectPortsAt(matcher),
  }
}

function requiredPortsAt(fields: Fields): readonly RedirectPort[] {
  if (!hasField(fields, 'toPorts')) reportRejection(fields, 'toPorts', 'toPorts is required')
  return redirectPortsAt(fields)
}

function redirectPortsAt(fields: Fields): readonly RedirectPort[] {
  return (ciliumItemsAt(fields, 'toPorts') === undefined ? [] : mapsAt(fields, 'toPorts')).flatMap((entry) => {
    reportUnknownFields(entry, ['port', 'protocol', 'name'])
    const port = Number(ciliumTextAt(entry, 'port'))
    const name = nameAt(entry, 'name')
    const protocol = nameAt(entry, 'protocol') ?? 'TCP'
    if (!(Number.isInteger(port) && port > 0 && port < 65536)) {
      reportRejection(entry, 'port', 'a port from 1 to 65535 is required')
      return []
    }
    if (protocol !== 'TCP' && protocol !== 'UDP') {
      reportRejection(entry, 'protocol', 'protocol must be TCP or UDP')
      return []
    }
    return [{ port, protocol, ...(name !== undefined && { name }) }]
  })
}

/** Expands a slice to the CiliumEndpoints that it contains. */
export function parseCiliumEndpointSlice(root: Fields, meta: Meta): readonly CiliumEndpointObject[] {
  const namespace = plainNameAt(root, 'namespace')
  if (namespace === undefined) return []
  return mapsAt(root, 'endpoints').flatMap((entry) => {
    const name = plainNameAt(entry, 'name')
    if (name === undefined) return []
    const number = numberAt(entry, 'id', { from: 1, to: 0xffffffff, noun: 'a numeric identity' })
    const addressing = mapsAt(mapAt(entry, 'networking'), 'addressing')
    const endpoint: Writable<CiliumEndpointObject> = {
      meta: { ...meta, kind: 'CiliumEndpointSlice', namespace, name },
      labels: [],
      addresses: addressing.flatMap((one) =>
        ['ipv4', 'ipv6'].flatMap((key) => (nameAt(one, key) === undefined ? [] : (addressAt(one, key) ?? []))),
      ),
    }
    if (number !== undefined) endpoint.identity = number
    return [endpoint]
  })
}

export function parseEnvoyConfig(root: Fields, meta: Meta): CiliumEnvoyConfig {
  const services = mapsAt(mapAt(root, 'spec'), 'services').map((entry) => ({
    namespace: plainNameAt(entry, 'namespace') ?? (meta.namespace || 'default'),
    name: plainNameAt(entry, 'name') ?? '',
    ports: itemsAt(entry, 'ports').filter((port) => typeof port === 'number'),
  }))
  return { meta, services }
}
