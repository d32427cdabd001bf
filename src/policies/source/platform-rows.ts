/** Appends the rows that only the objects show a line to need, such as those for the tunnel of a mesh, or for a ClusterIP. */

import { isGlob, matchesGlob } from '#base/glob'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { subjectSideOf } from '#policies/access/access'
import { uncheckedOf } from '#policies/check/find-unchecked'
import { rejectBrokenFiles } from '#policies/check/reject-broken-files'
import { type Pattern, podEndsOf } from '#policies/patterns/pattern'
import { inheritedRowOf } from '#policies/reconcile/inherit-rows'
import { convertedNamespaceOf } from '#policies/reconcile/target-of-files'
import { type AccessFile, expandRow, type StoredRow } from '#policies/store/access-file'
import { replaceRows, withRowFields } from '#policies/store/change-rows'
import { parseAccessOf, type StoredFile } from '#policies/store/decision-store'
import { withDefinedRows } from '#policies/store/define-workloads'
import { linesOfRow } from '#policies/store/lines/expand-row'
import {
  onlyFieldOf,
  ownerOfStated,
  type RowOwner,
  type RowPart,
  rowsOfParts,
  ruledDirectionsOf,
} from '#policies/store/lines/further-rows'
import type { PlatformLine } from '#policies/store/lines/platform-line'
import type { LineContext } from '#policies/store/lines/resolve-word'
import { isStatedRow, patternsOfRow, type Row, rowOfPattern, rowPortsOf, storedIdOf } from '#policies/store/lines/row'
import { titledDecisionOf } from '#policies/store/lines/titled-decision'
import { indexWorkloads, type WorkloadFinder, workloadsAt } from '#policies/store/lines/workload-line'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { keyOfPermit, permitsInFile } from '#policies/store/permits'
import { workloadsOfStore } from '#policies/store/relate-ends'
import { hasStoredLines, storeOf, type Workspace, withStoredFiles } from '#policies/store/workspace'
import { rejectUnwritable } from './define-words'
import { knownClusterOf, type LinesSetting, type PlacedPart } from './lines-setting'

export type IdsByNamespace = ReadonlyMap<string, ReadonlySet<string>>

/**
 * Returns the files with the further rows of these lines. `relays` are the namespaces with a waypoint between their ends.
 * `closed` has the files with their default denies. `place` names the line of a command in an error.
 */
export function withPlatformRows(
  workspace: Workspace,
  ids: IdsByNamespace,
  setting: LinesSetting,
  { closed = () => workspace, place }: { readonly closed?: () => Workspace; readonly place?: string } = {},
): { readonly workspace: Workspace; readonly relays: readonly string[] } {
  const lines = [...ids].flatMap(([namespace, own]) => (own.size === 0 ? [] : typedLinesOf(workspace, namespace, own)))
  const needed = [...groupBy(lines, ({ owner }) => owner.id).values()].flatMap((same) => {
    const [line] = same
    const namespaces = [...new Set(same.map(({ namespace }) => namespace))]
    return neededPartsOf(workspace, closed, { ...line, place: place ?? line.place }, namespaces, setting).map(
      (part) => ({ line, part }),
    )
  })
  if (needed.length === 0) return { workspace, relays: [] }
  const ofFiles = workloadsOfStore(storeOf(workspace))
  const findWorkloads: WorkloadFinder = (namespace, name) =>
    ofFiles.get(`${namespace}/${name}`) ?? knownClusterOf(setting, closed()).findWorkloads(namespace, name)
  const byFile = groupBy(needed, ({ part }) => convertedNamespaceOf(workspace, part.namespace).file)
  const files = [...byFile].map(([file, own]) => withNeededRows(file, own, findWorkloads))
  const relays = [...new Set(needed.map(({ part }) => part.namespace))].filter((name) => !ids.get(name)?.size)
  return { workspace: withStoredFiles(workspace, files), relays }
}

/** One connection of a row. `stated` is set if the row is stated. */
type TypedLine = {
  readonly namespace: string
  readonly place: string
  readonly pattern: Pattern
  readonly owner: RowOwner
  readonly stated?: StatedPattern
}

function typedLinesOf(workspace: Workspace, namespace: string, ids: ReadonlySet<string>): readonly TypedLine[] {
  const file = parseAccessOf(convertedNamespaceOf(workspace, namespace).file)
  const { context, rows } = file
  return rows.flatMap((stored): readonly TypedLine[] => {
    const { row, place, patterns } = stored
    if (isStatedRow(row))
      return patterns.flatMap((stated) =>
        ids.has(stated.id) ? { namespace, place, pattern: stated.pattern, owner: ownerOfStated(stated), stated } : [],
      )
    if (!mayLackRows(context.platform, row) || !stored.lines.some(({ id }) => ids.has(id))) return []
    const ports = row.ports?.list ?? []
    return ports
      .flatMap((port) => patternsOfRow({ ...row, ports: rowPortsOf([port]) }))
      .flatMap((pattern) => {
        const [line] = linesOfRow(context, rowOfPattern(row.verb, pattern, row.fields), place)
        if (line?.title === undefined || !ids.has(line.id) || idsWithFurtherRows(file).has(line.id)) return []
        // The line of a wait holds that wait, and its further rows end with it.
        const fields =
          row.verb === 'wait' ? withRowFields(row, { by: 'pattern', answer: 'elsewhere' }).fields : row.fields
        return { namespace, place, pattern, owner: { verb: row.verb, id: line.id, title: line.title, fields } }
      })
  })
}

