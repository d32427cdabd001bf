/** Compiles the ports of a rule, with their proxy redirect and authentication. Mirrors pkg/policy/l4.go, Cilium 1.16 to 1.19. */

import {
  fullPortRange,
  type PortMatch,
  type RuleProtocol,
  type RuleSideEffect,
  tunnelProtocols,
} from '#network/policy/rules/policy-rule'
import {
  type AuthenticationMode,
  type CiliumPort,
  type CiliumRuleEntry,
  icmpNumber,
  type PortRule,
} from '#objects/model/cilium-policy'
import { type AuthRequirement, type ProxyRedirect, parserPriorities } from '../map/policy-entry'
import { isPortlessProtocol, isPortName, portNumber } from './port-checks'
import type { CiliumRuleDetail } from './rule'

/** The ports of a rule that share one redirect and authentication mode. */
export type PortGroup = {
  readonly path: string
  readonly ports: 'any' | readonly PortMatch[]
  readonly consequences: readonly RuleSideEffect[]
  readonly detail: CiliumRuleDetail
}

/** Ports with a proxy redirect get their own group. */
export function compilePortGroups(element: CiliumRuleEntry): readonly PortGroup[] {
  const { path, toPorts = [], icmps = [], authentication } = element
  const auth = authentication === undefined ? undefined : authRequirement(authentication)
  const base = { consequences: authConsequence(element), detail: auth === undefined ? {} : { auth } }
  if (toPorts.length === 0 && icmps.length === 0) return [{ path, ports: 'any', ...base }]
  const proxied = toPorts.flatMap((rule) => {
    const redirect = proxyRedirectOf(rule)
    return redirect === undefined ? [] : [proxyGroup(rule, redirect, base)]
  })
  const plain = toPorts
    .filter((rule) => proxyRedirectOf(rule) === undefined)
    .flatMap(({ ports }) => ports.flatMap(compilePortMatches))
  const types = icmps.flatMap(({ fields }) => fields.flatMap(icmpMatch))
  const hasPlain = plain.length + types.length > 0 || proxied.length === 0
  return [...(hasPlain ? [{ path, ports: [...plain, ...types], ...base }] : []), ...proxied]
}

function proxyGroup(
  rule: PortRule,
  redirect: ProxyRedirect,
  base: Pick<PortGroup, 'consequences' | 'detail'>,
): PortGroup {
  const name =
    redirect.listener === undefined ? `the proxy for ${redirect.parser}` : `the listener ${redirect.listener}`
  const sentence = `redirected to ${name}, which evaluates each request`
  return {
    path: rule.path,
    ports: rule.ports.flatMap(compilePortMatches),
    consequences: [...base.consequences, { kind: 'redirect', path: rule.path, sentence }],
    detail: {
      ...base.detail,
      redirect,
      ...(redirect.parser === 'dns' ? { dnsNames: rule.rules?.dns ?? [] } : { portRule: rule }),
    },
  }
}

function authRequirement(mode: AuthenticationMode): AuthRequirement {
  const types: Readonly<Record<AuthenticationMode, number>> = { disabled: 0, required: 1, 'test-always-fail': 2 }
  return { type: types[mode], isExplicit: true }
}

function authConsequence({ path, authentication }: CiliumRuleEntry): readonly RuleSideEffect[] {
  if (authentication === undefined || authentication === 'disabled') return []
  return [{ kind: 'authenticate', path: `${path}.authentication`, sentence: 'mutual authentication is required' }]
}

/** Empty L7 rule lists do not cause a redirect. */
export function proxyRedirectOf({
  rules,
  listener,
  serverNames,
  terminatesTls,
  originatesTls,
}: PortRule): ProxyRedirect | undefined {
  if (listener !== undefined) {
    return { parser: 'crd', listener: listener.name, priority: listener.priority ?? parserPriorities.crd ?? 126 }
  }
  const parser = parserOf(rules)
  if (parser !== undefined) return { parser, priority: parserPriorities[parser] ?? 111 }
  if ((serverNames ?? []).length === 0 && !terminatesTls && !originatesTls) return undefined
  return { parser: 'tls', priority: parserPriorities.tls ?? 116 }
}

function parserOf(rules: PortRule['rules']): string | undefined {
  if (rules === undefined) return undefined
  if ((rules.http ?? 0) > 0) return 'http'
  if ((rules.kafka ?? 0) > 0) return 'kafka'
  if ((rules.dns ?? []).length > 0) return 'dns'
  return (rules.l7proto ?? '') === '' ? undefined : 'l7proto'
}

const protocols = ['TCP', 'UDP', 'SCTP', 'VRRP', 'IGMP', ...tunnelProtocols] as const satisfies readonly RuleProtocol[]

/** Port 0 means all ports, and no protocol means every protocol with ports. An `endPort` that is not above the port is ignored. */
export function compilePortMatches({
  path,
  port = '0',
  endPort = 0,
  protocol = 'ANY',
}: CiliumPort): readonly PortMatch[] {
  const known = protocols.find((one) => one === protocol)
  const of = known === undefined ? {} : { protocol: known }
  if (known !== undefined && isPortlessProtocol(known)) return [{ kind: 'range', path, ...of, range: fullPortRange }]
  if (isPortName(port))
    return [{ kind: 'named', path, ...of, name: port.toLowerCase(), ...(endPort > 0 && { endPort }) }]
  const from = portNumber(port)
  if (from === undefined) return []
  if (from === 0 && endPort === 0) return [{ kind: 'range', path, ...of, range: fullPortRange }]
  return [{ kind: 'range', path, ...of, range: { from, to: Math.max(from, endPort) } }]
}

function icmpMatch({
  path,
  family,
  type,
}: {
  path: string
  family: string
  type: number | string
}): readonly PortMatch[] {
  const number = icmpNumber(family, type)
  if (number === undefined) return []
  // The agent stores the ICMP type in the port field, so type 0 acts as the wildcard port.
  const range = number === 0 ? fullPortRange : { from: number, to: number }
  return [{ kind: 'range', path, protocol: family === 'IPv6' ? 'ICMPv6' : 'ICMP', range }]
}
