/** The grammar of a line with a connection: `allow|wait|deny CLIENTS -> SERVERS[:PORTS] [| KEY=VALUE ...] [# REMARK]`. */

import { cacheRecent } from '#base/cache-recent'
import { undefinedOnError } from '#base/failure'
import { sha256Hex } from '#base/hash'
import { badRequest } from '#diagnosis/context/query-error'
import { parseInstant } from '#flows/instant'
import type { AccessPort } from '#policies/access/access'
import { allPorts } from '#policies/access/access'
import type { LineFacts, LineSide } from '#policies/access/access-line'
import { parseAccessPorts, printAccessPorts } from '#policies/access/access-text'
import { parsePattern, parsePatternPorts } from '#policies/patterns/parse-pattern'
import type { Pattern, PatternEnd, PatternPorts } from '#policies/patterns/pattern'
import { isPods, printPorts } from '#policies/patterns/pattern'
import { hasArrow, isClusterName, withoutQuotes, withPlainArrows, withServiceWord } from '#policies/patterns/typed-text'
import { compareAccessPorts } from '#policies/rules/draft-access'
import { parseFieldsOf, parsingOnce, printWithFields, splitAtFields } from '#policies/store/line-fields'
import type { EndWord } from './end-word'
import { isPodsWord, parseEndWord, wordOfPattern } from './end-word'
import type { WorkloadEnd } from './workload-line'

export type Row = {
  readonly verb: LineFacts['verb']
  readonly clients: readonly EndWord[]
  readonly servers: readonly EndWord[]
  /** Only a denial can be without them. It then has every port. */
  readonly ports: RowPorts | undefined
  readonly fields: ReadonlyMap<string, string>
}

/** All have one protocol. `pattern` is unset if a port has a name, or if the protocol is ICMP. */
export type RowPorts = {
  readonly text: string
  readonly list: readonly AccessPort[]
  readonly pattern: PatternPorts | undefined
}

/** In the order in which they are printed. */
const fieldKeys = [
  ...['by', 'date', 'owner', 'answered', 'only', 'scope', 'for', 'at', 'via', 'lookups', 'reason', 'answer', 'undone'],
  ...['accepted', 'labels', 'set', 'client', 'server', 'client_group', 'server_group', 'member', 'in', 'replaces'],
  ...['calls', 'wait', 'id'],
]

/** `text` follows the verb. It throws for a mistake, and `place` names the line. */
export function parseRow(
  verb: Row['verb'],
  text: string,
  place: string,
): { readonly row: Row; readonly remark: string } {
  const [head, rest] = splitAtFields(text)
  const { values: fields, remark } = parseRowFields(rest, place)
  const [ofClients = '', ofServers, further] = withPlainArrows(withoutQuotes(head)).split(' → ')
  if (ofServers === undefined || further !== undefined)
    throw badRequest(`${place}: expected one arrow, as in "${verb} shop/web -> shop/api:8080"`)
  const [, servers = '', ports] = /^(.*?)(?:\s*:\s*([^:\]]*))?$/s.exec(ofServers) ?? []
  const wordsOf = (own: string, side: LineSide): readonly EndWord[] => {
    if (/:(?![^[]*\])/.test(own)) parsePattern(head, `${place}:`)
    return own
      .split(/\s+or\s+/)
      .map((word) => parseEndWord(side === 'server' && isClusterName(word) ? withServiceWord(word) : word, side, place))
  }
  const row = {
    verb,
    clients: wordsOf(ofClients, 'client'),
    servers: wordsOf(servers, 'server'),
    ports: ports === undefined ? undefined : parsePortsOfRow(ports, fields, place),
    fields,
  }
  rejectMistakes(row, place)
  return { row, remark }
}

/** The lines of one decision in bulk have the same fields, and a cluster has few ports. */
const parseRowFields = parsingOnce((text, place) => parseFieldsOf(text, fieldKeys, place))
const parseNumberedPorts = parsingOnce((text, place) => rowPortsOfPattern(parsePatternPorts(text, `${place}:`)))

