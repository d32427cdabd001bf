/** Adds the state of nodes to the broker's own objects. */

import { undefinedOnFailure } from '#base/failure'
import type { Context } from '#diagnosis/context/context'
import type { NodeEvidence, NodeGap } from '#diagnosis/context/node-evidence'
import { QueryError } from '#diagnosis/context/query-error'
import { withNodeEvidence } from '#diagnosis/node/node-state'
import { evidenceOfPath, type PathEvidence } from '#diagnosis/node/path-failures'
import type { PathRequest } from '#diagnosis/path/path'
import type { NodeSnapshot, SnapshotRequest } from '#objects/model/node-snapshot'
import { openSnapshot } from '#sources/snapshot-codec'
import type { Broker } from '../broker'
import { recentFailureMicros } from './read-dependencies'
import { readFailures } from './read-failures'

/** Parsing rules blocks the broker, so a request for one connection reads fewer nodes than the command line does. */
export const maxNodesPerRequest = 4
/** Each read waits about a second for the agent's next report. */
const concurrency = 32

/** Returns the context unchanged if there is no evidence. `withFailures` also reads the recent failures of the connection. */
export async function withNodesOfPath(
  broker: Broker,
  context: Context,
  { withFailures = false, ...request }: PathRequest & { readonly withFailures?: boolean },
): Promise<Context> {
  const hasAgents = (await broker.store.agents.list()).some(({ state }) => state.nodeState !== undefined)
  const wanted = hasAgents || withFailures ? tryEvidenceOfPath(context, request) : undefined
  if (wanted === undefined) return context
  const since = broker.clock.now() - recentFailureMicros
  const failures = withFailures ? await readFailures(broker, { since, ...wanted.failures }) : undefined
  if (!hasAgents && !failures?.length) return context
  const needed = hasAgents ? [...wanted.nodes, ...wanted.nodesOfFailures(failures ?? [])] : []
  return withNodes(broker, context, { nodes: [...new Set(needed)].slice(0, maxNodesPerRequest), failures })
}

type Selection = Omit<NodeEvidence, 'snapshots' | 'gaps'> & SnapshotRequest & { readonly nodes: readonly string[] }

export async function withNodes(
  broker: Broker,
  context: Context,
  { nodes, addresses = [], ...rest }: Selection,
): Promise<Context> {
  const snapshots = new Map<string, () => NodeSnapshot>()
  const gaps: NodeGap[] = []
  for (let start = 0; start < nodes.length; start += concurrency) {
    const reads = nodes.slice(start, start + concurrency).map((name) => broker.nodes.read(name, { addresses }))
    for (const { node, snapshot, gap = '' } of await Promise.all(reads)) {
      const opened = snapshot === undefined ? gap : openSnapshot(node, Buffer.from(snapshot, 'base64'))
      if (typeof opened === 'string') gaps.push({ node, reason: opened })
      else snapshots.set(node, opened)
    }
  }
  return withNodeEvidence(context, { snapshots, gaps, ...rest })
}

/** Returns the nodes and failures to read, or undefined for an invalid request, which the caller's own query then reports. */
function tryEvidenceOfPath(context: Context, request: PathRequest): PathEvidence | undefined {
  return undefinedOnFailure(() => evidenceOfPath(context, request), QueryError)
}
