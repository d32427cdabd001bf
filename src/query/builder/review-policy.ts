/** Reviews an edited policy on its own: lint, the recorded flows that it would deny, and the flows behind each rule. */
import type { Finding, ObjectRef } from '#base/finding'
import type { DirectoryIndex } from '#flows/directory'
import { type Ends, newEnds } from '#flows/intern-ends'
import type { ObservedFlow } from '#flows/observed-flow'
import { buildCluster } from '#manifests/build-cluster'
import { parseManifestText } from '#manifests/parse-text'
import { type Context, createContext } from '#query/context'
import { queryLint } from '#query/policy/lint'
import { policiesOf } from '#query/policy/policies'
import { layLane, policiesFor } from '#trace/policy/lane'
import { rulesAt } from '#trace/policy/port-match'
import type { PolicyWorld } from '#trace/policy/world'
import { judgeFlow, nearnessBetween, newJudge, pairsOf } from '#verify/policy/audit-judge'
import type { Pair } from '#verify/policy/audit-refusals'

type FlowSummary = {
  readonly source: string
  readonly destination: string
  readonly port: string
  readonly connections: number
}
type FlowSet = { readonly count: number; readonly items: FlowSummary[] }

/** `unblocked`: the flow was dropped when it was recorded, and a rule of the draft allows it. */
type Outcome = 'allowed' | 'denied' | 'unknown' | 'unblocked'

export type Review = Readonly<Record<Outcome, FlowSet>> & {
  readonly policy: Required<ObjectRef> | null
  readonly findings: Finding[]
  readonly rules: { readonly path: string; readonly flows: FlowSet }[]
  readonly notes: string[]
}

/** The part of a review that does not depend on the policy, so it can be kept between edits. */
export type RecordedFlows = {
  readonly flows: readonly ObservedFlow[]
  readonly directory: DirectoryIndex
  readonly ends: Ends
}

export function prepareFlows(flows: readonly ObservedFlow[], directory: DirectoryIndex): RecordedFlows {
  return { flows, directory, ends: newEnds(directory) }
}

type Group = Omit<FlowSummary, 'connections'> & {
  INGRESS: number
  EGRESS: number
  verdict: Outcome
}

const maxItems = 50

export function reviewPolicy(context: Context, recorded: RecordedFlows, yaml: string): Review {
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
  const cluster = {
    ...context.cluster,
    networkPolicies: draft.networkPolicies,
    ciliumPolicies: draft.ciliumPolicies,
    tierPolicies: draft.tierPolicies,
    gaps: draft.gaps,
  }
  const alone = createContext(
    { cluster, findings: parseFindings },
    { semantics: kind === 'NetworkPolicy' ? context.environment.policyEngine.value : 'cilium' },
  )
  const { world, findings: compiled } = policiesOf(alone)
  if (compiled.some(isError)) return invalid([...compiled])
  // Without the cluster's pods, lint would report that every selector matches nothing.
  const linted = context.hasObjects ? queryLint(alone).result : [...parseFindings, ...compiled]
  const findings = linted.filter(({ object }) => object?.kind === kind && object.name === name)
  const result = evaluateFlows(world, recorded)
  if (!context.hasObjects)
    result.notes.push(
      'Lint checks only the syntax. Start the broker with --watch-cluster to check selectors and ports.',
    )
  return { policy: { kind, namespace, name }, findings, ...result }
}

const isError = ({ severity }: Finding): boolean => severity === 'error'

function invalid(findings: Finding[]): Review {
  const none = { count: 0, items: [] }
  return { policy: null, findings, allowed: none, denied: none, unknown: none, unblocked: none, rules: [], notes: [] }
}

function evaluateFlows(
  world: PolicyWorld,
  { flows, directory, ends }: RecordedFlows,
): Omit<Review, 'policy' | 'findings'> {
  const judge = newJudge(world, directory, ends)
  const groups = new Map<string, Group>()
  const byRule = new Map<string, Set<Group>>()
  const doubts = new Set<string>()
  for (const flow of flows) {
    const verdict = judgeFlow(judge, flow)
    const pairs = pairsOf(judge, flow)
    const selected = pairs.filter((pair) => isSelected(world, pair))
    if (verdict.kind === 'allowed' && selected.length === 0) continue
    const rules = selected.flatMap((pair) => matchingRules(world, pair))
    const wasDropped = flow.decision === 'DROP'
    if (wasDropped && (verdict.kind !== 'allowed' || rules.length === 0)) continue
    const { source, destination, port } = describe(flow, selected[0] ?? pairs[0])
    const key = `${source} ${destination} ${port} ${wasDropped}`
    const group = groups.get(key) ?? {
      source,
      destination,
      port,
      INGRESS: 0,
      EGRESS: 0,
      verdict: wasDropped ? 'unblocked' : verdict.kind,
    }
    groups.set(key, group)
    group[flow.direction] += flow.hits
    if (verdict.kind !== 'allowed' && group.verdict !== 'denied') group.verdict = verdict.kind
    if (verdict.kind === 'unknown') doubts.add(verdict.sentence)
    for (const path of rules) byRule.set(path, (byRule.get(path) ?? new Set()).add(group))
  }
  // A few failed attempts of a connection that otherwise works are not a change in access.
  for (const [key, { source, destination, port, verdict }] of groups) {
    if (verdict !== 'unblocked' || !groups.has(`${source} ${destination} ${port} false`)) continue
    groups.delete(key)
  }
  const kept = new Set(groups.values())
  const having = (verdict: Group['verdict']): FlowSet => flowSet([...kept].filter((group) => group.verdict === verdict))
  return {
    allowed: having('allowed'),
    denied: having('denied'),
    unknown: having('unknown'),
    unblocked: having('unblocked'),
    rules: [...byRule].map(([path, members]) => ({
      path,
      flows: flowSet([...members].filter((group) => kept.has(group))),
    })),
    notes: [...doubts].slice(0, 3),
  }
}

function isSelected(world: PolicyWorld, { source, target }: Pair): boolean {
  return (
    policiesFor(world, 'ingress', target.of).policies.length > 0 ||
    policiesFor(world, 'egress', source.of).policies.length > 0
  )
}

function matchingRules(world: PolicyWorld, pair: Pair): readonly string[] {
  const nearness = nearnessBetween(pair.source, pair.target)
  return [
    ...rulesAt(layLane(world, 'ingress', { subject: pair.target.of, peer: pair.source.of, nearness }), pair),
    ...rulesAt(layLane(world, 'egress', { subject: pair.source.of, peer: pair.target.of, nearness }), pair),
  ].map(({ rule }) => rule.path)
}

function describe(flow: ObservedFlow, pair: Pair | undefined): Omit<FlowSummary, 'connections'> {
  if (pair !== undefined)
    return { source: pair.source.name, destination: pair.target.name, port: `${pair.port}/${pair.protocol}` }
  const [own, peer] = [flow.pod.name, flow.peer?.name ?? flow.peerAddress ?? 'unknown']
  return flow.direction === 'EGRESS'
    ? { source: own, destination: peer, port: flow.protocol }
    : { source: peer, destination: own, port: flow.protocol }
}

/** Both ends can report the same connection, so the larger count applies. */
function flowSet(groups: readonly Group[]): FlowSet {
  const items = groups.map(({ source, destination, port, INGRESS, EGRESS }) => ({
    source,
    destination,
    port,
    connections: Math.max(INGRESS, EGRESS),
  }))
  return { count: items.length, items: items.sort((a, b) => b.connections - a.connections).slice(0, maxItems) }
}
