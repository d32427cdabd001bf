/** Refuses the deny policies of a command unless they deny exactly their guarantee, and stop nothing that is undecided. */

import { printRef } from '#base/finding'
import { isGlob, matchesGlob } from '#base/glob'
import { pluralize } from '#base/text'
import { omitPolicies } from '#diagnosis/context/platform/enforcement'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { badRequest } from '#diagnosis/context/query-error'
import { apiServerSources } from '#diagnosis/dependencies/api-server-sources'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import type { ClusterWidePolicy } from '#objects/model/deny-marks'
import { keyOf, refOf } from '#objects/model/meta'
import { policyMapsOf } from '#objects/model/policy-kinds'
import { type AccessEnd, accessIn, blocksOf } from '#policies/access/access'
import { deniedAccessOf } from '#policies/access/access-of'
import { beyond } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { denyPoliciesInFiles, draftOfGuarantee, findGuarantee } from '#policies/assessment/enforced-guarantees'
import { isDecided } from '#policies/decisions/decided-needs'
import { idOfNeed } from '#policies/decisions/ids'
import { exceptionsTo, patternsWith, type StatedPattern } from '#policies/decisions/stated-patterns'
import { accessOfDenyRule } from '#policies/deny/deny-rule'
import type { DenyDraft } from '#policies/deny/draft-deny-rules'
import { gateDenyPolicies, mayOverlap } from '#policies/deny/gate-deny-policies'
import { selectsPod } from '#policies/deny/spare-platform'
import { meaningOf } from '#policies/files/deployed-state'
import { describeExample } from '#policies/items/codes/guarantee-violated'
import { accessOfPattern } from '#policies/items/pattern-access'
import { isCurrent, isDeclared, type Need, needTitle } from '#policies/needs/need'
import { isPods, type Pattern, type PatternEnd } from '#policies/patterns/pattern'
import { isWithinPattern } from '#policies/patterns/pattern-scope'
import { intersectPorts, singlePort } from '#policies/patterns/port-sets'
import { findExample } from '#policies/reach/find-example'
import { populationOf } from '#policies/reach/population'
import { judgeNeed } from '#policies/standing/judge-need'
import { createJudging } from '#policies/standing/judging'
import { cannotEnforce } from './write-deny-policies'

/** `namespace` is set if only that one is reviewed. */
export function checkDenyPolicies(
  given: ClusterAssessment,
  after: ClusterAssessment,
  namespace: string | undefined,
): void {
  for (const [pattern, policies] of denyPoliciesInFiles(after.workspace)) {
    const old = denyPoliciesInFiles(given.workspace).get(pattern) ?? []
    const guarantee = findGuarantee(after, pattern)
    if (guarantee === undefined) continue
    const isChanged = old.map(meaningOf).join() !== policies.map(meaningOf).join()
    const isNew = ({ id }: StatedPattern): boolean => !given.decisions.patterns.some((one) => one.id === id)
    for (const allowed of patternsWith(after, 'allow'))
      if (isChanged || isNew(allowed)) rejectCutPattern(after, guarantee, policies, allowed)
    if (!isChanged) continue
    const draft = draftOfGuarantee(after, guarantee)
    if (draft.kind === 'unenforceable') throw cannotEnforce(pattern, draft.reason)
    rejectExcess(pattern, policies, draft)
    rejectLeak(after, guarantee, policies)
    // A new exception only denies less.
    if (beyond(deniedAccessOf(policies), deniedAccessOf(old)).length === 0) continue
    if (namespace !== undefined)
      throw cannotEnforce(pattern, 'a deny policy affects other namespaces too; review with -A instead of -n')
    rejectCutWebhook(after, pattern, draft)
    rejectStoppedNeeds(given, after, pattern, policies)
  }
}

