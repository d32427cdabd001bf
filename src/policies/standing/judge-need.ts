/** Evaluates a need under one set of policies. Every command that asks whether policies break traffic asks here. */

import { memoize } from '#base/memoize'
import { addressBitsOf } from '#base/prefix'
import { policyRefsOf } from '#network/policy/audit/default-deny'
import type { ClassPairDenial, EndpointPair } from '#network/policy/audit/denials'
import { evaluateEndpointPair, evaluateFlowEndpoints, type FlowEvaluator } from '#network/policy/audit/evaluate-flow'
import { hopsOfPair } from '#network/policy/audit/explain-pair'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import { decideHop, evaluateDirection } from '#network/policy/evaluate/evaluate-direction'
import type { Hop } from '#network/policy/evaluate/hops'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import type { Direction } from '#network/policy/rules/policy-rule'
import { isFromManifest } from '#objects/model/pod'
import { directions, isPing } from '#policies/access/access'
import { type Need, pairBetween, rulesOfUse, type Use } from '#policies/needs/need'
import { refusedLookupsOf } from './judge-lookups'
import type { ClassifiedUse, Judging } from './judging'

/** A direction of one use that is not shown to be allowed. With `lookups`, the obstacle is that these names are refused. */
export type Obstacle = ClassPairDenial & { readonly use: ClassifiedUse; readonly lookups?: readonly string[] }

export type NeedVerdict = {
  readonly kind: 'allowed' | 'denied' | 'exempt' | 'unknown'
  /** The reason for `exempt` or `unknown`. */
  readonly why?: string | undefined
  /** The change in the repository that makes it unknown. An acceptance holds for no other. */
  readonly change?: string
  /** The directions that deny it, and those that an allow rule would make certain. */
  readonly obstacles: readonly Obstacle[]
  /** Some of its addresses or pods get through. */
  readonly isPartlyAllowed: boolean
  /** Set if an end is not fully in the input, and there is no record. `examples` are ends with which it could work. */
  readonly possible?: { readonly chance: Chance; readonly examples: readonly EndpointPair[] }
}

/** The ports on which some absent peer would be admitted, from the worst case to the best. */
export const chances = ['none', 'other-port', 'its-port'] as const
export type Chance = (typeof chances)[number]

/** Enough to evaluate one connection whose port is known. */
export type UseJudging = Pick<Judging, 'evaluator' | 'revisions'> &
  Partial<Pick<Judging, 'isPluginUnknown' | 'inventory'>>
type Port = Pick<Need, 'protocol' | 'port'>

export const allowed: NeedVerdict = { kind: 'allowed', obstacles: [], isPartlyAllowed: true }
const probed: NeedVerdict = { ...allowed, kind: 'exempt', why: 'no policy filters the probes of the kubelet' }

/**
 * Returns the verdict of the policies on a need.
 * Other `uses` than its own can give the pods other labels, such as those of the next release.
 */
export function judgeNeed(sources: Judging, need: Need, uses = sources.usesOf(need)): NeedVerdict {
  const verdict = judgeAsCalled(sources, need, uses)
  const { redirect } = need
  // A denied address needs its rule in any case, and the review offers that first.
  if (redirect === undefined || verdict.kind !== 'allowed') return verdict
  const isAllowed = ({ pair }: Use): boolean =>
    evaluateEndpointPair(
      sources.evaluator,
      pairBetween(sources.classify(pair.source), sources.classify(pair.target), pair),
    ) === undefined
  const isSettled = redirect.uses.length > 0 && redirect.uses.every(isAllowed)
  return isSettled ? verdict : { ...verdict, kind: 'unknown', why: redirect.why }
}

