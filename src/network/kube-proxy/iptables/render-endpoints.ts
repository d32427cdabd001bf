/** Renders the load balancing chains of a Service port and the chain of each endpoint. */
import { getOrAdd } from '#base/get-or-add'
import { printShare } from '#network/netfilter/iptables/probability'
import type { Action, Clause } from '#network/netfilter/iptables/rule'
import {
  commentClause,
  jump,
  match,
  ofProtocol,
  option,
  rule,
  sourceClause,
} from '#network/netfilter/iptables/rule-parts'
import type { PlannedEndpoint, ServicePortPlan } from '#network/services/plan/service-plan'
import { endpointChain, type ServiceChains } from './chain-names'
import { appendRules, declareChain, type RenderContext, type TableBuilder } from './render-context'

export type EndpointOptions = { readonly nat: TableBuilder; readonly context: RenderContext }

/** The endpoints reachable from this node, and their chain names at the same indexes. */
type Named = { readonly endpoints: readonly PlannedEndpoint[]; readonly chains: readonly string[] }

export function renderEndpoints(port: ServicePortPlan, chains: ServiceChains, options: EndpointOptions): void {
  const { cluster, local, reachable } = port.chosen
  const named: Named = {
    endpoints: reachable,
    chains: reachable.map(({ text }) => endpointChain(port, text, options.context.naming)),
  }
  if (cluster.length > 0) renderBalancing(port, { chain: chains.cluster, ...pick(named, cluster) }, options)
  if (local.length > 0) renderBalancing(port, { chain: chains.local, ...pick(named, local) }, options)
  renderDelivery(port, named, options)
}

/** Selects the given endpoints and their chain names. `part` is a subset of the reachable endpoints, in the same order. */
function pick(named: Named, part: readonly PlannedEndpoint[]): Named {
  if (part === named.endpoints) return named
  let at = -1
  const chains = part.map((endpoint) => {
    at = named.endpoints.indexOf(endpoint, at + 1)
    return named.chains[at] ?? ''
  })
  return { endpoints: part, chains }
}

/** The rules have probabilities 1/n, 1/(n-1) and so on, which gives each endpoint 1/n of the connections. */
function renderBalancing(
  port: ServicePortPlan,
  { chain, endpoints, chains }: Named & { readonly chain: string },
  { nat, context }: EndpointOptions,
): void {
  declareChain(nat, chain)
  const actions = chains.map((target) => jump(target))
  const comments = endpoints.map(({ text }) => commentsOf(`${port.name} -> ${text}`, context))
  const rules = comments.map((own, at) => {
    const left = endpoints.length - at
    return rule(left === 1 ? own : [...own, oneOf(left, context)], actions[at])
  })
  if (port.affinitySeconds !== undefined) {
    const seconds = String(port.affinitySeconds)
    const again = comments.map((own, at) => rule([...own, seenRecently(chains[at] ?? '', seconds)], actions[at]))
    appendRules(nat, chain, again)
  }
  appendRules(nat, chain, rules)
}

/** Endpoint comments make up most of a large ruleset, so kube-proxy omits them there. */
function commentsOf(text: string, { isLargeCluster }: RenderContext): readonly Clause[] {
  return isLargeCluster ? noClauses : [commentClause(text)]
}

const noClauses: readonly Clause[] = []

function seenRecently(list: string, seconds: string): Clause {
  return match('recent', option('--name', list), option('--rcheck'), option('--seconds', seconds), option('--reap'))
}

function remember(list: string): Clause {
  return match('recent', option('--name', list), option('--set'))
}

function oneOf(n: number, { shares }: RenderContext): Clause {
  return getOrAdd(shares, n, () =>
    match('statistic', option('--mode', 'random'), option('--probability', printShare(n))),
  )
}

const markMasquerade: Action = jump('KUBE-MARK-MASQ')

/** Renders one chain per endpoint. Hairpin traffic is masqueraded so that its reply passes through the node. */
function renderDelivery(port: ServicePortPlan, { endpoints, chains }: Named, { nat, context }: EndpointOptions): void {
  const comments = commentsOf(port.name, context)
  const toProtocol = ofProtocol(port.protocol)
  const plain = [...comments, ...toProtocol]
  for (const [at, { ip, text }] of endpoints.entries()) {
    const chain = chains[at] ?? ''
    const clauses = port.affinitySeconds === undefined ? plain : [...comments, remember(chain), ...toProtocol]
    declareChain(nat, chain)
    appendRules(nat, chain, [
      rule([...comments, sourceClause(ip)], markMasquerade),
      rule(clauses, jump('DNAT', option('--to-destination', text))),
    ])
  }
}
