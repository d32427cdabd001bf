/** Reads the manifest of an Argo Rollout as the ReplicaSet that it creates. */

import { recordOf } from '#base/json'
import type { RawObject } from './text/raw-object'

/** Whether it is a Rollout with its own pod template. An export of a cluster has the real ReplicaSets instead. */
export function isRolloutManifest({ kind, apiVersion, value }: RawObject): boolean {
  if (kind !== 'Rollout' || !apiVersion.startsWith('argoproj.io/')) return false
  const { selector, template, workloadRef } = recordOf(value.spec)
  return recordOf(value.metadata).uid === undefined && Boolean(selector && template) && workloadRef === undefined
}

/** `lender` is the Deployment whose pod template the Rollout borrows. */
export function replicaSetOfRollout(rollout: RawObject, lender?: RawObject): RawObject {
  const { selector, template } = { ...recordOf(lender?.value.spec), ...recordOf(rollout.value.spec) }
  const type = { apiVersion: 'apps/v1', kind: 'ReplicaSet' }
  return { ...rollout, ...type, value: { ...type, metadata: rollout.value.metadata, spec: { selector, template } } }
}
