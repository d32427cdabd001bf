/**
 * Audits recorded flows against policies incrementally. Each step updates and returns the state, so flows can be streamed
 * from a file or a broker.
 */

import { type ObjectRef, printRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { type Directory, indexDirectory } from '#flows/directory'
import type { ObservedFlow } from '#flows/observed-flow'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import { policyRefsOf } from './default-deny'
import type { AuditDenial, AuditVerdict } from './denials'
import { createFlowEvaluator, evaluateFlow, type FlowEvaluator } from './evaluate-flow'
import {
  type AuditExample,
  insertAuditExample,
  recordAuditExample,
  type StoredExample,
  toAuditExample,
} from './examples'

export type { AuditVerdict } from './denials'
export { evaluateFlow } from './evaluate-flow'
export type { AuditExample } from './examples'

export type FlowCounts = { readonly flows: number; readonly hits: number }

type OpenCounts = { flows: number; hits: number }

/** The flow counts of one verdict. Grouping is left to the report, because there are few verdicts and many flows. */
type Counted = { readonly verdict: Denied; readonly counts: OpenCounts; readonly examples: StoredExample[] }

type UnknownGroup = {
  readonly reason: string
  readonly sentence: string
  readonly counts: OpenCounts
  readonly examples: StoredExample[]
}

type Tally = {
  readonly all: OpenCounts
  /** Flows that were already dropped when recorded. They are not evaluated. */
  readonly dropped: OpenCounts
  readonly allowed: OpenCounts
  readonly denied: OpenCounts
  readonly unknown: OpenCounts
  /** Indexed by verdict number. */
  readonly verdicts: (Counted | undefined)[]
  readonly unknowns: Map<string, UnknownGroup>
  /** All policies, including those that deny nothing. */
  readonly policies: readonly ObjectRef[]
}

type FlowJudge = (flow: ObservedFlow) => AuditVerdict

export type RunningAudit = { readonly evaluator: FlowEvaluator; readonly judge: FlowJudge; readonly tally: Tally }

export function startAudit(
  policyIndex: PolicyIndex,
  directory: Directory,
  judgeOf: (evaluator: FlowEvaluator) => FlowJudge = (evaluator) => (flow) => evaluateFlow(evaluator, flow),
): RunningAudit {
  const evaluator = createFlowEvaluator(policyIndex, indexDirectory(directory))
  return { evaluator, judge: judgeOf(evaluator), tally: newTally(policyIndex) }
}

/** The policies that selected no end of an evaluated flow. */
export function untestedPolicies({ evaluator: { policyIndex, evaluated } }: RunningAudit): readonly ObjectRef[] {
  const tested = new Set<string>()
  for (const direction of ['ingress', 'egress'] as const)
    for (const subject of evaluated[direction])
      for (const { source } of policiesSelecting(policyIndex, direction, subject).policies)
        tested.add(printRef(source.object))
  return policyRefsOf(policyIndex.policies).filter((object) => !tested.has(printRef(object)))
}

function newTally({ policies }: PolicyIndex): Tally {
  return {
    all: none(),
    dropped: none(),
    allowed: none(),
    denied: none(),
    unknown: none(),
    verdicts: [],
    unknowns: new Map(),
    policies: policies.map(({ source }) => source.object),
  }
}

function none(): OpenCounts {
  return { flows: 0, hits: 0 }
}

export function auditFlows(audit: RunningAudit, flows: readonly ObservedFlow[]): RunningAudit {
  const { tally, judge } = audit
  for (const flow of flows) {
    count(tally.all, flow)
    if (wasDropped(flow)) count(tally.dropped, flow)
    else addVerdict(tally, flow, judge(flow))
  }
  return audit
}

function wasDropped({ decision }: ObservedFlow): boolean {
  return decision !== 'ALLOW' && decision.toUpperCase() === 'DROP'
}

function addVerdict(tally: Tally, flow: ObservedFlow, verdict: AuditVerdict): void {
  count(tally[verdict.kind], flow)
  if (verdict.kind === 'denied') addDenied(tally, flow, verdict)
  else if (verdict.kind === 'unknown') addUnknown(tally, flow, verdict)
}

function count(counts: OpenCounts, { hits }: ObservedFlow): void {
  counts.flows++
  counts.hits += hits
}

type Denied = Extract<AuditVerdict, { kind: 'denied' }>

function addDenied({ verdicts }: Tally, flow: ObservedFlow, verdict: Denied): void {
  const counted = verdicts[verdict.number] ?? { verdict, counts: none(), examples: [] }
  verdicts[verdict.number] = counted
  count(counted.counts, flow)
  recordAuditExample(counted.examples, flow, verdict.peer)
}

/** Limits the groups of unknown verdicts, whose messages name policies and pods. The rest are counted in one group per reason. */
const maxUnknowns = 100

function addUnknown(tally: Tally, flow: ObservedFlow, verdict: Extract<AuditVerdict, { kind: 'unknown' }>): void {
  const { reason, sentence } = verdict
  const isFull = tally.unknowns.size >= maxUnknowns && !tally.unknowns.has(sentence)
  const text = isFull ? `${reason}: also for other pods or policies` : sentence
  const known = getOrAdd(tally.unknowns, text, () => ({ reason, sentence: text, counts: none(), examples: [] }))
  count(known.counts, flow)
  recordAuditExample(known.examples, flow, flow.peer === null ? '' : `${flow.peer.namespace}/${flow.peer.name}`)
}

export type AuditReport = {
  readonly all: FlowCounts
  readonly dropped: FlowCounts
  readonly allowed: FlowCounts
  readonly denied: FlowCounts
  readonly unknown: FlowCounts
  /** Grouped by workload, direction and port, with the most connections first. */
  readonly groups: readonly AuditGroup[]
  /** All policies, including those that deny nothing. */
  readonly policies: readonly (FlowCounts & { readonly object: ObjectRef })[]
  /** The peers with the most denied flows. */
  readonly offenders: readonly (FlowCounts & { readonly peer: string })[]
  readonly unknowns: readonly (FlowCounts &
    Pick<UnknownGroup, 'reason' | 'sentence'> & { readonly examples: readonly AuditExample[] })[]
}

export type AuditGroup = FlowCounts & {
  readonly subject: string
  readonly direction: AuditDenial['direction']
  readonly port: number
  readonly protocol: string
  readonly isByRule: boolean
  readonly policies: readonly ObjectRef[]
  readonly examples: readonly AuditExample[]
}

const maxOffenders = 25

/** The report does not depend on the order of flows, unless the limit on unknown groups is exceeded. */
export function buildAuditReport({ tally }: RunningAudit): AuditReport {
  const { all, dropped, allowed, denied, unknown, unknowns } = tally
  const { groups, policies, offenders } = groupVerdicts(tally)
  const byHits = (a: FlowCounts, b: FlowCounts): number => b.hits - a.hits || b.flows - a.flows
  return {
    all: { ...all },
    dropped: { ...dropped },
    allowed: { ...allowed },
    denied: { ...denied },
    unknown: { ...unknown },
    groups: inOrder(groups, byHits, ({ denial, counts, policies: own, examples }) => ({
      subject: denial.subject,
      direction: denial.direction,
      port: denial.port,
      protocol: denial.protocol,
      isByRule: denial.isByRule,
      ...counts,
      policies: inOrder(
        own,
        () => 0,
        (object) => object,
      ),
      examples: examples.map(toAuditExample),
    })),
    policies: inOrder(policies, byHits, ({ object, counts }) => ({ object, ...counts })),
    offenders: [...offenders]
      .map(([peer, counts]) => ({ peer, ...counts }))
      .sort((a, b) => byHits(a, b) || (a.peer < b.peer ? -1 : 1))
      .slice(0, maxOffenders),
    unknowns: inOrder(unknowns, byHits, ({ reason, sentence, counts, examples }) => ({
      reason,
      sentence,
      ...counts,
      examples: examples.map(toAuditExample),
    })),
  }
}

type Group = {
  readonly denial: AuditDenial
  readonly counts: OpenCounts
  readonly policies: Map<string, ObjectRef>
  readonly examples: StoredExample[]
}

type Grouped = {
  readonly groups: Map<string, Group>
  readonly policies: Map<string, { readonly object: ObjectRef; readonly counts: OpenCounts }>
  readonly offenders: Map<string, OpenCounts>
}

function groupVerdicts({ verdicts, policies }: Tally): Grouped {
  const grouped: Grouped = {
    groups: new Map(),
    policies: new Map(policies.map((object) => [printRef(object), { object, counts: none() }])),
    offenders: new Map(),
  }
  for (const counted of verdicts) if (counted !== undefined) addToGroups(grouped, counted)
  return grouped
}

/** Counts a flow once per group, however many denials it has. */
function addToGroups({ groups, policies, offenders }: Grouped, { verdict, counts, examples }: Counted): void {
  const { denials } = verdict
  for (const group of new Set(denials.map((denial) => groupOf(groups, denial)))) {
    add(group.counts, counts)
    for (const example of examples) insertAuditExample(group.examples, example)
  }
  const denying = new Map(
    denials.flatMap((denial) => denial.policies.map((object) => [printRef(object), object] as const)),
  )
  for (const [text, object] of denying) {
    const known = getOrAdd(policies, text, () => ({ object, counts: none() }))
    add(known.counts, counts)
  }
  for (const other of new Set(denials.map((denial) => denial.other))) {
    const known = getOrAdd(offenders, other, none)
    add(known, counts)
  }
}

function groupOf(groups: Grouped['groups'], denial: AuditDenial): Group {
  const key = `${denial.subject} ${denial.direction} ${denial.port} ${denial.protocol}`
  const known = getOrAdd(groups, key, () => ({ denial, counts: none(), policies: new Map(), examples: [] }))
  for (const object of denial.policies) known.policies.set(printRef(object), object)
  return known
}

function add(sum: OpenCounts, { flows, hits }: FlowCounts): void {
  sum.flows += flows
  sum.hits += hits
}

function inOrder<Kept, Shown>(
  kept: ReadonlyMap<string, Kept>,
  compare: (a: Shown, b: Shown) => number,
  show: (kept: Kept) => Shown,
): readonly Shown[] {
  return [...kept]
    .map(([key, one]) => ({ key, shown: show(one) }))
    .sort((a, b) => compare(a.shown, b.shown) || (a.key < b.key ? -1 : 1))
    .map(({ shown }) => shown)
}