/** Some plugins ignore `endPort`, so the list of an imported rule must not become a range. */
function parsePortsOfRow(text: string, fields: Row['fields'], place: string): RowPorts {
  const isWritten = fields.has('by') || fields.has('id') || isConnectionTitle(fields.get('for') ?? '')
  const ports = parseRowPorts(text, isWritten, place)
  const listed = fields.get('by') === 'adopted' && !fields.has('id') ? parseRulePorts(text) : undefined
  return listed !== undefined && listed.length > ports.list.length
    ? { ...ports, text: printRowPorts(listed), list: listed }
    : ports
}

/** A port with a name is more likely a mistake than a choice, unless Portolan has written the line. */
function parseRowPorts(text: string, mayHaveNames: boolean, place: string): RowPorts {
  const ofRule = mayHaveNames && /^[\w,-]*[a-z][\w,-]*(?:\/|$)|\/ICMP/i.test(text) ? parseRulePorts(text) : undefined
  if (ofRule !== undefined) return { text, list: ofRule, pattern: undefined }
  return parseNumberedPorts(text, place)
}

function parseRulePorts(text: string): readonly AccessPort[] | undefined {
  const [list = '', protocol = 'TCP'] = text.split('/')
  return parseAccessPorts(
    list
      .split(',')
      .map((port) => `${port}/${protocol}`)
      .join(),
  )
}

export function rowPortsOfPattern(pattern: PatternPorts): RowPorts {
  const { ranges, protocol } = pattern
  const numbers = ranges === 'any' ? [{ from: 1, to: 65_535 }] : ranges
  const list =
    protocol === undefined ? [allPorts] : numbers.map((range): AccessPort => ({ kind: 'numbers', protocol, ...range }))
  return { text: printPorts(pattern), list, pattern }
}

/** Returns the text for ports of one protocol. */
export function printRowPorts(ports: readonly AccessPort[]): string {
  const [first = allPorts] = ports
  if (first.kind === 'all') return '*'
  const textOf = (port: AccessPort): string => printAccessPorts([port]).replace(/\/.*/, '')
  const list = [...new Set(ports.toSorted(compareAccessPorts).map(textOf))].join()
  return first.protocol === 'TCP' ? list : `${list}/${first.protocol}`
}

function rejectMistakes(row: Row, place: string): void {
  const { verb, clients, servers, ports, fields } = row
  if (ports === undefined && verb !== 'deny')
    throw badRequest(`${place}: the line needs its ports; add :PORT to the server, or :* for all`)
  const date = fields.get('date')
  if (date !== undefined && (!/^\d{4}-\d\d-\d\d$/.test(date) || parseInstant(`${date}T00:00:00Z`) === undefined))
    throw badRequest(`${place}: expected a date such as date=2026-12-01`)
  if (![...clients, ...servers].some(isPodsWord))
    throw badRequest(
      `${place}: policies apply to pods, so one end must name pods, as in "${verb} shop/* -> internet:443"`,
    )
  if (clients.some(({ end }) => end?.kind === 'name'))
    throw badRequest(
      `${place}: policies know an outside client only by its address, so write that in place of its name`,
    )
  const odd = isStatedRow(row) ? [...clients, ...servers].find(({ pattern }) => pattern === undefined) : undefined
  if (odd !== undefined)
    throw badRequest(`${place}: no pattern has ${odd.text}; add "| by=adopted" to keep that form of a rule`)
}

/**
 * True for an `allow` line that a person has stated. No group widens it, and it is never unused.
 * One with an owner was a wait, which a person has answered by changing its verb.
 */
export function isStatedRow({ verb, fields }: Row): boolean {
  return (
    verb === 'allow' &&
    (fields.has('by') ? fields.get('by') === 'inherited' : !fields.has('owner') && !fields.has('wait'))
  )
}

