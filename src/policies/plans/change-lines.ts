/** The one way in which a step of a command changes policies: it changes the stored lines, and prints the policies from them. */

import { groupBy } from '#base/group-by'
import { printDay } from '#flows/instant'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Access } from '#policies/access/access'
import { accessIn } from '#policies/access/access'
import type { AccessLine, LineFacts } from '#policies/access/access-line'
import { deniesSet } from '#policies/access/access-line'
import { within } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { Assessed } from '#policies/assessment/namespace-view'
import { isHeld, viewOf } from '#policies/assessment/namespace-view'
import { targetOfView } from '#policies/assessment/target-of-view'
import { compile } from '#policies/compile/compile'
import { presentTimeOf } from '#policies/decisions/waits'
import type { ClosedPart } from '#policies/items/item'
import { accessOfParts, pathOfPart } from '#policies/items/part-access'
import { printDefaultDenies } from '#policies/print/print-namespace'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { editPolicies, rejectTemplates } from '#policies/reconcile/edit-workspace'
import { compiledNamespaceOf } from '#policies/reconcile/target-of-files'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import { keyOfPermit, namespaceOfPermit, withFacts } from '#policies/store/permits'
import { isUndoneDenial } from '#policies/store/upgrade/second-copies'
import type { StagedLines, Workspace } from '#policies/store/workspace'
import { withAcceptedRules } from '#policies/write/accepted-rules'
import { refusalOfOverwrite, refusalOfWrite } from '#policies/write/refuse-edits'
import { rewriteNamespace } from '#policies/write/rewrite-namespace'
import { answeredLinesOf, storedLinesOf, storedRulesOf, withoutDeniedWaits } from './stored-lines'

export type NamespaceChange = {
  /** Replaces the lines. */
  readonly lines?: NamespaceLines
  /** What the user has just allowed. It joins the lines. */
  readonly allowed?: readonly Permit[]
  /** The connections that the user has just allowed, and that need no rule. */
  readonly noted?: readonly AccessLine[]
  /** What the user has just denied or removed. */
  readonly withdrawn?: readonly Access[]
  /** The directions that get a default deny. */
  readonly closes?: readonly Direction[]
  /** The rules without a line that the user removes. */
  readonly parts?: readonly ClosedPart[]
}

/** A namespace for which `change` returns nothing keeps its lines and its files. */
export function changeLines(
  assessment: ClusterAssessment,
  namespaces: Iterable<string>,
  change: (view: Assessed, lines: NamespaceLines) => NamespaceChange | undefined,
): Edited {
  const staged = new Map<string, StagedLines>()
  const { workspace, paths } = editPolicies(assessment.workspace, new Set(namespaces), ({ namespace }, edits) => {
    const view = viewOf(assessment, namespace)
    const current = withoutDeniedWaits(view, answeredLinesOf(view))
    const wanted = change(view, current)
    if (wanted === undefined) return
    const { lines = current, allowed = [], noted = [], withdrawn: named = [], closes = [], parts = [] } = wanted
    const target = targetOfView(view)
    const before = storedLinesOf(view)
    const whole = parts.filter(({ except }) => except === undefined)
    const removed = accessOfParts(view.workspace, whole)
    const after = withAcceptedRules(target, withAllowed(view, lines, { permits: allowed, notes: noted }), removed)
    const refusal = refusalIn(view, { before, after, closes, allowed, withdrawn: [...removed, ...named] })
    if (refusal === undefined) rewriteNamespace(target, { before, after, closes, parts: parts.map(pathOfPart) }, edits)
    else if (closes.length === 0) throw refusal
    // A review that decides nothing still judges the files as they are.
    else
      printDefaultDenies(target, { before: storedRulesOf(view), after: compile(after, target.platform), closes }, edits)
    // The default deny of a template is only assumed.
    if (closes.length === 0) rejectTemplates(view, edits)
    const withdrawn = [...(view.input.staged?.withdrawn ?? []), ...accessOfParts(view.workspace, parts)]
    staged.set(view.namespace, { ...after, disabled: before.disabled, withdrawn, refusal })
  })
  return { workspace: withStaged(workspace, staged), paths }
}

/** The policies were printed for the platform of the access file, which the cluster can have left since. */
function refusalIn(view: Assessed, change: Parameters<typeof refusalOfWrite>[2]): Error | undefined {
  const { workspace, namespace, input } = view
  if (input.staged !== undefined && input.staged.refusal === undefined) return undefined
  const stored = compiledNamespaceOf(workspace, namespace)
  return stored === undefined
    ? refusalOfOverwrite(workspace, targetOfView(view), [])
    : refusalOfWrite(workspace, stored.target, change)
}

