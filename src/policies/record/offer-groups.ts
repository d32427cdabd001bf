/** Guesses which pods are one application that more can join. A guess is only an offer, and merges no workloads. */

import { groupBy } from '#base/group-by'
import { generatedParts } from '#flows/generated-names'
import type { Labels } from '#flows/ip-owner'
import type { Cluster } from '#objects/model/cluster'
import { type GroupMembers, labelsOfProgram, labelsOfSiblings } from './choose-labels'
import { withoutNumbers } from './compare-labels'
import { hasWrittenTemplate, isCommonKey, isCounterOrId, isCreatedAnew, isRoleKey, type Label } from './label-meanings'
import { type Behavior, behaveAlike, countArrivals, haveCommonPeer } from './owner-behavior'
import { type GroupSign, isMember, isOfOneObject, labelsOfEveryPod, membersOfSet, type PodGroup } from './pod-groups'
import { hasTemplateKind, isUuid, type PodOwner, printOwner } from './pod-owners'
import { programKeyOf } from './program-key'
import { anyNamespace, anyValue, selectorOfLabels } from './required-labels'
import { isValidSelector, type PodInventory, selectableLabels, selectionOf } from './select-pods'

type Clues = {
  readonly inventory: PodInventory
  readonly cluster: Cluster
  readonly behaviors: ReadonlyMap<PodOwner, Behavior>
}

type CandidateGroup = { readonly members: GroupMembers; readonly labels: Labels | undefined; readonly sign: GroupSign }

/** Returns groups that share no member. The clearest sign comes first, and a later one sees only the owners that are left. */
export function offerGroups(clues: Clues): readonly PodGroup[] {
  const owners = [...clues.inventory.byKey.values()].filter((owner) => !owner.isHostNetwork && owner.labelSets.size > 0)
  const free = new Set(owners)
  const ofObjects = takeGroups(clues, [bySharedService, byOwningObject, byVersions], free)
  const across = takeGroups(clues, [byProgramInAnyNamespace], new Set(free)).filter(({ offer }) => offer?.isAlike)
  const others = takeGroups(clues, [byProgram, byArrivals, byProgramInAnyNamespace], free)
  return [...ofObjects, ...across.reduce((groups, whole) => withWhole(clues.inventory, groups, whole), others)]
}

type GroupFinder = (clues: Clues, owners: readonly PodOwner[]) => readonly CandidateGroup[]

/** Returns the groups that these signs suggest among the `free` owners, and takes their members out of that set. */
function takeGroups(clues: Clues, finders: readonly GroupFinder[], free: Set<PodOwner>): readonly PodGroup[] {
  const groups: PodGroup[] = []
  for (const find of finders)
    for (const { members, labels = {}, sign } of find(clues, [...free])) {
      if (Object.keys(labels).length === 0 || !isValidSelector(selectorOfLabels(labels))) continue
      const set = { namespace: countNamespaces(members) > 1 ? anyNamespace : members[0].namespace, labels }
      const all = membersOfSet(clues.inventory, set)
      const own = new Set(members)
      const isStranger = (owner: PodOwner): boolean => !free.has(owner) || (!own.has(owner) && owner.running.size > 0)
      if (all.length === 0 || all.some(isStranger)) continue
      for (const member of all) free.delete(member)
      groups.push({ ...set, offer: { sign, isAlike: isOfOneObject(sign) || behaveAlike(clues.behaviors, all) } })
    }
  return groups
}

/** Replaces the groups of single namespaces by the group across namespaces that has all of their members. */
function withWhole(inventory: PodInventory, groups: readonly PodGroup[], whole: PodGroup): readonly PodGroup[] {
  const isInWhole = (owner: PodOwner): boolean => isMember(whole, owner)
  const parts = groups.filter((group) => membersOfSet(inventory, group).some(isInWhole))
  const isPart = (group: PodGroup): boolean =>
    group.namespace !== anyNamespace && membersOfSet(inventory, group).every(isInWhole)
  if (parts.length === 0 || !parts.every(isPart)) return groups
  return [...groups.filter((group) => !parts.includes(group)), { ...whole, parts }]
}

/**
 * Proposes a group for the operator's workloads behind each Service.
 * An operator's Service that does not name one of its workloads is meant for several, such as the pools of one cluster.
 */
