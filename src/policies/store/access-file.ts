/** Parses `portolan-access.txt`, which says who may call whom. The order and the repetition of its lines have no meaning. */

import { didYouMean } from '#base/closest-name'
import { groupBy } from '#base/group-by'
import { once } from '#base/memoize'
import { badRequest } from '#diagnosis/context/query-error'
import { directions } from '#policies/access/access'
import type { AccessLine, StoredAccess } from '#policies/access/access-line'
import { accessVerbs } from '#policies/access/access-line'
import type { OlderContent } from '#policies/store/upgrade/older-content'
import { isOlderRow, linesOfOlderContent, splitOlderContent } from '#policies/store/upgrade/older-content'
import type { StatedGroup } from './decisions'
import { decisionsFile } from './decisions'
import { parseGroupLine, rowsOf } from './decisions-text'
import type { Annotated, Statement } from './line-fields'
import { choiceOf, parseFormat, parsingOnce, rejectUnreadableLine, splitAtFields, splitVerb } from './line-fields'
import type { ClusterDefaultLines } from './lines/cluster-default-lines'
import { isDefaultLine, parseDefaultLine, parseExemption } from './lines/cluster-default-lines'
import { linesOfRow } from './lines/expand-row'
import { linesOfStated, statedPatternsOf } from './lines/expand-stated'
import type { NamespaceLine } from './lines/namespace-line'
import { deniesByDefault, dnsLinesOf, parseNamespaceLine } from './lines/namespace-line'
import { parsePlatformLine, unknownPlatform } from './lines/platform-line'
import type { LineContext } from './lines/resolve-word'
import type { Row } from './lines/row'
import { isPlainRow, isStatedRow, parseRow, printRow, rowOfPattern } from './lines/row'
import { indexWorkloads, parseWorkloadLine } from './lines/workload-line'
import type { StatedPattern } from './pattern-decisions'

export const accessFormat = 3

/** What a file says before its connections are expanded, which takes most of the time. */
export type AccessOutline = Omit<StoredAccess, 'lines'> & {
  /** Undefined for an empty file. */
  readonly format: number | undefined
  /** `namespaces` has only those whose lines are of the present format. */
  readonly context: LineContext
  readonly older: OlderContent
  readonly hasPlatform: boolean
  /** The `allow`, `wait` and `deny` lines. */
  readonly connections: readonly Statement[]
  readonly groups: readonly StatedGroup[]
  readonly clusterDefault: ClusterDefaultLines
  /** The comments of the other lines, by `keyOfHead`. */
  readonly notes: ReadonlyMap<string, Annotated>
  /** The comments that are not directly above a line. */
  readonly comments: readonly string[]
}

export type AccessFile = Omit<AccessOutline, 'connections'> &
  StoredAccess & {
    readonly rows: readonly StoredRow[]
    readonly patterns: readonly StatedPattern[]
    /** The lines that can affect others, such as denials, waits and answers. `lines` also expands the plain rows. */
    readonly decisiveLines: readonly AccessLine[]
  }

export type StoredRow = Annotated & {
  readonly row: Row
  readonly place: string
  /** The evidence, if the comment of no rule has it. */
  readonly seen: string | undefined
  readonly patterns: readonly StatedPattern[]
  readonly lines: readonly AccessLine[]
}

export const accessHeader = '# Who may call whom. After an edit, run: portolan policy compile'

const verbs = [...accessVerbs, 'format', 'platform', 'namespace', 'exempt', 'group', 'workload']

/** Parses the file, and throws for a line that it cannot read. `path` names the file in errors. */
export function parseAccessFile(text: string, path: string): AccessFile {
  return expandOutline(parseAccessOutline(text, path))
}

