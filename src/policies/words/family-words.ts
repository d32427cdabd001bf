/** The words for a possible family, and for the rule that allows all of its members. */

import { joinWithLimit } from '#base/text'
import type { Effect, FamilyEnd } from '#policies/items/choices'
import type { FamilyPossible } from '#policies/items/codes/family-possible'
import { anyValue } from '#policies/record/required-labels'
import type { FactLine } from './layout'
import { counted, firstLines } from './phrases'

export function wordFamily({ members, sign }: FamilyPossible['families'][number]): string {
  const names = joinWithLimit(members, 4)
  const isOne = members.length === 1
  switch (sign.kind) {
    case 'controller':
      return isOne
        ? `a ${sign.ownerKind} has created ${names}, and the next one can have other labels`
        : `${names} each belong to their own ${sign.ownerKind}, so more can follow`
    case 'siblings':
      return `a ${sign.ownerKind} has a workload for each replica, such as ${names}, and can add others`
    case 'runs':
      return `${names} ${isOne ? 'is' : 'are'} started anew for each run, and the next run can have other labels`
    case 'generated-name':
      return `${names} ${isOne ? 'has a generated name' : 'have generated names'}, so more can follow`
    case 'no-template':
      return `${names} seem to be started by one program, so more can follow`
    default:
      return `${names} appeared one after another, so more can follow`
  }
}

export function wordNewcomers(newcomers: FamilyPossible['newcomers']): readonly FactLine[] {
  if (newcomers.length === 0) return []
  const lines = newcomers.map(({ id, title, days }) => `${id}  ${title}, on ${counted(days, 'day')}`)
  return ['these are new or rare, so block any that you do not expect by its own id:', ...firstLines(lines, 4)].map(
    (text) => ({
      label: 'Unusual',
      text,
    }),
  )
}

export function wordFamilyRule({ client, server, ports }: Extract<Effect, { kind: 'allow-family' }>): string {
  return `Allow ${ports.includes('-') ? 'all of the ports' : 'port'} ${ports} from ${wordEnd(client)}${client.kind === 'labels' ? ',' : ''} to ${wordEnd(server)}.`
}

function wordEnd(end: FamilyEnd): string {
  if (end.kind === 'internet') return 'the whole internet'
  if (end.kind === 'named') return joinWithLimit(end.names, 5)
  const labels = Object.entries(end.labels)
    .sort(([, a], [, b]) => Number(a === anyValue) - Number(b === anyValue))
    .map(([key, value]) => (value === anyValue ? `any value of the label ${key}` : `${key}=${value}`))
  const pods = `every present and future pod of ${end.namespaces.includes('*') ? 'any namespace' : joinWithLimit(end.namespaces, 5)}`
  return labels.length === 0 ? pods : `${pods} with ${joinWithLimit(labels, Number.POSITIVE_INFINITY)}`
}
