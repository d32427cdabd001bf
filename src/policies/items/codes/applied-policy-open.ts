/**
 * `applied-policy-open`: an applied policy that the files lack allows no need. But unless something prunes it, it leaves
 * open what it opens.
 */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { shellCommand } from '#base/shell-command'
import { dnsPort } from '#flows/identify-peer'
import { describePeer } from '#network/policy/evaluate/describe-policy'
import type { Direction } from '#network/policy/rules/policy-rule'
import { refOf } from '#objects/model/meta'
import { accessPort } from '#policies/access/access'
import { accessOf, editablePoliciesIn, type RuleAccess } from '#policies/access/access-of'
import { containsPorts } from '#policies/access/beyond'
import { type ClusterAssessment, withStandings } from '#policies/assessment/assess-cluster'
import type { EditScope } from '#policies/assessment/namespace-view'
import { type Assessed, ownDirections, viewOf } from '#policies/assessment/namespace-view'
import { decisionsOf, isDeniedByUser } from '#policies/decisions/decided-needs'
import { policiesByName, unappliedPolicies } from '#policies/files/deployed-state'
import { ownerMarkOf } from '#policies/files/policy-fate'
import { beyondFiles } from '#policies/items/rule-ends'
import { isCurrent, type Need, needTitle } from '#policies/needs/need'
import type { Judging } from '#policies/standing/judging'
import { itemId } from '#policies/store/item-id'
import { wordsOfAccess, workloadsOfStore } from '#policies/store/relate-ends'
import { storeOf } from '#policies/store/workspace'
import { acceptance } from '../choices'
import type { Fact } from '../facts'
import type { Item, RulePart } from '../item'
import { type AllowingRules, allowingRules, keyOfPart, partsOf } from '../rule-parts'
import { portsTitle, selectsEveryPod, subjectTitle } from '../rule-titles'
import { type WideRule, wideRulesOf } from '../wide-rules'
import { type OpenRulesView, openItems, type RuleOpen } from './rule-open'
import { wideItems } from './rule-wide'

export type AppliedPolicyOpen = {
  readonly kind: 'applied-policy-open'
  readonly policy: string
  readonly admits: readonly string[]
  /** The allowed or undecided connections that only this policy admits until the files are applied. */
  readonly neededBy: readonly string[]
}

/** Something that a policy leaves open. */
type OpenPart = Pick<Item, 'title' | 'parts' | 'accepts'> & {
  readonly isBlocking: boolean
  readonly isAccepted?: boolean
}

export function appliedOpenItems(assessed: Assessed, closed: readonly Direction[]): readonly Item<AppliedPolicyOpen>[] {
  const { leftOut, namespace, policies } = assessed
  const staying = new Set(
    leftOut.flatMap((one) => (!one.isPruned && [namespace, ''].includes(one.namespace) ? one.policy : [])),
  )
  for (const { source } of staying.size === 0 ? [] : policies) staying.delete(printRef(source.object))
  if (staying.size === 0) return []
  const applied = viewOf(underAppliedPolicies(assessed.assessment), namespace)
  const wide = [...wideOpenings(applied, closed), ...deniedOpenings(applied)]
  const listed = wide.flatMap(({ isBlocking, parts }) => (isBlocking ? parts : []))
  const isUnlisted = ({ parts: [rule] }: OpenPart): boolean =>
    !listed.some(({ policy, path }) => policy === rule?.policy && path.startsWith(rule.path))
  const narrow = narrowOpenings(assessed, applied, closed).filter(isUnlisted)
  const openings = [...wide, ...narrow].filter(({ isAccepted }) => !isAccepted)
  return [...groupBy(openings, policyOf)].flatMap(([policy, all]) => {
    if (!staying.has(policy) || isWithinFiles(assessed, policy)) return []
    const neededBy = dependentsOf(assessed, applied, policy).map(needTitle)
    const isBlocking = all.some((opening) => opening.isBlocking)
    return {
      id: itemId('open', namespace, `applied ${policy}`),
      kind: isBlocking ? 'open' : 'fragile',
      section: isBlocking ? 'open' : 'wide',
      title: `the applied ${policy} bypasses the default deny`,
      situation: { kind: 'applied-policy-open', policy, admits: all.map(({ title }) => title), neededBy },
      facts: neededBy.length === 0 ? deletionOf(all[0], assessed.clusterFlags) : [],
      choices: [acceptance],
      connections: [],
      parts: [],
      accepts: all.flatMap(({ accepts = [] }) => accepts),
    }
  })
}

