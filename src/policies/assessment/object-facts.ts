/** Answers the questions of the check from an assessment. The check cannot see that assessment. */

import { printRef } from '#base/finding'
import { isGlob } from '#base/glob'
import { printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { meshOf } from '#network/istio/enrollment'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import type { Cluster } from '#objects/model/cluster'
import type { SelectedPods } from '#policies/access/access'
import { podsIn } from '#policies/access/access'
import type { CutEnd, ExampleCall, ExceptedPattern, ObjectFacts, Reached, TriedWay } from '#policies/check/known-ends'
import { policiesByName } from '#policies/files/deployed-state'
import { isGone } from '#policies/needs/lifetime'
import type { Pattern, PodsEnd } from '#policies/patterns/pattern'
import { podEndsOf } from '#policies/patterns/pattern'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import { intersectPorts, portsOfPattern, singlePort, subtractPorts } from '#policies/patterns/port-sets'
import { evaluateDirectionPorts } from '#policies/reach/direction-ports'
import { exposedPairsOf } from '#policies/reach/exposed-pairs'
import type { PolicyCheck } from '#policies/reach/find-cuts'
import { policiesDenying, tierDenying } from '#policies/reach/find-cuts'
import { admittingPoliciesOf, findExample } from '#policies/reach/find-example'
import type { Example } from '#policies/reach/find-possible'
import { judgePair } from '#policies/reach/find-possible'
import { sideOf } from '#policies/reach/grants'
import { agentEndsOf } from '#policies/reach/pattern-legs'
import type { Member, Population } from '#policies/reach/population'
import { populationOf } from '#policies/reach/population'
import type { ReachQuestion } from '#policies/reach/question'
import { resolveService } from '#policies/reach/resolve-service'
import { nextServedPortsOf } from '#policies/reach/service-ports'
import { findFailureOnWay, printWay, waysTo } from '#policies/reach/ways'
import { selectionOf } from '#policies/record/select-pods'
import type { WorkloadLine } from '#policies/store/lines/workload-line'
import { keyOfWorkload } from '#policies/store/lines/workload-line'
import type { ClusterAssessment } from './assess-cluster'
import { selectsPod } from './assessed-access'
import { brokenObjectsOf } from './broken-objects'
import { addressesOfCluster, isRunningCluster, showsPlatform } from './cluster-platform'
import { deniesLookups, findLackedResolvers } from './cluster-resolvers'
import { findPods } from './find-pods'
import { workloadFinderOf } from './find-workloads'
import { cutsOfPattern } from './stated-cuts'
import { findUnclosedNamespaces } from './unclosed-namespaces'
import { withUnownedPolicies } from './unowned-policies'

export function objectFactsOf(assessment: ClusterAssessment): ObjectFacts {
  const { inventory, context } = assessment
  const hasMesh = (): boolean => meshOf(context.cluster) !== undefined
  return {
    knowsEnds: (pattern) => knowsEnds(assessment, pattern),
    cutsOf: (pattern, pods) =>
      cutsOfPattern(assessment, pattern)
        .filter(({ owner }) => pods === undefined || owner !== undefined)
        .map((cut) => {
          const { namespace, direction, subject, peer, ports } = cut
          const { unknown } = evaluateDirectionPorts(populationOf(assessment), direction, subject.of, peer.of)
          const isCertain = subtractPorts(ports, unknown).size > 0
          return { namespace, direction, ...outrankingPolicyOf(assessment.policyIndex, cut), isCertain }
        }),
    isAdditive: (namespace, direction) => sideOf(assessment.policyIndex, direction, namespace).isAdditive,
    reach: (connections) => reach(populationOf(assessment), connections),
    findForwardedCall: (connections) => findForwardedCall(populationOf(assessment), connections),
    tryWays: (pattern) => tryWays(populationOf(assessment), pattern),
    resolveService: (pattern) => resolveService(populationOf(assessment), pattern),
    externalNameOf(key) {
      const service = context.cluster.services.get(key)
      return service?.type === 'ExternalName' ? service.externalName?.replace(/\.$/, '') : undefined
    },
    servedPortsOf(end) {
      const owners = ownersOfEnd(inventory, end)
      return owners.length === 0 ? undefined : owners.flatMap((owner) => nextServedPortsOf(inventory, owner))
    },
    missedSelectorOf: (line) => missedSelectorOf(assessment, line),
    lookalikesOf: (end) => lookalikesOf(assessment, end),
    findLackedResolvers: (platform) => findLackedResolvers(assessment, platform),
    deniesLookups: (end, hasRule) => deniesLookups(assessment, end, hasRule),
    findUnclosedNamespaces: () => findUnclosedNamespaces(assessment),
    addresses: () => addressesOfCluster(assessment),
    findWorkloads: workloadFinderOf(assessment),
    namespaces: () => [...assessment.namespaces, ...context.cluster.namespaces.keys()],
    services: () => [...inventory.index.servicesByName.keys()],
    hasWorkloads: (namespace) =>
      namespace === undefined ? inventory.byKey.size > 0 : inventory.byLabel.has(namespace),
    findPods: (end) => findPods(assessment, end),
    isRunning: () => isRunningCluster(assessment),
    showsAddresses: () =>
      isRunningCluster(assessment) || inventory.index.services.some(({ addresses }) => addresses.length > 0),
    showsPoliciesOf: (namespace) =>
      namespacesWithPolicies(context.cluster).has(namespace) ||
      (inventory.byLabel.has(namespace) && isRunningCluster(assessment)),
    hasMesh,
    translatesCalls: () =>
      hasMesh() ||
      agentEndsOf(populationOf(assessment)).length > 0 ||
      assessment.policyIndex.semantics.view?.seesClusterIps === true,
    showsPlatform: () => showsPlatform(assessment),
    withUnownedPolicies() {
      const kept = withUnownedPolicies(assessment)
      return kept && objectFactsOf(kept)
    },
    brokenObjects: () => brokenObjectsOf(context),
  }
}

/** An earlier tier of Calico denies whatever none of its rules matches. */
function outrankingPolicyOf(policyIndex: PolicyIndex, cut: PolicyCheck): Pick<CutEnd, 'deniedBy' | 'tier'> {
  const [denying] = policiesDenying(policyIndex, cut)
  if (denying !== undefined) return { deniedBy: printRef(denying.source.object) }
  const tier = tierDenying(policyIndex, cut)
  return tier === undefined ? {} : { deniedBy: printRef(tier.source.object), tier: tier.orderedTier?.name }
}

const namespacesWithPolicies = memoize(
  (cluster: Cluster): ReadonlySet<string> =>
    new Set([...policiesByName(cluster).values()].map(({ meta }) => meta.namespace)),
)

function knowsEnds({ inventory }: ClusterAssessment, pattern: Pattern): boolean {
  const hasPods = (end: PodsEnd): boolean =>
    end.kind === 'workload'
      ? ownersOfEnd(inventory, end).length > 0
      : isGlob(end.namespace)
        ? inventory.byKey.size > 0
        : inventory.byLabel.has(end.namespace)
  return podEndsOf(pattern).every(hasPods)
}

/** Flows alone can be older than the line. */
function missedSelectorOf(assessment: ClusterAssessment, line: WorkloadLine): SelectedPods | undefined {
  const { inventory, context } = assessment
  const owner = inventory.byKey.get(keyOfWorkload(line))
  if (!context.hasObjects || owner === undefined || owner.isHostNetwork || isGone(assessment, owner)) return undefined
  const isSelected = ({ of }: Pick<Member, 'of'>): boolean => line.selectors.some((end) => selectsPod(end, of))
  if (isSelected(assessment.endpointOf(owner)) || populationOf(assessment).podsOf(owner).some(isSelected))
    return undefined
  const selection = selectionOf(inventory, owner)
  return selection && podsIn(owner.namespace, selection.selector)
}

function lookalikesOf(assessment: ClusterAssessment, end: PodsEnd): readonly string[] {
  const { inventory } = assessment
  const named = end.kind === 'workload' ? ownersOfEnd(inventory, end) : []
  return named
    .flatMap((owner) => selectionOf(inventory, owner)?.others ?? [])
    .filter((other) => !named.includes(other) && !isGone(assessment, other))
    .map(({ namespace, name }) => `${namespace}/${name}`)
}

function reach(population: Population, question: ReachQuestion): Reached {
  const found = findExample(population, { ...question, keepsWorkloads: true })
  if (found.kind === 'allowed') {
    const policies = found.example.way === undefined ? admittingPoliciesOf(population, found.example) : undefined
    return { kind: 'allowed', example: { ...describeCall(found.example), policies } }
  }
  return found.kind === 'none' ? found : { kind: 'unknown', example: found.example && describeCall(found.example) }
}

export function findLostCall(
  before: ClusterAssessment,
  after: ClusterAssessment,
  connections: ExceptedPattern,
): ExampleCall | undefined {
  // The search takes what `earlier` allows as known, so the two states change places.
  const earlier = { population: populationOf(after), exceptions: [] }
  const found = findExample(populationOf(before), { ...connections, keepsWorkloads: true, earlier })
  return found.kind === 'allowed' ? describeCall(found.example) : undefined
}

function describeCall({ client, server, way }: Example): ExampleCall {
  return {
    example: [client.title, server.title],
    way: way && printWay(way),
    namespaces: [client, server].flatMap(({ of }) => of.namespace ?? []),
    isPresent: [client, server].every(({ owner, endpoint }) => owner !== undefined || endpoint.kind !== 'pod'),
  }
}

function findForwardedCall(population: Population, question: ReachQuestion): ExampleCall | undefined {
  for (const [client, server] of exposedPairsOf(population, question.pattern)) {
    const result = judgePair(population, question, client, server)
    if (result.kind === 'allowed' && result.example.way !== undefined) return describeCall(result.example)
  }
  return undefined
}

/** The rules of a line treat all of its pairs alike, so the first one stands for them. They name its ClusterIP themselves. */
function tryWays(population: Population, pattern: Pattern): readonly TriedWay[] {
  const [pair] = exposedPairsOf(population, pattern)
  if (pair === undefined) return []
  return waysTo(population, pair[1])
    .filter(({ kind }) => kind !== 'ClusterIP')
    .filter(({ protocol, port }) => intersectPorts(portsOfPattern(pattern), singlePort(protocol, port)).size > 0)
    .map((way) => {
      const failure = findFailureOnWay(population, ...pair, way)
      return {
        way: printWay(way),
        address: printIp(way.entrance.ip),
        isBalanced: way.kind === 'load balancer',
        keepsSource: way.service?.externalTrafficPolicy !== 'Cluster',
        deniedAt: failure && (failure.egress.decision === 'denied' ? 'egress' : 'ingress'),
      }
    })
}
