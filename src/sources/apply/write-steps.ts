/** Makes the writes of an apply, and reads the cluster back. */

import { setTimeout as sleep } from 'node:timers/promises'
import { Failure } from '#base/failure'
import { groupBy } from '#base/group-by'
import { recordOf } from '#base/json'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { PolicyWrite, Step } from '#policies/apply/plan-steps'
import { hasRulesOf, type PolicyObject, policyObjectsOf } from '#policies/apply/policy-object'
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

/**
 * Returns the policies that are not as they were written, because of an admission webhook, a finalizer or another writer.
 * `settled` needed no write, and someone can have changed them since the plan.
 */
export async function readBack(
  api: PolicyApi,
  steps: readonly Step[],
  settled: readonly PolicyObject[],
): Promise<readonly string[]> {
  const expected = new Map<string, ExpectedPolicy>([
    ...settled.map((policy) => [policy.key, { verb: 'keep', policy }] as const),
    ...steps.flatMap(({ writes }) => writes).map((write) => [write.policy.key, write] as const),
  ])
  const collections = groupBy(expected.values(), ({ policy }) => policy.key.slice(0, -policy.name.length))
  const differing: string[] = []
  for (const same of collections.values()) {
    const listed = new Map((await api.listBeside(same[0].policy)).map((object) => [keyOfObject(object), object]))
    for (const one of same) if (!isAsExpected(listed.get(one.policy.key), one)) differing.push(one.policy.key)
  }
  return differing
}

type ExpectedPolicy = { readonly verb: PolicyWrite['verb'] | 'keep'; readonly policy: PolicyObject }

function isAsExpected(found: RawObject | undefined, { verb, policy }: ExpectedPolicy): boolean {
  if (verb === 'delete') return found === undefined
  if (found === undefined) return false
  const versionOf = ({ value }: RawObject): unknown => recordOf(value.metadata).resourceVersion
  if (verb === 'keep' && versionOf(found) === versionOf(policy.manifest)) return true
  return policyObjectsOf([found]).every((present) => hasRulesOf(present, policy))
}
