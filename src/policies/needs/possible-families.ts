/** Finds the owners that more of their kind can follow, although the record does not prove it. */

import { memoize } from '#base/memoize'
import type { Period } from '#flows/directory'
import { generatedParts } from '#flows/generated-names'
import type { Labels } from '#flows/ip-owner'
import type { Cluster } from '#objects/model/cluster'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import { labelsOfProgram, labelsOfVersions } from '#policies/record/choose-labels'
import { commonLabels, withoutNumbers } from '#policies/record/compare-labels'
import { hasWrittenTemplate, isCounterOrId, isRoleKey } from '#policies/record/label-meanings'
import { hasTemplateKind, isUuid, type PodOwner } from '#policies/record/pod-owners'
import { programKeyOf } from '#policies/record/program-key'
import { selectorOfLabels } from '#policies/record/required-labels'
import { isValidSelector, type PodInventory, selectionOf } from '#policies/record/select-pods'
import { dayMicros } from '#policies/record/traffic'
import { anyNamespace } from '#policies/rules/rule-draft'
import type { ClusterNeeds } from './build-needs'
import { activityOf } from './owner-activity'
import { controllerOf, siblingsOf } from './sibling-workloads'

type Members = readonly [PodOwner, ...PodOwner[]]

/** A value of `labels` can be `anyValue`. `others` are the present workloads that also have these labels. */
export type PossibleFamily = {
  readonly members: Members
  /** `anyNamespace` if the members are in several. */
  readonly namespace: string
  readonly labels: Labels
  readonly others: readonly PodOwner[]
  readonly sign: FamilySign
}

/** Why more members can follow. With `controller`, each is created for its own object. `siblings` are created for the same one. */
export type FamilySign =
  | { readonly kind: 'arrivals' | 'runs' | 'no-template' | 'generated-name' }
  | { readonly kind: 'controller' | 'siblings'; readonly ownerKind: string }

export type FamilyEvidence = {
  readonly inventory: PodInventory
  readonly clusterNeeds: ClusterNeeds
  readonly context: { readonly cluster: Cluster }
}

/**
 * How alike Deployments must be: their labels differ only in numbers, or they have the same keys, or each is alone.
 * With `any-namespace`, owners of any kind need only come from one program.
 */
export type Likeness = 'versions' | 'label-keys' | 'none' | 'any-namespace'

/** Equal for owners that can be members of one family. Those without a template need only come from one program. */
export function shapeOfOwner(evidence: FamilyEvidence, owner: PodOwner, likeness: Likeness): string {
  const { inventory } = evidence
  if (likeness === 'any-namespace') {
    const key = programKeyOf(inventory, owner)
    return key === undefined ? owner.key : `${owner.kind} ${key}`
  }
  if (!hasWrittenTemplate(owner)) {
    const key = programKeyOf(inventory, owner)
    return key === undefined ? shapeOfKeys(owner) : `${owner.namespace} ${owner.kind} ${key}`
  }
  if (likeness === 'none' || !hasTemplateKind(owner)) return owner.key
  return likeness === 'versions' ? (siblingsOf(evidence, owner)?.key ?? shapeOfVersions(owner)) : shapeOfKeys(owner)
}

const shapeOfKeys = memoize(({ namespace, kind, labelSets }: PodOwner): string => {
  const [labels = {}] = labelSets.values()
  return JSON.stringify([namespace, kind, Object.keys(labels).sort()])
})

/** A proven family has its next version already. */
const shapeOfVersions = memoize(({ key, namespace, kind, members, labelSets }: PodOwner): string => {
  if (members.size > 0) return key
  const labels = Object.entries(commonLabels([...labelSets.values()])).map(
    ([name, value]) => `${name}=${isUuid(value) ? '#' : withoutNumbers(value)}`,
  )
  return JSON.stringify([namespace, kind, labels.sort()])
})

