/** Applies the edits of several namespaces to their files, some of which they can share. */

import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import type { PolicyFiles } from '#policies/files/parse-policies'
import type { Edits } from '#policies/reconcile/edit-policy'
import { listInKustomization } from '#policies/reconcile/list-in-kustomization'
import type { StoredFile } from '#policies/store/decision-store'
import { homeFileOf, ownFilesOf, parseAccessOf, rootFileOf, storedTextAt } from '#policies/store/decision-store'
import { isReviewFile } from '#policies/store/decisions'
import { addDecisionLines, removeDecisionLines } from '#policies/store/decisions-text'
import type { NamespaceInput, Workspace } from '#policies/store/workspace'
import { storeOf, withStoredFiles } from '#policies/store/workspace'

/** The files that were edited for each namespace. A policy has its key in `files`, and a text file has its path. */
export type EditedPaths = ReadonlyMap<string, ReadonlySet<string>>

export type Edited = { readonly workspace: Workspace; readonly paths: EditedPaths }

export function editPolicies(
  assessment: ClusterAssessment,
  namespaces: Iterable<string>,
  edit: (view: Assessed, edits: Edits) => void,
): Edited {
  const paths = new Map<string, ReadonlySet<string>>()
  // A path is relative to its directory. A new file belongs only to the namespaces that read the same files.
  const existing = new Map<string | undefined, Edits>()
  const created = new Map<PolicyFiles, Edits>()
  for (const namespace of namespaces) {
    const view = viewOf(assessment, namespace)
    const earlier = getOrAdd(existing, view.input.directory, (): Edits => new Map())
    const edits: Edits = new Map([...earlier].filter(([path]) => view.files.has(path)))
    edit(view, edits)
    listInKustomization(view, edits)
    const own = [...edits].filter(([path, documents]) => earlier.get(path) !== documents)
    if (own.length > 0) paths.set(namespace, new Set(own.map(([path]) => path)))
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
  const inputs = [...assessment.workspace].map(
    ([name, input]) => [name, { ...input, files: editedFiles(input) }] as const,
  )
  return { workspace: new Map(inputs), paths }
}

/** The decisions file of a namespace, the one at the root of its directory, or another that it reads. */
type DecisionsHome = { readonly namespace: string; readonly isAtRoot?: boolean; readonly path?: string }

export type DecisionLine = DecisionsHome & { readonly line: string }

export function editDecisions(workspace: Workspace, lines: readonly DecisionLine[]): Edited {
  return editDecisionFiles(workspace, lines, (text, own) =>
    addDecisionLines(
      text,
      own.map(({ line }) => line),
    ),
  )
}

export type DecisionId = DecisionsHome & { readonly id: string }

export function removeDecisions(workspace: Workspace, ids: readonly DecisionId[]): Edited {
  return editDecisionFiles(
    workspace,
    ids.flatMap((one) => [one, { ...one, isAtRoot: true }]),
    (text, own) =>
      text &&
      removeDecisionLines(
        text,
        own.map(({ id }) => id),
      ),
  )
}

/**
 * Returns an id for every file of the cluster, including that of a namespace which is gone.
 * It leaves out the file of a running namespace that the review does not have, whose rules would stay.
 */
export function inEveryFile(
  { workspace, inventory }: Pick<ClusterAssessment, 'inventory' | 'workspace'>,
  id: string,
): readonly DecisionId[] {
  const inputs = [...workspace]
  const homes = new Set(inputs.map(([, { decisionsPath }]) => decisionsPath))
  const isLeftOut = (name: string): boolean => !workspace.has(name) && inventory.byLabel.has(name)
  const others = ownFilesOf(storeOf(workspace))
    .filter((file) => !homes.has(file.path) && !parseAccessOf(file).namespaces.some(isLeftOut))
    .flatMap(({ path }) => {
      const [namespace] = inputs.find(([, { store }]) => store.has(path)) ?? []
      return namespace === undefined ? [] : { namespace, path, id }
    })
  return [...inputs.map(([namespace]) => ({ namespace, id })), ...others]
}

export function editDecisionFiles<Change extends DecisionsHome>(
  workspace: Workspace,
  changes: readonly Change[],
  edit: (text: string | undefined, changes: readonly Change[]) => string | undefined,
): Edited {
  const files = new Map<string, StoredFile>()
  const paths = new Map<string, ReadonlySet<string>>()
  for (const own of groupBy(
    changes,
    ({ namespace, isAtRoot = false, path }) => `${namespace} ${isAtRoot} ${path}`,
  ).values()) {
    const [{ namespace, isAtRoot, path }] = own
    const input = workspace.get(namespace)
    if (input === undefined) continue
    const stored = input.store.get(path ?? '')?.file ?? ((isAtRoot && rootFileOf(input)) || homeFileOf(input))
    const { text } = files.get(stored.path) ?? stored
    const edited = edit(text, own)
    if (edited === text) continue
    files.set(stored.path, { ...stored, text: edited })
    paths.set(namespace, new Set([...(paths.get(namespace) ?? []), stored.path]))
  }
  return { workspace: withStoredFiles(workspace, [...files.values()]), paths }
}

export function joinPaths(...all: readonly EditedPaths[]): EditedPaths {
  const joined = new Map<string, ReadonlySet<string>>()
  for (const [namespace, paths] of all.flatMap((one) => [...one]))
    joined.set(namespace, new Set([...(joined.get(namespace) ?? []), ...paths]))
  return joined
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
