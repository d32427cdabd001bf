/** Turns decisions into edits at both ends, and refuses them if they change more than their items. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { badRequest } from '#diagnosis/context/query-error'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type Assessed, viewOf, viewOfPolicy } from '#policies/assessment/namespace-view'
import { bulkNote } from '#policies/items/describe-item'
import type { Item, ListedItem } from '#policies/items/item'
import { type Excess, findExcess } from './check-plan'
import { type Choices, type Chosen, chooseItems, type Review } from './choose-items'
import { chooseRules } from './choose-rules'
import { decisionLines } from './decision-lines'
import {
  type DecisionLine,
  type Edited,
  type EditedPaths,
  editDecisions,
  editPolicies,
  joinPaths,
} from './edit-workspace'
import { removeParts } from './remove-parts'
import { type Edits, writeAllowRules } from './write-rules'

/** `taken` are the items that `all` or `usual` allowed, and `leftOut` says why they could not allow others. */
export type Decided = Edited & {
  readonly taken: readonly ListedItem[]
  readonly leftOut: readonly { readonly namespace: string; readonly message: string }[]
}

/** `notes` are further lines for the decisions. */
export function applyDecisions(
  before: Review,
  choices: Choices,
  assess: Assessor,
  notes: readonly DecisionLine[],
): Decided {
  let chosen = chooseItems(before, choices)
  const leftOut: Decided['leftOut'][number][] = []
  for (;;) {
    const { after, paths, excess } = tryPlan(before.assessment, chosen, assess, choices.reason)
    const [first] = excess
    if (first === undefined) {
      const stored = editDecisions(after.workspace, [...notes, ...decisionLines(before, after, chosen, choices.reason)])
      return { workspace: stored.workspace, paths: joinPaths(paths, stored.paths), taken: chosen.routine, leftOut }
    }
    const effects = new Map(
      excess.toReversed().flatMap(({ effect, items }) => items.map((item) => [item, effect] as const)),
    )
    const blamed = chosen.routine.filter((item) => effects.has(item))
    for (const item of blamed)
      leftOut.push({
        namespace: item.namespace,
        message: `${item.title} was left out, because its rule would ${effects.get(item)}`,
      })
    const smaller =
      blamed.length > 0
        ? { ...chosen, routine: chosen.routine.filter((item) => !effects.has(item)) }
        : atOneEnd(chosen, first)
    if (smaller === undefined) throw badRequest(`no file was changed, because the edit would ${first.effect}`)
    chosen = smaller
  }
}

type Tried = { readonly after: ClusterAssessment; readonly paths: EditedPaths; readonly excess: readonly Excess[] }

function tryPlan(before: ClusterAssessment, chosen: Chosen, assess: Assessor, reason: string | undefined): Tried {
  const added = [...chosen.allow, ...chosen.routine].filter(({ adds }) => adds !== undefined)
  const allowed = new Set(added.flatMap(({ connections }) => connections))
  const routine = new Set(chosen.routine)
  const noteOf = (item: ListedItem): string =>
    `${routine.has(item) ? ` ${bulkNote}` : ''}${reason === undefined ? '' : ` reason: ${reason}`}`
  const rules = groupBy(
    added.flatMap((item) => chooseRules(viewOf(before, item.namespace), item, allowed, noteOf(item))),
    ({ owner }) => owner.namespace,
  )
  const removed = [...chosen.remove, ...chosen.deny].filter(({ parts }) => parts.length > 0)
  const parts = groupBy(
    removed.flatMap((item) =>
      item.parts.map((part) => ({
        ...part,
        namespace: viewOfPolicy(viewOf(before, item.namespace), part.policy).namespace,
      })),
    ),
    ({ namespace }) => namespace,
  )
  const { workspace, paths } = editPolicies(before, new Set([...rules.keys(), ...parts.keys()]), (view, edits) => {
    removeParts(view, parts.get(view.namespace) ?? [], edits)
    writeAllowRules(view, rules.get(view.namespace) ?? [], edits)
    rejectTemplates(view, edits)
  })
  const after = assess(workspace, before.judged)
  const excess = [...paths.keys()].flatMap((namespace) =>
    findExcess({
      before: viewOf(before, namespace),
      after: viewOf(after, namespace),
      rules: rules.get(namespace) ?? [],
      named: chosen.allow,
      removed,
    }),
  )
  return { after, paths, excess }
}

/** One end is enough to close a connection, so the rule of the other stays if it serves more than that. */
function atOneEnd(chosen: Chosen, { items, closes }: Excess): Chosen | undefined {
  const hasBothEnds = ({ parts }: Item): boolean => new Set(parts.map(({ policy }) => policy.direction)).size > 1
  const blamed = items.filter((item) => item.isDecidedByNeed && hasBothEnds(item))
  if (closes === undefined || blamed.length === 0) return undefined
  const narrow = (item: ListedItem): ListedItem =>
    blamed.includes(item) ? { ...item, parts: item.parts.filter(({ policy }) => policy.direction !== closes) } : item
  return { ...chosen, deny: chosen.deny.map(narrow), remove: chosen.remove.map(narrow) }
}

export function rejectTemplates({ parsed: { templated }, files }: Assessed, edits: Edits): void {
  if (templated.length === 0 || edits.size === 0) return
  const defaultDeny = [...files].flatMap(([path, text]) => (path.startsWith('zz-') ? text : []))
  const rules = [...[...edits.values()].map((documents) => documents.join('')), ...defaultDeny].join('---\n')
  throw badRequest(
    `${joinWithLimit(templated)} is a template, so no file was changed; add these rules to it:\n${rules.trimEnd()}`,
  )
}
