/** Joins the open rules that have one cause: those of one Helm release, and equal ones in several handwritten policies. */

import { distinctValues } from '#base/distinct-values'
import { joinWithLimit } from '#base/text'
import { printRelease } from '#policies/files/policy-release'
import { acceptance, choice } from './choices'
import type { RuleOpen } from './codes/rule-open'
import type { AnySituation, Item, ListedItem } from './item'
import { type JoinedItems, joinedFields, joinItems } from './join-items'

/** The ids of the single rules keep working, so that one of them can get another answer. */
export function joinOpenRules<Situation extends AnySituation>(
  items: readonly ListedItem<Situation>[],
): readonly ListedItem<Situation | RuleOpen>[] {
  return joinItems(items, causeOf, (members) =>
    members.length < 2 ? undefined : joinedItem(members as JoinedItems as JoinedItems<RuleOpen>),
  )
}

/** True for an item whose `--remove` also allows the usual connections that depended on its rules. */
export function replacesRules({ choices }: Item): boolean {
  return choices.some(({ effect }) => effect.kind === 'remove-rule' && effect.allowsUsual === true)
}

function causeOf(item: ListedItem): string | undefined {
  if (item.situation.kind !== 'rule-open' || item.kind !== 'open') return undefined
  const { release, hasChanged } = item.situation as RuleOpen
  if (release !== undefined) return `release ${printRelease(release)}`
  return hasChanged ? undefined : item.habit?.key
}

function joinedItem(members: JoinedItems<RuleOpen>): ListedItem<RuleOpen> {
  const [{ situation, habit }] = members
  const rules = members.map(({ id, title }) => ({ id, title }))
  const common = {
    ...joinedFields(members),
    situation: { ...situation, hasChanged: members.some((member) => member.situation.hasChanged), members: rules },
    facts: [],
  }
  if (situation.release !== undefined) {
    const title = `release ${printRelease(situation.release)} has ${members.length} open rules`
    const releases = members.flatMap((member) => member.situation.release ?? [])
    const remedies = distinctValues(releases.flatMap((one) => one.remedies ?? []))
    const withoutRemedy = [...new Set(releases.flatMap((one) => one.withoutRemedy ?? []))]
    const release = { ...situation.release, ...(situation.release.isRendered && { remedies, withoutRemedy }) }
    return { ...common, situation: { ...common.situation, release }, title, choices: [acceptance] }
  }
  const subjects = joinWithLimit([...new Set(members.flatMap((member) => member.habit?.subject ?? []))].sort(), 3)
  const replacing = choice('remove', { kind: 'remove-rule', count: members.length, isUsed: true, allowsUsual: true })
  return { ...common, title: habit?.titleFor(subjects) ?? subjects, choices: [acceptance, replacing] }
}