/** An allowed pattern is tested with the pods that have the fewest labels, which a deny rule for other labels would not match. */
function rejectCutPattern(
  after: ClusterAssessment,
  guarantee: StatedPattern,
  policies: readonly ClusterWidePolicy[],
  allowed: StatedPattern,
): void {
  const exceptions = exceptionsTo(after, guarantee)
  if (exceptions.some(({ pattern }) => isWithinPattern(after.inventory, allowed.pattern, pattern))) return
  const comparable = (ends: readonly AccessEnd[]): readonly AccessEnd[] =>
    ends.flatMap((end): readonly AccessEnd[] =>
      end.kind === 'pods' ? [end] : blocksOf(end).map(({ cidr, except }) => ({ kind: 'range', cidr, except })),
    )
  const stated = accessOfPattern(after, allowed.pattern).flatMap((set) =>
    accessIn({ ...set, clients: comparable(set.clients), servers: comparable(set.servers) }),
  )
  if (!deniedAccessOf(policies).some((denied) => stated.some((access) => mayOverlap(denied, access)))) return
  throw badRequest(
    `no file was changed, because the deny policies of '${guarantee.text}' would stop a part of the allowed pattern '${allowed.text}'; narrow that pattern, or make it an exception with --except`,
  )
}

function rejectExcess(pattern: string, policies: readonly ClusterWidePolicy[], { whole, spared }: DenyDraft): void {
  const fault = gateDenyPolicies({
    policies,
    chosen: whole.flatMap(accessOfDenyRule),
    spared: spared.flatMap(accessOfDenyRule),
  })
  if (fault === undefined) return
  throw cannotEnforce(
    pattern,
    fault.kind === 'other-effect'
      ? `${printRef(refOf(fault.policy.meta))} would do more than deny`
      : `${fault.access.peerPath} of ${printRef(fault.access.policy)} would close more than the guarantee`,
  )
}

/** Returns the cluster's policies without those that are not `isKept`. */
function policiesWith({ context }: ClusterAssessment, isKept: (name: string) => boolean): PolicyIndex {
  const all = policyMapsOf(context.cluster).flatMap((policies) => [...policies.values()])
  const omitted = all.filter(({ meta }) => !isKept(printRef(refOf(meta))))
  return preparedPoliciesOf({ ...context, cluster: omitPolicies(context.cluster, omitted) }).base
}

function namesOf(policies: readonly Pick<ClusterWidePolicy, 'meta'>[]): ReadonlySet<string> {
  return new Set(policies.map(({ meta }) => printRef(refOf(meta))))
}

/** The guarantee must hold without any policy that a team can change. Only a policy that comes earlier can defeat it. */
function rejectLeak(after: ClusterAssessment, guarantee: StatedPattern, policies: readonly ClusterWidePolicy[]): void {
  const { tierPolicies, calicoPolicies } = after.context.cluster
  const earlier = [
    ...[...tierPolicies.values()].filter(({ tier }) => tier === 'admin'),
    ...[...calicoPolicies.values()].filter(({ tier = 'default' }) => tier !== 'default'),
  ]
  const exceptions = exceptionsTo(after, guarantee).map(({ pattern }) => pattern)
  const leakUnder = (names: ReadonlySet<string>): string | undefined => {
    const population = populationOf({ ...after, policyIndex: policiesWith(after, (name) => names.has(name)) })
    for (const pattern of withPresentNamespaces(guarantee.pattern, [...population.namespaces])) {
      const found = findExample(population, { pattern, exceptions })
      if (found.kind === 'none') continue
      if (found.example === undefined) return 'some of its connections may still work'
      const { client, server, ports } = describeExample(found.example)
      return `${client} ${found.kind === 'allowed' ? 'would' : 'may'} still reach ${server} on ${ports}`
    }
    return undefined
  }
  const alone = leakUnder(namesOf(policies))
  if (alone !== undefined) throw cannotEnforce(guarantee.text, `under its deny policies, ${alone}`)
  const rivals = earlier.filter(({ ingress, egress }) =>
    [...ingress, ...egress].some(({ action }) => action.toLowerCase() !== 'deny'),
  )
  if (rivals.length === 0 || leakUnder(namesOf([...policies, ...earlier])) === undefined) return
  for (const rival of rivals) {
    const leak = leakUnder(namesOf([...policies, rival]))
    if (leak !== undefined)
      throw cannotEnforce(guarantee.text, `${printRef(refOf(rival.meta))} is not evaluated after it, so ${leak}`)
  }
}

