/**
 * The text of the decisions file, and of its copy in a cluster. A line is `VERB ID [TIME] SUBJECT [| KEY=VALUE ...] [# REMARK]`,
 * or `never|except PATTERN [| KEY=VALUE ...] [# REMARK]`. The order of the lines has no meaning.
 * The copy also has denials, waits, allowed patterns and groups. So do the files of earlier releases, and one whose lines cannot hold them.
 */

import { didYouMean } from '#base/closest-name'
import { getOrAdd } from '#base/get-or-add'
import { addToGroup } from '#base/group-by'
import { escapeControlCharacters } from '#base/text'
import { badRequest } from '#diagnosis/context/query-error'
import { parseInstant, printDay, printInstant } from '#flows/instant'
import type { Direction } from '#network/policy/rules/policy-rule'
import { looksLikePattern, parseLabeledPods, parsePattern } from '#policies/patterns/parse-pattern'
import { printPattern } from '#policies/patterns/pattern'
import { hasArrow, withoutQuotes, withPlainArrows } from '#policies/patterns/typed-text'
import { type LabeledPods, printGroup } from '#policies/record/pod-groups'
import type { Decision, StatedGroup, StoredDecision, Wait } from './decisions'
import { decisionsFile, titleOfDecision } from './decisions'
import { idOfGroup } from './item-id'
import {
  parseFieldsOf,
  parseFormat,
  printQuotedField,
  printWithFields,
  readFields,
  rejectUnreadableLine,
  splitAtFields,
  splitVerb,
} from './line-fields'
import { isOlderDecline, parseSubject } from './parse-subject'
import type { PatternDecision, StatedPattern } from './pattern-decisions'
import { statePattern } from './pattern-decisions'

export type DecisionsFile = {
  readonly decisions: readonly StoredDecision[]
  /** By namespace. One without an entry closes both directions. */
  readonly directions: ReadonlyMap<string, readonly Direction[]>
  /** The ids of the `ask` lines. */
  readonly asked: readonly string[]
  readonly removals: readonly Removal[]
  readonly patterns: readonly StatedPattern[]
  readonly waits: readonly Wait[]
  readonly groups: readonly StatedGroup[]
}

/** An `ask` line for a connection that a person has removed. */
export type Removal = { readonly id: string; readonly title: string; readonly place: string }

const decisionsHeader = '# Guarantees, exceptions, accepted risks and declined offers. They write no rule.'
export const decisionsFormat = 3
const verbs = ['allow', 'deny', 'never', 'except', 'accept', 'decline', 'retire', 'ask', 'wait', 'group', 'direction']
const undeclared = ' (not declared)'

/** Parses a decisions file, and throws for a line with a mistake. `path` names the file in errors. */
export function parseDecisions(text: string, path: string): DecisionsFile {
  if (text.includes('\0')) throw badRequest(`${path} is not UTF-8 text; save it as UTF-8`)
  const decisions: StoredDecision[] = []
  const directions = new Map<string, Direction[]>()
  const asked: string[] = []
  const removals: Removal[] = []
  const patterns: StatedPattern[] = []
  const waits: Wait[] = []
  const groups: StatedGroup[] = []
  const earlier = new Map<string, { readonly verb: string; readonly line: number }>()
  for (const [index, row] of text.split(/\r\n?|\n/).entries()) {
    const { verb, rest } = splitDecisionVerb(row)
    const [id = ''] = rest.toLowerCase().split(/\s/, 1)
    const place = `${path}:${index + 1}`
    rejectUnreadableLine(row, place)
    if (verb === '' || verb.startsWith('#')) continue
    if (verb === 'format') {
      parseFormat(rest, decisionsFormat, place)
      continue
    }
    if (verb === 'direction') {
      addToGroup(directions, id, parseDirection(rest, place))
      continue
    }
    if (verb === 'ask' && isId(id)) {
      if (isRemoval(row)) removals.push({ id, title: withPlainArrows(splitAtFields(rest.slice(id.length))[0]), place })
      else asked.push(id)
      continue
    }
    if (verb === 'wait') {
      waits.push(parseWait(rest, place))
      continue
    }
    if (verb === 'group') {
      groups.push(parseGroupLine(rest, place).line)
      continue
    }
    const stated = parsePatternLine(row, place)
    if (stated !== undefined) {
      patterns.push(stated)
      continue
    }
    const decision = parseLine(verb, rest, place)
    decisions.push(verb === 'decline' || isOlderDecline(decision) ? { ...decision, isDecline: true } : decision)
    if (verb === 'retire') continue
    const first = getOrAdd(earlier, id, () => ({ verb, line: index + 1 }))
    if ((first.verb === 'accept') !== (verb === 'accept'))
      throw badRequest(
        `${place}: "${verb} ${id}" conflicts with "${first.verb} ${id}" in line ${first.line}; delete one of them`,
      )
  }
  return { decisions, directions, asked, removals, patterns, waits, groups }
}

