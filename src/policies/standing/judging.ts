/** One set of policies, prepared to evaluate needs: it gives each of their endpoints its class. */

import { ipFromBigint, ipToBigint, printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { lastIpOf, type Prefix } from '#base/prefix'
import { classifyAddress } from '#flows/address'
import type { EndpointPool } from '#flows/intern-endpoints'
import type { EndpointPair } from '#network/policy/audit/denials'
import { createFlowEvaluator, type FlowEvaluator } from '#network/policy/audit/evaluate-flow'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import { classOf } from '#network/policy/evaluate/classify'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { type Need, type PlainEndpoint, pairBetween, type Use } from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'
import { createRevisions, endpointOfOwner, type Revisions } from '#policies/record/revisions'
import type { PodInventory } from '#policies/record/select-pods'

/** A use whose endpoints have the classes of one set of policies. */
export type ClassifiedUse = Omit<Use, 'pair'> & { readonly pair: EndpointPair }

export type Judging = {
  readonly policyIndex: PolicyIndex
  readonly inventory: PodInventory
  readonly evaluator: FlowEvaluator
  readonly revisions: Revisions
  /** Set if the input does not show the network plugin. */
  readonly isPluginUnknown: boolean
  readonly classify: (end: PlainEndpoint) => AuditEndpoint
  readonly usesOf: (need: Need) => readonly ClassifiedUse[]
  /** A pod of the workload as it is now. */
  readonly endpointOf: (owner: PodOwner) => AuditEndpoint
}

/** `ends` are the endpoints of the recorded flows. */
export type JudgingSources = Pick<Judging, 'inventory' | 'isPluginUnknown'> & { readonly ends: EndpointPool }

export function createJudging({ inventory, ends, isPluginUnknown }: JudgingSources, policyIndex: PolicyIndex): Judging {
  const classify = memoize((end: PlainEndpoint): AuditEndpoint => ({ ...end, of: classOf(policyIndex, end.endpoint) }))
  const classifyUse = (use: Use): ClassifiedUse => ({
    ...use,
    pair: pairBetween(classify(use.pair.source), classify(use.pair.target), use.pair),
  })
  return {
    policyIndex,
    inventory,
    isPluginUnknown,
    evaluator: createFlowEvaluator(policyIndex, inventory.index, ends),
    revisions: createRevisions(inventory, policyIndex),
    classify,
    usesOf: memoize(({ uses }: Need) =>
      (uses.some(isRange) ? uses.flatMap((use) => samplesOf(policyIndex, use)) : uses).map(classifyUse),
    ),
    endpointOf: memoize((owner: PodOwner) => endpointOfOwner(inventory, policyIndex, owner)),
  }
}

/** Replaces a range of ports or addresses by the members that these policies can tell apart. */
function samplesOf(policyIndex: PolicyIndex, use: Use): Use | readonly Use[] {
  const { pair, ports, addresses } = use
  if (ports !== undefined) {
    const points = pointsOf([BigInt(ports.from), BigInt(ports.to)], portSpansOf(policyIndex))
    return points.map((port) => ({ ...use, pair: { ...pair, port: Number(port) } }))
  }
  if (addresses === undefined) return use
  const { side, cidr } = addresses
  const { family } = cidr.ip
  const ranges = policyIndex.semantics.rangesOf(policyIndex.policies).filter(({ ip }) => ip.family === family)
  return pointsOf(spanOf(cidr), ranges.map(spanOf))
    .map((point) => ipFromBigint(family, point))
    .filter((ip) => classifyAddress(printIp(ip)) === classifyAddress(pair[side].name))
    .map((ip) => ({ ...use, pair: { ...pair, [side]: { ...pair[side], endpoint: { kind: 'address', ip } } } }))
}

function isRange({ ports, addresses }: Use): boolean {
  return ports !== undefined || addresses !== undefined
}

type Span = readonly [first: bigint, last: bigint]

/** A verdict can change only where a range of a rule starts or ends, so these points stand for the whole span. */
function pointsOf([first, last]: Span, ofRules: readonly Span[]): readonly bigint[] {
  const edges = ofRules.flatMap(([from, to]) => [from, to + 1n])
  return [...new Set([first, ...edges.filter((point) => point > first && point < last), last])]
}

function spanOf(prefix: Prefix): Span {
  return [ipToBigint(prefix.ip), ipToBigint(lastIpOf(prefix))]
}

function portSpansOf({ policies }: PolicyIndex): readonly Span[] {
  return policies
    .flatMap(({ rules }) => rules)
    .flatMap(({ ports, notPorts = [] }) => [...(ports === 'any' ? [] : ports), ...notPorts])
    .flatMap((port): Span[] => (port.kind === 'range' ? [[BigInt(port.range.from), BigInt(port.range.to)]] : []))
}
