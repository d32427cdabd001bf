/** Hands a packet to kube-proxy's rules in the host's network stack, where Cilium does not replace kube-proxy. */
import { type Ip, printIp } from '#base/ip'
import { reservedIdentityNumbers } from '#network/cilium/identities/numbers'
import type { HostTranslation, PathLocation } from '#objects/model/path'
import type { NodeTables } from '../node-tables'
import { addressText, destinationText, isIcmp, type PacketRewrite, sourceText } from '../packet'
import { addRewriteStep, addStep, type PathBuilder } from '../path-builder'
import { endPath, type NextProgram } from './next-program'
import { isInLocalPodCidr } from './routes'

type Translated = Extract<HostTranslation, { readonly kind: 'translated' }>

/** `identity` is that of the sender. Undefined if kube-proxy has no rule for the packet. */
export function passToKubeProxy(draft: PathBuilder, node: NodeTables, identity: number): NextProgram | undefined {
  const { net, packet, question } = draft
  if (net.settings.replacesKubeProxy || draft.isTranslatedByHost || draft.isReply) return undefined
  if (isIcmp(packet.protocol) || packet.wrappings.length > 0) return undefined
  const way = identity === reservedIdentityNumbers.host ? 'process' : 'wire'
  const results = net.kubeProxy?.(node.name, way, packet) ?? []
  const at: PathLocation = { node: node.name, hook: 'netfilter', program: 'kube-proxy' }
  const stopped = results.find((result) => result.kind === 'stopped')
  if (stopped !== undefined) {
    addStep(draft, at, [stopped.verdict.kind, stopped.verdict.because[0].sentence])
    return endPath({ verdict: stopped.verdict, stop: { kind: 'nowhere' } })
  }
  const backends = results.filter((result) => result.kind === 'translated')
  const addressOf = ({ ip, port }: Translated): string => addressText(packet, ip, port)
  const backend = backends.find((one) => addressOf(one) === question.backend) ?? backends[0]
  if (backend === undefined) return undefined
  draft.isTranslatedByHost = true
  draft.targets.push(...backends.map((one) => ({ address: addressOf(one), share: one.share })))
  draft.share *= backend.share
  const why = `without kube-proxy-replacement, kube-proxy translates ${destinationText(packet)}`
  addRewriteStep(draft, at, [`DNAT to ${addressOf(backend)}`, why], {
    packet: { ...packet, destination: backend.ip, port: backend.port },
    changes: [{ field: 'destination', before: destinationText(packet), after: addressOf(backend), by: 'netfilter' }],
  })
  if (net.nodeOfAddress(backend.ip) === node.name) return { kind: 'to-host', node, identity }
  // The routes to pods lead to cilium_host, so masquerading takes the router address.
  const isToPods = isInLocalPodCidr(node, backend.ip)
  const { family } = backend.ip
  const own = (isToPods ? net.router(node.name, family) : undefined) ?? net.internalIp(node.name, family)
  const isMasqueraded = backend.isMasqueraded && own !== undefined
  if (isMasqueraded) {
    const reason = `kube-proxy masquerades it, so policies see node ${node.name} in place of ${printIp(packet.source)}`
    addRewriteStep(draft, at, [`source becomes ${printIp(own)}`, reason], withSource(draft, own))
  }
  const sender = isMasqueraded ? reservedIdentityNumbers.host : identity
  return isToPods
    ? { kind: 'from-host', node, identity: sender }
    : { kind: 'leave', node, identity: sender, why: 'the host’s stack routes it to the backend' }
}

function withSource({ packet }: PathBuilder, source: Ip): PacketRewrite {
  const next = { ...packet, source }
  return {
    packet: next,
    changes: [{ field: 'source', before: sourceText(packet), after: sourceText(next), by: 'netfilter' }],
  }
}
