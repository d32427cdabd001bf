/** Traces a packet through an iptables chain and the chains it jumps to, splitting at undecided matches. */

import { memoize } from '#base/memoize'
import type { Chain, Rule, Table } from '#network/netfilter/iptables/rule'
import { isKnownTarget } from '#network/netfilter/iptables/targets'
import { type ChainFrame, type ChainTraceResult, isOpen, type StepResult, type TableTrace } from '../chain-frame'
import type { AssumedCondition, MatchResult } from '../condition'
import type { Hook } from '../hooks/match-context'
import { createHop, endUnknown, type TargetContext } from '../hooks/rule-site'
import type { NodeTraceFacts } from '../node-facts'
import { isSamePacket, mergeBranches } from '../outcomes/merge-branches'
import { assumedValue, type HopEvent, type TraceBranch, withAssumedCondition, withHop } from '../trace-branch'
import { applyTarget } from './apply-target'
import { candidateRules } from './chain-index'
import { compiledRuleTests } from './compile-rule'

export type TableTraceContext = TableTrace<Table>

type Frame = ChainFrame<Chain, Rule>

/** A packet that reaches the end of the chain gets its policy. Every returned branch has an `end`. */
export function traceBaseChain(trace: TableTraceContext, chain: Chain, path: TraceBranch): readonly TraceBranch[] {
  const frame = { chain, caller: undefined, conditions: [], hasMarkGate: false, above: undefined }
  const { live, done } = traceChain(trace, frame, path)
  const policy = chain.policy ?? 'ACCEPT'
  const hop: HopEvent = {
    hook: trace.hook,
    table: trace.table.name,
    chain: chain.name,
    kind: 'policy',
    did: policy === 'ACCEPT' ? 'accepted by policy' : `dropped by policy ${policy}`,
    because: 'no rule in the chain returned a verdict',
  }
  const kind = policy === 'ACCEPT' ? 'accept' : 'drop'
  return [...done, ...live.map((fallen): TraceBranch => ({ ...withHop(fallen, hop), end: { kind, place: hop } }))]
}

function traceChain(trace: TableTraceContext, frame: Frame, start: TraceBranch): ChainTraceResult {
  const live: TraceBranch[] = []
  const done: TraceBranch[] = []
  let frontier: TraceBranch[] = [start]
  let hasMarkGate = frame.hasMarkGate
  for (const number of candidateRules(frame.chain, start.fields)) {
    const rule = frame.chain.rules[number]
    if (rule === undefined) continue
    hasMarkGate ||= testsMark(rule)
    const next: TraceBranch[] = []
    for (const path of frontier) {
      const step = takeRule(trace, { ...frame, hasMarkGate }, { rule, path })
      next.push(...step.next)
      live.push(...step.live)
      done.push(...step.done)
    }
    frontier = next
    if (frontier.length === 0) return { live, done }
  }
  const end: HopEvent = {
    hook: trace.hook,
    table: trace.table.name,
    chain: frame.chain.name,
    kind: 'return',
    action: 'end-of-chain',
    did: 'returned at the end of the chain',
  }
  live.push(...(frame.above === undefined ? frontier : frontier.map((path) => withHop(path, end))))
  return { live, done }
}

const testsMark = memoize((rule: Rule): boolean =>
  rule.clauses.some((clause) => clause.kind === 'match' && clause.name === 'mark'),
)

type Step = { readonly rule: Rule; readonly path: TraceBranch }

function takeRule(trace: TableTraceContext, frame: Frame, { rule, path }: Step): StepResult {
  const { matched, unmatched } = matchRule(rule, path, trace)
  if (matched.length === 0 && unmatched.length === 1 && unmatched[0] === path)
    return { next: unmatched, live: [], done: [] }
  const isSplit = matched.length > 0 && unmatched.length > 0
  if (isSplit && trace.budget.left-- <= 0) {
    return {
      next: [],
      live: [],
      done: endUnknown(
        path,
        createHop(placeOf(trace, frame, rule, []), 'gave up'),
        'too many branches depend on unknown packet fields',
      ).paths,
    }
  }
  const next: TraceBranch[] = [...unmatched]
  const live: TraceBranch[] = []
  const done: TraceBranch[] = []
  for (const part of matched) {
    const place = placeOf(trace, frame, rule, part.conditions)
    const effect = enter(trace, frame, { place, path: part.path, conditions: part.conditions })
    next.push(...effect.next)
    live.push(...effect.live)
    done.push(...effect.done)
  }
  if (isSplit && trace.mayMerge && live.length === 0 && done.length === 0) {
    if (next.every((part) => isSamePacket(path, part))) return { next: [mergeBranches(path, next)], live, done }
  }
  return { next, live, done }
}

function placeOf(
  trace: TableTraceContext,
  frame: Frame,
  rule: Rule,
  conditions: readonly AssumedCondition[],
): TargetContext {
  return {
    facts: trace.facts,
    hook: trace.hook,
    table: trace.table.name,
    chain: frame.chain.name,
    rule,
    conditions: conditions.length === 0 ? frame.conditions : [...frame.conditions, ...conditions],
    caller: frame.caller,
    hasMarkGate: frame.hasMarkGate,
  }
}

