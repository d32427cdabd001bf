/** What the lines of both text files have in common: the verb, and the `KEY=VALUE` fields after the bar. */

import { cacheRecent } from '#base/cache-recent'
import { didYouMean } from '#base/closest-name'
import { undefinedOnError } from '#base/failure'
import { escapeControlCharacters } from '#base/text'
import { badRequest } from '#diagnosis/context/query-error'

/** No argument of a command is this long. A far longer reason would overflow the stack of a regular expression. */
/** One line, without its remark. `comments` are the lines directly above it. */
export type Annotated = { readonly text: string; readonly remark: string; readonly comments: readonly string[] }

/** A line of a file after its verb was read. */
export type Statement = Omit<Annotated, 'remark'> & {
  readonly verb: string
  readonly rest: string
  readonly place: string
}

export const maxLineLength = 1_000_000

/** Only straight double quotes have escapes. Other quotes end at the next field, so that they can contain an apostrophe. */
const keyAndValue = /^(\w+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|['‘“”„«](.*?)['’”“»"](?=\s+\w+=|\s+#|$)|([^\s"]+))\s*/

/** Parses the `KEY=VALUE` fields of a line. Returns undefined if it has anything but these keys. */
export function readFields(text: string, keys: readonly string[]): ReadonlyMap<string, string> | undefined {
  const { values, rest } = readLeadingFields(text, keys)
  return rest === '' || rest.startsWith('#') ? values : undefined
}

/** The same, but it throws for a mistake. `place` names the line. */
export function parseFieldsOf(
  text: string,
  keys: readonly string[],
  place: string,
): { readonly values: ReadonlyMap<string, string>; readonly remark: string } {
  const { values, rest } = readLeadingFields(text, keys)
  if (rest === '' || rest.startsWith('#')) return { values, remark: rest }
  const [, key] = /^(\w+)\s*=/.exec(rest.toLowerCase()) ?? []
  if (key === undefined || (keys.includes(key) && !values.has(key)))
    throw badRequest(
      `${place}: expected KEY=VALUE after the bar, with quotes around several words, as in reason="weekly dump"`,
    )
  throw badRequest(
    values.has(key)
      ? `${place}: the line has the field ${key} twice; delete one`
      : `${place}: this line cannot have the field ${key}${didYouMean(key, keys) ?? '; delete it, or make it a remark with #'}`,
  )
}

function readLeadingFields(
  text: string,
  keys: readonly string[],
): { readonly values: ReadonlyMap<string, string>; readonly rest: string } {
  const values = new Map<string, string>()
  let rest = text.trim()
  for (;;) {
    const [field, name = '', escaped, quoted, plain] = keyAndValue.exec(rest) ?? []
    const key = name.toLowerCase()
    if (field === undefined || !keys.includes(key) || values.has(key)) return { values, rest }
    values.set(key, plain ?? quoted ?? escaped?.replaceAll(/\\(["\\])/g, '$1') ?? '')
    rest = rest.slice(field.length)
  }
}

/** Splits a line at its bar, or before its remark. */
export function splitAtFields(text: string): readonly [head: string, fields: string] {
  const end = text.search(/\||\s#|$/)
  return [text.slice(0, end).trim(), text.slice(text[end] === '|' ? end + 1 : end)]
}

/** Returns a field that can have only some values. It throws for any other. */
export function choiceOf<Value extends string>(
  values: ReadonlyMap<string, string>,
  key: string,
  choices: readonly Value[],
  place: string,
): Value | undefined {
  const text = values.get(key)
  const value = choices.find((one) => one === text?.toLowerCase())
  if (text === undefined || value !== undefined) return value
  throw badRequest(`${place}: expected ${choices.map((one) => `${key}=${one}`).join(' or ')}`)
}

/** Prints a line with the fields that have a value. A reason always has quotes, so that a person can edit it. */
export function printWithFields(head: string, fields: Readonly<Record<string, string | false | undefined>>): string {
  const printed = Object.entries(fields).flatMap(([key, value]) => {
    if (value === undefined || value === false) return []
    return key !== 'reason' && /^[\w*[][!#-&(-{}~]*$/.test(value) ? `${key}=${value}` : printQuotedField(key, value)
  })
  return escapeControlCharacters(printed.length === 0 ? head : `${head} | ${printed.join(' ')}`)
}

export function printQuotedField(key: string, text: string): string {
  return `${key}="${text.replaceAll(/["\\]/g, '\\$&')}"`
}

/** Returns the first word of a line in lowercase, and the rest. */
export function splitVerb(row: string): { readonly verb: string; readonly rest: string } {
  const [, word = '', rest = ''] = /^([^\s|]*)\s*(.*)/s.exec(row.trim()) ?? []
  return { verb: word.toLowerCase(), rest }
}

/** Throws for the marker of a merge conflict, and for a line that is too long. */
export function rejectUnreadableLine(row: string, place: string): void {
  if (row.length > maxLineLength)
    throw badRequest(`${place}: the line has more than ${maxLineLength} characters; shorten its reason`)
  if (/^\s*(?:<{7}|={7}|>{7}|\|{7})/.test(row))
    throw badRequest(
      `${place}: the file has a merge conflict\nWhile Git lists the file as unmerged, portolan policy compile resolves it.\nOtherwise keep the lines of both sides, except those that a side has deleted, and delete the markers.`,
    )
}

/** Returns the number of a `format` line. It throws for one that only a later release can read. */
export function parseFormat(text: string, latest: number, place: string): number {
  const [, digits] = /^(\d+)\s*(?:#|$)/.exec(text) ?? []
  if (digits === undefined) throw badRequest(`${place}: expected "format ${latest}"`)
  if (Number(digits) <= latest) return Number(digits)
  throw badRequest(
    `${place.replace(/:\d+$/, '')} has format ${digits}, and this release reads format ${latest}; upgrade Portolan`,
  )
}

/** Returns a parser that reads each valid text once. The place must appear only in its errors. */
export function parsingOnce<Parsed>(parse: (text: string, place: string) => Parsed): typeof parse {
  const known = cacheRecent(10_000, (text: string) => undefinedOnError(() => parse(text, '')))
  return (text, place) => known(text) ?? parse(text, place)
}
