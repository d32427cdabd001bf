/** A directory repeats the stated lines of the files above it, so that it can be compiled alone. */

import { undefinedOnError } from '#base/failure'
import { type Access, accessIn, directions } from '#policies/access/access'
import { allowedBy } from '#policies/access/access-line'
import { beyond } from '#policies/access/beyond'
import { directoryOf } from '#policies/files/policy-manifest'
import { expandRow, type StoredRow } from '#policies/store/access-file'
import { changeRows, withRowFields } from '#policies/store/change-rows'
import {
  inheritedFilesOf,
  ownFilesOf,
  parseAccessOf,
  type StoredFile,
  sharedFilesOf,
} from '#policies/store/decision-store'
import type { Wait } from '#policies/store/decisions'
import { withDefinedRows } from '#policies/store/define-workloads'
import { wordOfEnd } from '#policies/store/lines/end-word'
import { ownerOfStated, type RowPart, rowsOfParts } from '#policies/store/lines/further-rows'
import type { LineContext } from '#policies/store/lines/resolve-word'
import { fieldsOf, type Row, rowOfPattern } from '#policies/store/lines/row'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { namespaceOfPermit, type Permit, permitsInFile } from '#policies/store/permits'
import { workloadsOfStore } from '#policies/store/relate-ends'
import { storeOf, type Workspace } from '#policies/store/workspace'
import { type WrittenRule, writtenRulesOf } from './own-policies'
import { folderOf } from './target'

/** Returns the file with a copy of each stated line that it inherits, and that it has neither repeated nor admitted by hand. */
export function withInheritedRows(workspace: Workspace, file: StoredFile): StoredFile {
  const own = parseAccessOf(file)
  const inherited = sharedRowsOf(workspace, file).flatMap(({ row, patterns }) =>
    patterns
      .filter(({ id, isInherited }) => !isInherited && !own.patterns.some((stated) => stated.id === id))
      .map((stated) => inheritedRowOf(stated, row.fields.get('date'))),
  )
  if (inherited.length === 0) return file
  const context = { ...own.context, workloads: workloadsOfStore(storeOf(workspace)) }
  // An overlay cannot change a line that other clusters inherit too, so its own denial wins.
  const denied = deniedIn(file)
  const isNeeded = (permit: Permit): boolean => {
    const handwritten = handwrittenRulesOf(workspace, namespaceOfPermit(permit) ?? '')
    return handwritten !== undefined && beyond(beyond([permit], handwritten), denied).length > 0
  }
  const rows = inherited.flatMap((row) => neededRowsOf(context, row, isNeeded))
  return withDefinedRows(file, rows, (namespace, name) => context.workloads.get(`${namespace}/${name}`) ?? [])
}

/** Returns the file without its copies of the included lines that lie inside its own denials. */
export function withoutBlockedCopies(workspace: Workspace, file: StoredFile): StoredFile {
  if (inheritedFilesOf(storeOf(workspace)).length === 0) return file
  const denied = deniedIn(file)
  const isBlocked = (id: string): boolean =>
    beyond(allowedBy(parseAccessOf(file).lines.filter((line) => line.id === id)), denied).length === 0
  return changeRows(file, ({ id }, { fields }) =>
    fields.get('by') === 'inherited' && isIncludedPattern(workspace, id) && isBlocked(id) ? 'delete' : undefined,
  )
}

function deniedIn(file: StoredFile): readonly Access[] {
  return parseAccessOf(file)
    .decisiveLines.filter(({ verb }) => verb === 'deny')
    .flatMap(accessIn)
}

function isIncludedPattern(workspace: Workspace, id: string): boolean {
  return inheritedFilesOf(storeOf(workspace)).some((file) => parseAccessOf(file).patterns.some((one) => one.id === id))
}

/** True for a wait that is a line of an included access file. Its rules are those of the line's copy. */
export function isIncludedWait(workspace: Workspace, { place }: Wait): boolean {
  return inheritedFilesOf(storeOf(workspace)).some(
    (file) => file.isIncluded && parseAccessOf(file).rows.some((row) => row.place === place),
  )
}

/** True for an included line of which the cluster has blocked a connection for itself. */
export function isBlockedByOwnLine(workspace: Workspace, stated: StatedPattern): boolean {
  const store = storeOf(workspace)
  if (!isIncludedPattern(workspace, stated.id)) return false
  return ownFilesOf(store).some((file) => {
    const own = parseAccessOf(file)
    const denied = deniedIn(file)
    if (denied.length === 0) return false
    const context = { ...own.context, workloads: workloadsOfStore(store) }
    const lines = undefinedOnError(() => expandRow(context, inheritedRowOf(stated, undefined), '').lines) ?? []
    return permitsInFile(lines, context).some((permit) => beyond([permit], denied).length === 0)
  })
}

export function inheritedRowOf({ pattern, reason }: StatedPattern, date: string | undefined): Row {
  return rowOfPattern('allow', pattern, fieldsOf({ by: 'inherited', date, reason }))
}

/** Returns undefined for a namespace that the command has not read. */
export function handwrittenRulesOf(workspace: Workspace, namespace: string): readonly WrittenRule[] | undefined {
  if (!workspace.has(namespace)) return undefined
  return writtenRulesOf(folderOf(workspace, namespace)).filter(({ home }) => home.kind === 'host')
}

function sharedRowsOf(workspace: Workspace, file: StoredFile): readonly StoredRow[] {
  const stores = new Set(parseAccessOf(file).namespaces.flatMap((name) => workspace.get(name)?.store ?? []))
  const files = [...stores].flatMap((store) => {
    const isAbove = ({ path }: StoredFile): boolean =>
      store.get(path)?.isRoot || store.get(path)?.isInherited || file.path.startsWith(directoryOf(path))
    return [...sharedFilesOf(store).filter(isAbove), ...inheritedFilesOf(store)]
  })
  return [...new Set(files)].flatMap((shared) => parseAccessOf(shared).rows)
}

/** Returns the copy, limited to the directions that need all of its rules. The needed part of another direction gets its own rows. */
function neededRowsOf(context: LineContext, copy: Row, isNeeded: (permit: Permit) => boolean): readonly Row[] {
  const {
    patterns: [stated],
    lines,
  } = expandRow(context, copy, '')
  const permits = permitsInFile(lines, context).filter(({ facts }) => facts.lookups === undefined)
  const needed = permits.filter(isNeeded)
  if (needed.length === 0 || stated === undefined) return []
  if (needed.length === permits.length) return [copy]
  const whole = directions.find((direction) => {
    const own = permits.filter((permit) => permit.direction === direction)
    return own.length > 0 && own.every(isNeeded)
  })
  const parts = needed.flatMap(({ direction, client, server, ports: [port] }): readonly RowPart[] => {
    const [from, to] = [copy.clients[0], copy.servers[0]].map((word, at) =>
      word?.pattern?.kind === 'labels' ? wordOfEnd(at === 0 ? client : server) : word,
    )
    return direction === whole || !from || !to ? [] : [{ direction, client: from, server: to, port }]
  })
  return [withRowFields(copy, { only: whole ?? 'none' }), ...rowsOfParts(context, parts, ownerOfStated(stated))]
}
