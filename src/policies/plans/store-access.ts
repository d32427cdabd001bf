/** Prints the lines that a command has left into `portolan-access.txt`. */

import { groupBy } from '#base/group-by'
import type { Assessed } from '#policies/assessment/namespace-view'
import { printAccessFile } from '#policies/store/access-file'
import type { StoredFile } from '#policies/store/decision-store'
import { homeFileOf, parseAccessOf } from '#policies/store/decision-store'
import { accessPathOf } from '#policies/store/decisions'
import { joinLines, linesOutside } from '#policies/store/permits'
import { accessFileOf, withStoredFiles } from '#policies/store/workspace'
import type { Edited } from './edit-workspace'
import { joinPaths } from './edit-workspace'
import { currentLinesOf } from './stored-lines'
import { withWaits } from './wait-lines'

/** `views` are those of the namespaces that the command has decided something for. */
export function storeAccess(views: readonly Assessed[], edited: Edited): Edited {
  const { workspace } = edited
  const homes = views.map((view) => ({ view, file: accessFileOf(workspace, view.namespace) ?? homeFileOf(view.input) }))
  const files: StoredFile[] = []
  const paths = new Map<string, ReadonlySet<string>>()
  for (const sharing of groupBy(homes, ({ file }) => file.path).values()) {
    const [{ file }] = sharing
    const old = parseAccessOf(file)
    const names = new Set(sharing.map(({ view }) => view.namespace))
    const lines = joinLines(sharing.map(({ view }) => withWaits(view, currentLinesOf(view))))
    const stored = {
      namespaces: [...new Set([...old.namespaces, ...names])],
      olderNamespaces: (old.olderNamespaces ?? []).filter((name) => !names.has(name)),
      lines: [...linesOutside(old, names), ...lines],
    }
    const text = printAccessFile(stored, file.access?.includes('\r\n') ? '\r\n' : '\n')
    if (text === file.access || (file.access === undefined && stored.lines.length === 0)) continue
    files.push({ ...file, access: text })
    for (const namespace of names) paths.set(namespace, new Set([accessPathOf(file.path)]))
  }
  const finished = new Map([...workspace].map(([name, input]) => [name, { ...input, staged: undefined }]))
  return { workspace: withStoredFiles(finished, files), paths: joinPaths(edited.paths, paths) }
}
