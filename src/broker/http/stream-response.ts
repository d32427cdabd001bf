/** Streams large responses as JSON lines or a JSON array, one database page at a time. */
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { constants, createGzip } from 'node:zlib'
import type { FastifyReply } from 'fastify'
import { acceptsEndLine, printEndLine } from '#wire/stream-end'
import type { Logger } from '../log'

export const ndjsonMediaType = 'application/x-ndjson'

export function acceptsNdjson(accept: string | undefined): boolean {
  return accept?.split(',').some((part) => part.trim().split(';')[0] === ndjsonMediaType) === true
}

/** The quality `q=0` refuses an encoding, and a named encoding overrides `*`. */
export function acceptsGzip(acceptEncoding: string | undefined): boolean {
  const offers = (acceptEncoding ?? '').split(',').map((part) => part.toLowerCase().replaceAll(/\s/g, '').split(';q='))
  const offer = offers.find(([name]) => name === 'gzip') ?? offers.find(([name]) => name === '*')
  return offer !== undefined && Number(offer[1] ?? 1) > 0
}

export type StreamOptions<Row> = {
  readonly pages: AsyncIterable<readonly Row[]>
  readonly print: (row: Row) => unknown
  readonly as: 'lines' | 'array'
  readonly log: Logger
  /** Sends an empty line for an empty page, so that the client and its proxies see that the work goes on. */
  readonly keepsAlive?: boolean
}

/** Reads the first page before sending headers, so that an unavailable database still gives 503. */
export async function streamResponse<Row>(reply: FastifyReply, streaming: StreamOptions<Row>): Promise<FastifyReply> {
  const pages = streaming.pages[Symbol.asyncIterator]()
  const first = await pages.next()
  // The plugin for compression does not see a hijacked response.
  const isZipped = acceptsGzip(reply.request.headers['accept-encoding'])
  const headers = headersOf(reply)
  reply.hijack()
  reply.raw.writeHead(200, {
    ...headers,
    vary: [headers.vary ?? [], 'accept-encoding'].flat().join(', '),
    ...(isZipped && { 'Content-Encoding': 'gzip' }),
    'Content-Type': streaming.as === 'lines' ? `${ndjsonMediaType}; charset=utf-8` : 'application/json; charset=utf-8',
  })
  reply.raw.flushHeaders()
  try {
    const hasEndLine = streaming.as === 'lines' && acceptsEndLine(reply.request.headers.accept)
    const text = Readable.from(printPages(first, pages, { ...streaming, hasEndLine }), { highWaterMark: 1 })
    // Each page is flushed, so that the client can read it at once.
    if (isZipped) await pipeline(text, createGzip({ level: 1, flush: constants.Z_SYNC_FLUSH }), reply.raw)
    else await pipeline(text, reply.raw)
  } catch (error) {
    // The status has already been sent. Aborting the connection shows the client that the response is incomplete.
    streaming.log.warn({ err: error }, 'a response was interrupted')
    reply.raw.destroy()
  }
  return reply
}

export function headersOf(reply: FastifyReply): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(reply.getHeaders()).flatMap(([name, value]) => (value === undefined ? [] : [[name, String(value)]])),
  )
}

async function* printPages<Row>(
  first: IteratorResult<readonly Row[]>,
  pages: AsyncIterator<readonly Row[]>,
  { print, as, keepsAlive, hasEndLine }: StreamOptions<Row> & { readonly hasEndLine: boolean },
): AsyncGenerator<string> {
  let separator = as === 'array' ? '[' : ''
  let rows = 0
  try {
    for (let page = first; page.done !== true; page = await pages.next()) {
      let text = ''
      for (const row of page.value) {
        text += `${separator}${JSON.stringify(print(row))}`
        if (as === 'array') separator = ','
        else text += '\n'
      }
      rows += page.value.length
      if (text !== '') yield text
      else if (keepsAlive) yield '\n'
    }
    if (hasEndLine) yield printEndLine(rows)
    if (as === 'array') yield separator === '[' ? '[]' : ']'
  } finally {
    await pages.return?.()
  }
}
