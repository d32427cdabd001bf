/** Lists the contexts, namespaces, Services or workloads that a completion script offers for a command line. */

import { Failure } from '#base/failure'
import { keyOf } from '#objects/model/meta'
import type { ClusterOptions } from '#sources/cluster/kubeconfig'
import { readFrom } from '#sources/read-from'
import type { TargetList } from '#wire/map-record'
import { localBroker } from './bare-broker'
import { findCluster } from './input/read-inputs-objects'
import type { Io } from './io'

export type NameKind = 'contexts' | 'namespaces' | 'services' | 'workloads'

const listedKinds = {
  namespaces: ['Namespace'],
  services: ['Service'],
  workloads: ['Deployment', 'StatefulSet', 'DaemonSet', 'CronJob'],
}

/** Uses the files, the cluster or the broker that `words` name. An unreadable source has no names. */
export async function completeNames(io: Io, kind: NameKind, words: readonly string[]): Promise<readonly string[]> {
  try {
    return [...new Set(await readNames(io, kind, words))].filter((name) => /^[\w./:@-]+$/.test(name)).sort()
  } catch (error) {
    if (error instanceof Failure) return []
    throw error
  }
}

async function readNames(io: Io, kind: NameKind, words: readonly string[]): Promise<readonly string[]> {
  const valuesOf = (...flags: readonly string[]): readonly string[] =>
    words.flatMap((word, at) => (flags.includes(words[at - 1] ?? '') && word !== '-' && word !== '' ? word : []))
  const [[kubeconfig], [context], from] = [valuesOf('--kubeconfig'), valuesOf('--context'), valuesOf('--from', '-f')]
  const clusterFlags = { ...(kubeconfig && { kubeconfig }), ...(context && { context }) }
  if (kind === 'contexts') return (await import('#sources/cluster/kubeconfig')).listContexts(kubeconfig, process.env)
  const pick = (services: readonly string[]): readonly string[] =>
    kind === 'services' ? services : services.map((key) => key.split('/')[0] ?? '')
  if (words.includes('top') || words.includes('flows')) {
    const [broker = process.env.PORTOLAN_BROKER] = valuesOf('--broker').filter((url) => URL.canParse(url))
    const { services, workloads } = await readTargets(io, broker, clusterFlags)
    return pick(
      [...services, ...workloads].map((id) => id.replace(/\/.*\/|:\d+$/g, (part) => (part.startsWith('/') ? '/' : ''))),
    )
  }
  const chosen = from.length > 0 ? undefined : await findCluster(clusterFlags)
  const cluster = chosen
    ? (
        await (
          await import('#sources/cluster/read-cluster')
        ).readLiveCluster(
          chosen,
          { kinds: listedKinds[kind], fallbackNamespaces: [chosen.namespace] },
          { environment: process.env, say: () => {} },
        )
      ).cluster
    : (await readFrom(from)).value
  return [...cluster[kind].values()].flatMap(({ meta }) => (listedKinds[kind].includes(meta.kind) ? keyOf(meta) : []))
}

/** Without a URL, it finds the broker as the completed command would, and prints no note into the user's prompt. */
async function readTargets(io: Io, url: string | undefined, flags: ClusterOptions): Promise<TargetList> {
  const [{ openBrokerClient }, { allowDiscovery }, wire] = await Promise.all([
    import('./broker/broker-client'),
    import('./broker/discover-broker'),
    import('#wire/map-record'),
  ])
  const endDiscovery = url === undefined ? allowDiscovery({ ...io, err: () => {} }, flags) : undefined
  try {
    return await openBrokerClient({ broker: url ?? localBroker }).getJson('/api/v1/targets', wire.TargetList)
  } finally {
    endDiscovery?.()
  }
}
