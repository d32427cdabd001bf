/** The item of a workload that has not been seen, with the connections that it declares. */

import { pluralize } from '#base/text'
import type { Assessed } from '#policies/assessment/namespace-view'
import { type Need, needTitle } from '#policies/needs/need'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import { sideEffectsOf } from './denied-items'
import type { Item } from './item'
import { unseenIdOf } from './listing'

const maxDeclared = 3

export function workloadItem(assessed: Assessed, owner: PodOwner, reason: string, declared: readonly Need[]): Item {
  const schedule = assessed.context.cluster.workloads.get(printOwner(owner))?.schedule
  const more = declared.length - maxDeclared
  const hasCalls = assessed.needs.some(({ source, group }) => source.owner === owner && !group?.isStandard)
  return {
    id: unseenIdOf(owner),
    kind: 'unseen',
    title: printOwner(owner),
    evidence: [
      reason,
      ...(schedule === undefined ? [] : [`its schedule is ${schedule}`]),
      ...declared.slice(0, maxDeclared).map((need) => `${needTitle(need)} is ${[...need.reasons][0]}`),
      ...(more > 0 ? [`it has ${pluralize(more, 'more declared connection')}`] : []),
      ...new Set(declared.flatMap((need) => sideEffectsOf(assessed, need))),
      hasCalls
        ? 'only its declared connections will work, and any other call fails'
        : 'it declares no call, so it will reach only DNS',
    ],
    connections: declared,
    parts: [],
    adds: 'current',
  }
}
