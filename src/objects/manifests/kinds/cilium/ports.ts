/** Parses `toPorts` and `icmps` in Cilium policies. */
import { describeValue } from '#objects/manifests/text/raw-object'
import {
  type CiliumListener,
  type CiliumPort,
  type FqdnSelector,
  type HttpRule,
  type IcmpField,
  type IcmpRule,
  icmpNumber,
  type L7Rules,
  type PortRule,
} from '#objects/model/cilium-policy'
import { type Fields, fieldPathOf, hasField, reportFieldProblem } from '../fields'
import type { Writable } from '../writable'
import {
  ciliumEnumAt,
  ciliumItemsAt,
  ciliumMapAt,
  ciliumMapsAt,
  ciliumNumberAt,
  ciliumTextAt,
  ciliumTextsAt,
  reportRejection,
  reportUnknownFields,
} from './fields'

const max = 40
const portProtocols = ['TCP', 'UDP', 'SCTP', 'VRRP', 'IGMP', 'GRE', 'IPIP', 'IPV6', 'ESP', 'AH', 'ANY'] as const
/**
 * The CRD's pattern for a port. A number is anchored only at the start, so the CRD accepts suffixes that the Cilium agent
 * later rejects.
 */
const portPattern =
  /^(6553[0-5]|655[0-2][0-9]|65[0-4][0-9]{2}|6[0-4][0-9]{3}|[1-5][0-9]{4}|[0-9]{1,4})|([a-zA-Z0-9]-?)*[a-zA-Z](-?[a-zA-Z0-9])*$/
const allowKeys = ['ports', 'rules', 'listener', 'serverNames', 'terminatingTLS', 'originatingTLS']

export function toPortsAt(fields: Fields, isDeny: boolean): readonly PortRule[] | undefined {
  return ciliumMapsAt(fields, 'toPorts')?.map((entry) => portRule(entry, isDeny))
}

function portRule(entry: Fields, isDeny: boolean): PortRule {
  reportUnknownFields(entry, isDeny ? ['ports'] : allowKeys)
  const ports = ciliumMapsAt(entry, 'ports') ?? []
  if (ports.length > max) reportRejection(entry, 'ports', `${ports.length} ports, but ${max} is the maximum`)
  const rule: Writable<PortRule> = {
    path: fieldPathOf(entry, ''),
    ports: ports.map(portOf),
    terminatesTls: !isDeny && hasField(entry, 'terminatingTLS'),
    originatesTls: !isDeny && hasField(entry, 'originatingTLS'),
  }
  if (isDeny) return rule
  const rules = l7RulesAt(entry)
  const listener = listenerAt(entry)
  const serverNames = ciliumTextsAt(entry, 'serverNames')?.map(({ text }) => text)
  if (rules !== undefined) rule.rules = rules
  if (listener !== undefined) rule.listener = listener
  if (serverNames !== undefined) rule.serverNames = serverNames
  return rule
}

function portOf(entry: Fields): CiliumPort {
  reportUnknownFields(entry, ['port', 'endPort', 'protocol'])
  const port: Writable<CiliumPort> = { path: fieldPathOf(entry, '') }
  const text = ciliumTextAt(entry, 'port')
  const endPort = ciliumNumberAt(entry, 'endPort', 0, 65535)
  const protocol = ciliumEnumAt(entry, 'protocol', portProtocols)
  if (text !== undefined && !portPattern.test(text))
    reportRejection(entry, 'port', `"${text}" is not a port number or port name`)
  if (text !== undefined) port.port = text
  if (endPort !== undefined) port.endPort = endPort
  if (protocol !== undefined) port.protocol = protocol
  return port
}

function listenerAt(entry: Fields): CiliumListener | undefined {
  const listener = ciliumMapAt(entry, 'listener')
  if (listener === undefined) return undefined
  reportUnknownFields(listener, ['envoyConfig', 'name', 'priority'])
  const name = ciliumTextAt(listener, 'name') ?? ''
  if (name === '') reportRejection(listener, 'name', 'listener.name is required')
  if (!hasField(listener, 'envoyConfig')) reportRejection(listener, 'envoyConfig', 'listener.envoyConfig is required')
  const priority = ciliumNumberAt(listener, 'priority', 1, 100)
  return priority === undefined ? { name } : { name, priority }
}

const l7Kinds = ['http', 'kafka', 'dns', 'l7proto'] as const

