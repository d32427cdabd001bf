/** The query of `policy isolate`: the policies that cut a workload off, and what they will and will not stop. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { compareText } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { platformOf } from '#diagnosis/context/platform/detect-platform'
import { downAgentOf } from '#diagnosis/context/platform/policy-enforcement'
import {
  type Cause,
  isPlaced,
  type Unfiltered,
  unfilteredIpv4EgressOf,
  whyUnfiltered,
} from '#diagnosis/context/platform/unfiltered-traffic'
import { badRequest } from '#diagnosis/context/query-error'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import type { Instant } from '#flows/instant'
import { membershipOf } from '#network/istio/membership'
import { classOf } from '#network/policy/evaluate/classify'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { CompiledPolicy } from '#network/policy/rules/policy-rule'
import type { Cluster } from '#objects/model/cluster'
import { keyOf } from '#objects/model/meta'
import type { ApiServerCall } from '#objects/model/platform-object'
import { platformObjectsOf } from '#objects/model/platform-object'
import type { Pod } from '#objects/model/pod'
import { type LabelSelector, matchesSelector } from '#objects/model/selector'
import { eksClusterPolicyKind } from '#objects/model/tier-policy'
import { directions, podsIn, selectAll } from '#policies/access/access'
import { type ClusterAssessment, createAssessor } from '#policies/assessment/assess-cluster'
import { collectEvidence } from '#policies/assessment/collect-evidence'
import { chooseDenyKind, type DenyKind, resourceOfKind } from '#policies/deny/deny-kinds'
import { findHostWorkloads, printHostWorkload } from '#policies/deny/host-pods'
import { printEndOfIsolation } from '#policies/deny/list-isolations'
import type { DenyManifest } from '#policies/deny/render-deny-policies'
import { isolationPriority, isolationTier, renderIsolation } from '#policies/deny/render-isolation'
import { isDeclared, needTitle } from '#policies/needs/need'
import { type Pattern, type PatternEnd, printPattern } from '#policies/patterns/pattern'
import { findExample } from '#policies/reach/find-example'
import { wirePortsBetween } from '#policies/reach/mesh-access'
import { populationOf, presentOwnersOf } from '#policies/reach/population'
import type { PodOwner } from '#policies/record/pod-owners'
import { appliedInput } from '#policies/store/workspace'
import { findWorkload } from '#policies/trial/find-subject'
import { describeSubject, type TrialSubject, trialIdOf } from '#policies/trial/trial-marks'
import { servicesOf, type TrialWorkload, workloadsMatching } from '#policies/trial/trial-workloads'

export type IsolationPlan = {
  readonly kind: 'policies'
  readonly subject: TrialSubject
  readonly denyKind: DenyKind
  readonly selector: LabelSelector
  readonly manifests: readonly DenyManifest[]
  /** The other workloads with its labels. */
  readonly alsoSelected: readonly TrialSubject[]
  /** The declared connections to the selected pods that work today. */
  readonly declaredCalls: readonly string[]
  /** The other workloads that a rule admits. It is empty if no policy limits the clients. */
  readonly admitted: readonly string[]
  readonly services: readonly string[]
  /** The webhooks and aggregated APIs behind those Services whose failure the API server does not ignore. */
  readonly requiredCalls: readonly ApiServerCall[]
  /** The policies that can allow or pass a connection before the isolation sees it. */
  readonly earlierPolicies: readonly string[]
  /** In Istio's ambient mode, a probe comes from an address outside the cluster. */
  readonly stopsProbes: boolean
  /** Why the policies may have no effect on some nodes. */
  readonly doubt: string | undefined
  /** The selected pods that the isolation does not stop, or may not. */
  readonly unfilteredPods: readonly UnfilteredPods[]
  readonly unfilteredEgress: Unfiltered | undefined
  readonly endCommand: string
}

export type UnfilteredPods = Cause & { readonly names: readonly string[] }

/** No policy of any kind stops the pods. */
export type NoEnforcement = { readonly kind: 'unenforced'; readonly subject: TrialSubject; readonly reason: string }

export type NoIsolation = {
  readonly kind: 'unsupported'
  readonly subject: TrialSubject
  readonly reason: string
  /** The patterns of the access that its rules give it. It is undefined if it has access without any rule. */
  readonly removable: readonly string[] | undefined
}

