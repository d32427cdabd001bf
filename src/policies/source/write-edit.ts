/** The one writer. It takes the edited text of the access files, and returns the files with the policies that follow from it. */

import type { Direction } from '#network/policy/rules/policy-rule'
import type { Access } from '#policies/access/access'
import { allowedBy, keyOfFacts } from '#policies/access/access-line'
import { comparisonOf } from '#policies/check/compare-source'
import { rejectIneffectivePolicies } from '#policies/check/reject-ineffective'
import { compile } from '#policies/compile/compile'
import { type CompiledRule, keyOfPlaced } from '#policies/compile/compiled-rule'
import { accessOfPaths, type ClosedPath } from '#policies/handwritten/rule-paths'
import { firstWave, waveOf } from '#policies/print/sync-wave'
import { hasRuleDifferences, type LineComparison } from '#policies/reconcile/compare-lines'
import { writtenRulesOf } from '#policies/reconcile/own-policies'
import { refusalOfOverwrite, refusalOfWrite } from '#policies/reconcile/refuse-edits'
import { convertedNamespaceOf } from '#policies/reconcile/target-of-files'
import { keyOfPermitAndFacts, linesOfPermits, type NamespaceLines, type Permit } from '#policies/store/permits'
import type { Workspace } from '#policies/store/workspace'
import { withAcceptedRows } from './accepted-rules'
import { compileEdit, type NamespaceWrite } from './compile-edit'
import { withCurrentCopies } from './current-copies'
import type { LinesSetting } from './lines-setting'
import { rejectConflicts } from './reject-conflicts'
import { tidyFiles } from './tidy-files'

export type RowsEdit = {
  /** The files with the edited rows. */
  readonly typed: Workspace
  /** The namespaces whose policies follow. */
  readonly namespaces: readonly string[]
  /** What a command is about. Only `policy compile` leaves it out, and then acts on every hand edit of the lines. */
  readonly named?: NamedConnections
}

/** The rules for these may differ from the lines before the edit, because the command settles that. */
export type NamedConnections = {
  /** The ids of the lines that it allows. */
  readonly allowed: ReadonlySet<string>
  readonly denied: readonly Access[]
  /** The rules without a line that it deletes, by their namespace. */
  readonly parts?: ReadonlyMap<string, readonly ClosedPath[]>
  /** The directions that get a default deny, by their namespace. */
  readonly closes?: ReadonlyMap<string, readonly Direction[]>
}

/** It throws a `QueryError` if the edit would undo a hand edit, add a conflict, or leave a policy that Cilium rejects. */
export function writeEdit(given: Workspace, edit: RowsEdit, setting: LinesSetting): Workspace {
  const { namespaces, named } = edit
  const typed = withAcceptedRows(edit.typed, namespaces, named?.parts)
  const planned = namespaces.flatMap((namespace) =>
    named === undefined ? planCompile(given, typed, namespace) : planCommand(given, typed, namespace, named),
  )
  const added = planned.flatMap((write) => write.added)
  const writes = planned.map(({ target, ...write }) => {
    const surroundings = { ...target.surroundings, ...setting.appliedOf?.(target.namespace) }
    return { ...write, target: { ...target, surroundings } }
  })
  const compiled = compileEdit(given, typed, writes)
  // A review asks the engine of its cluster after its last write, and lists a policy that was rejected before.
  if (!setting.isReviewed) rejectIneffectivePolicies(compiled, namespaces)
  const changed = planned.flatMap((write) => write.changed)
  rejectConflicts(given, compiled, { namespaces, added, changed, isCommand: named !== undefined }, setting)
  const printed = planned.map(({ target }) => target.namespace)
  const tidied = tidyFiles(given, compiled, printed)
  // A review updates the copies once, after its last write.
  return setting.isReviewed ? tidied : withCurrentCopies(tidied, namespaces)
}

/** `added` are the rules that the edit is about. `changed` are all that the policies lack, such as that of a new group. */
type PlannedWrite = NamespaceWrite & Readonly<Record<'added' | 'changed', readonly CompiledRule[]>>

function planCommand(
  given: Workspace,
  typed: Workspace,
  namespace: string,
  named: NamedConnections,
): readonly PlannedWrite[] {
  const { lines: before, target: old } = convertedNamespaceOf(given, namespace)
  const { lines: after, target } = convertedNamespaceOf(typed, namespace)
  const parts = named.parts?.get(namespace) ?? []
  const closes = named.closes?.get(namespace) ?? []
  const isAllowed = ({ facts }: Permit): boolean => named.allowed.has(facts.id)
  // A part that only gets an exception stays, so it must not be a hand edit.
  const deleted = parts.filter(({ except }) => except === undefined)
  const withdrawn = [...accessOfPaths(old, deleted), ...named.denied]
  const refusal = refusalOfWrite(given, old, {
    before,
    after,
    closes,
    allowed: after.permits.filter(isAllowed),
    withdrawn,
  })
  // A review that decides nothing still judges a hand edit, so it needs the default deny beside that.
  if (refusal !== undefined && closes.length === 0) throw refusal
  const rules = [...compile(after, target.platform).rules]
  const written = new Set(writtenRulesOf(old).map(keyOfPlaced))
  return [
    {
      target,
      before,
      closes,
      keepsPolicies: refusal !== undefined,
      parts,
      added: rules.flatMap(([, rule]) => (rule.permits.some(isAllowed) ? rule : [])),
      changed: rules.flatMap(([key, rule]) => (written.has(key) ? [] : rule)),
      withdrawn: [...allowedBy(linesOfPermits(before.permits)), ...accessOfPaths(old, parts), ...named.denied],
    },
  ]
}

/** Returns nothing if the lines and the policies of the namespace stay as they are. */
function planCompile(given: Workspace, typed: Workspace, namespace: string): readonly PlannedWrite[] {
  const compiled = convertedNamespaceOf(typed, namespace)
  const [{ target, file }, comparison] = [compiled, comparisonOf(compiled)]
  const stored = convertedNamespaceOf(given, namespace)
  // An answer, a date or a group can change a line, also if its rules stay.
  const isChanged =
    hasRuleDifferences(comparison) ||
    (stored.file.access !== file.access && !hasSameFacts(stored.lines, compiled.lines))
  const refusal =
    (isChanged || comparison.unlisted.length > 0) && refusalOfOverwrite(typed, target, comparison.unlisted)
  if (refusal) throw refusal
  if (!isChanged) return []
  const stale = comparison.stale.map(({ rule }) => rule)
  const waves = { from: formerWaveOf(comparison), to: waveOf(comparison.compiled) }
  return [
    {
      target,
      before: stored.lines,
      closes: comparison.unclosed,
      parts: [],
      stale,
      withdrawn: stale,
      waves,
      added: comparison.missing,
      changed: comparison.missing,
    },
  ]
}

function hasSameFacts(first: NamespaceLines, second: NamespaceLines): boolean {
  const textOf = ({ permits, notes }: NamespaceLines): string =>
    [...permits.map((permit) => keyOfPermitAndFacts(permit)), ...notes.map((note) => keyOfFacts(note))]
      .sort()
      .join('\n')
  return textOf(first) === textOf(second)
}

/** Returns the sync wave that fits the rules as the files have them. */
function formerWaveOf({ compiled, missing, stale }: LineComparison): string {
  const hadRuleForAll = stale.some(({ rule, marks }) => rule.home.kind === 'namespace' && marks.length > 0)
  const present = [...compiled.rules].filter(([, rule]) => !missing.includes(rule))
  return hadRuleForAll ? firstWave : waveOf({ rules: new Map(present) })
}
