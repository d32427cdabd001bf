/** Adapts an engine's semantics to the known deviations of the agent that enforces the policies. */

import { groupBy } from '#base/group-by'
import type { PortRange } from '#base/port-range'
import type { CompiledPolicy, PolicyRule } from '#network/policy/rules/policy-rule'
import type { Cluster } from '#objects/model/cluster'
import type { IpBlockPeer, NetworkPolicy } from '#objects/model/network-policy'
import type { PolicyDeviations } from '#objects/model/policy-agents'
import { sharingExcepts } from './aws-except'
import { selectingHostPods } from './aws-host-pods'
import { describeEndpoint } from './describe-policy'
import type { EndpointClass } from './endpoint'
import type { DirectionRules, ExplainedDecision, ProtocolAndPort, RuleAtPort, Semantics } from './semantics'

export function withDeviations(
  semantics: Semantics,
  agent: string,
  deviations: PolicyDeviations,
  cluster: Cluster,
): Semantics {
  const { filtersBeforeSnat, filtersOwnNode, sharesChain, sharesExcepts, closesUnselected } = deviations
  let adapted = filtersBeforeSnat === undefined ? semantics : { ...semantics, filtersBeforeSnat: true }
  if (deviations.skipsIpv6Policies !== undefined) adapted = skippingIpv6Policies(adapted)
  if (deviations.selectsHostPods !== undefined) adapted = selectingHostPods(adapted, cluster)
  if (filtersOwnNode !== undefined) adapted = filteringOwnNode(adapted)
  if (deviations.opensNodePorts) adapted = openingNodePorts(adapted, agent, deviations.opensNodePorts.range)
  if (sharesChain !== undefined) adapted = sharingChains(adapted, agent)
  if (sharesExcepts !== undefined) adapted = sharingExcepts(adapted, agent)
  return closesUnselected === undefined ? adapted : closingUnselected(adapted, agent)
}

/** Returns the first IPv6 block among the rules that apply. */
export function ipv6BlockOf({ ingress, egress, policyTypes }: NetworkPolicy): IpBlockPeer | undefined {
  return policyTypes
    .flatMap((type) => (type === 'Ingress' ? ingress : egress))
    .flatMap(({ peers }) => peers)
    .filter((peer) => peer.kind === 'ipBlock')
    .find(({ cidr }) => cidr.ip.family === 'ipv6')
}

function skippingIpv6Policies(semantics: Semantics): Semantics {
  return {
    ...semantics,
    compile: (cluster) =>
      semantics.compile(cluster).filter(({ source: { object } }) => {
        const policy = cluster.networkPolicies.get(`${object.namespace}/${object.name}`)
        return object.kind !== 'NetworkPolicy' || policy === undefined || ipv6BlockOf(policy) === undefined
      }),
  }
}

function filteringOwnNode(semantics: Semantics): Semantics {
  const adapt = (given: DirectionRules): DirectionRules =>
    given.direction === 'egress' && given.subject.kind === 'pod' && given.peer.kind === 'node'
      ? { ...given, locality: 'apart' }
      : given
  return {
    ...semantics,
    decide: (directionRules, rules, at) => semantics.decide(adapt(directionRules), rules, at),
    evaluator: (directionRules, rules, at) => semantics.evaluator(adapt(directionRules), rules, at),
  }
}

/** A call to the NodePort of a Service goes on to a pod, so this concerns only a process on the node itself. */
function openingNodePorts(semantics: Semantics, agent: string, { from, to }: PortRange): Semantics {
  const isOpen = ({ direction, subject, peer, locality }: DirectionRules, at: ProtocolAndPort): boolean =>
    direction === 'egress' &&
    subject.kind === 'pod' &&
    peer.kind === 'node' &&
    locality === 'same-node' &&
    ['TCP', 'UDP', 'SCTP'].includes(at.protocol) &&
    at.port >= from &&
    at.port <= to
  const sentence = `${agent} applies no policy to the ports ${from} to ${to} of a pod's own node, which are its NodePort range`
  const opened: ExplainedDecision = {
    decision: 'allowed',
    because: [{ code: 'policy.own-node-ports', sentence }],
    deciding: new Set(),
    tiers: '',
    changes: [],
  }
  return {
    ...semantics,
    ownPorts: (protocol) => [...(semantics.ownPorts?.(protocol) ?? []), from, to],
    decide: (directionRules, rules, at) =>
      isOpen(directionRules, at) ? 'allowed' : semantics.decide(directionRules, rules, at),
    evaluator(directionRules, rules, at) {
      const standard = semantics.evaluator(directionRules, rules, at)
      return standard.decision !== 'allowed' && isOpen(directionRules, at) ? opened : standard
    },
  }
}

