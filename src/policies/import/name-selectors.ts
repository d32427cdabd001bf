/** Chooses the word for each end of the imported rules: the name of a workload, or else its labels. No selector changes. */

import { groupBy } from '#base/group-by'
import { invariant } from '#base/invariant'
import { compareText } from '#base/text'
import type { Access, AccessEnd, SelectedPods } from '#policies/access/access'
import { isWholeNamespace, namespaceOfEnd, podsIn } from '#policies/access/access'
import { printAccessEnd } from '#policies/access/access-text'
import { isSameEnd } from '#policies/access/beyond'
import type { KnownCluster } from '#policies/source/lines-setting'
import type { EndWord } from '#policies/store/lines/end-word'
import { wordOfEnd } from '#policies/store/lines/end-word'
import type { WorkloadLine, WorkloadTable } from '#policies/store/lines/workload-line'
import { indexWorkloads, isPrintableWorkload, keyOfWorkload, wordOfWorkload } from '#policies/store/lines/workload-line'

export type SelectorNames = {
  readonly wordOf: (end: AccessEnd) => EndWord
  /** The stored workloads, and those that the words add. */
  readonly workloads: WorkloadTable
  /** The selectors that match no workload, in a namespace that has some. */
  readonly unmatched: readonly string[]
}

export function nameSelectors(
  rules: readonly Access[],
  stored: WorkloadTable,
  { findSelected }: Pick<KnownCluster, 'findSelected'>,
): SelectorNames {
  const ends = rules.flatMap(({ client, server }) => [client, server]).filter(canHaveName)
  const selectors = [...groupBy(ends, (end) => printAccessEnd(end))]
    .sort(([a, first], [b, second]) => second.length - first.length || compareText(a, b))
    .map(([text, [end]]) => ({ text, end, matches: findSelected(end) }))
  const known = [...stored.values()].flat()
  const single = selectors.flatMap(({ end, matches: [match, other] }) =>
    match?.isWhole && other === undefined ? { end, present: match.workload } : [],
  )
  // A name stands for one selector. The workload's own comes first, and then the one that most rules have.
  const added = [...groupBy(single, ({ present }) => keyOfWorkload(present))].flatMap(([key, same]) => {
    const { end, present } = same.find((one) => hasOnly(one.present, one.end)) ?? same[0]
    const line = { ...present, selectors: [end] }
    return known.some((one) => keyOfWorkload(one) === key) || !isPrintableWorkload(line) ? [] : line
  })
  const workloads = indexWorkloads([...known, ...added])
  const named = new Map(selectors.map(({ text, end }) => [text, [...known, ...added].find((one) => hasOnly(one, end))]))
  const wordOf = (end: AccessEnd): EndWord => {
    const workload = named.get(printAccessEnd(end))
    const word = workload === undefined ? wordOfEnd(end) : wordOfWorkload(workloads, workload)
    invariant(word !== undefined, `an imported rule has a word for ${printAccessEnd(end)}`)
    return word
  }
  const unmatched = selectors.filter(
    ({ end, matches }) => matches.length === 0 && findSelected(podsIn(namespaceOfEnd(end) ?? '')).length > 0,
  )
  return { wordOf, workloads, unmatched: unmatched.map(({ end }) => wordOf(end).text).sort(compareText) }
}

function hasOnly({ selectors: [selector, other] }: WorkloadLine, end: AccessEnd): boolean {
  return selector !== undefined && other === undefined && isSameEnd(selector, end)
}

/** True for some of the pods of one namespace, which is selected by its name alone. */
function canHaveName(end: AccessEnd): end is SelectedPods {
  const namespace = namespaceOfEnd(end)
  return (
    end.kind === 'pods' &&
    namespace !== undefined &&
    !isWholeNamespace(end) &&
    isSameEnd(end, podsIn(namespace, end.pods))
  )
}
