/** One side of a change: what its files deploy to every namespace. */

import { sortedJson } from '#base/json'
import { QueryError } from '#diagnosis/context/query-error'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { type Cluster, emptyCluster } from '#objects/model/cluster'
import type { Deployed } from '#policies/files/deployed-objects'
import { joinDeployed, versionsOf } from '#policies/files/deployed-objects'
import { haveSameMeaning, meaningOf, policiesOf, policyKinds } from '#policies/files/deployed-state'
import type { Policy } from '#policies/files/policy-fate'
import { keyOfObject, refOfManifest } from '#policies/files/policy-manifest'
import type { DeployerState, RenderedPolicy, UnreadSource } from '#policies/files/rendering'
import { meshEntriesOf } from '#policies/needs/mesh-configuration'
import type { Decisions, StoredDecision } from '#policies/store/decisions'
import { decisionsOfWorkspace } from '#policies/store/join-decisions'
import type { NamespaceInput, Workspace } from '#policies/store/workspace'
import { appliedInput, parseInput, rejectBrokenDecisions } from '#policies/store/workspace'
import { subjectAnnotation, trialLabel, untilAnnotation } from '#policies/trial/trial-marks'

export type SideFiles = {
  readonly inputOf: (namespace: string) => NamespaceInput
  /** The directories that start the paths in its messages, the longest first. */
  readonly prefixes: readonly string[]
  /** Reads any file of the repository, by its path without a prefix. */
  readonly textOf?: (path: string) => string | undefined
  /** The custom resources whose pods the input may lack. */
  readonly operatorResources?: readonly RawObject[]
  /** Every source of the reviewed directory that was not read, whichever namespace it is for. */
  readonly allUnread?: readonly StrayUnread[]
}

/** Unless it `hasNamespace`, it can deploy to any. */
export type StrayUnread = UnreadSource & { readonly hasNamespace: boolean }

export type NamespaceDoubt = { readonly namespace: string; readonly message: string }

export type ChangeSide = {
  readonly workspace: Workspace
  /** Only the policies. */
  readonly policies: Cluster
  /** The names of those whose deployment would also delete them. */
  readonly prunable: ReadonlySet<string>
  /** The names of those that a merge does not deploy. */
  readonly appliedByHand: ReadonlySet<string>
  /** The names of those that Flux or Argo CD deploys as soon as they are merged. */
  readonly deployedByMerge: ReadonlySet<string>
  /** Only for a base: the names of the policies that its files have, and that only the change deploys. */
  readonly arriving?: ReadonlySet<string>
  /** The keys of the cluster's objects that belong to the units which were not rendered. */
  readonly settled?: ReadonlySet<string>
  /** By the name of the policy. */
  readonly sourceKeys: ReadonlyMap<string, RenderedPolicy['sourceKeys']>
  /** Its Flux Kustomizations, Applications and releases, by their marks. */
  readonly owners: ReadonlyMap<string, DeployerState>
  readonly deployed: Deployed | undefined
  readonly decisions: Decisions
  /** The path of a decision's file in the repository. */
  readonly fileOf: (decision: StoredDecision) => string
  readonly textOf: SideFiles['textOf']
  readonly operatorResources: readonly RawObject[]
  readonly unread: readonly (UnreadSource & { readonly namespace: string })[]
  readonly allUnread: readonly StrayUnread[]
  readonly doubts: readonly NamespaceDoubt[]
}

export function sideOf(
  { inputOf, prefixes, textOf, operatorResources = [], allUnread = [] }: SideFiles,
  namespaces: readonly string[],
): ChangeSide {
  const workspace = new Map(namespaces.map((name) => [name, inputOf(name)]))
  const parsed = [...workspace].map(([namespace, input]) => ({ namespace, ...parseInput(namespace, input) }))
  const joined = policyKinds.map((kind) => [
    kind,
    new Map(parsed.flatMap(({ cluster }) => [...policiesOf(cluster, kind)])),
  ])
  const rendered = parsed.flatMap(({ rendering }) => rendering?.policies ?? [])
  const withoutPrefix = (word: string): string => word.slice(prefixes.find((one) => word.startsWith(one))?.length ?? 0)
  return {
    workspace,
    policies: { ...emptyCluster, ...Object.fromEntries(joined) },
    prunable: namesOf(rendered.filter(({ isPrunable }) => isPrunable)),
    appliedByHand: namesOf(rendered.filter(({ isAppliedByHand }) => isAppliedByHand)),
    deployedByMerge: namesOf(rendered.filter(({ isDeployedByMerge }) => isDeployedByMerge)),
    sourceKeys: new Map(rendered.map(({ object, sourceKeys }) => [keyOfObject(object), sourceKeys])),
    owners: new Map(parsed.flatMap(({ sources }) => [...(sources.owners ?? [])])),
    deployed: joinDeployed(new Map(parsed.map(({ namespace, deployed }) => [namespace, deployed]))),
    decisions: decisionsOfWorkspace(workspace),
    fileOf: ({ place }) => withoutPrefix(place.replace(/:\d+$/, '')),
    textOf,
    operatorResources,
    unread: parsed.flatMap(({ namespace, sources }) =>
      (sources.unread ?? []).map((source) => ({ ...source, namespace })),
    ),
    allUnread,
    doubts: parsed.flatMap(({ namespace, doubts }) =>
      doubts.map(({ message }) => ({ namespace, message: message.replaceAll(/[^\s'"(]+/g, withoutPrefix) })),
    ),
  }
}

function namesOf(policies: readonly RenderedPolicy[]): ReadonlySet<string> {
  return new Set(policies.map(({ object }) => keyOfObject(object)))
}

/**
 * Wraps the files, so that the applied policies replace those of a namespace that fails to parse.
 * It adds the message to `errors`. A change must be able to repair a broken file.
 */
export function toleratingErrors(files: SideFiles, errors: Set<string>): SideFiles {
  const inputOf = (namespace: string): NamespaceInput => {
    try {
      const input = files.inputOf(namespace)
      parseInput(namespace, input)
      rejectBrokenDecisions(input)
      return input
    } catch (error) {
      if (!(error instanceof QueryError)) throw error
      errors.add(error.message)
      return appliedInput()
    }
  }
  return { ...files, inputOf }
}

export function haveSameEffect(first: Policy | undefined, second: Policy | undefined): boolean {
  return haveSameMeaning(first, second) && (first && marksOf(first)) === (second && marksOf(second))
}

export function effectOf(policy: Policy): string {
  return meaningOf(policy) + marksOf(policy)
}

/**
 * Returns the metadata that affects an object's meaning, as text.
 * For a policy, that is the marks of a trial. For a network set or a CIDR group, it is the labels by which rules name it.
 */
function marksOf({ meta: { labels, annotations, kind } }: Policy): string {
  const marks = kind.includes('Policy')
    ? [labels[trialLabel], annotations[untilAnnotation], annotations[subjectAnnotation]]
    : labels
  return sortedJson(marks)
}

/** The text of each workload, Service and setting, with its namespace. */
export function objectTextsOf({ deployed }: ChangeSide): ReadonlyMap<string, string> {
  const texts = new Map<string, string>()
  for (const { objects, namespaces } of versionsOf(deployed)) {
    for (const object of objects) texts.set(JSON.stringify(object.value), refOfManifest(object).namespace ?? '')
    for (const [name, { meta }] of namespaces)
      texts.set(sortedJson([name, meta.labels, meshEntriesOf(meta.annotations)]), name)
  }
  return texts
}
