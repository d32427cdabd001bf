/** Turns decisions into edits at both ends, and refuses them if they change more than their items. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { badRequest } from '#diagnosis/context/query-error'
import type { AccessLine } from '#policies/access/access-line'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { takenBaselines } from '#policies/assessment/baselines'
import { type Assessed, viewOf, viewOfPolicy } from '#policies/assessment/namespace-view'
import { openItems } from '#policies/items/codes/rule-open'
import type { Item, ListedItem } from '#policies/items/item'
import { listItems } from '#policies/items/list-items'
import { directions } from '#policies/standing/judge-need'
import { itemsOfOtherClients } from './allow-again'
import { type Excess, findExcess } from './check-plan'
import { type Choices, type Chosen, type ChosenItem, chooseItems } from './choose-items'
import { chooseRules } from './choose-rules'
import { linesOfAccepted } from './decided-ends'
import { decisionLines, deniedConnections } from './decision-lines'
import { deleteEmptyPolicies } from './delete-empty-policies'
import type { Edits } from './edit-policy'
import {
  type DecisionLine,
  type Edited,
  type EditedPaths,
  editDecisions,
  editPolicies,
  joinPaths,
  removeDecisions,
  withChosen,
} from './edit-workspace'
import { findOpenItem, type Listing } from './find-item'
import { renewAcceptances, withdrawnAcceptances } from './follow-acceptances'
import { joinFirstWave } from './join-first-wave'
import { partsToClose } from './parts-to-close'
import { removeParts } from './remove-parts'
import { isRewrite, rewriteExcepts } from './rewrite-excepts'
import { writeAdditions } from './write-for-labels'

/** `taken` are the items that `all` or `usual` allowed, and `leftOut` says why they could not allow others. */
export type Decided = Edited & {
  readonly taken: readonly ListedItem[]
  /** The items of `--allow` that the files allowed already. */
  readonly settled: readonly ListedItem[]
  readonly leftOut: readonly { readonly namespace: string; readonly message: string }[]
}

/** Returns the files with the user's choices applied. `notes` are further lines for the decisions. */
export function applyDecisions(
  before: Listing,
  choices: Choices,
  assess: Assessor,
  notes: readonly DecisionLine[],
): Decided {
  const { assessment } = before
  const rewritten = choices.allow?.filter((id) => isRewrite(assessment, id)) ?? []
  const decided = decideItems(before, chooseItems(before, choices), assess, notes)
  if (rewritten.length === 0) return decided
  // This comes last, because it moves the peers that other items point to.
  const { workspace, paths } = rewriteExcepts(assess(decided.workspace, assessment.judged), rewritten, assess)
  return { ...decided, workspace, paths: joinPaths(decided.paths, paths) }
}

