/** Lets `--broker` without a URL stand for the broker in PORTOLAN_BROKER, or else the default one. */

import type { Option } from 'commander'

export const localBroker = 'http://127.0.0.1:8090'

/** Another option, or a target such as `shop/api`. A URL has a colon before its first slash. */
const notUrl = /^(-|[a-z\d-]+\/)/

export function expandBareBroker(argv: readonly string[], url = process.env.PORTOLAN_BROKER): readonly string[] {
  return argv.map((word, index) =>
    word === '--broker' && notUrl.test(argv[index + 1] ?? '-') ? `--broker=${url || localBroker}` : word,
  )
}

/** Whether the command line leaves the choice of the broker to Portolan. */
export function namesNoBroker(argv: readonly string[], url = process.env.PORTOLAN_BROKER): boolean {
  const namesUrl = (word: string, index: number): boolean =>
    word.startsWith('--broker=') || (word === '--broker' && !notUrl.test(argv[index + 1] ?? '-'))
  return !url && !argv.some(namesUrl)
}

/** The parser requires a value, which `expandBareBroker` supplies. The help shows that the user may omit it. */
export function optionTerm({ long, flags }: Option): string {
  return long === '--broker' ? '--broker [url]' : flags
}
