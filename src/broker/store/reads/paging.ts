/** Keyset pagination. A cursor holds the last row's position, so every page costs the same. */

import { badArgument } from '#base/failure'
import { parseJsonOrUndefined } from '#base/json'
import { isInstant } from '#flows/instant'
import type { Cursor, Page, PageRequest } from '../store'

/** The largest page that a client can request. */
export const maxPageRows = 20_000
const streamRows = 2000

export type CursorPosition = readonly (string | number | boolean)[]

export function writeCursor(place: CursorPosition): Cursor {
  return Buffer.from(JSON.stringify(place)).toString('base64url')
}

/** The types of a cursor's parts, which are validated because cursors come from clients. */
export type CursorPartKind = keyof typeof partChecks

const partChecks = {
  instant: (part: unknown) => typeof part === 'number' && Number.isInteger(part) && isInstant(part),
  whole: (part: unknown) => Number.isSafeInteger(part),
  small: (part: unknown) => Number.isInteger(part) && Math.abs(part as number) < 2 ** 31,
  flag: (part: unknown) => typeof part === 'boolean',
  text: (part: unknown) => typeof part === 'string' && !part.includes('\0'),
  uuid: (part: unknown) => typeof part === 'string' && /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(part),
} as const

/** Returns undefined for the first page. */
export function readCursor(cursor: Cursor | undefined, kinds: readonly CursorPartKind[]): CursorPosition | undefined {
  if (cursor === undefined) return undefined
  const place = parse(cursor)
  if (place?.length !== kinds.length || !kinds.every((kind, part) => partChecks[kind](place[part]))) {
    throw badArgument('invalid cursor; use the value of next from the previous page')
  }
  return place
}

export function limitOf(page: PageRequest): number {
  return Math.min(maxPageRows, Math.max(1, Math.trunc(page.limit)))
}

/** `rows` has one extra row when there is a next page. */
export function pageOf<From, To>(
  rows: readonly From[],
  limit: number,
  read: { readonly row: (from: From) => To; readonly place: (from: From) => CursorPosition },
): Page<To> {
  const shown = rows.slice(0, limit)
  const last = shown.at(-1)
  const answer = { rows: shown.map(read.row) }
  return rows.length > limit && last !== undefined ? { ...answer, next: writeCursor(read.place(last)) } : answer
}

/** Yields every page, holding only one in memory. */
export async function* streamPages<Row>(
  ask: (page: PageRequest) => Promise<Page<Row>>,
): AsyncGenerator<readonly Row[], void, undefined> {
  let cursor: Cursor | undefined
  do {
    const page: Page<Row> = await ask({ limit: streamRows, ...(cursor === undefined ? {} : { cursor }) })
    if (page.rows.length > 0) yield page.rows
    cursor = page.next
  } while (cursor !== undefined)
}

function parse(cursor: string): CursorPosition | undefined {
  const place = parseJsonOrUndefined(Buffer.from(cursor, 'base64url').toString())
  return Array.isArray(place) ? place : undefined
}
