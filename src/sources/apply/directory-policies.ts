/** Gives the plan of an apply the policies of a directory, with their owner and with what deploys them. */

import { printOrigin } from '#base/finding'
import { buildCluster } from '#objects/manifests/build-cluster'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { DirectoryPolicies } from '#policies/apply/compare-with-files'
import { ownerNamed } from '#policies/apply/ownership'
import { policyObjectsOf } from '#policies/apply/policy-object'
import { orderForApply } from '#policies/apply/policy-order'
import { parseReplaced } from '#policies/apply/replaced-policies'
import { keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import { parseAccessOf } from '#policies/store/decision-store'
import { workloadsOfStore } from '#policies/store/relate-ends'
import { storeOf } from '#policies/store/workspace'
import { unmarkedOwnerOf } from '../policies/cluster/first-owner'
import { readMarker, valuesOf } from '../policies/cluster/marker'
import type { EntryDirectory } from '../policies/open-entry-directory'
import { isWithin, realPathOf } from '../repository/boundary'
import { printedPiecesOf } from './printed-policies'

export type OpenedDirectory = {
  readonly directory: string
  readonly entry: EntryDirectory
  /** The namespaces of `-n`. */
  readonly wanted: readonly string[]
  readonly policies: readonly RawObject[]
  /** The namespaces that `policies` leaves out, and in which an apply changes nothing. */
  readonly unfinished?: readonly string[]
}

export async function readDirectoryPolicies(opened: OpenedDirectory, adopts = false): Promise<DirectoryPolicies> {
  const { directory, entry, wanted, policies } = opened
  const store = storeOf(new Map(entry.namespaces.map((name) => [name, entry.store.filesOf(name)])))
  const cluster = buildCluster(policies).value
  const { others, denies } = orderForApply(policies, cluster)
  const marker = readMarker(directory)
  const [stored, ...further] = valuesOf(marker?.owner)
  return {
    owner: ownerNamed(stored ?? (await unmarkedOwnerOf(directory))),
    aliases: stored === undefined ? [] : [...further, realPathOf(directory)],
    elsewhere: keysOutside(entry),
    replaced: valuesOf(marker?.replaced).flatMap((value) => parseReplaced(value) ?? []),
    files: policyObjectsOf([...others, ...denies], cluster),
    workloads: [...workloadsOfStore(store).values()].flat(),
    // The marks in the cluster still count, so `--adopt` takes nothing from a deployer that runs there.
    deployers: adopts ? new Map() : declaredDeployers(opened),
    namespaces: namespacesOfOpened(opened),
    isLimited: wanted.length > 0,
    unfinished: opened.unfinished,
    hasExemptions: [...store.values()].some(({ file }) => parseAccessOf(file).clusterDefault.exemptions.length > 0),
    adopts,
  }
}

/** A former owner can have applied a whole overlay, with its handwritten policies. */
function keysOutside({ store, checked }: EntryDirectory): ReadonlySet<string> {
  const policies = checked.flatMap((namespace) => {
    const { rendering } = store.filesOf(namespace)
    return 'policies' in rendering ? rendering.policies.map(({ object }) => object) : []
  })
  return new Set(policies.filter(({ origin }) => !isWithin(store.repository.directory, origin.file)).map(keyOfObject))
}

export function namespacesOfOpened({ entry, wanted, policies, unfinished }: OpenedDirectory): readonly string[] {
  const all = wanted.length > 0 ? wanted : [...entry.namespaces, ...policies.flatMap((one) => namespaceOf(one) ?? [])]
  return [...new Set(all)].filter((name) => !unfinished?.includes(name))
}

function declaredDeployers({ entry, policies }: OpenedDirectory): ReadonlyMap<string, string> {
  const byOrigin = new Map(
    printedPiecesOf(entry.store.repository).flatMap(({ by, installed, slots: [top], policies: traced }) => {
      const deployer = (by ?? installed)?.owner ?? (top?.kind === 'chart' ? 'Helm' : undefined)
      return deployer === undefined ? [] : traced.map(({ object }) => [printOrigin(object.origin), deployer] as const)
    }),
  )
  return new Map(
    policies.flatMap((policy) => {
      const deployer = byOrigin.get(printOrigin(policy.origin))
      return deployer === undefined ? [] : [[keyOfObject(policy), deployer] as const]
    }),
  )
}
