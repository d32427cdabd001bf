/** The hash from which every id is made, and the ids that need no connection. */

import { cacheRecent } from '#base/cache-recent'
import { sha256Hex } from '#base/hash'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Access } from '#policies/access/access'
import { printAccess } from '#policies/access/access-text'
import type { LabeledPods } from '#policies/record/pod-groups'
import { printGroup } from '#policies/record/pod-groups'

export const itemKinds = ['denied', 'open', 'unseen', 'unused', 'fragile'] as const

export type ItemKind = (typeof itemKinds)[number]

/** Returns the hash that identifies an item. `meaning` must not depend on pods, counts or the places of rules. */
export function itemId(kind: ItemKind, namespace: string, meaning: string): string {
  return idOfText(`${kind} ${namespace} ${meaning}`)
}

/** Each step of a decision needs the ids of all connections again. */
const idOfText = cacheRecent(30_000, (text: string) => sha256Hex(text, 8).toLowerCase())

/** Identifies what was accepted, whatever the order of its parts. */
export function digestOf(parts: readonly string[]): string {
  return sha256Hex([...new Set(parts)].sort().join('\n'), 12).toLowerCase()
}

/** The id of a group's offer, and of its line in the decisions. */
export function idOfGroup(set: LabeledPods): string {
  return itemId('denied', '', `group ${printGroup(set)}`)
}

export const dnsProxyId = itemId('fragile', '', 'dns proxy')
export const dnsProxyTitle = 'the DNS proxy'

/** `direction` is that of the namespaces' pods, and `port` has its protocol, as in `9102/TCP`. */
export function idOfBaselineKey(direction: Direction, peerKey: string, port: string): string {
  return itemId('fragile', '', `baseline ${direction} ${peerKey} ${port}`)
}

/** The id of a rule for which no decision is known. */
export function idOfAdopted(rule: Access): string {
  return itemId('denied', '', printAccess(rule))
}
