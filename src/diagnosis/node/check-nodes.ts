/** Runs every check that needs node state. */
import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { parseJsonOrUndefined } from '#base/json'
import type { ProgressGenerator } from '#base/progress-generator'
import { joinWithLimit, pluralize } from '#base/text'
import { type Context, memoizePerContext } from '#diagnosis/context/context'
import { slicesOf } from '#diagnosis/context/environment/endpoint-slices'
import type { NodeDump } from '#diagnosis/context/node-dump'
import type { NodeGap } from '#diagnosis/context/node-evidence'
import { parseConntrackLines } from '#network/netfilter/trace/hooks/conntrack-entry'
import { isDnsReport, mergeDnsReports } from '#objects/model/dns-counts'
import { serviceNameLabel } from '#objects/model/endpoint-slice'
import type { ExplainFinding } from '#objects/model/explanation'
import { keyOf } from '#objects/model/meta'
import type { Service } from '#objects/model/service'
import { datapathTable } from '../path/datapaths'
import { checkConntrack, indexUdpPorts } from './check-conntrack'
import { checkDns, type DnsFinding } from './check-dns'
import { checkEgress, compareMasquerading, type NodeEgress } from './check-egress'
import { checkInbound, checkMasqueradeMark, checkSplitBackends, type ServedPorts } from './check-firewall'
import { checkBridgeNetfilter, checkHost } from './check-host'
import { policyRuleChecker } from './check-policy-rules'
import { serviceRuleChecker } from './check-service-rules'
import { deletedServices } from './deleted-services'
import { type NodeFinding, nodeFinding } from './findings'
import { nodeStateOf, parseRulesOfNode, unreadNodeHint } from './node-state'
import { hasProxyRules, ruleTexts, withoutPolicyDenials } from './snapshot-rules'

/** `services` are compared with each node's rules.  */
export function* checkNodes(
  context: Context,
  services: readonly Service[],
): ProgressGenerator<readonly ExplainFinding[]> {
  const { network, withRules, gaps: unread } = nodeStateOf(context)
  const snapshots = context.nodes?.snapshots ?? new Map<string, never>()
  const findings: ExplainFinding[] = context.rules.flatMap((dump) => [
    ...checkMasqueradeMark(network, dump),
    ...(snapshots.has(dump.node ?? '') ? [] : checkHost(network, dump.node ?? '')),
  ])
  if (context.nodes === undefined) return findings
  const gaps = [...unread]
  const changing = context.nodes.changing?.services
  // Rules that a removed kube-proxy left behind do not matter where BPF translates Services first.
  const usesProxy = datapathTable[context.environment.datapath.value].usesKubeProxy || runsKubeProxy(context)
  const compareServices = serviceRuleChecker(
    context,
    services.filter(({ meta }) => !changing?.has(keyOf(meta))),
  )
  const served = servedPorts(context, services)
  const nodesByProxyRules = { with: [] as string[], without: [] as string[] }
  const egress: NodeEgress[] = []
  const isWhole = services.length === context.cluster.services.size
  const comparePolicies = policyRuleChecker(context, ({ target }) => isWhole || served.has(target.podIPs[0] ?? ''))
  for (const [index, [node, read]] of [...snapshots].entries()) {
    yield `checking node ${index + 1} of ${snapshots.size}`
    findings.push(...hostFindings(context, node))
    if (!withRules.has(node) || context.rules.some((dump) => dump.node === node)) continue
    const original = ruleTexts(read())
    const texts = withoutPolicyDenials(original)
    const dump = parseRulesOfNode(context, node, texts)
    const problem = typeof dump === 'string' ? dump : dump.gaps.find(({ affects }) => affects !== 'reached')?.message
    if (problem !== undefined || typeof dump === 'string') {
      gaps.push({ node, reason: problem ?? '' })
      continue
    }
    findings.push(...firewallFindings(context, dump, served), ...comparePolicies(node, original))
    if (isWhole) egress.push(checkEgress(context, dump))
    nodesByProxyRules[hasProxyRules(texts) ? 'with' : 'without'].push(node)
    if (!usesProxy || !hasProxyRules(texts)) continue
    const stale = isWhole ? deletedServices({ ...context, rules: [dump] }) : []
    findings.push(
      ...checkBridgeNetfilter(network, node),
      ...compareServices({ node, texts, dump }),
      ...stale.filter(({ object }) => !changing?.has(`${object?.namespace}/${object?.name}`)),
    )
  }
  findings.push(...egress.flatMap((one) => one.findings), ...compareMasquerading(context, egress))
  return [...findings, ...missingProxyFindings(context, nodesByProxyRules), ...unreadNodeFindings(gaps)]
}

