/**
 * Assigns one identity to each set of pod labels. IDs come from CiliumIdentity objects, or else are sequential in label
 * order, where Cilium would pick them at random.
 */
import { compareText } from '#base/text'
import { type LabelSet, printLabelSet } from './label'
import {
  firstClusterIdentity,
  type ReservedIdentityName,
  reservedIdentityNames,
  reservedIdentityNumbers,
  reservedLabels,
} from './numbers'

export type Identity = {
  readonly number: number
  readonly labels: LabelSet
}

export type InputIdentity = { readonly number: number; readonly labels: LabelSet }

/** Keyed by the printed label set. */
export type IdentityTable = ReadonlyMap<string, Identity>

/** If a label set has two given IDs, the lower one wins. IDs outside the pod range are accepted. */
export function allocateIdentities(
  sets: Iterable<LabelSet>,
  given: readonly InputIdentity[] = [],
  first = firstClusterIdentity,
): IdentityTable {
  const table = new Map<string, Identity>()
  for (const one of [...given].sort((a, b) => a.number - b.number)) {
    const key = printLabelSet(one.labels)
    if (!table.has(key)) table.set(key, one)
  }
  const taken = new Set(given.map(({ number }) => number))
  const open = new Map<string, LabelSet>()
  for (const labels of sets) {
    const key = printLabelSet(labels)
    if (!table.has(key)) open.set(key, labels)
  }
  let number = first
  for (const key of [...open.keys()].sort(compareText)) {
    while (taken.has(number)) number++
    const labels = open.get(key)
    if (labels !== undefined) table.set(key, { number: number++, labels })
  }
  return table
}

export function reservedIdentity(name: ReservedIdentityName): Identity {
  return { number: reservedIdentityNumbers[name], labels: reservedLabels(name) }
}

/** All reserved identities. Selectors also match world-ipv4 and world-ipv6 in a single-stack cluster. */
export function reservedIdentities(): readonly Identity[] {
  return reservedIdentityNames.filter((name) => name !== 'unknown').map(reservedIdentity)
}
