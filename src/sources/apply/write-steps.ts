/** Makes the writes of an apply, and reads the cluster back. */

import { setTimeout as sleep } from 'node:timers/promises'
import { Failure } from '#base/failure'
import { groupBy } from '#base/group-by'
import type { PolicyWrite, Step } from '#policies/apply/plan-steps'
import { hasRulesOf, policyObjectsOf } from '#policies/apply/policy-object'
import { keyOfObject } from '#policies/files/policy-manifest'
import type { PolicyApi } from './policy-api'
import { describeRefusedWrite } from './validate-steps'

export type WriteSetting = {
  /** The time that the network plugin gets to enforce a step. */
  readonly waitMs: number
  /** Set if an earlier run may have written its last step a moment ago. */
  readonly waitsFirst: boolean
  readonly onWait: () => void
  readonly onWrite: (write: PolicyWrite) => void
}

/** It stops at the first failure, and returns its reason. The bridge then stays, and the next run finishes the work. */
export async function writeSteps(
  api: PolicyApi,
  steps: readonly Step[],
  { waitMs, waitsFirst, onWait, onWrite }: WriteSetting,
): Promise<string | undefined> {
  for (const [at, { writes }] of steps.entries()) {
    if (waitMs > 0 && (at > 0 || waitsFirst)) {
      onWait()
      await sleep(waitMs)
    }
    for (const write of writes) {
      try {
        await api.send(write)
      } catch (error) {
        if (error instanceof Failure) return describeRefusedWrite(write, error)
        throw error
      }
      onWrite(write)
    }
  }
  return undefined
}

/** Returns the policies that are not as they were written, because of an admission webhook, a finalizer or another writer. */
export async function readBack(api: PolicyApi, steps: readonly Step[]): Promise<readonly string[]> {
  const lastWrites = new Map(steps.flatMap(({ writes }) => writes).map((write) => [write.policy.key, write]))
  const collections = groupBy(lastWrites.values(), ({ policy }) => policy.key.slice(0, -policy.name.length))
  const differing: string[] = []
  for (const writes of collections.values()) {
    const listed = (await api.listBeside(writes[0].policy)).filter((object) => lastWrites.has(keyOfObject(object)))
    const present = new Map(policyObjectsOf(listed).map((policy) => [policy.key, policy]))
    for (const { verb, policy } of writes) {
      const found = present.get(policy.key)
      const isAsWritten = verb === 'delete' ? found === undefined : found !== undefined && hasRulesOf(found, policy)
      if (!isAsWritten) differing.push(policy.key)
    }
  }
  return differing
}