/** A guarantee is printed with `never`. The copy in a cluster and the files of earlier releases have `deny`. */
function splitDecisionVerb(row: string): ReturnType<typeof splitVerb> {
  const { verb, rest } = splitVerb(row)
  return { verb: verb === 'never' ? 'deny' : verb, rest }
}

function parseWait(text: string, place: string): Wait {
  const fieldsAt = startOfFields(text)
  const [id = '', ...words] = text.slice(0, Math.max(fieldsAt, 0)).trim().split(/\s+/)
  const values = readFields(text.slice(fieldsAt + 1), ['since', 'reason'])
  const since = parseInstant(`${values?.get('since')}T00:00:00Z`)
  const connection = withPlainArrows(words.join(' '))
  if (!isId(id) || since === undefined || !hasArrow(connection))
    throw badRequest(`${place}: expected "wait ID CONNECTION | since=DATE", with a date such as 2026-12-01`)
  return {
    id: id.toLowerCase(),
    subject: parseSubject('deny', connection, place),
    since,
    reason: values?.get('reason'),
    place,
  }
}

/** `text` follows the verb. */
export function parseGroupLine(text: string, place: string): { readonly line: StatedGroup; readonly remark: string } {
  const [pods, rest] = splitAtFields(text)
  const set = parseLabeledPods(withoutQuotes(pods), `${place}: group`)
  if (readFields(rest, ['reason']) === undefined) throw badRequest(`${place}: expected reason="TEXT" after the bar`)
  const { values, remark } = parseFieldsOf(rest, ['reason'], place)
  return { line: { ...set, id: idOfGroup(set), reason: values.get('reason'), place }, remark }
}

