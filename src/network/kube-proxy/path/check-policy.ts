/** Evaluates policy for one direction of a connection and returns it as a path step. */

import { printIp } from '#base/ip'
import { evaluatePolicies } from '#network/policy/evaluate/evaluate-policies'
import type { DirectionResult } from '#network/policy/evaluate/result'
import type { PathStep } from '#objects/model/path'
import type { Verdict } from '#objects/model/trace'
import { toPathPacket } from './packet'
import type { PathContext } from './path-context'
import { createVerdict } from './path-outcome'
import type { PolicyCheckInput } from './policy-agent-view'

/** `result` is absent if the policies were not evaluated. */
export type PolicyStep = { readonly step: PathStep; readonly result?: DirectionResult; readonly verdict?: Verdict }

/** States what the policies of one direction see, and lets the packet go on. */
export function passPolicy(input: PolicyCheckInput): PolicyStep {
  const { direction, source, target, packet, node, device } = input
  const [peer, ip] = direction === 'egress' ? [target, packet.destination] : [source, packet.source]
  const owner = peer.kind === 'node' ? peer.node.meta.name : undefined
  const step: PathStep = {
    at: { node, device, hook: `policy ${direction}` },
    did: 'not evaluated',
    because: `the policies see ${printIp(ip)}`,
    packet: toPathPacket(packet),
    seenPeer: { direction, ip, port: packet.port, node: owner },
  }
  return { step }
}

export function checkPolicy(
  { policies }: PathContext,
  ask: PolicyCheckInput,
): PolicyStep & { result: DirectionResult } {
  const { direction, source, target, packet, node, device, sent } = ask
  const called = sent && policies.semantics.view?.seesClusterIps ? printIp(sent.destination) : undefined
  const answer = evaluatePolicies(policies, {
    source,
    target,
    protocol: packet.protocol,
    port: packet.port,
    family: packet.destination.family,
    // A packet from a pod to its own address does not reach the node.
    isThroughService: true,
    service: called
      ? [...policies.cluster.services.values()].find((one) => one.clusterIPs.includes(called))
      : undefined,
    servicePort: sent?.port,
  })
  const own = answer[direction]
  const [because] = own.because
  const words = { allowed: 'allowed', denied: 'dropped', unknown: 'unknown' }
  const step: PathStep = {
    at: { node, device, hook: `policy ${direction}` },
    did: words[own.decision],
    policy: { direction, decision: own.decision },
    because: because.sentence,
    packet: toPathPacket(packet),
    ...(because.object !== undefined && { object: because.object }),
    ...(because.origin !== undefined && { origin: because.origin }),
  }
  return own.decision === 'allowed' ? { step, result: own } : { step, result: own, verdict: verdictOf(own, ask) }
}

function verdictOf({ decision, because }: DirectionResult, { direction, device }: PolicyCheckInput): Verdict {
  const where = direction === 'egress' ? `on egress from ${device}` : `on ingress to ${device}`
  const [first, ...rest] = because
  const kind = decision === 'unknown' ? 'unknown' : 'denied'
  const head = createVerdict(kind, `path.policy-${decision}`, `a policy denies it ${where}: ${first.sentence}`)
  if (kind === 'unknown') return { kind, because: [first, ...rest] }
  const [reason] = head.because
  return {
    kind,
    because: [{ ...first, ...reason, ...(first.object !== undefined && { object: first.object }) }, ...rest],
  }
}