/** `text` is `[NAMESPACE/][KIND/]NAME`. */
export function planIsolation(
  context: Context,
  text: string,
  now: Instant,
): IsolationPlan | NoIsolation | NoEnforcement {
  const { cluster } = context
  const workload = findWorkload(cluster, text, context.namespace)
  const { namespace, pods } = workload
  const subject = { namespace, workload: workload.workload }
  const selector = selectorToIsolate(workload)
  const choice = chooseDenyKind(cluster, 'isolation')
  if (choice.answer !== 'yes' && platformOf(cluster).enforcement.kind === 'none')
    return { kind: 'unenforced', subject, reason: choice.reason }
  const placed = pods.filter(isPlaced)
  const certain = findUnfilteredPods(cluster, placed).filter(({ isUncertain }) => !isUncertain)
  if (placed.length > 0 && certain.flatMap(({ names }) => names).length === placed.length)
    return { kind: 'unenforced', subject, reason: `its pods ${certain.map(({ clause }) => clause).join(', or ')}` }

  const assessment = assessApplied(context, now)
  if (choice.answer !== 'yes')
    return { kind: 'unsupported', subject, reason: choice.reason, removable: removablePatterns(assessment, workload) }

  const denyKind = choice.kind
  const onHost = denyKind.name === eksClusterPolicyKind ? findHostWorkloads(cluster, [podsIn('*')]) : []
  const unlabeled = onHost.find(({ labels }) => labels === undefined)
  if (unlabeled !== undefined) {
    const reason = `EKS would also deny the node of ${printHostWorkload(unlabeled)}, which uses the host network; give that pod a label of its own`
    return { kind: 'unsupported', subject, reason, removable: removablePatterns(assessment, workload) }
  }
  const spared = onHost.map((one) => podsIn(one.namespace, { ...selectAll, matchLabels: one.labels ?? {} }))
  const selected = workloadsMatching(cluster, namespace, selector)
  const isSelected = (owner: PodOwner | undefined): boolean =>
    owner?.namespace === namespace && [...owner.running.values()].some((labels) => matchesSelector(selector, labels))
  const calls = [...assessment.clusterNeeds.all.values()].filter(
    (need) =>
      isDeclared(need) &&
      isSelected(need.target.owner) &&
      !isSelected(need.source.owner) &&
      assessment.verdictOf(need).kind !== 'denied' &&
      need.uses.some(({ isProbe }) => !isProbe),
  )
  const services = [...new Set(selected.flatMap((one) => servicesOf(cluster, one)).map(({ meta }) => keyOf(meta)))]
  const callers = new Set(calls.map(({ source }) => source.owner))
  return {
    kind: 'policies',
    subject,
    denyKind,
    selector,
    manifests: renderIsolation(denyKind, subject, selector, spared),
    alsoSelected: selected.filter((other) => other !== workload),
    declaredCalls: calls.map(needTitle),
    admitted: admittedClients(assessment, isSelected)
      .filter((owner) => !callers.has(owner))
      .map((owner) => `${owner.namespace}/${owner.name}`)
      .sort(compareText),
    services,
    requiredCalls: platformObjectsOf(cluster, 'api-extension')
      .flatMap((extension) => extension.calls)
      .filter((call) => call.isRequired && services.includes(keyOf(call))),
    earlierPolicies: findEarlierPolicies(assessment.policyIndex, denyKind, pods),
    stopsProbes: denyKind.form === 'cilium' && pods.some((pod) => membershipOf(cluster, pod) === 'ambient'),
    doubt: downAgentOf(cluster)?.reason,
    unfilteredPods: findUnfilteredPods(cluster, selected.flatMap((one) => one.pods).filter(isPlaced)),
    unfilteredEgress: unfilteredIpv4EgressOf(cluster),
    endCommand: printEndOfIsolation(trialIdOf(subject), [resourceOfKind(denyKind)]),
  }
}

function findUnfilteredPods(cluster: Cluster, pods: readonly Pod[]): readonly UnfilteredPods[] {
  return [...groupBy(pods, (pod) => whyUnfiltered(cluster, pod))].flatMap(([cause, own]) =>
    cause === undefined ? [] : { ...cause, names: own.map(({ meta }) => meta.name) },
  )
}