/** Adds what the user has allowed to the namespaces whose policies get its rules. */
export function allowPermits(assessment: ClusterAssessment, permits: readonly Permit[]): Edited {
  const byNamespace = groupBy(permits, (permit) => namespaceOfPermit(permit) ?? '')
  return changeLines(assessment, byNamespace.keys(), ({ namespace }) => ({ allowed: byNamespace.get(namespace) ?? [] }))
}

/** Withdraws the lines with these ids in every namespace that the files have. */
export function withdrawIds(assessment: ClusterAssessment, ids: readonly string[]): Edited {
  return changeLines(assessment, heldNamespacesOf(assessment), (_, { permits, notes }) => {
    const kept = permits.filter(({ facts }) => !ids.includes(facts.id))
    return kept.length === permits.length ? undefined : { lines: { permits: kept, notes } }
  })
}

export function heldNamespacesOf(assessment: ClusterAssessment): readonly string[] {
  return [...assessment.workspace.keys()].filter((namespace) => isHeld(assessment, namespace))
}

export function withStaged(workspace: Workspace, staged: ReadonlyMap<string, StagedLines>): Workspace {
  if (staged.size === 0) return workspace
  return new Map(
    [...workspace].map(([name, input]) => [name, staged.has(name) ? { ...input, staged: staged.get(name) } : input]),
  )
}

/** Returns the lines with the added ones. A decision keeps its date and its evidence, and a connection that waits goes on waiting. */
function withAllowed(view: Assessed, lines: NamespaceLines, added: NamespaceLines): NamespaceLines {
  const news = new Map(factsOfLines(added).map((facts) => [facts.id, facts]))
  if (news.size === 0) return lines
  const ended = waitsInDeniedSets(lines)
  const olds = new Map(
    factsOfLines(lines).flatMap((facts) =>
      facts.verb === 'deny' || ended.has(facts) ? [] : [[facts.id, facts] as const],
    ),
  )
  const today = printDay(presentTimeOf(view))
  const decided = <Facts extends LineFacts>(facts: Facts): Facts => {
    const next = news.get(facts.id)
    return next === undefined ? facts : { ...facts, ...joinDecision(olds.get(facts.id), next, today) }
  }
  const permits = new Map([...lines.permits, ...added.permits].map((permit) => [keyOfPermit(permit), permit]))
  // The id is allowed again after its denial was deleted, or its connection now needs a rule.
  const isLifted = (note: AccessLine): boolean =>
    isUndoneDenial(view.decisions, note) && isAllowedAgain(note, added.permits)
  const notes = lines.notes.filter((note) => note.verb === 'wait' || !(news.has(note.id) || isLifted(note)))
  return { permits: withFacts([...permits.values()], decided), notes: [...notes, ...added.notes].map(decided) }
}

/** A denial ends the waits inside it. A merge can still keep both. */
function waitsInDeniedSets({ permits, notes }: NamespaceLines): ReadonlySet<LineFacts> {
  const waiting = permits.filter(({ facts }) => facts.verb === 'wait')
  return new Set(within(waiting, notes.filter(deniesSet).flatMap(accessIn)).map(({ facts }) => facts))
}

/** True if these permits have all of a denial's set, under one of the names that it has for its ends. */
function isAllowedAgain(denial: AccessLine, permits: readonly Permit[]): boolean {
  const allowed = permits.map((permit) => ({ ...permit, direction: undefined }))
  return within(accessIn(denial), allowed).length > 0
}

function factsOfLines({ permits, notes }: NamespaceLines): readonly LineFacts[] {
  return [...new Set(permits.map(({ facts }) => facts)), ...notes]
}

function joinDecision(old: LineFacts | undefined, next: LineFacts, today: string): Omit<LineFacts, 'id'> {
  const { verb, by, seen, reason, waitId, owner, hasSharedLabels, date = today } = next
  if (old === undefined)
    return { verb, by, seen, reason, waitId, owner, hasSharedLabels, date: by === 'platform' ? undefined : date }
  const isConfirmed = by === 'id' && (old.by === 'bulk' || old.by === 'adopted')
  return {
    verb: old.verb,
    by: isConfirmed ? by : old.by,
    date: isConfirmed ? today : old.date,
    seen: old.seen ?? seen,
    reason: old.verb === 'wait' ? old.reason : (reason ?? old.reason),
    waitId: old.waitId,
    owner: old.owner,
    hasSharedLabels: old.hasSharedLabels,
  }
}
