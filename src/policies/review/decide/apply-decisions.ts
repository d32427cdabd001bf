/** Turns decisions into rows at both ends, and refuses them if they change more than their items. */

import { FlagError } from '#diagnosis/context/query-error'
import { accessIn } from '#policies/access/access'
import { namespacesOfLine } from '#policies/access/access-line'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { heldViewsOf } from '#policies/assessment/lines-of-view'
import { linesWithId } from '#policies/decisions/stored-ends'
import type { ChosenItem, ListedItem } from '#policies/items/item'
import { replacesRules } from '#policies/items/join-open-rules'
import { listItems } from '#policies/items/list-items'
import { allowText } from '#policies/items/rows/allow-text'
import { closeText, joinClosingTexts } from '#policies/items/rows/close-text'
import { rowsForGroupsOfNotes } from '#policies/items/rows/group-rows'
import { editDecisions, removeDecisions } from '#policies/reconcile/edit-workspace'
import { namespacesEditedSince } from '#policies/reconcile/edited-since'
import { type ChoiceText, redeciding } from '#policies/source/choice-text'
import { ConflictRefusal, orRefusal } from '#policies/source/reject-conflicts'
import type { Workspace } from '#policies/store/workspace'
import { type Choices, type Chosen, chooseItems } from './choose-items'
import { chosenDenials, decisionLines } from './decision-lines'
import type { Listing } from './find-item'
import { findSurprises, type Surprise } from './find-surprises'
import { followAcceptances, renewAcceptances, withdrawnAcceptances } from './follow-acceptances'
import { decisionsOfLineChoice, textOfLineChoice, waitsOfLineChoice } from './line-choices'
import { isRewrite, rewriteExcepts } from './rewrite-excepts'
import { writeChoice } from './write-choice'
import { writeDenials } from './write-denials'
import { withoutWaits } from './write-waits'

/** `taken` are the items that `all` or `usual` allowed, and `leftOut` says why they could not allow others. */
export type Decided = {
  readonly workspace: Workspace
  readonly taken: readonly ListedItem[]
  /** The items of `--allow` that the files allowed already. */
  readonly settled: readonly ListedItem[]
  readonly leftOut: readonly { readonly namespace: string; readonly message: string }[]
}

/** Returns the files with the user's choices applied. */
export function applyDecisions(before: Listing, choices: Choices, assess: Assessor): Decided {
  const { assessment } = before
  const rewritten = choices.allow?.filter((id) => isRewrite(assessment, id)) ?? []
  const chosen = decideItems(before, withoutImplied(assessment, chooseItems(before, choices), choices), assess)
  const isReplacing = before.items.some((item) => replacesRules(item) && choices.remove?.includes(item.id))
  const decided = isReplacing ? withUsualRestored(before, chosen, assess) : chosen
  const grouped = withGroupsOfNewNotes(assessment, decided.workspace, assess)
  const workspace = withDenialsCompiled(assessment, grouped, choices.deny ?? [], assess)
  if (rewritten.length === 0) return { ...decided, workspace }
  // This comes last, because it moves the peers that other items point to.
  return { ...decided, workspace: rewriteExcepts(assess(workspace, assessment.judged), rewritten, assess) }
}

function withGroupsOfNewNotes(given: ClusterAssessment, workspace: Workspace, assess: Assessor): Workspace {
  if (given.decisions.groups.length === 0) return workspace
  const assessment = assess(workspace, given.judged)
  const added = rowsForGroupsOfNotes(assessment, ({ id }) => linesWithId(given.decisions, id).length === 0)
  return added.length === 0
    ? workspace
    : followAcceptances(assessment, writeChoice(assessment, { added }, assess), assess)
}

/** A merge can add a denial without its effect on the rules of other lines. To deny it again compiles it. */
function withDenialsCompiled(
  given: ClusterAssessment,
  workspace: Workspace,
  ids: readonly string[],
  assess: Assessor,
): Workspace {
  const stored = ids.flatMap((id) => linesWithId(given.decisions, id)).filter(({ verb }) => verb === 'deny')
  if (stored.length === 0) return workspace
  const assessment = assess(workspace, given.judged)
  const changed = stored.flatMap((line) =>
    heldViewsOf(assessment, namespacesOfLine(line)).map(({ namespace }) => ({
      ...redeciding(namespace, line.id, () => undefined),
      denies: accessIn(line),
    })),
  )
  return followAcceptances(assessment, writeChoice(assessment, { changed }, assess), assess)
}

/** Allows the usual connections that worked before the command, and have lost their rule. Any other becomes an item. */
function withUsualRestored(before: Listing, decided: Decided, assess: Assessor): Decided {
  const assessment = assess(decided.workspace, before.assessment.judged)
  const after = { assessment, closed: before.closed, items: listItems(assessment, before.closed) }
  const usual = chooseItems(after, { allow: ['usual'] })
  const routine = usual.routine.flatMap((item) => {
    const connections = item.connections.filter((need) => before.assessment.verdictOf(need).kind === 'allowed')
    return connections.length === 0 ? [] : { ...item, connections }
  })
  const restored = decideItems(after, { ...usual, routine }, assess)
  return {
    workspace: restored.workspace,
    taken: [...decided.taken, ...restored.taken],
    settled: decided.settled,
    leftOut: [...decided.leftOut, ...restored.leftOut],
  }
}