export function parseAccessOutline(text: string, path: string): AccessOutline {
  const { statements: all, comments } = splitStatements(text, path)
  const stated = all.flatMap(({ verb, rest, place }) =>
    verb === 'format' ? parseFormat(rest, accessFormat, place) : [],
  )
  const versions = stated.length > 0 || all.length === 0 ? stated : [formatOfTypedFile(all, path)]
  const { present: statements, older } = splitOlderContent(
    all,
    versions.includes(accessFormat) ? undefined : Math.min(...versions),
  )
  const byVerb = groupBy(statements, ({ verb }) => verb)
  const unknown = statements.find(({ verb }) => !verbs.includes(verb))
  if (unknown !== undefined) throw unknownVerbError(unknown)
  const format = versions.length === 0 ? undefined : Math.max(...versions)
  const notes = new Map<string, Annotated>()
  const parseHeads = <Line>(
    own: readonly Statement[],
    parse: (statement: Statement) => { readonly line: Line; readonly remark: string },
  ): readonly Line[] =>
    own.map((statement) => {
      const { line, remark } = parse(statement)
      if (remark !== '' || statement.comments.length > 0) notes.set(keyOfHead(statement.text), { ...statement, remark })
      return line
    })
  const [platform] = parseHeads(byVerb.get('platform') ?? [], ({ rest, place }) =>
    parsePlatform(rest.replace(/^\|/, ''), place),
  )
  const ofNamespaces = groupBy(byVerb.get('namespace') ?? [], isDefaultLine)
  const defaults = parseHeads(ofNamespaces.get(true) ?? [], ({ rest, place }) => parseDefaultLine(rest, place))
  const exemptions = parseHeads(byVerb.get('exempt') ?? [], ({ rest, place }) => parseExemption(rest, place))
  const context: LineContext = {
    platform: platform ?? unknownPlatform,
    namespaces: joinNamespaces(
      parseHeads(ofNamespaces.get(false) ?? [], ({ rest, place }) => parseNamespaceLine(rest, place)),
    ),
    workloads: indexWorkloads(
      parseHeads(byVerb.get('workload') ?? [], ({ rest, place }) => parseWorkload(rest, place)),
    ),
  }
  const groups = parseHeads(byVerb.get('group') ?? [], ({ rest, place }) => parseGroupLine(rest, place))
  for (const statement of byVerb.get('format') ?? []) comments.push(...statement.comments)
  return {
    format,
    namespaces: [...new Set([...context.namespaces.keys(), ...older.formats.keys()])],
    older,
    context,
    hasPlatform: platform !== undefined,
    connections: statements.filter(({ verb }) => accessVerbs.some((one) => one === verb)),
    groups,
    clusterDefault: { line: defaults.findLast(({ api }) => api !== undefined) ?? defaults[0], exemptions },
    notes,
    comments,
  }
}

/** Each version of a file then has the same platform, for which its rules are compiled only once. */
const parsePlatform = parsingOnce(parsePlatformLine)

/** The files of all its peers repeat the line of a workload. */
const parseWorkload = parsingOnce(parseWorkloadLine)

/** Throws for a connection that it cannot read. `parsed` are its first rows, if the caller has them for the same context. */
export function expandOutline(
  { connections, ...outline }: AccessOutline,
  parsed: readonly StoredRow[] = [],
): AccessFile {
  const { context, older } = outline
  const limit = limitCombinations()
  for (const { row, place } of parsed) limit(combinationsOf(row), place)
  const further = connections.slice(parsed.length)
  const rows = [...parsed, ...further.map((statement) => parseStoredRow(context, statement, limit))]
  for (const { line } of older.rows)
    limit(line.clients.length * line.servers.length * line.ports.length, line.place ?? '')
  const linesWith = (some: readonly StoredRow[]): readonly AccessLine[] => [
    ...[...context.namespaces.values()].flatMap((line) => dnsLinesOf(line, context.platform)),
    ...some.flatMap((row) => row.lines),
    ...linesOfOlderContent(older, new Set(context.namespaces.keys())),
  ]
  const allLines = once(() => linesWith(rows))
  return {
    ...outline,
    rows,
    patterns: rows.flatMap(({ patterns }) => patterns),
    decisiveLines: linesWith(rows.filter(({ row }) => !isPlainRow(row))),
    get lines() {
      return allLines()
    },
  }
}

/** True for a wait, and for an `allow` line that is not a stated pattern. Only the file of a namespace or an included file gives it rules. */
export function needsNamespaceLine({ row, patterns }: StoredRow): boolean {
  return row.verb !== 'deny' && patterns.length === 0
}

/** A person who starts a file need not type its format. Every release has written one, so other files have lost it. */
function formatOfTypedFile(statements: readonly Statement[], path: string): number {
  if (statements.some(isOlderRow))
    throw badRequest(`${path} lacks its format line; restore the file from version control`)
  if (!statements.some(({ verb }) => verb === 'namespace'))
    throw badRequest(
      `${path} closes no namespace; add a line such as "namespace shop". If clusters share its lines, or they are for the namespaces below it, add the line "format ${accessFormat}"`,
    )
  return accessFormat
}

function splitStatements(
  text: string,
  path: string,
): { readonly statements: readonly Statement[]; readonly comments: string[] } {
  if (text.includes('\0')) throw badRequest(`${path} is not UTF-8 text; save it as UTF-8`)
  const statements: Statement[] = []
  const [comments, above]: [string[], string[]] = [[], []]
  for (const [index, row] of [...text.split(/\r\n?|\n/), ''].map((one) => one.trim()).entries()) {
    const place = `${path}:${index + 1}`
    rejectUnreadableLine(row, place)
    if (row === '') comments.push(...above.splice(0))
    else if (!row.startsWith('#')) statements.push({ ...splitVerb(row), text: row, place, comments: above.splice(0) })
    else if (!isHeader(row)) above.push(row)
  }
  return { statements, comments }
}

