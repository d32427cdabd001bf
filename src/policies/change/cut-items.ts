/** The needs that a change cuts, or declares although they are denied. */

import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { deployedMeshOf } from '#policies/assessment/deployed-mesh'
import { deniesAnExample } from '#policies/assessment/judge-absent-ends'
import { viewOf } from '#policies/assessment/namespace-view'
import { idOfNeed } from '#policies/decisions/ids'
import { connectionOf } from '#policies/decisions/subject-of-need'
import { reviewFinding } from '#policies/findings/review-findings'
import { withCauses } from '#policies/items/cause-facts'
import { deniedItems } from '#policies/items/codes/connection-denied'
import { type ConnectionUnknown, unknownItem } from '#policies/items/codes/connection-unknown'
import type { Item, ListedItem } from '#policies/items/item'
import type { Situation } from '#policies/items/list-items'
import { trialOf } from '#policies/items/listing'
import { declaredTraffic } from '#policies/needs/declared-traffic'
import { isDeclared, isRecorded, type Need, namespacesOf, ownersOf, subjectOf } from '#policies/needs/need'
import { withoutPolicies } from '#policies/record/flow-engine'
import { printOwner } from '#policies/record/pod-owners'
import { judgeEnrollment } from '#policies/standing/judge-enrollment'
import { isWorseVerdict, losesChance, type NeedVerdict } from '#policies/standing/judge-need'
import type { Judging } from '#policies/standing/judging'
import { createLedger, type Ledger } from '#policies/standing/ledger'
import { type Change, type Stage, statesToJudge } from './assess-change'
import { isolatedDirections } from './isolation'

export function cutItems(change: Change): readonly ListedItem<Situation>[] {
  return statesToJudge(change).flatMap((state) => cutItemsIn(change, state))
}

/** Returns the first state in which the change cuts the need. */
function stateOfCut(change: Change, need: Need): keyof Stage | undefined {
  return statesToJudge(change).find(
    (state) => isCut(change, need, state) && !(state === 'lasting' && isAwaitedByTrial(change, need)),
  )
}

/** The trial of a workload collects its new calls, so they need no rule yet. A call that had a rule is not new. */
function isAwaitedByTrial(change: Change, need: Need): boolean {
  return ownersOf(need).some((owner) => trialOf(change.after.enforced, owner)) && !hadRule(change, need)
}

function hadRule({ before: { lasting } }: Change, need: Need): boolean {
  const known = lasting.clusterNeeds.all.get(need.key)
  return known === undefined ? isRecorded(need) : lasting.verdictOf(known).kind !== 'denied'
}

function cutItemsIn(change: Change, state: keyof Stage): readonly ListedItem<Situation>[] {
  const after = change.after[state]
  const cut = [...after.clusterNeeds.all.values()].filter((need) => stateOfCut(change, need) === state)
  return [...groupBy(cut, (need) => namespaceOfCut(after, need))].flatMap(([namespace, needs]) => {
    if (namespace === undefined) return []
    const view = viewOf(after, namespace)
    const denied = needs.filter((need) => after.standingOf(need) === 'denied')
    const unknown = groupBy(
      needs.filter((need) => !denied.includes(need)),
      (need) => after.verdictOf(need).why ?? '',
    )
    const items = [
      ...deniedItems(view, denied).map((item) => ({
        ...item,
        takenBy: undefined,
        section: item.section === 'usual' ? ('question' as const) : item.section,
      })),
      ...[...unknown].map(([why, group]) => {
        const offered = unknownItem(view, group, why)
        const item = group.some((need) => isCutByDeletedMeshSetting(change, need)) ? askingToOptOut(offered) : offered
        const isLost = group.some((need) => losesChance(verdictBefore(change, need, state), after.verdictOf(need)))
        // New labels or ports are the change's own doing.
        const { change: cause, possible } = after.verdictOf(group[0])
        const isRelabeled = cause !== undefined && possible === undefined
        return !isRelabeled && !isLost
          ? withAcceptances(after, item)
          : ({ ...item, kind: 'denied', section: 'question' } as const)
      }),
    ]
    return items.map((item) => ({ ...withCauses<Item<Situation>>(view, item), namespace }))
  })
}

/** A doubt that no rule can settle is accepted with `--base`, like the other risks of a change. */
function withAcceptances(after: ClusterAssessment, item: Item<ConnectionUnknown>): Item<ConnectionUnknown> {
  if (item.adds !== undefined || item.choices.length === 0) return item
  const accepts = item.connections.flatMap((need) => {
    const id = idOfNeed(need, 'unseen', after.verdictOf(need).change)
    return namespacesOf(need).map((namespace) => ({ namespace, id, subject: connectionOf(need) }))
  })
  return { ...item, accepts }
}

/** True if the base's files of the item's namespace could not be read, and no flow shows that its connections worked before. */
export function dependsOnUnreadBase({ base }: Change, { namespace, connections }: ListedItem): boolean {
  return base.workspace.get(namespace)?.isApplied === true && !connections.some(isRecorded)
}

export function uncomparedCutNote({ title }: ListedItem): Finding {
  return reviewFinding('review.not-read', {
    message: `no rule is known to allow ${title}, and the incomplete base does not show whether one did before`,
  })
}

