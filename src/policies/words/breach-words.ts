/** The words for a record that contradicts the applied policies. */

import { printRef } from '#base/finding'
import { joinWithLimit, printBytes } from '#base/text'
import { newClientRemedy } from '#diagnosis/context/platform/new-pods'
import type { DescribedBreach, RecordContradicts } from '#policies/items/codes/record-contradicts'
import type { StartRefused } from '#policies/items/codes/start-refused'
import { type CodeWords, fix, labeled, note, why } from './layout'
import { counted, firstLines, minuteOf } from './phrases'

const maxBreaches = 5

export function wordContradiction({ from, until, breaches }: RecordContradicts): CodeWords {
  if (breaches === undefined)
    return {
      facts: [
        why('the applied policies allow it, and the network plugin reports it as denied'),
        { label: 'Seen', text: `from ${minuteOf(from)} to ${minuteOf(until)}` },
        note('the plugin may be behind, or enforce a policy that is not in the input'),
        note('no rule in the files repairs that'),
      ],
      accepting: 'Dismiss it for this period. No rule changes, and the traffic stays as it is.',
    }
  const hasSeveral = new Set(breaches.map(({ title }) => title)).size > 1
  const seen = breaches.map((breach) => `${hasSeveral ? `${breach.title}: ` : ''}${wordBreach(breach)}`)
  const isAdmitted = breaches.every(({ policies, nodes }) => policies !== undefined && nodes.length === 0)
  const reason = isAdmitted ? 'a denial or a guarantee forbids it' : 'the applied policies deny it'
  const causes = note('either the network plugin failed, or a policy that is now deleted allowed it')
  return {
    facts: [
      why(`it got through, although ${reason}`),
      ...labeled('Seen', firstLines(seen, maxBreaches)),
      ...(isAdmitted ? [] : [causes]),
    ],
    accepting: 'Accept it for this period. No rule changes, and a later breach is a new item.',
  }
}

export function wordRefusedStart({ pods, from, until }: StartRefused): CodeWords {
  return {
    facts: [
      why('the policies allow it, but it fails at the start of each new pod, which does not try again'),
      { label: 'Seen', text: `${counted(pods.length, 'pod')} in a row, from ${minuteOf(from)} to ${minuteOf(until)}` },
      note('the likely cause is the network plugin, which admits a new pod only after a delay'),
      fix(`${newClientRemedy}. No rule repairs it`),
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