/** `members` have one shape, and one connection in common. */
export function findPossibleFamily(evidence: FamilyEvidence, members: Members): PossibleFamily | undefined {
  if (countNamespaces(members) > 1) return findFamilyOfNamespaces(evidence, members)
  if (!hasWrittenTemplate(members[0])) return findProgramFamily(evidence, members)
  const [siblings, ...others] = new Set(members.map((member) => siblingsOf(evidence, member)))
  if (siblings !== undefined && others.length === 0) {
    const sign = { kind: 'siblings', ownerKind: siblings.ownerKind } as const
    return familyOf(evidence.inventory, members, sign, labelsOfVersions(evidence.inventory, siblings.all))
  }
  return new Set(members.map(shapeOfVersions)).size === 1
    ? findVersionFamily(evidence, members)
    : findNamedFamily(evidence, members)
}

export function countNamespaces(owners: readonly PodOwner[]): number {
  return new Set(owners.map(({ namespace }) => namespace)).size
}

/** A program can give each user a namespace. Every pod that it has started in this role must have the connection. */
function findFamilyOfNamespaces(evidence: FamilyEvidence, members: Members): PossibleFamily | undefined {
  const { inventory } = evidence
  const sign = hasWrittenTemplate(members[0]) ? signOfControllers(evidence, members) : signOfProgram(evidence, members)
  const family = sign && familyOf(inventory, members, sign, labelsOfProgram(inventory, members))
  return family?.others.length === 0 ? family : undefined
}

/** Nothing fixes the labels of the next pod that a scheduler starts, so even a single series of runs gets the offer. */
function findProgramFamily(evidence: FamilyEvidence, members: Members): PossibleFamily | undefined {
  const { inventory } = evidence
  const [first, second] = members
  const sign = signOfProgram(evidence, members)
  const family = sign && familyOf(inventory, members, sign, labelsOfProgram(inventory, members))
  if (family === undefined) return undefined
  if (programKeyOf(inventory, first) !== undefined)
    return second !== undefined || dropsValue(inventory, first, family.labels) ? family : undefined
  // Without such a key, only equal label keys suggest one program, and the jobs of one chart have those too.
  const areSeries = members.every(({ hasRuns, labelSets }) => hasRuns && labelSets.size > 1)
  return second !== undefined && (sign?.kind === 'arrivals' || (areSeries && family.others.length === 0))
    ? family
    : undefined
}

function signOfProgram({ clusterNeeds }: FamilyEvidence, members: Members): FamilySign | undefined {
  const [{ kind }] = members
  if (members.some(({ hasRuns }) => hasRuns)) return { kind: 'runs' }
  if (haveAppearedInTurn(clusterNeeds, members)) return { kind: 'arrivals' }
  if (kind === 'Pod' || kind === 'Job') return members.length > 1 ? { kind: 'no-template' } : undefined
  if (members.every((member) => generatedParts(member).some(isCounterOrId))) return { kind: 'generated-name' }
  return members.length > 1 ? { kind: 'controller', ownerKind: kind } : undefined
}

/** Whether the rule for `owner` requires a value that `labels` do not, besides the name of its program. */
function dropsValue(inventory: PodInventory, owner: PodOwner, labels: Labels): boolean {
  const required = Object.entries(selectionOf(inventory, owner)?.selector.matchLabels ?? {})
  return required.some(([key, value]) => labels[key] !== value && !isRoleKey(key))
}

/** Two versions have replaced each other, or a controller has put the id of a revision into the selector of the only one. */
function findVersionFamily(evidence: FamilyEvidence, members: Members): PossibleFamily | undefined {
  const { inventory, clusterNeeds } = evidence
  const [first, second] = members
  if (second !== undefined) {
    const differ =
      new Set(members.map(({ labelSets }) => JSON.stringify(commonLabels([...labelSets.values()])))).size > 1
    if (!differ || !haveAppearedInTurn(clusterNeeds, members)) return undefined
    return familyOf(
      inventory,
      members,
      { kind: 'arrivals' },
      labelsOfVersions(inventory, members) ?? labelsOfProgram(inventory, members),
    )
  }
  const ownerKind = controllerOf(evidence, first)?.kind
  if (
    ownerKind === undefined ||
    !Object.values(selectionOf(inventory, first)?.selector.matchLabels ?? {}).some(isCounterOrId)
  )
    return undefined
  const family = familyOf(inventory, members, { kind: 'controller', ownerKind }, labelsOfProgram(inventory, members))
  return family?.others.length === 0 ? family : undefined
}

