/** The review of one directory of a repository reports that directory. The rest supplies only peers and their policies. */

import { printRef } from '#base/finding'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { CompiledPolicy } from '#network/policy/rules/policy-rule'
import type { Cluster } from '#objects/model/cluster'
import { policiesByName } from '#policies/files/deployed-state'
import type { ListedItem } from '#policies/items/item'
import { type Need, ownersOf, subjectOf } from '#policies/needs/need'
import { printOwner } from '#policies/record/pod-owners'
import type { Outcome } from './close-namespaces'

export type OwnPart = { readonly outcome: Outcome; readonly namespaces: ReadonlySet<string> }

/** `own` has the objects of the directory. */
export function ownPartOf(outcome: Outcome, own: Cluster): OwnPart {
  const policies = policiesByName(own)
  const objects = [...own.workloads.values(), ...own.pods.values(), ...policies.values()]
  const namespaces = new Set(objects.map(({ meta }) => meta.namespace))
  const { verdictOf, policyIndex, endpointOf } = outcome.assessment
  const isOwnPolicy = ({ source }: CompiledPolicy): boolean => policies.has(printRef(source.object))
  const isOwnNeed = (need: Need): boolean =>
    ownersOf(need).some(
      (owner) => own.workloads.has(printOwner(owner)) || own.pods.has(`${owner.namespace}/${owner.name}`),
    ) ||
    verdictOf(need).obstacles.some(({ direction }) => {
      const { owner } = subjectOf(need, direction)
      return owner && policiesSelecting(policyIndex, direction, endpointOf(owner).of).policies.some(isOwnPolicy)
    })
  const isOwn = ({ section, connections, parts, namespace }: ListedItem): boolean => {
    if (section === 'guarantee') return true
    if (connections.length > 0) return connections.some(isOwnNeed)
    return parts.length > 0 ? parts.some(({ policy }) => isOwnPolicy(policy)) : namespaces.has(namespace)
  }
  const items = outcome.items.filter(isOwn)
  return {
    outcome: { ...outcome, items },
    namespaces: new Set([...namespaces, ...items.map(({ namespace }) => namespace)]),
  }
}