function judgeAsCalled(sources: Judging, need: Need, uses: readonly ClassifiedUse[]): NeedVerdict {
  const { unevaluated } = need
  const obstacles: Obstacle[] = []
  let [isDenied, isPartlyAllowed] = [false, false]
  let why = unevaluated?.kind === 'unknown' ? unevaluated.why : undefined
  for (const use of uses) {
    const { pair } = use
    const result = judgeUse(sources, need, use)
    if (use.isGuess) {
      if (result !== undefined) why ??= 'the address of the name is unknown, and the rules allow only some addresses'
      continue
    }
    const looksUp = !use.isProbe && !isPing(need) && need.source.owner !== undefined
    const refused = looksUp ? refusedLookupsOf(sources.evaluator.policyIndex, need, pair) : undefined
    if (refused !== undefined) {
      obstacles.push({ direction: 'egress', policies: [refused.policy], isByRule: false, use, lookups: refused.names })
      isDenied ||= refused.why === undefined
      why ??= refused.why
    }
    isPartlyAllowed ||= result === undefined && refused === undefined && !use.isProbe
    isDenied ||= result !== undefined && result.why === undefined
    why ??= result?.why
    for (const denial of result?.denials ?? []) obstacles.push({ ...denial, use })
  }
  if (isDenied) return { kind: 'denied', obstacles, isPartlyAllowed }
  if (why !== undefined) return { kind: 'unknown', why, obstacles, isPartlyAllowed }
  if (unevaluated !== undefined) return { ...probed, ...unevaluated }
  return isPartlyAllowed ? allowed : probed
}

/** Whether a change of the policies takes something from a need that `next` does not show to be allowed. */
export function isWorseVerdict(old: NeedVerdict, next: NeedVerdict): boolean {
  if (old.kind === 'allowed' || old.kind === 'exempt') return true
  if (old.kind === 'denied') return old.isPartlyAllowed && next.obstacles.length > old.obstacles.length
  return next.kind === 'denied' || next.change !== old.change || next.obstacles.length > old.obstacles.length
}

/** Whether a change takes away the last rule that could admit an absent peer, or the last one for the declared port. */
export function losesChance(old: NeedVerdict, { possible }: NeedVerdict): boolean {
  const before = old.kind === 'allowed' ? 'its-port' : (old.possible?.chance ?? 'none')
  return possible !== undefined && chances.indexOf(possible.chance) < chances.indexOf(before)
}

/** Without `why`, the use is denied. */
type Failed = { readonly denials: readonly ClassPairDenial[]; readonly why?: string | undefined }

/**
 * Returns why a use is denied or unknown, or undefined if it is allowed.
 * A need outlives its pods, so the next ones decide. Only a deny rule or a node can treat the present ones worse.
 */
export function judgeUse(sources: UseJudging, need: Port, use: ClassifiedUse): Failed | undefined {
  const { evaluator } = sources
  const { pair: present, fact } = use
  if (present.isPortUnknown && fact !== undefined) {
    const verdict = evaluateFlowEndpoints(evaluator, fact)
    if (verdict.kind === 'allowed') return undefined
    // Only the name of the port can go into a rule. Its number would be a guess.
    const [rule] = sources.inventory ? rulesOfUse(sources.inventory, use) : []
    if (typeof rule?.ports?.[0]?.port !== 'string')
      return { denials: [], why: 'the target port of the Service is unknown; add the Service with --context or --from' }
  }
  const pair = nextPair(sources, use)
  const next = isPing(need) ? undefined : evaluateEndpointPair(evaluator, pair)
  const isPresentHarder = !use.isProbe && (hasDenyRules(evaluator) || present.target.isOnHost)
  const now =
    !isPing(need) && (next?.kind === 'unknown' || (isPresentHarder && !next))
      ? evaluateEndpointPair(evaluator, withAddresses(evaluator.policyIndex, present))
      : undefined
  if (!isPing(need) && next === undefined && now?.kind !== 'denied') return doubtOfRanges(sources, need, pair)
  const certain = next?.kind === 'denied' ? next.denials : now?.kind === 'denied' ? now.denials : []
  const denials = [...certain]
  let [isDenied, why] = [certain.length > 0, next?.kind === 'unknown' ? next.sentence : undefined]
  for (const direction of directions) {
    if (certain.some((one) => one.direction === direction)) continue
    const hop = hopOf(evaluator.policyIndex, need, pair, direction)
    if (!isPing(need) && decideHop(evaluator.policyIndex, direction, hop) === 'allowed') continue
    const { directionRules, rules, explained } = evaluateDirection(evaluator.policyIndex, direction, hop)
    if (explained.decision === 'allowed') continue
    isDenied ||= isPing(need) && explained.decision === 'denied'
    why ??= explained.because[0].sentence
    const isByRule = rules.some(({ rule }) => rule.action !== 'allow')
    if (explained.decision === 'denied' || (!isByRule && !isPing(need) && hop.ends.peer.kind === 'pod'))
      denials.push({ direction, policies: policyRefsOf(directionRules.policies), isByRule })
  }
  return isDenied ? { denials } : why === undefined ? undefined : { denials, why }
}

