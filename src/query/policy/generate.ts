/** The `generate` query: least-privilege policies from recorded flows and declared dependencies, checked against both. */

import { didYouMean } from '#base/closest-name'
import { distinctValues } from '#base/distinct-values'
import { type Finding, printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { shortNamesAmong } from '#base/short-names'
import { joinWithLimit, pluralize } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { type Coverage, coverageOf, gapFinding } from '#diagnosis/context/coverage/coverage'
import { gapMayHidePods } from '#diagnosis/context/coverage/object-gaps'
import { contextFinding } from '#diagnosis/context/findings'
import { warnIfDraftUnenforced } from '#diagnosis/context/platform/enforcement'
import { pluginViewOf } from '#diagnosis/context/platform/plugin-view'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { badRequest, QueryError } from '#diagnosis/context/query-error'
import type { Report } from '#diagnosis/context/report'
import type { DeclaredConnection } from '#diagnosis/dependencies/declared-connections'
import { isCaptureGap } from '#flows/capture-gaps'
import { type Directory, emptyDirectory, joinDirectories, type Period } from '#flows/directory'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import type { ObservedFlow } from '#flows/observed-flow'
import { workloadOfPod } from '#flows/pod-workload'
import { createRecordedPeriod, describeOneDirection, extendRecordedPeriod } from '#flows/recorded-period'
import { ciliumSettingsOf } from '#network/cilium/policy/options'
import { createFlowEvaluator, evaluateFlow } from '#network/policy/audit/evaluate-flow'
import { droppedRules, printDroppedRule } from '#network/policy/lint/dropped-rules'
import { gapMayHideKinds } from '#objects/model/gap'
import { kindOfAlias } from '#objects/model/kind-aliases'
import { assumeProbes } from '#policies/assessment/assume-probes'
import { collectEvidence } from '#policies/assessment/collect-evidence'
import { createBlockFinder } from '#policies/assessment/find-block'
import { isSilent } from '#policies/coverage/silent-workloads'
import { generateFinding } from '#policies/findings/generate-findings'
import type { WorkloadFilter } from '#policies/generate/choose-targets'
import { type GeneratedPolicy, type GenerationResult, generatePolicies } from '#policies/generate/generate-policies'
import type { PolicyVerification } from '#policies/generate/verify-policies'
import { buildNeeds } from '#policies/needs/build-needs'
import { declaredTraffic } from '#policies/needs/declared-traffic'
import type { Need } from '#policies/needs/need'
import { withCilium, withEngineOfFlows, withOnlyPolicies } from '#policies/record/flow-engine'
import type { FlowQuery } from '#policies/record/flow-query'
import { addFlowsToCollector, createFlowCollector, type FlowCollector } from '#policies/record/gather-flows'
import { ownerOfPod } from '#policies/record/pod-owners'
import type { PolicyKind } from '#policies/record/policy-name'
import { connectionFlowsOf } from '#policies/record/traffic-record'
import { clusterOptionsOf } from '#policies/rules/cluster-options'
import type { DeclaredTraffic } from '#policies/rules/declared-rules'
import type { MergeMode } from '#policies/rules/merge-rules'
import { type DeclaredVerification, verifyDeclared } from '#policies/standing/verify-declared'
import {
  blockFinding,
  reportWithheld,
  unlessBlocked,
  unmergedFinding,
  withholdBlocked,
  withholdNeeds,
} from './draft-blocks'
import { findUnusual, reportChanging, reportUnusual, unexplainedAmong } from './draft-findings'
import { proposedNeeds } from './proposed-needs'
import { unusualInRange } from './unusual-in-range'

export type GenerateRequest = {
  readonly kind: PolicyKind
  /** `NS/NAME`, `NS/KIND/NAME`, or `NAME` with `namespace`. The workload only has to appear in the flows. */
  readonly workload?: string | undefined
  readonly namespace?: string | undefined
  readonly allNamespaces?: boolean | undefined
  /** Also allows the dependencies and entry points that the objects declare, and cluster DNS. */
  readonly declared?: boolean | undefined
  readonly allowDns?: boolean | undefined
  /** Allows external peers by their recorded DNS names. Requires the kind `ciliumnetworkpolicy`, where it is the default. */
  readonly fqdn?: boolean | undefined
  /** Merges the rules for pods on one port into a rule for their namespace, or for all namespaces. */
  readonly merge?: MergeMode | undefined
  /**
   * Whether an unidentified peer gets a rule if its IP was later given to another pod. By default it does, unless that
   * pod is denied today.
   */
  readonly recycledIps?: boolean | undefined
}

export type GenerateResult = {
  /** The generated policies. Empty if they failed verification against the recorded flows. */
  readonly policies: readonly GeneratedPolicy[]
  readonly proof: PolicyVerification
  /** The times of the first and the last flow. */
  readonly period?: Period
  /** Set if the request has `declared`. */
  readonly declared?: DeclaredVerification
  readonly findings: readonly Finding[]
  readonly coverage: Coverage
}

type GenerateQuery = FlowQuery<Report<GenerateResult> & { readonly generated: GenerationResult }> & {
  /** Takes the whole record, if `add` gets only the flows of a time range. It decides which connections are usual. */
  readonly addRecord: (flows: readonly ObservedFlow[]) => void
}

/** With one of these, the drafts cut a known connection, or leave open what must be closed. */
const failingCodes: readonly string[] = [
  'generate.unexplained',
  'generate.allows-blocked',
  'generate.selects-nobody',
  'generate.denies-declared',
]

const blindingCodes: readonly string[] = ['flows.not-captured', 'generate.may-block-recorded']

export function queryGenerate(
  given: Context,
  request: GenerateRequest,
  directory: Directory = emptyDirectory,
): GenerateQuery {
  const choice = targetChoiceOf(request)
  if (request.fqdn === true && request.kind !== 'ciliumnetworkpolicy') {
    throw badRequest('a NetworkPolicy cannot match DNS names; generate a ciliumnetworkpolicy instead')
  }
  if (request.kind === 'ciliumnetworkpolicy' && pluginViewOf(given).lacksEntityRules)
    throw badRequest('GKE Dataplane V2 has no CiliumNetworkPolicy; generate a networkpolicy instead')
  const known = joinDirectories(directoryOfCluster(given.cluster), directory)
  const collector = createFlowCollector(known, request.recycledIps !== true)
  const collection = collectEvidence(given, { namespace: choice.namespace }, known)
  const usesFqdns =
    request.fqdn ?? (request.kind === 'ciliumnetworkpolicy' && ciliumSettingsOf(given.cluster).hasL7Proxy)
  const recorded = createRecordedPeriod()
  let context = given
  let wholeRecord: typeof collection | undefined
  return {
    addRecord(flows) {
      wholeRecord ??= collectEvidence(given, { namespace: choice.namespace }, known)
      wholeRecord.add(flows)
    },
    add: (flows) => {
      context = withEngineOfFlows(context, flows)
      extendRecordedPeriod(recorded, flows)
      addFlowsToCollector(collector, connectionFlowsOf(collector.ends.index, flows))
      collection.add(flows)
    },
    finish: (parseFindings) => {
      const { period } = recorded
      const evidence = assumeProbes(collection.finish(parseFindings))
      const withEngine = request.kind === 'ciliumnetworkpolicy' ? withCilium(context) : context
      const needs = buildNeeds(withEngine, evidence)
      const finder = createBlockFinder(context, () => evidence)
      const withheld = withholdBlocked(context, collector, finder)
      const whole = wholeRecord && assumeProbes(wholeRecord.finish(parseFindings))
      const unusual =
        whole === undefined
          ? findUnusual(evidence, needs, finder)
          : unusualInRange(
              context,
              collector,
              { evidence, needs },
              { evidence: whole, needs: buildNeeds(withEngine, whole) },
            )
      const unexplained = unexplainedAmong(unusual)
      withholdNeeds(context, collector, evidence, unexplained)
      const isPermitted = (need: Need): boolean =>
        !finder?.ofNeed(need) && ![need, need.standIn].some((one) => one && unexplained.has(one))
      const traffic = request.declared
        ? declaredTraffic(usesFqdns ? withCilium(context) : context, { usesFqdns, hasFlows: period !== undefined })
        : undefined
      let drafted = context
      const generated = generatePolicies(collector, {
        ...clusterOptionsOf(context),
        kind: request.kind,
        choice,
        needs: proposedNeeds(context, evidence, needs, isPermitted),
        declared: traffic?.filter((one) => !finder?.ofDeclared(one)),
        allowsDns: request.allowDns === true || request.declared === true,
        usesFqdns,
        merge: finder === undefined ? request.merge : undefined,
        captureGaps: parseFindings.filter(isCaptureGap),
        recycledIps: request.recycledIps === false ? 'all' : deniedToday(context, collector),
        applied: context.cluster.networkPolicies,
        engine(drafts) {
          drafted = withOnlyPolicies(context, drafts)
          const { base, findings } = preparedPoliciesOf(drafted)
          return { policyIndex: base, findings: findings.filter(({ severity }) => severity === 'error') }
        },
      })
      const { proof } = generated
      const isWanted = unlessBlocked(context, finder)
      const declared = request.declared ? verifyDeclared(context, drafted, isWanted) : undefined
      const undeclared = (traffic ?? []).flatMap(
        (one) => (finder && isDrafted(generated, one) && finder.ofDeclared(one)) || [],
      )
      const oneDirection = known.history === undefined ? describeOneDirection(recorded) : undefined
      const findings = [
        ...deniedDeclaredFindings(declared ?? verifySilentClients(context, drafted, generated, isWanted)),
        ...distinctValues([
          ...reportWithheld(withheld, collector, generated),
          ...undeclared.map((block) => blockFinding(block, false)),
        ]),
        ...(finder !== undefined && request.merge !== undefined ? [unmergedFinding] : []),
        // The generator reports the capture gaps of the chosen workloads.
        ...parseFindings.filter((finding) => !isCaptureGap(finding) || finding.object === undefined),
        ...(oneDirection === undefined ? [] : [generateFinding('generate.one-direction', { message: oneDirection })]),
        ...generated.findings,
        ...reportUnusual(unusual, generated),
        ...reportChanging(evidence, needs, generated),
        ...reportDropped(context, generated),
        ...reportUnmatched(generated),
      ]
      const policies =
        proof.faults.length > 0
          ? []
          : generated.policies.map(({ target: { kind, name }, ...policy }) => ({ ...policy, target: { kind, name } }))
      // Verification uses only the generated policies, so unread policies cannot affect it. Unread pods and Services can.
      const gaps = context.gaps.filter((gap) =>
        policies.some(
          ({ namespace }) => gapMayHidePods(gap, namespace) || gapMayHideKinds(gap, ['Service'], namespace),
        ),
      )
      const isBlind = findings.some(({ code }) => blindingCodes.includes(code))
      const hasFault = findings.some(({ code }) => failingCodes.includes(code))
      return {
        result: {
          policies,
          proof,
          ...(period && { period }),
          ...(declared && { declared }),
          findings,
          coverage: coverageOf(context, gaps),
        },
        status:
          proof.denied + (declared?.denied.length ?? 0) > 0 || proof.faults.length > 0 || hasFault
            ? 'failed'
            : gaps.length > 0 || isBlind
              ? 'unknown'
              : 'ok',
        findings: [
          ...context.findings.filter(({ severity }) => severity === 'error'),
          ...warnIfDraftUnenforced(context),
          ...gaps.map(gapFinding),
        ],
        generated,
      }
    },
  }
}

/** Whether an end of a declared connection is in a namespace with a draft. */
function isDrafted({ policies }: GenerationResult, { source, target }: DeclaredTraffic): boolean {
  return [source, target].some(
    (end) => end.kind === 'pod' && policies.some(({ namespace }) => namespace === end.pod.namespace),
  )
}

/** The flows cannot speak for a workload that has none, but its settings can. */
function verifySilentClients(
  context: Context,
  drafted: Context,
  { inventory, policies }: GenerationResult,
  isWanted: (connection: DeclaredConnection) => boolean,
): DeclaredVerification | undefined {
  const hasSilent = [...inventory.byKey.values()].some((owner) => owner.running.size > 0 && isSilent(owner))
  if (!context.hasObjects || !hasSilent || policies.length === 0) return undefined
  return verifyDeclared(context, drafted, (connection) => {
    const { caller } = connection
    if (caller.kind !== 'workload' || !isWanted(connection)) return false
    const { meta } = caller.workload
    const workload = meta.kind === 'Pod' ? workloadOfPod(meta) : meta
    return isSilent(ownerOfPod(inventory, { ...meta, workload }))
  })
}

/** A draft keeps the rules of an applied NetworkPolicy, so this concerns Cilium's policies. */
function reportDropped(context: Context, { policyIndex }: GenerationResult): readonly Finding[] {
  if (context.cluster.ciliumPolicies.size === 0) return []
  const dropped = droppedRules(preparedPoliciesOf(context).base.policies, policyIndex.policies)
  return [...groupBy(dropped, ({ policy }) => printRef(policy.source.object)).values()].map((rules) =>
    generateFinding('generate.applied-rule', {
      message: `the draft replaces it, and drops ${joinWithLimit([...new Set(rules.map(printDroppedRule))], 5)}`,
      hint: 'copy such a rule into the draft unless nothing needs it; portolan policy review edits policies in place',
      object: rules[0].policy.source.object,
    }),
  )
}

function reportUnmatched({ unmatched }: GenerationResult): readonly Finding[] {
  if (unmatched.length === 0) return []
  const message = `Cilium would deny ${pluralize(unmatched.length, 'recorded connection')}, because its ipBlock rules match neither nodes, nor pods, nor the API server: ${joinWithLimit(unmatched, 3)}`
  return [
    contextFinding('environment.generated-policy-denies', { message, hint: 'generate a ciliumnetworkpolicy instead' }),
  ]
}

export function deniedDeclaredFindings(verification: DeclaredVerification | undefined): readonly Finding[] {
  return (verification?.denied ?? [])
    .slice(0, 20)
    .map((text) => generateFinding('generate.denies-declared', { message: `the draft denies ${text}` }))
}

function deniedToday(context: Context, { ends }: FlowCollector): (flow: ObservedFlow) => boolean {
  let evaluator: ReturnType<typeof createFlowEvaluator> | undefined
  return (flow) => {
    evaluator ??= createFlowEvaluator(preparedPoliciesOf(context).base, ends.index)
    return evaluateFlow(evaluator, flow).kind === 'denied'
  }
}

export function targetChoiceOf({ workload, namespace, allNamespaces }: GenerateRequest): WorkloadFilter {
  if (allNamespaces === true && (workload !== undefined || namespace !== undefined)) {
    throw badRequest('--all-namespaces cannot be combined with NS/WORKLOAD or --namespace')
  }
  if (workload === undefined) {
    if (namespace === undefined && allNamespaces !== true) throw badRequest('specify NS/WORKLOAD, -n NS or -A')
    return namespace === undefined ? {} : { namespace }
  }
  const parts = workload.split('/')
  if (parts.length > 3 || parts.includes('')) throw badRequest(`"${workload}" is not NS/NAME, NS/KIND/NAME or NAME`)
  const [name = '', kind, own] = orderOf(parts, namespace)
  if (own !== undefined && namespace !== undefined && own !== namespace) {
    throw badRequest(`${workload} is in namespace ${own} but --namespace is ${namespace}; remove one of them`)
  }
  if (kind === 'Service')
    throw badRequest(`${workload} is a Service, but policies select pods; specify the workload behind it`)
  const place = own ?? namespace
  if (place === undefined) throw badRequest(`specify the namespace of ${workload}: NS/${workload}, or --namespace NS`)
  return { namespace: place, name, ...(kind !== undefined && { kind }) }
}

/** Returns name, kind and namespace. When a namespace is given separately, `deploy/web` is a kind and a name, as in kubectl. */
function orderOf(parts: readonly string[], namespace: string | undefined): readonly (string | undefined)[] {
  const [first = '', second, third] = parts
  // An unknown kind may belong to an operator, such as Rollout.
  if (third !== undefined) return [third, kindOfAlias(second ?? '') ?? second, first]
  if (second === undefined) return [first]
  const kind = namespace === undefined || namespace === first ? undefined : kindOfAlias(first)
  return kind === undefined ? [second, undefined, first] : [second, kind]
}

export function rejectEmptySelection(
  { namespace, kind, name }: WorkloadFilter,
  { policies, known, findings }: GenerationResult,
  isDeclared = false,
): void {
  if (policies.length > 0) return
  const request = [namespace, kind, name].filter((part) => part !== undefined).join('/')
  const ownFindings = findings.filter(({ code }) => code === 'generate.no-labels' || code === 'generate.bad-name')
  if (ownFindings.length > 0) {
    const next = ownFindings.find(({ hint }) => hint !== undefined)?.hint ?? 'give the pods a stable label'
    throw new QueryError('usage.not-found', `cannot generate a policy (see the findings above); ${next}`)
  }
  if (findings.some(({ code }) => code === 'generate.capture-incomplete'))
    throw new QueryError('usage.not-found', 'cannot generate a policy without recorded flows; fix the capture first')
  const near = known.filter((one) => namespace === undefined || one.startsWith(`${namespace}/`))
  const names = near.length > 0 ? near : known
  const response =
    names.length === 0
      ? isDeclared
        ? 'the input has no workload'
        : 'the flows include no workload; use other flows or a longer time range'
      : `there are ${joinWithLimit(names.map(shortNamesAmong(known)))}; name one of them`
  const whom = isDeclared
    ? `no workload matches ${request || '--all-namespaces'}`
    : name === undefined
      ? `no workload${request === '' ? '' : ` of namespace ${request}`} has recorded flows`
      : `no recorded workload matches ${request}`
  throw new QueryError(
    'usage.not-found',
    `${whom}${
      didYouMean(
        request,
        known.flatMap((id) => [id, id.replace(/\/.*\//, '/'), id.split('/')[0] ?? '']),
      ) ?? `: ${response}`
    }`,
  )
}