/** A rule of the other direction matches if the policy selects the peer, and the rule's peers include the subject. */
function borrowRules({ subject, rules }: CompiledPolicy): readonly PolicyRule[] {
  return rules.map(({ peers, ...rule }) => ({
    ...rule,
    peers: [{ ...subject, path: rule.path }],
    ...(peers !== 'any' && { subjects: peers }),
  }))
}

function isBorrowed({ policy, rule }: RuleAtPort): boolean {
  return policy.borrowedRules?.includes(rule) === true
}

function sharingChains(semantics: Semantics, agent: string): Semantics {
  return {
    ...semantics,
    compile(cluster) {
      const policies = semantics.compile(cluster)
      const keyOf = ({ source: { object } }: CompiledPolicy): string =>
        `${object.kind} ${object.namespace}/${object.name}`
      const halves = groupBy(policies, keyOf)
      return policies.map((policy) => {
        const other = halves.get(keyOf(policy))?.find(({ direction }) => direction !== policy.direction)
        return other?.tier === 'normal' ? { ...policy, borrowedRules: borrowRules(other) } : policy
      })
    },
    evaluator(directionRules, rules, at) {
      const own = rules.filter((one) => !isBorrowed(one))
      const standard = semantics.evaluator(directionRules, own, at)
      const borrowed = rules.find((one) => one.isCertain && isBorrowed(one))
      if (own.length === rules.length || standard.decision === 'allowed') return standard
      if (borrowed === undefined) return semantics.evaluator(directionRules, rules, at)
      const { object, origin } = borrowed.policy.source
      const { path } = borrowed.rule
      const sentence = `${agent} also applies ${path} of NetworkPolicy ${object.namespace}/${object.name} to ${directionRules.direction}, because the policy has both types and selects both pods. The Kubernetes API would deny it`
      return {
        ...semantics.evaluator(directionRules, rules, at),
        because: [{ code: 'policy.shared-chain', sentence, object, origin, path }],
        changes: ['split the policy into one for Ingress and one for Egress'],
      }
    },
  }
}

function closingUnselected(semantics: Semantics, agent: string): Semantics {
  let all: readonly CompiledPolicy[] = []
  const isUnselected = (of: EndpointClass): boolean =>
    of.kind === 'pod' && !all.some(({ subject }) => semantics.matchSubject(subject, of))
  const isClosed = ({ subject, policies, locality }: DirectionRules): boolean =>
    policies.length === 0 && locality === 'apart' && isUnselected(subject)
  const closed = ({ subject }: DirectionRules): ExplainedDecision => ({
    decision: 'denied',
    because: [
      {
        code: 'policy.strict-mode',
        sentence: `no policy selects ${describeEndpoint(subject.endpoint)}, and ${agent} closes such pods in strict mode`,
      },
    ],
    deciding: new Set(),
    tiers: '',
    changes: ['add a NetworkPolicy that selects the pod and allows the connection'],
  })
  return {
    ...semantics,
    allowsUnselected: false,
    compile(cluster) {
      all = semantics.compile(cluster)
      return all
    },
    subjectText: (of, policies) =>
      `${semantics.subjectText?.(of, policies)} ${policies.length === 0 && isUnselected(of)}`,
    decide: (directionRules, rules, at) =>
      isClosed(directionRules) ? 'denied' : semantics.decide(directionRules, rules, at),
    evaluator: (directionRules, rules, at) =>
      isClosed(directionRules) ? closed(directionRules) : semantics.evaluator(directionRules, rules, at),
  }
}
