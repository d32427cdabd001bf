/** The workloads and Services that a change removes, also those of a release whose chart was not read. */

import type { KnownService, KnownWorkload } from '#flows/directory'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import type { Cluster } from '#objects/model/cluster'
import { keyOf, type Meta } from '#objects/model/meta'
import { workloadsOf } from '#policies/files/deployed-objects'
import { ownerMarkOf } from '#policies/files/policy-fate'
import { printOwner } from '#policies/record/pod-owners'
import type { ChangeSide, NamespaceDoubt } from './side'

type ComparedSources = Readonly<Record<'base' | 'head', ChangeSide>> &
  Readonly<Record<'changedSources' | 'removedSources', ChangeSide['unread']>> & {
    readonly newDoubts: readonly NamespaceDoubt[]
  }

/** The applied objects of the unread releases that the change deletes. No render of the base has them. */
export type Uninstalled = { readonly workloads: readonly KnownWorkload[]; readonly services: readonly KnownService[] }

export function uninstalledBy(applied: Cluster, sources: ComparedSources): Uninstalled {
  const doubted = doubtedNamespaces(sources)
  const removed = sources.removedSources.filter(({ mark, namespace }) => mark !== undefined && !doubted.has(namespace))
  if (removed.length === 0) return { workloads: [], services: [] }
  const isRemoved = (object: { readonly meta: Meta } | undefined): boolean =>
    object !== undefined && removed.some((source) => isInstalledBy(source, object.meta))
  const { workloads, services } = directoryOfCluster(applied)
  return {
    workloads: workloads.filter((one) => isRemoved(applied.workloads.get(printOwner(one)))),
    services: services.filter((one) => isRemoved(applied.services.get(keyOf(one)))),
  }
}

/** Helm marks an object with its release, and Flux also with its HelmRelease. */
function isInstalledBy({ name, mark, namespace }: ChangeSide['unread'][number], meta: Meta): boolean {
  const { 'helm.toolkit.fluxcd.io/namespace': home, 'helm.toolkit.fluxcd.io/name': release } = meta.labels
  return namespace === meta.namespace && (mark === ownerMarkOf(meta) || name === `HelmRelease ${home}/${release}`)
}

/**
 * Returns the workloads that the change removes, as `printOwner` names them.
 * What the head merely fails to render is not retired, and neither is a workload that changes its kind.
 */
export function retiredWorkloads(sources: ComparedSources, uninstalled: Uninstalled): ReadonlySet<string> {
  const kept = new Set(workloadsOf(sources.head.deployed).map(keyOf))
  const doubted = doubtedNamespaces(sources)
  const removed = [...workloadsOf(sources.base.deployed), ...uninstalled.workloads].filter(
    (workload) => !kept.has(keyOf(workload)) && !doubted.has(workload.namespace),
  )
  return new Set(removed.map(printOwner))
}

function doubtedNamespaces({ base, changedSources, newDoubts }: ComparedSources): ReadonlySet<string> {
  const failed = changedSources.filter(({ failure }) => failure !== undefined)
  // Only the former version of a chart may be at hand.
  const unread = changedSources.filter(({ name }) => !base.unread.some((source) => source.name === name))
  return new Set([...newDoubts, ...failed, ...unread].map(({ namespace }) => namespace))
}
