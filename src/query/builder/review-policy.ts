/** Reviews an edited policy on its own: lint, the recorded flows that it would deny, and the flows behind each rule. */

import { distinctValues } from '#base/distinct-values'
import type { Finding, ObjectRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { addToGroup } from '#base/group-by'
import type { Context } from '#diagnosis/context/context'
import { warnIfDraftUnenforced } from '#diagnosis/context/platform/enforcement'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { queryLint } from '#diagnosis/policy/lint'
import type { ObservedFlow } from '#flows/observed-flow'
import { fqdnOf } from '#network/cilium/policy/compile/compile-cilium'
import type { AuditVerdict, EndpointPair } from '#network/policy/audit/denials'
import { createFlowEvaluator, endpointPairsOfFlow } from '#network/policy/audit/evaluate-flow'
import { localityBetween } from '#network/policy/audit/explain-pair'
import { rulesAtPort } from '#network/policy/evaluate/port-match'
import type { PolicyIndex } from '#network/policy/evaluate/prepare-policies'
import { selectRules } from '#network/policy/evaluate/select-rules'
import type { RuleAtPort } from '#network/policy/evaluate/semantics'
import { buildCluster } from '#objects/manifests/build-cluster'
import { parseManifestText } from '#objects/manifests/parse-text'
import { type BlockFinder, blockFinderOf, type IntendedBlock } from '#policies/assessment/find-block'
import { withOnlyPolicies } from '#policies/record/flow-engine'
import { createFlowJudge } from '#policies/standing/judge-flows'
import { verifyDeclared } from '#policies/standing/verify-declared'
import { blockFinding, isSelected, unlessBlocked } from '#query/policy/draft-blocks'
import { deniedDeclaredFindings } from '#query/policy/generate'
import { equivalenceKey } from './equivalence'
import { type FlowGroup, type FlowSummary, type GroupedFlow, partOfGroup, type RecordedFlows } from './recorded-flows'

type FlowSet = { count: number; connections: number; lastSeen?: string; readonly items: FlowSummary[] }

/** `unblocked`: the flow was dropped when it was recorded, and a rule of the draft allows it. */
type Outcome = 'allowed' | 'denied' | 'unknown' | 'unblocked'

export type DraftReview = Readonly<Record<Outcome, FlowSet>> & {
  readonly policy: Required<ObjectRef> | null
  readonly findings: Finding[]
  readonly rules: { readonly path: string; readonly flows: FlowSet }[]
  readonly notes: string[]
}

type Evaluation = { readonly verdict: AuditVerdict; readonly isSelected: boolean; readonly rules: readonly string[] }

const maxItems = 50

/** With `checksDeclared`, each declared dependency that the draft denies is a finding. */
export function reviewPolicy(
  context: Context,
  recorded: RecordedFlows,
  yaml: string,
  checksDeclared = false,
): DraftReview {
  const text = parseManifestText(yaml, 'draft')
  const { value: draft, findings: objectFindings } = buildCluster(text.value)
  const parseFindings = [...text.findings, ...objectFindings]
  const [policy] = [...draft.networkPolicies.values(), ...draft.ciliumPolicies.values()]
  if (
    policy === undefined ||
    policy.meta.namespace === '' ||
    text.value.length > 1 ||
    draft.gaps.size + (text.gaps?.length ?? 0) > 0 ||
    parseFindings.some(isError)
  ) {
    const message = text.refusal?.message ?? 'Enter exactly one NetworkPolicy or CiliumNetworkPolicy.'
    const problems = parseFindings.filter(({ severity }) => severity !== 'info')
    return invalid(problems.length > 0 ? problems : [{ code: 'manifest.unreadable-text', severity: 'error', message }])
  }
  const { kind, namespace, name } = policy.meta
  const alone = { ...withOnlyPolicies(context, draft), findings: parseFindings }
  const { policyIndex, findings: compiled } = preparedPoliciesOf(alone)
  if (compiled.some(isError)) return invalid([...compiled])
  // Without the cluster's pods, lint would report that every selector matches nothing.
  const linted = context.hasObjects ? queryLint(alone).result : [...parseFindings, ...compiled]
  const findings = linted.filter(({ object }) => object?.kind === kind && object.name === name)
  const finder = blockFinderOf(context)
  const { findings: ofBlocks, ...result } = evaluateFlows(policyIndex, recorded, text.value[0]?.value, finder)
  if (!context.hasObjects)
    result.notes.push(
      'Lint checks only the syntax. Start the broker with --watch-cluster to check selectors and ports.',
    )
  const denied = checksDeclared
    ? deniedDeclaredFindings(verifyDeclared(context, alone, unlessBlocked(context, finder)))
    : []
  return {
    policy: { kind, namespace, name },
    findings: [...warnIfDraftUnenforced(context), ...ofBlocks, ...denied, ...findings],
    ...result,
  }
}

const isError = ({ severity }: Finding): boolean => severity === 'error'

function invalid(findings: Finding[]): DraftReview {
  const none = flowSetOf([])
  return { policy: null, findings, allowed: none, denied: none, unknown: none, unblocked: none, rules: [], notes: [] }
}

function evaluateFlows(
  policyIndex: PolicyIndex,
  recorded: RecordedFlows,
  manifest: unknown,
  finder: BlockFinder | undefined,
): Omit<DraftReview, 'policy'> {
  const findings: Finding[] = []
  const ofPairs = createFlowEvaluator(policyIndex, recorded.directory, recorded.ends)
  const blockOf = ({ members }: FlowGroup): IntendedBlock | undefined =>
    finder &&
    members
      .flatMap(({ flow }) => endpointPairsOfFlow(ofPairs, flow))
      .map(finder.ofPair)
      .find(Boolean)
  const evaluate = evaluator(policyIndex, recorded, manifest)
  const byOutcome: Record<Outcome, FlowGroup[]> = { allowed: [], denied: [], unknown: [], unblocked: [] }
  const byRule = new Map<string, FlowGroup[]>()
  const doubts = new Set<string>()
  for (const group of recorded.groups) {
    const results = group.members.map(evaluate)
    const outcome = outcomeOf(results, group.wasDropped)
    if (outcome === undefined) continue
    const block = outcome === 'unknown' ? undefined : blockOf(group)
    if (block !== undefined) findings.push(blockFinding(block, outcome !== 'denied'))
    // Among the denied flows, it would look like a rule that the draft lacks.
    if (block !== undefined && outcome === 'denied') continue
    // The flows of a group can differ in their labels, as two versions of a workload do.
    const part = (isIn: (result: Evaluation) => boolean): FlowGroup =>
      results.every(isIn) ? group : partOfGroup(group, results.map(isIn))
    const own = outcome === 'denied' ? part(({ verdict }) => verdict.kind === 'denied') : group
    byOutcome[outcome].push(own)
    if (
      own !== group &&
      outcomeOf(
        results.filter(({ verdict }) => verdict.kind !== 'denied'),
        false,
      ) === 'allowed'
    ) {
      const rest = part(({ verdict }) => verdict.kind !== 'denied')
      // Both ends can record a connection, and it must not count as denied and as allowed.
      const connections = group.summary.connections - own.summary.connections
      if (connections > 0) byOutcome.allowed.push({ ...rest, summary: { ...rest.summary, connections } })
    }
    for (const { verdict } of results) if (verdict.kind === 'unknown') doubts.add(verdict.sentence)
    for (const path of new Set(results.flatMap(({ rules }) => rules))) {
      addToGroup(
        byRule,
        path,
        part(({ rules }) => rules.includes(path)),
      )
    }
  }
  return {
    allowed: flowSetOf(byOutcome.allowed),
    denied: flowSetOf(byOutcome.denied),
    unknown: flowSetOf(byOutcome.unknown),
    unblocked: flowSetOf(byOutcome.unblocked),
    rules: [...byRule].map(([path, groups]) => ({ path, flows: flowSetOf(groups) })),
    findings: [...distinctValues(findings)],
    notes: [...doubts].slice(0, 3),
  }
}

function flowSetOf(groups: readonly FlowGroup[]): FlowSet {
  let connections = 0
  let newest: FlowGroup | undefined
  for (const group of groups) {
    connections += group.summary.connections
    if (newest === undefined || group.lastSeen > newest.lastSeen) newest = group
  }
  const items = groups.slice(0, maxItems).map(({ summary }) => summary)
  return { count: groups.length, connections, items, ...(newest && { lastSeen: newest.summary.lastSeen }) }
}

/** Returns how the draft changes a group of flows, or undefined if it does not affect them. */
function outcomeOf(results: readonly Evaluation[], wasDropped: boolean): Outcome | undefined {
  // The pod that was dropped gets through, even if its successor may not.
  const isAdmitted = ({ verdict, rules }: Evaluation): boolean =>
    rules.length > 0 && (verdict.kind === 'allowed' || (verdict.kind === 'unknown' && verdict.reason === 'next-pod'))
  if (wasDropped) return results.some(isAdmitted) ? 'unblocked' : undefined
  if (results.some(({ verdict }) => verdict.kind === 'denied')) return 'denied'
  if (results.some(({ verdict }) => verdict.kind === 'unknown')) return 'unknown'
  return results.some((result) => result.isSelected) ? 'allowed' : undefined
}

function evaluator(
  policyIndex: PolicyIndex,
  { directory, ends }: RecordedFlows,
  manifest: unknown,
): (member: GroupedFlow) => Evaluation {
  const evaluateOne = createFlowEvaluator(policyIndex, directory, ends)
  const judge = createFlowJudge(evaluateOne)
  const keyOf = equivalenceKey(policyIndex, manifest)
  const known = new Map<number, Evaluation>()
  const evaluate = (flow: ObservedFlow): Evaluation => {
    const selected = endpointPairsOfFlow(evaluateOne, flow).filter((pair) => isSelected(policyIndex, pair))
    return {
      verdict: judge(flow),
      isSelected: selected.length > 0,
      rules: selected.flatMap((pair) => matchingRules(policyIndex, pair)),
    }
  }
  return ({ flow, pair }) => {
    if (pair === undefined) return evaluate(flow)
    const key = keyOf(pair)
    return getOrAdd(known, key, () => evaluate(flow))
  }
}

/** Returns the paths of whole rules, although Cilium compiles each of their port groups separately. */
function matchingRules(policyIndex: PolicyIndex, pair: EndpointPair): readonly string[] {
  const locality = localityBetween(pair.source, pair.target)
  const rules = [
    ...rulesAtPort(
      selectRules(policyIndex, 'ingress', { subject: pair.target.of, peer: pair.source.of, locality }),
      pair,
    ),
    ...rulesAtPort(
      selectRules(policyIndex, 'egress', { subject: pair.source.of, peer: pair.target.of, locality }),
      pair,
    ),
  ]
  // Without a recorded name, a toFQDNs rule might match any external address.
  const isUsed = ({ peers, isCertain }: RuleAtPort): boolean =>
    isCertain || !rules.some((one) => one.isCertain) || peers.some((peer) => fqdnOf(peer).length === 0)
  return [...new Set(rules.filter(isUsed).map(({ rule }) => rule.path.replace(/\.(?:toPorts|icmps)\[\d+\]$/, '')))]
}
