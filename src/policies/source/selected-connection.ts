/** Finds a connection in the lines by what they select, and takes it out of their text. */

import type { AccessEnd, AccessPort } from '#policies/access/access'
import { allPorts } from '#policies/access/access'
import type { LineSide } from '#policies/access/access-line'
import { containsPorts } from '#policies/access/beyond'
import { hasDnsBesideSet } from '#policies/access/dns-queries'
import type { StoredRow } from '#policies/store/access-file'
import type { StoredFile } from '#policies/store/decision-store'
import { parseAccessOf } from '#policies/store/decision-store'
import type { EndWord } from '#policies/store/lines/end-word'
import type { LineContext } from '#policies/store/lines/resolve-word'
import { resolveWord } from '#policies/store/lines/resolve-word'
import type { Row } from '#policies/store/lines/row'
import { printRowPorts } from '#policies/store/lines/row'
import { contextOfStore } from '#policies/store/relate-ends'
import { storeOf } from '#policies/store/workspace'
import { hasOwnEnds } from './former-workload'
import type { Match, PodsInput } from './match-pods'
import { findWorkloadLines, matchInside, matchOfAll, matchOfAny, numbersOfPort } from './match-pods'
import type { SplitWords } from './split-words'
import { splitWords } from './split-words'
import type { EditedRows } from './workload-rows'
import { withReplacedRows } from './workload-rows'

/** A connection in any form that a line can have. */
export type RowSet = Pick<Row, 'clients' | 'servers' | 'ports'>

/** Returns the file without that connection in the lines that `isEditable` names. */
export function withoutConnection(
  input: PodsInput,
  file: StoredFile,
  typed: RowSet,
  isEditable: (row: Row) => boolean,
): EditedRows {
  const { rows, context: own } = parseAccessOf(file)
  const context = contextOfStore(storeOf(input.workspace), own.platform)
  const results = rows
    .filter(({ row }) => isEditable(row) && hasOwnEnds(row))
    .map((stored) => ({ stored, ...subtractConnection(input, context, stored.row, typed) }))
  const replaced = new Map<StoredRow, readonly Row[]>(
    results.flatMap(({ stored, rest }) => (rest === undefined ? [] : [[stored, rest] as const])),
  )
  return { file: withReplacedRows(file, replaced), staying: results.flatMap(({ staying }) => staying) }
}

export function endsOfWord(
  input: PodsInput,
  context: LineContext,
  word: EndWord,
  side: LineSide,
): readonly AccessEnd[] {
  return word.pattern?.kind === 'workload'
    ? findWorkloadLines(input, word.pattern).flatMap(({ selectors }) => selectors)
    : resolveWord(context, word, side, 'deny').flatMap(({ ends }) => ends)
}

/** `rest` is undefined if the row does not change. */
function subtractConnection(
  input: PodsInput,
  context: LineContext,
  row: Row,
  typed: RowSet,
): { readonly rest: readonly Row[] | undefined; readonly staying: readonly Row[] } {
  const split = (side: LineSide, words: readonly EndWord[], wanted: readonly EndWord[]): SplitWords => {
    const targets = wanted.flatMap((word) => endsOfWord(input, context, word, side))
    const matchEnd = (end: AccessEnd): Match => matchOfAny(targets.map((target) => matchInside(input, end, target)))
    return splitWords(words, targets, (word) => {
      const ends = resolveWord(context, word, side, row.verb).flatMap((resolved) => resolved.ends)
      return ends.length === 0 ? 'no' : matchOfAll(ends.map(matchEnd))
    })
  }
  const clients = split('client', row.clients, typed.clients)
  if (clients.inside.length + clients.doubtful.length === 0) return { rest: undefined, staying: [] }
  const servers = split('server', row.servers, typed.servers)
  const ports = row.ports?.list ?? [allPorts]
  const removed = typed.servers
    .flatMap((word) => endsOfWord(input, context, word, 'server'))
    .map((server) => ({ server, ports: typed.ports?.list ?? [allPorts] }))
  const portsAt = (word: EndWord, ...wanted: readonly Match[]): readonly AccessPort[] => {
    const ends = endsOfWord(input, context, word, 'server')
    const hasDns = (port: AccessPort): boolean =>
      ends.some((server) =>
        removed.some((set) => hasDnsBesideSet({ server, ports: [port] }, set, context.platform.dns)),
      )
    return ports.filter((port) => wanted.includes(hasDns(port) ? 'no' : matchPort(input, port, typed, ends)))
  }
  const part = (from: readonly EndWord[], to: readonly EndWord[], list: readonly AccessPort[]): readonly Row[] => {
    const own = list.length === ports.length ? row.ports : { text: printRowPorts(list), list, pattern: undefined }
    return [from, to, list].some(({ length }) => length === 0)
      ? []
      : [{ ...row, clients: from, servers: to, ports: own }]
  }
  const staying = [
    ...servers.inside.flatMap((server) => part(clients.inside, [server], portsAt(server, 'maybe'))),
    ...servers.doubtful.flatMap((server) => part(clients.inside, [server], portsAt(server, 'yes', 'maybe'))),
    ...[...servers.inside, ...servers.doubtful].flatMap((server) =>
      part(clients.doubtful, [server], portsAt(server, 'yes', 'maybe')),
    ),
  ]
  if (clients.inside.length === 0 || servers.inside.every((server) => portsAt(server, 'yes').length === 0))
    return { rest: undefined, staying }
  const rest = [
    ...part(clients.outside, row.servers, ports),
    ...part(clients.inside, servers.outside, ports),
    ...servers.inside.flatMap((server) => part(clients.inside, [server], portsAt(server, 'maybe', 'no'))),
  ]
  return { rest, staying }
}

/** One end of a connection can have the name of a port, and the other its number. */
function matchPort(input: PodsInput, port: AccessPort, typed: RowSet, servers: readonly AccessEnd[]): Match {
  const wanted = typed.ports?.list ?? [allPorts]
  if (containsPorts(wanted, [port])) return 'yes'
  const protocol = port.kind === 'all' ? undefined : port.protocol
  const comparable = wanted.filter((one) => one.kind !== 'all' && one.protocol === protocol)
  if (comparable.length === 0) return 'no'
  const matches = servers.flatMap((server): readonly Match[] => {
    const numbers = numbersOfPort(input, port, server)
    const ofWanted = comparable.map((one) => numbersOfPort(input, one, server))
    if (numbers === undefined || ofWanted.includes(undefined)) return ['maybe']
    const known = ofWanted.flatMap((own) => own ?? [])
    return numbers.map((number) => (containsPorts(known, [number]) ? 'yes' : 'no'))
  })
  if (matches.every((match) => match === 'no')) return 'no'
  return matches.every((match) => match === 'yes') ? 'yes' : 'maybe'
}
