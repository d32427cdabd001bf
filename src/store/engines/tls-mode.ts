/** libpq's `sslmode` for the `pg` driver, which has no fallback to plain text and checks the host name for `verify-ca`. */
import { Socket } from 'node:net'
import type { ClientConfig } from 'pg'

export type TlsMode = {
  readonly config: ClientConfig
  /** Repeats an attempt without TLS if TLS is optional and the server declined it. */
  readonly connect: <Result>(attempt: (config: ClientConfig) => Promise<Result>) => Promise<Result>
}

/** The server's one-byte answer to SSLRequest. */
const declined = 'N'.charCodeAt(0)

export function tlsModeOf(database: string): TlsMode {
  const [base = '', query] = database.split(/\?(.*)/s)
  const parameters = new URLSearchParams(query)
  const mode = parameters.get('sslmode') ?? process.env.PGSSLMODE ?? 'prefer'
  const hasFiles = ['ssl', 'sslrootcert', 'sslcert'].some((name) => parameters.has(name))
  if (hasFiles || (mode !== 'prefer' && mode !== 'allow')) {
    const skipsHostName = parameters.get('sslmode') === 'verify-ca' && parameters.has('sslrootcert')
    const config = { connectionString: skipsHostName ? `${database}&uselibpqcompat=true` : database }
    return { config, connect: (attempt) => attempt(config) }
  }
  const rest = (query ?? '').split('&').filter((part) => part !== '' && !part.startsWith('sslmode='))
  const connectionString = rest.length === 0 ? base : `${base}?${rest.join('&')}`
  let isDeclined = false
  const stream = (): Socket => {
    const socket = new Socket()
    // The driver adds its listener after it connects, before the server can send anything.
    return socket.once('data', (data: Buffer) => {
      isDeclined ||= data.length === 1 && data[0] === declined
    })
  }
  const config = (): ClientConfig => ({ connectionString, stream, ssl: !isDeclined && { rejectUnauthorized: false } })
  return {
    config: config(),
    async connect(attempt) {
      const wasDeclined = isDeclined
      try {
        return await attempt(config())
      } catch (error) {
        if (isDeclined && !wasDeclined) return attempt(config())
        // After a failover, the new server may require TLS.
        if (wasDeclined) isDeclined = false
        throw error
      }
    },
  }
}
