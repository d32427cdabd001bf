/** Tests every `deny` line of a cluster's files after `policy compile`: its own, and those that it inherits. */

import { distinctValues } from '#base/distinct-values'
import { memoize } from '#base/memoize'
import { badRequest } from '#diagnosis/context/query-error'
import { accessIn } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { deniesSet, isNamedByPerson } from '#policies/access/access-line'
import { isStrictlyWithin } from '#policies/access/beyond'
import { sharedFilesOf } from '#policies/reconcile/settle-lines'
import { compiledNamespacesOf } from '#policies/reconcile/target-of-files'
import { inheritedFilesOf, parseAccessOf } from '#policies/store/decision-store'
import { linesOfRow } from '#policies/store/lines/expand-row'
import type { NamespaceLines } from '#policies/store/permits'
import { contextOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { storeOf } from '#policies/store/workspace'
import { conflictsOfDenial } from './judge-denial'
import type { LineConflict, LinesReport, LineWarning } from './lines-report'

type DenialWithRule = {
  readonly denial: AccessLine
  readonly conflict: Extract<LineConflict, { readonly kind: 'rule-admits' }>
}

/** Throws if the rules that the command adds would open a denial, which can stand in the file of the other end. */
export function rejectOpenedDenials(before: Workspace, after: Workspace): void {
  const isOfLine = ({ conflict }: DenialWithRule): boolean => conflict.isCertain && conflict.line !== undefined
  const admitted = admittedDenialsOf(after).filter(isOfLine)
  const keyOf = ({ denial }: DenialWithRule): string => `${denial.id} ${denial.title}`
  const known = new Set(admitted.length === 0 ? [] : admittedDenialsOf(before).map(keyOf))
  const opened = admitted.find((one) => !known.has(keyOf(one)) && hadRules(before, one.denial))
  if (opened !== undefined)
    throw badRequest(
      `no file was changed, because ${opened.conflict.line} would admit ${opened.conflict.connection.join(' → ')}, which ${opened.denial.place} denies; allow less, or delete that denial`,
    )
}

/** Without its policies, a denial is open at both ends, and no new rule is the cause. */
function hadRules(workspace: Workspace, denial: AccessLine): boolean {
  return conflictsOfDenial(workspace, denial).length === 0
}

/**
 * A denial is a conflict if another line is certain to admit it. Any other rule is a warning, because a review can have
 * accepted it, and only a review knows the labels of the pods.
 */
export function judgeDenials(workspace: Workspace): Pick<LinesReport, 'conflicts' | 'warnings'> {
  const admitting = admittedDenialsOf(workspace).map(({ conflict }) => conflict)
  const typed = compiledNamespacesOf(workspace).flatMap(({ lines }) =>
    linesLeftOpenIn(lines, (denial) => denial.date === undefined),
  )
  return {
    conflicts: distinctValues(admitting.filter(({ isCertain, line }) => isCertain && line !== undefined)),
    warnings: distinctValues<LineWarning>([
      ...admitting.flatMap((conflict) =>
        conflict.line === undefined ? { kind: 'denial-admitted' as const, conflict } : [],
      ),
      ...typed.map((spared) => ({ kind: 'spared' as const, ...spared })),
    ]),
  }
}

const admittedDenialsOf = memoize((workspace: Workspace): readonly DenialWithRule[] => {
  const own = compiledNamespacesOf(workspace).flatMap(({ lines }) => lines.notes)
  return [...own, ...inheritedLinesOf(workspace)]
    .filter(({ verb, subjects }) => verb === 'deny' && subjects !== undefined)
    .flatMap((denial) =>
      conflictsOfDenial(workspace, denial).flatMap((conflict) =>
        conflict.kind === 'rule-admits' ? { denial, conflict } : [],
      ),
    )
})

/** A file without a namespace has no `workload` lines, so those of the other files say what its denials stand for. */
function inheritedLinesOf(workspace: Workspace): readonly AccessLine[] {
  const store = storeOf(workspace)
  const context = contextOfStore(store, compiledNamespacesOf(workspace)[0]?.target.platform)
  return [...new Set([...sharedFilesOf(store), ...inheritedFilesOf(store)])]
    .flatMap((file) => parseAccessOf(file).rows)
    .flatMap(({ row, place }) => (row.verb === 'deny' ? linesOfRow(context, row, place) : []))
}

/** An `allow` line that a wider denial leaves open. */
export type LineLeftOpen = { readonly denial: string; readonly allowed: string; readonly place: string }

export function linesLeftOpenIn(
  { permits, notes }: NamespaceLines,
  isNew: (denial: AccessLine) => boolean,
): readonly LineLeftOpen[] {
  const spared = notes
    .filter((note) => note.verb === 'deny' && deniesSet(note) && isNew(note))
    .flatMap((denial) =>
      permits
        .filter(({ facts }) => isNamedByPerson(facts) && facts.lookups === undefined)
        .filter((permit) => isStrictlyWithin(permit, accessIn(denial)))
        .map(({ facts }) => ({
          denial: (denial.title ?? '').replace(/:1-65535.*/, ''),
          allowed: (facts.title ?? '').replace(' -> ', ' → '),
          place: facts.place ?? '',
        })),
    )
  return distinctValues(spared)
}
