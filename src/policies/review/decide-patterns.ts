/** Applies the decisions that are patterns: it stores guarantees, and hands the others to `policy allow` and `policy remove`. */

import { isGlob } from '#base/glob'
import { invariant } from '#base/invariant'
import { printDay } from '#flows/instant'
import { directions } from '#policies/access/access'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { isMissing, namespacesOfPattern } from '#policies/assessment/judge-guarantees'
import { isHeld, viewOf } from '#policies/assessment/namespace-view'
import { namespacesWithRulesOf } from '#policies/assessment/stated-cuts'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { idOfNeed, needOfId } from '#policies/decisions/ids'
import { guaranteeAgainst, overlapsNeed } from '#policies/decisions/stated-patterns'
import { presentTimeOf } from '#policies/decisions/waits'
import { waitingItems } from '#policies/items/codes/connection-waiting'
import { explainedRangeTest, isUnexplained } from '#policies/items/irregularity'
import { hasId, type Item, offersOf } from '#policies/items/item'
import { allowingRules } from '#policies/items/rule-parts'
import { type Need, namespacesOf, needTitle } from '#policies/needs/need'
import { isExactPattern, opensNamespace, type Pattern, podEndsOf } from '#policies/patterns/pattern'
import { type DecisionLine, editDecisions, removeDecisions } from '#policies/reconcile/edit-workspace'
import type { Choices, TakenChoices } from '#policies/review/decide/choose-items'
import { choosePatterns } from '#policies/review/decide/choose-patterns'
import type { Listing } from '#policies/review/decide/find-item'
import { followAcceptances } from '#policies/review/decide/follow-acceptances'
import { endedWideAcceptances } from '#policies/review/decide/open-questions'
import {
  deleteDenyPolicies,
  withChangedExceptions,
  writeDenyPolicies,
} from '#policies/review/enforce/write-deny-policies'
import { changedLinesOf } from '#policies/source/set-lines'
import type { Judging } from '#policies/standing/judging'
import { printPatternLine, printQuestion, printRemoval } from '#policies/store/decisions-text'
import { splitVerb } from '#policies/store/line-fields'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { connectionsOfTitle } from '#policies/store/titled-ends'
import type { Workspace } from '#policies/store/workspace'
import { acceptStatedRules, endStatedRules } from './accept-stated-rules'
import { allowPattern, removePattern, withdrawStated } from './pattern-lines'

/** `ids` are the other decisions, with the connections that get their own rules back. */
export type DecidedPatterns = {
  readonly workspace: Workspace
  readonly ids: Choices
  readonly allowed: readonly StatedPattern[]
  /** The `deny` lines that those have replaced. */
  readonly lifted: readonly string[]
}

