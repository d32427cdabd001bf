/** Evaluates one connection: the decision, the deciding rule and the changes that would reverse it. */

import { type Family, familyOf } from '#base/ip'
import { once } from '#base/memoize'
import type { Direction } from '#network/policy/rules/policy-rule'
import { resolvePort } from '#objects/model/pod'
import { isHeadless, type ServicePort } from '#objects/model/service'
import { classOf } from './classify'
import { closestRuleOf } from './closest-rule'
import { combineDirectionDecisions } from './connection-set'
import { describeEndpoint, describePeer, describePolicy, describePorts, describeRule } from './describe-policy'
import type { CalledService, Endpoint, EndpointClass, EndpointConnection, SentRequest } from './endpoint'
import { isShadowedPort } from './endpoint'
import {
  commonFamily,
  familiesOf,
  haveNoCommonFamily,
  isOnHost,
  isSamePod,
  isTerminated,
  localityOf,
} from './endpoint-facts'
import { evaluateDirection } from './evaluate-direction'
import { explainUnmatchedPolicies } from './explain-unmatched-policies'
import { type Hop, hopsOf } from './hops'
import type { PolicyIndex } from './policy-index'
import type { Decision, DirectionResult, PolicyReason, PolicyResult, RuleReport } from './result'
import type { RuleAtPort } from './semantics'

/** A missing port counts as port 0, which no port rule matches. ICMP defaults to an echo request. */
export function evaluatePolicies(policyIndex: PolicyIndex, connection: EndpointConnection): PolicyResult {
  const { source, target, protocol } = connection
  const ended = [source, target].find((endpoint) => endpoint.kind === 'pod' && isTerminated(endpoint.pod))
  if (ended !== undefined) return answerEnded(ended)
  const families = [source, target].map((endpoint) => familiesOf(policyIndex.cluster, endpoint))
  const haveBoth = (one: Family): boolean => families.every((own) => own.length === 0 || own.includes(one))
  const isApart =
    connection.family === undefined
      ? haveNoCommonFamily(policyIndex.cluster, source, target)
      : !haveBoth(connection.family)
  if (isApart) return answerApart(source, target)
  const icmp = protocol === 'ICMP' ? 'ipv4' : protocol === 'ICMPv6' ? 'ipv6' : undefined
  const common = icmp !== undefined && haveBoth(icmp) ? icmp : commonFamily(policyIndex.cluster, source, target)
  const family = connection.family ?? common
  const echo = protocol === 'ICMP' ? 8 : protocol === 'ICMPv6' ? 128 : 0
  const { icmpCode } = connection
  const at = { protocol, port: connection.port ?? echo, ...(icmpCode !== undefined && { icmpCode }) }
  const isHairpinFiltered =
    connection.isThroughService === true && policyIndex.semantics.filtersBeforeSnat === true && !isOnHost(source)
  const locality = isHairpinFiltered && isSamePod(source, target) ? 'apart' : localityOf(source, target)
  const from: EndpointClass = { ...classOf(policyIndex, source, family), endpoint: source }
  const to: EndpointClass = { ...classOf(policyIndex, target, family), endpoint: target }
  const hops = hopsOf(policyIndex, { source: from, target: to, locality, at, via: calledServiceOf(connection, family) })
  const request = connection.http?.isSample ? undefined : connection.http
  const ingress = answerDirection(policyIndex, 'ingress', hops.ingress, request)
  const egress = answerDirection(policyIndex, 'egress', hops.egress, request)
  const both = combineDirectionDecisions(ingress.decision, egress.decision)
  const { ends, at: seenAt } = hops.egress
  const seen =
    ends.peer === to
      ? []
      : [
          `the client's policies see ${describeEndpoint(ends.peer.endpoint)} on port ${seenAt.port}, and not the backend`,
        ]
  return { allowed: allowedOf(both), ingress, egress, notes: [...seen, ...policyIndex.semantics.notes(from, to, at)] }
}

