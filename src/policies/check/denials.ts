/** Reads the `deny` lines of each namespace, and those that it inherits, and finds the rules whose selectors admit a part of one. */

import { distinctValues } from '#base/distinct-values'
import { printRef } from '#base/finding'
import { matchesGlob } from '#base/glob'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { selectsAll } from '#network/policy/evaluate/describe-policy'
import type { Access, AccessEnd } from '#policies/access/access'
import { accessIn, namespaceOfEnd, podsIn, publicClientEnds } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { accessSides, allowedBy, deniesSet, isNamedByPerson, namespacesOfLine } from '#policies/access/access-line'
import type { RuleAccess } from '#policies/access/access-of'
import { printAccessEnds } from '#policies/access/access-text'
import { containsEnd, containsPorts, isStrictlyWithin, within } from '#policies/access/beyond'
import type { Pattern } from '#policies/patterns/pattern'
import { podEndsOf } from '#policies/patterns/pattern'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import { compiledNamespaceOf, compiledNamespacesOf } from '#policies/reconcile/target-of-files'
import { accessFormat } from '#policies/store/access-file'
import { acceptancesOfDenial, type DeniedKeys } from '#policies/store/admissions'
import { inheritedFilesOf, ownFilesOf, parseAccessOf, sharedFilesOf } from '#policies/store/decision-store'
import { patternWithId } from '#policies/store/decisions'
import { keysOfRow, linesOfRow } from '#policies/store/lines/expand-row'
import { rowOfPattern } from '#policies/store/lines/row'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import { contextOfStore, wordsOfAccess, workloadOfEnd, workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { hasStoredLines, storeOf } from '#policies/store/workspace'
import type { ForbiddenSet, FoundConflict } from './check-forbidden'
import { hasPoliciesOfEnds, openEndsOf, settleFound } from './check-forbidden'
import type { Leak } from './find-leaks'
import { findLeaks, placeOfRule } from './find-leaks'
import type { CheckedFiles } from './known-ends'
import { patternOfConnection } from './known-ends'
import { namespacesOfRow } from './reject-broken-files'
import { rowsByPlace } from './unchecked-lines'
import type { LineLeftOpen, RuleAdmits, TypedConnection } from './verdict'
import { typedConnectionOf } from './verdict'

/** True for a line that may admit a part of a denial. */
type SparingTest = (permit: Permit) => boolean

/** Returns what a denial forbids. With `*`, the claim about a directory has only the part of its namespaces. */
export function forbiddenByDenial(
  files: CheckedFiles,
  denial: AccessLine,
  scope: 'directory' | 'cluster',
  isSpared: SparingTest = sparingTestOf(files.workspace, denial),
): ForbiddenSet | undefined {
  const { workspace } = files
  const access = accessOfDenial(workspace, denial)
  if (access === undefined) return undefined
  const connection = wordsOfAccess(workloadsOfStore(storeOf(workspace)), access)
  const pattern = patternOfConnection(connection)
  const all = (scope === 'cluster' || !hasPoliciesOfEnds(workspace, access) ? leaksInCluster : leaksOfDenial)(
    files,
    denial,
    isSpared,
  )
  const leaks = all.filter((leak) => !isAccepted(workspace, denial, leak))
  return {
    connection,
    access: [access],
    places: [denial.place ?? []].flat(),
    question: pattern && { pattern, exceptions: sparedPatternsOf(workspace, denial, isSpared) },
    found: conflictsOfLeaks(workspace, leaks, access, { connection, denial: denial.place }),
    isAccepted: isAccepted(workspace, denial, { rules: [], isCertain: true }),
  }
}

/** Returns what a removal without a pattern claims to be closed. No engine can evaluate that, so its selectors decide. */
export function forbiddenByAccess(
  files: CheckedFiles,
  { connection, access }: Pick<ForbiddenSet, 'connection' | 'access'>,
): ForbiddenSet {
  const found = access.flatMap((part) => {
    const leaks = findLeaks(files, part, () => false)
    return conflictsOfLeaks(files.workspace, leaks, part, { connection })
  })
  return { connection, access, places: [], question: undefined, found, isAccepted: false }
}

/** Returns the rules through which a part of a pattern passes, whichever line has them. */
export function leaksOfPattern(files: CheckedFiles, pattern: Pattern): readonly Leak[] {
  return accessOfPattern(files.workspace, pattern).flatMap((access) => findLeaks(files, access, () => false))
}

/** Returns the selectors of a pattern, as the `workload` lines give them. */
export function accessOfPattern(workspace: Workspace, pattern: Pattern): readonly Access[] {
  return denialsOfPattern(workspace, pattern).flatMap(accessIn)
}

export function denialsOfPattern(workspace: Workspace, pattern: Pattern): readonly AccessLine[] {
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

/** The files of both ends have the same denial. */
export const denialsOf = memoize((workspace: Workspace): readonly AccessLine[] => {
  const own = ownFilesOf(storeOf(workspace))
    .map((file) => parseAccessOf(file))
    .flatMap(({ format, rows }) => (format === accessFormat ? rows : []))
    // Reading `lines` expands a row, which would take a fifth of the time of `policy allow`.
    .flatMap((stored) => (stored.row.verb === 'deny' ? stored.lines : []))
  const denials = [...own, ...inheritedDenialsOf(workspace)].filter(
    ({ verb, subjects }) => verb === 'deny' && subjects !== undefined,
  )
  return [...groupBy(denials, ({ id, title }) => `${id} ${title}`).values()].map(([first]) => first)
})

/**
 * Returns the denials that hold beyond the namespaces of their file: those of a shared file, and those with `*`, whichever file has them.
 * A file without a namespace has no `workload` lines, so those of the other files say what its denials stand for.
 */
function inheritedDenialsOf(workspace: Workspace): readonly AccessLine[] {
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
function leaksOfDenial(files: CheckedFiles, denial: AccessLine, isSpared: SparingTest): readonly Leak[] {
  const access = accessOfDenial(files.workspace, denial)
  const leaks = leaksOfPart(files, access, isSpared)
  const parts = access && leaks.some(({ rules }) => rules.length === 0) ? partsByNamespace(files.workspace, access) : []
  return parts.length === 0 ? leaks : parts.flatMap((part) => leaksOfPart(files, part, isSpared))
}

/** `*` also has the namespaces that the directory lacks, so only a named end closes all of it. */
function leaksInCluster(files: CheckedFiles, denial: AccessLine, isSpared: SparingTest): readonly Leak[] {
  const leaks = leaksOfDenial(files, denial, isSpared)
  return leaks.length > 0 ? leaks : leaksOfPart(files, accessOfDenial(files.workspace, denial), isSpared)
}

function leaksOfPart(files: CheckedFiles, part: Access | undefined, isSpared: SparingTest): readonly Leak[] {
  return part === undefined ? [] : findLeaks(files, part, isSpared)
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

function sparingTestOf(workspace: Workspace, denial: AccessLine): SparingTest {
  return (permit) => sparesInFiles(workspace, denial, permit)
}

/** A stated line can have a further line for one of its workloads. Nobody has named that one, so the pods of the stated line count. */
function sparesInFiles(workspace: Workspace, denial: AccessLine, permit: Permit): boolean {
  if (!spares(denial, permit)) return false
  const stated = statedLineOf(workspace, permit)
  const named = stated === undefined ? [] : accessOfPattern(workspace, stated.pattern)
  const holes = accessIn(denial)
  return named.every((access) =>
    holes.some((hole) =>
      accessSides.every((side) => access[side].kind !== 'pods' || containsEnd(hole[side], access[side])),
    ),
  )
}

/** An acceptance holds for the handwritten rules that have got a line with it. An earlier release stored no such line. */
function isAccepted(workspace: Workspace, denial: AccessLine, leak: Leak): boolean {
  const decisions = knownDecisions(workspace)
  const acceptances = acceptancesOfDenial(decisions, { id: denial.id, title: denial.title ?? '' }, () =>
    keysOfDenial(workspace, denial),
  )
  if (acceptances.length === 0) return false
  if (acceptances.some(({ date }) => date === undefined)) return true
  const handwritten = handwrittenRulesOf(leak)
  const accepted = within(handwritten, allowedBy(decisions.access.lines))
  // A wider rule at the other end can open more of a set, but not of one connection.
  return accepted.length === handwritten.length || (accepted.length > 0 && !deniesSet(denial))
}

function keysOfDenial(workspace: Workspace, denial: AccessLine): DeniedKeys {
  const row = rowsByPlace(workspace).get(denial.place ?? '')?.row
  const keys = row === undefined ? [] : keysOfRow(contextOfStore(storeOf(workspace)), row)
  return { homes: namespacesOfLine(denial), keys, isSet: deniesSet(denial) }
}

function handwrittenRulesOf({ rules }: Leak): readonly RuleAccess[] {
  return rules.map(({ rule }) => rule).filter(({ isHandwritten }) => isHandwritten)
}

/** Returns the handwritten rules that give a denial a conflict, and that the user has not accepted. */
export function rulesAgainstDenial(files: CheckedFiles, denial: AccessLine): readonly RuleAccess[] {
  const leaks = leaksOfDenial(files, denial, sparingTestOf(files.workspace, denial)).filter(
    (leak) => !isAccepted(files.workspace, denial, leak),
  )
  const rules = [...new Set(leaks.flatMap(handwrittenRulesOf))]
  const forbidden = rules.length === 0 ? undefined : forbiddenByDenial(files, denial, 'directory')
  return forbidden !== undefined && settleFound(files, forbidden).conflicts.length > 0 ? rules : []
}

/** Returns one conflict for each line and each handwritten rule. */
function conflictsOfLeaks(
  workspace: Workspace,
  leaks: readonly Leak[],
  access: Access,
  { connection, denial }: Pick<RuleAdmits, 'connection' | 'denial'>,
): readonly FoundConflict[] {
  const isCertain = leaks.some((leak) => leak.isCertain)
  const rules = leaks.filter((leak) => leak.isCertain === isCertain).flatMap((leak) => leak.rules)
  if (leaks.length > 0 && rules.length === 0) return [openEndsOf(workspace, access, connection, isCertain)]
  const isOfLines = leaks.every((leak) => leak.rules.length > 0 && leak.rules.every(({ line }) => line !== undefined))
  const distinct = groupBy(rules, ({ rule, line }) => line ?? `${printRef(rule.policy)} ${rule.rulePath}`)
  return [...distinct.values()].map((same) => {
    const [{ rule, line, permit }] = same
    const ports = distinctValues(same.flatMap((one) => one.rule.ports)).filter((port) =>
      containsPorts(access.ports, [port]),
    )
    const isPart = ports.length > 0 && !containsPorts(ports, access.ports)
    const part = isPart && { part: wordsOfAccess(workloadsOfStore(storeOf(workspace)), { ...access, ports }) }
    const [policy, place] = [printRef(rule.policy), placeOfRule(workspace, rule)]
    const admitted = wordsOfAdmitting(workspace, rule, permit)
    const conflict = { kind: 'rule-admits', connection, denial, admitted, policy, place, line, isCertain } as const
    return { conflict: { ...conflict, ...part }, isCertain, isOfLines }
  })
}

/** Returns the words with which `policy remove` deletes a rule. A stated line can have more than the rule of one namespace. */
function wordsOfAdmitting(workspace: Workspace, rule: RuleAccess, permit: Permit | undefined): TypedConnection {
  const stated = permit && statedLineOf(workspace, permit)
  if (stated !== undefined) return typedConnectionOf(stated.pattern)
  // The rule for the internet lists blocks, and its line has one word for them.
  const access = permit?.server.kind === 'internet' ? { ...rule, server: permit.server } : rule
  return wordsOfAccess(workloadsOfStore(storeOf(workspace)), access)
}

function statedLineOf(workspace: Workspace, { facts }: Permit): StatedPattern | undefined {
  return facts.by === 'pattern' ? patternWithId(knownDecisions(workspace), facts.id) : undefined
}

function sparedPatternsOf(workspace: Workspace, denial: AccessLine, isSpared: SparingTest): readonly Pattern[] {
  if (!deniesSet(denial)) return []
  const table = workloadsOfStore(storeOf(workspace))
  const ends = namespacesOfLine(denial)
  const permits = compiledNamespacesOf(workspace, (name) => ends.length === 0 || ends.includes(name)).flatMap(
    ({ lines }) => lines.permits,
  )
  return permits.filter(isSpared).flatMap((permit) => patternOfConnection(wordsOfAccess(table, permit)) ?? [])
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
