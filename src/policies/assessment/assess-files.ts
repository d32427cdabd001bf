/** Evaluates every connection of a namespace under the policy files and the other applied policies. */

import { printRef } from '#base/finding'
import { addToGroup } from '#base/group-by'
import { memoize } from '#base/memoize'
import { type Context, createContext } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import type { Period } from '#flows/directory'
import type { Instant } from '#flows/instant'
import type { EndpointPool } from '#flows/intern-endpoints'
import { createFlowEvaluator, type FlowEvaluator } from '#network/policy/audit/evaluate-flow'
import { type AuditEndpoint, resolvedPod } from '#network/policy/audit/flow-endpoints'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { CompiledPolicy, Direction } from '#network/policy/rules/policy-rule'
import type { Cluster } from '#objects/model/cluster'
import type { Coverage } from '#policies/coverage/measure-coverage'
import { type Decisions, type Denial, decisionsFile, parseDecisions } from '#policies/decisions/decisions'
import { deployedState, type LeftOutPolicy } from '#policies/files/deployed-state'
import { type ParsedFiles, type PolicyFiles, parsePolicyFiles, rejectErrors } from '#policies/files/policy-files'
import type { PlainDirectory, Rendering } from '#policies/files/rendering'
import type { Need } from '#policies/needs/need'
import { withCilium } from '#policies/record/flow-engine'
import type { PodOwner } from '#policies/record/pod-owners'
import { createRevisions, endpointOfOwner, type Revisions } from '#policies/record/revisions'
import type { PodInventory } from '#policies/record/select-pods'
import type { TrafficRecord } from '#policies/record/traffic-record'
import type { DeclaredTraffic } from '#policies/rules/declared-rules'
import { directions, type Obstacle, type Standing } from '#policies/standing/judge-need'
import { createLedger, type Ledger } from '#policies/standing/ledger'

/** Everything that the files are compared with. */
export type Evidence = {
  readonly context: Context
  readonly namespace: string
  /** The directory as the user named it, with a final slash. */
  readonly root: string
  readonly rendering: Rendering | PlainDirectory | undefined
  /** What the user denied in the reviews of other namespaces. */
  readonly otherDenials?: readonly Denial[] | undefined
  readonly isFromCilium: boolean
  readonly inventory: PodInventory
  readonly ends: EndpointPool
  readonly record: TrafficRecord
  readonly probePortsOf: (owner: PodOwner) => readonly number[] | undefined
  /** The times of the first and the last flow. */
  readonly period: Period | undefined
  readonly declared: readonly DeclaredTraffic[]
  readonly later: readonly Cluster[]
  /** The namespaces whose workloads only the repository has. */
  readonly unlisted: ReadonlySet<string>
  /** When each workload last recorded a flow of its own. */
  readonly lastRecorded: ReadonlyMap<PodOwner, Instant>
  readonly coverage: Coverage
  /** A rule without a connection since then is unused. With `isSinceGiven`, only scheduled jobs keep older connections. */
  readonly since: Instant
  readonly isSinceGiven: boolean
}

export type Assessment = Evidence & {
  /** The cluster with the policies that it has now. */
  readonly applied: Context
  readonly isPluginUnknown: boolean
  readonly files: PolicyFiles
  readonly parsed: ParsedFiles
  readonly leftOut: readonly LeftOutPolicy[]
  readonly alternatives: readonly PolicyIndex[]
  readonly before: PolicyIndex | undefined
  readonly decisions: Decisions
  readonly policyIndex: PolicyIndex
  readonly evaluator: FlowEvaluator
  readonly revisions: Revisions
  /** A pod of the namespace without labels. */
  readonly newcomer: AuditEndpoint
  readonly endpointOf: (owner: PodOwner) => AuditEndpoint
}

export type Assessed = Assessment &
  Ledger & {
    /** The workloads that each policy selects in this namespace, by `printRef`. */
    readonly subjects: ReadonlyMap<string, readonly PodOwner[]>
  }

