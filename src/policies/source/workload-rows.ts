/** Edits the text of the lines that name one workload, as a person would. */

import type { Renaming } from '#policies/check/check-renamed'
import { printEnd } from '#policies/patterns/pattern'
import type { StoredRow } from '#policies/store/access-file'
import type { StoredFile } from '#policies/store/decision-store'
import { newlineOf, parseAccessOf } from '#policies/store/decision-store'
import { rowsOf } from '#policies/store/decisions-text'
import { splitVerb } from '#policies/store/line-fields'
import type { EndWord } from '#policies/store/lines/end-word'
import { wordOfPattern } from '#policies/store/lines/end-word'
import type { Row } from '#policies/store/lines/row'
import { isConnectionTitle, isDerivedRow, printRow } from '#policies/store/lines/row'
import type { WorkloadEnd } from '#policies/store/lines/workload-line'
import { isWordOf, parseWorkloadLine, printWorkloadLines } from '#policies/store/lines/workload-line'
import type { PodsInput } from './match-pods'
import type { EndedWorkload } from './selected-workload'
import { splitRow } from './selected-workload'

/** `staying` are the parts of lines that have what was to be removed, and that no exact edit can take out. */
export type EditedRows = { readonly file: StoredFile; readonly staying: readonly Row[] }

/** These fields tie a line to the former workload's connection, policy or Service. */
const fieldsOfFormer = ['id', 'wait', 'calls', 'client', 'server', 'via', 'in', 'labels', 'replaces']

/** Returns the connections that a row has for `former`, as `successor` has them. */
export function renamedRowsOf(row: Row, former: WorkloadEnd, successor: WorkloadEnd): readonly Row[] {
  if (isDerivedRow(row)) return []
  const isFormer = (word: EndWord): boolean => isWordOf(former, word)
  const [own, others] = [[wordOfPattern(successor)], row.clients.filter((word) => !isFormer(word))]
  const fields = new Map(
    [...row.fields].filter(([key, value]) => !fieldsOfFormer.includes(key) && !isTitle(key, value)),
  )
  const servers = row.servers.flatMap((word) => (isFormer(word) ? own : word))
  return [
    ...(row.clients.some(isFormer) ? [{ ...row, clients: own, servers, fields }] : []),
    ...(row.servers.some(isFormer) && others.length > 0 ? [{ ...row, clients: others, servers: own, fields }] : []),
  ]
}

function isTitle(key: string, value: string): boolean {
  return key === 'for' && isConnectionTitle(value)
}

/** Returns the same file if nothing is replaced. A line that goes takes its comments with it. */
export function withReplacedRows(file: StoredFile, rests: ReadonlyMap<StoredRow, readonly Row[]>): StoredFile {
  if (rests.size === 0) return file
  const newline = newlineOf(file)
  const replaced = new Map<number, string>()
  for (const [{ place, remark, comments }, rest] of rests) {
    const at = Number(place.slice(place.lastIndexOf(':') + 1)) - 1
    replaced.set(at, rest.map((row) => `${printRow(row)} ${remark}`.trim() + newline).join(''))
    if (rest.length === 0) for (const offset of comments.keys()) replaced.set(at - 1 - offset, '')
  }
  const rows = rowsOf(file.access ?? '').map((row, at) => replaced.get(at) ?? row)
  return { ...file, access: rows.join('') }
}

/** Returns the two files without the lines of a workload. A guarantee stays, because only its author may lift it. */
export function withoutWorkload(input: PodsInput, file: StoredFile, ended: EndedWorkload): EditedRows {
  const { end: workload } = ended
  const rests = new Map<StoredRow, readonly Row[]>()
  const staying: Row[] = []
  for (const stored of parseAccessOf(file).rows) {
    const { row } = stored
    const { clients, servers } = splitRow(input, row, ended)
    const rest = { ...row, clients: clients.outside, servers: servers.outside }
    const hasEnds = (own: Row): boolean => own.clients.length > 0 && own.servers.length > 0
    if (clients.inside.length + servers.inside.length > 0) rests.set(stored, [rest].filter(hasEnds))
    staying.push(
      ...[
        { ...rest, clients: clients.doubtful },
        { ...rest, servers: servers.doubtful },
      ].filter(hasEnds),
    )
  }
  const isDecision = (row: string): boolean =>
    ['accept', 'ask', 'retire'].includes(splitVerb(row.trim()).verb) &&
    mentionOf(workload).test(row.split('|')[0] ?? '')
  const access = rowsOf(withReplacedRows(file, rests).access ?? '').filter((row) => !isDefinitionOf(workload, row))
  const text = rowsOf(file.text ?? '').filter((row) => !isDecision(row))
  return { file: { ...file, access: file.access && access.join(''), text: file.text && text.join('') }, staying }
}

function isDefinitionOf({ namespace, name, workloadKind }: WorkloadEnd, row: string): boolean {
  const [verb, title, kind = ''] = row.trim().split(/\s+/)
  const hasKind = (workloadKind ?? kind.toLowerCase()) === kind.toLowerCase()
  return verb === 'workload' && title === `${namespace}/${name}` && hasKind
}

/** Returns the file in which the `workload` lines of the former name have the new one. A workload can get an earlier name back. */
export function withRenamedField(file: StoredFile, { former, successor }: Renaming): StoredFile {
  const edit = (row: string): string => {
    if (!isDefinitionOf(former, row) && !isDefinitionOf(successor, row)) return row
    const { line, remark } = parseWorkloadLine(splitVerb(row.trim()).rest, '')
    const renamed = isDefinitionOf(former, row) ? successor : undefined
    return [...printWorkloadLines({ ...line, renamed }), remark].join(' ').trim() + newlineOf(file)
  }
  return { ...file, access: file.access && rowsOf(file.access).map(edit).join('') }
}

/** Returns the decisions file with its guarantees and exceptions under the new name. One about a workload that is gone could not be tested. */
export function withRenamedGuarantees(file: StoredFile, former: WorkloadEnd, successor: WorkloadEnd): StoredFile {
  const rename = (row: string): string =>
    ['never', 'except'].includes(splitVerb(row.trim()).verb)
      ? row.replaceAll(new RegExp(mentionOf(former), 'g'), () => printEnd(successor))
      : row
  return { ...file, text: file.text && rowsOf(file.text).map(rename).join('') }
}

function mentionOf(workload: WorkloadEnd): RegExp {
  return new RegExp(`(?<![\\w./-])${printEnd(workload).replaceAll(/[^\w/-]/g, '\\$&')}(?![\\w./=-])`)
}
