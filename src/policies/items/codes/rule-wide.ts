/** `rule-wide`: a rule admits its peers on most ports, or the pods of every namespace that merely have a label. */

import { groupBy } from '#base/group-by'
import { textOfPeer } from '#network/policy/evaluate/peer-text'
import type { NamespacePolicies } from '#policies/assessment/namespace-view'
import { type Assessed, isEditable } from '#policies/assessment/namespace-view'
import { itemId } from '#policies/store/item-id'
import { acceptance, removal } from '../choices'
import type { Item } from '../item'
import { distinct } from '../rule-parts'
import { portsTitle, ruleTitle, selectorText, subjectTitle } from '../rule-titles'
import type { Breadth, WideRule } from '../wide-rules'

/** The narrower breadths are only in the summary, and a crowd is `rule-open`. */
const listedBreadths = ['every-port', 'most-ports', 'any-labeled-pod'] as const satisfies readonly Breadth[]

export type RuleWide = { readonly kind: 'rule-wide'; readonly breadth: (typeof listedBreadths)[number] }

/** The items of those `rules` that the user has not accepted. They do not block READY. */
export function wideItems(
  view: NamespacePolicies & Pick<Assessed, 'context' | 'decisions' | 'parsed'>,
  rules: readonly WideRule[],
): readonly Item<RuleWide>[] {
  const { namespace, decisions } = view
  const listed = rules.flatMap((wide) => listedBreadths.flatMap((one) => (one === wide.breadth ? { wide, one } : [])))
  return [...groupBy(listed, ({ wide }) => idOfWideRule(view, wide))].flatMap(([id, same]) => {
    if (decisions.acceptances.has(id)) return []
    const [{ wide, one: breadth }] = same
    const { policy, rule, peerTitle } = wide
    const title = ruleTitle(
      policy,
      subjectTitle(view, policy),
      peerTitle,
      breadth === 'every-port' ? 'any' : rule.ports,
    )
    const parts = distinct(same.flatMap((own) => own.wide.parts))
    const canRemove = parts.every((part) => isEditable(view, part.policy))
    return {
      id,
      kind: 'fragile',
      section: 'wide',
      title,
      situation: { kind: 'rule-wide', breadth },
      facts: [],
      choices: canRemove ? [acceptance, removal(1, true)] : [acceptance],
      connections: [],
      parts,
      accepts: [{ namespace, id, subject: title }],
    }
  })
}

export function idOfWideRule(
  { context, namespace }: Pick<Assessed, 'context' | 'namespace'>,
  { policy, rule, breadth, peers }: WideRule,
): string {
  const ports = breadth === 'every-port' || rule.ports === 'any' ? 'every port' : portsTitle(rule.ports)
  const subject = selectorText(context.cluster, policy)
  return itemId('open', namespace, `${ports} ${policy.direction} ${subject} ${peers.map(textOfPeer).sort()}`)
}
