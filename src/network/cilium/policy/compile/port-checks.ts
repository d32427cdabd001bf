/** Validates `toPorts` as the agent does: ports, L7 rules and listeners. Mirrors pkg/policy/api/rule_validation.go. */

import { firstDefined } from '#base/first-defined'
import { tunnelProtocols } from '#network/policy/rules/policy-rule'
import type { CiliumPort, L7Rules, PortRule } from '#objects/model/cilium-policy'
import { type CiliumCapability, ciliumCapabilities, ciliumSupports } from '#objects/model/cilium-version'
import type { AgentValidationError, FieldLocation } from './validation-error'

const max = 40

export function portValidationError(rule: PortRule, place: FieldLocation): AgentValidationError | undefined {
  return removedRulesFault(rule, place) ?? validationFault(rule, place)
}

function removedRulesFault({ path, rules }: PortRule, { settings }: FieldLocation): AgentValidationError | undefined {
  const field = (['kafka', 'l7proto', 'l7'] as const).find((name) => rules?.[name] !== undefined)
  if (field === undefined || !ciliumSupports(settings.version, 'kafkaAndL7ProtoRemoved')) return undefined
  return {
    path: `${path}.rules.${field}`,
    why: `${field} rules were removed in Cilium ${ciliumCapabilities.kafkaAndL7ProtoRemoved}`,
    hint: 'remove the rules block to allow every request on the port',
  }
}

function validationFault(rule: PortRule, place: FieldLocation): AgentValidationError | undefined {
  const { path, ports, rules, listener, serverNames = [] } = rule
  const hasRules = rules !== undefined && !isEmpty(rules)
  const hasDns = (rules?.dns?.length ?? 0) > 0
  const isIngress = place.section.startsWith('ingress')
  if (hasRules && !place.settings.hasL7Proxy) return { path, why: 'L7 rules work only with enable-l7-proxy' }
  if (hasRules && place.isHost && !isHostDns(rule, place)) return { path, why: 'host policies do not support L7 rules' }
  if (isIngress && hasDns) return { path, why: 'dns rules are valid only for egress' }
  if (serverNames.length > 0 && hasRules && !rule.terminatesTls) {
    return { path, why: 'serverNames with L7 rules requires terminatingTLS' }
  }
  if (serverNames.includes('')) return { path, why: 'a server name is empty' }
  if (ports.length > max) return { path, why: `${ports.length} ports exceed the limit of ${max}` }
  const fault = firstDefined(
    ports,
    (port) =>
      versionFault(port, place) ?? portFault(port, hasDns) ?? protocolFault(port, { hasRules, hasDns, serverNames }),
  )
  if (fault !== undefined) return fault
  if (listener !== undefined && isIngress) return { path, why: 'a listener is valid only for egress' }
  if (listener !== undefined && hasRules) return { path, why: 'a listener cannot be combined with L7 rules' }
  return hasRules && rules !== undefined ? rulesFault(rule, rules) : undefined
}

/** Since 1.19, host policies can have DNS rules. */
function isHostDns({ rules }: PortRule, { section, settings }: FieldLocation): boolean {
  return (
    section === 'egress' &&
    ciliumSupports(settings.version, 'hostDnsRules') &&
    rules?.dns !== undefined &&
    rules.http === undefined
  )
}

function isEmpty({ http, kafka, dns, l7 }: L7Rules): boolean {
  return http === undefined && kafka === undefined && dns === undefined && l7 === undefined
}

/** A port name is an IANA service name, which includes `0x10`. Anything else is parsed as a Go number. */
export function isPortName(text: string): boolean {
  return text.length <= 15 && /^([a-zA-Z0-9]-?)*[a-zA-Z](-?[a-zA-Z0-9])*$/.test(text)
}

export function portNumber(text: string): number | undefined {
  const digits = /^0[0-7]+$/.test(text) ? Number.parseInt(text, 8) : /^\d+$/.test(text) ? Number(text) : undefined
  return digits === undefined || digits > 65535 ? undefined : digits
}

function portFault({ path, port, endPort, protocol }: CiliumPort, hasDns: boolean): AgentValidationError | undefined {
  if (port === undefined || port === '') {
    return isPortlessProtocol(protocol)
      ? undefined
      : { path, why: 'port is required', hint: 'write port: "0" for every port' }
  }
  if (isPortName(port)) return undefined
  const number = portNumber(port)
  if (number === undefined) return { path, why: `"${port}" is not a port number or port name` }
  if (number !== 0 && isPortlessProtocol(protocol)) return { path, why: `${protocol} has no ports` }
  if (hasDns && (endPort ?? 0) > number) return { path, why: 'dns rules do not support port ranges' }
  return undefined
}

export function isPortlessProtocol(protocol: string | undefined): boolean {
  return capabilityOf(protocol) !== undefined
}

function capabilityOf(protocol: string | undefined): CiliumCapability | undefined {
  if (protocol === 'VRRP' || protocol === 'IGMP') return 'vrrpAndIgmp'
  return tunnelProtocols.some((one) => one === protocol) ? 'tunnelProtocols' : undefined
}

function versionFault({ path, protocol }: CiliumPort, { settings }: FieldLocation): AgentValidationError | undefined {
  const capability = capabilityOf(protocol)
  if (capability === undefined || ciliumSupports(settings.version, capability)) return undefined
  return { path, why: `protocol ${protocol} requires Cilium ${ciliumCapabilities[capability]}` }
}

type L7Facts = { readonly hasRules: boolean; readonly hasDns: boolean; readonly serverNames: readonly string[] }

function protocolFault(
  { path, protocol }: CiliumPort,
  { hasRules, hasDns, serverNames }: L7Facts,
): AgentValidationError | undefined {
  const name = protocol ?? 'ANY'
  if (hasRules && !hasDns && name !== 'TCP') {
    return {
      path,
      why: `L7 rules other than dns require TCP, not ${name}`,
      hint: 'write protocol: TCP',
    }
  }
  if (serverNames.length > 0 && name !== 'TCP') {
    return { path, why: `serverNames require TCP, not ${name}`, hint: 'write protocol: TCP' }
  }
  if (hasDns && name === 'SCTP') return { path, why: 'dns rules require TCP or UDP' }
  return undefined
}

function rulesFault({ path, ports }: PortRule, rules: L7Rules): AgentValidationError | undefined {
  const at = `${path}.rules`
  const zero = ports.some(({ port }) => port !== undefined && !isPortName(port) && portNumber(port) === 0)
  if (zero) return { path: at, why: 'L7 rules need a port other than 0' }
  if (rules.dns !== undefined && ports.length === 0) return { path: at, why: 'dns rules need a port' }
  if (rules.l7 !== undefined && (rules.l7proto ?? '') === '') return { path: at, why: 'l7 needs l7proto' }
  const kinds = [rules.http, rules.kafka, rules.dns, rules.l7proto].filter((kind) => kind !== undefined)
  return kinds.length > 1 ? { path: at, why: 'one rules block cannot mix L7 protocols' } : undefined
}
