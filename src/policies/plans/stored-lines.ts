/** The lines of one namespace: as they are stored, and as they follow from the decisions file. */

import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import type { AccessEnd } from '#policies/access/access'
import { namespaceOfEnd } from '#policies/access/access'
import type { AccessLine, LineFacts } from '#policies/access/access-line'
import { type Assessed, isHeld } from '#policies/assessment/namespace-view'
import { targetOfView } from '#policies/assessment/target-of-view'
import { hasServingRule, isStillDecided } from '#policies/assessment/written-rules'
import { linesWithId } from '#policies/decisions/stored-ends'
import type { ParsedFiles } from '#policies/files/policy-files'
import { compileFiles } from '#policies/reconcile/compile-files'
import { withEvidence } from '#policies/reconcile/rule-evidence'
import { answering, meetsDenial } from '#policies/store/answers'
import type { StoredFile } from '#policies/store/decision-store'
import { homeFileOf, parseAccessOf } from '#policies/store/decision-store'
import type { NamespaceLines } from '#policies/store/permits'
import { joinLines, linesInNamespace, withFacts } from '#policies/store/permits'
import { accessFileOf, isConverted } from '#policies/store/workspace'
import { missingDenialLines } from './denial-lines'
import { adoptRules } from './upgrade/adopt-rules'

/** Returns the lines from which the policies were last compiled. Files of an earlier release get theirs from their rules. */
export function storedLinesOf(view: Assessed): NamespaceLines {
  const { input, namespace, workspace, parsed } = view
  if (input.staged !== undefined) return input.staged
  const file = accessFileOf(workspace, namespace) ?? homeFileOf(input)
  return getOrAdd(known(parsed)(file), namespace, () => {
    const { namespaces, olderNamespaces = [], lines } = parseAccessOf(file)
    if (!namespaces.includes(namespace)) return adoptRules(view, undefined)
    return olderNamespaces.includes(namespace)
      ? adoptRules(view, lines)
      : withEvidence(view, linesInNamespace(lines, namespace))
  })
}

const known = memoize((_parsed: ParsedFiles) => memoize((_file: StoredFile) => new Map<string, NamespaceLines>()))

/** Returns the stored lines with what a person, a merge or another review has since changed in the decisions file. */
export const currentLinesOf = memoize((view: Assessed): NamespaceLines => {
  const stored = storedLinesOf(view)
  const { decisions } = view
  const deleted = new Set(
    unlistedWaitsOf(view, stored).flatMap((line) =>
      hasOlderClientFiles(view, line) && !isDenied(view, line) ? line.id : [],
    ),
  )
  const answered = answering(decisions.access.lines, decisions.waits)
  const follow = <Facts extends LineFacts>(given: Facts): Facts => {
    const facts = answered(given)
    const isOver = facts.verb === 'wait' && deleted.has(facts.id)
    return isOver ? { ...facts, verb: 'allow', hasSharedLabels: false } : facts
  }
  const notes = stored.notes.filter((note) => isCurrentNote(view, stored, note)).map(follow)
  const lines = { permits: withFacts(stored.permits, follow), notes }
  const missing = missingDenialLines(view, lines)
  const isReplaced = ({ verb, id }: AccessLine): boolean => verb === 'deny' && missing.some((line) => line.id === id)
  return { ...lines, notes: [...notes.filter((note) => !isReplaced(note)), ...missing] }
})

/**
 * Returns the current lines without the waits that a denial has ended. An answer with `--owner` leaves them at the server's end.
 * They are the source of their rules, so only a step that reconciles the policies may drop them.
 */
export function withoutDeniedWaits(view: Assessed, lines: NamespaceLines): NamespaceLines {
  const denied = new Set(unlistedWaitsOf(view, lines).flatMap((line) => (isDenied(view, line) ? line.id : [])))
  if (denied.size === 0) return lines
  const isKept = ({ verb, id }: LineFacts): boolean => verb !== 'wait' || !denied.has(id)
  return { permits: lines.permits.filter(({ facts }) => isKept(facts)), notes: lines.notes.filter(isKept) }
}

/** Returns the `wait` lines whose wait is not in the decisions that this review has read. */
function unlistedWaitsOf({ decisions }: Assessed, { permits, notes }: NamespaceLines): readonly AccessLine[] {
  const waiting = new Set(decisions.waits.map(({ id }) => id))
  const isUnlisted = ({ verb, id, waitId = id }: LineFacts): boolean => verb === 'wait' && !waiting.has(waitId)
  return joinLines([{ permits: permits.filter(({ facts }) => isUnlisted(facts)), notes: notes.filter(isUnlisted) }])
}

/** In an earlier format, a wait is in the decisions of its client's namespace, and deleting it there allows the connection. */
function hasOlderClientFiles({ assessment, workspace }: Assessed, { clients, servers }: AccessLine): boolean {
  const namespacesAt = (ends: readonly AccessEnd[]): readonly string[] =>
    ends.flatMap((end) => namespaceOfEnd(end) ?? [])
  const [home = ''] = namespacesAt([...clients, ...servers])
  return namespacesAt(clients).every((namespace) => isHeld(assessment, namespace)) && !isConverted(workspace, home)
}

/** The denial of a set has another id than its wait, and withdraws the client's line. */
function isDenied({ decisions }: Assessed, line: AccessLine): boolean {
  const { id, waitId = id } = line
  if ([id, waitId].some((one) => decisions.byId.get(one)?.verb === 'deny')) return true
  if (linesWithId(decisions, id).some(({ verb, direction }) => verb !== 'deny' && direction !== 'ingress')) return false
  return meetsDenial(line, decisions.access.lines)
}

function isCurrentNote(view: Assessed, stored: NamespaceLines, note: AccessLine): boolean {
  const { decisions, workspace, input } = view
  if (note.by === 'accepted') return hasServingRule(workspace, [note])
  if (note.verb !== 'deny') return decisions.byId.get(note.id)?.verb !== 'deny'
  // The running command stores a denial after its line.
  if (input.staged !== undefined || isStillDecided(decisions, note)) return true
  // Whoever deletes a denial gets its question again. A range leaves the connection out until that is answered.
  return compileFiles(targetOfView(view), stored).effective.has(note)
}