/**
 * True for an item whose applied policy cannot go before the files are applied. It must not hold them back.
 * That includes the open rules of a release that only the cluster has.
 */
export function awaitsFiles({ situation }: Item): boolean {
  if (situation.kind === 'rule-open') return (situation as RuleOpen).release?.isRendered === false
  return situation.kind === 'applied-policy-open' && (situation as AppliedPolicyOpen).neededBy.length > 0
}

/**
 * Returns the allowed and the undecided needs that only this applied policy admits.
 * Deleting it now would cut them, or else leave their pods without any policy.
 */
function dependentsOf(files: Assessed, applied: Assessed, policy: string): readonly Need[] {
  const isOnlyRule = ({ matched }: AllowingRules): boolean =>
    matched.length > 0 && matched.every((rule) => printRef(rule.policy.source.object) === policy)
  const awaitsRule = (need: Need, direction: Direction): boolean => {
    const standing = files.standingOf(need)
    if (standing === 'denied' || standing === 'unknown') return true
    return standing === 'allowed' && allowingRules(files, need, [direction]).some(({ matched }) => matched.length > 0)
  }
  return files.needs.filter(
    (need) =>
      isCurrent(need) &&
      applied.verdictOf(need).kind === 'allowed' &&
      ownDirections(applied, need).some(
        (direction) => allowingRules(applied, need, [direction]).some(isOnlyRule) && awaitsRule(need, direction),
      ),
  )
}

/** `subject` names the pods of the policy. `ports` is null for every port. */
export type AppliedOpening = {
  readonly policy: string
  readonly direction: Direction
  readonly subject: string
  readonly peers: string
  readonly ports: string | null
}

/** Returns the open rules that only the applied version of a policy has, as after an edit with kubectl. */
export function openingsInCluster(assessed: Assessed, closed: readonly Direction[]): readonly AppliedOpening[] {
  const { today, parsed, namespace, input } = assessed
  if (input.isApplied || closed.length === 0) return []
  const { cluster } = today.policyIndex
  const edited = unappliedPolicies(cluster, parsed, namespace).filter((policy) => policiesByName(cluster).has(policy))
  if (edited.length === 0) return []
  const applied = viewOf(underAppliedPolicies(assessed.assessment), namespace)
  const unaccepted = openItems(applied, closed).filter(({ isAccepted }) => !isAccepted)
  const openParts = new Set(unaccepted.flatMap(({ parts }) => parts.map(keyOfPart)))
  return wideRulesOf(applied).flatMap(({ policy, rule, parts, peerTitle, breadth }) => {
    const name = printRef(policy.source.object)
    const isOpen = breadth === 'crowd' && parts.some((part) => openParts.has(keyOfPart(part)))
    if (!isOpen || !edited.includes(name) || isWithinFiles(assessed, name)) return []
    const ports = rule.ports === 'any' ? null : portsTitle(rule.ports)
    return {
      policy: name,
      direction: policy.direction,
      subject: subjectTitle(applied, policy),
      peers: peerTitle,
      ports,
    }
  })
}

const underAppliedPolicies = memoize((assessment: ClusterAssessment) =>
  withStandings({
    ...assessment,
    ...assessment.today,
    context: { ...assessment.context, cluster: assessment.today.policyIndex.cluster },
  }),
)

function policyOf({ parts: [part] }: Pick<Item, 'parts'>): string {
  return part === undefined ? '' : printRef(part.policy.source.object)
}

function wideOpenings(applied: OpenRulesView, closed: readonly Direction[]): readonly OpenPart[] {
  const forEveryone = openItems(applied, closed)
  const listed = new Set(forEveryone.map(policyOf))
  const others = wideRulesOf(applied).filter(
    (wide) => closed.includes(wide.policy.direction) && !listed.has(policyOf(wide)),
  )
  // Such a rule undoes the default deny for its peers.
  const opensNamespace = ({ policy, rule }: WideRule): boolean =>
    rule.ports === 'any' && selectsEveryPod(applied, policy)
  const narrower = others.filter((wide) => !opensNamespace(wide))
  return [
    ...forEveryone.map((item) => ({ ...item, isBlocking: item.kind === 'open' })),
    ...others.filter(opensNamespace).flatMap(({ policy, rule, peers }) => {
      const side = policy.direction === 'ingress' ? 'from' : 'to'
      const title = `every port of every pod ${side} ${peers.map(describePeer).join(', ')}`
      return openPartOf(applied, title, { policy, path: rule.path })
    }),
    ...wideItems(applied, narrower).map((item) => ({ ...item, isBlocking: false })),
  ]
}

