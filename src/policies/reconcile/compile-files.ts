/** Compiles the stored lines of a namespace as far as its files have them. A rule that a person has deleted stays deleted. */

import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import type { Compilation } from '#policies/compile/compile'
import { compile } from '#policies/compile/compile'
import type { CompiledRule, PlacedAccess } from '#policies/compile/compiled-rule'
import { keyOfPlaced } from '#policies/compile/compiled-rule'
import type { NamespaceLines } from '#policies/store/permits'
import { keyOfPermit } from '#policies/store/permits'
import { beyondRules, writtenRulesOf } from './own-policies'
import type { ReconcileTarget } from './target'

export type CompiledFiles = Compilation & {
  /** The keys of the permits whose rules the files lack. They count again once their id is allowed again. */
  readonly dormant: ReadonlySet<string>
}

export function compileFiles(view: ReconcileTarget, lines: NamespaceLines): CompiledFiles {
  return getOrAdd(known(view), lines, () => {
    const lacking = beyondRules(writtenRulesOf(view), view.platform)
    const dormant = new Set<string>()
    // Without a missing rule, those that it has covered must be in the files themselves.
    for (;;) {
      const compiled = compileWithout(view, lines, dormant)
      const rules = [...compiled.rules.values()]
      const missing = new Set(lacking(rules))
      const served = new Set(missing.size === 0 ? [] : rules.flatMap((rule) => (missing.has(rule) ? [] : rule.permits)))
      const unserved = [...missing].flatMap(({ permits }) => permits).filter((permit) => !served.has(permit))
      if (unserved.length === 0) return { ...compiled, dormant }
      for (const permit of unserved) dormant.add(keyOfPermit(permit))
    }
  })
}

const known = memoize((_view: ReconcileTarget) => new WeakMap<NamespaceLines, CompiledFiles>())

export function compileWithout(
  view: ReconcileTarget,
  lines: NamespaceLines,
  dormant: ReadonlySet<string>,
): Compilation {
  const permits =
    dormant.size === 0 ? lines.permits : lines.permits.filter((permit) => !dormant.has(keyOfPermit(permit)))
  return compile({ ...lines, permits }, view.platform)
}

/** Returns the compiled rule that a rule of the files is, or undefined if a person has written it. */
export function compiledRuleOf(
  { rules, covered, denied }: Compilation,
  written: PlacedAccess,
): CompiledRule | undefined {
  const key = keyOfPlaced(written)
  return rules.get(key) ?? covered.get(key) ?? denied.get(key)
}
