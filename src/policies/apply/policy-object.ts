/** A policy as an apply sees it: the manifest that the API server takes, and the parsed rules if Portolan evaluates its kind. */

import { isRecord, recordOf, sortedJson } from '#base/json'
import { buildCluster } from '#objects/manifests/build-cluster'
import { fromCalicoStorage } from '#objects/manifests/kinds/calico/stored-form'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { Cluster } from '#objects/model/cluster'
import type { Labels } from '#objects/model/meta'
import { haveSameMeaning, nameOfPolicy, policiesOf, policyKinds } from '#policies/files/deployed-state'
import type { Policy } from '#policies/files/policy-fate'
import { keyOfObject, refOfManifest } from '#policies/files/policy-manifest'

/** The place of a parsed policy in a `Cluster`. */
type ClusterEntry = { readonly map: (typeof policyKinds)[number]; readonly key: string; readonly policy: Policy }

export type PolicyObject = {
  /** `KIND NAMESPACE/NAME`, or `KIND NAME`. */
  readonly key: string
  /** It is empty for a cluster-wide policy. */
  readonly namespace: string
  readonly name: string
  readonly labels: Labels
  readonly annotations: Labels
  readonly manifest: RawObject
  readonly parsed: ClusterEntry | undefined
}

/** `cluster` has the parsed form of the manifests. */
export function policyObjectsOf(
  manifests: readonly RawObject[],
  cluster: Cluster = buildCluster(manifests).value,
): readonly PolicyObject[] {
  const entries = new Map<string, ClusterEntry>()
  for (const map of policyKinds)
    for (const [key, policy] of policiesOf(cluster, map)) entries.set(nameOfPolicy(policy), { map, key, policy })
  return manifests
    .map(fromCalicoStorage)
    .map((manifest) => policyObjectOf(manifest, entries.get(keyOfObject(manifest))))
}

export function policyObjectOf(manifest: RawObject, parsed?: ClusterEntry): PolicyObject {
  const { namespace = '', name } = refOfManifest(manifest)
  const { labels, annotations } = recordOf(manifest.value.metadata)
  const marks = { labels: recordOf(labels) as Labels, annotations: recordOf(annotations) as Labels }
  return { key: keyOfObject(manifest), namespace, name, ...marks, manifest, parsed }
}

/** Returns the cluster after some policies have been deleted, and others written. */
export function clusterAfter(
  cluster: Cluster,
  deleted: readonly PolicyObject[],
  written: readonly PolicyObject[],
): Cluster {
  const maps = new Map(policyKinds.map((map) => [map, new Map(policiesOf(cluster, map))]))
  for (const { parsed } of deleted) if (parsed) maps.get(parsed.map)?.delete(parsed.key)
  for (const { parsed } of written) if (parsed) maps.get(parsed.map)?.set(parsed.key, parsed.policy)
  return { ...cluster, ...Object.fromEntries(maps) }
}

/** The fields that decide what a policy does. Only Cilium has `specs`. */
export function rulesOf({ manifest: { value } }: PolicyObject): object {
  return Object.fromEntries(Object.entries(value).filter(([field]) => field === 'spec' || field === 'specs'))
}

/**
 * Whether the applied policy has the rules of the file. The API server adds defaults, which the parsed forms share.
 * Portolan does not parse every field of the other kinds, so the applied one must also have all fields of the file.
 */
export function hasRulesOf(applied: PolicyObject, file: PolicyObject): boolean {
  const isSame = file.parsed !== undefined && haveSameMeaning(applied.parsed?.policy, file.parsed.policy)
  if (file.parsed?.map === 'networkPolicies') return isSame
  if (isSame) return hasFields(rulesOf(applied), rulesOf(file))
  return sortedJson(rulesOf(applied)) === sortedJson(rulesOf(file))
}

/** The API server can drop an empty field. */
function hasFields(whole: unknown, part: unknown): boolean {
  if (Array.isArray(part)) return part.every((one, at) => Array.isArray(whole) && hasFields(whole[at], one))
  if (isRecord(part)) return Object.entries(part).every(([key, one]) => hasFields(recordOf(whole)[key], one))
  return part === null || part === undefined || part === whole
}
