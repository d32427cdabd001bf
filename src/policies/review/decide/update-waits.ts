/** `--ask` allows an item and stores a dated line for it. Any other decision about it ends that wait. */

import { badRequest, FlagError, refuseFlag } from '#diagnosis/context/query-error'
import { printDay } from '#flows/instant'
import { type LineFacts, namespacesOfLine } from '#policies/access/access-line'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { heldViewsOf, linesOfView } from '#policies/assessment/lines-of-view'
import { isHeld } from '#policies/assessment/namespace-view'
import { hasServingRule } from '#policies/assessment/written-rules'
import { idOfNeed, needOfId } from '#policies/decisions/ids'
import { linesOfWait } from '#policies/decisions/stored-ends'
import { subjectOfNeed } from '#policies/decisions/subject-of-need'
import { isWaitOfRange, presentTimeOf, waitOf } from '#policies/decisions/waits'
import { choiceVerbs } from '#policies/items/choices'
import { waitingItems } from '#policies/items/codes/connection-waiting'
import { canWait, hasId, type Item, type ListedItem, offersOf } from '#policies/items/item'
import { waitMarksOf, waitText } from '#policies/items/rows/wait-marks'
import { isPrediction, type Need, namespacesOf } from '#policies/needs/need'
import { type DecisionLine, editDecisionFiles, editDecisions } from '#policies/reconcile/edit-workspace'
import { joinTexts, redeciding } from '#policies/source/choice-text'
import { inheritedFilesOf, parseDecisionsOf } from '#policies/store/decision-store'
import { printDecision, removeDecisionLines } from '#policies/store/decisions-text'
import { itemId } from '#policies/store/item-id'
import { storeOf, type Workspace } from '#policies/store/workspace'
import { type Choices, missingItemError, reasonsOf } from './choose-items'
import { findAllowedItem, findDecidedItem, type Listing } from './find-item'
import { writeChoice } from './write-choice'
import { type PlacedWait, withoutWaits, writeWaits } from './write-waits'

/** Returns choices in which each asked id is allowed too, because its rules are the same, and the other ids are the `answers`. */
export function withAskedAllowed<Given extends Choices>(choices: Given): Given {
  const { ask = [], allow = [] } = choices
  for (const id of ask) {
    if (!/^[\da-f]{8}$/.test(id)) throw refuseFlag(`--ask ${id}`, 'expected the id of an item or of a question')
    const other = choiceVerbs.find((verb) => choices[verb]?.includes(id))
    if (other !== undefined) throw badRequest(`--ask ${id} conflicts with --${other} ${id}; remove one of them`)
  }
  const answers = choiceVerbs.flatMap((verb) => choices[verb] ?? [])
  return { ...choices, answers, ...(ask.length > 0 && { allow: [...allow, ...ask] }) }
}

/** Returns the item of an id that was given to `--ask`. It throws if that cannot wait. */
export function askedItem(review: Listing, id: string): ListedItem {
  const item = findDecidedItem(review, id) ?? findAllowedItem(review, id)
  if (item === undefined) throw missingItemError(review, 'ask', id)
  if (canWait(item) || item.situation.kind === 'connection-waiting') return item
  const around = item.facts.find((fact) => fact.kind === 'inside-denial')
  if (around !== undefined)
    throw refuseFlag(`--ask ${id}`, `${around.denial} is denied, so ${item.title} cannot wait`, {
      withFlags: `allow it with --allow ${id}`,
      withoutFlags: 'allow it instead',
    })
  const problem = `only the narrow rule of a connection can wait for its team, so ${item.title}`
  throw new FlagError(`--ask ${id}: ${problem} takes its listed flags`, `${problem} needs another answer`)
}