/** Applies the decisions that are patterns, if there are any. A pattern never writes a default deny. */
export function decidePatterns(
  given: ClusterAssessment,
  judged: ReadonlySet<string>,
  choices: Choices & { readonly assess: Assessor },
): DecidedPatterns | undefined {
  const { assess } = choices
  const { allow, deny, remove, except, enforce, unenforce, ids } = choosePatterns(given, choices)
  if (allow.length + deny.length + remove.length + unenforce.length === 0) return undefined
  let { workspace } = given
  const current = (): ClusterAssessment => assess(workspace, judged)
  for (const pattern of unenforce) workspace = deleteDenyPolicies(current(), pattern)
  for (const stated of remove) {
    const old = current()
    const isOwnLine = stated.verb === 'except' || choices.remove?.includes(stated.id)
    // A stated line can outlast the workloads and the files of its ends.
    const isOrphaned = stated.places.length > 0 && podEndsOf(stated.pattern).some((end) => isMissing(old, end))
    const removed = (isOwnLine || isOrphaned ? withdrawStated : removePattern)(old, stated, assess)
    workspace = endStatedRules(old, followAcceptances(old, removed, assess), assess)
    workspace = editDecisions(workspace, reasonLinesOf(old, stated, isOwnLine === true))
    workspace = removeDecisions(
      workspace,
      endedWideAcceptances(current(), (need) => overlapsNeed(old, stated.pattern, need)),
    )
  }
  const added = [...deny, ...except].filter(({ places }) => places.length === 0)
  workspace = editDecisions(
    workspace,
    added.flatMap((stated) => guaranteeLinesOf(current(), stated)),
  )
  // The rules of an exception work only once the deny policies leave it out.
  for (const guarantee of enforce) workspace = writeDenyPolicies(current(), guarantee)
  for (const guarantee of withChangedExceptions(given, current())) workspace = writeDenyPolicies(current(), guarantee)
  const before = current()
  for (const stated of allow) {
    const old = current()
    workspace = acceptStatedRules(old, allowPattern(old, stated, assess), stated, assess)
    if (stated.places.length === 0) workspace = editDecisions(workspace, questionLines(old, stated.pattern))
  }
  const after = current()
  // Releases up to 0.11.0 deleted the lines that a pattern covered, and noted their ids.
  const restored = remove.flatMap(({ replaces = [] }) => replaces).filter((id) => needsRuleAgain(after, id))
  const answered = waitsAnsweredBy(after, allow).filter((id) => ![ids.deny, choices.ask].flat().includes(id))
  return {
    workspace,
    allowed: allow,
    lifted: changedLinesOf(before.workspace, workspace).removedLines.filter((line) => splitVerb(line).verb === 'deny'),
    ids: {
      ...ids,
      allow: [...new Set([...(ids.allow ?? []), ...restored, ...answered])],
      answers: [...(choices.answers ?? []), ...answered],
    },
  }
}

/** `policy remove` stores a reason with each single connection. A stated set has none, and its reason still needs a line. */
function reasonLinesOf(
  assessment: ClusterAssessment,
  stated: StatedPattern,
  isOwnLine: boolean,
): readonly DecisionLine[] {
  const { id, text, verb, pattern, reason, places } = stated
  const hasConnections = !isOwnLine && isExactPattern(pattern) && connectionsOfTitle(text).length > 0
  if (verb !== 'allow' || reason === undefined || places.length === 0 || hasConnections) return []
  const line = printRemoval({ id, title: text.replace(' -> ', ' → ') }, printDay(presentTimeOf(assessment)), reason)
  return namespacesWithRulesOf(assessment, pattern).map((namespace) => ({ namespace, line }))
}

/**
 * Returns a line for each namespace that a guarantee names, so that a review of either directory alone finds it.
 * The root gets one too if it names none or several. An exception goes where its guarantee is.
 */
function guaranteeLinesOf(
  assessment: Pick<ClusterAssessment, 'judged' | 'workspace'>,
  stated: StatedPattern,
): readonly DecisionLine[] {
  const { workspace, judged } = assessment
  const [pattern, line] = [stated.guarantee ?? stated.pattern, printPatternLine(stated)]
  const names = [...new Set(podEndsOf(pattern).map(({ namespace }) => namespace))]
  const held = names.filter((name) => !isGlob(name) && isHeld(assessment, name))
  const own = held.map((namespace) => ({ namespace, line }))
  const spansNamespaces = names.length > 1 || names.some(isGlob)
  if (held.length > 0 && !spansNamespaces) return own
  const candidates = [...held, ...namespacesOfPattern(assessment, pattern), ...workspace.keys()]
  const namespace = candidates.find((name) => judged.has(name)) ?? candidates[0] ?? ''
  return [...own, { namespace, line, isAtRoot: spansNamespaces }]
}

function needsRuleAgain(
  assessment: Judging & Pick<ClusterAssessment, 'clusterNeeds' | 'decisions' | 'standingOf'>,
  id: string,
): boolean {
  const need = needOfId(assessment, id)
  return (
    need !== undefined && assessment.standingOf(need) === 'denied' && guaranteeAgainst(assessment, need) === undefined
  )
}

