/** Lists the DNS names and Cilium's entities that changed policies gain or lose. No known address stands for those. */

import type { Cluster } from '#objects/model/cluster'
import { type AccessEnd, peerSideOf, subjectSideOf } from '#policies/access/access'
import { accessOf, type EditablePolicy, type RuleAccess } from '#policies/access/access-of'
import { printPortsByProtocol } from '#policies/access/access-text'
import { beyond } from '#policies/access/beyond'
import { workloadsMatching } from '#policies/trial/trial-workloads'
import type { PairChange } from './compare-access'
import type { PolicyObject } from './policy-object'

/** Returns the pairs that the first policies allow, and the second do not. */
export function namedPairsBeyond(
  cluster: Cluster,
  first: readonly PolicyObject[],
  second: readonly PolicyObject[],
): readonly PairChange[] {
  const named = namedAccessOf(first)
  return beyond(named, named.length === 0 ? [] : namedAccessOf(second)).flatMap((access) => {
    const subject = access[subjectSideOf(access)]
    const { namespace, name } = access.policy
    const workloads = namespace && subject.kind === 'pods' ? workloadsMatching(cluster, namespace, subject.pods) : []
    const subjects = workloads.map(({ workload }) => `${namespace}/${workload.name}`)
    const peer = nameOf(access[peerSideOf(access)]) ?? ''
    const ports = printPortsByProtocol(access.ports)
    return (subjects.length > 0 ? subjects : [`the pods of ${name}`]).map((own) =>
      access.direction === 'egress' ? { client: own, server: peer, ports } : { client: peer, server: own, ports },
    )
  })
}

function namedAccessOf(policies: readonly PolicyObject[]): readonly RuleAccess[] {
  const naming = policies.flatMap(({ parsed }) =>
    parsed?.map === 'ciliumPolicies' || parsed?.map === 'namePolicies' ? (parsed.policy as EditablePolicy) : [],
  )
  return accessOf(naming).filter((access) => nameOf(access[peerSideOf(access)]) !== undefined)
}

function nameOf(end: AccessEnd): string | undefined {
  return end.kind === 'name' || end.kind === 'entity' ? end.name : undefined
}
