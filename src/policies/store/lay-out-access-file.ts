/** Puts the lines of `portolan-access.txt` in order. A row keeps its text and its comments. */

import { groupBy } from '#base/group-by'
import { compareText } from '#base/text'
import { accessVerbs } from '#policies/access/access-line'
import type { PatternEnd } from '#policies/patterns/pattern'
import { printClusterDefaultLines } from '#policies/store/lines/cluster-default-lines'
import { isPodsWord } from '#policies/store/lines/end-word'
import { printNamespaceLine } from '#policies/store/lines/namespace-line'
import { printPlatformLine } from '#policies/store/lines/platform-line'
import type { LineContext } from '#policies/store/lines/resolve-word'
import { printRow, type Row, workloadEndsOf } from '#policies/store/lines/row'
import { printWorkloadLines, type WorkloadLine } from '#policies/store/lines/workload-line'
import { keptOlderContent } from '#policies/store/upgrade/older-content'
import { type AccessFile, accessFormat, accessHeader, keyOfHead, type StoredRow } from './access-file'
import { remarkWithEvidence } from './change-rows'
import { newlineOf, parseAccessOf, type StoredFile } from './decision-store'
import type { StatedGroup } from './decisions'
import { printGroupLine } from './decisions-text'
import type { Annotated } from './line-fields'

export type PrintedRow = Annotated & { readonly row: Row }

type AccessLayout = {
  readonly groups: readonly StatedGroup[]
  /** The comments of the lines that come from the decisions file, by their ids. */
  readonly movedNotes?: ReadonlyMap<string, Omit<Annotated, 'text'>> | undefined
  readonly context: LineContext
  readonly hasPlatform: boolean
  readonly rows: readonly PrintedRow[]
  /** The rows that are printed as comments. */
  readonly disabled?: readonly Row[]
  /** The file before the command. A `workload` line goes with the last of its rows that names it. */
  readonly former?: AccessFile
}

/** Returns the file with its lines in order, each once. `seenOf` has the evidence that a row must keep in its remark. */
export function sortAccessFile(
  file: StoredFile,
  former: StoredFile,
  seenOf: (row: StoredRow) => string | undefined = ({ seen }) => seen,
): StoredFile {
  const access = parseAccessOf(file)
  const rows = [...groupBy(access.rows, ({ text }) => text).values()].map(([stored]) => ({
    row: stored.row,
    text: stored.text,
    comments: stored.comments,
    remark: remarkWithEvidence(stored.remark, seenOf(stored)),
  }))
  const { platform } = access.context
  const isNamed = (kind: PatternEnd['kind']): boolean =>
    rows.some(({ row }) => [...row.clients, ...row.servers].some(({ pattern }) => pattern?.kind === kind))
  const nodes = isNamed('nodes') ? platform.nodes : undefined
  const apiServers = isNamed('api-server') ? platform.apiServers : undefined
  const context = { ...access.context, platform: { ...platform, nodes, apiServers } }
  const { groups, hasPlatform } = access
  const text = layOutAccessFile(
    access,
    { context, groups, hasPlatform, rows, former: parseAccessOf(former) },
    newlineOf(file),
  )
  return text === file.access ? file : { ...file, access: text }
}

/** `old` has the comments. */
export function layOutAccessFile(old: AccessFile, layout: AccessLayout, newline: string): string {
  const { context, hasPlatform, groups, movedNotes, rows, disabled = [], former = old } = layout
  const older = keptOlderContent(old.older, new Set(context.namespaces.keys()))
  const heads = [
    ...(hasPlatform ? [printPlatformLine(context.platform)] : []),
    ...[...context.namespaces.values()].map(printNamespaceLine).sort(),
    ...printClusterDefaultLines(old.clusterDefault),
    ...older.heads,
    ...new Set(groups.map((group) => printGroupLine(group, group.reason)).sort()),
  ]
  const workloads = workloadsOfRows(former, context, [...rows.map(({ row }) => row), ...disabled])
    .flatMap(printWorkloadLines)
    .sort()
  const groupIds = new Map(groups.map((group) => [keyOfHead(printGroupLine(group, undefined)), group.id]))
  const unusedNotes = new Map(old.notes)
  const annotate = (text: string): Annotated => {
    const key = keyOfHead(text)
    const { comments = [], remark = '' } = unusedNotes.get(key) ?? movedNotes?.get(groupIds.get(key) ?? '') ?? {}
    unusedNotes.delete(key)
    return { text, comments, remark }
  }
  const [head, tail] = [heads.map(annotate), workloads.map(annotate)]
  const printed = new Set([...rows, ...older.rows].map(({ comments }) => comments))
  const orphaned = [...old.rows, ...old.older.rows, ...unusedNotes.values()].filter(
    ({ comments }) => !printed.has(comments),
  )
  const paragraphs = [
    [accessHeader, `format ${accessFormat}`, ...head.flatMap(printAnnotated)],
    [...old.comments, ...orphaned.flatMap(({ comments }) => comments)],
    disabled.length === 0
      ? []
      : ['# The rules of these lines were deleted by hand:', ...disabled.map((row) => `# ${printRow(row)}`)],
    ...paragraphsOf(rows).map((own) => own.flatMap(printAnnotated)),
    older.rows.flatMap(printAnnotated),
    tail.flatMap(printAnnotated),
  ]
  return paragraphs.flatMap((own) => (own.length === 0 ? [] : own.join(newline) + newline)).join(newline)
}

function printAnnotated({ text, remark, comments }: Annotated): readonly string[] {
  return [...comments, remark === '' ? text : `${text} ${remark}`]
}

/** Returns the workloads that the rows name, and those that a person has typed ahead of their lines. */
function workloadsOfRows(old: AccessFile, { workloads }: LineContext, rows: readonly Row[]): readonly WorkloadLine[] {
  const keysIn = (own: readonly Row[]): ReadonlySet<string> =>
    new Set(own.flatMap(workloadEndsOf).map(({ namespace, name }) => `${namespace}/${name}`))
  const [named, formerlyNamed] = [keysIn(rows), keysIn(old.rows.map(({ row }) => row))]
  return [...workloads].flatMap(([key, lines]) =>
    named.has(key) || (old.context.workloads.has(key) && !formerlyNamed.has(key)) ? lines : [],
  )
}

/** There is one paragraph for each client, or for each server of a client outside the cluster. Two branches then seldom change the same place. */
function paragraphsOf(rows: readonly PrintedRow[]): readonly (readonly PrintedRow[])[] {
  const keyOf = ({ row: { clients, servers } }: PrintedRow): string =>
    (clients.some(isPodsWord) ? clients : servers)[0]?.text ?? ''
  const compareRows = (a: PrintedRow, b: PrintedRow): number =>
    accessVerbs.indexOf(a.row.verb) - accessVerbs.indexOf(b.row.verb) || compareText(a.text, b.text)
  return [...groupBy(rows, keyOf)]
    .sort(([first], [second]) => compareText(first, second))
    .map(([, own]) => own.toSorted(compareRows))
}
