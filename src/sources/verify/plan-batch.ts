/** Chooses the pods of the next batch, in an order in which any two or more of the first make progress. */

/** A node's `server` accepts all attempts, and calls the server of the next node. Its `neighbor` calls it inside the node. */
export type WantedPod = { readonly node: string; readonly role: 'server' | 'neighbor' }

export type TestPath = 'across-nodes' | 'inside-node'

/** The nodes that have not been tested on each path. */
export type Untested = Readonly<Record<TestPath, ReadonlySet<string>>>

export const maxBatchSize = 25

/** `partners` are nodes that have run a server. One of them joins a node that would otherwise be alone. */
export function planBatch(untested: Untested, partners: readonly string[]): readonly WantedPod[] {
  const across = [...untested['across-nodes']]
  const partner = across.length === 1 ? partners.filter((node) => node !== across[0]).slice(0, 1) : []
  const ring = across.length + partner.length < 2 ? [] : [...across, ...partner]
  const nodes = [...new Set([...ring, ...untested['inside-node']])].slice(0, maxBatchSize)
  const serverOf = (node: string): WantedPod => ({ node, role: 'server' })
  const neighborOf = (node: string): readonly WantedPod[] =>
    untested['inside-node'].has(node) ? [{ node, role: 'neighbor' }] : []
  const firstPair = ring.slice(0, 2)
  return [
    ...firstPair.map(serverOf),
    ...firstPair.flatMap(neighborOf),
    ...nodes.slice(firstPair.length).flatMap((node) => [serverOf(node), ...neighborOf(node)]),
  ]
}
