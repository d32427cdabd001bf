/** The listen address and the stop signal of commands that run a server. */
import { badArgument } from '#base/failure'
import { parseEndpoint, printIp } from '#base/ip'

export function parseListenAddress(text: string): { readonly address: string; readonly port: number } {
  const parsed = parseEndpoint(text.replace(/^localhost:/, '127.0.0.1:'))
  if (parsed?.port !== undefined) return { address: printIp(parsed.ip), port: parsed.port }
  throw badArgument(`--listen ${text}: write IP:PORT such as 127.0.0.1:8090, or [IP]:PORT for IPv6`)
}

export function waitForInterrupt(): Promise<string> {
  return new Promise((done) => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => done(signal))
  })
}
