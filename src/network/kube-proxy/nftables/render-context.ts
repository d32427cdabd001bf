/** The state that the nftables renderers share: settings as statements, and the table under construction. */
import type { Finding } from '#base/finding'
import type { Family } from '#base/ip'
import { constant, type Element, type Expression } from '#network/netfilter/nftables/expression'
import { prefixOrAddress } from '#network/netfilter/nftables/merge-ranges'
import type { Chain, DataType, NamedSet } from '#network/netfilter/nftables/ruleset'
import type { Match, Rule, Statement } from '#network/netfilter/nftables/statement'
import type { LocalTrafficDetector } from '#network/services/plan/local-traffic'
import { type NodePortAddresses, nodePortAddresses } from '#network/services/plan/node-port-addresses'
import type { ServicePlan, ServicePortPlan } from '#network/services/plan/service-plan'
import type { ServiceChains } from './chain-names'
import { type LayoutPlan, layoutPlans, type NftLayoutVersion } from './layout'
import { jump, matchStatement, meta, payload, setMarkStatement } from './rule-parts'

export type ChainBuilder = Omit<Chain, 'rules'> & { readonly rules: Rule[] }
/** A set under construction, with elements keyed by their printed key. */
export type SetBuilder = Omit<NamedSet, 'elements'> & { readonly elements: Map<string, Element> }

export type RenderContext = {
  readonly family: Family
  /** The IP family as nftables rules spell it. */
  readonly ip: 'ip' | 'ip6'
  readonly layoutPlan: LayoutPlan
  readonly mark: number
  /** Marks a packet for masquerading. */
  readonly markStatement: Statement
  readonly masqueradeAll: boolean
  /** Matches traffic from local pods. Absent if kube-proxy cannot detect it. */
  readonly ifLocal?: Match
  readonly ifNotLocal?: Match
  readonly nodePorts: NodePortAddresses
  readonly sets: Map<string, SetBuilder>
  readonly chains: Map<string, ChainBuilder>
  readonly findings: Finding[]
}

export type PortRenderContext = {
  readonly port: ServicePortPlan
  readonly chains: ServiceChains
  /** The chain of each reachable endpoint, by index. Empty if endpoints have no chains. */
  readonly endpointChains: readonly string[]
  readonly hasExternalChain: boolean
  readonly hasFirewall: boolean
  readonly context: RenderContext
}

export const masqueradeMarkChain = 'mark-for-masquerade'

export function renderContext(plan: ServicePlan, layout: NftLayoutVersion): RenderContext {
  const { family, settings, node, localTraffic } = plan
  const mark = 2 ** settings.masqueradeBit
  const layoutPlan = layoutPlans[layout]
  const ip = family === 'ipv4' ? 'ip' : 'ip6'
  const context: RenderContext = {
    family,
    ip,
    layoutPlan,
    mark,
    markStatement: layoutPlan.hasMarkChain ? jump(masqueradeMarkChain) : setMarkStatement('|', mark),
    masqueradeAll: settings.masqueradeAll,
    nodePorts: nodePortAddresses(settings, { family, ips: node.ips }, 'primary'),
    sets: new Map(),
    chains: new Map(),
    findings: [],
  }
  if (localTraffic === undefined) return context
  return { ...context, ifLocal: isLocal(localTraffic, ip, '=='), ifNotLocal: isLocal(localTraffic, ip, '!=') }
}

function isLocal(test: LocalTrafficDetector, ip: 'ip' | 'ip6', operator: '==' | '!='): Match {
  switch (test.kind) {
    case 'source':
      return matchStatement(payload(ip, 'saddr'), prefixOrAddress(test.cidr), operator)
    case 'interface':
      return matchStatement(meta('iifname'), constant(test.isPrefix ? `${test.name}*` : test.name), operator)
    default:
      return test satisfies never
  }
}

export function createChain(context: RenderContext, name: string, more: Omit<Chain, 'name' | 'rules'> = {}): void {
  if (!context.chains.has(name)) context.chains.set(name, { name, ...more, rules: [] })
}

/** Adds a complete chain. The caller must not modify `rules` afterward. */
export function addChain({ chains }: RenderContext, name: string, rules: Rule[]): void {
  chains.set(name, { name, rules })
}

export function addRule({ chains }: RenderContext, chain: string, ...rules: readonly Rule[]): void {
  chains.get(chain)?.rules.push(...rules)
}

export type SetDeclaration = {
  readonly key: readonly string[]
  readonly data?: string
  readonly comment?: string
} & Partial<Pick<NamedSet, 'flags' | 'size' | 'timeoutMilliseconds'>>

export function createSet({ sets }: RenderContext, name: string, { key, data, ...head }: SetDeclaration): void {
  const typed = data === undefined ? {} : { data: typeOf([data]) }
  const rest = { flags: [], isDataInterval: false, isAutoMerged: false, statements: [] }
  sets.set(name, { name, key: typeOf(key), ...typed, ...rest, ...head, elements: new Map() })
}

function typeOf(names: readonly string[]): DataType {
  return { kind: 'type', names }
}

/** Returns the element that was replaced, if any. */
export function addElement({ sets }: RenderContext, name: string, element: Element): Element | undefined {
  const elements = sets.get(name)?.elements
  const key = keyText(element.key)
  const earlier = elements?.get(key)
  elements?.set(key, element)
  return earlier
}

function keyText(key: Expression): string {
  if (key.kind === 'value') return String(key.value)
  let text = ''
  if (key.kind === 'concat') for (const part of key.parts) text += `${keyText(part)} `
  return text
}
