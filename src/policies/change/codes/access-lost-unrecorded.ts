/** `access-lost-unrecorded`: a change takes access away, and the record cannot show that nothing used it. */

import type { Finding } from '#base/finding'
import { joinWithLimit } from '#base/text'
import { viewOf } from '#policies/assessment/namespace-view'
import { incompleteRecordItem, type RecordIncomplete } from '#policies/items/codes/record-incomplete'
import type { Item } from '#policies/items/item'
import { trialOf, unseenIdOf, unseenOf } from '#policies/items/listing'
import { type LackKind, lackKinds, lacksOf } from '#policies/items/record-lacks'
import type { Silence } from '#policies/items/unseen-workloads'
import { needTitle } from '#policies/needs/need'
import { ownerOfPod, type PodOwner, printOwner } from '#policies/record/pod-owners'
import { accessChanges } from '#policies/review/access-difference'
import { blindFindings } from '#policies/review/review-notes'
import { itemId } from '#policies/store/item-id'
import { type Change, type Stage, statesToJudge } from '../assess-change'
import type { ChangedAccess } from '../changed-access'
import { changedWorkloads } from '../changed-workloads'
import { closedDirections } from '../isolation'
import { riskItem } from '../risk-item'
import { effectOf } from '../side'

export type AccessLostUnrecorded = {
  readonly kind: 'access-lost-unrecorded'
  /** Whether the namespace has any recent flow. */
  readonly hasFlows: boolean
  readonly silent: readonly { readonly workload: string; readonly why: Silence }[]
  readonly unknown: readonly { readonly connection: string; readonly reason: string }[]
  /** The messages about input that could not be read. */
  readonly gaps: readonly string[]
}

/** The lacks that can hide any connection. The others matter when a default deny is new. */
const generalLacks: readonly LackKind[] = ['length', 'gap', 'traffic']

const meaning = 'closed without a record'

export function hasAcceptedClosing({ after }: Change, namespace: string): boolean {
  return viewOf(after.lasting, namespace).decisions.acceptances.has(itemId('unseen', namespace, meaning))
}

/** `findings` come from reading the flows. */
export function missingRecordItems(
  change: Change,
  namespace: string,
  access: readonly ChangedAccess[],
  findings: readonly Finding[],
): readonly Item<AccessLostUnrecorded | RecordIncomplete>[] {
  if (!change.touched.includes(namespace)) return []
  const items = statesToJudge(change).map((state) =>
    missingRecordItemsIn(change, { namespace, state }, access, findings),
  )
  return items.find(({ length }) => length > 0) ?? []
}

type Scope = { readonly namespace: string; readonly state: keyof Stage }

function missingRecordItemsIn(
  change: Change,
  { namespace, state }: Scope,
  access: readonly ChangedAccess[],
  findings: readonly Finding[],
): readonly Item<AccessLostUnrecorded | RecordIncomplete>[] {
  const view = viewOf(change.after[state], namespace)
  const losing = losingAccess(change, { namespace, state }, access)
  if (losing.size === 0) return []
  const isClosing = closedDirections(view).length > closedDirections(viewOf(change.before[state], namespace)).length
  const lacks = (isClosing ? lackKinds : generalLacks).flatMap((kind) => {
    const [first, ...others] = lacksOf(view, kind)
      .filter(({ owner }) => owner === undefined || losing.has(owner))
      .map((lack) => ({ ...lack, view }))
    return first === undefined ? [] : incompleteRecordItem(kind, [first, ...others])
  })
  const hasFlows = view.period !== undefined && view.period.until >= view.since
  const unseen = [...unseenOf(view)].filter(
    ([owner]) => losing.has(owner) && !view.decisions.byId.has(unseenIdOf(owner)),
  )
  const unknown = isClosing ? view.needs.filter((need) => need.unevaluated && view.standingOf(need) === 'unknown') : []
  const gaps = blindFindings(view, findings).flatMap((finding) =>
    view.parsed.doubts.includes(finding) ? [] : finding.message,
  )
  const concernsAll = !hasFlows || unknown.length + gaps.length > 0
  if (!concernsAll && unseen.length === 0) return lacks
  const names = [...losing].map(({ name }) => `${namespace}/${name}`)
  // Name only the workloads that lack a record, unless the lack concerns them all.
  const lacking = concernsAll ? names : unseen.map(([{ name }]) => `${namespace}/${name}`)
  const unrecorded = riskItem<AccessLostUnrecorded>(view, {
    kind: 'unseen',
    meaning,
    extent: [...names, ...[...change.policies.values()].map(effectOf)],
    title: `the record cannot show whether ${joinWithLimit(lacking, 5)} ${lacking.length === 1 ? 'needs' : 'need'} the access that is lost`,
    situation: {
      kind: 'access-lost-unrecorded',
      hasFlows,
      silent: hasFlows ? unseen.map(([owner, why]) => ({ workload: printOwner(owner), why })) : [],
      unknown: unknown.map((need) => ({ connection: needTitle(need), reason: need.unevaluated?.why ?? '' })),
      gaps,
    },
  })
  return [...unrecorded, ...lacks]
}

/** The running workloads whose own policies close something, or whose new labels lose a peer. */
function losingAccess(
  change: Change,
  { namespace, state }: Scope,
  access: readonly ChangedAccess[],
): ReadonlySet<PodOwner> {
  const { before, after, states } = change
  const view = viewOf(after[state], namespace)
  const isRetired = (owner: PodOwner | undefined): boolean =>
    owner !== undefined && states.retired.has(printOwner(owner))
  const keys = new Set<string>()
  for (const { isOpened, subject, peer } of accessChanges(viewOf(before[state], namespace), view))
    if (!isOpened && subject.owner !== undefined && !isRetired(peer.owner)) keys.add(subject.owner.key)
  for (const workload of changedWorkloads(change).relabeled) {
    const name = `${workload.namespace}/${workload.name}[${workload.kind}]`
    if (access.some((row) => row.change !== 'added' && [row.src, row.dst].includes(name)))
      keys.add(ownerOfPod(view.inventory, { ...workload, workload }).key)
  }
  // The trial of a workload supplies the record that it lacks.
  const isAwaited = (owner: PodOwner): boolean => state === 'lasting' && trialOf(view, owner) !== undefined
  return new Set(
    view.inventory.byLabel
      .get(namespace)
      ?.filter((owner) => keys.has(owner.key) && !isRetired(owner) && !isAwaited(owner)),
  )
}