/**
 * The services of one application have the same label keys and a common connection too. So this demands more: a sign that
 * more will follow, and that every present workload with their labels has the connection.
 */
function findNamedFamily(evidence: FamilyEvidence, members: Members): PossibleFamily | undefined {
  const { inventory } = evidence
  const haveArrived = countArrivals(evidence.clusterNeeds, members) >= minSeries
  const sign = signOfControllers(evidence, members) ?? (haveArrived ? ({ kind: 'arrivals' } as const) : undefined)
  const family = sign && familyOf(inventory, members, sign, labelsOfProgram(inventory, members))
  return family?.others.length === 0 ? family : undefined
}

function signOfControllers(evidence: FamilyEvidence, members: Members): FamilySign | undefined {
  const present = members.filter(({ running }) => running.size > 0)
  const controllers = present.flatMap((member) => controllerOf(evidence, member) ?? [])
  const [ownerKind, otherKind] = new Set(controllers.map(({ kind }) => kind))
  // The components of one installation have the same controlling object.
  const haveOwnObjects =
    new Set(controllers.map(({ name }, at) => `${present[at]?.namespace}/${name}`)).size === present.length
  return ownerKind !== undefined && otherKind === undefined && haveOwnObjects
    ? { kind: 'controller', ownerKind }
    : undefined
}

function familyOf(
  inventory: PodInventory,
  members: Members,
  sign: FamilySign,
  labels: Labels | undefined,
): PossibleFamily | undefined {
  if (labels === undefined || !isValidSelector(selectorOfLabels(labels))) return undefined
  const own = new Set(members)
  const namespace = countNamespaces(members) > 1 ? anyNamespace : members[0].namespace
  const matching = ownersOfEnd(inventory, { kind: 'labels', namespace, labels })
  return { members, namespace, labels, sign, others: matching.filter((other) => !isGone(other) && !own.has(other)) }
}

/** Two are no series: an application that gains one service has two arrivals. */
const minSeries = 3

/** First flows can be hours apart by chance. */
const arrivalGapMicros = dayMicros / 2

function isGone({ running, isScheduled }: PodOwner): boolean {
  return running.size === 0 && !isScheduled
}

/** One began after another had ended, or much later than another. */
function haveAppearedInTurn(needs: ClusterNeeds, owners: readonly PodOwner[]): boolean {
  const periods = periodsOf(needs, owners)
  const lastStart = periods.reduce((time, { from }) => Math.max(time, from), 0)
  return periods.some(
    ({ from, until, isRunning }) => lastStart > from + arrivalGapMicros || (!isRunning && lastStart > until),
  )
}

/** Owners that began at about the same time count once. */
function countArrivals(needs: ClusterNeeds, owners: readonly PodOwner[]): number {
  const starts = periodsOf(needs, owners)
    .map(({ from }) => from)
    .sort((a, b) => a - b)
  return starts.filter((start, at) => start > (starts[at - 1] ?? Number.NEGATIVE_INFINITY) + arrivalGapMicros).length
}

function periodsOf(needs: ClusterNeeds, owners: readonly PodOwner[]): readonly (Period & { isRunning: boolean })[] {
  return owners.flatMap((owner) => {
    const use = activityOf(needs, owner)
    return use === undefined ? [] : { from: use.firstSeen, until: use.lastSeen, isRunning: owner.running.size > 0 }
  })
}
