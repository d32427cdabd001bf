/**
 * Resolves named egress ports across all pods, regardless of the rule's peers. Mirrors Endpoint.GetNamedPort and
 * NamedPortMultiMap in pkg/types/portmap.go, Cilium 1.16 to 1.19. Since 1.20, the peer's own ports are used
 * (cilium#44429).
 */

import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import type { Cluster } from '#objects/model/cluster'
import { keyOf } from '#objects/model/meta'
import { type NamedPort, namedPorts, type Pod } from '#objects/model/pod'

export type ClusterPortNames = {
  /** The protocol and name of every named port. */
  readonly known: ReadonlySet<string>
  /** The named ports that have the same number in all pods. */
  readonly ports: readonly NamedPort[]
  /** Names with conflicting numbers, with an example pod per number. Such a name resolves to no port. */
  readonly disputed: ReadonlyMap<string, ReadonlyMap<number, string>>
}

export const clusterPortNames = memoize(gatherNames)

function gatherNames({ pods }: Cluster): ClusterPortNames {
  const byName = new Map<string, { readonly port: NamedPort; readonly numbers: Map<number, string> }>()
  for (const pod of pods.values()) {
    if (!isInIpcache(pod)) continue
    for (const port of namedPorts(pod)) {
      const key = namedPortKey(port)
      const there = getOrAdd(byName, key, () => ({
        port: { ...port, name: port.name.toLowerCase() },
        numbers: new Map(),
      }))
      if (!there.numbers.has(port.port)) there.numbers.set(port.port, keyOf(pod.meta))
    }
  }
  const all = [...byName]
  return {
    known: new Set(byName.keys()),
    ports: all.filter(([, { numbers }]) => numbers.size === 1).map(([, { port }]) => port),
    disputed: new Map(all.filter(([, { numbers }]) => numbers.size > 1).map(([key, { numbers }]) => [key, numbers])),
  }
}

export function namedPortKey({ protocol, name }: NamedPort): string {
  return `${protocol} ${name.toLowerCase()}`
}

/** Whether any pod defines the name, even with conflicting numbers. */
export function isPortNameDefined({ known }: ClusterPortNames, port: NamedPort): boolean {
  return known.has(namedPortKey(port))
}

/** The agent learns named ports from the pods in its ipcache (pkg/ipcache, pkg/k8s/watchers/pod.go). */
export function isInIpcache({ hostNetwork, podIPs, phase }: Pod): boolean {
  return !hostNetwork && podIPs.length > 0 && phase !== 'Succeeded' && phase !== 'Failed'
}

/** Explains a port name that pods map to different numbers. Returns undefined if there is no conflict. */
export function explainPortNameConflict({ disputed }: ClusterPortNames, name: string): string | undefined {
  for (const protocol of ['TCP', 'UDP', 'SCTP'] as const) {
    const numbers = disputed.get(`${protocol} ${name}`)
    if (numbers === undefined) continue
    const text = [...numbers].map(([port, pod]) => `${protocol} ${port} in ${pod}`)
    return `pods use the name ${name} for different ports (${joinWithLimit(text, 3)}), so it matches no port in egress rules`
  }
  return undefined
}
