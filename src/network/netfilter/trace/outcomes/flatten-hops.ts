/** Flattens the hops of many branches into one list: the common hops once, then each branch with its share. */
import { getOrAdd } from '#base/get-or-add'
import type { Hop } from '#objects/model/trace'
import { describeRule, textOfRule } from '../hooks/hop-rule'
import { printConditions } from '../print/print-conditions'
import type { HopEvent, HopLog, TraceBranch } from '../trace-branch'

type Branching = { readonly hop: HopEvent; share: number; readonly children: Map<HopLog, Branching> }

export function flattenHops(paths: readonly TraceBranch[]): readonly Hop[] {
  const roots = new Map<HopLog, Branching>()
  for (const path of paths) {
    let level = roots
    for (const log of oldestFirst(path.log)) {
      const branch = getOrAdd(level, log, () => ({ hop: log.hop, share: 0, children: new Map() }))
      branch.share += path.share
      level = branch.children
    }
  }
  const hops: Hop[] = []
  const stack = [...roots.values()].reverse()
  for (let branch = stack.pop(); branch !== undefined; branch = stack.pop()) {
    hops.push(printHop(branch.hop, branch.share))
    stack.push(...[...branch.children.values()].reverse())
  }
  return hops
}

function oldestFirst(log: HopLog | undefined): readonly HopLog[] {
  const logs: HopLog[] = []
  for (let entry = log; entry !== undefined; entry = entry.earlier) logs.push(entry)
  return logs.reverse()
}

export function roundShare(share: number): number {
  return Math.round(share * 1e4) / 1e4
}

function printHop(hop: HopEvent, share: number): Hop {
  const { hook, table, chain, rule } = hop
  const at = {
    hook,
    ...(table === undefined ? {} : { table }),
    ...(chain === undefined ? {} : { chain }),
    ...(rule?.line === undefined ? {} : { line: rule.line }),
  }
  const text = rule === undefined ? undefined : textOfRule(rule, table)
  const because = hop.because ?? (rule === undefined ? 'the chain has no more rules' : describeRule(rule, table))
  const when = hop.when === undefined ? '' : printConditions(hop.when)
  return {
    at,
    ...(text === undefined ? {} : { rule: text }),
    ...(hop.action !== undefined && { action: hop.action }),
    did: hop.did,
    because,
    ...(share > 1 - 1e-9 ? {} : { share: roundShare(share) }),
    ...(when === '' ? {} : { when }),
    ...(hop.before === undefined || hop.after === undefined ? {} : { before: hop.before, after: hop.after }),
  }
}