/** A declared connection names its pods without their addresses. Those of the running pods show whether an ipBlock admits it. */
function withAddresses(policyIndex: PolicyIndex, pair: EndpointPair): EndpointPair {
  const withAddress = (end: AuditEndpoint): AuditEndpoint => {
    if (end.endpoint.kind !== 'pod' || end.endpoint.pod.podIPs.length > 0) return end
    const { pod } = end.endpoint
    const running = policyIndex.cluster.pods.get(`${pod.meta.namespace}/${pod.meta.name}`)
    // A rule can admit a pod with two addresses by either.
    if (running?.podIPs.length !== 1 || isFromManifest(running)) return end
    const endpoint = { ...end.endpoint, pod: { ...pod, podIPs: running.podIPs } }
    return { ...end, endpoint, of: classOf(policyIndex, endpoint) }
  }
  return { ...pair, source: withAddress(pair.source), target: withAddress(pair.target) }
}

/** Returns the directions in which only an ipBlock admits a pod of the need. The verdict `denied` does not have them. */
export function doubtsOfRanges(sources: Judging, need: Need): readonly Obstacle[] {
  if (isPing(need)) return []
  return sources
    .usesOf(need)
    .flatMap((use) =>
      (doubtOfRanges(sources, need, nextPair(sources, use))?.denials ?? []).map((one) => ({ ...one, use })),
    )
}

/**
 * Returns a doubt if the plugin is unknown, and only an ipBlock admits a pod.
 * Kubernetes leaves it to the plugin whether an ipBlock matches a pod.
 */
function doubtOfRanges({ evaluator, isPluginUnknown }: UseJudging, need: Port, pair: EndpointPair): Failed | undefined {
  if (!isPluginUnknown || pair.source.of.kind !== 'pod' || pair.target.of.kind !== 'pod' || !hasWideRanges(evaluator))
    return undefined
  const denials = directions.flatMap((direction) => {
    const { rules } = evaluateDirection(
      evaluator.policyIndex,
      direction,
      hopOf(evaluator.policyIndex, need, pair, direction),
    )
    const sure = rules.filter(({ isCertain }) => isCertain)
    const isByRange =
      sure.length > 0 && sure.every(({ peers }) => peers.length > 0 && peers.every(({ kind }) => kind === 'addresses'))
    return isByRange ? { direction, policies: [], isByRule: false } : []
  })
  return denials.length === 0
    ? undefined
    : { denials, why: 'only an ipBlock admits the pod, and some network plugins match no pod by its address' }
}

const hasWideRanges = memoize(({ policyIndex: { semantics, policies } }: FlowEvaluator) =>
  semantics.rangesOf(policies).some(({ ip, length }) => length < addressBitsOf(ip.family)),
)

const hasDenyRules = memoize(({ policyIndex }: FlowEvaluator) =>
  policyIndex.policies.some(({ rules }) => rules.some(({ action }) => action !== 'allow')),
)

/** The connection between two new pods, which can run on any node. */
export function nextPair({ revisions, evaluator }: UseJudging, { pair, isProbe }: ClassifiedUse): EndpointPair {
  if (isProbe)
    return { ...pair, source: revisions.ownNode(pair.source), target: revisions.nextPod(pair.target, 'target') }
  // Cilium has an entity for the pod's own node, whichever that is.
  const staysOnNode = pair.target.isOnHost && evaluator.policyIndex.semantics.hasEntities
  return {
    ...pair,
    source: staysOnNode ? pair.source : revisions.nextPod(pair.source, 'source'),
    target: revisions.nextPod(pair.target, 'target'),
  }
}

export function hopOf(policyIndex: PolicyIndex, need: Port, pair: EndpointPair, direction: Direction): Hop {
  const hop = hopsOfPair(policyIndex, pair)[direction]
  return isPing(need)
    ? { ...hop, at: { protocol: need.protocol === 'ICMP' ? 'ICMP' : 'ICMPv6', port: need.port } }
    : hop
}
