/**
 * Chooses the one selector by which policies name a workload, as subject and as peer. It holds for the next revision, and
 * excludes other workloads where possible.
 */

import { compareText } from '#base/text'
import type { DirectoryIndex } from '#flows/directory'
import type { Labels } from '#flows/ip-owner'
import { stableLabels } from '#flows/stable-labels'
import { isIdentityLabel, parseLabelFilter } from '#network/cilium/identities/label-filter'
import type { Mesh } from '#network/istio/enrollment'
import type { PluginView } from '#network/policy/evaluate/plugin-view'
import { explainBadName } from '#objects/manifests/kinds/names'
import { type LabelSelector, matchesSelector, type SelectorExpression } from '#objects/model/selector'
import { findMergedChildren, isChild, nameChildren } from './child-pods'
import { labelsOfOwner } from './choose-labels'
import { findRuns } from './find-runs'
import { type FlowCollector, indexObservedPods, recordedPods } from './gather-flows'
import { changesWithRelease, releaseKeys } from './label-meanings'
import type { Grouping } from './pod-groups'
import { differingKeys, groupPodOwners, type PodOwner, type PodOwners } from './pod-owners'
import type { PolicyKind } from './policy-name'
import { selectorOfLabels } from './required-labels'
import { jobNameLabel, selectJob } from './select-job'
import { findSuccessions } from './successions'

export type PodSelection = {
  readonly selector: LabelSelector
  readonly owner: PodOwner
  /** Workloads that no label distinguishes from the owner, sorted. */
  readonly others: readonly PodOwner[]
  /** Those of `others` that differ only in a label which names one run. No selector can exclude their next run. */
  readonly laterRuns?: readonly PodOwner[]
  /** The labels of a release that exclude another workload. The owner's next release can take the excluded value. */
  readonly fragileKeys: readonly string[]
  /** The owner has no selector, and one revision does not show which of its several labels last. */
  readonly isDoubtful: boolean
}

export type PodInventory = Grouping & {
  readonly kind: PolicyKind
  readonly view?: PluginView | undefined
  /** Whether the policy engine can select on a label key. */
  readonly isSeen: (key: string) => boolean
  readonly selections: Map<PodOwner, PodSelection | undefined>

  /** The kinds of workload that the objects list. */
  readonly listedKinds?: ReadonlySet<string>
  /** Set if some pods are in a service mesh, or will be. */
  readonly mesh?: Mesh | undefined
}

/**
 * Groups the known and the recorded pods by their owners.
 * `ciliumLabels` is the `labels` setting of Cilium, if that is the engine.
 */
export function buildPodInventory(collector: FlowCollector, kind: PolicyKind, ciliumLabels?: string): PodInventory {
  const index: DirectoryIndex = indexObservedPods(collector)
  // Cilium identities include only some labels, and a selector on any other label matches nothing.
  const filter = kind === 'networkpolicy' && ciliumLabels === undefined ? undefined : parseLabelFilter(ciliumLabels)
  const isSeen = (key: string): boolean =>
    filter === undefined || isIdentityLabel({ source: 'k8s', key, value: '' }, filter)
  const owners = groupPodOwners(index, recordedPods(collector), { isRun: findRuns(index, collector) })
  return { ...owners, kind, isSeen, selections: new Map() }
}

/** The inventory of the ledger, in which pods and runs that replace each other have one owner. */
export function buildLastingInventory(collector: FlowCollector, kind: PolicyKind, ciliumLabels?: string): PodInventory {
  const plain = buildPodInventory(collector, kind, ciliumLabels)
  const { isRun } = plain
  const recorded = recordedPods(collector)
  const ownerless = [...plain.index.pods, ...recorded].filter(({ workload }) => (workload?.kind ?? 'Pod') === 'Pod')
  const pods = ownerless.some(isChild) ? ownerless : []
  const childNames = findMergedChildren(plain, pods)
  const parted = childNames.size === 0 ? plain : groupPodOwners(plain.index, recorded, { isRun, childNames })
  const { seriesNames, formerNames } = findSuccessions(parted, collector)
  const owners =
    seriesNames.size === 0 ? parted : groupPodOwners(plain.index, recorded, { isRun, childNames, seriesNames })
  for (const [key, formerName] of formerNames) {
    const series = owners.byKey.get(key)
    if (series === undefined) continue
    if (formerName !== series.name) series.formerNames.add(formerName)
  }
  nameChildren(owners, pods)
  return { ...plain, ...owners }
}