/** An offer adds the ids of its members. Those that its pattern or its group has admitted get no line of their own. */
function withoutImplied({ verdictOf }: ClusterAssessment, chosen: Chosen, { answers, ask = [] }: Choices): Chosen {
  const isImplied = ({ chosenId = '', kind, connections }: ChosenItem): boolean =>
    answers !== undefined &&
    ![...answers, ...ask].includes(chosenId) &&
    kind === 'denied' &&
    connections.every((need) => verdictOf(need).kind === 'allowed')
  const isNamed = (item: ChosenItem): boolean => !isImplied(item)
  return { ...chosen, allow: chosen.allow.filter(isNamed), settled: chosen.settled.filter(isNamed) }
}

/** Closes, opens and compares. If `usual` or `all` would open more than its items or add a conflict, it repeats the opening without those. */
function decideItems(listing: Listing, chosen: Chosen, assess: Assessor): Decided {
  const before = listing.assessment
  const between = closeChosen(before, chosen, assess)
  const openingOf = (routine: readonly ChosenItem[]) => allowText(before, between, { ...chosen, routine })
  const write = (text: ChoiceText) => orRefusal(() => writeChoice(between, text, assess))
  const leftOut: Decided['leftOut'][number][] = []
  for (let { routine } = chosen; ;) {
    const opening = openingOf(routine)
    const written = write(opening.text)
    const isRefused = written instanceof ConflictRefusal
    const after = assess(isRefused ? written.refused : written, before.judged)
    const surprises = findSurprises(before, after, opening)
    const [first] = surprises
    const reasons = new Map(
      surprises.toReversed().flatMap((one) => one.items.map((item) => [item, printInOneLine(one)] as const)),
    )
    if (!routine.some((item) => reasons.has(item))) {
      if (isRefused) {
        const { item, refusal } = findRefusedItem(routine, written, (items) => write(openingOf(items).text))
        reasons.set(item, refusal.reason.replace(/\n.*/s, ''))
      } else if (first !== undefined) throw refusalOf(first)
      else {
        const workspace = storeDecisions(listing, after, opening.effective)
        return { workspace, taken: routine, settled: opening.effective.settled, leftOut }
      }
    }
    for (const item of routine.filter((one) => reasons.has(one)))
      leftOut.push({ namespace: item.namespace, message: `${item.title} was left out, because ${reasons.get(item)}` })
    routine = routine.filter((item) => !reasons.has(item))
  }
}

/** Returns the first of `items` with which the write is refused. It throws if the write is refused without any of them. */
function findRefusedItem(
  items: readonly ChosenItem[],
  ofAll: ConflictRefusal,
  write: (items: readonly ChosenItem[]) => Workspace | ConflictRefusal,
): { readonly item: ChosenItem; readonly refusal: ConflictRefusal } {
  let [accepted, refused, refusal] = [-1, items.length, ofAll]
  while (refused - accepted > 1) {
    const count = Math.floor((accepted + refused) / 2)
    const result = write(items.slice(0, count))
    if (result instanceof ConflictRefusal) [refused, refusal] = [count, result]
    else accepted = count
  }
  const item = items[refused - 1]
  if (item === undefined) throw refusal
  return { item, refusal }
}

function refusalOf({ effect, remedies = [], remediesWithoutFlags = remedies }: Surprise): Error {
  const problem = `no file was changed, because the edit would ${effect}`
  return new FlagError([problem, ...remedies].join('\n'), [problem, ...remediesWithoutFlags].join('\n'))
}

/** Applies `--deny` and `--remove`. They come first, because they decide which rules the other choices get. */
function closeChosen(before: ClusterAssessment, chosen: Chosen, assess: Assessor): ClusterAssessment {
  const { deny, remove, lines } = chosen
  if (deny.length + remove.length + lines.length === 0) return before
  const closures = [
    ...deny.map((item) => closeText(before, item, true)),
    ...remove.map((item) => closeText(before, item, false)),
    ...lines.map((line) => textOfLineChoice(before, line)),
  ]
  const denials = [...chosenDenials(before, chosen), ...lines.flatMap((line) => decisionsOfLineChoice(before, line))]
  const written = writeDenials(before, denials, joinClosingTexts(closures), assess)
  const answered = lines.flatMap((line) => waitsOfLineChoice(before, line))
  const reduced = assess(withoutWaits(assess(written, before.judged), answered, assess), before.judged)
  const renewed = renewAcceptances(before, reduced, namespacesEditedSince(before.workspace, written))
  return renewed === reduced.workspace ? reduced : assess(renewed, before.judged)
}

/** Stores the decisions that write no rule. */
function storeDecisions(before: Listing, after: ClusterAssessment, chosen: Chosen): Workspace {
  const { assessment } = before
  const edited = namespacesEditedSince(assessment.workspace, after.workspace)
  const ended = removeDecisions(after.workspace, withdrawnAcceptances(assessment, after, edited))
  return editDecisions(ended, decisionLines(before, after, chosen))
}

/** The message of a note cannot have a line break. */
function printInOneLine({ effect, remedies }: Surprise): string {
  return `its rule would ${remedies === undefined ? effect : `${effect}. ${remedies.join(' ')}`}`
}

/** Writes the denials of items that the user has not chosen yet. */
export function denyItems(assessment: ClusterAssessment, deny: readonly ChosenItem[], assess: Assessor): Workspace {
  return closeChosen(assessment, { allow: [], deny, remove: [], routine: [], settled: [], lines: [] }, assess).workspace
}