/**
 * Returns the lines that keep the suspicious connections behind a wide pattern as items.
 * A pattern that names both ends and the port needs none, because its author has seen them.
 */
function questionLines(before: ClusterAssessment, pattern: Pattern): readonly DecisionLine[] {
  // Those inside an open namespace are listed without a line, like the ones that come later.
  if (isExactPattern(pattern) || opensNamespace(pattern)) return []
  return [...before.clusterNeeds.all.values()].flatMap((need) => {
    const namespaces = namespacesOf(need).filter((name) => isHeld(before, name))
    const [home] = namespaces
    if (home === undefined || need.source.kind === 'public' || !overlapsNeed(before, pattern, need)) return []
    const line = printQuestion(idOfNeed(need), needTitle(need))
    return isUndecided(before, home, need) ? namespaces.map((namespace) => ({ namespace, line })) : []
  })
}

function isUndecided(assessment: ClusterAssessment, namespace: string, need: Need): boolean {
  const view = viewOf(assessment, namespace)
  const hasRule =
    view.verdictOf(need).kind === 'allowed' &&
    allowingRules(view, need, directions).some(({ matched }) => matched.length > 0)
  return !hasRule && !isDeniedByUser(view, need) && isUnexplained(view, need) && !explainedRangeTest(view)(need)
}

/** Returns the ids of the waits whose connections these patterns name exactly. Whoever states one has answered for it. */
function waitsAnsweredBy(assessment: ClusterAssessment, stated: readonly StatedPattern[]): readonly string[] {
  const exact = stated.filter(({ pattern }) => isExactPattern(pattern))
  if (exact.length === 0) return []
  const isStated = (need: Need): boolean => exact.some(({ pattern }) => overlapsNeed(assessment, pattern, need))
  return waitingItems(assessment)
    .filter(({ connections }) => connections.length > 0 && connections.every(isStated))
    .map(({ id }) => id)
}

/** Stores the patterns of each offer, and leaves its members to be allowed, whom the user has seen. */
export function takePatternOffers(
  given: ClusterAssessment,
  { assessment: { judged }, items }: Listing,
  setting: Choices & { readonly assess: Assessor },
): TakenChoices | undefined {
  const { assess, allow = [], deny = [] } = setting
  const offers = items
    .flatMap(offersOf)
    .filter((offer) => offer.patterns !== undefined && allow.some((id) => hasId(offer, id)))
  if (offers.length === 0) return undefined
  const reasons = new Map(
    offers.flatMap(({ id, patterns = [] }) => {
      const reason = setting.reasons?.get(id)
      return reason === undefined ? [] : patterns.map((pattern) => [pattern, reason] as const)
    }),
  )
  const stated = decidePatterns(given, judged, {
    assess,
    allow: [...new Set(offers.flatMap(({ patterns = [] }) => patterns))],
    reasons,
  })
  invariant(stated !== undefined, 'each offer has a pattern')
  const next = assess(stated.workspace, judged)
  const asked = offers
    .flatMap(({ connections }) => connections.map((need) => idOfNeed(need)))
    .filter((id) => next.decisions.asked.has(id))
  const has = ({ connections }: Item, verdict: 'denied' | 'unknown'): boolean =>
    connections.some((need) => next.verdictOf(need).kind === verdict)
  // An id writes the default deny, which a repair must not do. A connection that stays unknown has an item of its own.
  const members = offers
    .flatMap(({ section, members: own = [] }) =>
      own.filter(
        (member) =>
          has(member, 'denied') || (section !== 'blocked' && !(member.kind === 'denied' && has(member, 'unknown'))),
      ),
    )
    .map(({ id }) => id)
  const others = allow.filter((word) => !offers.some((offer) => hasId(offer, word)))
  const ids = [...new Set([...others, ...[...asked, ...members].filter((id) => !deny.includes(id))])]
  return { workspace: stated.workspace, rest: { allow: ids } }
}
