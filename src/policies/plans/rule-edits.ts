/** The edits of a choice that prints rules, such as unused or open ones. Each line loses the access that those have. */

import { printRef } from '#base/finding'
import { addToGroup } from '#base/group-by'
import { memoize } from '#base/memoize'
import { badRequest } from '#diagnosis/context/query-error'
import type { Access } from '#policies/access/access'
import { within } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { Assessed } from '#policies/assessment/namespace-view'
import { viewOf, viewOfPolicy } from '#policies/assessment/namespace-view'
import { withoutDeletedGroups } from '#policies/assessment/written-rules'
import type { Compilation } from '#policies/compile/compile'
import type { CompiledRule } from '#policies/compile/compiled-rule'
import { keyOfPlaced } from '#policies/compile/compiled-rule'
import { describeSelected } from '#policies/items/describe-selector'
import type { ClosedPart, RulePart } from '#policies/items/item'
import { accessOfParts, pathOfPart } from '#policies/items/part-access'
import { writtenRulesOf } from '#policies/reconcile/own-policies'
import type { Permit } from '#policies/store/permits'
import { keyOfPermit } from '#policies/store/permits'
import type { LineEdit } from '#policies/write/line-edit'
import { subtractEdits } from '#policies/write/line-edit'
import type { ChosenItem } from './find-item'
import { currentLinesOf, rulesWithoutLine, storedRulesOf } from './stored-lines'

/** A handwritten part is deleted as text. A rule of Portolan's ends because its lines no longer have it. */
export function editsOfRules(
  view: Assessed,
  parts: readonly ClosedPart[],
  access = accessOfParts(view.workspace, parts),
): readonly LineEdit[] {
  const removed = new Set(access)
  const keys = new Set(writtenRulesOf(view).flatMap((rule) => (removed.has(rule.source) ? keyOfPlaced(rule) : [])))
  const ofLines =
    keys.size === 0 ? [] : currentLinesOf(view).permits.flatMap((permit) => editsOfPermit(view, permit, keys))
  return [...ofLines, ...removeRuleEdits(view.namespace, parts)]
}

/** One part of a line can compile to several rules, such as the blocks of the internet. */
function editsOfPermit(view: Assessed, permit: Permit, removed: ReadonlySet<string>): readonly LineEdit[] {
  const { namespace, decisions } = view
  const rules = rulesByPermit(storedRulesOf(view)).get(keyOfPermit(permit)) ?? []
  const holes = rules.filter((rule) => removed.has(keyOfPlaced(rule)))
  const [first] = holes
  if (first === undefined) return []
  // The rule of a group whose line a person has deleted goes, and the member gets its own.
  const facts = withoutDeletedGroups(decisions, permit.facts)
  if (facts !== permit.facts)
    return [{ kind: 'replace', namespace, permit, by: facts.scope === 'group' ? [] : [{ ...permit, facts }] }]
  const isWhole = rules.every((rule) => holes.includes(rule) || rule.home.kind !== first.home.kind)
  return [{ kind: 'subtract', namespace, permit, holes: isWhole ? [permit] : holes }]
}

const rulesByPermit = memoize(({ rules, covered }: Compilation): ReadonlyMap<string, readonly CompiledRule[]> => {
  const found = new Map<string, CompiledRule[]>()
  for (const rule of [...rules.values(), ...covered().values()])
    for (const permit of rule.permits) addToGroup(found, keyOfPermit(permit), rule)
  return found
})

/** Takes away the parts of lines that lie inside some access. */
export function editsOfLinesInside(view: Assessed, access: readonly Access[]): readonly LineEdit[] {
  return subtractEdits(within(currentLinesOf(view).permits, access).filter(isOfOneConnection))
}

/** False for the lines that only their own id withdraws. */
export function isOfOneConnection({ facts: { by, lookups } }: Permit): boolean {
  return by !== 'pattern' && by !== 'baseline' && by !== 'platform' && lookups === undefined
}

export function removeRuleEdits(namespace: string, parts: readonly ClosedPart[]): readonly LineEdit[] {
  return parts.map((part) => ({ kind: 'remove-rule', namespace, path: pathOfPart(part) }))
}

/**
 * Returns the parts of an item that a choice may delete. It throws if a handwritten one has a port that other peers share.
 * One end is enough to close a connection, so the rule of the other stays if it has such a port.
 */
export function removablePartsOf(assessment: ClusterAssessment, item: ChosenItem): readonly RulePart[] {
  const isShared = (part: RulePart): boolean => {
    const view = viewOfPolicy(viewOf(assessment, item.namespace), part.policy)
    return Boolean(part.bystanders?.length) && rulesWithoutLine(view, accessOfParts(view.workspace, [part])).length > 0
  }
  const shared = item.deniedSet === undefined ? item.parts.filter(isShared) : []
  const { policy, bystanders: [peer] = [] } = shared[0] ?? {}
  if (policy === undefined || peer === undefined) return item.parts
  const others = item.parts.filter((part) => shared.every((one) => one.policy.direction !== part.policy.direction))
  if (item.isDecidedByNeed && others.length > 0) return others
  throw badRequest(
    `no file was changed, because the edit would also close that port to ${describeSelected(peer)}, which shares the rule in ${printRef(policy.source.object)}\nSplit the rule by hand.`,
  )
}
