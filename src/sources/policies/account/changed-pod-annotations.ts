/** Lists the changed annotations of a workload's pods that address another program, such as a webhook that injects a sidecar. */

import { type JsonRecord, recordOf } from '#base/json'
import { meshEntriesOf } from '#policies/needs/mesh-configuration'
import { valueAtPath } from '../../repository/targets'
import type { ObjectDifference, RenderedObject } from './differing-objects'

/** A key without a domain, such as `checksum/config`, is private to its author. */
const hasDomain = /^[^/]+\.[^/]+\//

/** The annotations of kubectl are harmless, and the review evaluates those for scrapes. */
const knownDomain = /^(?:kubectl\.kubernetes|prometheus)\.io\//

export function changedPodAnnotations({ before, after }: ObjectDifference): readonly string[] {
  if (after === undefined) return []
  const [old, next] = [annotationsOf(before), annotationsOf(after)]
  const all = { ...old, ...next }
  const ofMesh = meshEntriesOf(all)
  return Object.keys(all).filter(
    (key) => old[key] !== next[key] && hasDomain.test(key) && !knownDomain.test(key) && !(key in ofMesh),
  )
}

function annotationsOf(version: RenderedObject | undefined): JsonRecord {
  if (version === undefined) return {}
  const { kind, value } = version.object
  const owner = kind === 'CronJob' ? valueAtPath(value, 'spec', 'jobTemplate') : value
  const pod = kind === 'Pod' ? value : valueAtPath(owner, 'spec', 'template')
  return recordOf(valueAtPath(pod, 'metadata', 'annotations'))
}
