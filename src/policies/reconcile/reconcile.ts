/**
 * The only code that changes the rules of a namespace's policies. It compares the previous output of the compiler,
 * the new output and the files, and changes only the rules that differ between the two outputs.
 */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import type { Direction } from '#network/policy/rules/policy-rule'
import { refOf } from '#objects/model/meta'
import type { EditablePolicy, RuleAccess } from '#policies/access/access-of'
import type { Compilation } from '#policies/compile/compile'
import type { CompiledRule } from '#policies/compile/compiled-rule'
import { keyOfPlaced } from '#policies/compile/compiled-rule'
import type { NamespaceLines } from '#policies/store/permits'
import { keyOfPermit } from '#policies/store/permits'
import type { CompilePlatform } from '#policies/store/platform'
import { compiledRuleOf, compileFiles, compileWithout } from './compile-files'
import { createDefaultDeny, createPolicies } from './create-policy'
import type { Edits } from './edit-policy'
import { endAdditions } from './end-additions'
import { findFormerForms } from './former-forms'
import type { FileView, WrittenRule } from './own-policies'
import { beyondRules, isUnlocked, rulesOfPolicy, writtenRulesOf } from './own-policies'
import { groupByPolicy, placeRules } from './place-rules'
import { removeParts } from './remove-parts'
import type { ClosedPath } from './rule-paths'
import { accessOfPaths } from './rule-paths'
import { replaceWave, waveOf } from './sync-wave'
import type { ReconcileTarget } from './target'
import { policiesOfFolder } from './target'
import { updatePolicy } from './update-policy'

export type LinesChange = {
  readonly before: NamespaceLines
  readonly after: NamespaceLines
  /** The keys of the permits that the user has just allowed. Their rules are written, also if a person had deleted them. */
  readonly allowed: ReadonlySet<string>
  /** The directions that get a default deny. */
  readonly closes: readonly Direction[]
  /** The rules without a line that a decision removes. */
  readonly parts: readonly ClosedPath[]
}

export function reconcile(view: ReconcileTarget, change: LinesChange, edits: Edits): void {
  const before = compileFiles(view, change.before)
  const former = findFormerForms(view, before, change)
  const allowed = new Set([...change.allowed, ...former.rewritten.map((permit) => keyOfPermit(permit))])
  const dormant = new Set([...before.dormant].filter((key) => !allowed.has(key)))
  const after = compileWithout(view, change.after, dormant)
  const written = writtenRulesOf(view)
  const stale = new Set([...findStale(view, { before, after }), ...former.rules])
  const removed = removedByParts(view, change.parts)
  const remaining = written.filter((rule) => !stale.has(rule) && !removed.has(rule.source))
  const added = findMissing({ before, after }, { written, remaining }, allowed, view.platform)
  applyDifference(view, { ...change, before, after, stale, added, reprinted: [] }, edits)
}

/** The rules that a write deletes and adds, and the outputs of the compiler that explain the other rules. */
export type RuleDifference = Outputs &
  Pick<LinesChange, 'closes' | 'parts'> & {
    /** The policies to print anew, whatever rules they have. */
    readonly reprinted: readonly EditablePolicy[]
    readonly stale: ReadonlySet<WrittenRule>
    readonly added: readonly CompiledRule[]
  }

export function applyDifference(view: ReconcileTarget, change: RuleDifference, edits: Edits): void {
  const { before, after, stale, added } = change
  const removed = removedByParts(view, change.parts)
  const { byPolicy, byDefaultDeny, unplaced } = placeRules(view, added, change.closes)
  const partsByPolicy = groupBy(change.parts, ({ policy }) => printRef(policy))
  const homeless = [...unplaced]
  for (const policy of policiesOfFolder(view)) {
    const name = printRef(refOf(policy.meta))
    const own = rulesOfPolicy(policy)
    const update = {
      before,
      after,
      policy,
      stale: own.filter((rule) => stale.has(rule)),
      remaining: own.filter((rule) => !stale.has(rule) && !removed.has(rule.source)),
      added: byPolicy.get(policy) ?? [],
      parts: partsByPolicy.get(name) ?? [],
      isReprinted: change.reprinted.includes(policy),
    }
    partsByPolicy.delete(name)
    homeless.push(...updatePolicy(view, update, edits))
  }
  // This refuses the parts of a policy that the files do not have.
  removeParts(view, [...partsByPolicy.values()].flat(), edits)
  const wave = waveOf(after)
  for (const direction of change.closes)
    createDefaultDeny(view, edits, {
      direction,
      wave,
      rules: byDefaultDeny.filter((rule) => rule.direction === direction),
    })
  for (const { kind, rules } of groupByPolicy(view, homeless)) createPolicies(view, edits, kind, rules)
  if (change.closes.length > 0) endAdditions(view, edits)
  replaceWave(view, { from: waveOf(before), to: wave }, edits)
}

function removedByParts(view: FileView, parts: readonly ClosedPath[]): ReadonlySet<RuleAccess> {
  return new Set(
    accessOfPaths(
      view,
      parts.filter(({ except }) => except === undefined),
    ),
  )
}

type Outputs = { readonly before: Compilation; readonly after: Compilation }

/** Returns the compiled rules of the files that the new output lacks. One that is only covered stays where it cannot be edited. */
function findStale(view: ReconcileTarget, { before, after }: Outputs): readonly WrittenRule[] {
  return writtenRulesOf(view).filter((rule) => {
    const key = keyOfPlaced(rule)
    if (after.rules.has(key) || compiledRuleOf(before, rule) === undefined) return false
    return !after.covered.has(key) || (before.rules.has(key) && isUnlocked(view, rule.source.policy))
  })
}

/**
 * Returns the rules to add. One that was compiled before, and that the files lack, has been edited by hand.
 * It returns only if the user has allowed it again, or if this command removes the rule that stood in for it.
 */
function findMissing(
  { before, after }: Outputs,
  { written, remaining }: Readonly<Record<'written' | 'remaining', readonly WrittenRule[]>>,
  allowed: ReadonlySet<string>,
  platform: CompilePlatform,
): readonly CompiledRule[] {
  const present = new Set(written.map((rule) => keyOfPlaced(rule)))
  const absent = [...after.rules].flatMap(([key, rule]) => (present.has(key) || rule.home.kind === 'host' ? [] : rule))
  const isNew = (rule: CompiledRule): boolean => !before.rules.has(keyOfPlaced(rule))
  const edited = beyondRules(remaining, platform)(absent.filter((rule) => !isNew(rule)))
  const deleted = new Set(beyondRules(written, platform)(edited))
  const isAllowed = ({ permits }: CompiledRule): boolean => permits.some((permit) => allowed.has(keyOfPermit(permit)))
  const added = [...absent.filter(isNew), ...edited.filter((rule) => !deleted.has(rule) || isAllowed(rule))]
  // The wider rule that covers a new one can differ from its line, as after a person has deleted a denial.
  const covered = deleted.size === 0 ? [] : [...after.covered.values()].filter(isAllowed)
  return [...added, ...beyondRules([...remaining, ...added], platform)(covered)]
}