function bySharedService(clues: Clues, owners: readonly PodOwner[]): readonly CandidateGroup[] {
  const { inventory } = clues
  const made = owners.filter((owner) => isMadeByProgram(clues, owner) && !isCreatedAnew(owner))
  const byNamespace = groupBy(made, ({ namespace }) => namespace)
  const candidates = inventory.index.services.flatMap(
    ({ namespace, name, selector, deletedAt }): readonly CandidateGroup[] => {
      if (selector === null || deletedAt !== null || !byNamespace.has(namespace)) return []
      const labels = selectableLabels(inventory, selector)
      const [first, ...others] =
        byNamespace.get(namespace)?.filter((owner) => isMember({ namespace, labels }, owner)) ?? []
      if (first === undefined || (others.length === 0 && !admitsSiblings(inventory, first, labels))) return []
      return [{ members: [first, ...others], labels, sign: { kind: 'service', service: name } }]
    },
  )
  const countLabels = ({ labels = {} }: CandidateGroup): number => Object.keys(labels).length
  return candidates.sort((a, b) => b.members.length - a.members.length || countLabels(a) - countLabels(b))
}

/**
 * Proposes a group for the workloads with one controller and one role.
 * An operator can create a workload for each replica of one role.
 */
function byOwningObject(clues: Clues, owners: readonly PodOwner[]): readonly CandidateGroup[] {
  const keyOf = (owner: PodOwner): string | undefined => {
    const controller = controllerOf(clues, owner)
    const role = withoutNumbers(roleOf(owner).join() || owner.name.replace(/-[a-z]{1,2}$/, ''))
    return controller && `${owner.namespace} ${owner.kind} ${controller.kind} ${controller.name} ${role}`
  }
  return setsOf(owners, keyOf).flatMap((members) => {
    const ownerKind = controllerOf(clues, members[0])?.kind ?? ''
    const labels = labelsOfSiblings(clues.inventory, members)
    return members.length < 2 ? [] : { members, labels, sign: { kind: 'siblings', ownerKind } }
  })
}

/**
 * Proposes a group for the pods that one program starts in a namespace.
 * A scheduler or an operator marks the pods that it starts with a label key.
 */
function byProgram(clues: Clues, owners: readonly PodOwner[]): readonly CandidateGroup[] {
  return setsOf(owners, (owner) => programOf(clues, owner)?.concat(owner.namespace)).flatMap((members) =>
    candidatesOfProgram(clues, members),
  )
}

/** Proposes a group for the pods that one program starts in several namespaces, such as one for each user. */
function byProgramInAnyNamespace(clues: Clues, owners: readonly PodOwner[]): readonly CandidateGroup[] {
  return setsOf(owners, (owner) => programOf(clues, owner))
    .filter((members) => countNamespaces(members) > 1 && programKeyOf(clues.inventory, members[0]) !== undefined)
    .flatMap((members) => candidatesOfProgram(clues, members))
}

function candidatesOfProgram(clues: Clues, members: GroupMembers): readonly CandidateGroup[] {
  const { inventory } = clues
  const [first, second] = members
  const sign = signOfProgram(clues, members)
  const hasKey = programKeyOf(inventory, first) !== undefined
  const labels = sign && withoutSpareKey(inventory, members, labelsOfProgram(inventory, members))
  if (sign === undefined || labels === undefined) return []
  if (second === undefined) {
    const own = hasWrittenTemplate(first) ? labelsOfSiblings(inventory, members) : hasKey ? labels : undefined
    return own && droppedLabels(inventory, first, own).length > 0 ? [{ members, labels: own, sign }] : []
  }
  // Without such a key, only equal label keys suggest one program, and the jobs of one chart have those too.
  const areSeries = members.every(({ hasRuns, labelSets }) => hasRuns && labelSets.size > 1)
  const isShown = hasKey || areSeries || sign.kind === 'arrivals' || sign.kind === 'controller'
  return isShown && (sign.kind === 'runs' || haveCommonPeer(clues.behaviors, members))
    ? [{ members, labels, sign }]
    : []
}

/** Returns the labels without a key of any value, if the others are the program's own and select the same owners. */
function withoutSpareKey(
  inventory: PodInventory,
  [{ namespace }]: GroupMembers,
  labels: Labels | undefined,
): Labels | undefined {
  if (labels === undefined) return undefined
  const valued = Object.fromEntries(Object.entries(labels).filter(([, value]) => value !== anyValue))
  const count = (some: Labels): number => membersOfSet(inventory, { namespace, labels: some }).length
  return !Object.keys(valued).every(isCommonKey) && count(valued) === count(labels) ? valued : labels
}

function signOfProgram(clues: Clues, members: GroupMembers): GroupSign | undefined {
  const [first, second] = members
  const controller = controllerOf(clues, first)
  if (controller !== undefined) {
    // The components of one installation have the same controlling object.
    const objects = new Set(members.map((member) => `${member.namespace}/${controllerOf(clues, member)?.name}`))
    return objects.size === members.length ? { kind: 'controller', ownerKind: controller.kind } : undefined
  }
  if (members.some(({ hasRuns }) => hasRuns)) return { kind: 'runs' }
  if (countArrivals(clues.behaviors, members) > 1) return { kind: 'arrivals' }
  if (first.kind === 'Pod' || first.kind === 'Job') return second && { kind: 'no-template' }
  if (members.every((member) => generatedParts(member).some(isCounterOrId))) return { kind: 'generated-name' }
  return second && { kind: 'controller', ownerKind: first.kind }
}