/** The faults in a node's routes, links, sysctls and conntrack entries. */
export function hostFindings(context: Context, node: string): readonly NodeFinding[] {
  return getOrAdd(hostFindingsByNode(context), node, () => {
    const { network, parts } = nodeStateOf(context)
    const { entries } = parseConntrackLines(parts.get(node)?.conntrack ?? '')
    return [
      ...checkHost(network, node),
      ...checkConntrack(udpPortsOf(context), { cluster: context.cluster, node, entries }),
    ]
  })
}

/** The findings of each node are cached, because every recorded failure needs those of two nodes. */
const hostFindingsByNode = memoizePerContext(() => new Map<string, readonly NodeFinding[]>())

function firewallFindings(context: Context, dump: NodeDump, served: ServedPorts): readonly NodeFinding[] {
  const { network } = nodeStateOf(context)
  return [...checkInbound(network, dump, served), ...checkSplitBackends(dump), ...checkMasqueradeMark(network, dump)]
}

export function dnsFindings(context: Context): readonly DnsFinding[] {
  const { network, parts } = nodeStateOf(context)
  return checkDns(
    network,
    mergeDnsReports([...parts.values()].map(({ dns }) => parseJsonOrUndefined(dns)).filter(isDnsReport)),
  )
}

const udpPortsOf = memoizePerContext((context) => {
  const stable = [...context.cluster.services].filter(([key]) => !context.nodes?.changing?.services.has(key))
  return indexUdpPorts({ services: new Map(stable) }, slicesOf(context).value)
})

function servedPorts(context: Context, services: readonly Service[]): ServedPorts {
  const keys = new Set(services.map(({ meta }) => keyOf(meta)))
  const slices = slicesOf(context).value.filter(({ meta }) =>
    keys.has(`${meta.namespace}/${meta.labels[serviceNameLabel]}`),
  )
  const protocols = { TCP: 'tcp', UDP: 'udp', SCTP: 'sctp' } as const
  const served = slices.flatMap(({ endpoints, ports }) =>
    endpoints.flatMap(({ addresses: [address = ''] }) =>
      ports.flatMap(({ port, protocol }) =>
        port === undefined ? [] : { address, port, protocol: protocols[protocol] },
      ),
    ),
  )
  const distinct = new Map(served.map((one) => [`${one.address} ${one.port} ${one.protocol}`, one]))
  return groupBy(distinct.values(), ({ address }) => address)
}

function runsKubeProxy({ cluster }: Context): boolean {
  return [...cluster.pods.values()].some(({ containers }) =>
    containers.some(({ component }) => component?.name === 'kube-proxy'),
  )
}

function missingProxyFindings(
  context: Context,
  nodes: Readonly<Record<'with' | 'without', readonly string[]>>,
): readonly NodeFinding[] {
  if (!datapathTable[context.environment.datapath.value].usesKubeProxy) return []
  const code = 'node.no-service-rules'
  const hint = 'read the log of kube-proxy on this node, and restart it'
  if (runsKubeProxy(context) || nodes.with.length > 0) {
    const message = 'there are no kube-proxy rules, so pods on this node cannot reach any Service'
    return nodes.without.map((node) => nodeFinding({ node, code, message, hint }))
  }
  const message = 'no node has kube-proxy rules, so Services were not compared with the nodes'
  return nodes.without
    .slice(0, 1)
    .map((node) => nodeFinding({ node, code, severity: 'info', message, hint: 'if kube-proxy should run, start it' }))
}

function unreadNodeFindings(gaps: readonly NodeGap[]): readonly NodeFinding[] {
  return [...groupBy(gaps, ({ reason }) => reason)].map(([reason, members]) => {
    const [{ node }, ...others] = members
    const also =
      others.length === 0
        ? ''
        : ` (also on ${pluralize(others.length, 'other node')}: ${joinWithLimit(
            others.map((one) => one.node),
            3,
          )})`
    return nodeFinding({ node, code: 'node.not-read', message: `not checked: ${reason}${also}`, hint: unreadNodeHint })
  })
}
