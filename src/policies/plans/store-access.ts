/** Brings `portolan-access.txt` up to date with the decisions of a command, and with the rules that it leaves. */

import { groupBy } from '#base/group-by'
import type { AccessSet } from '#policies/access/access'
import { type AccessLine, allowedBy, namespacesOfLine, type StoredAccess } from '#policies/access/access-line'
import { accessOf } from '#policies/access/access-of'
import { printAccessEnd, printAccessSet } from '#policies/access/access-text'
import { beyond, within } from '#policies/access/beyond'
import { joinAccess } from '#policies/access/join-access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { dnsAccessOf } from '#policies/assessment/assessed-access'
import { viewOf } from '#policies/assessment/namespace-view'
import {
  accessKeyOf,
  decisionFilesOf,
  decisionsAtKey,
  markedAccessIn,
  parseAccessOf,
  policiesInFiles,
  type Workspace,
} from '#policies/assessment/workspace'
import { accessOfOwnPolicies, isStillDecided } from '#policies/assessment/written-rules'
import { printAccessFile } from '#policies/decisions/access-file'
import { itemId } from '#policies/decisions/ids'
import { endOfLabeledPods } from '#policies/decisions/owner-ends'
import { linesOfWait } from '#policies/decisions/stored-ends'
import { linesOfMarks } from '#policies/files/older-rules'
import { linesOfOpenDecisions } from './decided-ends'
import { type Edited, joinPaths, withAccessTexts } from './edit-workspace'
import { mergeLines } from './merge-access'

/** `given` has the files before the command. */
type Write = { readonly given: ClusterAssessment; readonly after: ClusterAssessment; readonly workspace: Workspace }

/** Returns the files with the stored access of each namespace that the command has decided something for. */
export function storeAccess(given: ClusterAssessment, after: ClusterAssessment, edited: Edited): Edited {
  const { workspace } = edited
  const files = decisionFilesOf([...workspace.values()])
  const byNamespace = new Map(
    files.flatMap((file) => parseAccessOf(file).namespaces.map((name) => [name, file] as const)),
  )
  const homes = [...workspace].map(([namespace, input]) => {
    const known = byNamespace.get(namespace)
    const isReadable = known !== undefined && decisionsAtKey(input, accessKeyOf(known)) !== undefined
    return {
      namespace,
      file: isReadable ? known : input.decisions,
      isDecided: edited.paths.has(namespace) || input.chosen !== undefined,
    }
  })
  const texts = new Map<string, string>()
  const paths = new Map<string, ReadonlySet<string>>()
  for (const sharing of groupBy(homes, ({ file }) => file.path).values()) {
    const [{ file }] = sharing
    const decided = sharing.filter(({ isDecided }) => isDecided).map(({ namespace }) => namespace)
    if (decided.length === 0) continue
    const stored = updateAccess({ given, after, workspace }, parseAccessOf(file), decided)
    const text = printAccessFile(stored, file.access?.includes('\r\n') ? '\r\n' : '\n')
    if (text === file.access || (file.access === undefined && stored.lines.length === 0)) continue
    texts.set(file.path, text)
    for (const namespace of decided) paths.set(namespace, new Set([accessKeyOf(file)]))
  }
  const finished = new Map([...workspace].map(([name, input]) => [name, { ...input, chosen: undefined }]))
  return { workspace: withAccessTexts(finished, texts), paths: joinPaths(edited.paths, paths) }
}

function updateAccess(write: Write, old: StoredAccess, decided: readonly string[]): StoredAccess {
  const { given, after, workspace } = write
  const namespaces = [...new Set([...old.namespaces, ...decided])]
  const adopted = decided.filter((name) => !old.namespaces.includes(name))
  // The rules of a namespace that this review has not read may still need their lines.
  const isVisible = (line: AccessLine): boolean => {
    const own = namespacesOfLine(line).filter((name) => namespaces.includes(name))
    return own.length > 0 ? own.every((name) => workspace.has(name)) : namespaces.every((name) => workspace.has(name))
  }
  const earlier = [...old.lines.filter(isVisible), ...olderLines(given, adopted, old.lines)]
  const chosen = [...new Set(decided.flatMap((name) => workspace.get(name)?.chosen ?? []))]
  const ends = decided.flatMap((name) => linesOfOpenDecisions(viewOf(after, name), [...old.lines, ...chosen]))
  const ofPlatform = decided.flatMap((name) => platformLines(after, name))
  const rules = namespaces.flatMap((name) => accessOf(policiesInFiles(workspace, name)))
  const lines = [
    ...old.lines.filter((line) => !isVisible(line)),
    ...mergeLines({ given, after, rules }, earlier, [...chosen, ...ends, ...ofPlatform]),
  ]
  // What remains of a decided rule keeps a line. A rule that a person has added gets none, so that the review lists it.
  const known = [
    ...allowedBy([...earlier.filter((line) => isStillDecided(after.decisions, line)), ...chosen, ...ofPlatform]),
    ...adopted.flatMap((name) => accessOfOwnPolicies(given.workspace, name)),
  ]
  const unlisted = beyond(
    namespaces.flatMap((name) => accessOfOwnPolicies(workspace, name)),
    allowedBy(lines),
  )
  return { namespaces, lines: [...lines, ...joinAccess(within(unlisted, known)).map(adoptedLine)] }
}

/** Returns the decisions that only the comments of these namespaces' rules have. */
function olderLines(
  given: ClusterAssessment,
  namespaces: readonly string[],
  stored: readonly AccessLine[],
): readonly AccessLine[] {
  const { workspace, decisions } = given
  const known = new Set(stored.map((line) => `${line.id} ${printAccessSet(line)}`))
  return linesOfMarks(namespaces.flatMap((name) => markedAccessIn(workspace, name)))
    .filter((line) => !known.has(`${line.id} ${printAccessSet(line)}`))
    .map((line) => {
      const ends =
        line.by === 'pattern' || line.by === 'baseline'
          ? []
          : [...line.clients, ...line.servers].map((end) => printAccessEnd(end))
      const groups = decisions.groups.filter((group) => ends.includes(printAccessEnd(endOfLabeledPods(group))))
      const wait = linesOfWait(decisions, line.id)[0]
      return {
        ...line,
        groups: groups.map(endOfLabeledPods),
        ...(wait && { verb: wait.verb, hasSharedLabels: wait.hasSharedLabels }),
      }
    })
}

function platformLines(assessment: ClusterAssessment, namespace: string): readonly AccessLine[] {
  const id = itemId('denied', namespace, 'cluster DNS')
  return dnsAccessOf(assessment, namespace).map((set) => ({
    ...set,
    verb: 'allow',
    id,
    title: 'cluster DNS',
    by: 'platform',
  }))
}

function adoptedLine(set: AccessSet): AccessLine {
  return { ...set, verb: 'allow', id: itemId('denied', '', printAccessSet(set)), by: 'adopted' }
}
