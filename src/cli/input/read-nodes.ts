/** Adds node state to a command's context, from `--broker` or from the archives in `--from`. */
import type { Command } from 'commander'
import { badArgument, Failure } from '#base/failure'
import type { Context } from '#diagnosis/context/context'
import type { NodeEvidence } from '#diagnosis/context/node-evidence'
import { withNodeEvidence } from '#diagnosis/node/node-state'
import { readArchiveContent } from '#sources/collect-archive'
import type { Io } from '../io'
import type { NodeSelection } from './broker-nodes'

export type NodeFlags = {
  readonly broker?: string | undefined
  readonly tokenFile?: string
  readonly from?: readonly string[] | undefined
}

/** Adds --broker. PORTOLAN_BROKER alone does not enable it, so a command on files never compares them with a cluster by accident. */
export function addNodeStateOptions(command: Command): Command {
  return command
    .option('--broker <url>', 'Also use node state from this broker; without a URL, PORTOLAN_BROKER')
    .option('--token-file <file>', 'File with the token for the broker (or PORTOLAN_TOKEN)')
}

/** `select` runs only if there is a source of node state. By default it selects every node. */
export async function addNodeState(
  io: Io,
  flags: NodeFlags,
  context: Context,
  select: () => Partial<NodeSelection> = () => ({}),
): Promise<Context> {
  return withNodeEvidence(context, await readNodeEvidence(io, flags, [...context.cluster.nodes.keys()], select))
}

export async function readNodeEvidence(
  io: Io,
  { broker, tokenFile, from = [] }: NodeFlags,
  allNodes: readonly string[],
  select: () => Partial<NodeSelection>,
): Promise<NodeEvidence | undefined> {
  if (broker !== undefined) {
    const selection = { nodes: allNodes, ...select() }
    if (selection.nodes.length === 0 && allNodes.length === 0)
      throw badArgument('--broker needs the Nodes of the cluster, and the input has none; omit --from')
    const { readBrokerNodes } = await import('./broker-nodes')
    return readBrokerNodes(io, { broker, ...(tokenFile !== undefined && { tokenFile }) }, selection)
  }
  const archives = (await Promise.all(from.map(readArchiveContent))).flatMap((archive) => archive ?? [])
  if (archives.length === 0) return undefined
  const snapshots = new Map(archives.flatMap((archive) => [...archive.snapshots]))
  const reasons = new Map(archives.flatMap(({ gaps }) => gaps.map(({ node, reason }) => [node, reason])))
  const failures = archives.findLast((archive) => archive.failures !== undefined)?.failures
  const { nodes: selected = [...allNodes, ...snapshots.keys()], nodesOfFailures } = select()
  const nodes = [...new Set([...selected, ...(nodesOfFailures?.(failures ?? []) ?? [])])]
  return {
    snapshots: new Map([...snapshots].filter(([node]) => nodes.includes(node))),
    gaps: nodes
      .filter((node) => !snapshots.has(node))
      .map((node) => ({ node, reason: reasons.get(node) ?? 'it is not in the archive' })),
    failures,
  }
}

/** Reads the state of the one node that a command works on. Returns undefined without a broker or an archive. */
export async function readOneNode(
  io: Io,
  flags: NodeFlags,
  node: string,
  request: Omit<NodeSelection, 'nodes'> = {},
): Promise<NodeEvidence | undefined> {
  const evidence = await readNodeEvidence(io, flags, [node], () => request)
  const gap = evidence?.gaps.find((one) => one.node === node)
  if (gap === undefined) return evidence
  throw new Failure('cluster.unread', `the state of node ${node} cannot be read: ${gap.reason}`)
}
