/** Cilium's labels: a source, a key and a value, and sets of them. Mirrors pkg/labels, Cilium 1.18. */
import { groupBy } from '#base/group-by'
import { compareText } from '#base/text'

export type Label = { readonly source: string; readonly key: string; readonly value: string }

/** A sorted label set, indexed by key for selectors that match any source. */
export type LabelSet = {
  readonly labels: readonly Label[]
  readonly byKey: ReadonlyMap<string, readonly Label[]>
  /** The printed form of the whole set. */
  readonly text: string
}

export const namespaceLabelKey = 'io.kubernetes.pod.namespace'
export { namespaceLabelPrefix } from '#objects/model/cilium-policy'
export const serviceAccountLabelKey = 'io.cilium.k8s.policy.serviceaccount'
export const clusterLabelKey = 'io.cilium.k8s.policy.cluster'

export const anyLabelSource = 'any'

const reservedPrefix = 'reserved.'

/** Parses `k8s:app=web`. `otherwise` is the default source. */
export function parseLabel(text: string, otherwise = 'unspec'): Label {
  const { source, key: rest } = splitLabelSource(text, otherwise)
  const equals = rest.indexOf('=')
  if (equals < 0) return { source, key: rest, value: '' }
  return { source, key: rest.slice(0, equals), value: rest.slice(equals + 1) }
}

/**
 * Splits `k8s:app` at the colon. `$host` and `reserved.host` mean `reserved:host`, but `k8s.app` is a plain key. Mirrors
 * parseSource.
 */
export function splitLabelSource(text: string, otherwise: string): { readonly source: string; readonly key: string } {
  if (text.startsWith('$')) return { source: 'reserved', key: text.slice(1) }
  const colon = text.indexOf(':')
  if (colon >= 0) return { source: text.slice(0, colon) || otherwise, key: text.slice(colon + 1) }
  if (text.startsWith(reservedPrefix)) return { source: 'reserved', key: text.slice(reservedPrefix.length) }
  return { source: otherwise, key: text }
}

export function printLabel({ source, key, value }: Label): string {
  return value === '' ? `${source}:${key}` : `${source}:${key}=${value}`
}

export function labelSet(labels: readonly Label[]): LabelSet {
  const printed = labels
    .map((label) => ({ label, text: printLabel(label) }))
    .sort((a, b) => compareText(a.text, b.text))
  const sorted = printed.map(({ label }) => label)
  const byKey = groupBy(sorted, (label) => label.key)
  return { labels: sorted, byKey, text: printed.map(({ text }) => text).join(';') }
}

export function printLabelSet(set: LabelSet): string {
  return set.text
}

export function reservedLabel(name: string): Label {
  return { source: 'reserved', key: name, value: '' }
}