/** Workloads whose labels differ only in numbers, and that have appeared in turn. */
function byVersions(clues: Clues, owners: readonly PodOwner[]): readonly CandidateGroup[] {
  const { inventory } = clues
  return setsOf(
    owners.filter(hasTemplateKind),
    (owner) => `${owner.namespace} ${owner.kind} ${labelsWithoutNumbers(owner)}`,
  )
    .filter((members) => haveArrived(clues, members, 2))
    .map(
      (members): CandidateGroup => ({
        members,
        sign: { kind: 'arrivals' },
        labels: labelsOfSiblings(inventory, members),
      }),
    )
    .filter(({ members, labels = {} }) => members.some((one) => droppedLabels(inventory, one, labels).length > 0))
}

/** Two are no series: an application that gains one service has two arrivals. */
const minSeries = 3

/** Workloads that one label key tells apart, and that have appeared in turn. */
function byArrivals(clues: Clues, owners: readonly PodOwner[]): readonly CandidateGroup[] {
  const { inventory } = clues
  return setsOf(owners.filter(hasTemplateKind), (owner) =>
    programKeyOf(inventory, owner)?.concat(` ${owner.namespace}`),
  )
    .filter((members) => haveArrived(clues, members, minSeries))
    .map((members) => ({ members, sign: { kind: 'arrivals' }, labels: labelsOfProgram(inventory, members) }))
}

function haveArrived({ behaviors }: Clues, members: GroupMembers, times: number): boolean {
  return countArrivals(behaviors, members) >= times && haveCommonPeer(behaviors, members)
}

/** Returns the owners with equal keys, without those that have none. */
function setsOf(owners: readonly PodOwner[], keyOf: (owner: PodOwner) => string | undefined): readonly GroupMembers[] {
  return [...groupBy(owners, keyOf)].flatMap(([key, members]) => (key === undefined ? [] : [members]))
}

function countNamespaces(owners: readonly PodOwner[]): number {
  return new Set(owners.map(({ namespace }) => namespace)).size
}

/** Returns the object that controls a workload, such as an operator's custom resource. */
export function controllerOf(
  { cluster }: Pick<Clues, 'cluster'>,
  owner: PodOwner,
): Pick<PodOwner, 'kind' | 'name'> | undefined {
  const workload = hasTemplateKind(owner) ? cluster.workloads.get(printOwner(owner)) : undefined
  return workload?.meta.ownerReferences.find(({ controller }) => controller)
}

function isMadeByProgram(clues: Clues, owner: PodOwner): boolean {
  return !hasWrittenTemplate(owner) || controllerOf(clues, owner) !== undefined
}

/** Returns a text that is equal for the owners that one program starts in one role. */
function programOf(clues: Clues, owner: PodOwner): string | undefined {
  if (!isMadeByProgram(clues, owner)) return undefined
  const mark = programKeyOf(clues.inventory, owner) ?? Object.keys(labelsOfEveryPod(owner)).sort()
  const role = roleOf(owner).filter(([, value]) => !value.includes(owner.name) && !isCounterOrId(value))
  return JSON.stringify([owner.kind, controllerOf(clues, owner)?.kind, mark, role])
}

function roleOf(owner: PodOwner): readonly Label[] {
  return Object.entries(labelsOfEveryPod(owner)).filter(([key]) => isRoleKey(key) || /(?:role|component)$/i.test(key))
}

/** A generated suffix can lack a digit. */
const lettersOfSuffix = /\b[bcdfghjklmnpqrstvwxz]{5}\b/g

function labelsWithoutNumbers(owner: PodOwner): string {
  return Object.entries(labelsOfEveryPod(owner))
    .map(([key, value]) => `${key}=${isUuid(value) ? '#' : withoutNumbers(value).replaceAll(lettersOfSuffix, '#')}`)
    .join()
}

/** Returns the labels that the owner's own rules require and `labels` do not, besides the name of its program. */
function droppedLabels(inventory: PodInventory, owner: PodOwner, labels: Labels): readonly Label[] {
  const required = Object.entries(selectionOf(inventory, owner)?.selector.matchLabels ?? {})
  return required.filter(([key, value]) => labels[key] !== value && (!isRoleKey(key) || isCounterOrId(value)))
}

/** True if the owner's own rules require a label with its name, which `labels` do without. */
function admitsSiblings(inventory: PodInventory, owner: PodOwner, labels: Labels): boolean {
  const namesIt = ([, value]: Label): boolean => `-${owner.name}`.endsWith(`-${value}`)
  return (
    !Object.values(labels).some((value) => `${value}-`.startsWith(`${owner.name}-`)) &&
    droppedLabels(inventory, owner, labels).some(namesIt)
  )
}