function isHeader(row: string): boolean {
  return (
    row === accessHeader ||
    /^# (?:The access that was decided in portolan|After a merge conflict, keep the lines)/.test(row)
  )
}

function unknownVerbError({ verb, place }: Statement): Error {
  if (['never', 'except', 'accept'].includes(verb))
    return badRequest(`${place}: a line with "${verb}" writes no rule, so it belongs in ${decisionsFile}`)
  const hint =
    didYouMean(verb, verbs) ?? (verb === 'block' ? '; did you mean deny?' : ', as in "allow shop/web -> shop/api:8080"')
  return badRequest(`${place}: expected allow, deny or wait at the start of the line${hint}`)
}

/** Returns the first two words of a line, which say what it is about. */
export function keyOfHead(text: string): string {
  return splitAtFields(text)[0].split(/\s+/, 2).join(' ')
}

/** A merge can keep a namespace's line from before and after its default deny. */
function joinNamespaces(lines: readonly NamespaceLine[]): ReadonlyMap<string, NamespaceLine> {
  const closedCount = (line: NamespaceLine): number => directions.filter((one) => deniesByDefault(line, one)).length
  return new Map(lines.toSorted((a, b) => closedCount(a) - closedCount(b)).map((line) => [line.name, line]))
}

function parseStoredRow(context: LineContext, statement: Statement, limit: Limit): StoredRow {
  const { rest, place, comments } = statement
  const verb = accessVerbs.find((one) => one === statement.verb) ?? 'allow'
  const { row, remark: whole } = parseRow(verb, rest, place)
  limit(combinationsOf(row), place)
  const [remark = '', seen] = whole.split(/\s*# seen: (.*)/s)
  const text = statement.text.slice(0, statement.text.length - whole.length).trim()
  const expand = once(() => {
    const { patterns, lines } = expandRow(context, row, place)
    return { patterns, lines: seen === undefined ? lines : lines.map((line) => ({ ...line, seen })) }
  })
  return {
    text,
    remark,
    comments,
    row,
    place,
    seen,
    // Most rows are plain, and a command about one connection expands only those of its ends.
    patterns: isPlainRow(row) ? [] : expand().patterns,
    get lines() {
      return expand().lines
    },
  }
}

export function expandRow(context: LineContext, row: Row, place: string): Pick<StoredRow, 'patterns' | 'lines'> {
  if (!isStatedRow(row)) return { patterns: [], lines: linesOfRow(context, row, place) }
  choiceOf(row.fields, 'only', [...directions, 'both', 'none'], place)
  const patterns = statedPatternsOf(row, place)
  return { patterns, lines: patterns.flatMap((stated) => linesOfStated(context, stated, row.fields)) }
}

function combinationsOf({ clients, servers, ports }: Row): number {
  return clients.length * servers.length * (ports?.list.length ?? 1)
}

type Limit = (combinations: number, place: string) => void

/** A line stands for each of its clients with each of its servers and ports, so a short file could exhaust the memory. */
function limitCombinations(): Limit {
  const maxCombinations = 100_000
  let sum = 0
  return (combinations, place) => {
    sum += combinations
    if (sum > maxCombinations)
      throw badRequest(
        `${place}: with this line, the file has more than ${maxCombinations} combinations of a client, a server and a port; name pods by a label in place of a long list, or give each namespace a directory`,
      )
  }
}

/** Returns the text without the stated patterns and the groups that have these ids. */
export function removeStatedLines(text: string, { rows, groups }: AccessFile, ids: readonly string[]): string {
  const numberOf = (place: string): number => Number(place.slice(place.lastIndexOf(':') + 1))
  const replaced = new Map<number, readonly string[]>(
    groups.filter(({ id }) => ids.includes(id)).map(({ place }) => [numberOf(place), []]),
  )
  for (const { patterns, place, row } of rows) {
    const kept = patterns.filter(({ id }) => !ids.includes(id))
    if (kept.length < patterns.length)
      replaced.set(
        numberOf(place),
        kept.map(({ pattern }) => printRow(rowOfPattern('allow', pattern, row.fields))),
      )
  }
  if (replaced.size === 0) return text
  const newline = text.includes('\r\n') ? '\r\n' : '\n'
  return rowsOf(text)
    .flatMap((row, at) => replaced.get(at + 1)?.map((line) => line + newline) ?? row)
    .join('')
}
