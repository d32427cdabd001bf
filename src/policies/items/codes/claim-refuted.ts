/** `claim-refuted`: the final check finds that the policies treat a recorded connection otherwise than the review expects. */

import type { Need } from '#policies/needs/need'
import { itemId } from '#policies/store/item-id'
import { acceptance } from '../choices'
import { evidenceFacts } from '../facts'
import type { ListedItem } from '../item'

export type ClaimRefuted = {
  readonly kind: 'claim-refuted'
  /** What the policies do. The review expects the opposite. */
  readonly result: 'passes' | 'fails'
  /** Each end as it was recorded: a pod with its labels, or an address with its name. */
  readonly client: string
  readonly server: string
  /** The policies that deny it. */
  readonly policies: readonly string[]
}

export type Refutation = Omit<ClaimRefuted, 'kind'> & {
  /** Names the workloads and the port, and stays the same for their next pods. */
  readonly key: string
  readonly title: string
  readonly needs: readonly Need[]
  readonly namespaces: readonly [string, ...string[]]
}

/**
 * Returns the item for a claim that the final check refutes.
 * No choice writes a rule, because the code that would choose it is what the check doubts.
 */
export function refutedItem({ key, title, needs, namespaces, ...situation }: Refutation): ListedItem<ClaimRefuted> {
  const isCut = situation.result === 'fails'
  const kind = isCut ? 'denied' : 'open'
  const id = itemId(kind, '', `refuted ${key}`)
  const subject = `${title}: ${isCut ? 'it fails as it was recorded' : 'it is denied, and gets through'}`
  return {
    id,
    kind,
    section: isCut ? 'question' : 'open',
    title,
    namespace: namespaces[0],
    situation: { kind: 'claim-refuted', ...situation },
    facts: needs.length === 0 ? [] : evidenceFacts(needs),
    choices: [acceptance],
    connections: [],
    parts: [],
    accepts: namespaces.map((namespace) => ({ namespace, id, subject })),
  }
}
