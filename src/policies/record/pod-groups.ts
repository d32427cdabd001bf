/** A group is the present and future pods with some labels, which are one application. Only the user can state one. */

import { memoize } from '#base/memoize'
import type { Labels } from '#flows/ip-owner'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { commonKeys, commonLabels } from './compare-labels'
import { hasWrittenTemplate } from './label-meanings'
import type { PodOwner, PodOwners } from './pod-owners'
import { anyNamespace, anyValue, hasRequiredLabels, labelsText } from './required-labels'

/** `namespace` is a name or `anyNamespace`. A value of `labels` can be `anyValue`, and without labels it is every pod. */
export type LabeledPods = { readonly namespace: string; readonly labels: Labels }

export type PodGroup = LabeledPods & {
  /** Set if the group is only offered. It then changes no rule. */
  readonly offer?: GroupOffer
  /** For an offer across namespaces: the offers for the single namespaces that have several of its members. */
  readonly parts?: readonly PodGroup[]
}

export type GroupOffer = {
  readonly sign: GroupSign
  /** False if the members have no peer in common, or each have their own, as tenants do. */
  readonly isAlike: boolean
}

/** Why more members can follow. With `controller`, each is created for its own object. `siblings` are created for the same one. */
export type GroupSign =
  | { readonly kind: 'arrivals' | 'runs' | 'no-template' | 'generated-name' }
  | { readonly kind: 'controller' | 'siblings'; readonly ownerKind: string }
  | { readonly kind: 'service'; readonly service: string }

/** True if the members are the parts of one object, and not its instances. */
export function isOfOneObject(sign: GroupSign | undefined): boolean {
  return sign?.kind === 'service' || sign?.kind === 'siblings'
}

/** The first group that has an owner counts. */
export type Grouping = PodOwners & { readonly groups?: readonly PodGroup[] }

export function isStated(group: PodGroup | undefined): boolean {
  return group !== undefined && group.offer === undefined
}

export function groupOf({ groups }: Grouping, owner: PodOwner | undefined): PodGroup | undefined {
  return owner && groups && groupsWith(groups)(owner)[0]
}

const groupsWith = memoize((groups: readonly PodGroup[]) =>
  memoize((owner: PodOwner) => groups.filter((group) => isMember(group, owner))),
)

export function statedGroupOf(grouping: Grouping, owner: PodOwner | undefined): PodGroup | undefined {
  const group = groupOf(grouping, owner)
  return isStated(group) ? group : undefined
}

/**
 * Returns the stated group in which another member can take this one's place, so that its connections outlive it.
 * The workloads that people deploy into one namespace do not replace each other.
 */
export function groupStandingFor(grouping: Grouping, owner: PodOwner): PodGroup | undefined {
  const group = statedGroupOf(grouping, owner)
  return Object.keys(group?.labels ?? {}).length > 0 || !hasWrittenTemplate(owner) ? group : undefined
}

/** True if every pod of the owner is in the set. */
export function isMember(set: LabeledPods, owner: PodOwner): boolean {
  const { namespace, isHostNetwork } = owner
  return !isHostNetwork && includesPods(set, { namespace, labels: labelsOfEveryPod(owner) })
}

/** Returns the owners in a set, with those that have ended. */
export function membersOfSet({ byKey, byLabel }: PodOwners, set: LabeledPods): readonly PodOwner[] {
  const near = set.namespace === anyNamespace ? [...byKey.values()] : (byLabel.get(set.namespace) ?? [])
  return near.filter((owner) => isMember(set, owner))
}

/** True if `outer` has every pod of `inner`, which can be the metadata of one pod. */
export function includesPods(outer: LabeledPods, inner: LabeledPods): boolean {
  const hasNamespace = outer.namespace === anyNamespace || outer.namespace === inner.namespace
  return hasNamespace && hasRequiredLabels(outer.labels, inner.labels)
}

export function hasPod(set: LabeledPods | undefined, endpoint: Endpoint): boolean {
  return set !== undefined && endpoint.kind === 'pod' && includesPods(set, endpoint.pod.meta)
}

/** Returns the text that `--group` takes. */
export function printGroup({ namespace, labels }: LabeledPods): string {
  return `${namespace}/${labelsText(labels) || '*'}`
}

/** Returns the labels of its running pods, or else of the recorded ones. One that differs between them has `anyValue`. */
export const labelsOfEveryPod = memoize(({ running, labelSets, hasRuns }: PodOwner): Labels => {
  const sets = [...(running.size > 0 && !hasRuns ? running : labelSets).values()]
  return { ...Object.fromEntries(commonKeys(sets).map((key) => [key, anyValue])), ...commonLabels(sets) }
})

export function namesOfMembers(owners: PodOwners, set: LabeledPods): readonly string[] {
  const nameOf = ({ namespace, name, childName = name }: PodOwner): string =>
    namespace === set.namespace ? childName : `${namespace}/${childName}`
  return membersOfSet(owners, set).map(nameOf).sort()
}
