/** What NetworkPolicies say at one end of a connection, as a step of its walk. */

import type { WalkStep } from '#model/path'
import type { Verdict } from '#model/trace'
import type { Party } from '#policy/evaluate/endpoint'
import { evaluate } from '#policy/evaluate/evaluate'
import type { DirectionAnswer } from '#policy/evaluate/result'
import { type Flight, walkPacket } from './packet'
import type { JourneyWorld } from './path-context'
import { judged } from './path-outcome'

export type PolicyStep = { readonly step: WalkStep; readonly verdict?: Verdict }

/** `source` and `target` are whom the packet's addresses belong to as this end sees them. */
export type PolicyAsk = {
  readonly direction: 'ingress' | 'egress'
  readonly source: Party
  readonly target: Party
  readonly flight: Flight
  readonly node: string
  readonly device: string
}

export function judgePolicy({ policies }: JourneyWorld, ask: PolicyAsk): PolicyStep {
  const { direction, source, target, flight, node, device } = ask
  const answer = evaluate(policies, {
    source,
    target,
    protocol: flight.protocol,
    port: flight.port,
    family: flight.destination.family,
  })
  const own = answer[direction]
  const [because] = own.because
  const words = { allowed: 'allowed', denied: 'dropped', unknown: 'unknown' }
  const step: WalkStep = {
    at: { node, device, hook: `policy ${direction}` },
    did: words[own.decision],
    policy: { direction, decision: own.decision },
    because: because.sentence,
    packet: walkPacket(flight),
    ...(because.object !== undefined && { object: because.object }),
    ...(because.origin !== undefined && { origin: because.origin }),
  }
  return own.decision === 'allowed' ? { step } : { step, verdict: verdictOf(own, ask) }
}

function verdictOf({ decision, because }: DirectionAnswer, { direction, device }: PolicyAsk): Verdict {
  const where = direction === 'egress' ? `on egress from ${device}` : `on ingress to ${device}`
  const [first, ...rest] = because
  const kind = decision === 'unknown' ? 'unknown' : 'denied'
  const head = judged(kind, `path.policy-${decision}`, `a policy denies it ${where}: ${first.sentence}`)
  if (kind === 'unknown') return { kind, because: [first, ...rest] }
  const [reason] = head.because
  return {
    kind,
    because: [{ ...first, ...reason, ...(first.object !== undefined && { object: first.object }) }, ...rest],
  }
}
