/** Refuses the files that cannot mean what they say: a line that no namespace reads, a namespace without DNS, and lost lines or decisions. */

import { matchesGlob } from '#base/glob'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { badRequest } from '#diagnosis/context/query-error'
import { refOf } from '#objects/model/meta'
import { namespaceOfEnd } from '#policies/access/access'
import type { EditablePolicy } from '#policies/access/access-of'
import { isOfPortolan } from '#policies/access/access-of'
import { isPods } from '#policies/patterns/pattern'
import { sourceComment } from '#policies/print/rule-comments'
import { documentOf, generatedPoliciesOf } from '#policies/reconcile/generated-policies'
import { isUnlocked } from '#policies/reconcile/own-policies'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import type { PolicyFolder } from '#policies/reconcile/target'
import { folderOf, policiesOfFolder } from '#policies/reconcile/target'
import type { StoredRow } from '#policies/store/access-file'
import { accessFormat, needsNamespaceLine } from '#policies/store/access-file'
import { clusterDefaultOf, clusterFileOf } from '#policies/store/cluster-default'
import { copiesOf } from '#policies/store/copied-decisions'
import type { StoredFile } from '#policies/store/decision-store'
import { homeFileOf, ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import { accessPathOf } from '#policies/store/decisions'
import { decisionsFormat } from '#policies/store/decisions-text'
import { isPodsWord } from '#policies/store/lines/end-word'
import { printRowSet } from '#policies/store/lines/row'
import type { Workspace } from '#policies/store/workspace'
import { accessFileOf, hasStoredLines, parseInput, storeOf } from '#policies/store/workspace'
import { namespaceLinesOf, overriddenFieldOf } from './check-cluster-default'

type FileProblem = { readonly namespaces: readonly string[]; readonly message: string }

/**
 * Throws a `QueryError` for a problem that affects one of these namespaces.
 * A write calls it first, because it would overwrite the copy that shows a loss.
 */
export function rejectBrokenFiles(workspace: Workspace, namespaces: readonly string[]): void {
  const problems = [...problemsOf(workspace), ...namespaces.flatMap((name) => lostLinesOf(workspace, name))]
  const problem = problems.find((one) => one.namespaces.some((name) => namespaces.includes(name)))
  if (problem !== undefined) throw badRequest(problem.message)
}

const problemsOf = memoize((workspace: Workspace) => [
  ...dividedNamespacesOf(workspace),
  ...misplacedLinesOf(workspace),
  ...misplacedDefaultsOf(workspace),
  ...overriddenLinesOf(workspace),
  ...unknownDnsOf(workspace),
  ...lostGuaranteesOf(workspace),
])

/** The policies of a namespace are compiled from one file, so the lines of a second would have no effect. */
function dividedNamespacesOf(workspace: Workspace): readonly FileProblem[] {
  const lines = ownFilesOf(storeOf(workspace)).flatMap((file) =>
    parseAccessOf(file).namespaces.map((namespace) => ({ namespace, path: accessPathOf(file.path) })),
  )
  return [...groupBy(lines, ({ namespace }) => namespace)].flatMap(([namespace, own]) => {
    if (own.length < 2) return []
    const message = [
      `several files have the line "namespace ${namespace}", and its policies can follow only one:`,
      ...own.map(({ path }) => `  ${path}`).sort(),
      `If they belong to one cluster, move the lines of ${namespace} into one of them.`,
      'Otherwise name the directory of one cluster, or add the other files to exclude in .portolan.yaml.',
    ].join('\n')
    return { namespaces: [namespace], message }
  })
}

/** A file governs only its namespaces. A file without any passes on only its denials and its stated lines. */
function misplacedLinesOf(workspace: Workspace): readonly FileProblem[] {
  return ownFilesOf(storeOf(workspace)).flatMap((file) => {
    const { namespaces, rows } = parseAccessOf(file)
    const candidates = namespaces.length === 0 ? rows.filter(needsNamespaceLine) : rows
    return candidates.flatMap((stored) => {
      const ends = namespacesOfRow(stored)
      if (ends.some((end) => namespaces.some((name) => matchesGlob(end, name)))) return []
      const meant = [...workspace.keys()].filter(
        (name) => ends.some((end) => matchesGlob(end, name)) && hasStoredLines(workspace, name),
      )
      const homes = meant.flatMap((name) => accessFileOf(workspace, name) ?? [])
      if (homes.length === 0 || homes.some((home) => hasRow(home, stored))) return []
      const paths = [...new Set(homes.map(({ path }) => accessPathOf(path)))]
      const message = `${stored.place}: this file governs ${namespaces.join(' and ') || 'no namespace'}, so its line for ${printRowSet(stored.row)} has no effect; move it to ${paths.join(' and ')}`
      return { namespaces: [...meant, ...namespaces], message }
    })
  })
}

/** No team may exempt its own namespace, and an included file would close clusters with other namespaces. */
function misplacedDefaultsOf(workspace: Workspace): readonly FileProblem[] {
  const own = accessPathOf(clusterFileOf(workspace)?.path ?? '')
  return [...storeOf(workspace).values()].flatMap(({ file, isRoot }) => {
    const { line, exemptions } = parseAccessOf(file).clusterDefault
    if (isRoot || (line === undefined && exemptions.length === 0)) return []
    const message = `${accessPathOf(file.path)} has ${line === undefined ? 'an exempt line' : 'the line "namespace *"'}, which applies to the whole cluster; move it to ${own}`
    return { namespaces: [...workspace.keys()], message }
  })
}

function overriddenLinesOf(workspace: Workspace): readonly FileProblem[] {
  const { file, exempt = [] } = clusterDefaultOf(workspace) ?? {}
  if (file === undefined) return []
  return namespaceLinesOf(workspace).flatMap((line) => {
    const field = overriddenFieldOf(line)
    if (field === undefined || exempt.includes(line.name)) return []
    const message = `the namespace ${line.name} cannot have ${field}, because "namespace *" closes both directions and allows DNS; first add the line "exempt ${line.name}" to ${accessPathOf(file.path)}`
    return { namespaces: [line.name], message }
  })
}

/** Returns a glob for each end that has pods. */
export function namespacesOfRow({ row }: Pick<StoredRow, 'row'>): readonly string[] {
  return [...row.clients, ...row.servers]
    .filter(isPodsWord)
    .map(({ pattern, end }) => (pattern && isPods(pattern) ? pattern.namespace : ((end && namespaceOfEnd(end)) ?? '*')))
}

export function hasRow(file: StoredFile, { row, patterns, lines }: StoredRow): boolean {
  const ids = new Set([...patterns, ...lines].map(({ id }) => id))
  return parseAccessOf(file).rows.some(
    (other) =>
      other.row.verb === row.verb &&
      (printRowSet(other.row) === printRowSet(row) ||
        [...other.patterns, ...other.lines].some(({ id }) => ids.has(id))),
  )
}

function unknownDnsOf(workspace: Workspace): readonly FileProblem[] {
  return ownFilesOf(storeOf(workspace)).flatMap((file) =>
    namespacesWithUnknownDns(file).map((namespace) => ({
      namespaces: [namespace],
      message: [
        `${accessPathOf(file.path)} does not say where cluster DNS is, so the pods of ${namespace} could resolve no name`,
        'Run policy compile with --context or --from, or add a line such as:',
        '  platform | kind=NetworkPolicy dns=kube-system/k8s-app=kube-dns',
        `If these pods need no DNS, write: namespace ${namespace} | dns=none`,
      ].join('\n'),
    })),
  )
}

/** Returns the namespaces whose line stands for a rule for cluster DNS that the file cannot give. */
export function namespacesWithUnknownDns(file: StoredFile): readonly string[] {
  const { platform, namespaces } = parseAccessOf(file).context
  if (platform.dns !== undefined) return []
  return [...namespaces.values()].flatMap(({ name, egress, lacksDns }) =>
    egress === 'closed' && !lacksDns ? name : [],
  )
}

/** Without its lines, every rule would look like one that a person has added. */
function lostLinesOf(workspace: Workspace, namespace: string): readonly FileProblem[] {
  const file = accessFileOf(workspace, namespace)
  if (file === undefined || parseAccessOf(file).namespaces.includes(namespace)) return []
  const isConverted = parseAccessOf(file).format === accessFormat || /^format 3\b/m.test(file.text ?? '')
  const folder = folderOf(workspace, namespace)
  if (!isConverted || !hasPoliciesOfPortolan(folder) || (file.access !== undefined && !hadLines(folder, file)))
    return []
  const loss = file.access === undefined ? 'is missing' : `lacks the line "namespace ${namespace}"`
  const message = `${accessPathOf(file.path)} ${loss}, although Portolan's policies for ${namespace} exist; restore it from version control, or delete those policies`
  return [{ namespaces: [namespace], message }]
}

/** An overlay can deploy the policies of a base, which has their lines. Those do not count. */
export function hasPoliciesOfPortolan(folder: PolicyFolder): boolean {
  return policiesOfFolder(folder).some(({ meta }) => isOfPortolan(meta) && isUnlocked(folder, refOf(meta)))
}

/** False for a namespace of 0.10.0 or earlier that shares its directory with one which has been converted. */
function hadLines(folder: PolicyFolder, file: StoredFile): boolean {
  const isOwnRow = (stored: StoredRow): boolean => namespacesOfRow(stored).every((name) => name === folder.namespace)
  const isCompiled = (policy: EditablePolicy): boolean => documentOf(folder, policy).includes(sourceComment)
  return parseAccessOf(file).rows.some(isOwnRow) || generatedPoliciesOf(folder).some(isCompiled)
}

/** A person who lifts a guarantee deletes its line. A file without even its header, or no file at all, is an accident. */
function lostGuaranteesOf(workspace: Workspace): readonly FileProblem[] {
  const files = [...storeOf(workspace).values()].map(({ file }) => file)
  const emptied = files.find(({ text }) => text?.trim() === '')
  if (emptied === undefined && files.some(({ text }) => text !== undefined)) return []
  const known = new Set(knownDecisions(workspace).patterns.map(({ id }) => id))
  return [...workspace].flatMap(([namespace, input]) => {
    if (!hasStoredLines(workspace, namespace)) return []
    const copy = copiesOf(parseInput(namespace, input).cluster).get(namespace)
    const lost = (copy?.decisions.patterns ?? []).filter(({ verb, id }) => verb === 'deny' && !known.has(id))
    if (lost.length === 0) return []
    const message = [
      `${(emptied ?? homeFileOf(input)).path} is ${emptied === undefined ? 'missing' : 'empty'}, but the default deny of ${namespace} shows that it had these guarantees:`,
      ...lost.map(({ text }) => `  never ${text}`),
      `Restore the file from version control. To lift them instead, write only the line "format ${decisionsFormat}" into it.`,
    ].join('\n')
    return { namespaces: [namespace], message }
  })
}