/** Removes the answered `wait` lines, and adds those of `--ask`. `before` is the review on which the user decided. */
export function updateWaits(before: Listing, after: ClusterAssessment, choices: Choices, assess: Assessor): Workspace {
  const { ask = [] } = choices
  const answered = storeAnswers(before, after, choices, assess)
  const ended = endWaits(before, { ...after, workspace: answered }, choices, assess)
  const added = editDecisions(ended, confirmationLines(before, choices))
  if (ask.length === 0) return added
  const reasons = reasonsOf(choices)
  const waits = ask.flatMap((id) => newWaits(after, askedItem(before, id), id, reasons.get(id)))
  const namespaces = ask.flatMap((id) => askedItem(before, id).connections.flatMap(namespacesOf))
  return writeWaits(assess(added, after.judged), waits, namespaces, assess)
}

/** Stores each answer in the lines of its connection. That outranks its `wait` lines, wherever they remain. */
function storeAnswers(before: Listing, after: ClusterAssessment, choices: Choices, assess: Assessor): Workspace {
  const { ask = [] } = choices
  const reasons = reasonsOf(choices)
  const answers = allowedWaits(before, choices)
  // With --owner, the files of the server can be another team's.
  const namespacesOfAnswer = ({ id, namespace }: ListedItem): readonly string[] => [
    namespace,
    ...(after.owner === undefined ? linesOfWait(before.assessment.decisions, id).flatMap(namespacesOfLine) : []),
  ]
  const askedAgain = after.decisions.access.lines.filter(
    ({ by, id, waitId = id }) => by === 'answer' && ask.includes(waitId),
  )
  const namespaces = [...answers.flatMap(namespacesOfAnswer), ...askedAgain.flatMap(namespacesOfLine)]
  const date = printDay(presentTimeOf(after))
  const inherited = inheritedFilesOf(storeOf(after.workspace))
  const shared = new Set(inherited.flatMap((file) => parseDecisionsOf(file).waits.map(({ id }) => id)))
  const texts = heldViewsOf(after, namespaces).flatMap((view) => {
    const { namespace, owner: answeredBy } = view
    const own = answers.filter((item) => namespacesOfAnswer(item).includes(namespace))
    const factsOf = ({ verb, by, id, waitId = id }: LineFacts): Partial<LineFacts> | undefined => {
      if (by === 'answer' && ask.includes(waitId)) return { by: 'id', answeredBy: undefined }
      const item = verb === 'wait' ? own.find((one) => one.id === waitId) : undefined
      if (item === undefined) return undefined
      return {
        verb: 'allow',
        by: 'answer',
        date,
        // The reason of the wait is the asker's.
        reason: offersOf(item).flatMap((offer) => reasons.get(offer.id) ?? [])[0],
        answeredBy,
        subjects: undefined,
      }
    }
    const marked = waitMarksOf(view, linesOfView(view))
    // As with any other --allow, the rules then have all of the row.
    const changed = linesOfView(view)
      .filter((line) => factsOf({ ...line, ...marked.marks.get(line.id) }) !== undefined)
      .map(({ id, by }) => ({ ...redeciding(namespace, id, factsOf), isAllowed: by !== 'answer' }))
    // No command deletes a wait that clusters share, so its answer needs a row even if a handwritten rule admits the call.
    const notes = marked.notes.flatMap((line) => {
      const answer = shared.has(line.waitId ?? line.id) ? factsOf(line) : undefined
      return answer === undefined ? [] : { ...line, ...answer }
    })
    // The conversion of earlier files writes that row itself, as a wait.
    const ofConversion = notes.map(({ id }) => redeciding(namespace, id, factsOf))
    return [waitText(view, { ...marked, notes }), { changed: [...changed, ...ofConversion] }]
  })
  return writeChoice(after, joinTexts(texts), assess)
}

function allowedWaits({ items }: Listing, choices: Choices): readonly ListedItem[] {
  const isAnswered = ({ id }: Item): boolean => [choices.allow, choices.answers].every((ids) => ids?.includes(id))
  return items.filter((item) => item.situation.kind === 'connection-waiting' && offersOf(item).some(isAnswered))
}

