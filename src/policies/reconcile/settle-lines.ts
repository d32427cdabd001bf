/** Applies to the lines of a namespace what other lines say about them: answers, groups, and the patterns of other directories. */

import { isGlob } from '#base/glob'
import { memoize } from '#base/memoize'
import type { AccessEnd } from '#policies/access/access'
import { accessIn, isWholeNamespace, namespaceOfEnd, podsIn, subjectSideOf } from '#policies/access/access'
import type { AccessLine, LineFacts, LineSide } from '#policies/access/access-line'
import { accessSides, canBeWidened } from '#policies/access/access-line'
import { distinctEnds } from '#policies/access/access-text'
import { beyond, containsEnd, within } from '#policies/access/beyond'
import { directoryOf } from '#policies/files/plain-home'
import { podEndsOf } from '#policies/patterns/pattern'
import { accessFormat } from '#policies/store/access-file'
import { answering, meetsDenial } from '#policies/store/answers'
import type { DecisionStore, StoredFile } from '#policies/store/decision-store'
import { inheritedFilesOf, ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import { patternWithId } from '#policies/store/decisions'
import type { WorkspaceDecisions } from '#policies/store/join-decisions'
import { decisionsOfWorkspace } from '#policies/store/join-decisions'
import { endOfLabeledPods } from '#policies/store/labeled-ends'
import { linesOfStated } from '#policies/store/lines/expand-stated'
import { fieldsOf } from '#policies/store/lines/row'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import { linesInNamespace, withFacts } from '#policies/store/permits'
import { workloadsOfStore } from '#policies/store/relate-ends'
import { namespacesInSubject } from '#policies/store/titled-ends'
import type { Workspace } from '#policies/store/workspace'
import { hasStoredLines, storeOf } from '#policies/store/workspace'
import { writtenRulesOf } from './own-policies'
import type { ReconcileTarget } from './target'
import type { CompiledNamespace } from './target-of-files'

/** Returns the lines as `policy compile` reads them. A typed wait gets the date `today`. */
export function settleLines(
  workspace: Workspace,
  { target, file, lines }: CompiledNamespace,
  today: string,
): NamespaceLines {
  const decisions = knownDecisions(workspace)
  const answered = answering(decisions.decisiveLines, decisions.waits)
  const isStated = (facts: LineFacts): boolean => facts.by !== 'pattern' || isPatternStated(workspace, facts.id)
  const isWaitOver = ({ verb, id, waitId = id }: LineFacts): boolean =>
    verb === 'wait' && isDeniedAtClient(decisions, id, waitId)
  const regroup = regroupingOf(workspace, target)
  const settle = <Facts extends LineFacts>(given: Facts): Facts => {
    const facts = answered(given)
    return facts.verb === 'wait' && facts.date === undefined ? asNewWait(facts, today) : facts
  }
  const permits = withFacts(lines.permits, settle)
    .filter(({ facts }) => isStated(facts) && !isWaitOver(facts))
    .map((permit) => withoutLostHost(target, permit))
  const notes = lines.notes
    .map(settle)
    .filter((note) => !isWaitOver(note))
    .map(regroup.denial)
  return { permits: [...permits.flatMap(regroup.permit), ...sharedPermitsOf(workspace, target, file)], notes }
}

export const knownDecisions = memoize(decisionsOfWorkspace)

/** A line with `in` has its rule in a handwritten policy. If that rule is gone, the line gets one of Portolan's. */
function withoutLostHost(target: ReconcileTarget, permit: Permit): Permit {
  if (permit.facts.host === undefined) return permit
  const handwritten = writtenRulesOf(target).filter(({ home }) => home.kind === 'host')
  const hasRule = within(handwritten, [permit]).length > 0 || beyond([permit], handwritten).length === 0
  return hasRule ? permit : { ...permit, facts: { ...permit.facts, host: undefined } }
}

function asNewWait<Facts extends LineFacts>(facts: Facts, date: string): Facts {
  const owner = facts.owner ?? namespacesInSubject(facts.title ?? '')[0]
  return { ...facts, date, owner, subjects: facts.title === undefined ? undefined : [facts.title] }
}

/** The client's line holds a wait, so its denial ends the server's line too. */
function isDeniedAtClient(decisions: WorkspaceDecisions, id: string, waitId: string): boolean {
  if (decisions.waits.some((wait) => wait.id === waitId)) return false
  const { decisiveLines: lines } = decisions
  return lines.some((line) => line.verb === 'wait' && line.id === id && meetsDenial(line, lines))
}

/** False if a person has deleted the line from which a directory has inherited a pattern, or for which it has further rules. */
export function isPatternStated(workspace: Workspace, id: string): boolean {
  const stated = patternWithId(knownDecisions(workspace), id)
  if (stated === undefined || !stated.isInherited) return stated !== undefined
  const named = podEndsOf(stated.pattern).flatMap(({ namespace }) => (isGlob(namespace) ? [] : namespace))
  return !(named.length > 0
    ? named.some((name) => hasStoredLines(workspace, name))
    : sharedFilesOf(storeOf(workspace)).length > 0)
}

/** An access file without a namespace applies to every namespace below it, and to overlays. */
export function sharedFilesOf(store: DecisionStore): readonly StoredFile[] {
  const isShared = (file: StoredFile): boolean =>
    parseAccessOf(file).format === accessFormat && parseAccessOf(file).namespaces.length === 0
  return [...ownFilesOf(store), ...inheritedFilesOf(store)].filter(isShared)
}

/** Returns the rules of the stated lines that the namespace inherits, and that it has neither repeated nor admitted. */
function sharedPermitsOf(workspace: Workspace, target: ReconcileTarget, file: StoredFile): readonly Permit[] {
  const store = workspace.get(target.namespace)?.store ?? new Map()
  const isAbove = ({ path }: StoredFile): boolean =>
    store.get(path)?.isRoot || store.get(path)?.isInherited || file.path.startsWith(directoryOf(path))
  const own = parseAccessOf(file)
  const rows = [...new Set([...sharedFilesOf(store).filter(isAbove), ...inheritedFilesOf(store)])].flatMap(
    (shared) => parseAccessOf(shared).rows,
  )
  if (rows.length === 0) return []
  const context = { ...own.context, workloads: workloadsOfStore(storeOf(workspace)) }
  const lines = rows.flatMap(({ row, patterns }) =>
    patterns
      .filter(({ id, isInherited }) => !isInherited && !own.patterns.some((stated) => stated.id === id))
      .flatMap((stated) => linesOfStated(context, stated, fieldsOf({ date: row.fields.get('date') }))),
  )
  const handwritten = writtenRulesOf(target).filter(({ home }) => home.kind === 'host')
  // An overlay cannot change a line that other clusters inherit too, so its own denial wins.
  const denied = own.lines.filter(({ verb }) => verb === 'deny').flatMap(accessIn)
  return beyond(beyond(linesInNamespace(lines, target.namespace).permits, handwritten), denied)
}

type Regrouping = {
  readonly permit: (permit: Permit) => readonly Permit[]
  readonly denial: (note: AccessLine) => AccessLine
}

/** Returns the functions that take a deleted group from a line, and give it a typed one that has its selector. */
function regroupingOf(workspace: Workspace, { namespace, surroundings }: ReconcileTarget): Regrouping {
  const { groups, access } = knownDecisions(workspace)
  const stated = groups.map(endOfLabeledPods)
  const typed = stated.filter((group) => !namedGroupsOf(access.lines).some((one) => containsEnd(group, one)))
  const isDeleted = (group: AccessEnd): boolean => {
    const home = namespaceOfEnd(group)
    const isRead = home === undefined ? sharedFilesOf(storeOf(workspace)).length > 0 : hasStoredLines(workspace, home)
    return isRead && !stated.some((one) => containsEnd(one, group))
  }
  const regroupDenial = (note: AccessLine): AccessLine => {
    const groupAt = (side: LineSide, ends: readonly AccessEnd[]): AccessEnd | undefined => {
      const stored = note.memberOf?.[side]
      if (stored !== undefined && !isDeleted(stored)) return stored
      return typed.find((group) => ends.some((end) => containsEnd(group, end)))
    }
    if (note.verb !== 'deny') return note
    const memberOf = { client: groupAt('client', note.clients), server: groupAt('server', note.servers) }
    return accessSides.every((side) => memberOf[side] === note.memberOf?.[side]) ? note : { ...note, memberOf }
  }
  const regroupPermit = (permit: Permit): readonly Permit[] => {
    const { facts, direction } = permit
    const isInside = accessSides.every((side) => namespaceOfEnd(permit[side]) === namespace)
    const groupAt = (side: LineSide): AccessEnd | undefined => {
      const stored = facts.memberOf?.[side]
      // Without the member's own selector, the rule of its group is all that the line has.
      if (stored !== undefined && (facts.lacksMember || !isDeleted(stored))) return stored
      const isOpen = side === subjectSideOf(permit) && !surroundings.hasDefaultDeny(direction)
      if (
        !canBeWidened(facts) ||
        isOpen ||
        (side === 'server' && facts.lookups !== undefined) ||
        isWholeNamespace(permit[side])
      )
        return undefined
      const group = typed.find((one) => containsEnd(one, permit[side]))
      return group && isInside ? podsIn(namespace, group.pods) : group
    }
    const memberOf = { client: groupAt('client'), server: groupAt('server') }
    if (accessSides.every((side) => memberOf[side] === facts.memberOf?.[side])) return [permit]
    return facts.scope === 'group' ? [] : [{ ...permit, facts: { ...facts, memberOf } }]
  }
  return { permit: regroupPermit, denial: regroupDenial }
}

const namedGroupsOf = memoize((lines: readonly AccessLine[]): readonly AccessEnd[] =>
  distinctEnds(lines.flatMap(({ memberOf = {} }) => Object.values(memberOf).filter((group) => group !== undefined))),
)