export function hasUnfilteredTraffic({ unfilteredPods, unfilteredEgress }: IsolationPlan): boolean {
  return unfilteredPods.length > 0 || unfilteredEgress !== undefined
}

function selectorToIsolate(workload: TrialWorkload): LabelSelector {
  const { pods, selector } = workload
  if (pods.length === 0)
    throw badRequest(`${describeSubject(workload)} uses the host network, so no policy can select it; stop its pods`)
  if (selector === undefined)
    throw badRequest(
      `the pods of ${describeSubject(workload)} have no lasting label, so no policy can select only them; add one with kubectl label`,
    )
  return selector
}

function assessApplied(context: Context, now: Instant): ClusterAssessment {
  const evidence = collectEvidence(context, { now }, directoryOfCluster(context.cluster)).finish([])
  const workspace = new Map([...evidence.namespaces].map((name) => [name, appliedInput()]))
  return createAssessor(evidence)(workspace, new Set())
}

/** `--remove` refuses a pattern that nothing allows, so only the others are listed. */
function removablePatterns(
  assessment: ClusterAssessment,
  { namespace, workload, pods }: TrialWorkload,
): readonly string[] | undefined {
  const { policyIndex } = assessment
  const isClosed = (pod: Pod): boolean =>
    directions.every((direction) =>
      policiesSelecting(policyIndex, direction, classOf(policyIndex, { kind: 'pod', pod })).policies.some(
        ({ isolates }) => isolates,
      ),
    )
  if (!pods.every(isClosed)) return undefined
  const own: PatternEnd = {
    kind: 'workload',
    namespace,
    workloadKind: workload.kind.toLowerCase(),
    name: workload.name,
  }
  const others: readonly PatternEnd[] = [{ kind: 'labels', namespace: '*', labels: {} }, { kind: 'internet' }]
  return others
    .flatMap((other): readonly Pattern[] => [
      { client: own, server: other, ports: undefined },
      { client: other, server: own, ports: undefined },
    ])
    .filter((pattern) => findExample(populationOf(assessment), { pattern, exceptions: [] }).kind === 'allowed')
    .map(printPattern)
}

function admittedClients(assessment: ClusterAssessment, isSelected: (owner: PodOwner) => boolean): readonly PodOwner[] {
  const population = populationOf(assessment)
  const owners = presentOwnersOf(assessment.inventory).filter(({ isHostNetwork }) => !isHostNetwork)
  const servers = owners
    .filter(isSelected)
    .flatMap(population.podsOf)
    .filter(({ of }) => policiesSelecting(assessment.policyIndex, 'ingress', of).policies.some((one) => one.isolates))
  if (servers.length === 0) return []
  const canCall = (owner: PodOwner): boolean =>
    population
      .podsOf(owner)
      .some((client) => servers.some((server) => wirePortsBetween(population, client, server).allowed.size > 0))
  return owners.filter((owner) => !isSelected(owner) && canCall(owner))
}

function findEarlierPolicies(index: PolicyIndex, denyKind: DenyKind, pods: readonly Pod[]): readonly string[] {
  const selecting = pods.flatMap((pod) =>
    directions.flatMap(
      (direction) => policiesSelecting(index, direction, classOf(index, { kind: 'pod', pod })).policies,
    ),
  )
  const earlier = selecting.filter(
    (policy) => policy.rules.some(({ action }) => action !== 'deny') && canComeFirst(policy, denyKind),
  )
  return [...new Set(earlier.map(({ source }) => printRef(source.object)))].sort()
}

function canComeFirst({ tier, orderedTier, priority }: CompiledPolicy, { form, hasTier }: DenyKind): boolean {
  // A deny rule of Cilium always wins.
  if (form === 'cilium') return false
  if (form !== 'calico') return tier === 'admin' && priority <= isolationPriority
  if (orderedTier === undefined) return false
  if (hasTier) return orderedTier.name !== isolationTier && orderedTier.order <= isolationPriority
  return orderedTier.name !== 'default' || priority <= isolationPriority
}
