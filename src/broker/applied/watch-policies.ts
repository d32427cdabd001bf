/** Notes when the policies and the decisions of each namespace change, and when their trials end. A deleted object leaves no time behind. */

import { createHash } from 'node:crypto'
import { groupBy } from '#base/group-by'
import type { PolicyWatchStore } from '#broker/store/memory/policy-watch-store'
import type { Instant } from '#flows/instant'
import type { Cluster } from '#objects/model/cluster'
import { policyMapsOf } from '#objects/model/policy-kinds'
import { withoutTestPolicies } from '#policies/assessment/packet-tests'
import { copiesOf } from '#policies/store/copied-decisions'
import { trialPoliciesOf } from '#policies/trial/list-trials'
import type { PolicyWatch } from '#query/applied/review-applied'

type States = ReadonlyMap<string, { readonly state: string; readonly since: Instant }>

type Watched = Pick<PolicyWatch, 'steadySince' | 'copiedSince' | 'trialEnds' | 'breaches'>

/** `hasSamePolicies` saves the comparison if no policy has had an update since the last call. */
export function watchPolicies(
  store: PolicyWatchStore,
): (cluster: Cluster, now: Instant, hasSamePolicies: boolean) => Promise<Watched> {
  let digests: ReadonlyMap<string, string> | undefined
  let policies: States = new Map()
  let copies: States = new Map()
  let storedTrials: string | undefined

  return async (cluster, now, hasSamePolicies) => {
    const present = hasSamePolicies && digests ? digests : digestPolicies(cluster)
    digests = present
    policies = updateStates(
      policies,
      // Policies also select by the labels of a namespace.
      ['', ...cluster.namespaces.keys(), ...present.keys()].map((name) => [
        name,
        `${present.get(name)} ${JSON.stringify(cluster.namespaces.get(name)?.meta.labels)}`,
      ]),
      now,
    )
    copies = updateStates(
      copies,
      [...copiesOf(cluster)].map(([name, { file }]) => [name, file.text]),
      now,
    )
    const onTrial = [...trialPoliciesOf(cluster)]
      .flatMap(([id, own]) => own.map(({ namespace }) => `${namespace}/${id}`))
      .sort()
    if (storedTrials !== JSON.stringify(onTrial)) await store.putTrials(onTrial, now)
    storedTrials = JSON.stringify(onTrial)
    return {
      steadySince: timesOf(policies),
      copiedSince: timesOf(copies),
      trialEnds: await store.trialEnds(),
      breaches: await store.breaches(),
    }
  }
}

function updateStates(known: States, present: readonly (readonly [string, string])[], now: Instant): States {
  return new Map(
    present.map(([name, state]) => {
      const last = known.get(name)
      return [name, last?.state === state ? last : { state, since: now }]
    }),
  )
}

function timesOf(states: States): ReadonlyMap<string, Instant> {
  return new Map([...states].map(([name, { since }]) => [name, since]))
}

function digestPolicies(cluster: Cluster): ReadonlyMap<string, string> {
  const policies = policyMapsOf(withoutTestPolicies(cluster)).flatMap((map) => [...map.values()])
  return new Map(
    [...groupBy(policies, ({ meta }) => meta.namespace)].map(([namespace, own]) => {
      const texts = own.map((policy) => JSON.stringify({ ...policy, meta: policy.meta.uid })).sort()
      return [namespace, createHash('sha256').update(texts.join()).digest('hex')]
    }),
  )
}
