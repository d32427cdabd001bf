/** Warns of an `ownerLabel` that nothing has. Every owner would silently become a namespace. */

import type { Finding } from '#base/finding'
import { memoize } from '#base/memoize'
import type { Cluster } from '#objects/model/cluster'
import { reviewFinding } from '#policies/findings/review-findings'
import type { TeamSources } from '#policies/items/teams'

export function ownerLabelNote({ context, inventory, ownerLabel }: TeamSources): readonly Finding[] {
  if (ownerLabel === undefined) return []
  const keys = [...keysOfObjects(context.cluster), ...recordedKeys(inventory)]
  if (keys.includes(ownerLabel)) return []
  const similar = keys.find((key) => key.toLowerCase() === ownerLabel.toLowerCase())
  return [
    reviewFinding('review.owner-label-unused', {
      message: `no workload or namespace in the input has the label ${ownerLabel}, so each namespace is its own team`,
      hint: `correct ownerLabel in .portolan.yaml${similar === undefined ? '' : `; did you mean ${similar}?`}`,
    }),
  ]
}

const keysOfObjects = memoize(({ workloads, namespaces }: Cluster) =>
  keysOf([...workloads.values(), ...namespaces.values()].map(({ meta }) => meta.labels)),
)

const recordedKeys = memoize(({ byKey, index }: TeamSources['inventory']) =>
  keysOf([
    ...[...byKey.values()].flatMap(({ running, labelSets }) => [...running.values(), ...labelSets.values()]),
    ...[...index.namespacesByName.values()].map(({ labels }) => labels ?? {}),
  ]),
)

function keysOf(labelSets: readonly object[]): ReadonlySet<string> {
  return new Set(labelSets.flatMap((labels) => Object.keys(labels)))
}
