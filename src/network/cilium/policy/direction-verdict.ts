/** Builds the policy map for one subject, direction and peer identity, and computes the datapath's verdict. */

import { protocolNumbers } from '#base/ip-protocols'
import {
  type DesiredRule,
  desiredEntries,
  desiredRules,
  type SubjectRules,
} from '#network/cilium/policy/map/desired-entries'
import { lookUpPolicy, type PolicyLookup, policyKeyOfPacket } from '#network/cilium/policy/map/policy-lookup'
import { buildPolicyMap, type PolicyMap } from '#network/cilium/policy/map/policy-map'
import { hasPorts } from '#network/policy/evaluate/port-match'
import type { Decision } from '#network/policy/evaluate/result'
import type { ProtocolAndPort } from '#network/policy/evaluate/semantics'
import type { DropReasonCode } from './drop-reasons'
import type { PeerIdentity } from './peer-identities'

/**
 * The `open` map resolves every uncertain rule in favor of allowing, and `closed` in favor of denying. They are one map if
 * they agree.
 */
export type CiliumDirection = {
  readonly subject: SubjectRules
  readonly peer: PeerIdentity
  readonly rules: readonly DesiredRule[]
  /** The policy maps, which are built on first use. */
  readonly maps: () => CaseMaps
}

type CaseMaps = { readonly open: PolicyMap; readonly closed: PolicyMap }

/** The verdict of one policy map. `drop` is the drop reason code. */
export type CiliumOutcome =
  | { readonly kind: 'allowed'; readonly lookup?: PolicyLookup; readonly why?: CiliumExemption }
  | { readonly kind: 'dropped'; readonly drop: DropReasonCode; readonly lookup?: PolicyLookup }
  /** The verdict depends on the ICMP code, which is unspecified. */
  | { readonly kind: 'depends-on-code'; readonly drop: DropReasonCode; readonly lookup?: PolicyLookup }
  /** Allowed after mutual authentication, and dropped with reason 189 until then. */
  | { readonly kind: 'authenticates'; readonly lookup: PolicyLookup }

/** Why policy is skipped or not enforced. */
export type CiliumExemption = 'fragmentation-needed' | 'audit'

export function buildCiliumDirection(subject: SubjectRules, peer: PeerIdentity): CiliumDirection {
  const rules = desiredRules(subject, peer)
  let built: CaseMaps | undefined
  const maps = (): CaseMaps => {
    built ??= buildMaps(subject, rules)
    return built
  }
  return { subject, peer, rules, maps }
}

function buildMaps(subject: SubjectRules, rules: readonly DesiredRule[]): CaseMaps {
  const { version } = subject.settings
  const mapOf = (isOpen: boolean): PolicyMap =>
    buildPolicyMap(
      desiredEntries(subject, rules, ({ rule, match }) => match === 'yes' || (rule.action === 'allow') === isOpen),
      version,
    )
  const open = mapOf(true)
  return { open, closed: rules.every(({ match }) => match === 'yes') ? open : mapOf(false) }
}

export function decideDirection(one: CiliumDirection, at: ProtocolAndPort): Decision {
  const maps = one.maps()
  const open = decisionOfOutcome(outcomeOfEntry(maps.open, one, at))
  if (maps.open === maps.closed) return open
  return open === decisionOfOutcome(outcomeOfEntry(maps.closed, one, at)) ? open : 'unknown'
}

export function decisionOfOutcome(outcome: CiliumOutcome): Decision {
  if (outcome.kind === 'allowed') return 'allowed'
  return outcome.kind === 'dropped' ? 'denied' : 'unknown'
}

export function outcomeOfEntry(map: PolicyMap, one: CiliumDirection, at: ProtocolAndPort): CiliumOutcome {
  const { settings, direction, isOnNode } = one.subject
  if (at.protocol === 'UDP' && direction === 'egress' && isOnNode && at.port === settings.tunnelPort) {
    return { kind: 'dropped', drop: 170 }
  }
  const outcome = outcomeByPolicy(map, one, at)
  if (outcome.kind === 'allowed') return outcome
  if (settings.isAudit) return { kind: 'allowed', why: 'audit' }
  if (outcome.kind === 'authenticates' || !mayBeFragmentationNeeded(at) || !settings.allowsFragmentationNeeded)
    return outcome
  if (at.icmpCode === 4) return { kind: 'allowed', why: 'fragmentation-needed' }
  return {
    kind: 'depends-on-code',
    drop: outcome.drop,
    ...(outcome.lookup !== undefined && { lookup: outcome.lookup }),
  }
}

type PolicyOutcome = Exclude<CiliumOutcome, { readonly kind: 'depends-on-code' }>

function outcomeByPolicy(map: PolicyMap, { subject, peer }: CiliumDirection, at: ProtocolAndPort): PolicyOutcome {
  const port = at.isLostFragment === true && hasPorts(at.protocol) ? 0 : at.port
  const { direction, settings } = subject
  const packet = policyKeyOfPacket({ direction, identity: peer.number, protocol: protocolNumbers[at.protocol], port })
  const lookup = lookUpPolicy(map, packet)
  if (lookup === undefined) return { kind: 'dropped', drop: at.isLostFragment === true ? 157 : 133 }
  if (lookup.chosen.isDeny) return { kind: 'dropped', drop: 181, lookup }
  if (lookup.authType === 0 || (lookup.authType === 1 && settings.isAuthenticated === true))
    return { kind: 'allowed', lookup }
  if (lookup.authType === 1 && settings.isAuthenticated === undefined) return { kind: 'authenticates', lookup }
  return { kind: 'dropped', drop: 189, lookup }
}

/** For ICMP type 3, the datapath always allows code 4 and checks policy for other codes. */
function mayBeFragmentationNeeded({ protocol, port, icmpCode = 4 }: ProtocolAndPort): boolean {
  return protocol === 'ICMP' && port === 3 && icmpCode === 4
}
