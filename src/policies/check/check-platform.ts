/** The `platform` line stores where cluster DNS, the nodes and the API server are. It can be an assumption, or be out of date. */

import { containsEnd } from '#policies/access/beyond'
import type { StoredFile } from '#policies/store/decision-store'
import { ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import { accessPathOf } from '#policies/store/decisions'
import { everyNamespace } from '#policies/store/lines/cluster-default-lines'
import { wordOfEnd } from '#policies/store/lines/end-word'
import { dnsLinesOf, type NamespaceLine } from '#policies/store/lines/namespace-line'
import { storeOf } from '#policies/store/workspace'
import type { CheckedFiles, ObjectFacts } from './known-ends'
import type { AddressesDiffer, DnsDiffers, LineConflict } from './verdict'

export type PlatformConflict = DnsDiffers | AddressesDiffer

export function conflictsOfPlatforms(
  { workspace, objects }: CheckedFiles,
  namespaces: readonly string[],
): readonly PlatformConflict[] {
  if (objects === undefined) return []
  return ownFilesOf(storeOf(workspace)).flatMap((file) => conflictsOfPlatform(file, objects, namespaces))
}

/** Returns what the rules of a file need, and its `platform` line lacks. Without `namespaces`, all of its own count. */
export function conflictsOfPlatform(
  file: StoredFile,
  objects: ObjectFacts,
  namespaces?: readonly string[],
): readonly PlatformConflict[] {
  const { context, rows, clusterDefault } = parseAccessOf(file)
  const { platform } = context
  const claimed: readonly NamespaceLine[] = [
    ...[...context.namespaces.values()].filter(({ name }) => namespaces?.includes(name) ?? true),
    ...(clusterDefault.line === undefined
      ? []
      : [{ name: everyNamespace, ingress: 'closed', egress: 'closed' } as const]),
  ]
  const [first] = claimed
  if (first === undefined) return []
  const path = accessPathOf(file.path)
  const querying = claimed.find((line) => dnsLinesOf(line, platform).length > 0)
  const resolvers = querying === undefined ? [] : objects.findLackedResolvers(platform)
  const ofDns: readonly DnsDiffers[] =
    querying === undefined || resolvers.length === 0
      ? []
      : [{ kind: 'dns-differs', namespace: querying.name, path, lacked: resolvers }]

  // Cilium's entities stand for these ends, and the rules have no addresses.
  const stored = platform.hasCiliumPolicies ? {} : { nodes: platform.nodes, 'api-server': platform.apiServers }
  const ofAddresses = (['nodes', 'api-server'] as const).flatMap((end): readonly AddressesDiffer[] => {
    const known = stored[end]
    const isAllowed = (): boolean =>
      rows.some(
        ({ row }) => row.verb !== 'deny' && [...row.clients, ...row.servers].some((word) => word.pattern?.kind === end),
      )
    if (known === undefined || !isAllowed()) return []
    const lacked = (objects.addresses()[end === 'nodes' ? 'nodes' : 'apiServers'] ?? [])
      .filter((address) => !known.some((one) => containsEnd(one, address)))
      .flatMap((address) => wordOfEnd(address)?.text ?? [])
    return lacked.length === 0 ? [] : [{ kind: 'addresses-differ', namespace: first.name, path, end, lacked }]
  })
  return [...ofDns, ...ofAddresses]
}

/** True if a connection fails because of what the `platform` line lacks. */
export function isCausedBy(cause: PlatformConflict, conflict: LineConflict): boolean {
  if (cause.kind === 'dns-differs') return conflict.kind === 'lookup-fails' && conflict.queries.length === 0
  return conflict.kind === 'end-denies' && conflict.connection.some((word) => word.split(':')[0] === cause.end)
}
