/** What every command that prints a trial shares: the choice between `--from` and the cluster, and the form of its output. */

import type { Cluster } from '#objects/model/cluster'
import { hasRealPods } from '#objects/model/pod'
import type { ClusterOptions } from '#sources/cluster/kubeconfig'
import { findCluster, selectsLiveCluster } from '../input/read-inputs-objects'
import type { Io } from '../io'
import { printData } from '../output'

export type TrialOutput = 'text' | 'wide' | 'json' | 'yaml'
export function printManifests(io: Io, items: readonly object[], output: TrialOutput): void {
  if (output === 'json' || output === 'yaml') io.out(printData({ apiVersion: 'v1', kind: 'List', items }, output))
  else io.out(items.map((manifest) => `---\n${printData(manifest, 'yaml')}`).join(''))
}

/** Whether the cluster is read although `--from` has these objects. */
export async function readsCluster(flags: ClusterOptions, files: Cluster): Promise<boolean> {
  return selectsLiveCluster(flags) || (!isExport(files) && (await findCluster(flags)) !== undefined)
}

function isExport({ pods, nodes }: Cluster): boolean {
  return hasRealPods({ pods }) || [...nodes.values()].some(({ meta }) => !meta.assumed.includes('*'))
}
