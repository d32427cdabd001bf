/** The location of a matched rule, and the effects that its target can have. */
import type { Option, Rule } from '#network/netfilter/iptables/rule'
import type { AssumedCondition } from '../condition'
import type { NodeTraceFacts } from '../node-facts'
import { type HopEvent, type TraceBranch, withHop } from '../trace-branch'
import type { Hook } from './match-context'

export type TargetContext = RuleContext<Rule>

export type RuleContext<Rule> = {
  readonly facts: NodeTraceFacts
  readonly hook: Hook
  readonly table: string
  readonly chain: string
  readonly rule: Rule
  /** The assumptions under which this rule and the jumps before it match. */
  readonly conditions: readonly AssumedCondition[]
  /** The rule that jumped to this chain. Undefined in a built-in chain. */
  readonly caller: Rule | undefined
  /** Set if the rule is reached only with a certain packet mark. The rule that set the mark is then reported as the cause. */
  readonly hasMarkGate: boolean
}

export type TargetEffect = { readonly kind: 'continue' | 'return' | 'end'; readonly paths: readonly TraceBranch[] }

export function optionValue(options: readonly Option[], ...flags: readonly string[]): string | undefined {
  return options.find((option) => flags.includes(option.flag))?.values[0]
}

export function createHop(place: Required<Pick<HopEvent, 'hook' | 'table' | 'chain' | 'rule'>>, did: string): HopEvent {
  return { hook: place.hook, table: place.table, chain: place.chain, rule: place.rule, kind: 'rule', did }
}

export function endBranch(path: TraceBranch, kind: 'accept' | 'drop' | 'reject', hop: HopEvent): TargetEffect {
  const ended = {
    ...withHop(path, hop),
    end: hop.rule === undefined ? { kind, place: hop } : { kind, rule: hop.rule, place: hop },
  }
  return { kind: 'end', paths: [ended] }
}

export function endUnknown(path: TraceBranch, hop: HopEvent, why: string): TargetEffect {
  return { kind: 'end', paths: [{ ...withHop(path, hop), end: { kind: 'unknown', why, place: hop } }] }
}
