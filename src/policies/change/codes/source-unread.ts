/** `source-unread`: a change edits a chart or a template that was not read, or leaves files that cannot be evaluated. */

import { groupBy } from '#base/group-by'
import { directions } from '#policies/access/access'
import type { NamespacePolicies } from '#policies/assessment/namespace-view'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import type { UnreadSource } from '#policies/files/rendering'
import { newReleaseItem, type ReleaseUnread } from '#policies/items/codes/release-unread'
import type { Item } from '#policies/items/item'
import { subjectOf } from '#policies/needs/need'
import type { Change } from '../assess-change'
import { closedDirections, isolatedDirections } from '../isolation'
import { isOnTrial } from '../new-workloads'
import { riskItem } from '../risk-item'
import type { ChangeSide } from '../side'

export type SourceUnread = {
  readonly kind: 'source-unread'
  /** A `template` has policies that depend on something outside the files. A `chart` was not downloaded, or lacks its values. */
  readonly cause: 'template' | 'chart' | 'render-failed' | 'not-evaluated'
  /** The message of the renderer or of the reader. */
  readonly reason: string | null
}

type UnreadItem = Item<SourceUnread | ReleaseUnread>

/**
 * Lists the changed sources that were not read, and the new doubts about the files.
 * An unread source can break something only where a policy applies to the namespace or to one of its peers.
 */
export function unreadSourceItems(change: Change, namespace: string): readonly UnreadItem[] {
  const isOwn = (entry: { readonly namespace: string }): boolean => entry.namespace === namespace
  // A template has no mark by which its applied policies could be found.
  const removed = change.removedSources
    .filter(({ policyNames, name }) => policyNames && !isRendered(change.head, name))
    .map((one) => ({ ...one, digest: 'removed' }))
  const unplaced = change.straySources.flatMap((source) => (source.hasNamespace ? [] : { ...source, namespace }))
  const all: ChangeSide['unread'] = [...change.changedSources, ...removed, ...unplaced]
  const sources = all.filter(isOwn)
  const doubts = change.newDoubts.filter(isOwn)
  if (sources.length + doubts.length === 0) return []
  const view = viewOf(change.after.lasting, namespace)
  // The policies that restrict the namespace can themselves be unread, on either side.
  const hasPolicies =
    sources.some(({ policyNames, hasPolicyFile }) => policyNames || hasPolicyFile) ||
    [...change.base.unread, ...change.head.unread].some((source) => isOwn(source) && source.hasPolicyFile)
  if (!hasPolicies && !isRestricted(view) && !isRestricted(viewOf(change.before.lasting, namespace))) return []
  const ofSources = [...groupBy(sources, ({ name }) => name)].flatMap(([name, versions]): readonly UnreadItem[] => {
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
      situation: situationOf(versions[0]),
    })
  })
  const ofDoubts = doubts.flatMap(({ message }) =>
    riskItem<SourceUnread>(view, {
      kind: 'unseen',
      meaning: message,
      isCommon: true,
      title: `the files of ${namespace} cannot be evaluated`,
      situation: { kind: 'source-unread', cause: 'not-evaluated', reason: message },
    }),
  )
  return [...ofDoubts, ...ofSources]
}

function isRendered({ sourceKeys }: ChangeSide, file: string): boolean {
  return [...sourceKeys.values()].some((keys) => keys?.includes(file))
}

function situationOf({ failure, policyNames, blocker }: UnreadSource): SourceUnread {
  if (policyNames !== undefined) return { kind: 'source-unread', cause: 'template', reason: null }
  return {
    kind: 'source-unread',
    cause: failure ? 'render-failed' : 'chart',
    reason: failure?.reason ?? blocker ?? null,
  }
}

export function isRestricted({
  policies,
  subjects,
  namespace,
  needs,
  policyIndex,
  endpointOf,
}: NamespacePolicies & Pick<Assessed, 'needs'>): boolean {
  if (subjects.size > 0 || policies.some(({ source }) => source.object.namespace === namespace)) return true
  return needs.some((need) =>
    directions.some((direction) => {
      const { owner } = subjectOf(need, direction)
      return (
        !need.bundle?.isStandard &&
        owner &&
        isolatedDirections(policyIndex, endpointOf(owner).endpoint).includes(direction)
      )
    }),
  )
}
