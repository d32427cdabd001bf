/** The words for a record that contradicts the applied policies. */

import { joinWithLimit, printBytes } from '#base/text'
import type { DescribedBreach, RecordContradicts } from '#policies/items/codes/record-contradicts'
import type { FactLine } from './layout'
import { counted, firstLines, minuteOf } from './phrases'

const maxBreaches = 5

export function wordContradiction({ from, until, breaches }: RecordContradicts): {
  readonly facts: readonly FactLine[]
  readonly accepting: string
} {
  if (breaches === undefined)
    return {
      facts: [
        { label: 'Why', text: 'the applied policies allow it, and the network plugin reports it as denied' },
        { label: 'Seen', text: `from ${minuteOf(from)} to ${minuteOf(until)}` },
        { label: 'Note', text: 'the plugin may be behind, or enforce a policy that is not in the input' },
        { label: 'Note', text: 'no rule in the files repairs that' },
      ],
      accepting: 'Dismiss it for this period. No rule changes, and the traffic stays as it is.',
    }
  const hasSeveral = new Set(breaches.map(({ title }) => title)).size > 1
  const seen = breaches.map((breach) => `${hasSeveral ? `${breach.title}: ` : ''}${wordBreach(breach)}`)
  return {
    facts: [
      { label: 'Why', text: 'it got through, although the applied policies deny it' },
      ...firstLines(seen, maxBreaches).map((text) => ({ label: 'Seen', text })),
      { label: 'Note', text: 'either the network plugin failed, or a policy that is now deleted allowed it' },
    ],
    accepting: 'Accept it for this period. No rule changes, and a later breach is a new item.',
  }
}

export function wordBreach({ client, nodes, from, until, connections, bytes, isUpperBound }: DescribedBreach): string {
  const amount = `${isUpperBound ? 'up to ' : ''}${counted(connections, 'connection')}${bytes > 0 ? ` with ${printBytes(bytes)}` : ''}`
  const place = nodes.length === 0 ? '' : `, not stopped on ${joinWithLimit(nodes, 3)}`
  return `${client} made ${amount} between ${minuteOf(from)} and ${minuteOf(until)}${place}`
}
