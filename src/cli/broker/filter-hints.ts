/** Notes about filter values that agents never record. Other senders can store any value, so these are not errors. */
import { listOf, plainText } from '#base/text'
import { flowFailures } from '#flows/flow-detail'
import type { Query } from '#wire/flow-query'

const recordedValues: Readonly<Record<string, readonly string[]>> = {
  verdict: ['ALLOW', 'DROP', 'AUDIT'],
  protocol: ['TCP', 'UDP', 'SCTP', 'ICMP', 'ICMPV6'],
}

export function filterHints(query: Query): readonly string[] {
  return Object.entries(recordedValues).flatMap(([name, values]) =>
    [query[name] ?? [], query[`not.${name}`] ?? []]
      .flat()
      .map((given) => given.trim())
      .filter((given) => !values.includes(given.toUpperCase()))
      .map((given) => {
        const isFailure = name === 'verdict' && flowFailures.some((failure) => failure === given.toLowerCase())
        const note = isFailure ? `; ${given} connections have the verdict DROP` : ''
        return `warning: "${plainText(given)}" is not a ${name} that agents record; the values are ${listOf(values)}${note}`
      }),
  )
}
