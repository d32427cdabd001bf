/** Edits the text of the lines that name one workload, as a person would. */

import { printEnd } from '#policies/patterns/pattern'
import type { StoredRow } from '#policies/store/access-file'
import type { StoredFile } from '#policies/store/decision-store'
import { parseAccessOf } from '#policies/store/decision-store'
import { rowsOf } from '#policies/store/decisions-text'
import { splitVerb } from '#policies/store/line-fields'
import type { EndWord } from '#policies/store/lines/end-word'
import { wordOfPattern } from '#policies/store/lines/end-word'
import type { Row } from '#policies/store/lines/row'
import { printRow } from '#policies/store/lines/row'
import type { WorkloadEnd } from '#policies/store/lines/workload-line'

export function isWordOf({ namespace, name, workloadKind }: WorkloadEnd, { pattern }: EndWord): boolean {
  return (
    pattern?.kind === 'workload' &&
    pattern.namespace === namespace &&
    pattern.name === name &&
    (workloadKind === undefined || (pattern.workloadKind ?? workloadKind) === workloadKind)
  )
}

export function rowsNaming(file: StoredFile, workload: WorkloadEnd): readonly StoredRow[] {
  return parseAccessOf(file).rows.filter(({ row }) =>
    [...row.clients, ...row.servers].some((word) => isWordOf(workload, word)),
  )
}

/** These fields tie a line to the former workload's connection, policy or Service. */
const fieldsOfFormer = ['id', 'wait', 'calls', 'client', 'server', 'via', 'in', 'labels', 'replaces']

/** Returns the connections that a row has for `former`, as `successor` has them. */
export function renamedRowsOf(row: Row, former: WorkloadEnd, successor: WorkloadEnd): readonly Row[] {
  // The compiler derives these lines from others, and an accepted one describes a handwritten rule.
  if (['pattern', 'inherited', 'accepted'].includes(row.fields.get('by') ?? '')) return []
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
  return key === 'for' && value.startsWith('=')
}

/** Returns the two files without the lines of a workload. A guarantee stays, because only its author may lift it. */
export function withoutWorkload(file: StoredFile, workload: WorkloadEnd): StoredFile {
  const newline = file.access?.includes('\r\n') ? '\r\n' : '\n'
  const replaced = new Map<number, string>()
  for (const { row, place, remark, comments } of rowsNaming(file, workload)) {
    const at = Number(place.slice(place.lastIndexOf(':') + 1)) - 1
    const without = (words: readonly EndWord[]): readonly EndWord[] => words.filter((word) => !isWordOf(workload, word))
    const rest = { ...row, clients: without(row.clients), servers: without(row.servers) }
    const isEmpty = rest.clients.length === 0 || rest.servers.length === 0
    replaced.set(at, isEmpty ? '' : `${printRow(rest)} ${remark}`.trim() + newline)
    if (isEmpty) for (const offset of comments.keys()) replaced.set(at - 1 - offset, '')
  }
  const isDefinition = (row: string): boolean => {
    const [verb, name, kind = ''] = row.trim().split(/\s+/)
    const hasKind = (workload.workloadKind ?? kind.toLowerCase()) === kind.toLowerCase()
    return verb === 'workload' && name === `${workload.namespace}/${workload.name}` && hasKind
  }
  const isDecision = (row: string): boolean =>
    ['accept', 'ask', 'retire'].includes(splitVerb(row.trim()).verb) &&
    mentionOf(workload).test(row.split('|')[0] ?? '')
  const access = rowsOf(file.access ?? '').map((row, at) => replaced.get(at) ?? (isDefinition(row) ? '' : row))
  const text = rowsOf(file.text ?? '').filter((row) => !isDecision(row))
  return { ...file, access: file.access && access.join(''), text: file.text && text.join('') }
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