/** Returns the selector for an owner's pods, or undefined if no label can select them. */
export function selectionOf(inventory: PodInventory, owner: PodOwner): PodSelection | undefined {
  const { selections } = inventory
  if (!selections.has(owner)) selections.set(owner, select(inventory, owner))
  return selections.get(owner)
}

function select(inventory: PodInventory, owner: PodOwner): PodSelection | undefined {
  const own = ownSelector(inventory, owner)
  const required = own ?? selectorOfLabels(labelsOfOwner(inventory, owner, sharedLabels(inventory, owner)))
  const { matchLabels, matchExpressions } = required
  const count = Object.keys(matchLabels).length
  const isEmpty = count + matchExpressions.length === 0
  const job = isEmpty && inventory.isSeen(jobNameLabel) && selectJob(inventory, owner)
  if (job) return { ...job, owner, fragileKeys: [], isDoubtful: false }
  // Edited flow files can have names and labels that the API server would reject.
  if (isEmpty || !isValidSelector(required) || !isValidNamespace(owner.namespace)) return undefined
  const selector = { matchLabels, matchExpressions: [...matchExpressions] }
  const others: PodOwner[] = []
  const laterRuns = new Set<PodOwner>()
  const fragileKeys = new Set<string>()
  for (const other of ownersMatching(inventory, owner.namespace, selector)) {
    if (other === owner) continue
    const exclusions: SelectorExpression[] = []
    for (const labels of other.labelSets.values()) {
      if (!matchesSelector({ matchLabels, matchExpressions: [...selector.matchExpressions, ...exclusions] }, labels))
        continue
      const exclusion = exclusionOf(inventory, owner, other, labels)
      const namesOneRun = exclusion !== undefined && excludesOneRun(other, exclusion)
      if (namesOneRun) laterRuns.add(other)
      if (exclusion === undefined || namesOneRun) {
        if (!others.includes(other)) others.push(other)
        continue
      }
      exclusions.push(exclusion)
      const [key, value] = [exclusion.key, exclusion.values[0]]
      if (value !== undefined && changesWithRelease(owner, key, value)) fragileKeys.add(key)
    }
    selector.matchExpressions.push(...exclusions)
  }
  selector.matchExpressions.sort((a, b) => compareText(`${a.key} ${a.values}`, `${b.key} ${b.values}`))
  const hasRevisions =
    owner.labelSets.size > owner.running.size && differingKeys(owner).some((key) => !owner.runKeys.has(key))
  return {
    selector,
    owner,
    others,
    laterRuns: [...laterRuns],
    fragileKeys: [...fragileKeys],
    isDoubtful: own === undefined && count > 1 && !hasRevisions,
  }
}

/** True if the expression excludes only one run of the owner. The next has another value, and matches again. */
function excludesOneRun({ hasRuns, runKeys }: PodOwner, { key, operator }: SelectorExpression): boolean {
  return operator === 'NotIn' && hasRuns && runKeys.has(key)
}

/** The workloads of a namespace that have or had a pod which a selector matches, sorted. */
export function ownersMatching({ byLabel }: PodOwners, namespace: string, selector: LabelSelector): PodOwner[] {
  const lists = Object.entries(selector.matchLabels).map(([key, value]) => byLabel.get(`${namespace} ${key}=${value}`))
  return lists
    .reduce<readonly PodOwner[]>((a, b = []) => (b.length < a.length ? b : a), byLabel.get(namespace) ?? [])
    .filter(({ labelSets }) => [...labelSets.values()].some((labels) => matchesSelector(selector, labels)))
    .sort((a, b) => compareText(a.key, b.key))
}

