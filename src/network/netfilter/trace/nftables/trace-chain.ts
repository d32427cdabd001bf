/** Traces a packet through an nftables chain and the chains it jumps to, splitting at undecided matches. */

import type { Chain, Table } from '#network/netfilter/nftables/ruleset'
import type { Rule, Statement } from '#network/netfilter/nftables/statement'
import { type ChainFrame, type ChainTraceResult, isOpen, type StepResult, type TableTrace } from '../chain-frame'
import type { AssumedCondition } from '../condition'
import { createHop } from '../hooks/rule-site'
import { isSamePacket, mergeBranches } from '../outcomes/merge-branches'
import { type HopEvent, type TraceBranch, withHop } from '../trace-branch'
import { applyStatement } from './apply-statement'
import type { NftRuleContext } from './rule-site'
import type { ConditionedBranch } from './split'

/** `priority` is that of the base chain. */
export type NftChainTrace = TableTrace<Table> & { readonly priority: number }

type Frame = ChainFrame<Chain, Rule>

/** The kernel's NF_IP_PRI_CONNTRACK. */
const trackingPriority = -200

/** A packet that reaches the end of the chain gets its policy. Every returned branch has an `end`. */
export function traceNftBaseChain(trace: NftChainTrace, chain: Chain, path: TraceBranch): readonly TraceBranch[] {
  const { live, done } = traceChain(
    trace,
    { chain, caller: undefined, conditions: [], hasMarkGate: false, above: undefined },
    path,
  )
  const kind = chain.base?.policy === 'drop' ? 'drop' : 'accept'
  const hop: HopEvent = {
    hook: trace.hook,
    table: tableName(trace.table),
    chain: chain.name,
    kind: 'policy',
    did: kind === 'accept' ? 'accepted by policy' : 'dropped by policy',
    because: 'no rule in the chain returned a verdict',
  }
  return [...done, ...live.map((fallen): TraceBranch => ({ ...withHop(fallen, hop), end: { kind, place: hop } }))]
}

export function tableName(table: Table): string {
  return `${table.family} ${table.name}`
}

function traceChain(trace: NftChainTrace, frame: Frame, start: TraceBranch): ChainTraceResult {
  const live: TraceBranch[] = []
  const done: TraceBranch[] = []
  let frontier: readonly TraceBranch[] = [start]
  let { hasMarkGate } = frame
  for (const rule of frame.chain.rules) {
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
    table: tableName(trace.table),
    chain: frame.chain.name,
    kind: 'return',
    action: 'end-of-chain',
    did: 'returned at the end of the chain',
  }
  live.push(...(frame.above === undefined ? frontier : frontier.map((path) => withHop(path, end))))
  return { live, done }
}

const markText = /\bmark\b/

function testsMark(rule: Rule): boolean {
  return rule.statements.some(
    (statement) => statement.kind === 'match' && markText.test(JSON.stringify(statement.left)),
  )
}

function takeRule(
  trace: NftChainTrace,
  frame: Frame,
  { rule, path }: { readonly rule: Rule; readonly path: TraceBranch },
): StepResult {
  const run: Run = { walk: trace, frame, rule, next: [], live: [], done: [] }
  runStatements(run, 0, { path, conditions: [] })
  const isSplit = run.next.length + run.live.length + run.done.length > 1
  if (isSplit && trace.budget.left-- <= 0) return { next: [], live: [], done: [giveUp(run, path)] }
  if (
    isSplit &&
    trace.mayMerge &&
    run.live.length === 0 &&
    run.done.length === 0 &&
    run.next.every((one) => isSamePacket(path, one))
  ) {
    return { next: [mergeBranches(path, run.next)], live: [], done: [] }
  }
  return run
}

function giveUp(run: Run, path: TraceBranch): TraceBranch {
  const hop = createHop(placeOf(run, []), 'gave up')
  return {
    ...withHop(path, hop),
    end: { kind: 'unknown', why: 'too many branches depend on unknown packet fields', place: hop },
  }
}

type Run = {
  readonly walk: NftChainTrace
  readonly frame: Frame
  readonly rule: Rule
  readonly next: TraceBranch[]
  readonly live: TraceBranch[]
  readonly done: TraceBranch[]
}

