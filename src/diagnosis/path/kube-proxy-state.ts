/** Parses the conntrack entries and session affinity lists given for kube-proxy nodes. */

import type { Finding } from '#base/finding'
import { pluralize } from '#base/text'
import { badRequest } from '#diagnosis/context/query-error'
import { kubeProxyPathFinding } from '#network/kube-proxy/path/findings'
import { type ConntrackEntry, parseConntrackLines } from '#network/netfilter/trace/hooks/conntrack-entry'
import type { Cluster } from '#objects/model/cluster'
import type { StateTableEntry } from '#objects/model/path'

/** One `--state` file, with its node if the user named one. */
export type StateDumpFile = { readonly node?: string; readonly file: string; readonly text: string }

type State = {
  readonly conntrack: ReadonlyMap<string, readonly ConntrackEntry[]>
  readonly remembered: readonly StateTableEntry[]
  readonly findings: readonly Finding[]
}

export function parseKubeProxyState(cluster: Cluster, state: readonly StateDumpFile[]): State {
  const conntrack = new Map<string, readonly ConntrackEntry[]>()
  const remembered: StateTableEntry[] = []
  const findings: Finding[] = []
  for (const given of state) {
    const node = nodeOf(given, cluster)
    const list = recentList(given)
    if (list !== undefined) {
      const lines = given.text.split('\n').filter((line) => line.trim() !== '')
      remembered.push(...lines.map((row) => ({ node, table: `xt_recent ${list}`, row: row.trim(), isNew: false })))
      continue
    }
    const { entries, badLines } = parseConntrackLines(given.text)
    conntrack.set(node, [...(conntrack.get(node) ?? []), ...entries])
    if (badLines.length > 0) {
      const message = `${given.file}: skipped ${pluralize(badLines.length, 'line')} not in conntrack format, starting at line ${badLines[0]}`
      findings.push(
        kubeProxyPathFinding('path.state-bad-line', message, 'dump the table with conntrack -L, without -o xml'),
      )
    }
  }
  return { conntrack, remembered, findings }
}

/** In a single-node cluster, the node need not be named. */
function nodeOf({ node, file }: StateDumpFile, { nodes }: Cluster): string {
  const [only, second] = nodes.keys()
  if (node !== undefined) return node
  if (only !== undefined && second === undefined) return only
  throw badRequest(`--state ${file} does not specify a node; use NODE=FILE`)
}

/** A `recent` list is a file under /proc/net/xt_recent, named after the list. */
function recentList({ file, text }: StateDumpFile): string | undefined {
  return /^src=\S+ ttl: \d+ last_seen:/.test(text.trimStart()) ? file.split(/[\\/]/).at(-1) : undefined
}