function ownSelector(inventory: PodInventory, { selector }: PodOwner): LabelSelector | undefined {
  if (selector === undefined) return undefined
  const usable = (labels: Labels): Labels => selectableLabels(inventory, stableLabels(labels))
  const matchLabels = usable(selector.matchLabels)
  const matchExpressions = selector.matchExpressions.filter(({ key }) => key in usable({ [key]: '' }))
  return Object.keys(matchLabels).length + matchExpressions.length === 0 ? undefined : { matchLabels, matchExpressions }
}

/** The labels of all pods and runs. If the owner was relabeled completely, those of its running pods. */
function sharedLabels(inventory: PodInventory, { labelSets, running, runKeys }: PodOwner): Labels {
  const [ever, now] = [labelSets, running].map((sets) => {
    const [first = {}, ...rest] = [...sets.values()].filter((one) => Object.keys(one).length > 0 && areValidLabels(one))
    return Object.entries(selectableLabels(inventory, first)).filter(
      ([key, value]) => !runKeys.has(key) && !releaseKeys.has(key) && rest.every((labels) => labels[key] === value),
    )
  })
  return Object.fromEntries((ever?.length ? ever : now) ?? [])
}

/**
 * Returns an expression that excludes the pods of `other` with these labels, and no pod of the owner.
 * It prefers a label that the other workload keeps, and then one that the owner lacks.
 */
function exclusionOf(
  inventory: PodInventory,
  owner: PodOwner,
  other: PodOwner,
  labels: Labels,
): SelectorExpression | undefined {
  const own = [...owner.labelSets.values()]
  const isAbsent = (key: string): boolean => own.every((one) => !Object.hasOwn(one, key))
  const rankOf = ([key, value]: readonly [string, string]): number =>
    Number(other.runKeys.has(key) && !isAbsent(key)) * 8 +
    Number(changesWithRelease(other, key, value)) * 4 +
    Number([...other.labelSets.values()].some((one) => one[key] !== value)) * 2 +
    Number(!isAbsent(key)) +
    Number(other.selector?.matchLabels[key] === undefined) / 2
  const [best] = Object.entries(selectableLabels(inventory, labels))
    .filter(([key, value]) => areValidLabels({ [key]: value }) && own.every((one) => one[key] !== value))
    .sort((a, b) => rankOf(a) - rankOf(b))
  if (best === undefined) return undefined
  const [key, value] = best
  return isAbsent(key) ? { key, operator: 'DoesNotExist', values: [] } : { key, operator: 'NotIn', values: [value] }
}

/** Removes the labels that change with a release. This is for a pod of another cluster, whose workload is unknown. */
export function withoutReleaseLabels(labels: Labels): Labels {
  return Object.fromEntries(Object.entries(labels).filter(([key]) => !releaseKeys.has(key)))
}

export function selectableLabels({ isSeen }: Pick<PodInventory, 'isSeen'>, labels: Labels): Labels {
  return Object.fromEntries(Object.entries(labels).filter(([key]) => isSeen(key)))
}

/** The fix for a workload that no selector can match. */
export function labelAdvice({ kind, name }: PodOwner): string {
  const place = kind === 'Pod' ? 'pod' : 'pod template'
  return `add the label app.kubernetes.io/name=${name.slice(0, 63).replace(/[^A-Za-z0-9]+$/, '')} to its ${place}`
}

export function isValidNamespace(name: string): boolean {
  return explainBadName('Namespace', name) === undefined
}

const word = /^[A-Za-z0-9](?:[-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$/

/** Validates labels as the API server does (apimachinery 1.34, pkg/util/validation). */
export function areValidLabels(labels: Labels): boolean {
  return Object.entries(labels).every(([key, value]) => isLabelKey(key) && (value === '' || word.test(value)))
}

export function isValidSelector({ matchLabels, matchExpressions }: LabelSelector): boolean {
  return areValidLabels(matchLabels) && matchExpressions.every(({ key }) => isLabelKey(key))
}

function isLabelKey(key: string): boolean {
  const [name = '', prefix, ...more] = key.split('/').reverse()
  return more.length === 0 && word.test(name) && (prefix === undefined || explainBadName('label', prefix) === undefined)
}