type Entry = {
  readonly place: TargetContext
  readonly path: TraceBranch
  readonly conditions: readonly AssumedCondition[]
}

function enter(trace: TableTraceContext, frame: Frame, { place, path, conditions }: Entry): StepResult {
  const { action } = place.rule
  const target = action === undefined ? undefined : trace.table.chains.get(action.target)
  if (action === undefined || target === undefined) {
    if (action !== undefined && !isKnownTarget(action.target)) {
      const why = `chain ${action.target} is not in this dump`
      return { next: [], live: [], done: endUnknown(path, createHop(place, `jumped to ${action.target}`), why).paths }
    }
    return sortEffect(applyTarget(place, path), path, conditions)
  }
  const verb = action.kind === 'goto' ? 'went to' : 'jumped to'
  const jumped = withHop(path, { ...createHop(place, `${verb} ${target.name}`), ...whenOf(conditions) })
  if (isOpen(frame, target)) {
    return {
      next: [],
      live: [],
      done: endUnknown(jumped, createHop(place, 'gave up'), `chain ${target.name} leads back to itself`).paths,
    }
  }
  const inner = traceChain(
    trace,
    {
      chain: target,
      caller: place.rule,
      conditions: place.conditions,
      hasMarkGate: frame.hasMarkGate,
      above: frame,
    },
    jumped,
  )
  if (action.kind === 'goto') return { next: [], live: inner.live, done: inner.done }
  return { next: inner.live, live: [], done: inner.done }
}

function whenOf(conditions: readonly AssumedCondition[]): { readonly when?: readonly AssumedCondition[] } {
  return conditions.length === 0 ? {} : { when: conditions }
}

function sortEffect(
  effect: ReturnType<typeof applyTarget>,
  before: TraceBranch,
  conditions: readonly AssumedCondition[],
): StepResult {
  const paths = conditions.length === 0 ? effect.paths : effect.paths.map((path) => tagHop(path, before, conditions))
  if (effect.kind === 'continue') return { next: paths, live: [], done: [] }
  return effect.kind === 'return' ? { next: [], live: paths, done: [] } : { next: [], live: [], done: paths }
}

/** Attaches the rule's assumptions to the hop that its target just added. */
function tagHop(path: TraceBranch, before: TraceBranch, conditions: readonly AssumedCondition[]): TraceBranch {
  const { log } = path
  if (log === undefined || log.earlier !== before.log) return path
  return { ...path, log: { hop: { ...log.hop, when: conditions }, earlier: log.earlier } }
}

/** A branch of the trace on which the rule matches, with the assumptions that the match depends on. */
type Matched = { readonly path: TraceBranch; readonly conditions: readonly AssumedCondition[] }

type RuleMatch = { readonly matched: readonly Matched[]; readonly unmatched: readonly TraceBranch[] }

type RuleSite = { readonly hook: Hook; readonly table: { readonly name: string }; readonly facts: NodeTraceFacts }

/** Splits a branch at a rule into the part that matches and the part that does not. */
function matchRule(rule: Rule, path: TraceBranch, { hook, table, facts }: RuleSite): RuleMatch {
  let matched: Matched[] = [{ path, conditions: [] }]
  const unmatched: TraceBranch[] = []
  for (const decide of compiledRuleTests(rule)) {
    const next: Matched[] = []
    for (const candidate of matched) {
      const view = { path: candidate.path, fields: candidate.path.fields, hook, table: table.name, facts }
      const kept = applyTests(decide(view), candidate, unmatched)
      if (kept !== undefined) next.push(kept)
    }
    if (next.length === 0) return { matched: [], unmatched }
    matched = next
  }
  return { matched, unmatched }
}

function applyTests(tests: readonly MatchResult[], candidate: Matched, unmatched: TraceBranch[]): Matched | undefined {
  let { path } = candidate
  let { conditions } = candidate
  for (const test of tests) {
    if (test.kind === 'known') {
      if (!test.holds) {
        unmatched.push(path)
        return undefined
      }
      if (test.assumed !== undefined) conditions = [...conditions, test.assumed]
    } else if (test.kind === 'chance') {
      unmatched.push({ ...path, share: path.share * (1 - test.share) })
      path = { ...path, share: path.share * test.share }
    } else {
      // Reuse an earlier assumption about the same condition, so that the branch stays consistent.
      const answer = assumedValue(path, test.question)
      if (answer === undefined) {
        unmatched.push(withAssumedCondition(path, test.question, !test.holdsWhen))
        path = withAssumedCondition(path, test.question, test.holdsWhen)
      } else if (answer !== test.holdsWhen) {
        unmatched.push(path)
        return undefined
      }
      conditions = [...conditions, { question: test.question, answer: test.holdsWhen }]
    }
  }
  return { path, conditions }
}