/** Whether only a review with the base sees the cut. Any other cannot tell a deleted label from one that the files never had. */
function isCutByDeletedMeshSetting(change: Change, need: Need): boolean {
  const isCutUnder = (judging: Judging): boolean => judgeEnrollment(judging, need).some(({ why }) => why !== undefined)
  return isCutUnder(change.after.enforced) && !isCutUnder(judgingWithoutBase(change))
}

const judgingWithoutBase = memoize(({ after: { enforced }, states, head }: Change): Judging => {
  const mesh = deployedMeshOf(states.applied, enforced.later ?? [], head.deployed, undefined)
  return { ...enforced, inventory: { ...enforced.inventory, mesh } }
})

/** Returns the item without its choices, because the review that edits the policies would not know its id. */
function askingToOptOut(item: Item<ConnectionUnknown>): Item<ConnectionUnknown> {
  return { ...item, situation: { ...item.situation, needsOptOut: true }, choices: [] }
}

export function isCut(change: Change, need: Need, state: keyof Stage): boolean {
  if (!['denied', 'unknown'].includes(change.after[state].standingOf(need))) return false
  // The Service of a removed server can lead its clients to another one.
  const { owner: client } = need.source
  const isRedirected =
    !(client && change.states.retired.has(printOwner(client))) &&
    change.after[state]
      .laterObstaclesOf(need)
      .some(({ use }) => change.after[state].revisions.ownerOf(use.pair.target) !== need.target.owner)
  if (isRetired(change, need) && !isRedirected) return false
  return isNewlyDeclared(change, need, state) || (isWorse(change, need, state) && !isUndeclared(change, need))
}

export function namespaceOfCut(
  { verdictOf, workspace }: Pick<ClusterAssessment, 'verdictOf' | 'workspace'>,
  need: Need,
): string | undefined {
  const denying = verdictOf(need).obstacles.flatMap(
    ({ direction }) => subjectOf(need, direction).owner?.namespace ?? [],
  )
  return [...denying, ...namespacesOf(need), ...workspace.keys()].find((name) => workspace.has(name))
}

export function isRetired({ states }: Change, need: Need): boolean {
  return ownersOf(need).some((owner) => states.retired.has(printOwner(owner)))
}

export function isWorse(change: Change, need: Need, state: keyof Stage): boolean {
  const next = change.after[state].verdictOf(need)
  if (next.kind === 'allowed' || next.kind === 'exempt') return false
  const old = verdictBefore(change, need, state)
  if (old.possible === undefined || next.possible === undefined) return isWorseVerdict(old, next)
  if (losesChance(old, next) || deniesAnExample(change.after[state], old)) return true
  return next.kind === 'denied' && isWorseVerdict(old, next)
}

function verdictBefore(change: Change, need: Need, state: keyof Stage): NeedVerdict {
  const known = change.before[state].clusterNeeds.all.get(need.key)
  return known === undefined ? ledgerBefore(change, state).verdictOf(need) : change.before[state].verdictOf(known)
}

/** The needs after the change, under the policies before it. */
export function ledgerBefore(change: Change, state: keyof Stage): Ledger {
  return change.before[state] === change.before.enforced ? change.after[state].today : lastingLedgerBefore(change)
}

const lastingLedgerBefore = memoize(({ before, after: { lasting } }: Change) =>
  createLedger(lasting, lasting.clusterNeeds, before.lasting.policyIndex),
)

/**
 * True if the change adds a declaration of the need.
 * A declaration that cannot be evaluated matters only where a policy could deny it.
 */
export function isNewlyDeclared({ before, after }: Change, need: Need, state: keyof Stage): boolean {
  const { enforced, [state]: judged } = after
  const known = before.enforced.clusterNeeds.all.get(need.key)
  // A setting that is only renamed adds no declaration.
  const isNew = isDeclared(need)
    ? need.reasons.size > (known?.reasons.size ?? 0) && countKept(enforced, need) > countKept(before.enforced, known)
    : known === undefined && !isRecorded(need)
  if (!isNew || judged.verdictOf(need).kind === 'denied') return isNew
  return (['ingress', 'egress'] as const).some((direction) => {
    const { owner } = subjectOf(need, direction)
    return (
      owner !== undefined &&
      trialOf(enforced, owner) === undefined &&
      isolatedDirections(judged.policyIndex, judged.endpointOf(owner).endpoint).includes(direction)
    )
  })
}

/** The number of settings that declare a need once the files are deployed. Until then, the cluster has the former ones too. */
function countKept(assessment: ClusterAssessment, need: Need | undefined): number {
  return [...(need?.reasons ?? [])].filter((reason) => !lostDeclarations(assessment).has(reason)).length
}

/** True if the need has no flows, and the change removes every setting that declares it. */
function isUndeclared({ after, withObjects }: Change, { facts, reasons }: Need): boolean {
  if (withObjects.size === 0 || facts.length > 0 || reasons.size === 0) return false
  return [...reasons].every((reason) => lostDeclarations(after.enforced).has(reason))
}

const lostDeclarations = memoize(
  ({ context, later = [] }: Pick<ClusterAssessment, 'context' | 'later'>): ReadonlySet<string> => {
    const [present = [], ...next] = [context.cluster, ...later].map((cluster) =>
      declaredTraffic(withoutPolicies({ ...context, cluster }), { usesFqdns: true, hasFlows: true }).map(
        ({ comment }) => comment,
      ),
    )
    const kept = new Set(next.flat())
    return new Set(later.length === 0 ? [] : present.filter((comment) => !kept.has(comment)))
  },
)