/** A deployer answers for its own narrow rules, and an apply deletes a policy that the files have dropped. */
function narrowOpenings(files: Assessed, applied: Assessed, closed: readonly Direction[]): readonly OpenPart[] {
  // A connection that is still to be decided can bring the rule into the files.
  if (files.needs.some((need) => ['denied', 'unknown'].includes(files.standingOf(need)))) return []
  const unowned = new Set(files.leftOut.flatMap(({ policy, isDropped }) => (isDropped ? [] : policy)))
  const policies = editablePoliciesIn(files.today.policyIndex.cluster, files.namespace).filter(
    ({ meta }) => unowned.has(printRef(refOf(meta))) && ownerMarkOf(meta) === undefined,
  )
  const table = workloadsOfStore(storeOf(files.workspace))
  return accessOf(policies)
    .filter((rule) => closed.includes(rule.direction) && !isForDns(rule) && beyondFiles(files, [rule]).length > 0)
    .flatMap((rule) => {
      const policy = applied.policies.find(
        ({ source, direction }) => direction === rule.direction && printRef(source.object) === printRef(rule.policy),
      )
      const title = wordsOfAccess(table, rule).join(' → ')
      return policy === undefined ? [] : openPartOf(applied, title, { policy, path: rule.rulePath })
    })
}

/** People select cluster DNS in many ways, and most are a little wider than Portolan's. */
function isForDns({ direction, ports }: RuleAccess): boolean {
  return direction === 'egress' && containsPorts([accessPort('UDP', dnsPort), accessPort('TCP', dnsPort)], ports)
}

function deniedOpenings(
  applied: Judging & EditScope & Pick<Assessed, 'decisions' | 'needs' | 'unlisted'>,
): readonly OpenPart[] {
  return applied.needs
    .filter(
      (need) =>
        isDeniedByUser(applied, need) &&
        applied.verdictOf(need).kind === 'allowed' &&
        decisionsOf(applied, need, 'open').length === 0,
    )
    .flatMap((need) =>
      partsOf(allowingRules(applied, need, ownDirections(applied, need))).map((part) =>
        deniedOpeningOf(applied, need, part),
      ),
    )
}

function deniedOpeningOf(view: Pick<Assessed, 'decisions' | 'namespace'>, need: Need, part: RulePart): OpenPart {
  return openPartOf(view, `${needTitle(need)}, which is denied`, part)
}

/** True if the review of the other end has accepted that one of its applied policies admits a denied need. */
export function isAcceptedAtOtherEnd({ decisions, judged }: Assessed, need: Need, parts: readonly RulePart[]): boolean {
  return parts.some((part) => {
    const { namespace } = part.policy.source.object
    return !!namespace && !judged.has(namespace) && deniedOpeningOf({ decisions, namespace }, need, part).isAccepted
  })
}

/** Released acceptances hash this subject with its title, so neither may change. */
function openPartOf(
  { namespace, decisions }: Pick<Assessed, 'decisions' | 'namespace'>,
  title: string,
  part: RulePart,
): OpenPart {
  const subject = `the applied ${printRef(part.policy.source.object)} admits ${title}`
  const id = itemId('open', namespace, subject)
  const isAccepted = decisions.acceptances.has(id)
  return { title, parts: [part], accepts: [{ namespace, id, subject }], isBlocking: true, isAccepted }
}

function deletionOf({ parts: [part] }: OpenPart, clusterFlags: string): readonly Fact[] {
  const { kind = '', namespace, name = '' } = part?.policy.source.object ?? {}
  if (!namespace) return []
  const command = shellCommand`kubectl delete ${kind.toLowerCase()} -n ${namespace} ${name}` + clusterFlags
  return [{ kind: 'command', purpose: 'delete-policy', command }]
}

/** True if the files allow all that an applied policy does. It then bypasses nothing. */
function isWithinFiles(view: Assessed, policy: string): boolean {
  const applied = editablePoliciesIn(view.today.policyIndex.cluster, view.namespace).filter(
    ({ meta }) => printRef(refOf(meta)) === policy,
  )
  return applied.length > 0 && beyondFiles(view, accessOf(applied)).length === 0
}
