/** Finds the nodes that join the cluster, or become ready, during a recording. */

import { errorMessageOf } from '#base/failure'
import type { ClusterClient } from '../cluster/client'
import { type ApiObject, type Informer, objectKey, startInformer } from '../cluster/informer'
import { type ClusterNode, parseNode } from '../own-pods/own-pod'
import { findRivalJob, type JobPlan, listRecordingJobs, whyUnsupported } from './plan-jobs'

type JoinOptions = Pick<JobPlan, 'nodeSelector' | 'skipped' | 'maxNodes'> & {
  readonly client: ClusterClient
  /** The nodes that have a Job. */
  readonly recorded: ReadonlySet<string>
  readonly join: (node: string) => void
  readonly warn: (message: string) => void
}

export function watchJoiningNodes(options: JoinOptions): Informer {
  const { client, recorded, maxNodes = Number.POSITIVE_INFINITY } = options
  const skipped = new Set(options.skipped.map(({ node }) => node))
  const warned = new Set<string>()

  async function findObstacle(node: ClusterNode): Promise<string | undefined> {
    const rival = findRivalJob(node, await listRecordingJobs(client))
    if (rival !== undefined) return `has the Job ${objectKey(rival)} already, and its kernel allows only one agent`
    return recorded.size < maxNodes ? undefined : `is beyond the limit of ${maxNodes} nodes`
  }

  async function consider(object: ApiObject): Promise<void> {
    const node = parseNode(object)
    // A new node gets its Job before it is ready, so that the agent starts before the first pods do.
    const isStillSkipped = skipped.has(node.name) && (!node.isReady || whyUnsupported(node) !== undefined)
    if (recorded.has(node.name) || isStillSkipped) return
    const obstacle =
      whyUnsupported(node) ??
      (await findObstacle(node).catch((error: unknown) => `has no Job, because ${errorMessageOf(error)}`))
    if (obstacle === undefined) return options.join(node.name)
    if (!warned.has(node.name)) options.warn(`node ${node.name} ${obstacle}; the review reports a gap for its pods`)
    warned.add(node.name)
  }

  // One node at a time, so that the limit holds when several join together.
  let queue = Promise.resolve()
  return startInformer(client, {
    path: '/api/v1/nodes',
    labelSelector: options.nodeSelector,
    isForgetful: true,
    upsert(object) {
      queue = queue.then(() => consider(object))
    },
    // The agents' streams fail for the same reason, and report it.
    error: () => undefined,
  })
}
