/** The call stack of chains, which iptables and nftables share. */
import type { AssumedCondition } from './condition'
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
