/** Prints `portolan-access.txt`. A line keeps its text and its comments for as long as it says what is decided. */

import { groupBy } from '#base/group-by'
import { compareText } from '#base/text'
import type { AccessLine } from '#policies/access/access-line'
import { accessVerbs, isNote } from '#policies/access/access-line'
import { keptOlderContent } from '#policies/store/upgrade/older-content'
import type { AccessContent } from './access-content'
import type { AccessFile } from './access-file'
import { accessFormat, accessHeader, keyOfHead } from './access-file'
import { chooseContext } from './choose-context'
import type { PrintedRow } from './choose-rows'
import { chooseRows } from './choose-rows'
import { printGroupLine } from './decisions-text'
import { undefinedDenialsOf } from './line-decisions'
import type { Annotated } from './line-fields'
import { isPodsWord } from './lines/end-word'
import { dnsLinesOf, printNamespaceLine } from './lines/namespace-line'
import { printPlatformLine } from './lines/platform-line'
import { rowsOfDecision } from './lines/print-rows'
import { printableLineOf } from './lines/printable-line'
import type { LineContext } from './lines/resolve-word'
import type { Row } from './lines/row'
import { printRow, workloadEndsOf } from './lines/row'
import type { WorkloadLine } from './lines/workload-line'
import { printWorkloadLines } from './lines/workload-line'
import { keyOfPermit, linesOfPermits, permitsOfLine } from './permits'

export function printAccessFile(old: AccessFile, content: AccessContent, newline = '\n'): string {
  const typed = new Set(old.rows.flatMap(undefinedDenialsOf).map(({ id }) => id))
  const lines = content.lines
    .flatMap((line) => (typed.has(line.id) ? [] : (printableLineOf(line) ?? [])))
    .map(withOneDate(content.lines))
  const context = chooseContext(old, content, lines)
  const queries = [...context.namespaces.values()].flatMap((line) => dnsLinesOf(line, context.platform))
  const implied = new Set(queries.flatMap(permitsOfLine).map((permit) => keyOfPermit(permit)))
  const stored = lines.flatMap((line) =>
    line.by === 'platform' && !isNote(line)
      ? linesOfPermits(permitsOfLine(line).filter((one) => !implied.has(keyOfPermit(one))))
      : line,
  )
  const rows = chooseRows(old, content, context, stored)
  const disabled = [
    ...groupBy(content.disabled?.flatMap((line) => printableLineOf(line) ?? []) ?? [], ({ id }) => id).values(),
  ].flatMap((same) => rowsOfDecision(context, same, undefined))
  const older = keptOlderContent(old.older, new Set(context.namespaces.keys()))
  const heads = [
    ...(content.platform === undefined ? [] : [printPlatformLine(context.platform)]),
    ...[...context.namespaces.values()].map(printNamespaceLine).sort(),
    ...older.heads,
    ...new Set(content.groups.map((group) => printGroupLine(group, group.reason)).sort()),
  ]
  const workloads = workloadsOfRows(old, context, [...rows.map(({ row }) => row), ...disabled])
    .flatMap(printWorkloadLines)
    .sort()
  const groupIds = new Map(content.groups.map((group) => [keyOfHead(printGroupLine(group, undefined)), group.id]))
  const unusedNotes = new Map(old.notes)
  const annotate = (text: string): Annotated => {
    const key = keyOfHead(text)
    const { comments = [], remark = '' } =
      unusedNotes.get(key) ?? content.movedNotes?.get(groupIds.get(key) ?? '') ?? {}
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

/** The ends of a pattern can have got their rules on different days. Its one line has the first. */
function withOneDate(lines: readonly AccessLine[]): (line: AccessLine) => AccessLine {
  const byId = groupBy(
    lines.filter(({ by, verb }) => by === 'pattern' && verb === 'allow'),
    ({ id }) => id,
  )
  return (line) => {
    const dates = line.verb === 'allow' ? byId.get(line.id)?.flatMap(({ date }) => date ?? []) : undefined
    return dates === undefined ? line : { ...line, date: dates.sort()[0] }
  }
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