/** The schema requires exactly one kind of L7 rule. */
function l7RulesAt(entry: Fields): L7Rules | undefined {
  const fields = ciliumMapAt(entry, 'rules')
  if (fields === undefined) return undefined
  reportUnknownFields(fields, [...l7Kinds, 'l7'])
  const present = l7Kinds.filter((kind) => hasField(fields, kind))
  if (present.length > 1)
    reportRejection(
      entry,
      'rules',
      `${present.join(' and ')} cannot be combined in one rules block`,
      'write two toPorts',
    )
  if (present.length === 0) reportRejection(entry, 'rules', `it has none of ${l7Kinds.join(', ')}`)
  const rules: Writable<L7Rules> = {}
  const http = ciliumMapsAt(fields, 'http')?.map(httpRuleOf)
  const kafka = countRules(fields, 'kafka', ['role', 'apiKey', 'apiVersion', 'clientID', 'topic'])
  const dns = ciliumMapsAt(fields, 'dns')?.map(fqdnOf)
  const l7proto = ciliumTextAt(fields, 'l7proto')
  const l7 = ciliumItemsAt(fields, 'l7')?.length
  if (http !== undefined) {
    rules.http = http.length
    rules.httpRules = http
  }
  if (kafka !== undefined) rules.kafka = kafka
  if (dns !== undefined) rules.dns = dns
  if (l7proto !== undefined) rules.l7proto = l7proto
  if (l7 !== undefined) rules.l7 = l7
  return rules
}

function httpRuleOf(rule: Fields): HttpRule {
  reportUnknownFields(rule, ['method', 'path', 'host', 'headers', 'headerMatches'])
  const { headers, headerMatches } = rule.values
  return {
    method: ciliumTextAt(rule, 'method'),
    urlPath: ciliumTextAt(rule, 'path'),
    host: ciliumTextAt(rule, 'host'),
    hasHeaderConditions: [headers, headerMatches].some((list) => Array.isArray(list) && list.length > 0),
  }
}

/** Counts the L7 rules and reports their unknown fields, because the API server drops a misspelled field, which widens the rule. */
function countRules(fields: Fields, key: string, known: readonly string[]): number | undefined {
  const rules = ciliumMapsAt(fields, key)
  for (const rule of rules ?? []) reportUnknownFields(rule, known)
  return rules?.length
}

const namePattern = /^([-a-zA-Z0-9_]+[.]?)+$/
const patternPattern = /^([-a-zA-Z0-9_*]+[.]?)+$/

export function fqdnOf(entry: Fields): FqdnSelector {
  reportUnknownFields(entry, ['matchName', 'matchPattern'])
  const matchName = ciliumTextAt(entry, 'matchName')
  const matchPattern = ciliumTextAt(entry, 'matchPattern')
  if ((matchName === undefined) === (matchPattern === undefined)) {
    reportRejection(entry, '', 'exactly one of matchName and matchPattern is required')
  }
  if (matchName !== undefined && (matchName.length > 255 || !namePattern.test(matchName))) {
    reportRejection(entry, 'matchName', `"${matchName}" is not a valid DNS name`)
  }
  if (matchPattern !== undefined && (matchPattern.length > 255 || !patternPattern.test(matchPattern))) {
    reportRejection(entry, 'matchPattern', `"${matchPattern}" is not a valid DNS pattern`)
  }
  return {
    path: fieldPathOf(entry, ''),
    ...(matchName !== undefined && { matchName }),
    ...(matchPattern !== undefined && { matchPattern }),
  }
}

export function icmpsAt(fields: Fields): readonly IcmpRule[] | undefined {
  return ciliumMapsAt(fields, 'icmps')?.map((entry) => {
    reportUnknownFields(entry, ['fields'])
    const entries = ciliumMapsAt(entry, 'fields') ?? []
    if (entries.length > max) reportRejection(entry, 'fields', `${entries.length} types, but ${max} is the maximum`)
    return { path: fieldPathOf(entry, ''), fields: entries.flatMap(icmpField) }
  })
}

function icmpField(entry: Fields): readonly IcmpField[] {
  reportUnknownFields(entry, ['family', 'type'])
  const family = ciliumEnumAt(entry, 'family', ['IPv4', 'IPv6'] as const) ?? 'IPv4'
  const { type } = entry.values
  if (typeof type !== 'number' && typeof type !== 'string') {
    reportRejection(
      entry,
      'type',
      hasField(entry, 'type') ? `${describeValue(type)} is not an ICMP type` : 'the ICMP type is required',
    )
    return []
  }
  if (icmpNumber(family, type) === undefined) {
    reportBadType(entry, type)
    return []
  }
  return [{ path: fieldPathOf(entry, ''), family, type }]
}

/** The schema accepts ICMP type names of both families, but the agent rejects a name from the wrong family. */
function reportBadType(entry: Fields, type: number | string): void {
  const isName = typeof type === 'string' && (icmpNumber('IPv4', type) ?? icmpNumber('IPv6', type)) !== undefined
  if (!isName) {
    reportRejection(
      entry,
      'type',
      `${describeValue(type)} is not an ICMP type`,
      'write a number from 0 to 255, or its name',
    )
    return
  }
  reportFieldProblem(entry, 'type', {
    code: 'policy.not-enforced',
    message: `the API server accepts this object, but the agent cannot read it: ${describeValue(type)} is an ICMP type of the other IP family; the field is skipped`,
    hint: 'set family to IPv6',
  })
}
