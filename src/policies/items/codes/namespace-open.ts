/** `namespace-open`: the user has closed all namespaces, and a later one has no default deny. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { withoutNumbers } from '#policies/record/compare-labels'
import { labelsText } from '#policies/record/required-labels'
import { closedCluster } from '#policies/store/closed-cluster'
import type { Decisions } from '#policies/store/decisions'
import { itemId } from '#policies/store/item-id'
import { acceptance } from '../choices'
import type { ListedItem } from '../item'

export type NamespaceOpen = {
  readonly kind: 'namespace-open'
  /** The ones that are open now. */
  readonly namespaces: readonly string[]
  /** Set if they replace each other, so that an acceptance covers the next ones too. */
  readonly isSeries: boolean
  /** Set if a change adds them, so that they have no flows yet. */
  readonly isNew?: boolean
  /** Set if `namespace *` closes them, so that they lack their rules and not a default deny. */
  readonly isClosedByDefault?: boolean
}

export function isClusterClosed({ acceptances }: Decisions): boolean {
  return acceptances.has(closedCluster.id)
}

/**
 * Lists the running namespaces that are open and not accepted, with one item for each series.
 * `open` are namespaces that `--start all` would close. The acceptances are stored with the decisions of `home`.
 */
export function openNamespaceItems(
  assessment: Pick<ClusterAssessment, 'decisions' | 'inventory' | 'namespaces'>,
  open: readonly string[],
  home: string,
): readonly ListedItem<NamespaceOpen>[] {
  const { decisions, inventory } = assessment
  const isRunning = (name: string): boolean =>
    (inventory.byLabel.get(name) ?? []).some(({ running }) => running.size > 0)
  const ended = [...assessment.namespaces].filter((name) => !isRunning(name))
  const undecided = open.filter(
    (name) =>
      isRunning(name) && ![alone(name), ...seriesOf(assessment, name)].some(({ id }) => decisions.acceptances.has(id)),
  )
  const subjectOf = (name: string): OpenSubject =>
    seriesOf(assessment, name).find(
      ({ id, minEnded }) =>
        ended.filter((one) => seriesOf(assessment, one).some((own) => own.id === id)).length >= minEnded,
    ) ?? alone(name)
  return [...groupBy(undecided, (name) => subjectOf(name).id)].map(([id, namespaces]) => {
    const { title, minEnded } = subjectOf(namespaces[0])
    const isSeries = minEnded > 0
    return {
      id,
      namespace: namespaces[0],
      kind: 'open',
      section: 'open',
      title: isSeries ? `${title}, now ${joinWithLimit(namespaces, 3)}` : title,
      situation: { kind: 'namespace-open', namespaces, isSeries },
      facts: [],
      choices: [acceptance],
      connections: [],
      parts: [],
      accepts: [{ namespace: home, id, subject: title }],
    }
  })
}

/** A series needs `minEnded` members that have ended, because namespaces that only run side by side are no series. */
type OpenSubject = { readonly id: string; readonly title: string; readonly minEnded: number }

function alone(name: string): OpenSubject {
  return { id: itemId('open', name, 'open namespace'), title: `namespace ${name} is open`, minEnded: 0 }
}

/**
 * Returns the series that a namespace can belong to, by its name and by its labels.
 * One replacement shows a series of numbered names. Other names need equal labels, and a second replacement.
 */
function seriesOf({ inventory }: Pick<ClusterAssessment, 'inventory'>, name: string): readonly OpenSubject[] {
  const stem = withoutNumbers(name).replaceAll('#', '*')
  const { 'kubernetes.io/metadata.name': _, ...labels } = inventory.index.namespacesByName.get(name)?.labels ?? {}
  const text = labelsText(labels)
  return [
    ...(stem === name || !/[a-z]/.test(stem)
      ? []
      : [{ id: itemId('open', '', `open namespaces ${stem}`), title: `the namespaces ${stem} are open`, minEnded: 1 }]),
    ...(text === ''
      ? []
      : [
          {
            id: itemId('open', '', `open namespaces with ${text}`),
            title: `the namespaces with ${text} are open`,
            minEnded: 2,
          },
        ]),
  ]
}