/**
 * Returns a wait for each connection of the item.
 * It is stored only in the client's namespace, whose team answers. Asking again does not extend a wait.
 */
function newWaits(
  after: ClusterAssessment,
  item: ListedItem,
  id: string,
  reason: string | undefined,
): readonly PlacedWait[] {
  return item.connections.flatMap((need) => {
    const wait = waitOf(after, need)
    const isInsideRange =
      wait !== undefined && id === idOfNeed(need) && wait.id !== id && isWaitOfRange(after.decisions, wait.id)
    if (isPrediction(need) || (wait !== undefined && !isInsideRange)) return []
    return {
      namespace: namespacesOf(need).find((name) => isHeld(after, name)) ?? item.namespace,
      id,
      subject: subjectOfNeed(need),
      since: wait?.since ?? presentTimeOf(after),
      reason,
    }
  })
}

/** Returns a line with the reason of each waiting item that is allowed for good. Its rules exist already, so they cannot take one. */
function confirmationLines({ items, assessment }: Listing, choices: Choices): readonly DecisionLine[] {
  const reasons = reasonsOf(choices)
  const isConfirmed = ({ id, situation }: ListedItem): boolean =>
    situation.kind === 'connection-waiting' && [choices.allow, choices.answers].every((ids) => ids?.includes(id))
  return items
    .filter((item) => isConfirmed(item) && reasons.has(item.id))
    .map(({ id, namespace, title }) => ({
      namespace,
      line: printDecision({
        verb: 'accept',
        id: itemId('fragile', namespace, `confirmed ${id}`),
        subject: `${assessment.owner === undefined ? 'allowed after a wait' : 'confirmed by its team'}: ${title}`,
        reason: reasons.get(id),
      }),
    }))
}

function endWaits(before: Listing, after: ClusterAssessment, choices: Choices, assess: Assessor): Workspace {
  const { decisions, workspace } = after
  // The line of a denied wait is gone by now.
  const waiting = before.assessment.decisions.waits.length > 0 ? before.assessment : after
  if (waiting.decisions.waits.length === 0) return workspace
  // Whoever restores a waiting connection, as after its server has moved, has not answered for it.
  const isRepair = (id: string): boolean =>
    choices.allow?.includes(id) === true && before.items.some((item) => item.kind === 'denied' && hasId(item, id))
  const ids = (choices.answers ?? []).filter((id) => !isRepair(id))
  const needs = ids.flatMap((id) => answeredNeeds(before, id)).filter((need) => waitOf(waiting, need) !== undefined)
  const hasLostRules = (id: string): boolean => {
    const lines = linesOfWait(before.assessment.decisions, id)
    return (
      hasServingRule(before.assessment.workspace, lines) &&
      !hasServingRule(workspace, lines) &&
      !waitingItems(after).some((item) => item.id === id && item.connections.length > 0)
    )
  }
  const answered = [
    ...decisions.waits.filter(({ id }) => ids.includes(id) || hasLostRules(id)),
    ...needs.flatMap((need) => waitOf(after, need) ?? []),
  ]
  // The risk that its server moves was accepted with its rule.
  const acceptances = needs.flatMap((need) =>
    after.verdictOf(need).kind === 'denied' ? idOfNeed(need, 'fragile') : [],
  )
  const ended = withoutWaits(after, answered, assess)
  const homes = acceptances.length === 0 ? [] : [...workspace.keys()].map((namespace) => ({ namespace }))
  return editDecisionFiles(ended, homes, (text) => text && removeDecisionLines(text, acceptances))
}

/**
 * Returns the needs whose wait a decision about this id ends.
 * Only a decision about the connection itself answers for it, and not one about a rule that it shares with others.
 */
function answeredNeeds({ items, assessment }: Listing, id: string): readonly Need[] {
  const waiting = items.find(
    (item) => item.situation.kind === 'connection-waiting' && (item.id === id || item.alternative?.id === id),
  )
  return waiting?.connections ?? [needOfId(assessment, id) ?? []].flat()
}
