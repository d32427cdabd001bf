/** The call stack of chains, which iptables and nftables share. */

import type { AssumedCondition } from './condition'
import type { Hook } from './hooks/match-context'
import type { NodeTraceFacts } from './node-facts'
import type { TraceBranch } from './trace-branch'

/** One level of the chain call stack. */
export type ChainFrame<Chain, Rule> = {
  readonly chain: Chain
  readonly caller: Rule | undefined
  readonly conditions: readonly AssumedCondition[]
  readonly hasMarkGate: boolean
  /** The frame that jumped here; absent for a built-in chain. */
  readonly above: ChainFrame<Chain, Rule> | undefined
}

/** `live` branches return from the chain, and `done` ones leave the base chain. */
export type ChainTraceResult = { readonly live: readonly TraceBranch[]; readonly done: readonly TraceBranch[] }

/** `next` branches continue with the next rule. */
export type StepResult = ChainTraceResult & { readonly next: readonly TraceBranch[] }

/** Detects a jump loop. The kernel rejects loops, so only a hand-written ruleset can have one. */
export function isOpen<Chain, Rule>(frame: ChainFrame<Chain, Rule> | undefined, chain: Chain): boolean {
  for (let one = frame; one !== undefined; one = one.above) if (one.chain === chain) return true
  return false
}

/** The trace of one table at one hook. `budget.left` is how often it may still split into branches on unknown conditions. */
export type TableTrace<Table> = {
  readonly facts: NodeTraceFacts
  readonly hook: Hook
  readonly table: Table
  readonly budget: { left: number }
  /** Merge branches that end with the same packet. False if the caller needs every branch. */
  readonly mayMerge: boolean
}
