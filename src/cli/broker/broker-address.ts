/** The broker's URL and token from the command line. */
import { badArgument } from '#base/failure'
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

export function brokerToken({ tokenFile }: { readonly tokenFile?: string }): string | undefined {
  return tokenFile === undefined ? process.env.PORTOLAN_TOKEN?.trim() : readToken('token-file', tokenFile)
}