function parseDirection(text: string, place: string): Direction {
  const [, direction] = /^\S+\s+(\w+)\s*(?:#|$)/.exec(text.toLowerCase()) ?? []
  if (direction === 'ingress' || direction === 'egress') return direction
  throw badRequest(`${place}: expected "direction NAMESPACE ingress" or "direction NAMESPACE egress"`)
}

/** Parses a line that states a pattern. Returns undefined for a line of another kind. */
function parsePatternLine(row: string, place: string): StatedPattern | undefined {
  const { verb, rest } = splitDecisionVerb(row)
  const [first = '', second = ''] = rest.split(/\s+/)
  if (verb !== 'allow' && verb !== 'deny' && verb !== 'except') return undefined
  if (isId(first) || !(looksLikePattern(first) || hasArrow(second))) return undefined
  const end = rest.search(/\||\s#|$/)
  const text = withoutQuotes(rest.slice(0, end).trim())
  if (!hasArrow(text)) throw badRequest(`${place}: the pattern has no arrow; write ${verb} CLIENT -> SERVER`)
  const pattern = parsePattern(text, `${place}: ${verb}`)
  if (verb === 'allow' && pattern.ports === undefined)
    throw badRequest(`${place}: an allowed pattern needs its ports; add :PORT to the server, or :* for all`)
  const fields = rest[end] === '|' ? rest.slice(end + 1) : ''
  if (verb === 'except') return statePattern({ verb, pattern, ...parseExceptFields(fields, place) }, [place])
  const values = readFields(fields, ['replaces', 'reason'])
  if (values === undefined) throw badRequest(`${place}: expected reason="TEXT" or replaces=ID,ID after the bar`)
  return statePattern(
    {
      verb,
      pattern,
      reason: values.get('reason'),
      replaces: values.get('replaces')?.split(','),
      isException: verb === 'allow',
    },
    [place],
  )
}

function parseExceptFields(text: string, place: string): Pick<PatternDecision, 'guarantee' | 'reason'> {
  const values = readFields(text, ['from', 'reason'])
  const from = values?.get('from')
  if (from === undefined)
    throw badRequest(`${place}: an exception names its guarantee; write except PATTERN | from="GUARANTEE"`)
  return { guarantee: parsePattern(from, `${place}: from`), reason: values?.get('reason') }
}

function isId(text: string): boolean {
  return /^[0-9a-f]{8}$/i.test(text)
}

function parseLine(verb: string, rest: string, place: string): StoredDecision {
  const fieldsAt = startOfFields(rest)
  const head = (fieldsAt < 0 ? rest : rest.slice(0, fieldsAt)).replace(/\s#.*/, '')
  const [id = '', ...words] = head.trim().split(/\s+/)
  const time = verb === 'retire' ? parseInstant(words.shift() ?? '') : 0
  if (
    (verb !== 'deny' && verb !== 'decline' && verb !== 'accept' && verb !== 'retire') ||
    !isId(id) ||
    time === undefined
  )
    throw badRequest(
      `${place}: expected "never PATTERN", "except PATTERN", "accept ID", "decline ID", "retire ID TIME" or "ask ID"${didYouMean(verb, verbs) ?? ''}`,
    )
  const text = withPlainArrows(withoutQuotes(words.join(' ')))
  if (/\s(?:from|until)=\d{4}-\d\d-\d\dT|\sdigest=[0-9a-f]{12}$/.test(text))
    throw badRequest(`${place}: expected a bar (|) before the fields`)
  const fields = fieldsAt < 0 ? {} : parseFields(rest.slice(fieldsAt + 1), place)
  return {
    verb: verb === 'decline' ? 'deny' : verb,
    id: id.toLowerCase(),
    place,
    subject: parseSubject(verb, text, place),
    ...(verb === 'retire' && { time, isUndeclared: text.includes(undeclared) }),
    isForInternetOnly: fields.digest === undefined && /^the internet →|→ the internet\b/.test(text),
    ...fields,
  }
}

/** Returns the index of the bar, or -1. In a remark, only a known key starts the fields. */
function startOfFields(text: string): number {
  const at = text.replace(/\s#.*/, '').search(/\|\s*\w+\s*=/)
  return at >= 0 ? at : text.search(/\|\s+(?:from|until|digest|date|reason)=/)
}

function parseFields(text: string, place: string): Pick<Decision, 'period' | 'digest' | 'date' | 'reason'> {
  const values = readFields(text, ['from', 'until', 'digest', 'date', 'reason'])
  if (values === undefined && /\bsince\s*=/.test(text))
    throw badRequest(
      `${place}: only a wait line has since=DATE; delete that field, or restore the line and pass its id to --allow or --deny`,
    )
  if (values === undefined)
    throw badRequest(`${place}: expected from=TIME, until=TIME, digest=HEX, date=DATE or reason="TEXT" after the bar`)
  const [from, until] = ['from', 'until'].map((key) => parseInstant(values.get(key) ?? ''))
  const period = from === undefined || until === undefined ? undefined : { from, until }
  if (period === undefined && (values.has('from') || values.has('until')))
    throw badRequest(`${place}: a period needs from=TIME and until=TIME, such as 2026-12-01T06:00:00Z`)
  const date = values.get('date')
  if (date !== undefined && parseInstant(`${date}T00:00:00Z`) === undefined)
    throw badRequest(`${place}: expected a date such as 2026-12-01`)
  return { period, digest: values.get('digest'), ...(date !== undefined && { date }), reason: values.get('reason') }
}

export function printDecision(decision: Decision): string {
  const { verb, id, subject, time, isUndeclared, period, digest, date, reason } = decision
  const title = printSubject(subject) + (isUndeclared ? undeclared : '')
  const fields = [
    period && `from=${printInstant(period.from)} until=${printInstant(period.until)}`,
    digest && `digest=${digest}`,
    date && `date=${date}`,
    reason && printQuotedField('reason', reason),
  ].filter(Boolean)
  const words = [decision.isDecline ? 'decline' : verb, id, ...(time === undefined ? [] : [printInstant(time)]), title]
  return escapeControlCharacters([...words, ...(fields.length === 0 ? [] : ['|', ...fields])].join(' '))
}

export function printSubject(subject: Decision['subject']): string {
  const addresses = typeof subject === 'string' ? [] : subject.addresses
  const title = titleOfDecision({ subject }).replaceAll(/(?<=\s)[|#]/g, '?')
  return addresses.length === 0 ? title : `${title} (at ${addresses.join(' ')})`
}

export function printPatternDecision({ verb, pattern, guarantee, reason, replaces = [] }: PatternDecision): string {
  const fields = [
    guarantee && `from="${printPattern(guarantee)}"`,
    reason && printQuotedField('reason', reason),
    replaces.length > 0 && `replaces=${replaces.join()}`,
  ].filter(Boolean)
  return escapeControlCharacters(
    [verb, printPattern(pattern), ...(fields.length === 0 ? [] : ['|', ...fields])].join(' '),
  )
}

/** The same for the decisions file, in which `deny` would look like the line that blocks a connection. */
export function printPatternLine(decision: PatternDecision): string {
  return printPatternDecision(decision).replace(/^deny /, 'never ')
}

export function printGroupLine(set: LabeledPods, reason: string | undefined): string {
  return escapeControlCharacters(`group ${printGroup(set)}${reason ? ` | ${printQuotedField('reason', reason)}` : ''}`)
}

export function printWait({ id, subject, since, reason }: Omit<Wait, 'place'>): string {
  const fields = [`since=${printDay(since)}`, ...(reason ? [printQuotedField('reason', reason)] : [])]
  return escapeControlCharacters(['wait', id, printSubject(subject), '|', ...fields].join(' '))
}

/** Removes the `wait` lines of these connections, which are written as `titleOfDecision` prints them. */
export function removeWaitLines(text: string, connections: readonly string[]): string {
  const isAnswered = ({ verb, rest }: ReturnType<typeof splitVerb>): boolean =>
    verb === 'wait' && connections.includes(titleOfDecision(parseWait(rest, decisionsFile)))
  return rowsOf(text)
    .filter((row) => !isAnswered(splitVerb(row)))
    .join('')
}

export function printQuestion(id: string, connection: string): string {
  return escapeControlCharacters(`ask ${id} ${connection}`)
}

export function printRemoval({ id, title }: Omit<Removal, 'place'>, date: string, reason: string | undefined): string {
  return printWithFields(`ask ${id} ${title}`, { removed: date, reason })
}

function isRemoval(row: string): boolean {
  return /\|\s*removed\s*=/.test(row)
}

export function removeRemovalLines(text: string, removals: readonly Removal[]): string {
  const numbers = new Set(removals.map(({ place }) => Number(place.slice(place.lastIndexOf(':') + 1))))
  const kept: string[] = []
  for (const [at, row] of rowsOf(text).entries()) {
    if (numbers.has(at + 1)) takeComments(kept)
    else kept.push(row)
  }
  return kept.join('')
}

/** Removes the comments at the end of these rows, and returns them. They belong to the next row. */
export function takeComments(rows: string[]): readonly string[] {
  const isComment = (row: string): boolean => row.trimStart().startsWith('#') && !isDecisionsHeader(row.trim())
  return rows.splice(rows.findLastIndex((row) => !isComment(row)) + 1).map((row) => row.trim())
}

/** Returns the text with the header and the `format` line of this release. */
export function inPresentFormat(text: string): string {
  const rows = (text === '' ? [] : rowsOf(text))
    .map((row) => row.replace(/\r?\n?$/, ''))
    .filter((row) => splitVerb(row).verb !== 'format' && !isDecisionsHeader(row.trim()))
  return [decisionsHeader, `format ${decisionsFormat}`, ...rows, ''].join(text.includes('\r\n') ? '\r\n' : '\n')
}

export function removeQuestionLines(text: string, ids: readonly string[]): string {
  return rowsOf(text)
    .filter((row) => !(splitVerb(row).verb === 'ask' && !isRemoval(row) && ids.includes(idOf(row))))
    .join('')
}

/** Puts each line before the first one with a greater id, so that two branches rarely change the same place. */
export function addDecisionLines(text: string | undefined, lines: readonly string[]): string {
  const old = text || decisionsHeader
  const rows = rowsOf(old).map((row) => row.replace(/\r?\n?$/, ''))
  for (const line of lines) {
    if (rows.includes(line)) continue
    const id = idOf(line)
    let at = rows.findIndex((row) => idOf(row) > id)
    // A comment belongs to the line below it.
    while (at > 1 && rows[at - 1]?.trimStart().startsWith('#')) at--
    const last = rows.at(-1)?.trim() ?? ''
    if (at < 0 && last.startsWith('#') && !isDecisionsHeader(last)) rows.push('')
    rows.splice(at < 0 ? rows.length : at, 0, line)
  }
  const newline = old.includes('\r\n') ? '\r\n' : '\n'
  return rows.join(newline) + newline
}

export function removeDecisionLines(text: string, ids: readonly string[]): string {
  return rowsOf(text)
    .filter((row) => !ids.includes(idOf(row)))
    .join('')
}

export function hasDecisionLine(text: string, id: string): boolean {
  return rowsOf(text).some((row) => idOf(row) === id)
}

/** Splits the text into rows that keep their line endings. */
export function rowsOf(text: string): readonly string[] {
  return text.split(/(?<=\n|\r(?!\n))/)
}

function idOf(row: string): string {
  const { verb, rest } = splitDecisionVerb(row)
  if (verb === 'group') return parseGroupLine(rest, decisionsFile).line.id
  const id = ['deny', 'accept', 'decline', 'retire', 'ask', 'wait'].includes(verb)
    ? /^\w+/.exec(rest)?.[0].toLowerCase()
    : undefined
  return parsePatternLine(row, decisionsFile)?.id ?? id ?? ''
}

/** True for the first line that Portolan writes, also in an earlier format. */
function isDecisionsHeader(row: string): boolean {
  return row === decisionsHeader || row.startsWith(olderDecisionsHeader)
}

export const olderDecisionsHeader = '# The decisions of portolan policy review.'
