/** The items of a record that contradicts the applied policies. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { printPeriod } from '#flows/recorded-period'
import type { Assessed } from '#policies/assessment/namespace-view'
import { idOfNeed, itemId } from '#policies/decisions/ids'
import { needTitle } from '#policies/needs/need'
import { type Contradiction, contradictionOf } from '#policies/standing/contradiction'
import type { ListedItem } from './item'

const wordings: Readonly<Record<Contradiction['kind'], { readonly title: string; readonly advice: string }>> = {
  'not-enforced': {
    title: 'the applied policies deny it, and it keeps succeeding',
    advice:
      'the network plugin may be stuck or in audit mode, and the namespace open; if a trial or a policy that allowed it was deleted in the last hour, review again later',
  },
  dropped: {
    title: 'the applied policies allow it, and the network plugin reports it as denied',
    advice: 'the plugin may be behind, or enforce a policy that is not in the input; no rule in the files repairs that',
  },
}

/** One fault of the plugin shows in many connections, so each kind is one item. */
export function contradictionItems(views: readonly Assessed[]): readonly ListedItem[] {
  const found = views.flatMap((view) =>
    view.needs.flatMap((need) => {
      const contradiction = contradictionOf(view.today, need, view.now)
      if (contradiction === undefined) return []
      const id = idOfNeed(need, 'unseen', ` ${contradiction.kind}`)
      const isAccepted = view.decisions.acceptances
        .get(id)
        ?.some(({ period }) => (period?.until ?? 0) >= contradiction.period.until)
      return isAccepted ? [] : { ...contradiction, need, id, namespace: view.namespace }
    }),
  )
  return [...groupBy(found, ({ kind }) => kind)].map(([kind, same]) => {
    const connections = [...new Set(same.map(({ need }) => need))]
    return {
      id: itemId('unseen', '', kind),
      namespace: same[0].namespace,
      kind: 'unseen',
      title: joinWithLimit(connections.map(needTitle), 3),
      evidence: [`${wordings[kind].title}, from ${printPeriod(same[0].period)}`, wordings[kind].advice],
      connections,
      parts: [],
      verbs: ['allow'],
      accepts: same.map(({ id, namespace, need, period }) => ({
        id,
        namespace,
        period,
        subject: `${needTitle(need)}: ${wordings[kind].title}`,
      })),
    }
  })
}
