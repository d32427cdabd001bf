/** Takes compiled rules away from the lines that they come from. */

import { addToGroup, groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { Prefix } from '#base/prefix'
import type { Access } from '#policies/access/access'
import { accessIn, allPorts, peerSideOf } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import type { RuleAccess } from '#policies/access/access-of'
import { printAccess } from '#policies/access/access-text'
import type { Assessed } from '#policies/assessment/namespace-view'
import { withoutDeletedGroups } from '#policies/assessment/written-rules'
import type { Compilation } from '#policies/compile/compile'
import { compiledRuleOf } from '#policies/compile/compile'
import type { CompiledRule } from '#policies/compile/compiled-rule'
import type { ClosedPart } from '#policies/items/item'
import { accessOfParts } from '#policies/items/part-access'
import { writtenRulesOf } from '#policies/reconcile/own-policies'
import { excepting } from '#policies/rules/fit-ranges'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import { keyOfPermit } from '#policies/store/permits'
import type { NamespaceChange } from './change-lines'
import { storedRulesOf } from './stored-lines'

/** What one choice takes from the lines and the files of one namespace. */
export type Withdrawn = {
  /** The compiled rules to take from their permits. */
  readonly rules?: readonly WithdrawnRule[]
  /** The permits that go whole. */
  readonly permits?: readonly Permit[]
  /** What takes their place. */
  readonly added?: readonly Permit[]
  /** The ids whose lines without a rule go too. */
  readonly noteIds?: ReadonlySet<string>
  readonly denials?: readonly AccessLine[]
  readonly parts?: readonly ClosedPart[]
}

/** With `except`, the rule loses only these addresses. */
export type WithdrawnRule = { readonly rule: CompiledRule; readonly except?: readonly Prefix[] | undefined }

/** Separates the compiled rules among some parts from those that a person has written, which are removed as text. */
export function withdrawParts(view: Assessed, parts: readonly ClosedPart[]): Withdrawn {
  const found = parts.map((part) => {
    const { rules, others } = splitByOrigin(view, accessOfParts(view.workspace, [part]))
    const isEditedAsText = others.length > 0 || rules.length === 0
    // A rule in a handwritten policy gets its exception there.
    if (part.except !== undefined && (isEditedAsText || rules.some(({ home }) => home.kind === 'host')))
      return { rules: [], parts: [part] }
    return { rules: rules.map((rule) => ({ rule, except: part.except })), parts: isEditedAsText ? [part] : [] }
  })
  return { rules: found.flatMap(({ rules }) => rules), parts: found.flatMap((one) => one.parts) }
}

/** Returns the compiled rules that some access of the files is, and the access that no line has. */
export function splitByOrigin(
  view: Assessed,
  access: readonly RuleAccess[],
): { readonly rules: readonly CompiledRule[]; readonly others: readonly RuleAccess[] } {
  const compiled = storedRulesOf(view)
  const found = access.map((source) => {
    const rules = (writtenBySource(view).get(source) ?? []).flatMap(
      (written) => compiledRuleOf(compiled, written) ?? [],
    )
    return { source, rules: rules.filter(({ permits }) => permits.length > 0) }
  })
  return {
    rules: found.flatMap(({ rules }) => rules),
    others: found.flatMap(({ source, rules }) => (rules.length === 0 ? source : [])),
  }
}

const writtenBySource = memoize((view: Assessed) => groupBy(writtenRulesOf(view), ({ source }) => source))

/** Returns the change that takes all of these away. */
export function applyWithdrawals(view: Assessed, lines: NamespaceLines, all: readonly Withdrawn[]): NamespaceChange {
  const whole = new Set(all.flatMap(({ permits = [] }) => permits.map((permit) => keyOfPermit(permit))))
  const byPermit = new Map<string, WithdrawnRule[]>()
  for (const withdrawn of all.flatMap(({ rules = [] }) => rules))
    for (const permit of withdrawn.rule.permits) addToGroup(byPermit, keyOfPermit(permit), withdrawn)
  const kept = lines.permits.flatMap((permit) => {
    const withdrawn = byPermit.get(keyOfPermit(permit))
    if (whole.has(keyOfPermit(permit))) return []
    return withdrawn === undefined ? permit : remainsOf(view, permit, withdrawn)
  })
  // A name that loses its last rule needs no lookup either.
  const idsOf = (permits: readonly Permit[]): ReadonlySet<string> =>
    new Set(permits.flatMap(({ facts }) => (facts.lookups === undefined ? facts.id : [])))
  const [had, has] = [idsOf(lines.permits), idsOf(kept)]
  // The line that replaces that of a denial still stores its decision.
  const subjectsOf = ({ id, title }: AccessLine): AccessLine['subjects'] =>
    lines.notes.find((note) => note.verb === 'deny' && note.id === id && note.title === title)?.subjects
  const denials = all.flatMap(({ denials: own = [] }) =>
    own.map((line) => ({ ...line, subjects: line.subjects ?? subjectsOf(line) })),
  )
  const isWithdrawn = ({ id, verb, waitId = id }: AccessLine): boolean =>
    verb === 'deny'
      ? denials.some((denial) => denial.id === id)
      : (had.has(id) && !has.has(id)) || all.some(({ noteIds }) => noteIds?.has(id) || noteIds?.has(waitId))
  return {
    lines: {
      permits: [
        ...kept.filter(({ facts }) => has.has(facts.id) || !had.has(facts.id)),
        ...all.flatMap(({ added = [] }) => added),
      ],
      notes: [...lines.notes.filter((note) => !isWithdrawn(note)), ...denials],
    },
    withdrawn: [
      ...denials.flatMap(accessIn),
      ...all.flatMap(({ rules = [], permits = [] }) => [...rules.map(({ rule }) => rule), ...permits]),
    ],
    parts: all.flatMap(({ parts = [] }) => parts),
  }
}

/** Returns what a permit keeps. It can stand for several rules, such as the blocks of the internet. */
function remainsOf(view: Assessed, permit: Permit, withdrawn: readonly WithdrawnRule[]): readonly Permit[] {
  const facts = withoutDeletedGroups(view.decisions, permit.facts)
  // The rule of a group whose line a person has deleted goes, and the member gets its own.
  if (facts !== permit.facts) return facts.scope === 'group' ? [] : [{ ...permit, facts }]
  const side = peerSideOf(permit)
  const keyOf = (rule: Access): string =>
    printAccess({ ...permit, ports: rule.ports, ...(rule[side].kind !== 'pods' && { [side]: rule[side] }) })
  const byKey = groupBy(withdrawn, ({ rule }) => keyOf(rule))
  const first = withdrawn[0]?.rule
  const siblings = (rulesByPermit(storedRulesOf(view)).get(keyOfPermit(permit)) ?? []).filter(
    (rule) => rule.home.kind === first?.home.kind,
  )
  return [...new Map(siblings.map((rule) => [keyOf(rule), rule]))].flatMap(([key, rule]) => {
    const [port = allPorts] = rule.ports
    const peer = rule[side].kind === 'pods' ? permit[side] : rule[side]
    const taken = byKey.get(key) ?? []
    if (taken.some(({ except }) => except === undefined)) return []
    const holes = taken.flatMap(({ except = [] }) => except)
    return { ...permit, ports: [port], [side]: peer.kind === 'range' ? excepting(peer, holes) : peer }
  })
}

const rulesByPermit = memoize(({ rules, covered }: Compilation): ReadonlyMap<string, readonly CompiledRule[]> => {
  const found = new Map<string, CompiledRule[]>()
  for (const rule of [...rules.values(), ...covered.values()])
    for (const permit of rule.permits) addToGroup(found, keyOfPermit(permit), rule)
  return found
})

/** False for the lines that only their own id withdraws. */
export function isOfOneConnection({ facts: { by, lookups } }: Permit): boolean {
  return by !== 'pattern' && by !== 'baseline' && by !== 'platform' && lookups === undefined
}
