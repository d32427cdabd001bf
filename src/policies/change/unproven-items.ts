/** What a change does in one namespace that neither the record nor the files can show to be safe. */

import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { sortedJson } from '#base/json'
import { joinWithLimit } from '#base/text'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import type { UnreadSource } from '#policies/files/rendering'
import type { Item } from '#policies/items/item'
import { trialOf, unseenIdOf, unseenOf } from '#policies/items/listing'
import { type LackKind, lackKinds, lacksOf } from '#policies/items/record-lacks'
import { newReleaseItem } from '#policies/items/unread-items'
import { unseenItem } from '#policies/items/unseen-items'
import { workloadItem } from '#policies/items/workload-items'
import { workloadsOf } from '#policies/needs/deployed-objects'
import { needTitle, subjectOf } from '#policies/needs/need'
import { accessChanges } from '#policies/plans/access-difference'
import { ownerOfPod, type PodOwner, printOwner } from '#policies/record/pod-owners'
import { blindFindings } from '#policies/review/review-notes'
import { directions } from '#policies/standing/judge-need'
import type { Change } from './assess-change'
import type { ChangedAccess } from './changed-access'
import { onlyIn } from './compare-sides'
import { closedDirections, isolatedDirections } from './isolation'
import { riskItem } from './risk-item'
import type { Side } from './side'
import { effectOf } from './side'

export function newWorkloadItems({ base, head, after, touched }: Change, namespace: string): readonly Item[] {
  const view = viewOf(after.lasting, namespace)
  if (!touched.includes(namespace) || closedDirections(view).length === 0 || isOnTrial(view)) return []
  return onlyIn(workloadsOf(head.deployed), workloadsOf(base.deployed), printOwner)
    .filter((workload) => workload.namespace === namespace && !view.context.cluster.workloads.has(printOwner(workload)))
    .map((workload) => ownerOfPod(view.inventory, { ...workload, workload }))
    .filter(
      (owner) => !owner.isRecorded && trialOf(view, owner) === undefined && !view.decisions.byId.has(unseenIdOf(owner)),
    )
    .map((owner) => ({
      ...workloadItem(view, owner, `it is new, and ${namespace} has a default deny`, []),
      accepts: [{ namespace, id: unseenIdOf(owner), subject: printOwner(owner) }],
    }))
}

function isOnTrial({ trials, namespace }: Assessed): boolean {
  return trials.some(({ subject }) => subject?.namespace === namespace && subject.workload === undefined)
}

/** The lacks that can hide any connection. The others matter when a default deny is new. */
const generalLacks: readonly LackKind[] = ['length', 'gap', 'traffic']

/** `findings` come from reading the flows. */
export function missingRecordItems(
  change: Change,
  namespace: string,
  access: readonly ChangedAccess[],
  findings: readonly Finding[],
): readonly Item[] {
  if (!change.touched.includes(namespace)) return []
  const view = viewOf(change.after.enforced, namespace)
  const losing = losingAccess(change, view, access)
  if (losing.size === 0) return []
  const isClosing = closedDirections(view).length > closedDirections(viewOf(change.before.enforced, namespace)).length
  const lacks = (isClosing ? lackKinds : generalLacks).flatMap((kind) => {
    const [first, ...others] = lacksOf(view, kind)
      .filter(({ owner }) => owner === undefined || losing.has(owner))
      .map((lack) => ({ ...lack, view }))
    return first === undefined ? [] : unseenItem(kind, [first, ...others])
  })
  const hasFlows = view.period !== undefined && view.period.until >= view.since
  const unseen = [...unseenOf(view)].filter(
    ([owner]) => losing.has(owner) && !view.decisions.byId.has(unseenIdOf(owner)),
  )
  const unknown = isClosing ? view.needs.filter((need) => need.unevaluated && view.standingOf(need) === 'unknown') : []
  const reasons = [
    ...(hasFlows
      ? unseen.map(([owner, reason]) => `${printOwner(owner)}: ${reason}`)
      : [`${namespace} has no recent flows`]),
    ...unknown.map((need) => `${needTitle(need)}: ${need.unevaluated?.why}`),
    ...blindFindings(view, findings).flatMap((finding) =>
      view.parsed.doubts.includes(finding) ? [] : finding.message,
    ),
  ]
  if (reasons.length === 0) return lacks
  const names = [...losing].map(({ name }) => `${namespace}/${name}`)
  // Name only the workloads that lack a record, unless the lack concerns them all.
  const lacking =
    hasFlows && unseen.length === reasons.length ? unseen.map(([{ name }]) => `${namespace}/${name}`) : names
  const unrecorded = riskItem(view, {
    kind: 'unseen',
    meaning: 'closed without a record',
    extent: [...names, ...[...change.policies.values()].map(effectOf)],
    title: `the record cannot show whether ${joinWithLimit(lacking, 5)} needs the access that is lost`,
    evidence: reasons.slice(0, 6),
  })
  return [...unrecorded, ...lacks]
}