/** Undefined unless the source calls a ClusterIP. */
export function calledServiceOf(
  { service, servicePort, isThroughService, target, protocol, port }: EndpointConnection,
  family: Family | undefined,
): CalledService | undefined {
  if (service === undefined || isThroughService !== true || isHeadless(service)) return undefined
  const own = service.ports.filter((one) => one.protocol === protocol)
  const isBehind = ({ targetPort }: ServicePort): boolean =>
    (target.kind === 'pod' ? resolvePort(target.pod, targetPort) : targetPort) === port
  const called = servicePort ?? (own.find(isBehind) ?? own[0])?.port
  const address = service.clusterIPs.find((one) => familyOf(one) === family) ?? service.clusterIPs[0]
  if (called === undefined || address === undefined) return undefined
  return {
    namespace: service.meta.namespace,
    name: service.meta.name,
    address,
    port: called,
    selector: service.selector ?? {},
    ports: own,
    ...(isShadowedPort(own, called) && { isShadowed: true }),
  }
}

function allowedOf(decision: Decision): boolean | null {
  return decision === 'unknown' ? null : decision === 'allowed'
}

function answerDirection(
  policyIndex: PolicyIndex,
  direction: Direction,
  { ends, at }: Hop,
  request: SentRequest | undefined,
): DirectionResult {
  const { directionRules, rules, explained } = evaluateDirection(policyIndex, direction, { ends, at })
  const ofRequest =
    request && explained.decision === 'allowed'
      ? policyIndex.semantics.evaluateRequest?.(directionRules, rules, explained, request)
      : undefined
  const { deciding, ...evaluated } = ofRequest ?? explained
  const closestRule =
    explained.decision === 'denied' && rules.length === 0 ? closestRuleOf(policyIndex, directionRules, at) : undefined
  const others = once(() => explainUnmatchedPolicies(policyIndex, directionRules, { at, rules }))
  return {
    ...evaluated,
    ...(closestRule && { closestRule }),
    rules: rules.map((rule) => reportRule(rule, deciding.has(rule.rule), direction)),
    // It has an entry for every policy of the cluster, which few callers print.
    get others() {
      return others()
    },
  }
}

function answerEnded(endpoint: Endpoint): PolicyResult {
  const phase = endpoint.kind === 'pod' ? endpoint.pod.phase : ''
  const sentence = `${describeEndpoint(endpoint)} has terminated (${phase}) and has no IP address`
  return answerImpossible({ code: 'policy.pod-ended', sentence }, 'choose a running pod')
}

function answerApart(source: Endpoint, target: Endpoint): PolicyResult {
  const sentence = `${describeEndpoint(source)} and ${describeEndpoint(target)} have no IP family in common`
  return answerImpossible({ code: 'policy.no-common-family', sentence }, 'give both an address of the same family')
}

/** The result for a connection that cannot exist, regardless of policy. */
export function answerImpossible(reason: PolicyReason, change: string): PolicyResult {
  const because = [reason] as const
  const answer: DirectionResult = { decision: 'denied', because, rules: [], tiers: '', others: [], changes: [change] }
  return { allowed: false, ingress: answer, egress: answer, notes: [] }
}

const verbs = { allow: 'allows', deny: 'denies', pass: 'passes on' } as const

/** Describes a matching rule with all its ports and peers, including those that the connection does not use. */
function reportRule({ policy, rule, isCertain }: RuleAtPort, decides: boolean, direction: Direction): RuleReport {
  const { object, origin } = policy.source
  const side = direction === 'ingress' ? 'from' : 'to'
  const whom = rule.peers === 'any' ? 'anybody' : [...new Set(rule.peers.map(describePeer))].join(' or ') || 'nobody'
  const then = (rule.consequences ?? []).map(({ sentence }) => `; ${sentence}`).join('')
  return {
    object,
    origin,
    path: rule.path,
    ...(rule.name !== undefined && { name: rule.name }),
    action: rule.action,
    decides,
    isCertain,
    sentence: `${describePolicy(policy)} ${describeRule(rule)} ${verbs[rule.action]} ${describePorts(rule.ports)} ${side} ${whom}${then}`,
  }
}
