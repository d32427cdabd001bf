/** The end of access that stands for the pods with some labels. */

import type { SelectedPods } from '#policies/access/access'
import { podsIn } from '#policies/access/access'
import type { LabeledPods } from '#policies/record/pod-groups'
import { anyValue } from '#policies/record/required-labels'

/** The rules get their selectors from `selectorOfLabels`. This does not call it, so that a fault there cannot approve itself. */
export function endOfLabeledPods({ namespace, labels }: LabeledPods): SelectedPods {
  const openKeys = Object.keys(labels).filter((key) => labels[key] === anyValue)
  return podsIn(namespace, {
    matchLabels: Object.fromEntries(Object.entries(labels).filter(([key]) => !openKeys.includes(key))),
    matchExpressions: openKeys.map((key) => ({ key, operator: 'Exists', values: [] })),
  })
}
