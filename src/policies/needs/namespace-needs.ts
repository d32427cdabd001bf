/** Namespaces that replace each other, such as previews, are one end. Its need is that of the next namespace. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import type { Period } from '#flows/directory'
import type { Labels } from '#flows/ip-owner'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { namespaceLabelsOf } from '#network/policy/evaluate/endpoint-facts'
import { matchesSelector } from '#objects/model/selector'
import { namespaceNameLabel } from '#policies/access/access'
import { commonLabels, withoutNumbers } from '#policies/record/compare-labels'
import type { PodOwner } from '#policies/record/pod-owners'
import { anyNamespace, labelsText } from '#policies/record/required-labels'
import { selectionOf } from '#policies/record/select-pods'
import { periodOf } from './keeps-changing'
import {
  addNeed,
  isRecorded,
  keyOfNeed,
  type NeedDraft,
  namedEnd,
  nameOfNeed,
  namespacesOf,
  type Side,
  type Use,
} from './need'
import type { NeedSources } from './recorded-needs'

const nextNamespace = 'next-namespace'

/** One namespace's part of a need. `labels` are those of the namespace, without its name. */
type NamespaceShare = Period & {
  readonly need: NeedDraft
  readonly use: Use
  readonly owner: PodOwner
  readonly labels: Labels
  readonly hasEnded: boolean
}

export function addNamespaceNeeds(needs: Map<string, NeedDraft>, sources: NeedSources): void {
  const isEmpty = (namespace: string): boolean =>
    (sources.inventory.byLabel.get(namespace) ?? []).every(({ running }) => running.size === 0)
  const across = [...needs.values()].filter(
    (need) => isRecorded(need) && namespacesOf(need).length === 2 && need.serverBundle === undefined,
  )
  if (!across.some((need) => namespacesOf(need).some(isEmpty))) return
  for (const side of ['source', 'target'] as const) {
    const members = across.flatMap((need): readonly NamespaceShare[] => {
      const { owner } = need[side]
      const [use] = need.uses
      if (owner === undefined || use === undefined) return []
      const { [namespaceNameLabel]: _, ...labels } = namespaceLabelsOf(
        sources.evaluator.policyIndex.cluster,
        use.pair[side].endpoint,
      )
      return [{ need, use, owner, labels, hasEnded: isEmpty(owner.namespace), ...periodOf(need.facts) }]
    })
    const roleOf = ({ need, owner }: NamespaceShare): string =>
      keyOfNeed({ ...need, [side]: namedEnd(`${owner.kind}/${nameInGroup(owner)}`, 'guess') })
    for (const role of groupBy(members, roleOf).values())
      for (const series of seriesOf(role)) addNextNamespace(needs, sources, side, series)
  }
}

/** Returns the owner's name with `*` in place of its namespace, after which a release is often named. */
function nameInGroup({ namespace, name }: PodOwner): string {
  return name.replace(namespace, '*')
}

type Series = readonly [NamespaceShare, ...NamespaceShare[]]

/**
 * Finds the series of namespaces that replace each other.
 * One replacement shows a series of numbered names. Other names need equal labels, and a second replacement.
 */
function seriesOf(role: Series): readonly Series[] {
  const numbered = [...groupBy(role, ({ owner }) => withoutNumbers(owner.namespace)).values()].filter(
    (series) => countReplaced(series) >= 1,
  )
  const found = new Set(numbered.flat())
  const others = role.filter((member) => !found.has(member) && Object.keys(member.labels).length > 0)
  const labelsOf = ({ owner, labels }: NamespaceShare): string =>
    Object.entries(labels)
      .map(([key, value]) => (owner.namespace.endsWith(value) ? key : `${key}=${withoutNumbers(value)}`))
      .sort()
      .join()
  return [...numbered, ...[...groupBy(others, labelsOf).values()].filter((series) => countReplaced(series) >= 2)]
}

/** How many namespaces had ended when the newest one appeared. */
function countReplaced(series: Series): number {
  const newest = series.reduce((time, { from }) => Math.max(time, from), 0)
  return series.filter(({ hasEnded, until }) => hasEnded && until < newest).length
}

function addNextNamespace(needs: Map<string, NeedDraft>, sources: NeedSources, side: Side, series: Series): void {
  const { inventory } = sources
  const [{ need, use, owner }] = series
  const recorded = use.pair[side]
  if (recorded.endpoint.kind !== 'pod') return
  const namespaceLabels = lastingLabelsOf(series)
  const selector = commonLabels(series.map((one) => selectionOf(inventory, one.owner)?.selector.matchLabels ?? {}))
  const place = labelsText(namespaceLabels) ? `namespaces with ${labelsText(namespaceLabels)}` : 'any namespace'
  const next = addNeed(needs, { ...need, [side]: namedEnd(`${nameInGroup(owner)} in ${place}`, 'guess') })
  const { pod } = recorded.endpoint
  const labels = commonLabels(series.flatMap((one) => [...one.owner.labelSets.values()]))
  const endpoint: Endpoint = {
    kind: 'pod',
    pod: { ...pod, podIPs: [], meta: { ...pod.meta, namespace: nextNamespace, labels } },
    namespaceLabels: { ...namespaceLabels, [namespaceNameLabel]: nextNamespace },
  }
  const { workload: _, ...notes } = recorded
  next.uses.push({
    pair: { ...use.pair, [side]: { ...notes, namespace: nextNamespace, endpoint } },
    lastSeen: Number.POSITIVE_INFINITY,
  })
  const names = series.map((one) => one.owner.namespace)
  const strangers = [...sources.evaluator.policyIndex.cluster.namespaces].flatMap(([name, { meta }]) =>
    !names.includes(name) && matchesSelector({ matchLabels: namespaceLabels, matchExpressions: [] }, meta.labels)
      ? name
      : [],
  )
  const pods = labelsText(selector) ? `the pods with ${labelsText(selector)}` : 'every pod'
  next.bundle = {
    key: next.key,
    name: nameOfNeed(next),
    evidence: `these namespaces replace each other: ${joinWithLimit(names.sort(), 3)}`,
    widening: {
      side,
      text: `${pods} in ${place}${strangers.length > 0 ? `, also in ${joinWithLimit(strangers, 5)}` : ''}`,
      peer: { kind: 'pods', namespace: anyNamespace, namespaceLabels, labels: selector, expressions: [] },
    },
  }
  const newest = series.reduce((time, { from }) => Math.max(time, from), 0)
  for (const member of series) {
    next.facts.push(...member.need.facts)
    next.lastSeen = Math.max(next.lastSeen, member.until)
    member.need.bundle = next.bundle
    member.need.standIn = next
    if (member.hasEnded && member.until < newest)
      member.need.obsolete = `another namespace has replaced ${member.owner.namespace}`
  }
}

/**
 * Returns the labels that the next namespace of a series will have too.
 * The labels of a deleted namespace can be unknown. Those of a single one do not show which of them name only that one.
 */
function lastingLabelsOf(series: Series): Labels {
  const known = series.filter(({ labels }) => Object.keys(labels).length > 0)
  const shared = Object.entries(commonLabels(known.map(({ labels }) => labels)))
  return Object.fromEntries(shared.filter(([, value]) => known.length > 1 || !/\d/.test(value)))
}
