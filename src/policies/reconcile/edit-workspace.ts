/** Applies the edits of several namespaces to their files, some of which they can share. */

import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { badRequest } from '#diagnosis/context/query-error'
import type { PolicyFiles } from '#policies/files/parse-policies'
import { removeStatedLines } from '#policies/store/access-file'
import type { StoredFile } from '#policies/store/decision-store'
import { homeFileOf, parseAccessOf, rootFileOf, storedTextAt, withDecisionsText } from '#policies/store/decision-store'
import { isReviewFile } from '#policies/store/decisions'
import { addDecisionLines, removeDecisionLines } from '#policies/store/decisions-text'
import type { NamespaceInput, Workspace } from '#policies/store/workspace'
import { withStoredFiles } from '#policies/store/workspace'
import type { Edits } from './edit-policy'
import { listInKustomization } from './list-in-kustomization'
import type { PolicyFolder } from './target'
import { folderOf } from './target'

/** `paths` has the edited files of each namespace. A policy has its key in `files`, and a text file has its path. */
export type Edited = { readonly workspace: Workspace; readonly paths: ReadonlyMap<string, ReadonlySet<string>> }

export function editPolicies(
  workspace: Workspace,
  namespaces: Iterable<string>,
  edit: (folder: PolicyFolder, edits: Edits) => void,
): Workspace {
  // A path is relative to its directory. A new file belongs only to the namespaces that read the same files.
  const existing = new Map<string | undefined, Edits>()
  const created = new Map<PolicyFiles, Edits>()
  for (const namespace of namespaces) {
    const view = folderOf(workspace, namespace)
    const earlier = getOrAdd(existing, workspace.get(namespace)?.directory, (): Edits => new Map())
    const edits: Edits = new Map([...earlier].filter(([path]) => view.files.has(path)))
    edit(view, edits)
    listInKustomization(view, edits)
    const own = [...edits].filter(([path, documents]) => earlier.get(path) !== documents)
    for (const [path, documents] of own) {
      const into = view.files.has(path) ? earlier : getOrAdd(created, view.files, (): Edits => new Map())
      into.set(path, documents)
    }
  }
  const results = new Map<PolicyFiles, PolicyFiles>()
  const editedFiles = ({ files, directory }: NamespaceInput): PolicyFiles =>
    getOrAdd(results, files, () => {
      const edits = [
        ...[...(existing.get(directory) ?? [])].filter(([path]) => files.has(path)),
        ...(created.get(files) ?? []),
      ]
      return edits.length === 0 ? files : withEdits(files, new Map(edits))
    })
  return new Map([...workspace].map(([name, input]) => [name, { ...input, files: editedFiles(input) }]))
}

/** The decisions file of a namespace, the one at the root of its directory, or another that it reads. */
export type DecisionsHome = { readonly namespace: string; readonly isAtRoot?: boolean; readonly path?: string }

export type DecisionLine = DecisionsHome & { readonly line: string }

export function editDecisions(workspace: Workspace, lines: readonly DecisionLine[]): Workspace {
  return editDecisionFiles(workspace, lines, (text, own) =>
    addDecisionLines(
      text,
      own.map(({ line }) => line),
    ),
  )
}

export type DecisionId = DecisionsHome & { readonly id: string }

/** Removes the decisions with these ids, including the stated lines and the groups of the access file. */
export function removeDecisions(workspace: Workspace, ids: readonly DecisionId[]): Workspace {
  const homes = ids.flatMap((one) => [one, { ...one, isAtRoot: true }])
  return editStoredFiles(workspace, homes, (file, own) => {
    const removed = own.map(({ id }) => id)
    const access = file.access && removeStatedLines(file.access, parseAccessOf(file), removed)
    const edited = withDecisionsText(file, file.text && removeDecisionLines(file.text, removed))
    return access === file.access ? edited : { ...edited, access }
  })
}

export function editDecisionFiles<Change extends DecisionsHome>(
  workspace: Workspace,
  changes: readonly Change[],
  edit: (text: string | undefined, changes: readonly Change[]) => string | undefined,
): Workspace {
  return editStoredFiles(workspace, changes, (file, own) => withDecisionsText(file, edit(file.text, own)))
}

export function editStoredFiles<Change extends DecisionsHome>(
  workspace: Workspace,
  changes: readonly Change[],
  edit: (file: StoredFile, changes: readonly Change[]) => StoredFile,
): Workspace {
  const files = new Map<string, StoredFile>()
  for (const own of groupBy(
    changes,
    ({ namespace, isAtRoot = false, path }) => `${namespace} ${isAtRoot} ${path}`,
  ).values()) {
    const [{ namespace, isAtRoot, path }] = own
    const input = workspace.get(namespace)
    if (input === undefined) continue
    const stored = input.store.get(path ?? '')?.file ?? ((isAtRoot && rootFileOf(input)) || homeFileOf(input))
    const file = files.get(stored.path) ?? stored
    const edited = edit(file, own)
    if (edited.text !== file.text || edited.access !== file.access) files.set(stored.path, edited)
  }
  return withStoredFiles(workspace, [...files.values()])
}

/** The new text of each file that was edited for a namespace. */
export function changedFilesOf({ workspace, paths }: Edited, namespace: string): PolicyFiles {
  const input = workspace.get(namespace)
  const textOf = (path: string): string =>
    (input && (isReviewFile(path) ? storedTextAt(input, path) : input.files.get(path))) ?? ''
  return new Map([...(paths.get(namespace) ?? [])].map((path) => [path, textOf(path)]))
}

function withEdits(files: ReadonlyMap<string, string>, edits: Edits): Map<string, string> {
  return new Map([...files, ...[...edits].map(([path, documents]) => [path, documents.join('')] as const)])
}

export function rejectTemplates({ parsed: { templated }, files }: PolicyFolder, edits: Edits): void {
  if (templated.length === 0 || edits.size === 0) return
  const defaultDeny = [...files].flatMap(([path, text]) => (path.startsWith('zz-') ? text : []))
  const rules = [...[...edits.values()].map((documents) => documents.join('')), ...defaultDeny].join('---\n')
  throw badRequest(
    `${joinWithLimit(templated)} is a template, so no file was changed; add these rules to it:\n${rules.trimEnd()}`,
  )
}
