/** What the labels of a Cilium identity say. Millions of events have few identities, so each is parsed once. */
import type { HubbleEndpoint } from '../hubble-event'
import { clusterOfIdentity, namespaceLabelsOfIdentity, podLabelsOfIdentity } from '../identity-labels'
import type { Labels } from '../ip-owner'
import { createRecentMap } from './recent-map'

export type ParsedIdentity = {
  readonly texts: readonly string[]
  readonly labels: Labels | null
  readonly namespaceLabels: Labels | undefined
  readonly cluster: string | undefined
}

const byNumber = createRecentMap<ParsedIdentity>(5000)

export function parseIdentity({ identity, labels: texts }: HubbleEndpoint): ParsedIdentity {
  const key = String(identity)
  const known = byNumber.get(key)
  // Cilium reuses the numbers, and a field mask can hide them.
  if (known?.texts.length === texts.length && known.texts.every((text, place) => text === texts[place])) return known
  const parsed = {
    texts,
    labels: podLabelsOfIdentity(texts),
    namespaceLabels: namespaceLabelsOfIdentity(texts),
    cluster: clusterOfIdentity(texts),
  }
  byNumber.set(key, parsed)
  return parsed
}
