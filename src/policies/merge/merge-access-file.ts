/** Merges `portolan-access.txt`. One row can have several decisions, so it also compares those. */

import { allPorts } from '#policies/access/access'
import { sharesPorts } from '#policies/access/overlap'
import { keyOfHead, parseAccessOutline } from '#policies/store/access-file'
import { changeRows, rowsByDecision } from '#policies/store/change-rows'
import { parseAccessOf, type StoredFile, withAddedLines } from '#policies/store/decision-store'
import { decisionsPathOf } from '#policies/store/decisions'
import { rowsOf } from '#policies/store/decisions-text'
import { parseFieldsOf, printWithFields, splitAtFields, splitVerb } from '#policies/store/line-fields'
import type { EndWord } from '#policies/store/lines/end-word'
import { platformKeys, uncheckedSeparator } from '#policies/store/lines/platform-line'
import { parseRow, printRowSet, type Row, workloadEndsOf } from '#policies/store/lines/row'
import { linesIn, mergeLines, type UnmergedFile } from './merge-lines'
import type { Dispute } from './merge-problems'

export type MergedAccess = { readonly text: string } | { readonly disputes: readonly Dispute[] }

/** The part of a row that has one decision. `text` is the whole row. */
type RowDecision = { readonly key: string; readonly row: Row; readonly text: string }

export function mergeAccessFile(file: UnmergedFile): MergedAccess {
  const read = (text: string): readonly RowDecision[] => decisionsIn(storedAs(file, text))
  const [base, ours, theirs] = [read(file.base), read(file.ours), read(file.theirs)]
  const platform = mergePlatformLines(file)
  const disputes = [...findDisputes(file.path, { base, ours, theirs }), ...('subject' in platform ? [platform] : [])]
  if (disputes.length > 0 || 'subject' in platform) return { disputes }
  const merged = withNamedWorkloads(storedAs(file, withOnePlatform(mergeLines(file), platform.line)), file)
  const withdrawn = new Set([ours, theirs].flatMap((side) => onlyIn(base, side)).map(({ key }) => key))
  const narrowed = changeRows(merged, ({ id }, { verb }) => (withdrawn.has(`${verb} ${id}`) ? 'delete' : undefined))
  return { text: narrowed.access ?? '' }
}

function storedAs({ path }: UnmergedFile, access: string): StoredFile {
  return { path: decisionsPathOf(path), text: undefined, access }
}

function decisionsIn(file: StoredFile): readonly RowDecision[] {
  const { context, rows } = parseAccessOf(file)
  return rows.flatMap((stored) =>
    rowsByDecision(context, stored).map(({ row, line }) => ({ key: `${row.verb} ${line.id}`, row, text: stored.text })),
  )
}

function onlyIn(decisions: readonly RowDecision[], others: readonly RowDecision[]): readonly RowDecision[] {
  const keys = new Set(others.map(({ key }) => key))
  return decisions.filter(({ key }) => !keys.has(key))
}

type MergedVersions = Readonly<Record<'base' | 'ours' | 'theirs', readonly RowDecision[]>>

/** Finds the connections that both sides have changed, and for which they now have different decisions. */
function findDisputes(path: string, { base, ours, theirs }: MergedVersions): readonly Dispute[] {
  const changesOf = (side: readonly RowDecision[]): readonly RowDecision[] => [
    ...onlyIn(side, base),
    ...onlyIn(base, side),
  ]
  const ofTheirs = changesOf(theirs)
  const disputes = changesOf(ours).flatMap(({ row }): readonly Dispute[] => {
    const isAboutIt = (other: RowDecision): boolean => sharesConnection(row, other.row)
    if (!ofTheirs.some(isAboutIt)) return []
    const [own, other] = [ours.filter(isAboutIt), theirs.filter(isAboutIt)]
    if (onlyIn(own, other).length + onlyIn(other, own).length === 0) return []
    const textsOf = (side: readonly RowDecision[]): readonly string[] => [...new Set(side.map(({ text }) => text))]
    return [{ path, subject: printRowSet({ ...row, ports: undefined }), ours: textsOf(own), theirs: textsOf(other) }]
  })
  return [...new Map(disputes.map((dispute) => [dispute.subject, dispute])).values()]
}

function sharesConnection(first: Row, second: Row): boolean {
  const sharesWord = (words: readonly EndWord[], others: readonly EndWord[]): boolean =>
    words.some(({ text }) => others.some((other) => other.text === text))
  return (
    sharesWord(first.clients, second.clients) &&
    sharesWord(first.servers, second.servers) &&
    sharesPorts(first.ports?.list ?? [allPorts], second.ports?.list ?? [allPorts])
  )
}

const isPlatformLine = (line: string): boolean => splitVerb(line).verb === 'platform'

/** Merges the fields of the `platform` line. `line` is undefined unless both sides have one. */
function mergePlatformLines(file: UnmergedFile): { readonly line: string | undefined } | Dispute {
  const [base = '', ours, theirs] = [file.base, file.ours, file.theirs].map((text) =>
    linesIn(text).find(isPlatformLine),
  )
  if (ours === undefined || theirs === undefined) return { line: undefined }
  const versions = [base, ours, theirs].map((line) => parseFieldsOf(splitAtFields(line)[1], platformKeys, file.path))
  const fields: Record<string, string | undefined> = {}
  for (const key of platformKeys) {
    const [former, own, other] = versions.map(({ values }) => values.get(key))
    if (own === former || other === former || own === other) fields[key] = own === former ? other : own
    // The doubts of both sides last.
    else if (key === 'unchecked') fields[key] = [own, other].filter(Boolean).join(uncheckedSeparator)
    else return { path: file.path, subject: `the field ${key} of the platform`, ours: [ours], theirs: [theirs] }
  }
  return { line: printWithFields('platform', fields) }
}

/** Replaces the lines of the two sides, if the text has both. */
function withOnePlatform(text: string, line: string | undefined): string {
  const rows = rowsOf(text)
  const [first, second] = rows.filter(isPlatformLine)
  if (line === undefined || second === undefined) return text
  return rows.flatMap((row) => (row === second ? [] : row === first ? row.replace(/^.*/, () => line) : row)).join('')
}

/** A `workload` line goes with the last row that names it, and the other side can have added such a row. */
function withNamedWorkloads(merged: StoredFile, { path, ours, theirs }: UnmergedFile): StoredFile {
  const { connections, context } = parseAccessOutline(merged.access ?? '', path)
  const lacking = new Set(
    connections
      .flatMap(({ rest, place }) => workloadEndsOf(parseRow('deny', rest, place).row))
      .map(({ namespace, name }) => `${namespace}/${name}`)
      .filter((name) => !context.workloads.has(name))
      .map((name) => `workload ${name}`),
  )
  const restored = [...new Set([ours, theirs].flatMap(linesIn))].filter((line) => lacking.has(keyOfHead(line)))
  return restored.length === 0 ? merged : withAddedLines(merged, restored)
}
