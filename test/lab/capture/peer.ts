/** Runs peer-process.mjs on a lab host. */
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import type { Host } from '../host'

/** Resolves to `ok`, `timeout` or an error code. */
export type Send = (
  command: 'tcp' | 'udp' | 'resolve' | 'resume',
  host?: string,
  port?: number,
  options?: object,
) => Promise<string>

export async function withPeer<Given extends Host>(given: Given | Promise<Given>): Promise<Given & { send: Send }> {
  const host = await given
  const { child, output } = host.spawn([process.execPath, fileURLToPath(new URL('peer-process.mjs', import.meta.url))])
  const lines = createInterface({ input: child.stdout as Readable })[Symbol.asyncIterator]()
  if ((await lines.next()).done) throw new Error(`the peer did not start: ${output()}`)
  return {
    ...host,
    async send(command, address, port, options) {
      child.stdin?.write(`${JSON.stringify({ command, host: address, port, ...options })}\n`)
      return (await lines.next()).value
    },
  }
}