export function decideItems(before: Listing, given: Chosen, assess: Assessor, notes: readonly DecisionLine[]): Decided {
  let chosen = given
  const leftOut: Decided['leftOut'][number][] = []
  for (;;) {
    const { after, paths, excess, effective } = tryPlan(before, chosen, assess)
    const [first] = excess
    if (first === undefined) {
      const withdrawn = removeDecisions(after.workspace, withdrawnAcceptances(before.assessment, after, paths.keys()))
      const stored = editDecisions(withdrawn.workspace, [...notes, ...decisionLines(before, after, effective)])
      const accepted = groupBy(
        effective.allow.filter(({ adds }) => adds === undefined),
        ({ namespace }) => namespace,
      )
      const acceptedIn = (namespace: string): readonly AccessLine[] =>
        (accepted.get(namespace) ?? []).flatMap((item) => linesOfAccepted(viewOf(before.assessment, namespace), item))
      return {
        workspace: withChosen(stored.workspace, acceptedIn),
        paths: joinPaths(paths, withdrawn.paths, stored.paths),
        taken: chosen.routine,
        settled: effective.settled,
        leftOut,
      }
    }
    const effects = new Map(
      excess.toReversed().flatMap((one) => one.items.map((item) => [item, printInOneLine(one)] as const)),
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
    if (smaller === undefined) {
      const { effect, remedies = [] } = first
      throw badRequest([`no file was changed, because the edit would ${effect}`, ...remedies].join('\n'))
    }
    chosen = smaller
  }
}

/** The message of a note cannot have a line break. */
function printInOneLine({ effect, remedies }: Excess): string {
  return remedies === undefined ? effect : `${effect}. ${remedies.join(' ')}`
}

type Tried = {
  readonly after: ClusterAssessment
  readonly paths: EditedPaths
  readonly excess: readonly Excess[]
  /** An item that was settled is among the allowed ones if the plan removes its rule. */
  readonly effective: Chosen
}

/**
 * Makes the edits for the chosen items, and finds what they would change beyond those items.
 * The new rules are chosen for the files without the removed ones, so that one command can replace a rule.
 */
function tryPlan(review: Listing, chosen: Chosen, assess: Assessor): Tried {
  const before = review.assessment
  const removed = [...chosen.remove, ...chosen.deny].filter(({ parts }) => parts.length > 0)
  const parts = groupBy(
    removed.flatMap((item) =>
      partsToClose(item).map((part) => ({
        ...part,
        namespace: viewOfPolicy(viewOf(before, item.namespace), part.policy).namespace,
      })),
    ),
    ({ namespace }) => namespace,
  )
  const narrowed = editPolicies(before, parts.keys(), (view, edits) => {
    removeParts(view, parts.get(view.namespace) ?? [], edits)
    rejectTemplates(view, edits)
  })
  const reduced = parts.size === 0 ? before : assess(narrowed.workspace, before.judged)
  const renewed = renewAcceptances(before, reduced, parts.keys())
  const between = renewed.paths.size === 0 ? reduced : assess(renewed.workspace, before.judged)
  const effective = parts.size === 0 ? chosen : withReopened({ ...review, assessment: between }, chosen)
  const added = [...effective.allow, ...effective.routine, ...itemsOfOtherClients(before, between, chosen)].filter(
    ({ adds }) => adds !== undefined,
  )
  const allowed = new Set(added.flatMap(({ connections }) => connections))
  const denied = [...before.decisions.denials, ...deniedConnections(chosen)]
  const routine = new Set(chosen.routine)
  const rules = groupBy(
    added.flatMap((item: ChosenItem) =>
      chooseRules(
        viewOf(between, item.namespace),
        item,
        { allowed, denied, deciding: between },
        { by: routine.has(item) ? 'bulk' : 'id', reason: item.reason },
      ),
    ),
    ({ owner }) => owner.namespace,
  )
  const written = editPolicies(between, new Set([...rules.keys(), ...parts.keys()]), (view, edits) => {
    writeAdditions(view, rules.get(view.namespace) ?? [], edits)
    if (rules.has(view.namespace) && takenBaselines(view).length > 0) joinFirstWave(view, edits)
    deleteEmptyPolicies(view, parts.get(view.namespace) ?? [], edits)
    rejectTemplates(view, edits)
  })
  const paths = joinPaths(narrowed.paths, written.paths)
  const chosenIn = (namespace: string): readonly AccessLine[] =>
    (rules.get(namespace) ?? []).flatMap((one) => one.chosen)
  const after = assess(withChosen(written.workspace, chosenIn), before.judged)
  const excess = [...paths.keys()].flatMap((namespace) =>
    findExcess({
      before: viewOf(before, namespace),
      after: viewOf(after, namespace),
      rules: rules.get(namespace) ?? [],
      named: effective.allow,
      removed,
    }),
  )
  return { after, paths: joinPaths(paths, renewed.paths), excess, effective }
}

/** Finds the settled items that need a rule again under `assessment`. */
function withReopened({ assessment, closed }: Omit<Listing, 'items'>, chosen: Chosen): Chosen {
  if (chosen.settled.length === 0) return chosen
  const listing = { assessment, closed, items: listItems(assessment, closed) }
  const isCut = ({ connections }: ChosenItem): boolean =>
    connections.some((need) => assessment.verdictOf(need).obstacles.length > 0)
  const reopened = chosen.settled.filter(isCut).map((item) => ({
    ...(findOpenItem(listing, item.id) ?? item),
    reason: item.reason,
  }))
  return { ...chosen, allow: [...chosen.allow, ...reopened], settled: chosen.settled.filter((item) => !isCut(item)) }
}

/**
 * Narrows a removal that closes too much to one end of its connection, if that is possible.
 * One end is enough to close a connection, so the rule of the other stays if it serves more than that.
 */
function atOneEnd(chosen: Chosen, { items, closes }: Excess): Chosen | undefined {
  const hasBothEnds = ({ parts }: Item): boolean => new Set(parts.map(({ policy }) => policy.direction)).size > 1
  const blamed = items.filter((item) => item.isDecidedByNeed && hasBothEnds(item))
  if (closes === undefined || blamed.length === 0) return undefined
  const narrow = (item: ListedItem): ListedItem =>
    blamed.includes(item) ? { ...item, parts: item.parts.filter(({ policy }) => policy.direction !== closes) } : item
  return { ...chosen, deny: chosen.deny.map(narrow), remove: chosen.remove.map(narrow) }
}

export function rejectTemplates(
  { parsed: { templated }, files }: Pick<Assessed, 'files' | 'parsed'>,
  edits: Edits,
): void {
  if (templated.length === 0 || edits.size === 0) return
  const defaultDeny = [...files].flatMap(([path, text]) => (path.startsWith('zz-') ? text : []))
  const rules = [...[...edits.values()].map((documents) => documents.join('')), ...defaultDeny].join('---\n')
  throw badRequest(
    `${joinWithLimit(templated)} is a template, so no file was changed; add these rules to it:\n${rules.trimEnd()}`,
  )
}

/** Writes the rules of items that follow from another decision, and that no review lists. */
export function allowItems(assessment: ClusterAssessment, allow: readonly ChosenItem[], assess: Assessor): Edited {
  const closed = new Map([...assessment.judged].map((name) => [name, directions]))
  const items = [...closed.keys()].flatMap((namespace) =>
    openItems(viewOf(assessment, namespace), directions).map((item) => ({ ...item, namespace })),
  )
  return decideItems(
    { assessment, closed, items },
    { allow, deny: [], remove: [], routine: [], settled: [] },
    assess,
    [],
  )
}
