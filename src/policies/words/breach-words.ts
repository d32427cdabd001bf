/** The words for a record that contradicts the applied policies. */

import { printRef } from '#base/finding'
import { joinWithLimit, printBytes } from '#base/text'
import { newClientRemedy } from '#diagnosis/context/platform/new-pods'
import type { DescribedBreach, RecordContradicts } from '#policies/items/codes/record-contradicts'
import type { StartRefused } from '#policies/items/codes/start-refused'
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
  const isAdmitted = breaches.every(({ policies, nodes }) => policies !== undefined && nodes.length === 0)
  const reason = isAdmitted ? 'a denial or a guarantee forbids it' : 'the applied policies deny it'
  const causes = { label: 'Note', text: 'either the network plugin failed, or a policy that is now deleted allowed it' }
  return {
    facts: [
      { label: 'Why', text: `it got through, although ${reason}` },
      ...firstLines(seen, maxBreaches).map((text) => ({ label: 'Seen', text })),
      ...(isAdmitted ? [] : [causes]),
    ],
    accepting: 'Accept it for this period. No rule changes, and a later breach is a new item.',
  }
}

export function wordRefusedStart({ pods, from, until }: StartRefused): {
  readonly facts: readonly FactLine[]
  readonly accepting: string
} {
  return {
    facts: [
      {
        label: 'Why',
        text: 'the policies allow it, but it fails at the start of each new pod, which does not try again',
      },
      { label: 'Seen', text: `${counted(pods.length, 'pod')} in a row, from ${minuteOf(from)} to ${minuteOf(until)}` },
      { label: 'Note', text: 'the likely cause is the network plugin, which admits a new pod only after a delay' },
      { label: 'Fix', text: `${newClientRemedy}. No rule repairs it` },
    ],
    accepting: 'Go on. No rule changes, and the call keeps failing at the start of each pod.',
  }
}

export function wordBreach(breach: DescribedBreach): string {
  const { client, nodes, policies, from, until, connections, bytes, isUpperBound } = breach
  const amount = `${isUpperBound ? 'up to ' : ''}${counted(connections, 'connection')}${bytes > 0 ? ` with ${printBytes(bytes)}` : ''}`
  const place = nodes.length === 0 ? '' : `, not stopped on ${joinWithLimit(nodes, 3)}`
  const rule = policies
    ? `, admitted by ${joinWithLimit(policies.map(printRef), 3) || 'a policy of another namespace'}`
    : ''
  return `${client} made ${amount} between ${minuteOf(from)} and ${minuteOf(until)}${rule}${place}`
}