/** No selector has a glob, so the policies name the namespaces that match it today. */
function withPresentNamespaces(pattern: Pattern, namespaces: readonly string[]): readonly Pattern[] {
  const expand = (end: PatternEnd): readonly PatternEnd[] =>
    isPods(end) && end.namespace !== '*' && isGlob(end.namespace)
      ? namespaces.filter((name) => matchesGlob(end.namespace, name)).map((namespace) => ({ ...end, namespace }))
      : [end]
  return expand(pattern.client).flatMap((client) =>
    expand(pattern.server).map((server) => ({ ...pattern, client, server })),
  )
}

/** Where the API server calls through a tunnel that ends in a pod, a webhook sees that pod as its client. */
function rejectCutWebhook({ context, clusterNeeds }: ClusterAssessment, pattern: string, { rules }: DenyDraft): void {
  const agent = apiServerSources(context)
    .flatMap((source) => (source.kind === 'pod' ? source.pod : []))
    .find(({ hostNetwork }) => !hostNetwork)
  if (agent === undefined) return
  const denying = rules.filter(({ direction, peer }) => direction === 'ingress' && selectsPod(peer, agent))
  const isCut = ({ pair: { target, protocol, port } }: Need['uses'][number]): boolean =>
    denying.some(
      ({ subject, ports }) =>
        target.endpoint.kind === 'pod' &&
        selectsPod(subject, target.endpoint.pod) &&
        intersectPorts(ports, singlePort(protocol, port)).size > 0,
    )
  const cut = [...clusterNeeds.all.values()].find(
    (need) => (need.isFromApiServer || need.source.role === 'api-server') && need.uses.some(isCut),
  )
  if (cut !== undefined)
    throw cannotEnforce(
      pattern,
      `the API server calls ${cut.target.title} through the pod ${keyOf(agent.meta)}; except that pod's workload`,
    )
}

const maxListedNeeds = 10

function rejectStoppedNeeds(
  given: ClusterAssessment,
  after: ClusterAssessment,
  pattern: string,
  policies: readonly ClusterWidePolicy[],
): void {
  const names = namesOf(policies)
  const { evaluator } = after
  const underOwn = createJudging(
    { ...after, ends: evaluator.ends },
    policiesWith(after, (name) => names.has(name)),
  )
  const underNone = createJudging(
    { ...after, ends: evaluator.ends },
    policiesWith(after, () => false),
  )
  const isDenied = (need: Need): boolean => {
    const { kind, why } = judgeNeed(underOwn, need)
    // The input can leave a connection unknown whatever the policies are.
    return kind === 'denied' || (kind === 'unknown' && why !== judgeNeed(underNone, need).why)
  }
  const canWork = (need: Need): boolean =>
    [given, given.today, given.todayWithoutTrials].some((ledger) => {
      const { kind, isPartlyAllowed } = ledger.verdictOf(need)
      return kind !== 'denied' || isPartlyAllowed
    })
  const stopped = [...after.clusterNeeds.all.values()].filter(
    (need) =>
      (isCurrent(need) || (isDeclared(need) && need.obsolete === undefined)) &&
      isDenied(need) &&
      canWork(need) &&
      !isDecided(after, need),
  )
  if (stopped.length === 0) return
  const rows = stopped.slice(0, maxListedNeeds).map((need) => {
    const doubt = judgeNeed(underOwn, need).kind === 'denied' ? '' : ', and its address may be in the denied range'
    return `  ${idOfNeed(need)}  ${needTitle(need)} (${isCurrent(need) ? 'recorded' : 'declared'}${doubt})`
  })
  throw badRequest(
    [
      `no file was changed, because enforcing '${pattern}' would stop ${pluralize(stopped.length, 'connection')}:`,
      ...rows,
      ...(stopped.length > rows.length ? [`  and ${stopped.length - rows.length} more`] : []),
      'To keep one working, add --except PATTERN after --enforce. To block one, add --deny ID.',
    ].join('\n'),
  )
}
