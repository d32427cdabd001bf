/** Compares the verdict of the policies with that of the rules that a policy agent wrote on a node. */

import { type Ip, isSameIp } from '#base/ip'
import type { PacketOrigin } from '#network/netfilter/trace/trace-branch'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { sendingFrom } from '#network/policy/evaluate/endpoint-facts'
import { endpointOfIp } from '#network/policy/evaluate/prepare-policies'
import { keyOf } from '#objects/model/meta'
import type { PathStep } from '#objects/model/path'
import type { Pod } from '#objects/model/pod'
import type { Verdict } from '#objects/model/trace'
import { ownerOfAddress } from './address-owners'
import { checkPolicy, type PolicyStep } from './check-policy'
import type { NodeTransit } from './cross-node'
import { afterDnat } from './netfilter-steps'
import type { TransitPacket } from './packet'
import type { PathContext } from './path-context'
import type { PolicyCheckInput } from './policy-agent-view'

/** A packet's passage through one node. `sender` is set on the node of the sending pod. */
export type Passage = {
  readonly node: string
  readonly way: PacketOrigin
  readonly packet: TransitPacket
  readonly sender?: Pod | undefined
  readonly crossing: NodeTransit
}

/** Unlike `endpointOfIp`, this also knows the tunnel and bridge addresses of nodes. */
export function endpointAt({ policies, places, setting }: PathContext, ip: Ip): Endpoint {
  const endpoint = endpointOfIp(policies, ip)
  const owner = endpoint.kind === 'address' ? ownerOfAddress(places, ip) : undefined
  const node = owner?.kind === 'node' ? setting.cluster.nodes.get(owner.node) : undefined
  return node === undefined ? endpoint : sendingFrom({ kind: 'node', node }, ip)
}

/** The egress check of the pod or process that sends from this node. */
export function egressCheck(context: PathContext, passage: Passage): PolicyCheckInput | undefined {
  const { node, way, sender, crossing } = passage
  if (sender === undefined && way !== 'process') return undefined
  const packet = isSeenBeforeDnat(context, passage) ? passage.packet : afterDnat(passage.packet, crossing.after)
  const source: Endpoint = sender === undefined ? endpointAt(context, packet.source) : { kind: 'pod', pod: sender }
  const device = sender === undefined ? `node ${node}` : keyOf(sender.meta)
  const target = endpointAt(context, packet.destination)
  return { direction: 'egress', source, target, packet, node, device, sent: passage.packet }
}

/** A plugin that filters on the pod's interface sees the address that the pod called. The evaluator does this for a ClusterIP. */
function isSeenBeforeDnat({ policies, places }: PathContext, { sender, packet }: Passage): boolean {
  if (sender === undefined || policies.semantics.view?.seesClusterIps !== true) return false
  const owner = ownerOfAddress(places, packet.destination)
  return owner.kind !== 'service' || !owner.isClusterIp
}

/** The ingress check of the pod or process that receives on this node. */
export function ingressCheck(context: PathContext, passage: Passage): PolicyCheckInput | undefined {
  const { node, sender, crossing } = passage
  const packet = context.policies.semantics.filtersBeforeSnat
    ? afterDnat(passage.packet, crossing.after)
    : crossing.after
  const owner = ownerOfAddress(context.places, packet.destination)
  if ((owner.kind !== 'pod' && owner.kind !== 'node') || owner.node !== node) return undefined
  // Policy treats a hairpin connection as coming from the pod itself, even after SNAT.
  const isHairpin = sender !== undefined && isSameIp(packet.destination, passage.packet.source)
  const source: Endpoint = isHairpin ? { kind: 'pod', pod: sender } : endpointAt(context, packet.source)
  const [target, device]: readonly [Endpoint, string] =
    owner.kind === 'pod'
      ? [{ kind: 'pod', pod: owner.pod }, keyOf(owner.pod.meta)]
      : [endpointAt(context, packet.destination), `node ${node}`]
  return { direction: 'ingress', source, target, packet, node, device }
}

/** Evaluates one direction. If the agent's rules on the node let the packet pass, they decide. */
export function applyPolicy(context: PathContext, { crossing }: Passage, input: PolicyCheckInput): PolicyStep {
  const checked = checkPolicy(context, input)
  const { step, result } = checked
  const { policyAgent } = context.setting
  const { hops } = crossing
  if (result.decision !== 'denied' || !hops.some(({ at }) => policyAgent?.isPolicyChain(at.chain ?? ''))) return checked
  const cause = policyAgent?.explain(input.node, { checks: [{ ...input, result }], drop: undefined })
  if (cause === undefined) return checked
  const policy = { direction: input.direction, decision: 'allowed' } as const
  return { result, step: { ...step, did: 'not enforced', policy, because: cause.sentence } }
}

type Stop = { readonly steps: readonly PathStep[]; readonly verdict: Verdict }

/** Explains a drop in the agent's chains: by the policy that denies the packet, or by what the agent has missed. */
export function explainPolicyDrop(context: PathContext, passage: Passage): Stop | undefined {
  const { policyAgent } = context.setting
  const { node, crossing } = passage
  if (policyAgent === undefined || crossing.kind === 'unknown' || crossing.tracked !== undefined) return undefined
  const drop = crossing.verdict()
  if (!policyAgent.isPolicyChain(drop.because[0].at?.chain ?? '')) return undefined
  const checks = [egressCheck(context, passage), ingressCheck(context, passage)].flatMap((input) =>
    input === undefined ? [] : { ...input, ...checkPolicy(context, input) },
  )
  const denial = checks.find(({ result }) => result.decision === 'denied')
  if (denial?.verdict !== undefined) {
    const { because, kind } = denial.verdict
    return { steps: [denial.step], verdict: { kind, because: [...because, drop.because[0]] } }
  }
  if (checks.length === 0 || checks.some(({ result }) => result.decision === 'unknown')) return undefined
  const cause = policyAgent.explain(node, { checks, drop, nearestAllow: crossing.nearestAllow() })
  return cause && { steps: [], verdict: { kind: drop.kind, because: [cause, ...drop.because] } }
}
