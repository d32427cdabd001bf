/** Gives a write what the review knows about a namespace: its platform, its applied policies and its pods. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Direction } from '#network/policy/rules/policy-rule'
import { refOf } from '#objects/model/meta'
import { directions } from '#policies/access/access'
import type { EditablePolicy } from '#policies/access/access-of'
import { additionAnnotation } from '#policies/files/deployed-state'
import { isGone } from '#policies/needs/lifetime'
import { isDefaultDeny } from '#policies/reconcile/own-policies'
import { usualKindOf } from '#policies/reconcile/policy-kinds'
import type { EmptiedPolicy, PrintedKind, ReconcileTarget, TargetSurroundings } from '#policies/reconcile/target'
import type { PodOwner } from '#policies/record/pod-owners'
import { platformOfView } from './cluster-platform'
import { countAddresses } from './count-addresses'
import type { Assessed } from './namespace-view'
import { hasDefaultDeny } from './namespace-view'

export const targetOfView = memoize((view: Assessed): ReconcileTarget => {
  const { namespace, root, files, parsed } = view
  const platform = platformOfView(view)
  const surroundings: TargetSurroundings = {
    hasDefaultDeny: (direction) => hasDefaultDeny(view, direction),
    isolatedBy: (policy) => isolatedBy(view, policy),
    isClosedWithout: (policies, direction) => isClosedWithout(view, policies, direction),
    isNameTaken: (kind, name) => isNameTaken(view, kind, name),
    countAddresses: (kind, names) => countAddresses(view.clusterNeeds, kind, names),
    mayDelete: (emptied) => mayDelete(view, emptied),
  }
  return { namespace, root, files, parsed, platform, kind: usualKindOf(view, platform), surroundings }
})

const nameOf = ({ meta }: EditablePolicy): string => printRef(refOf(meta))

function isolatedBy(view: Assessed, policy: EditablePolicy): readonly Direction[] {
  const halves = halvesByName(view).get(nameOf(policy)) ?? []
  return directions.filter((direction) => halves.some((half) => half.direction === direction && half.isolates))
}

const halvesByName = memoize(({ policies }: Assessed) => groupBy(policies, ({ source }) => printRef(source.object)))

function isClosedWithout(view: Assessed, policies: readonly EditablePolicy[], direction: Direction): boolean {
  if (policies.some(isDefaultDeny) || !hasDefaultDeny(view, direction)) return false
  const names = policies.map(nameOf)
  const general = policiesSelecting(view.policyIndex, direction, view.unlabeledPod.of).policies
  return general.some(({ source, isolates }) => isolates && !names.includes(printRef(source.object)))
}

function isNameTaken({ context, namespace, leftOut }: Assessed, kind: PrintedKind, name: string): boolean {
  const { ciliumPolicies, networkPolicies, namePolicies } = context.cluster
  // EKS also refuses a policy for names that has the name of a NetworkPolicy.
  const taken = kind === 'ciliumnetworkpolicy' ? ciliumPolicies : networkPolicies
  return (
    taken.has(`${namespace}/${name}`) ||
    (typeof kind !== 'string' && namePolicies.has(`${kind.kind} ${namespace}/${name}`)) ||
    leftOut.some((one) => !one.isDropped && one.policy.endsWith(` ${namespace}/${name}`))
  )
}

/** False if the policy isolates a pod that nothing else does, must replace an applied one, or has notes about a present workload. */
function mayDelete(view: Assessed, { policy, losesAccess, hasNotes }: EmptiedPolicy): boolean {
  const isNeedless = (direction: Direction): boolean =>
    isClosedWithout(view, [policy], direction) || hasOnlyAdded(view, policy, direction)
  if (!isolatedBy(view, policy).every(isNeedless)) return false
  const hasWorkload = (view.subjects.get(nameOf(policy)) ?? []).some((owner) => !isGone(view, owner))
  // `kubectl apply` deletes nothing, so only the empty policy takes the withdrawn access out of a cluster that has it.
  return !(hasWorkload && (hasNotes || (losesAccess && isAppliedWithRules(view, policy))))
}

function isAppliedWithRules({ today }: Assessed, policy: EditablePolicy): boolean {
  const name = nameOf(policy)
  return today.policyIndex.policies.some(({ source, rules }) => rules.length > 0 && printRef(source.object) === name)
}

/** True if a policy was written to add access in a namespace that is not closed, and others still isolate its pods. */
function hasOnlyAdded(view: Assessed, policy: EditablePolicy, direction: Direction): boolean {
  const name = nameOf(policy)
  const isIsolated = (owner: PodOwner): boolean =>
    policiesSelecting(view.policyIndex, direction, view.endpointOf(owner).of).policies.some(
      ({ source, isolates }) => isolates && printRef(source.object) !== name,
    )
  return additionAnnotation in policy.meta.annotations && (view.subjects.get(name) ?? []).every(isIsolated)
}
