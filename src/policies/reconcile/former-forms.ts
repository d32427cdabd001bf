/**
 * Finds the rules that were compiled from a line under other conditions, and so are in no output of the compiler.
 * The cluster can have had other ranges of its own, or a person or a merge can have changed the denials since.
 */

import type { Access } from '#policies/access/access'
import { subjectSideOf } from '#policies/access/access'
import { allowedBy, hasSingleConnection } from '#policies/access/access-line'
import { beyond, isSameEnd, within } from '#policies/access/beyond'
import type { Compilation } from '#policies/compile/compile'
import { compile } from '#policies/compile/compile'
import { findMarkedAccess } from '#policies/files/older-rules'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import { keyOfPermit, linesOfPermits } from '#policies/store/permits'
import { compiledRuleOf } from './compile-files'
import type { WrittenRule } from './own-policies'
import { writtenRulesOf } from './own-policies'
import type { ReconcileTarget } from './target'
import { policiesOfFolder } from './target'

type LinesBeforeAndAfter = { readonly before: NamespaceLines; readonly after: NamespaceLines }

/** `rewritten` are the permits that stay, and whose rules must take the place of these. */
export type FormerForms = { readonly rules: readonly WrittenRule[]; readonly rewritten: readonly Permit[] }

/** Returns those that a change must delete: their line is withdrawn, or a new denial takes something from it. */
export function findFormerForms(
  view: ReconcileTarget,
  compiled: Compilation,
  change: LinesBeforeAndAfter,
): FormerForms {
  const unknown = writtenRulesOf(view).filter(
    (rule) => rule.home.kind !== 'host' && compiledRuleOf(compiled, rule) === undefined,
  )
  if (unknown.length === 0) return { rules: [], rewritten: [] }
  const denied = ofDeniedLines(view, unknown, change)
  return {
    rules: [...ofWithdrawnLines(view, unknown, change), ...denied.map(({ rule }) => rule)],
    rewritten: denied.flatMap(({ permits }) => permits),
  }
}

function ofWithdrawnLines(
  view: ReconcileTarget,
  rules: readonly WrittenRule[],
  { before, after }: LinesBeforeAndAfter,
): readonly WrittenRule[] {
  const kept = new Set(after.permits.map((permit) => keyOfPermit(permit)))
  const gone = before.permits.filter((permit) => !kept.has(keyOfPermit(permit)))
  if (gone.length === 0) return []
  const withdrawn = beyond(allowedBy(linesOfPermits(gone)), allowedBy(linesOfPermits(after.permits)))
  // A person can have added a rule for one address or one port of a wide line.
  const isOfLine = (rule: WrittenRule): boolean =>
    !hasSingleConnection({ clients: [rule.client], servers: [rule.server], ports: rule.ports }) ||
    isMarkedFor(view, rule, gone)
  return rules.filter((rule) => withdrawn.some((line) => isInside(rule, line)) && isOfLine(rule))
}

function ofDeniedLines(
  view: ReconcileTarget,
  rules: readonly WrittenRule[],
  { before, after }: LinesBeforeAndAfter,
): readonly { readonly rule: WrittenRule; readonly permits: readonly Permit[] }[] {
  const notes = after.notes.filter((note) => note.verb === 'deny' && !before.notes.includes(note))
  if (notes.length === 0) return []
  const { rules: kept, denied } = compile({ permits: after.permits, notes }, view.platform)
  return beyond(rules, [...kept.values()]).flatMap((rule) => {
    const permits = [...denied.values()]
      .filter((form) => isInside(rule, form) && isMarkedFor(view, rule, form.permits))
      .flatMap((form) => form.permits)
    return permits.length === 0 ? [] : { rule, permits }
  })
}

function isInside(rule: WrittenRule, line: Access): boolean {
  const side = subjectSideOf(rule)
  return isSameEnd(line[side], rule[side]) && within([rule], [line]).length > 0
}

function isMarkedFor(view: ReconcileTarget, { source }: WrittenRule, permits: readonly Permit[]): boolean {
  const ids = permits.map(({ facts }) => facts.id)
  const marks = findMarkedAccess({ ...view, policies: policiesOfFolder(view) }, ids)
  return marks.some(({ id, access }) => access === source && ids.includes(id))
}
