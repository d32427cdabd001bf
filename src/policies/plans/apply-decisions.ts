/** Turns decisions into edits at both ends, and refuses them if they change more than their items. */

import { groupBy } from '#base/group-by'
import { FlagError } from '#diagnosis/context/query-error'
import { accessIn, directions } from '#policies/access/access'
import { namespacesOfLine } from '#policies/access/access-line'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { isHeld, viewOf } from '#policies/assessment/namespace-view'
import { targetOfView } from '#policies/assessment/target-of-view'
import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import { compile } from '#policies/compile/compile'
import { keyOfPlaced } from '#policies/compile/compiled-rule'
import { patternsWith } from '#policies/decisions/stated-patterns'
import { linesWithId } from '#policies/decisions/stored-ends'
import { deniedItem } from '#policies/items/codes/connection-denied'
import { openItems } from '#policies/items/codes/rule-open'
import { alone } from '#policies/items/group-needs'
import type { Item, ListedItem } from '#policies/items/item'
import { replacesRules } from '#policies/items/join-open-rules'
import { listItems } from '#policies/items/list-items'
import type { Need } from '#policies/needs/need'
import type { DecisionLine, Edited } from '#policies/reconcile/edit-workspace'
import { editDecisions, removeDecisions } from '#policies/reconcile/edit-workspace'
import { editedSince } from '#policies/reconcile/edited-since'
import { writtenRulesOf } from '#policies/reconcile/own-policies'
import type { Workspace } from '#policies/store/workspace'
import { allowPermits, changeLines } from './change-lines'
import { lackingIn, rejectLostPermits } from './check-edit'
import { type Excess, findExcess } from './check-plan'
import { type Choices, type Chosen, type ChosenItem, chooseItems } from './choose-items'
import type { ChosenRules } from './choose-rules'
import { chooseRules } from './choose-rules'
import { writeStoredPatterns } from './decide-patterns'
import { decisionLines, denialLines } from './decision-lines'
import { type Listing, needOfId } from './find-item'
import { followAcceptances, renewAcceptances, withdrawnAcceptances } from './follow-acceptances'
import { itemsToRedraft } from './redraft-lines'
import { isRewrite, rewriteExcepts } from './rewrite-excepts'
import { notesOfUnruled, storeAllowed } from './store-allowed'
import { notesOfAccepted } from './unruled-lines'
import { permitsForGroupsOfNotes } from './widen-unruled'
import { withdrawChosen } from './withdraw-chosen'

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
  const chosen = decideItems(before, withoutImplied(assessment, chooseItems(before, choices), choices), assess, notes)
  const isReplacing = before.items.some((item) => replacesRules(item) && choices.remove?.includes(item.id))
  const restored = isReplacing ? withUsualRestored(before, chosen, assess) : chosen
  const decided = withDenialsCompiled(
    assessment,
    withGroupsOfNewNotes(assessment, restored, assess),
    choices.deny ?? [],
    assess,
  )
  if (rewritten.length === 0) return decided
  // This comes last, because it moves the peers that other items point to.
  const { workspace } = rewriteExcepts(assess(decided.workspace, assessment.judged), rewritten, assess)
  return { ...decided, ...editedSince(assessment.workspace, workspace) }
}

function withGroupsOfNewNotes(given: ClusterAssessment, decided: Decided, assess: Assessor): Decided {
  if (given.decisions.groups.length === 0) return decided
  const assessment = assess(decided.workspace, given.judged)
  const permits = permitsForGroupsOfNotes(assessment, ({ id }) => linesWithId(given.decisions, id).length === 0)
  if (permits.length === 0) return decided
  const { workspace } = followAcceptances(assessment, allowPermits(assessment, permits), assess)
  return { ...decided, ...editedSince(given.workspace, workspace) }
}

