/** `start-refused`: the policies allow a call, and it fails at the start of each new pod, which does not repeat it. */

import { printInstant } from '#flows/instant'
import { idOfStartFailure, startFailuresOf } from '#policies/assessment/find-start-failures'
import type { Assessed } from '#policies/assessment/namespace-view'
import { namespacesOf, needTitle } from '#policies/needs/need'
import { acceptance } from '../choices'
import type { ListedItem } from '../item'

export type StartRefused = {
  readonly kind: 'start-refused'
  /** The pods whose call has failed since it last worked, the latest first. */
  readonly pods: readonly string[]
  readonly from: string
  readonly until: string
}

export function refusedStartItems(views: readonly Assessed[]): readonly ListedItem<StartRefused>[] {
  const [view] = views
  if (view === undefined) return []
  const reviewed = new Set(views.map(({ namespace }) => namespace))
  return startFailuresOf(view.assessment).flatMap(({ need, attempts }): readonly ListedItem<StartRefused>[] => {
    const id = idOfStartFailure(need)
    const namespace = namespacesOf(need).find((name) => reviewed.has(name))
    const [latest] = attempts
    if (namespace === undefined || view.decisions.byId.has(id) || view.standingOf(need) !== 'allowed') return []
    const title = needTitle(need)
    return [
      {
        id,
        namespace,
        kind: 'unseen',
        section: 'blocked',
        title,
        situation: {
          kind: 'start-refused',
          pods: attempts.map(({ pod }) => pod),
          from: printInstant((attempts.at(-1) ?? latest).time),
          until: printInstant(latest.time),
        },
        facts: [],
        choices: [acceptance],
        connections: [need],
        parts: [],
        accepts: [{ namespace, id, subject: `${title} fails at the start of its pods` }],
      },
    ]
  })
}
