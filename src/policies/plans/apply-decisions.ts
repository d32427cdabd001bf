/** Turns decisions into edits, and refuses them if they change more than their items. */
import { printRef } from '#base/finding'
import { joinWithLimit } from '#base/text'
import { badRequest } from '#diagnosis/context/query-error'
import type { Assessed } from '#policies/assessment/assess-files'
import { appendDecisions, decisionsFile, printDecision } from '#policies/decisions/decisions'
import type { PolicyFiles } from '#policies/files/policy-files'
import { sideEffectsOf } from '#policies/items/denied-items'
import type { Item, RulePart } from '#policies/items/item'
import { addressesOf, deniedId, isDecided, openId, undeclared, unknownId } from '#policies/items/wanted'
import { type Need, needTitle } from '#policies/needs/need'
import { findExcess } from './check-plan'
import { type Choices, type Chosen, chooseItems, type Review } from './choose-items'
import { chooseRules } from './choose-rules'
import { type Edits, listInKustomization, removeParts, withEdits, writeAllowRules } from './write-rules'

/** `taken` are the items that `all` or `usual` allowed, and `leftOut` says why they could not allow others. */
export type Decided = Review & { readonly taken: readonly Item[]; readonly leftOut: readonly string[] }

/** `reviewOf` reviews other files against the same evidence. `notes` are further lines for the decisions. */
export function applyDecisions(
  before: Review,
  choices: Choices,
  reviewOf: (files: PolicyFiles) => Review,
  notes: readonly string[],
): Decided {
  const { assessed } = before
  let chosen = chooseItems(before, choices)
  const leftOut: string[] = []
  for (;;) {
    const added = [...chosen.allow, ...chosen.routine].filter(({ adds }) => adds !== undefined)
    const allowed = new Set(added.flatMap(({ connections }) => connections))
    const rules = added.flatMap((item) => chooseRules(assessed, item, allowed))
    const removed = [...chosen.remove, ...chosen.deny].filter(({ parts }) => parts.length > 0)
    const edits: Edits = new Map()
    removeParts(
      assessed,
      removed.flatMap(({ parts }) => parts),
      edits,
    )
    writeAllowRules(assessed, rules, edits)
    rejectTemplates(assessed, edits)
    listInKustomization(assessed, edits)
    const files = withEdits(assessed.files, edits)
    const after = edits.size === 0 ? before : reviewOf(files)
    const plan = { before: assessed, after: after.assessed, rules, named: chosen.allow, removed }
    const excess = edits.size === 0 ? [] : findExcess(plan)
    const [first] = excess
    if (first === undefined) {
      const lines = [...notes, ...new Set(decisionLines(before, after, chosen))]
      const review =
        lines.length === 0
          ? after
          : reviewOf(files.set(decisionsFile, appendDecisions(files.get(decisionsFile), lines)))
      return { ...review, taken: chosen.routine, leftOut }
    }
    const effects = new Map(
      excess.toReversed().flatMap(({ effect, items }) => items.map((item) => [item, effect] as const)),
    )
    const blamed = chosen.routine.filter((item) => effects.has(item))
    if (blamed.length === 0) throw badRequest(`no file was changed, because the edit would ${first.effect}`)
    leftOut.push(...blamed.map((item) => `${item.title} was left out, because its rule would ${effects.get(item)}`))
    chosen = { ...chosen, routine: chosen.routine.filter((item) => !effects.has(item)) }
  }
}

/** The decisions that no rule records. */
function decisionLines({ assessed, items }: Review, after: Review, chosen: Chosen): readonly string[] {
  const known = new Set(items.map(({ id }) => id))
  const isWide = (item: Item): boolean =>
    item.adds !== undefined &&
    (item.widening !== undefined || item.connections.some((need) => sideEffectsOf(assessed, need).length > 0))
  const isLeftOpen = ({ policy }: RulePart): boolean =>
    chosen.allow.some(
      ({ leavesOpen }) =>
        leavesOpen && after.assessed.subjects.get(printRef(policy.source.object))?.includes(leavesOpen),
    )
  // Whoever allows a wide item has accepted its wide rule.
  const isIntended = ({ id, kind, connections, parts }: Item): boolean =>
    kind === 'open' &&
    !parts.some(isLeftOpen) &&
    !known.has(id) &&
    connections.length === 0 &&
    [...chosen.allow, ...chosen.routine].some(isWide)
  const own = (verb: 'accept' | 'deny', { id, title }: Item): string => printDecision({ verb, id }, title)
  const retire = (need: Need): string =>
    printDecision(
      { verb: 'retire', id: deniedId(assessed, need), time: need.lastSeen },
      needTitle(need) + (need.reasons.size > 0 ? '' : undeclared),
    )
  const standingAfter = ({ key }: Need): string | undefined => {
    const need = after.assessed.needs.get(key)
    return need && after.assessed.standingOf(need).kind
  }
  return [
    ...chosen.deny.flatMap((item) => {
      const isCrowd = item.widening?.peer?.kind === 'world'
      const needs =
        isCrowd || item.leavesOpen
          ? []
          : item.connections.map((need) => (item.isDecidedByNeed ? denialLine(assessed, need) : retire(need)))
      return [...(item.isDecidedByNeed && !isCrowd ? [] : [own('deny', item)]), ...needs]
    }),
    ...chosen.allow.flatMap((item) => {
      if (item.accepts) return item.accepts.map(({ id, title }) => printDecision({ verb: 'accept', id }, title))
      if (!item.isDecidedByNeed) return item.adds === undefined || item.kind === 'unseen' ? own('accept', item) : []
      if (item.kind === 'open')
        return item.connections.map((need) =>
          printDecision({ verb: 'accept', id: openId(assessed, need) }, needTitle(need)),
        )
      const unknown = item.connections.filter((need) => item.kind === 'unseen' && standingAfter(need) === 'unknown')
      return unknown.map((need) => printDecision({ verb: 'accept', id: unknownId(assessed, need) }, needTitle(need)))
    }),
    ...after.items.filter(isIntended).map((item) => own('accept', item)),
    ...chosen.remove
      .flatMap(({ kind, connections }) => (kind === 'unused' ? connections : []))
      .filter((need) => standingAfter(need) === 'denied' && !isDecided(assessed, need))
      .map(retire),
  ]
}

const maxAddresses = 16

function denialLine(assessed: Assessed, need: Need): string {
  const addresses = need.target.kind === 'name' ? addressesOf(need).slice(0, maxAddresses) : []
  const title = needTitle(need) + (addresses.length === 0 ? '' : ` (at ${addresses.join(' ')})`)
  return printDecision({ verb: 'deny', id: deniedId(assessed, need) }, title)
}

function rejectTemplates({ parsed: { templated }, files }: Assessed, edits: Edits): void {
  if (templated.length === 0 || edits.size === 0) return
  const defaultDeny = [...files].flatMap(([path, text]) => (path.startsWith('zz-') ? text : []))
  const rules = [...[...edits.values()].map((documents) => documents.join('')), ...defaultDeny].join('---\n')
  throw badRequest(
    `${joinWithLimit(templated)} is a template, so no file was changed; add these rules to it:\n${rules.trimEnd()}`,
  )
}