/** A merge can add a denial without its effect on the rules of other lines. To deny it again compiles it. */
function withDenialsCompiled(
  given: ClusterAssessment,
  decided: Decided,
  ids: readonly string[],
  assess: Assessor,
): Decided {
  const stored = ids.flatMap((id) => linesWithId(given.decisions, id)).filter(({ verb }) => verb === 'deny')
  if (stored.length === 0) return decided
  const assessment = assess(decided.workspace, given.judged)
  const namespaces = stored.flatMap(namespacesOfLine).filter((name) => isHeld(assessment, name))
  const edited = changeLines(assessment, namespaces, (view, lines) => {
    const { denied } = compile(lines, targetOfView(view).platform)
    return writtenRulesOf(view).some((rule) => denied.has(keyOfPlaced(rule)))
      ? { lines, withdrawn: stored.flatMap(accessIn) }
      : undefined
  })
  return { ...decided, ...editedSince(given.workspace, followAcceptances(assessment, edited, assess).workspace) }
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
  const restored = decideItems(after, { ...usual, routine }, assess, [])
  return {
    ...editedSince(before.assessment.workspace, restored.workspace),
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

function decideItems(before: Listing, given: Chosen, assess: Assessor, notes: readonly DecisionLine[]): Decided {
  let chosen = given
  const leftOut: Decided['leftOut'][number][] = []
  for (;;) {
    const { after, paths, excess, effective } = tryPlan(before, chosen, assess)
    const [first] = excess
    if (first === undefined) {
      const withdrawn = removeDecisions(after.workspace, withdrawnAcceptances(before.assessment, after, paths.keys()))
      const stored = editDecisions(withdrawn.workspace, [...notes, ...decisionLines(before, after, effective)])
      const completed = completePatterns(before.assessment, chosen, { workspace: stored.workspace, paths }, assess)
      return {
        ...editedSince(before.assessment.workspace, completed),
        taken: chosen.routine,
        settled: effective.settled,
        leftOut,
      }
    }
    for (const namespace of paths.keys())
      rejectLostPermits(viewOf(before.assessment, namespace), viewOf(after, namespace))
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
      const { effect, remedies = [], remediesWithoutFlags = remedies } = first
      const problem = `no file was changed, because the edit would ${effect}`
      throw new FlagError([problem, ...remedies].join('\n'), [problem, ...remediesWithoutFlags].join('\n'))
    }
    chosen = smaller
  }
}

/** An allowed pattern has no rule of its own where a handwritten one admits it. It gets one when a decision deletes that. */
function completePatterns(before: ClusterAssessment, chosen: Chosen, edited: Edited, assess: Assessor): Workspace {
  const hasDeleted = [...chosen.deny, ...chosen.remove].some(({ kind, parts }) => kind === 'denied' && parts.length > 0)
  if (!hasDeleted || patternsWith(before, 'allow').length === 0) return edited.workspace
  return writeStoredPatterns(assess(edited.workspace, before.judged), [...edited.paths.keys()], assess)
}

/** The message of a note cannot have a line break. */
function printInOneLine({ effect, remedies }: Excess): string {
  return remedies === undefined ? effect : `${effect}. ${remedies.join(' ')}`
}

type Tried = {
  readonly after: ClusterAssessment
  readonly paths: Edited['paths']
  readonly excess: readonly Excess[]
  /** An item that was settled is among the allowed ones if the plan removes its rule. */
  readonly effective: Chosen
}

/**
 * Changes the lines for the chosen items, and finds what their rules would change beyond those items.
 * The new rules are chosen for the files without the removed ones, so that one command can replace a rule.
 */
function tryPlan(review: Listing, chosen: Chosen, assess: Assessor): Tried {
  const before = review.assessment
  const assessed = (edited: Edited, earlier: ClusterAssessment): ClusterAssessment =>
    chosen.deny.length + chosen.remove.length === 0 ? earlier : assess(edited.workspace, before.judged)
  const withdrawn = withdrawChosen(before, chosen)
  const denied = editDecisions(withdrawn.workspace, denialLines(before, chosen))
  const reduced = assessed(denied, before)
  const renewed = renewAcceptances(before, reduced, withdrawn.paths.keys())
  const between = renewed.paths.size === 0 ? reduced : assess(renewed.workspace, before.judged)
  const settled = chosen.settled.map((item) => asChosen(between, item))
  const others = itemsToRedraft(before, between, chosen)
  const added = [...chosen.allow.map(asAddition), ...settled, ...chosen.routine, ...others].filter(
    ({ adds }) => adds !== undefined,
  )
  const allowed = new Set(added.flatMap(({ connections }) => connections))
  const inBulk = new Set([...chosen.routine, ...others])
  const decisions = added.map((item: ChosenItem) => ({
    item,
    by: inBulk.has(item) ? ('bulk' as const) : ('id' as const),
  }))
  const rules = decisions.flatMap(({ item, by }) =>
    chooseRules(viewOf(between, item.namespace), item, allowed, { by, reason: item.reason }),
  )
  const effective = withReopened(between, { ...chosen, settled }, rules)
  const ruled = new Set(rules.map(({ need }) => need))
  const noted = [
    ...decisions.flatMap(({ item, by }) => notesOfUnruled(viewOf(between, item.namespace), { ...item, by }, ruled)),
    ...effective.allow.flatMap((item) =>
      item.adds === undefined ? notesOfAccepted(viewOf(before, item.namespace), item) : [],
    ),
  ]
  const decidedNeeds = [...allowed, ...chosen.deny.flatMap(({ connections }) => connections)]
  const written = storeAllowed(between, { rules, noted, decidedNeeds })
  const namespaces = new Set([...withdrawn.paths.keys(), ...written.paths.keys()])
  const after = assess(written.workspace, before.judged)
  const byNamespace = groupBy(rules, ({ owner }) => owner.namespace)
  const removed = [...chosen.remove, ...chosen.deny].filter(({ parts, kind }) => parts.length > 0 || kind === 'denied')
  const excess = [...namespaces].flatMap((namespace) =>
    findExcess({
      before: viewOf(before, namespace),
      after: viewOf(after, namespace),
      rules: byNamespace.get(namespace) ?? [],
      named: [...added.filter((item) => !inBulk.has(item)), ...effective.allow],
      removed,
    }),
  )
  const unremoved = chosen.remove.flatMap((item) => excessOfUnremoved(before, after, item))
  const { paths } = editedSince(before.workspace, written.workspace)
  return { after, paths, excess: [...excess, ...unremoved], effective }
}

/** A connection that a wider rule admits gets a line of its own, so that it outlasts that rule. */
function asAddition(item: ChosenItem): ChosenItem {
  return item.situation.kind === 'connection-undecided'
    ? { ...item, adds: 'current', widening: undefined, parts: [] }
    : item
}

/** Reports a connection that `--remove` names, and that only the rule of another decision admits. */
function excessOfUnremoved(before: ClusterAssessment, after: ClusterAssessment, item: ChosenItem): readonly Excess[] {
  const isUntouched = (need: Need): boolean =>
    after.verdictOf(need).kind === 'allowed' &&
    allowedLinesOfNeed(before, need).every(({ id }) => linesWithId(after.decisions, id).length > 0)
  if (item.kind !== 'denied' || item.widening !== undefined || !item.connections.every(isUntouched)) return []
  return [
    {
      effect: `leave ${item.title} allowed, because the rule of another decision admits it`,
      remedies: [`Remove that decision, or block the connection with --deny ${item.id}.`],
      remediesWithoutFlags: ['Remove that decision, or block the connection.'],
      items: [],
    },
  ]
}

/** The id of a connection does not stand for the wider rule that admits it today. */
function asChosen(assessment: ClusterAssessment, item: ChosenItem): ChosenItem {
  const need = needOfId(assessment, item.chosenId ?? '')
  const meant = need === undefined ? item : { ...item, ...deniedItem(viewOf(assessment, item.namespace), alone(need)) }
  return { ...meant, parts: [] }
}

/** Moves the items of `--allow` that seemed settled to the allowed ones, if the files lacked a rule that their id stands for. */
function withReopened(assessment: ClusterAssessment, chosen: Chosen, rules: readonly ChosenRules[]): Chosen {
  const isReopened = (item: ChosenItem): boolean =>
    rules.some(
      ({ item: own, owner, permits }) =>
        own === item && lackingIn(viewOf(assessment, owner.namespace), permits).length > 0,
    )
  const reopened = chosen.settled.filter(isReopened)
  return {
    ...chosen,
    allow: [...chosen.allow, ...reopened],
    settled: chosen.settled.filter((item) => !reopened.includes(item)),
  }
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
