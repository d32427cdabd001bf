/** Runs a packet through the kube-proxy rules of one node, for a datapath that hands it to the host's network stack. */
import { isSameIp } from '#base/ip'
import type { HostTranslation, HostTranslator } from '#objects/model/path'
import { affinityStateOf } from './affinity'
import { traceThroughNode } from './cross-node'
import { indexConntrackEntries } from './node-state'
import type { PathContext } from './path-context'

export function kubeProxyTranslator(context: PathContext): HostTranslator {
  return (node, way, packet) => {
    if (context.isPlain(node, packet)) return []
    const state = indexConntrackEntries([])
    const transits = traceThroughNode({ context, node, way, packet, state, memory: affinityStateOf([], packet) })
    return transits.flatMap(({ kind, after, share, sourceNote, verdict }): readonly HostTranslation[] => {
      if (kind !== 'delivered') return [{ kind: 'stopped', verdict: verdict() }]
      if (isSameIp(after.destination, packet.destination) && after.port === packet.port) return []
      return [{ kind: 'translated', ip: after.destination, port: after.port, share, isMasqueraded: !!sourceNote }]
    })
  }
}
