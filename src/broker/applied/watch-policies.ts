/** Notes when the policies of each namespace change and when their trials end. A deleted object leaves no time behind. */

import { createHash } from 'node:crypto'
import { groupBy } from '#base/group-by'
import type { PolicyWatchStore } from '#broker/store/memory/policy-watch-store'
import type { Instant } from '#flows/instant'
import type { Cluster } from '#objects/model/cluster'
import { policyMapsOf } from '#objects/model/policy-kinds'
import { trialPoliciesOf } from '#policies/trial/list-trials'
import type { PolicyWatch } from '#query/applied/review-applied'

type Watched = Pick<PolicyWatch, 'steadySince' | 'trialEnds' | 'breaches'>

/** `hasSamePolicies` saves the comparison if no policy has had an update since the last call. */
export function watchPolicies(
  store: PolicyWatchStore,
): (cluster: Cluster, now: Instant, hasSamePolicies: boolean) => Promise<Watched> {
  let digests: ReadonlyMap<string, string> | undefined
  let known = new Map<string, { readonly state: string; readonly since: Instant }>()
  let storedTrials: string | undefined

  return async (cluster, now, hasSamePolicies) => {
    const present = hasSamePolicies && digests ? digests : digestPolicies(cluster)
    digests = present
    known = new Map(
      ['', ...cluster.namespaces.keys(), ...present.keys()].map((name) => {
        // Policies also select by the labels of a namespace.
        const state = `${present.get(name)} ${JSON.stringify(cluster.namespaces.get(name)?.meta.labels)}`
        const last = known.get(name)
        return [name, last?.state === state ? last : { state, since: now }]
      }),
    )
    const onTrial = [...trialPoliciesOf(cluster)]
      .flatMap(([id, policies]) => policies.map(({ namespace }) => `${namespace}/${id}`))
      .sort()
    if (storedTrials !== JSON.stringify(onTrial)) await store.putTrials(onTrial, now)
    storedTrials = JSON.stringify(onTrial)
    return {
      steadySince: new Map([...known].map(([name, { since }]) => [name, since])),
      trialEnds: await store.trialEnds(),
      breaches: await store.breaches(),
    }
  }
}

function digestPolicies(cluster: Cluster): ReadonlyMap<string, string> {
  const policies = policyMapsOf(cluster).flatMap((map) => [...map.values()])
  return new Map(
    [...groupBy(policies, ({ meta }) => meta.namespace)].map(([namespace, own]) => {
      const texts = own.map((policy) => JSON.stringify({ ...policy, meta: policy.meta.uid })).sort()
      return [namespace, createHash('sha256').update(texts.join()).digest('hex')]
    }),
  )
}
