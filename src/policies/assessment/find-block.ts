/** Finds the denial or the guarantee that forbids a connection, for the commands that would otherwise offer its rule. */

import { printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import type { Context } from '#diagnosis/context/context'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { workloadOfPod } from '#flows/pod-workload'
import type { EndpointPair } from '#network/policy/audit/denials'
import { hasPortNumbers } from '#network/policy/audit/evaluate-flow'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import { classOf } from '#network/policy/evaluate/classify'
import type { Endpoint, EndpointConnection } from '#network/policy/evaluate/endpoint'
import { isOnHost } from '#network/policy/evaluate/endpoint-facts'
import { decisionsOf, denialsOf } from '#policies/decisions/decided-needs'
import { guaranteeAgainst } from '#policies/decisions/stated-patterns'
import { needSourcesOf } from '#policies/needs/build-needs'
import { addDeclaredNeeds } from '#policies/needs/declared-needs'
import { addNeed, apiServerEnd, type End, type Need, namespacesOf, needTitle } from '#policies/needs/need'
import { endOf, type NeedSources } from '#policies/needs/recorded-needs'
import type { DeclaredTraffic } from '#policies/rules/declared-rules'
import { copiedDecisionsAt, copiesOf } from '#policies/store/copied-decisions'
import { outlineOf, parseTextOf, type StoredFile } from '#policies/store/decision-store'
import type { Decisions } from '#policies/store/decisions'
import { decisionsOfFiles } from '#policies/store/join-decisions'
import { collectEvidence, type Evidence } from './collect-evidence'

export type IntendedBlock = {
  readonly connection: string
  /** The pattern, if a guarantee forbids the connection, and no denial of its own does. */
  readonly guarantee: string | null
  readonly reason: string | null
  /** The file and the line of the decision. */
  readonly place: string
}

export type BlockFinder = {
  readonly ofNeed: (need: Need) => IntendedBlock | undefined
  readonly ofPair: (pair: EndpointPair) => IntendedBlock | undefined
  readonly ofConnection: (connection: EndpointConnection) => IntendedBlock | undefined
  readonly ofDeclared: (traffic: DeclaredTraffic) => IntendedBlock | undefined
}

/** The finder for the objects alone. */
export function blockFinderOf(context: Context): BlockFinder | undefined {
  return context.options.decisionFiles === undefined && copiesOf(context.cluster).size === 0
    ? undefined
    : known(context).finder
}

const known = memoize((context: Context) => ({
  finder: createBlockFinder(context, () =>
    collectEvidence(context, {}, directoryOfCluster(context.cluster)).finish([]),
  ),
}))

const parseFiles = memoize(decisionsOfFiles)

/** Returns the finder for connections that are blocked on purpose, if the input has a denial or a guarantee. */
export function createBlockFinder(context: Context, collect: () => Evidence): BlockFinder | undefined {
  const { decisionFiles } = context.options
  if (decisionFiles?.length && !decisionFiles.some(hasDenial)) return undefined
  // The repository outranks the cluster's copies.
  const ofFiles = decisionFiles?.length ? [parseFiles(decisionFiles)] : undefined
  const sets = ofFiles ?? [...copiesOf(context.cluster).values()].map(({ decisions }) => decisions)
  if (!sets.some(({ all, patterns }) => [...all, ...patterns].some(({ verb }) => verb === 'deny'))) return undefined
  const evidence = collect()
  const sources = needSourcesOf(context, evidence)
  const ofNeed: BlockFinder['ofNeed'] = (need) =>
    (ofFiles ?? copiedDecisionsAt(context.cluster, namespacesOf(need)))
      .map((decisions) => blockIn(decisions, need))
      .find(Boolean)
  const blockIn = (decisions: Decisions, need: Need): IntendedBlock | undefined => {
    const deciding = { ...evidence, decisions, policyIndex: sources.evaluator.policyIndex }
    const connection = needTitle(need)
    const named = denialsOf(deciding, need).flatMap(({ id }) => decisions.byId.get(id) ?? [])
    const denial = [...named, ...decisionsOf(deciding, need)].find(({ verb }) => verb === 'deny')
    if (denial) return { connection, guarantee: null, reason: denial.reason ?? null, place: denial.place }
    const stated = guaranteeAgainst(deciding, need)
    return (
      stated && { connection, guarantee: stated.text, reason: stated.reason ?? null, place: stated.places[0] ?? '' }
    )
  }
  const ofPair: BlockFinder['ofPair'] = (pair) => ofNeed(needOfPair(sources, pair))
  return {
    ofNeed,
    ofPair,
    ofConnection({ source, target, protocol, port }) {
      if (port === undefined || !hasPortNumbers(protocol)) return undefined
      return ofPair({ source: describe(sources, source), target: describe(sources, target), protocol, port })
    },
    ofDeclared(traffic) {
      const needs = new Map<string, Need>()
      addDeclaredNeeds(needs, sources, [traffic])
      return [...needs.values()].map(ofNeed).find(Boolean)
    },
  }
}

function hasDenial(file: StoredFile): boolean {
  const { decisions, patterns } = parseTextOf(file)
  // Most access files do not even have the word, and those need no parsing.
  const connections = /deny/i.test(file.access ?? '') ? outlineOf(file).connections : []
  return [...decisions, ...patterns, ...connections].some(({ verb }) => verb === 'deny')
}

/** Returns a need with only this pair. It has the key of the recorded need that the pair belongs to. */
export function needOfPair(sources: NeedSources, pair: EndpointPair): Need {
  const [source, target] = [endOfEndpoint(sources, pair.source), endOfEndpoint(sources, pair.target)]
  const need = addNeed(new Map(), { ...pair, source, target })
  need.uses.push({ pair, lastSeen: 0 })
  return need
}

function endOfEndpoint(sources: NeedSources, end: AuditEndpoint): End {
  const { endpoint } = end
  if (endpoint.kind === 'entity' && endpoint.name === 'kube-apiserver') return apiServerEnd
  if (endpoint.kind !== 'address') return endOf(sources, end)
  const [address, { dnsName }] = [printIp(endpoint.ip), endpoint]
  if (sources.inventory.index.apiServers.has(address)) return apiServerEnd
  return endOf(sources, end, { kind: 'address', address, ...(dnsName !== undefined && { dnsName }) })
}

function describe({ evaluator }: NeedSources, endpoint: Endpoint): AuditEndpoint {
  const of = classOf(evaluator.policyIndex, endpoint)
  const end = {
    endpoint,
    of,
    isOnHost: isOnHost(endpoint),
    namespace: of.namespace ?? '',
    hasAllLabels: true,
    hasPorts: true,
  }
  if (endpoint.kind !== 'pod') return { ...end, name: endpoint.kind === 'entity' ? endpoint.name : endpoint.kind }
  const { meta } = endpoint.pod
  // The pod of a template has the metadata of its workload.
  const { kind, name } = meta.kind === 'Pod' ? workloadOfPod(meta) : meta
  return { ...end, name, workload: kind === 'Pod' && name === meta.name ? null : { kind, name } }
}
