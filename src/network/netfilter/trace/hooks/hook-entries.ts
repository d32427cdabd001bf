/** Orders the iptables built-in chains and nftables base chains at each hook, as the kernel does. */
import { getOrAdd } from '#base/get-or-add'
import type { Family } from '#base/ip'
import type { Ruleset as IptablesRuleset } from '#network/netfilter/iptables/rule'
import type { BaseChain, Chain, Ruleset as NftRuleset, Table } from '#network/netfilter/nftables/ruleset'
import { traceBaseChain } from '../iptables/trace-chain'
import { type ConditionedBranch, splitBranch } from '../nftables/split'
import { tableName, traceNftBaseChain } from '../nftables/trace-chain'
import type { NodeTraceFacts } from '../node-facts'
import { testInInterface } from '../source-conditions'
import type { TraceBranch } from '../trace-branch'
import type { Hook, MatchContext } from './match-context'

/** The state of a trace. `budget` limits how often it may split into branches on unknown conditions. */
export type BaseChainTraceContext = {
  readonly facts: NodeTraceFacts
  readonly budget: { left: number }
  readonly mayMerge: boolean
}

export type HookedChain = {
  readonly hook: Hook
  readonly priority: number
  /** The table name used in messages. */
  readonly table: string
  /** The kernel runs nat chains only for the first packet of a connection. */
  readonly isNat: boolean
  readonly walk: (trace: BaseChainTraceContext, path: TraceBranch) => readonly TraceBranch[]
}

const hooks: readonly Hook[] = ['INGRESS', 'PREROUTING', 'INPUT', 'FORWARD', 'OUTPUT', 'POSTROUTING']

/** Priorities from netfilter_ipv4.h. iptables-nft registers the security table at 150 (iptables/nft.c), which puts it after nat. */
function iptablesPriority(table: string, hook: Hook, isLegacy: boolean): number | undefined {
  if (table === 'nat') return natPriority(hook)
  if (table === 'security') return isLegacy ? 50 : 150
  return { raw: -300, mangle: -150, filter: 0 }[table]
}

/** DNAT runs at −100 and SNAT at 100, regardless of the chain's own priority. */
function natPriority(hook: Hook): number {
  return hook === 'PREROUTING' || hook === 'OUTPUT' ? -100 : 100
}

export function iptablesHookedChains(rulesets: readonly IptablesRuleset[]): readonly HookedChain[] {
  return rulesets.flatMap((ruleset) => getOrAdd(hung, ruleset, () => hangRuleset(ruleset)))
}

/** Caches each ruleset's tables by hook, because many packets are traced through one ruleset. */
const hung = new WeakMap<IptablesRuleset, readonly HookedChain[]>()

function hangRuleset(ruleset: IptablesRuleset): readonly HookedChain[] {
  const entries: HookedChain[] = []
  for (const table of ruleset.tables.values()) {
    for (const hook of hooks) {
      const chain = table.chains.get(hook)
      const priority = iptablesPriority(table.name, hook, ruleset.variant === 'legacy')
      if (chain === undefined || priority === undefined) continue
      const trace: HookedChain['walk'] = (entryTrace, path) =>
        traceBaseChain({ ...entryTrace, hook, table }, chain, path)
      entries.push({ hook, priority, table: table.name, isNat: table.name === 'nat', walk: trace })
    }
  }
  return entries
}

const nftFamilies: Readonly<Record<Family, readonly string[]>> = {
  ipv4: ['ip', 'inet', 'netdev'],
  ipv6: ['ip6', 'inet', 'netdev'],
}

/** Among chains with equal priority, the newest runs first (nf_hook_entries_grow in netfilter/core.c). */
export function nftHookedChains(ruleset: NftRuleset, family: Family): readonly HookedChain[] {
  const entries: HookedChain[] = []
  for (const table of ruleset.tables.values()) {
    if (!nftFamilies[family].includes(table.family) || table.flags.includes('dormant')) continue
    for (const chain of table.chains.values()) {
      const entry = chain.base === undefined ? undefined : nftEntry(table, chain, chain.base)
      if (entry !== undefined) entries.unshift(entry)
    }
  }
  return entries
}

function nftEntry(table: Table, chain: Chain, base: BaseChain): HookedChain | undefined {
  const hook = hooks.find((name) => name.toLowerCase() === base.hook)
  if (hook === undefined) return undefined
  const isNat = base.type === 'nat'
  // The ingress hook runs before conntrack, regardless of the chain's priority.
  const order = hook === 'INGRESS' ? beforeTracking : base.priority
  const traceAll: HookedChain['walk'] = (trace, path) =>
    traceNftBaseChain({ ...trace, hook, table, priority: order }, chain, path)
  return {
    hook,
    priority: isNat ? natPriority(hook) : base.priority,
    table: tableName(table),
    isNat,
    walk:
      hook === 'INGRESS'
        ? (trace, path) => traceDevices(trace, path, { devices: base.devices, traceAll: traceAll })
        : traceAll,
  }
}

const beforeTracking = -1000

type Ingress = { readonly devices: readonly string[]; readonly traceAll: HookedChain['walk'] }

/** An ingress chain sees only the packets that arrive on its devices. */
function traceDevices(
  trace: BaseChainTraceContext,
  start: TraceBranch,
  { devices, traceAll }: Ingress,
): readonly TraceBranch[] {
  const traced: TraceBranch[] = []
  let rest: readonly ConditionedBranch[] = [{ path: start, conditions: [] }]
  for (const device of devices) {
    const next: ConditionedBranch[] = []
    for (const part of rest) {
      const { holds, fails } = splitBranch(part, [(path) => testInInterface(viewOf(trace, path), device)])
      if (holds !== undefined) traced.push(...traceAll(trace, holds.path))
      next.push(...fails)
    }
    rest = next
  }
  return [...traced, ...rest.map((part) => part.path)]
}

function viewOf({ facts }: BaseChainTraceContext, path: TraceBranch): MatchContext {
  return { path, fields: path.fields, hook: 'INGRESS', table: 'raw', facts }
}

/** Entries with equal priority keep their order. */
export function sortByHookPriority(entries: readonly HookedChain[]): readonly HookedChain[] {
  return [...entries].sort((a, b) => a.priority - b.priority)
}
