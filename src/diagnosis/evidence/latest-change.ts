/** The latest change to some objects. It is a fact to show beside a failure, and not its cause. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { printDuration } from '#base/print-duration'
import { joinWithLimit } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { parseTime, timeOfInput } from '#diagnosis/context/time-of-input'
import type { Cluster } from '#objects/model/cluster'
import { type Meta, refOf } from '#objects/model/meta'

type Change = { readonly time: number; readonly isCreation: boolean; readonly describe: (ago: string) => string }

/** The API server stamps an object and its first manager separately. */
const creationMs = 2000
const installationMs = 60_000

const revisionsByOwner = memoize(({ workloads }: Cluster) =>
  groupBy(
    [...workloads.values()].flatMap(({ kind, meta }) => (kind === 'ReplicaSet' ? meta : [])),
    ({ namespace, ownerReferences: [owner] }) => owner && printRef({ kind: owner.kind, namespace, name: owner.name }),
  ),
)

/** Undefined if none of the objects is from a cluster, or if they were created together and never changed. `until` leaves out later changes. */
export function latestChangeOf(
  context: Context,
  objects: readonly Meta[],
  until?: number,
): { readonly text: string; readonly time: number } | undefined {
  const changes = [...new Set(objects)]
    .flatMap((meta) => changesOf(context.cluster, meta))
    .filter(({ time }) => time <= (until ?? time))
  const [latest] = changes.sort((a, b) => b.time - a.time)
  const isNews = changes.some(({ time, isCreation }) => !isCreation || time < (latest?.time ?? 0) - installationMs)
  if (!isNews || latest === undefined) return undefined
  const when =
    until === undefined
      ? `${printDuration(timeOfInput(context) - latest.time)} ago`
      : `${printDuration(until - latest.time)} before the error`
  return { text: latest.describe(when), time: latest.time }
}

function changesOf(cluster: Cluster, meta: Meta): readonly Change[] {
  const name = printRef(refOf(meta))
  const created = parseTime(meta.creationTimestamp)
  const rollouts = (revisionsByOwner(cluster).get(name) ?? []).map(({ creationTimestamp }): Change => {
    const time = parseTime(creationTimestamp)
    return { time, isCreation: false, describe: (ago) => `${name} rolled out a new pod template ${ago}` }
  })
  const { time = '', manager = '', fields = [] } = meta.latestWrite ?? {}
  const owns = fields.length === 0 ? '' : `, which sets ${joinWithLimit(fields)}`
  const write: Change = {
    time: parseTime(time),
    isCreation: false,
    describe: (ago) => `${name} was changed ${ago}${manager === '' ? '' : ` by ${manager}${owns}`}`,
  }
  const later = [write, ...rollouts].filter((one) => one.time > created + creationMs)
  // Without managedFields, nothing shows that the creation is the latest change.
  if (later.length > 0 || created === 0 || meta.latestWrite === undefined) return later
  return [{ time: created, isCreation: true, describe: (ago) => `${name} was created ${ago}` }]
}
