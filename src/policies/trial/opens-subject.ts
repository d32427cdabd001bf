/** Tests whether the policies of a trial open the subject that their annotation names. Anyone can write that annotation. */

import type { Direction } from '#network/policy/rules/policy-rule'
import { isEmptySelector } from '#network/policy/selector-text'
import type { Cluster } from '#objects/model/cluster'
import { keyOf, type Meta } from '#objects/model/meta'
import type { NetworkPolicy, NetworkPolicyRule } from '#objects/model/network-policy'
import { directions } from '#policies/access/access'
import { directionsOfPolicy } from '#policies/access/access-of'
import { isOfBridge, printSubject, type TrialSubject } from './trial-marks'
import { selectsAny, workloadsIn } from './trial-workloads'

/** `lasting` is the cluster without the policies of trials. */
export function opensSubject(
  cluster: Cluster,
  lasting: Cluster,
  subject: TrialSubject,
  policies: readonly Meta[],
): boolean {
  const isHere = ({ namespace }: Meta): boolean => namespace === subject.namespace
  const own = policies
    .filter((meta) => isHere(meta) && meta.kind === 'NetworkPolicy')
    .flatMap((meta) => cluster.networkPolicies.get(keyOf(meta)) ?? [])
  // A bridge opens only the pods and the directions that the files would close.
  if (subject.workload === undefined && policies.some((meta) => isHere(meta) && isOfBridge(meta))) return true
  if (subject.workload === undefined)
    return directions.every((direction) =>
      own.some((policy) => isEmptySelector(policy.podSelector) && rulesOf(policy, direction).some(allowsEverything)),
    )
  const others = [...lasting.ciliumPolicies.values(), ...lasting.calicoPolicies.values()]
  if (own.length === 0 && others.some(({ meta }) => isHere(meta))) return false
  const { pods } =
    workloadsIn(cluster, subject.namespace).find((one) => printSubject(one) === printSubject(subject)) ?? {}
  const closing = [...lasting.networkPolicies.values()].filter(
    ({ meta, podSelector }) => isHere(meta) && (isEmptySelector(podSelector) || selectsAny(podSelector, pods ?? [])),
  )
  // A workload that is not deployed has no pods to compare with the selector.
  const opening = own.filter(({ podSelector }) => pods === undefined || selectsAny(podSelector, pods))
  return directions.every(
    (direction) =>
      !closing.some((policy) => directionsOfPolicy(policy).includes(direction)) ||
      opening.some((policy) => rulesOf(policy, direction).some(admitsOutside)),
  )
}

function rulesOf(policy: NetworkPolicy, direction: Direction): readonly NetworkPolicyRule[] {
  return directionsOfPolicy(policy).includes(direction) ? policy[direction] : []
}

function allowsEverything({ peers, ports }: NetworkPolicyRule): boolean {
  return peers.length === 0 && ports.length === 0
}

/** The policies for the other ends can select the subject too, but name only pods. */
function admitsOutside({ peers }: NetworkPolicyRule): boolean {
  return peers.length === 0 || peers.some(({ kind }) => kind === 'ipBlock')
}