function placeOf({ walk, frame, rule }: Run, conditions: readonly AssumedCondition[]): NftRuleContext {
  return {
    facts: walk.facts,
    hook: walk.hook,
    table: tableName(walk.table),
    sets: walk.table.sets,
    chain: frame.chain.name,
    rule,
    conditions: conditions.length === 0 ? frame.conditions : [...frame.conditions, ...conditions],
    caller: frame.caller,
    hasMarkGate: frame.hasMarkGate,
    isBeforeTracking: walk.priority < trackingPriority,
  }
}

/** Runs the rule's statements from index `at`. */
function runStatements(run: Run, at: number, part: ConditionedBranch): void {
  const statement = run.rule.statements[at]
  if (statement === undefined) {
    run.next.push(at === 0 ? part.path : noteRule(run, part))
    return
  }
  const effect = applyStatement(statement, part, placeOf(run, part.conditions))
  run.next.push(...effect.leaves.map((one) => one.path))
  run.done.push(...effect.ended.map((ended) => tagHop(ended, part)))
  for (const one of effect.goesOn) runStatements(run, at + 1, one)
  for (const led of effect.led) followVerdict(run, led.verdict, led.part)
}

type Leading = Extract<Statement, { readonly kind: 'accept' | 'drop' | 'continue' | 'return' | 'jump' | 'goto' }>

function followVerdict(run: Run, verdict: Leading, part: ConditionedBranch): void {
  const place = placeOf(run, part.conditions)
  const hop = (did: string): HopEvent => ({
    ...createHop(place, did),
    ...(part.conditions.length === 0 ? {} : { when: part.conditions }),
  })
  switch (verdict.kind) {
    case 'accept':
    case 'drop': {
      const at = hop(verdict.kind === 'accept' ? 'accepted by this chain' : 'dropped')
      run.done.push({ ...withHop(part.path, at), end: { kind: verdict.kind, rule: run.rule, place: at } })
      return
    }
    case 'continue':
      run.next.push(withHop(part.path, hop('continued')))
      return
    case 'return':
      run.live.push(withHop(part.path, hop('returned to the calling chain')))
      return
    case 'jump':
    case 'goto':
      enterChain(run, verdict, {
        ...part,
        path: withHop(part.path, hop(`${verdict.kind === 'jump' ? 'jumped' : 'went'} to ${verdict.target}`)),
      })
      return
    default:
      verdict satisfies never
  }
}

function enterChain(
  run: Run,
  verdict: Extract<Leading, { readonly kind: 'jump' | 'goto' }>,
  part: ConditionedBranch,
): void {
  const { walk, frame } = run
  const chain = walk.table.chains.get(verdict.target)
  const place = placeOf(run, part.conditions)
  if (chain === undefined || isOpen(frame, chain)) {
    const at = createHop(place, `jumped to ${verdict.target}`)
    const why =
      chain === undefined
        ? `chain ${verdict.target} is not in this dump`
        : `chain ${verdict.target} leads back to itself`
    run.done.push({ ...withHop(part.path, at), end: { kind: 'unknown', why, place: at } })
    return
  }
  const inner = traceChain(
    walk,
    { chain, caller: run.rule, conditions: place.conditions, hasMarkGate: frame.hasMarkGate, above: frame },
    part.path,
  )
  run.done.push(...inner.done)
  if (verdict.kind === 'jump') run.next.push(...inner.live)
  else run.live.push(...inner.live)
}

/** Records a hop for a rule that matched but had no verdict. */
function noteRule(run: Run, part: ConditionedBranch): TraceBranch {
  const did = run.rule.statements
    .map(didOf)
    .filter((text) => text !== '')
    .join(', ')
  const hop = createHop(placeOf(run, part.conditions), did === '' ? 'only counted' : did)
  return withHop(part.path, part.conditions.length === 0 ? hop : { ...hop, when: part.conditions })
}

function didOf(statement: Statement): string {
  switch (statement.kind) {
    case 'log':
      return 'logged'
    case 'mangle':
      return 'packet changed'
    case 'set-update':
      return `added to set ${statement.set}`
    case 'notrack':
      return 'not tracked'
    case 'flow':
      return `its connection may be offloaded to flowtable ${statement.flowtable}`
    default:
      return ''
  }
}

function tagHop(path: TraceBranch, part: ConditionedBranch): TraceBranch {
  const { log } = path
  if (log === undefined || part.conditions.length === 0 || log.hop.when !== undefined) return path
  return { ...path, log: { hop: { ...log.hop, when: part.conditions }, earlier: log.earlier } }
}
