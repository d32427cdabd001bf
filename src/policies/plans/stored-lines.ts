/** The lines of one namespace: as they are stored, and with the answers of other files. */

import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import type { AccessLine, LineFacts } from '#policies/access/access-line'
import type { RuleAccess } from '#policies/access/access-of'
import type { Assessed } from '#policies/assessment/namespace-view'
import { targetOfView } from '#policies/assessment/target-of-view'
import { hasServingRule } from '#policies/assessment/written-rules'
import type { Compilation } from '#policies/compile/compile'
import { compile, compiledRuleOf } from '#policies/compile/compile'
import { linesWithId } from '#policies/decisions/stored-ends'
import type { ParsedFiles } from '#policies/files/policy-files'
import { writtenRulesOf } from '#policies/reconcile/own-policies'
import { withEvidence } from '#policies/reconcile/rule-evidence'
import { answering, meetsDenial } from '#policies/store/answers'
import type { StoredFile } from '#policies/store/decision-store'
import { homeFileOf, parseAccessOf } from '#policies/store/decision-store'
import type { NamespaceLines } from '#policies/store/permits'
import { joinLines, linesInNamespace, withFacts } from '#policies/store/permits'
import { accessFileOf } from '#policies/store/workspace'
import { adoptRules } from './adopt-rules'
import { withOwnDenials } from './listed-denials'

/** Returns the lines from which the policies were last compiled. A namespace without any gets them from its rules. */
export function storedLinesOf(view: Assessed): NamespaceLines {
  const { input, namespace, workspace, parsed } = view
  const file = accessFileOf(workspace, namespace) ?? homeFileOf(input)
  return getOrAdd(known(parsed)(file), namespace, () => {
    const { context, lines } = parseAccessOf(file)
    return context.namespaces.has(namespace) ? withEvidence(view, linesInNamespace(lines, namespace)) : adoptRules(view)
  })
}

const known = memoize((_parsed: ParsedFiles) => memoize((_file: StoredFile) => new Map<string, NamespaceLines>()))

/** Returns the stored lines with the answers that other files have for them. A write starts from these. */
export const answeredLinesOf = memoize(
  (view: Assessed): NamespaceLines => withOwnDenials(view, withAnswers(view, storedLinesOf(view))),
)

export function withAnswers({ decisions, workspace }: Assessed, { permits, notes }: NamespaceLines): NamespaceLines {
  const answered = answering(decisions.access.lines, decisions.waits)
  // A line without a rule ends with the handwritten rule that it accepts, or with the denial of its connection.
  const isEnded = (note: AccessLine): boolean =>
    note.by === 'accepted'
      ? !hasServingRule(workspace, [note])
      : note.verb !== 'deny' && decisions.byId.get(note.id)?.verb === 'deny'
  return { permits: withFacts(permits, answered), notes: notes.filter((note) => !isEnded(note)).map(answered) }
}

/**
 * Returns the lines without the waits that a denial has ended. An answer with `--owner` leaves them at the server's end.
 * They are the source of their rules, so only a step that prints the policies may drop them.
 */
export function withoutDeniedWaits(view: Assessed, lines: NamespaceLines): NamespaceLines {
  const denied = new Set(unlistedWaitsOf(view, lines).flatMap((line) => (isDeniedWait(view, line) ? line.id : [])))
  if (denied.size === 0) return lines
  const isKept = ({ verb, id }: LineFacts): boolean => verb !== 'wait' || !denied.has(id)
  return { permits: lines.permits.filter(({ facts }) => isKept(facts)), notes: lines.notes.filter(isKept) }
}

/** Returns the `wait` lines whose wait is not in the decisions that this review has read. */
export function unlistedWaitsOf({ decisions }: Assessed, { permits, notes }: NamespaceLines): readonly AccessLine[] {
  const waiting = new Set(decisions.waits.map(({ id }) => id))
  const isUnlisted = ({ verb, id, waitId = id }: LineFacts): boolean => verb === 'wait' && !waiting.has(waitId)
  return joinLines([{ permits: permits.filter(({ facts }) => isUnlisted(facts)), notes: notes.filter(isUnlisted) }])
}

/** The denial of a set has another id than its wait, and withdraws the client's line. */
export function isDeniedWait({ decisions }: Assessed, line: AccessLine): boolean {
  const { id, waitId = id } = line
  if ([id, waitId].some((one) => decisions.byId.get(one)?.verb === 'deny')) return true
  if (linesWithId(decisions, id).some(({ verb, direction }) => verb !== 'deny' && direction !== 'ingress')) return false
  return meetsDenial(line, decisions.access.lines)
}

/** Returns the rules of the stored lines. */
export const storedRulesOf = memoize(
  (view: Assessed): Compilation => compile(storedLinesOf(view), targetOfView(view).platform),
)

/** Returns the lines to which the edits of a choice apply. */
export const currentLinesOf = memoize(
  (view: Assessed): NamespaceLines => withoutDeniedWaits(view, answeredLinesOf(view)),
)

/** Returns those rules of a namespace's files that are compiled from no line. A person has written them. */
export function rulesWithoutLine(view: Assessed, rules: readonly RuleAccess[]): readonly RuleAccess[] {
  return rules.filter((rule) => !rulesWithLine(view).has(rule))
}

const rulesWithLine = memoize((view: Assessed): ReadonlySet<RuleAccess> => {
  const compiled = writtenRulesOf(view).filter((rule) => compiledRuleOf(storedRulesOf(view), rule)?.permits.length)
  return new Set(compiled.map(({ source }) => source))
})