/** True for a line with which a review has allowed a connection, and that says nothing else. No other line depends on it. */
export function isPlainRow({ verb, fields }: Row): boolean {
  const isOfReview = fields.get('by') === 'bulk' || fields.get('by') === 'id'
  return verb === 'allow' && isOfReview && [...fields.keys()].every((key) => ['by', 'date', 'reason'].includes(key))
}

export function printRow(row: Row): string {
  return printWithFields(
    `${row.verb} ${printRowSet(row)}`,
    Object.fromEntries(fieldKeys.map((key) => [key, row.fields.get(key)])),
  )
}

export function printRowSet({ clients, servers, ports }: Pick<Row, 'clients' | 'servers' | 'ports'>): string {
  const print = (words: readonly EndWord[]): string => words.map(({ text }) => text).join(' or ')
  return `${print(clients)} -> ${print(servers)}${ports === undefined ? '' : `:${ports.text}`}`
}

/** Returns the value of the field `id`. Its suffix ties it to the connection of this line, because people copy lines. */
export function printRowId(row: Pick<Row, 'clients' | 'servers' | 'ports'>, id: string): string {
  return `${id}.${sha256Hex(printRowSet(row), 3).toLowerCase()}`
}

/** Returns the id that the line has stored, unless a person has changed its connection since. */
export function storedIdOf(row: Row): string | undefined {
  const text = row.fields.get('id')
  const [id] = /^[\da-f]{8}/.exec(text ?? '') ?? []
  return id !== undefined && text === printRowId(row, id) ? id : undefined
}

export function rowOfPattern(verb: Row['verb'], { client, server, ports }: Pattern, fields: Row['fields']): Row {
  return {
    verb,
    clients: [wordOfPattern(client)],
    servers: [wordOfPattern(server)],
    ports: ports && rowPortsOfPattern(ports),
    fields,
  }
}

/** Returns each client with each server. It leaves out the forms that no pattern has. */
export function patternsOfRow({ clients, servers, ports }: Row): readonly Pattern[] {
  const endsOf = (words: readonly EndWord[]): readonly PatternEnd[] => words.flatMap(({ pattern }) => pattern ?? [])
  if (ports !== undefined && ports.pattern === undefined) return []
  return endsOf(clients).flatMap((client) =>
    endsOf(servers).flatMap((server) =>
      isPods(client) || isPods(server) ? { client, server, ports: ports?.pattern } : [],
    ),
  )
}

/** Returns the fields that have a value. */
export function fieldsOf(values: Readonly<Record<string, string | false | undefined>>): Row['fields'] {
  return new Map(
    Object.entries(values).flatMap(([key, value]) => (typeof value === 'string' ? [[key, value] as const] : [])),
  )
}

export function workloadEndsOf({ clients, servers }: Row): readonly WorkloadEnd[] {
  return [...clients, ...servers].flatMap(({ pattern }) => (pattern?.kind === 'workload' ? pattern : []))
}

/** True for a value of `for` that is a whole connection, and not the name of one end. */
export function isConnectionTitle(text: string): boolean {
  return text.startsWith('=') || hasArrow(text)
}

/** True for `KIND/NAME`, if that can become the name of a file. A flow can have any string as the name of a workload. */
export function isWorkloadField(text: string): boolean {
  return /^\w+\/[^\s/\\\p{Cc}]+$/u.test(text)
}

/** False for a port that no line can have, such as the one that stands for a lookup in the record. */
export function isPrintablePort(port: AccessPort): boolean {
  return isPortText(printRowPorts([port]))
}

const isPortText = cacheRecent(
  10_000,
  (text: string): boolean => undefinedOnError(() => parseRowPorts(text, true, '')) !== undefined,
)

/** The compiler derives these lines from others, and an accepted one describes a handwritten rule. */
export function isDerivedRow({ fields }: Row): boolean {
  return ['pattern', 'inherited', 'accepted'].includes(fields.get('by') ?? '')
}

/** Returns ports of one protocol, as a row has them. */
export function rowPortsOf(list: readonly AccessPort[]): RowPorts {
  return parseRowPorts(printRowPorts(list), true, '')
}
