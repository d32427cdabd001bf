/** Finds the files that a command or one of its steps has changed, from the workspace before and after. */

import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { namespacesOfLine } from '#policies/access/access-line'
import { deletedFile, isKustomization, namespaceOf } from '#policies/files/policy-manifest'
import type { StoredRow } from '#policies/store/access-file'
import type { StoredFile } from '#policies/store/decision-store'
import { homeFileOf, parseAccessOf } from '#policies/store/decision-store'
import { accessPathOf } from '#policies/store/decisions'
import type { NamespaceInput, Workspace } from '#policies/store/workspace'
import { accessFileOf, listInput, storeOf } from '#policies/store/workspace'
import type { Edited } from './edit-workspace'
import { folderOf } from './target'

export function editedSince(given: Workspace, workspace: Workspace): Edited {
  const paths = new Map<string, Set<string>>()
  const add = (namespace: string, own: readonly string[]): void => {
    for (const path of own) getOrAdd(paths, namespace, () => new Set<string>()).add(path)
  }
  const changed = [...workspace].filter(([namespace, { files }]) => (given.get(namespace)?.files ?? files) !== files)
  for (const same of groupBy(changed, ([, { files }]) => files).values())
    for (const [namespace, keys] of changedKeysByNamespace(given, same)) add(namespace, keys)

  for (const [path, { file }] of storeOf(workspace)) {
    const old = storeOf(given).get(path)?.file
    const texts = [
      ...(file.text === old?.text ? [] : [path]),
      ...(file.access === old?.access ? [] : [accessPathOf(path)]),
    ]
    if (texts.length === 0) continue
    const readers = [...workspace].filter(([, input]) => input.store.get(path)?.isOwn)
    const homes = readers.filter(
      ([namespace, input]) => accessFileOf(workspace, namespace)?.path === path || homeFileOf(input).path === path,
    )
    const named = homes.length > 1 ? namespacesOfChangedRows(old, file) : new Set()
    const deciding = homes.filter(([namespace]) => paths.has(namespace) || named.has(namespace))
    for (const [namespace] of deciding.length > 0 ? deciding : [...homes, ...readers].slice(0, 1)) add(namespace, texts)
  }
  return { workspace, paths }
}

export function namespacesEditedSince(given: Workspace, workspace: Workspace): readonly string[] {
  return [...editedSince(given, workspace).paths.keys()]
}

function namespacesOfChangedRows(old: StoredFile | undefined, file: StoredFile): ReadonlySet<string> {
  if (old?.access === file.access) return new Set()
  const [before = [], after = []] = [old, file].map((one) => one && parseAccessOf(one).rows)
  const onlyIn = (rows: readonly StoredRow[], others: readonly StoredRow[]): readonly StoredRow[] => {
    const texts = new Set(others.map(({ text }) => text))
    return rows.filter(({ text }) => !texts.has(text))
  }
  const changed = [...onlyIn(before, after), ...onlyIn(after, before)]
  return new Set(changed.flatMap(({ lines }) => lines.flatMap(namespacesOfLine)))
}

type NamedInput = readonly [namespace: string, input: NamespaceInput]

/** These namespaces read the same files. A file belongs to those whose policies in it have changed, or else to the first. */
function changedKeysByNamespace(
  given: Workspace,
  inputs: readonly [NamedInput, ...NamedInput[]],
): readonly (readonly [string, readonly string[]])[] {
  const [[first, { files }]] = inputs
  const old = given.get(first)?.files ?? files
  const changed = new Set([...files.keys()].filter((key) => files.get(key) !== (old.get(key) ?? deletedFile)))
  const keysOf = (namespace: string, input: NamespaceInput | undefined): readonly string[] =>
    (input === undefined ? [] : listInput(namespace, input).policies).flatMap(({ object }) =>
      namespaceOf(object) === namespace ? object.origin.file : [],
    )
  const own = inputs.map(([namespace, input]) => {
    const keys = [...keysOf(namespace, given.get(namespace)), ...keysOf(namespace, input)]
    return [namespace, keys.filter((key) => changed.has(key))] as const
  })
  const taken = new Set(own.flatMap(([, keys]) => keys))
  const others = [...changed].filter((key) => !taken.has(key))
  const editors = own.filter(([, keys]) => keys.length > 0)
  // The default deny of a template is only assumed, because it is written by hand.
  const isWritten = (namespace: string): boolean => folderOf(given, namespace).parsed.templated.length === 0
  return (editors.length > 0 ? editors : [[first, []] as const])
    .filter(([namespace]) => isWritten(namespace))
    .map(([namespace, keys], at) => [namespace, [...keys, ...others.filter((key) => at === 0 || isKustomization(key))]])
}
