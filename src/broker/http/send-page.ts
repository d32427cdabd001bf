/** Sends an /api/v1 list as one page with a cursor, or streams all of it when the client accepts JSON lines. */
import type { FastifyReply } from 'fastify'
import Type from 'typebox'
import type { Page, PageRequest } from '#broker/store/store'
import type { Logger } from '../log'
import { integerParameter, readLimit } from './read-limit'
import { acceptsNdjson, streamResponse } from './stream-response'

export const pageParameters = {
  limit: integerParameter('1 to 1000, default 100; unlimited by default with NDJSON'),
  cursor: Type.Optional(Type.String({ maxLength: 2000, description: 'The `next` value of the previous page' })),
}

const limitRule = { fallback: 100, least: 1, most: 1000 }
const linesRule = { fallback: Number.MAX_SAFE_INTEGER, least: 1, most: Number.MAX_SAFE_INTEGER }

export type PagedList<Row> = {
  readonly page: (request: PageRequest) => Promise<Page<Row>>
  /** Streams all rows. If absent, a streamed response fetches one page after another. */
  readonly stream?: () => AsyncIterable<readonly Row[]>
  readonly print: (row: Row) => unknown
  /** Returns additional top-level fields for a JSON response. */
  readonly summary?: () => Promise<object>
  readonly log: Logger
}

type QueryInput = { readonly headers: { readonly accept?: string | undefined }; readonly query: unknown }

type PageQuery = { readonly limit?: string; readonly cursor?: string }

export async function sendPage<Row>(
  request: QueryInput,
  reply: FastifyReply,
  list: PagedList<Row>,
): Promise<FastifyReply> {
  const { limit, cursor } = request.query as PageQuery
  if (acceptsNdjson(request.headers.accept)) {
    const pages = list.stream !== undefined && cursor === undefined ? list.stream() : everyPage(list, cursor)
    return streamResponse(reply, {
      pages: firstRows(pages, readLimit(limit, linesRule)),
      print: list.print,
      as: 'lines',
      log: list.log,
    })
  }
  const page = await list.page({ limit: readLimit(limit, limitRule), ...(cursor !== undefined && { cursor }) })
  return reply.send({ items: page.rows.map(list.print), next: page.next ?? null, ...(await list.summary?.()) })
}

async function* everyPage<Row>(list: PagedList<Row>, start: string | undefined): AsyncGenerator<readonly Row[]> {
  for (let cursor = start; ;) {
    const page = await list.page({ limit: limitRule.most, ...(cursor !== undefined && { cursor }) })
    yield page.rows
    if (page.next === undefined) return
    cursor = page.next
  }
}

async function* firstRows<Row>(pages: AsyncIterable<readonly Row[]>, max: number): AsyncGenerator<readonly Row[]> {
  let left = max
  for await (const page of pages) {
    yield page.slice(0, left)
    left -= page.length
    if (left <= 0) return
  }
}
