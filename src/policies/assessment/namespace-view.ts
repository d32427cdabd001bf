/** One namespace's view of the cluster's ledger: its needs, its policies and its files. */

import { printRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { addToGroup, groupBy } from '#base/group-by'
import { invariant } from '#base/invariant'
import { memoize, once } from '#base/memoize'
import { type AuditEndpoint, resolvedPod } from '#network/policy/audit/flow-endpoints'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { CompiledPolicy, Direction } from '#network/policy/rules/policy-rule'
import { isClusterDefault } from '#objects/model/cluster-default'
import { directions } from '#policies/access/access'
import { policiesByName } from '#policies/files/deployed-state'
import { ownerMarkOf } from '#policies/files/policy-fate'
import { namespaceOf } from '#policies/files/policy-manifest'
import { type PolicyRelease, releaseOfApplied } from '#policies/files/policy-release'
import { type Need, subjectOf } from '#policies/needs/need'
import type { FileView } from '#policies/reconcile/own-policies'
import { isEditablePolicy } from '#policies/reconcile/own-policies'
import type { PolicyFolder } from '#policies/reconcile/target'
import type { PodOwner } from '#policies/record/pod-owners'
import { blockedOf } from '#policies/standing/blocked'
import { failsOnReconnect } from '#policies/standing/fails-on-reconnect'
import type { Obstacle } from '#policies/standing/judge-need'
import type { Judging } from '#policies/standing/judging'
import type { NamespaceInput } from '#policies/store/workspace'
import { parseInput, rootOf } from '#policies/store/workspace'
import type { ClusterAssessment } from './assess-cluster'
import type { NamespaceRecord } from './collect-evidence'

export type NamespaceFiles = PolicyFolder & { readonly input: NamespaceInput }

/** The policies that apply in one namespace, and their evaluation. */
export type NamespacePolicies = Judging &
  Pick<ClusterAssessment, 'laterPodsOf'> & {
    readonly namespace: string
    /** Its own policies and the cluster-wide ones. */
    readonly policies: readonly CompiledPolicy[]
    /** The workloads that each policy selects in this namespace, by `printRef`. */
    readonly subjects: ReadonlyMap<string, readonly PodOwner[]>
    /** A pod of the namespace without labels. */
    readonly unlabeledPod: AuditEndpoint
  }

/** What decides whose files a decision about a need may edit. */
export type EditScope = Pick<
  ClusterAssessment,
  'clusterNeeds' | 'namespaces' | 'judged' | 'workspace' | 'today' | 'todayWithoutTrials' | 'verdictOf'
> & {
  readonly namespace: string
}

/** All of these. A function takes it only if it needs most of them, or the views of other namespaces. */
export type Assessed = ClusterAssessment &
  NamespaceRecord &
  NamespaceFiles &
  NamespacePolicies & {
    readonly assessment: ClusterAssessment
    /** The needs with an end in the namespace. */
    readonly needs: readonly Need[]
  }

const views = memoize((_assessment: ClusterAssessment) => new Map<string, Assessed>())

/** Returns the assessment as one namespace sees it. The workspace must have that namespace. */
export function viewOf(assessment: ClusterAssessment, namespace: string): Assessed {
  return getOrAdd(views(assessment), namespace, (): Assessed => {
    const { policyIndex, clusterNeeds } = assessment
    const input = assessment.workspace.get(namespace)
    invariant(input !== undefined, `the workspace has the namespace ${namespace}`)
    const needs = once(() => [...(clusterNeeds.byNamespace.get(namespace) ?? []), ...clusterNeeds.homeless])
    return {
      ...assessment,
      ...assessment.recordOf(namespace),
      assessment,
      namespace,
      input,
      root: rootOf(input),
      files: input.files,
      parsed: parseInput(namespace, input),
      get needs() {
        return needs()
      },
      policies: [namespace, ''].flatMap((name) => policiesByNamespace(policyIndex).get(name) ?? []),
      subjects: subjectsOf(assessment, namespace),
      unlabeledPod: unlabeledPodOf(assessment, namespace),
    }
  })
}

export function podWithoutLabels(namespace: string): Parameters<typeof resolvedPod>[2] {
  return { kind: 'pod', address: '', namespace, name: 'new-pod', workload: null, labels: {}, pod: undefined }
}

export function unlabeledPodOf({ policyIndex, inventory }: Judging, namespace: string): AuditEndpoint {
  return resolvedPod(policyIndex, inventory.index, podWithoutLabels(namespace))
}

const policiesByNamespace = memoize(({ policies }: PolicyIndex) =>
  groupBy(policies, ({ source }) => source.object.namespace ?? ''),
)

function subjectsOf(
  { inventory, policyIndex, endpointOf }: Pick<ClusterAssessment, 'endpointOf' | 'inventory' | 'policyIndex'>,
  namespace: string,
): Assessed['subjects'] {
  const subjects = new Map<string, PodOwner[]>()
  for (const owner of inventory.byLabel.get(namespace) ?? []) {
    const policies = directions.flatMap(
      (direction) => policiesSelecting(policyIndex, direction, endpointOf(owner).of).policies,
    )
    for (const key of new Set(policies.map(({ source }) => printRef(source.object)))) addToGroup(subjects, key, owner)
  }
  return subjects
}

/** The view of the namespace whose files can have a policy, or else the given one. */
export function viewOfPolicy(assessed: Assessed, { source: { object } }: CompiledPolicy): Assessed {
  const { namespace = '' } = object
  return assessed.workspace.has(namespace) ? viewOf(assessed.assessment, namespace) : assessed
}

export function isEditable(view: FileView, { source }: CompiledPolicy): boolean {
  return isEditablePolicy(view, source.object)
}

/** Returns the Helm release that owns a policy. A policy that the files have as plain text belongs to them. */
export function releaseOfPolicy(
  { parsed, context }: Pick<Assessed, 'context' | 'parsed'>,
  { source: { object } }: CompiledPolicy,
): PolicyRelease | undefined {
  const name = printRef(object)
  if (parsed.manifests.has(name)) return parsed.releases.get(name)
  const applied = policiesByName(context.cluster).get(name)
  const release = applied && releaseOfApplied(applied.meta)
  if (applied === undefined || release === undefined) return undefined
  const source = parsed.sources.unread?.find(({ mark }) => mark !== undefined && mark === ownerMarkOf(applied.meta))
  if (source === undefined) return release
  return { ...release, deployer: { name: source.name, problem: source.failure?.reason ?? source.blocker ?? null } }
}

/**
 * Whether the files close a direction for every pod, or a cluster-wide policy that stays does.
 * That of `namespace *` does not count, because deleting it must reopen no namespace that has lines.
 */
export function hasDefaultDeny(
  assessed: NamespacePolicies & Pick<Assessed, 'input' | 'parsed'>,
  direction: Direction,
): boolean {
  const { policyIndex, unlabeledPod, parsed, inventory, namespace, endpointOf } = assessed
  const workloads = (inventory.byLabel.get(namespace) ?? []).map(endpointOf)
  // A source that was not rendered can have the applied one.
  const countsApplied = assessed.input.isApplied || parsed.sources.unrendered.length > 0
  return policiesSelecting(policyIndex, direction, unlabeledPod.of).policies.some(
    (policy) =>
      policy.isolates &&
      !isClusterDefault(policyIndex.cluster, policy.source.object) &&
      (countsApplied || parsed.manifests.has(printRef(policy.source.object)) || closesCluster(policy)) &&
      workloads.every(({ of }) => policyIndex.semantics.matchSubject(policy.subject, of)),
  )
}

/** True for a cluster-wide policy without a `pass` rule. One that passes traffic on leaves the closing to others. */
function closesCluster({ source, rules }: CompiledPolicy): boolean {
  return !source.object.namespace && rules.every(({ action }) => action !== 'pass')
}

/** Whether a decision may edit the files of a namespace. */
export function isHeld(
  { workspace, judged }: Pick<ClusterAssessment, 'judged' | 'workspace'>,
  namespace: string,
): boolean {
  const input = workspace.get(namespace)
  return input !== undefined && (judged.has(namespace) || hasOwnPolicies(namespace, input))
}

export function hasOwnPolicies(namespace: string, input: NamespaceInput): boolean {
  for (const manifest of parseInput(namespace, input).manifests.values())
    if (namespaceOf(manifest) === namespace) return true
  return false
}

/** The directions in which a policy of this namespace decides a need. */
export function ownDirections({ namespace }: Pick<Assessed, 'namespace'>, need: Need): readonly Direction[] {
  return directions.filter((direction) => subjectOf(need, direction).owner?.namespace === namespace)
}

/** The directions that a decision about a need edits: both, if the files have the policies of both ends. */
export function editableDirections(assessed: EditScope, need: Need): readonly Direction[] {
  if (need.serverBundle !== undefined) return ownDirections(assessed, need)
  // A repair also adds to the policies of a reviewed namespace that has no files yet.
  const isRepairable = (namespace: string): boolean =>
    assessed.namespaces.has(namespace) &&
    (blockedOf(assessed.today, need) !== undefined || failsOnReconnect(assessed, need))
  return directions.filter((direction) => {
    const { namespace = '' } = subjectOf(need, direction).owner ?? {}
    return namespace === assessed.namespace || isHeld(assessed, namespace) || isRepairable(namespace)
  })
}

/** The obstacles that a rule in the files could remove. */
export function removableObstacles(
  assessed: EditScope,
  need: Need,
  { obstacles } = assessed.verdictOf(need),
): readonly Obstacle[] {
  const editable = obstacles.length === 0 ? [] : editableDirections(assessed, need)
  return obstacles.filter(({ direction }) => editable.includes(direction))
}

export function heldNamespacesOf(assessment: ClusterAssessment): readonly string[] {
  return [...assessment.workspace.keys()].filter((namespace) => isHeld(assessment, namespace))
}
