/** The broker's URL and token from the command line. */
import { badArgument } from '#base/failure'
import { isUnnamed } from './discover-broker'
import { readToken } from './read-token'

export function parseBrokerUrl(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (url !== undefined && (url.protocol === 'http:' || url.protocol === 'https:')) {
    return `${url.origin}${url.pathname.replace(/\/+$/, '')}`
  }
  throw badArgument(
    `--broker ${text.replace(/^(\w+:\/\/)?.*@|[?#].*/gs, '$1')}: write a URL such as http://127.0.0.1:8090`,
  )
}

type TokenFlags = { readonly broker?: string; readonly tokenFile?: string }

/**
 * Returns the user's token, which only a broker that the user has named may get. Anyone can listen on the default port,
 * and anyone who may create a Service can give it the chart's labels.
 */
export function brokerToken({ broker = '', tokenFile }: TokenFlags): string | undefined {
  if (isUnnamed(broker)) return undefined
  return tokenFile === undefined ? process.env.PORTOLAN_TOKEN?.trim() : readToken('token-file', tokenFile)
}