export function compileFiles(evidence: Evidence, files: PolicyFiles): Assessment {
  const { namespace, root, inventory, ends } = evidence
  const parsed = parsePolicyFiles(files, namespace, root, evidence.rendering)
  const decisions = parseDecisions(files.get(decisionsFile) ?? '', namespace, root + decisionsFile)
  const { cluster, leftOut, alternatives, before } = deployedState(evidence.context.cluster, parsed, namespace)
  const merged = createContext({ cluster }, evidence.context.options)
  const isOpen = evidence.isFromCilium && merged.environment.policyEngine.source === 'default'
  const context = { ...(isOpen ? withCilium(merged) : merged), hasObjects: evidence.context.hasObjects }
  const { base: policyIndex, findings } = preparedPoliciesOf(context)
  rejectErrors(
    findings.filter(({ object }) => object !== undefined && parsed.manifests.has(printRef(object))),
    root,
  )
  const pod = {
    kind: 'pod',
    address: '',
    namespace,
    name: 'new-pod',
    workload: null,
    labels: {},
    pod: undefined,
  } as const
  return {
    ...evidence,
    isPluginUnknown: context.environment.policyEngine.source === 'default',
    applied: isOpen ? withCilium(evidence.context) : evidence.context,
    context,
    files,
    parsed,
    leftOut,
    alternatives: alternatives.map((one) => preparedPoliciesOf({ ...context, cluster: one }).base),
    before: before && preparedPoliciesOf({ ...context, cluster: before }).base,
    decisions,
    policyIndex,
    evaluator: createFlowEvaluator(policyIndex, inventory.index, ends),
    revisions: createRevisions(inventory, policyIndex),
    newcomer: resolvedPod(policyIndex, inventory.index, pod),
    endpointOf: memoize((owner: PodOwner) => endpointOfOwner(inventory, policyIndex, owner)),
  }
}

export function isEditable({ parsed, namespace }: Assessment, { source: { object } }: CompiledPolicy): boolean {
  const isKnownKind = object.kind === 'CiliumNetworkPolicy' || object.kind === 'NetworkPolicy'
  return isKnownKind && object.namespace === namespace && parsed.manifests.has(printRef(object))
}

export const defaultDenyName = 'zz-default-deny'

/** Whether the files close a direction for every pod. */
export function hasDefaultDeny(assessment: Assessment, direction: Direction): boolean {
  const { policyIndex, newcomer, parsed, inventory, namespace, endpointOf } = assessment
  const workloads = (inventory.byLabel.get(namespace) ?? []).map(endpointOf)
  return policiesSelecting(policyIndex, direction, newcomer.of).policies.some(
    ({ isolates, source, subject }) =>
      isolates &&
      parsed.manifests.has(printRef(source.object)) &&
      workloads.every(({ of }) => policyIndex.semantics.matchSubject(subject, of)),
  )
}

export function assessConnections(assessment: Assessment): Assessed {
  const { inventory, namespace, policyIndex, endpointOf } = assessment
  const subjects = new Map<string, PodOwner[]>()
  for (const owner of inventory.byLabel.get(namespace) ?? []) {
    const policies = directions.flatMap(
      (direction) => policiesSelecting(policyIndex, direction, endpointOf(owner).of).policies,
    )
    for (const key of new Set(policies.map(({ source }) => printRef(source.object)))) addToGroup(subjects, key, owner)
  }
  return { ...assessment, ...createLedger({ ...assessment, deployed: assessment.parsed.deployed }), subjects }
}

export { directions }

/** The directions in which a policy of this namespace decides a need. */
export function ownDirections({ namespace }: Evidence, { source, target }: Need): readonly Direction[] {
  return directions.filter((direction) => (direction === 'ingress' ? target : source).owner?.namespace === namespace)
}

/** The obstacles that a rule of this namespace could remove. */
export function ownObstacles(evidence: Evidence, need: Need, { obstacles }: Standing): readonly Obstacle[] {
  const own = obstacles.length === 0 ? [] : ownDirections(evidence, need)
  return obstacles.filter(({ direction }) => own.includes(direction))
}
