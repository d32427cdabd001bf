/** The present, for judging what is recent. */

import { memoize } from '#base/memoize'
import type { Cluster } from '#objects/model/cluster'
import { platformObjectsOf } from '#objects/model/platform-object'
import type { Context } from './context'

/** Files do not say when they were saved, so their newest timestamp stands for the present. */
export function timeOfInput({ now, cluster }: Context): number {
  return now ?? newestTime(cluster).value
}

const newestTime = memoize((cluster: Cluster) => {
  let newest = ''
  const see = (time = ''): void => {
    if (time > newest) newest = time
  }
  for (const { time } of platformObjectsOf(cluster, 'event')) see(time)
  for (const { meta, readySince, troubles = [] } of cluster.pods.values()) {
    see(readySince ?? meta.creationTimestamp)
    for (const { exit, runningSince } of troubles) see(runningSince ?? exit?.finishedAt)
  }
  return { value: parseTime(newest) }
})

/** An absent or invalid time is 0, and so is never recent. */
export function parseTime(time: string | undefined): number {
  return Date.parse(time ?? '') || 0
}
