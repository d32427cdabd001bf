/** Tests that the policies close what the `deny` lines have: those of each namespace, and those that it inherits. */

import { distinctValues } from '#base/distinct-values'
import { printRef } from '#base/finding'
import { matchesGlob } from '#base/glob'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { selectsAll } from '#network/policy/evaluate/describe-policy'
import type { Access, AccessEnd } from '#policies/access/access'
import { accessIn, directions, namespaceOfEnd, podsIn, publicClientEnds, subjectSideOf } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { accessSides, allowedBy, deniesSet, isNamedByPerson, namespacesOfLine } from '#policies/access/access-line'
import type { RuleAccess } from '#policies/access/access-of'
import { printAccessEnds } from '#policies/access/access-text'
import { containsEnd, isStrictlyWithin, within } from '#policies/access/beyond'
import type { Pattern } from '#policies/patterns/pattern'
import { isPods, podEndsOf } from '#policies/patterns/pattern'
import { knownDecisions, sharedFilesOf } from '#policies/reconcile/settle-lines'
import { compiledNamespaceOf, compiledNamespacesOf } from '#policies/reconcile/target-of-files'
import { acceptancesOfDenial } from '#policies/store/admissions'
import { inheritedFilesOf, ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import { patternWithId } from '#policies/store/decisions'
import { linesOfRow } from '#policies/store/lines/expand-row'
import { rowOfPattern } from '#policies/store/lines/row'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import { contextOfStore, wordsOfAccess, workloadOfEnd, workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { hasStoredLines, storeOf } from '#policies/store/workspace'
import { stillWorks } from './check-ways'
import { hasRelabeledEnd } from './compare-workloads'
import type { Leak } from './find-leaks'
import { findLeaks, placeOfRule } from './find-leaks'
import type { CheckedFiles, ExampleCall, ExceptedPattern } from './known-ends'
import { patternOfConnection } from './known-ends'
import { otherPoliciesIn } from './other-policies'
import { namespacesOfRow } from './reject-broken-files'
import type { FoundConflict, Settled } from './settle-conflicts'
import { settleConflicts } from './settle-conflicts'
import type { CheckResults, LineLeftOpen, TypedConnection } from './verdict'
import { typedConnectionOf } from './verdict'

/** Tests the denials that can have an end in these namespaces. */
export function checkDenials(files: CheckedFiles, namespaces: readonly string[]): CheckResults {
  const { workspace } = files
  const results = denialsWithEndIn(workspace, namespaces).map((denial) => checkDenial(files, denial))
  const typed = namespaces.flatMap((name) => {
    const lines = compiledNamespaceOf(workspace, name)?.lines
    return lines === undefined ? [] : linesLeftOpenIn(lines, (denial) => denial.date === undefined)
  })
  return {
    conflicts: results.flatMap(({ conflicts }) => conflicts),
    doubts: results.flatMap(({ doubts }) => doubts),
    notes: typed.map((spared) => ({ kind: 'spared', ...spared })),
  }
}

/** Tests one pattern. Whoever blocks it now has not accepted a rule that admits it. */
export function checkBlocked(files: CheckedFiles, pattern: Pattern): Partial<CheckResults> {
  const { workspace, objects } = files
  const connection = typedConnectionOf(pattern)
  const denials = denialsOfPattern(workspace, pattern)
  const found = denials.flatMap((denial) => conflictsOfLeaks(workspace, leaksInCluster(workspace, denial), connection))
  if (found.length === 0 && !objects?.knowsEnds(pattern)) return {}
  const question = { pattern, exceptions: denials.flatMap((denial) => sparedPatternsOf(workspace, denial)) }
  if (found.length > 0 || objects === undefined) return settleConflicts(files, found, question)
  const result = objects.reach(question)
  if (result.kind === 'allowed') return { conflicts: [stillWorks(connection, result.example)] }
  const forwarded = result.kind === 'unknown' && result.example?.way !== undefined ? result.example : undefined
  return { doubts: forwarded ? [{ kind: 'possible', conflict: stillWorks(connection, forwarded) }] : [] }
}

/** Returns the rules through which a part of a pattern passes, whichever line has them. */
export function leaksOfPattern(workspace: Workspace, pattern: Pattern): readonly Leak[] {
  return accessOfPattern(workspace, pattern).flatMap((access) => findLeaks(workspace, access, () => false))
}

/** Returns the selectors of a pattern, as the `workload` lines give them. */
export function accessOfPattern(workspace: Workspace, pattern: Pattern): readonly Access[] {
  return denialsOfPattern(workspace, pattern).flatMap(accessIn)
}

function denialsOfPattern(workspace: Workspace, pattern: Pattern): readonly AccessLine[] {
  const [home] = compiledNamespacesOf(workspace, (name) =>
    podEndsOf(pattern).some(({ namespace }) => matchesGlob(namespace, name)),
  )
  const context = contextOfStore(storeOf(workspace), home?.target.platform)
  return linesOfRow(context, rowOfPattern('deny', pattern, new Map()), '')
}

export function denialsWithEndIn(workspace: Workspace, namespaces: readonly string[]): readonly AccessLine[] {
  return denialsOf(workspace).filter((denial) => mayHaveEndIn(denial, namespaces))
}

function mayHaveEndIn({ clients, servers }: AccessLine, namespaces: readonly string[]): boolean {
  return [...clients, ...servers]
    .filter(({ kind }) => kind === 'pods')
    .map(namespaceOfEnd)
    .some((name) => name === undefined || namespaces.includes(name))
}

function checkDenial(files: CheckedFiles, denial: AccessLine): Settled {
  const { workspace } = files
  const access = accessOfDenial(workspace, denial)
  const leaks = leaksOfDenial(workspace, denial).filter(
    (leak) => !isAccepted(workspace, denial, leak) && (leak.rules.length > 0 || hasOnlyOpenEnds(workspace, access)),
  )
  if (access === undefined) return { conflicts: [], doubts: [] }
  const connection = wordsOfAccess(workloadsOfStore(storeOf(workspace)), access)
  if (leaks.length === 0) {
    const question = files.objects && questionOfDenial(workspace, denial, connection)
    const example = question && findUnruledCall(files, question)
    const isOpen = example !== undefined && !isAccepted(workspace, denial, { rules: [], isCertain: true })
    return { conflicts: isOpen ? [stillWorks(connection, example)] : [], doubts: [] }
  }
  const { conflicts, doubts } = settleConflicts(
    files,
    conflictsOfLeaks(workspace, leaks, connection),
    questionOfDenial(workspace, denial, connection),
  )
  // The command that wrote a line has compared it with the labels of the pods.
  const isOfLines = leaks.every(({ rules }) => rules.length > 0 && rules.every(({ line }) => line !== undefined))
  return { conflicts, doubts: isOfLines ? [] : doubts }
}

/** Returns a call that works although no rule has the selectors of its denial: with other labels, by another kind of policy, or through a node. */
function findUnruledCall(files: CheckedFiles, question: ExceptedPattern): ExampleCall | undefined {
  const ends = podEndsOf(question.pattern).map(({ namespace }) => namespace)
  const needsEngine = hasRelabeledEnd(files, question.pattern) || otherPoliciesIn(files.workspace, ends).length > 0
  const reached = needsEngine ? files.objects?.reach(question) : undefined
  if (reached?.kind === 'allowed') return reached.example
  return isPods(question.pattern.server) ? files.objects?.findForwardedCall(question) : undefined
}

/** The files of both ends have the same denial. */
export const denialsOf = memoize((workspace: Workspace): readonly AccessLine[] => {
  const own = compiledNamespacesOf(workspace).flatMap(({ lines }) => lines.notes)
  const denials = [...own, ...inheritedDenialsOf(workspace)].filter(
    ({ verb, subjects }) => verb === 'deny' && subjects !== undefined,
  )
  return [...groupBy(denials, ({ id, title }) => `${id} ${title}`).values()].map(([first]) => first)
})

/**
 * Returns the denials that hold beyond the namespaces of their file: those of a shared file, and those with `*`, whichever file has them.
 * A file without a namespace has no `workload` lines, so those of the other files say what its denials stand for.
 */
export function inheritedDenialsOf(workspace: Workspace): readonly AccessLine[] {
  const store = storeOf(workspace)
  const shared = new Set([...sharedFilesOf(store), ...inheritedFilesOf(store)])
  const rows = [...new Set([...shared, ...ownFilesOf(store)])].flatMap((file) =>
    parseAccessOf(file).rows.filter(
      (stored) => stored.row.verb === 'deny' && (shared.has(file) || namespacesOfRow(stored).includes('*')),
    ),
  )
  if (rows.length === 0) return []
  const home = [...workspace.keys()].find((name) => hasStoredLines(workspace, name))
  const context = contextOfStore(store, compiledNamespaceOf(workspace, home ?? '')?.target.platform)
  return rows.flatMap(({ row, place }) => linesOfRow(context, row, place))
}

/** A denial of one connection has its ends under each of their names. The first is its own. */
export function accessOfDenial(workspace: Workspace, denial: AccessLine): Access | undefined {
  // A denial of any client only declines a rule for all of them, and leaves the lines for single clients.
  if (!deniesSet(denial) && denial.clients.some(({ kind }) => kind === 'everyone')) return undefined
  const table = workloadsOfStore(storeOf(workspace))
  // The entity `world` also has the private addresses, and is only another name of the clients on the internet.
  const isInternet = (ends: readonly AccessEnd[]): boolean =>
    printAccessEnds(ends) === printAccessEnds(publicClientEnds)
  const [client, server] = [denial.clients, denial.servers].map((ends): AccessEnd | undefined =>
    isInternet(ends)
      ? { kind: 'internet' }
      : (ends.find((end) => end.kind === 'name' || workloadOfEnd(table, end)) ?? ends[0]),
  )
  return client && server && { client, server, ports: denial.ports }
}

/** If no named end of a denial is closed, the policies of each namespace that `*` stands for decide. */
export function leaksOfDenial(workspace: Workspace, denial: AccessLine): readonly Leak[] {
  const access = accessOfDenial(workspace, denial)
  const leaks = leaksOfPart(workspace, denial, access)
  const parts = access && leaks.some(({ rules }) => rules.length === 0) ? partsByNamespace(workspace, access) : []
  return parts.length === 0 ? leaks : parts.flatMap((part) => leaksOfPart(workspace, denial, part))
}

/** Returns the leaks of the parts of a denial that were closed before. With `*`, it can be closed in some namespaces, and open in others. */
export function openedLeaksOf(before: Workspace, after: Workspace, denial: AccessLine): readonly Leak[] {
  const leaks = leaksOfDenial(after, denial)
  if (leaks.length === 0 || leaksOfDenial(before, denial).length === 0) return leaks
  const access = accessOfDenial(after, denial)
  return (access === undefined ? [] : partsByNamespace(after, access))
    .filter((part) => leaksOfPart(before, denial, part).length === 0)
    .flatMap((part) => leaksOfPart(after, denial, part))
}

/** `*` also has the namespaces that the directory lacks, so only a named end closes all of it. */
function leaksInCluster(workspace: Workspace, denial: AccessLine): readonly Leak[] {
  const leaks = leaksOfDenial(workspace, denial)
  return leaks.length > 0 ? leaks : leaksOfPart(workspace, denial, accessOfDenial(workspace, denial))
}

function leaksOfPart(workspace: Workspace, denial: AccessLine, part: Access | undefined): readonly Leak[] {
  return part === undefined ? [] : findLeaks(workspace, part, (permit) => sparesInFiles(workspace, denial, permit))
}

function partsByNamespace(workspace: Workspace, access: Access): readonly Access[] {
  return accessSides.flatMap((side) => {
    const end = access[side]
    if (end.kind !== 'pods' || !selectsAll(end.namespaces)) return []
    return [...workspace.keys()].map((namespace) => ({ ...access, [side]: podsIn(namespace, end.pods) }))
  })
}

function spares(denial: AccessLine, permit: Permit): boolean {
  return deniesSet(denial) && isNamedByPerson(permit.facts) && isStrictlyWithin(permit, accessIn(denial))
}

/** A stated line can have a further line for one of its workloads. Nobody has named that one, so the pods of the stated line count. */
function sparesInFiles(workspace: Workspace, denial: AccessLine, permit: Permit): boolean {
  if (!spares(denial, permit)) return false
  const stated = permit.facts.by === 'pattern' ? patternWithId(knownDecisions(workspace), permit.facts.id) : undefined
  const named = stated === undefined ? [] : accessOfPattern(workspace, stated.pattern)
  const holes = accessIn(denial)
  return named.every((access) =>
    holes.some((hole) =>
      accessSides.every((side) => access[side].kind !== 'pods' || containsEnd(hole[side], access[side])),
    ),
  )
}

/** True if the lines of each end say that it stays open. Any other end has its policies elsewhere, or gets them later. */
function hasOnlyOpenEnds(workspace: Workspace, access: Access | undefined): boolean {
  return directions.every((direction) => {
    const end = access?.[subjectSideOf({ direction })]
    return end?.kind !== 'pods' || compiledNamespaceOf(workspace, namespaceOfEnd(end) ?? '')?.line[direction] === 'open'
  })
}

/** An acceptance holds for the handwritten rules that have got a line with it. An earlier release stored no such line. */
function isAccepted(workspace: Workspace, denial: AccessLine, leak: Leak): boolean {
  const decisions = knownDecisions(workspace)
  const acceptances = acceptancesOfDenial(decisions, denial.title ?? '')
  if (acceptances.length === 0) return false
  if (acceptances.some(({ date }) => date === undefined)) return true
  const handwritten = handwrittenRulesOf(leak)
  const accepted = within(handwritten, allowedBy(decisions.access.lines))
  // A wider rule at the other end can open more of a set, but not of one connection.
  return accepted.length === handwritten.length || (accepted.length > 0 && !deniesSet(denial))
}

function handwrittenRulesOf({ rules }: Leak): readonly RuleAccess[] {
  return rules.map(({ rule }) => rule).filter(({ isHandwritten }) => isHandwritten)
}

/** Returns the handwritten rules that give a denial a conflict, and that the user has not accepted. */
export function rulesAgainstDenial(files: CheckedFiles, denial: AccessLine): readonly RuleAccess[] {
  const { workspace } = files
  const leaks = leaksOfDenial(workspace, denial).filter((leak) => !isAccepted(workspace, denial, leak))
  const rules = [...new Set(leaks.flatMap(handwrittenRulesOf))]
  return rules.length > 0 && checkDenial(files, denial).conflicts.length > 0 ? rules : []
}

/** Returns one conflict for each line and each handwritten rule. */
function conflictsOfLeaks(
  workspace: Workspace,
  leaks: readonly Leak[],
  connection: TypedConnection,
): readonly FoundConflict[] {
  const isCertain = leaks.some((leak) => leak.isCertain)
  const rules = leaks.filter((leak) => leak.isCertain === isCertain).flatMap((leak) => leak.rules)
  if (leaks.length > 0 && rules.length === 0) return [{ conflict: { kind: 'ends-open', connection }, isCertain }]
  const distinct = groupBy(rules, ({ rule, line }) => line ?? `${printRef(rule.policy)} ${rule.rulePath}`)
  return [...distinct.values()].map(([{ rule, line }]) => {
    const [policy, place] = [printRef(rule.policy), placeOfRule(workspace, rule)]
    return { conflict: { kind: 'rule-admits', connection, policy, place, line, isCertain }, isCertain }
  })
}

function questionOfDenial(
  workspace: Workspace,
  denial: AccessLine,
  connection: TypedConnection,
): ExceptedPattern | undefined {
  const pattern = patternOfConnection(connection)
  return pattern && { pattern, exceptions: sparedPatternsOf(workspace, denial) }
}

function sparedPatternsOf(workspace: Workspace, denial: AccessLine): readonly Pattern[] {
  if (!deniesSet(denial)) return []
  const table = workloadsOfStore(storeOf(workspace))
  const ends = namespacesOfLine(denial)
  const permits = compiledNamespacesOf(workspace, (name) => ends.length === 0 || ends.includes(name)).flatMap(
    ({ lines }) => lines.permits,
  )
  return permits
    .filter((permit) => sparesInFiles(workspace, denial, permit))
    .flatMap((permit) => patternOfConnection(wordsOfAccess(table, permit)) ?? [])
}

export function linesLeftOpenIn(
  { permits, notes }: NamespaceLines,
  isNew: (denial: AccessLine) => boolean,
): readonly LineLeftOpen[] {
  const spared = notes
    .filter((note) => note.verb === 'deny' && deniesSet(note) && isNew(note))
    .flatMap((denial) =>
      permits
        .filter((permit) => permit.facts.lookups === undefined && spares(denial, permit))
        .map(({ facts }) => ({
          denial: (denial.title ?? '').replace(/:1-65535.*/, ''),
          allowed: (facts.title ?? '').replace(' -> ', ' → '),
          place: facts.place ?? '',
        })),
    )
  return distinctValues(spared)
}
