/** `record-contradicts`: the network plugin does not do what the applied policies say. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import type { Breach } from '#flows/breach'
import type { Period } from '#flows/directory'
import { printInstant } from '#flows/instant'
import { isAcceptedUntil, openBreachesOf } from '#policies/assessment/find-breaches'
import type { Assessed } from '#policies/assessment/namespace-view'
import { idOfNeed } from '#policies/decisions/ids'
import type { Need } from '#policies/needs/need'
import { needTitle } from '#policies/needs/need'
import { droppedPeriodOf } from '#policies/standing/contradiction'
import { itemId } from '#policies/store/item-id'
import { acceptance } from '../choices'
import type { ListedItem } from '../item'

export type RecordContradicts = {
  readonly kind: 'record-contradicts'
  /** `not-enforced` is denied and got through. `dropped` is allowed, and the plugin reports it as denied. */
  readonly contradiction: 'not-enforced' | 'dropped'
  readonly from: string
  readonly until: string
  /** For `not-enforced`: each pod and day, the latest first. */
  readonly breaches?: readonly DescribedBreach[]
}

export type DescribedBreach = Omit<Breach, 'id' | 'namespaces' | 'from' | 'until'> & {
  readonly from: string
  readonly until: string
}

/** One connection, as one namespace would accept it. */
type Contradiction = {
  readonly id: string
  readonly namespace: string
  readonly title: string
  readonly need: Need | undefined
  readonly period: Period
}

/** Describes an acceptance in the decisions file. */
const subjects = {
  'not-enforced': 'it got through, although the applied policies deny it',
  dropped: 'the applied policies allow it, and the network plugin reports it as denied',
} as const

/** One fault of the plugin shows in many connections, so each kind is one item. */
export function contradictionItems(views: readonly Assessed[]): readonly ListedItem<RecordContradicts>[] {
  return [...breachItems(views), ...itemsOf('dropped', views.flatMap(findDropped))]
}

function breachItems(views: readonly Assessed[]): readonly ListedItem<RecordContradicts>[] {
  if (views[0] === undefined) return []
  const reviewed = new Set(views.map(({ namespace }) => namespace))
  const open = openBreachesOf(views[0].assessment).filter(({ breach }) =>
    breach.namespaces.some((name) => reviewed.has(name)),
  )
  const found = [...groupBy(open, ({ breach }) => breach.id)].flatMap(([id, same]) => {
    const [
      {
        breach: { title, namespaces },
        need,
      },
    ] = same
    const period = spanOf(same.map(({ breach }) => breach))
    return namespaces
      .filter((name) => reviewed.has(name))
      .sort()
      .map((namespace) => ({ id, namespace, title, need, period }))
  })
  const breaches = open.map(({ breach }) => describeBreach(breach))
  return itemsOf('not-enforced', found).map((item) => ({ ...item, situation: { ...item.situation, breaches } }))
}

export function describeBreach({
  title,
  client,
  nodes,
  policies,
  from,
  until,
  connections,
  bytes,
  isUpperBound,
}: Breach): DescribedBreach {
  return {
    title,
    client,
    nodes,
    ...(policies && { policies }),
    from: printInstant(from),
    until: printInstant(until),
    connections,
    bytes,
    isUpperBound,
  }
}

function findDropped({ needs, today, now, decisions, namespace }: Assessed): readonly Contradiction[] {
  return needs.flatMap((need) => {
    const period = droppedPeriodOf(today, need, now)
    if (period === undefined) return []
    const id = idOfNeed(need, 'unseen', ' dropped')
    return isAcceptedUntil(decisions, { id, until: period.until })
      ? []
      : { id, namespace, title: needTitle(need), need, period }
  })
}

function itemsOf(
  contradiction: RecordContradicts['contradiction'],
  found: readonly Contradiction[],
): readonly ListedItem<RecordContradicts>[] {
  if (found[0] === undefined) return []
  const { from, until } = spanOf(found.map(({ period }) => period))
  return [
    {
      id: itemId('unseen', '', contradiction),
      namespace: found[0].namespace,
      kind: 'unseen',
      section: contradiction === 'dropped' ? 'unseen' : 'open',
      title: joinWithLimit([...new Set(found.map(({ title }) => title))], 3),
      situation: { kind: 'record-contradicts', contradiction, from: printInstant(from), until: printInstant(until) },
      facts: [],
      choices: [acceptance],
      connections: [...new Set(found.flatMap(({ need }) => need ?? []))],
      parts: [],
      accepts: found.map(({ id, namespace, title, period }) => ({
        id,
        namespace,
        period,
        subject: `${title}: ${subjects[contradiction]}`,
      })),
    },
  ]
}

function spanOf(periods: readonly Period[]): Period {
  return { from: Math.min(...periods.map(({ from }) => from)), until: Math.max(...periods.map(({ until }) => until)) }
}
