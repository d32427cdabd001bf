/** The DNAT of the portmap plugin, which the computed rules of a node lack. Mirrors plugins/meta/portmap, CNI plugins 1.7. */
import { parseIp } from '#base/ip'
import { hostPortBackend } from '#network/policy/evaluate/host-port'
import { keyOf, refOf } from '#objects/model/meta'
import type { PathStep } from '#objects/model/path'
import { ownerOfAddress } from './address-owners'
import type { NodeTransit } from './cross-node'
import { destinationText, toPathPacket } from './packet'
import type { PathContext } from './path-context'
import type { Passage } from './policy-drift'

/** Undefined for a pod of another node, because only the network plugin knows whether it masquerades that call. */
export function mapHostPort(
  context: PathContext,
  { node, packet, sender, crossing }: Passage,
): { readonly crossing: NodeTransit; readonly step: PathStep } | undefined {
  if (crossing.delivered !== 'local' || crossing.tracked !== undefined) return undefined
  const { after } = crossing
  const backend = hostPortBackend(context.setting.cluster, { node, port: after.port, protocol: after.protocol })
  if (backend === undefined || !context.rulesOf(node, packet).isComputed || backend.pod === sender) return undefined
  if (sender === undefined && ownerOfAddress(context.places, after.source).kind === 'pod') return undefined
  const { pod, port } = backend
  const destination = pod.podIPs
    .flatMap((text) => parseIp(text) ?? [])
    .find(({ family }) => family === after.destination.family)
  if (destination === undefined) return undefined
  const mapped = { ...after, destination, port }
  const step: PathStep = {
    at: { node, hook: 'PREROUTING', program: 'portmap' },
    did: `DNAT to ${destinationText(mapped)}`,
    because: `port ${after.port} is a hostPort of ${keyOf(pod.meta)}; the portmap plugin is assumed to translate it`,
    packet: toPathPacket(mapped),
    changes: [
      { field: 'destination', before: destinationText(after), after: destinationText(mapped), by: 'conntrack' },
    ],
    object: refOf(pod.meta),
    origin: pod.meta.origin,
  }
  return { crossing: { ...crossing, delivered: 'forwarded', after: mapped }, step }
}