/** The running workloads whose own policies close something, or whose new labels lose a peer. */
function losingAccess(change: Change, view: Assessed, access: readonly ChangedAccess[]): ReadonlySet<PodOwner> {
  const { before, base, head, states } = change
  const isRetired = (owner: PodOwner | undefined): boolean =>
    owner !== undefined && states.retired.has(printOwner(owner))
  const keys = new Set<string>()
  for (const { isOpened, subject, peer } of accessChanges(viewOf(before.enforced, view.namespace), view))
    if (!isOpened && subject.owner !== undefined && !isRetired(peer.owner)) keys.add(subject.owner.key)
  const relabeled = onlyIn(
    workloadsOf(base.deployed),
    workloadsOf(head.deployed),
    (one) => printOwner(one) + sortedJson(one.labels),
  )
  for (const workload of relabeled) {
    const name = `${workload.namespace}/${workload.name}[${workload.kind}]`
    if (access.some((row) => row.change !== 'added' && [row.src, row.dst].includes(name)))
      keys.add(ownerOfPod(view.inventory, { ...workload, workload }).key)
  }
  return new Set(
    view.inventory.byLabel.get(view.namespace)?.filter((owner) => keys.has(owner.key) && !isRetired(owner)),
  )
}

/** An unread source can break something only where a policy applies to the namespace or to one of its peers. */
export function unreadSourceItems(change: Change, namespace: string): readonly Item[] {
  const isOwn = (entry: { readonly namespace: string }): boolean => entry.namespace === namespace
  // A template has no mark by which its applied policies could be found.
  const removed = change.removedSources
    .filter(({ policyNames, name }) => policyNames && !isRendered(change.head, name))
    .map((one) => ({ ...one, digest: 'removed' }))
  const all = [...change.changedSources, ...removed]
  const sources = all.filter(isOwn)
  const doubts = change.newDoubts.filter(isOwn)
  if (sources.length + doubts.length === 0) return []
  const view = viewOf(change.after.lasting, namespace)
  const hasPolicies = sources.some(({ policyNames }) => policyNames)
  if (!hasPolicies && !isRestricted(view) && !isRestricted(viewOf(change.before.lasting, namespace))) return []
  const ofSources = [...groupBy(sources, ({ name }) => name)].flatMap(([name, versions]) => {
    if (versions[0].isNew && !change.base.unread.some((source) => source.name === name)) {
      const item = newReleaseItem(namespace, name)
      return closedDirections(view).length === 0 || isOnTrial(view) || view.decisions.byId.has(item.id) ? [] : [item]
    }
    return riskItem(view, {
      kind: 'unseen',
      meaning: `changed ${name}`,
      isCommon: true,
      extent: [...new Set(all.flatMap((source) => (source.name === name ? source.digest : [])))],
      title: `${name} changes, and was not read`,
      evidence: [adviceFor(versions[0])],
    })
  })
  const ofDoubts = doubts.flatMap(({ message }) =>
    riskItem(view, {
      kind: 'unseen',
      meaning: message,
      isCommon: true,
      title: `the files of ${namespace} cannot be evaluated`,
      evidence: [message],
    }),
  )
  return [...ofDoubts, ...ofSources]
}

function isRendered({ sourceKeys }: Side, file: string): boolean {
  return [...sourceKeys.values()].some((keys) => keys?.includes(file))
}

function adviceFor({ failure, policyNames }: UnreadSource): string {
  if (policyNames !== undefined)
    return 'its policies depend on a variable or a controller outside the files; review the rendered manifests, or accept it'
  return failure === undefined
    ? 'it can change labels, ports or policies; add --download or --charts for a remote chart, --values for a local one, or review the rendered manifests'
    : `${failure.reason}; correct that, or review the rendered manifests`
}

function isRestricted({ policies, subjects, namespace, needs, policyIndex, endpointOf }: Assessed): boolean {
  if (subjects.size > 0 || policies.some(({ source }) => source.object.namespace === namespace)) return true
  return needs.some((need) =>
    directions.some((direction) => {
      const { owner } = subjectOf(need, direction)
      return (
        !need.group?.isStandard &&
        owner &&
        isolatedDirections(policyIndex, endpointOf(owner).endpoint).includes(direction)
      )
    }),
  )
}