/** A review that has written a row has also added what it needs, so that one is only asked about where a call is translated. */
function mayLackRows({ hasMesh, seesClusterIps }: PlatformLine, { verb, fields }: Row): boolean {
  if (verb === 'deny' || ['id', 'via', 'only', 'for'].some((key) => fields.has(key))) return false
  const by = fields.get('by')
  return by === undefined || (['id', 'bulk', 'answer'].includes(by) && Boolean(hasMesh || seesClusterIps))
}

const idsWithFurtherRows = memoize(
  ({ context, rows }: AccessFile) =>
    new Set(rows.map(({ row }) => titledDecisionOf(context, row)?.id ?? storedIdOf(row))),
)

/** It reads objects only if no other line has the server and the port, or if the platform needs more than the lines have. */
function neededPartsOf(
  workspace: Workspace,
  closed: () => Workspace,
  { pattern, place }: TypedLine,
  namespaces: readonly string[],
  setting: LinesSetting,
): readonly PlacedPart[] {
  const contexts = namespaces.map((namespace) => parseAccessOf(convertedNamespaceOf(workspace, namespace).file).context)
  for (const context of contexts) rejectUnwritable(context, pattern, place, undefined)
  if (setting.objects === undefined && uncheckedOf(workspace, pattern).length === 0) return []
  const cluster = knownClusterOf(setting, closed())
  for (const context of contexts) rejectUnwritable(context, pattern, place, cluster)
  const ends = podEndsOf(pattern).map(({ namespace }) => namespace)
  const relays = cluster
    .namespacesWithRulesOf(pattern)
    .filter((one) => !ends.some((glob) => matchesGlob(glob, one)) && hasStoredLines(workspace, one))
  rejectBrokenFiles(workspace, relays)
  return cluster.partsOf(pattern, [...namespaces, ...relays])
}

function withNeededRows(
  file: StoredFile,
  needed: readonly { readonly line: TypedLine; readonly part: PlacedPart }[],
  findWorkloads: WorkloadFinder,
): StoredFile {
  const { context: own, rows, lines } = parseAccessOf(file)
  const words = needed.flatMap(({ part }) => [part.client.pattern, part.server.pattern])
  const lacking = words.flatMap((end) =>
    end?.kind === 'workload' && workloadsAt(own.workloads, end).length === 0
      ? findWorkloads(end.namespace, end.name)
      : [],
  )
  const context = { ...own, workloads: indexWorkloads([...[...own.workloads.values()].flat(), ...lacking]) }
  const linesById = groupBy(lines, ({ id }) => id)
  const statedRows = new Map(rows.flatMap((stored) => stored.patterns.map(({ id }) => [id, stored] as const)))
  const replaced = new Map<StoredRow, readonly Row[]>()
  const added = [...groupBy(needed, ({ line }) => line)].flatMap(([{ owner, stated }, same]) => {
    const stored = statedRows.get(owner.id)
    const only = stored?.row.fields.get('only')?.toLowerCase() ?? 'both'
    const parts = same.flatMap(({ part }) => (only === 'both' || only === part.direction ? part : []))
    const isolated = stored && withIsolatedEnds(context, stored, parts)
    if (stored && isolated) replaced.set(stored, [isolated])
    const present = [...(linesById.get(owner.id) ?? []), ...(isolated ? expandRow(context, isolated, '').lines : [])]
    const known = new Set(permitsInFile(present, context).map((permit) => keyOfPermit(permit)))
    const isLacking = (part: RowPart): boolean =>
      rowsOfParts(context, [part], owner)
        .flatMap((row) => permitsInFile(linesOfRow(context, row, ''), context))
        .some((permit) => permit.facts.lookups === undefined && !known.has(keyOfPermit(permit)))
    const further = rowsOfParts(context, parts.filter(isLacking), owner)
    // The file of a waypoint repeats the line, so that it can be compiled alone.
    return stated !== undefined && stored === undefined && further.length > 0
      ? [inheritedRowOf(stated, undefined), ...further]
      : further
  })
  return withDefinedRows(replaceRows(file, replaced), added, findWorkloads)
}

/** Returns the row with a rule also at a workload that a handwritten or an imported policy isolates, if it lacks one. */
function withIsolatedEnds(
  context: LineContext,
  { row, patterns }: StoredRow,
  parts: readonly RowPart[],
): Row | undefined {
  if (row.fields.has('only') || patterns.length > 1) return undefined
  const isOwn = (part: RowPart): boolean =>
    part[subjectSideOf(part)].pattern?.kind === 'workload' &&
    part.client.text === row.clients[0]?.text &&
    part.server.text === row.servers[0]?.text
  const ruled = ruledDirectionsOf(context, row)
  const isolated = parts
    .filter((part) => isOwn(part) && !ruled.includes(part.direction))
    .map(({ direction }) => direction)
  // The field would also give the pods of every namespace a rule in the open ones.
  const hasGlob = patterns.some(({ pattern }) => podEndsOf(pattern).some(({ namespace }) => isGlob(namespace)))
  if (isolated.length === 0 || (hasGlob && ruled.length > 0)) return undefined
  return withRowFields(row, { only: onlyFieldOf(context, row, [...ruled, ...isolated]) })
}
