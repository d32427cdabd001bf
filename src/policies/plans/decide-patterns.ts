/** Applies the decisions that are patterns: stores their lines, and writes or removes their rules. */

import { isGlob } from '#base/glob'
import { invariant } from '#base/invariant'
import { refuseFlag } from '#diagnosis/context/query-error'
import { directions } from '#policies/access/access'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { isMissing, namespacesOfPattern } from '#policies/assessment/judge-guarantees'
import { isHeld, viewOf } from '#policies/assessment/namespace-view'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { idOfNeed } from '#policies/decisions/ids'
import { guaranteeAgainst, overlapsNeed, patternsWith } from '#policies/decisions/stated-patterns'
import { waitingItems } from '#policies/items/codes/connection-waiting'
import { explainedRangeTest, isUnexplained } from '#policies/items/irregularity'
import type { Item } from '#policies/items/item'
import { hasId, offersOf } from '#policies/items/item'
import { allowingRules } from '#policies/items/rule-parts'
import { type Need, namespacesOf, needTitle } from '#policies/needs/need'
import { isExactPattern, opensNamespace, type Pattern, podEndsOf } from '#policies/patterns/pattern'
import { isNarrower } from '#policies/patterns/pattern-scope'
import { problemOfServer } from '#policies/reach/check-names'
import type { DecisionLine } from '#policies/reconcile/edit-workspace'
import { editDecisions } from '#policies/reconcile/edit-workspace'
import type { Judging } from '#policies/standing/judging'
import { printQuestion } from '#policies/store/decisions-text'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { statePattern } from '#policies/store/pattern-decisions'
import type { Workspace } from '#policies/store/workspace'
import type { ChoiceSetting, TakenChoices } from './choice-step'
import type { Choices } from './choose-items'
import type { ChosenPatterns } from './choose-patterns'
import { choosePatterns, whyUnwritable } from './choose-patterns'
import type { Listing } from './find-item'
import { needOfId } from './find-item'
import { rejectBrokenGuarantees } from './keep-guarantees'
import { removePatternAccess } from './remove-pattern-access'
import { type PlacedStatement, writeStatements } from './write-decisions'
import { deleteDenyPolicies, withChangedExceptions, writeDenyPolicies } from './write-deny-policies'
import { withdrawPattern, writePattern, writePatternWhileClosing } from './write-pattern'

/** `ids` are the other decisions, with the connections that get their own rules back. */
export type DecidedPatterns = {
  readonly workspace: Workspace
  readonly ids: Choices
  readonly allowed: readonly StatedPattern[]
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
  for (const stated of remove)
    workspace = (stated.places.length > 0 ? withdrawPattern : removePatternAccess)(current(), stated, assess)
  const added = [...deny, ...except, ...allow].filter(({ places }) => places.length === 0)
  const implied = impliedExceptions(current(), { allow, deny })
  const statements = [...added, ...implied].flatMap((stated) => statementsOfPattern(current(), stated))
  workspace = writeStatements(current(), workspace, statements)
  // The rules of an exception work only once the deny policies leave it out.
  for (const guarantee of enforce) workspace = writeDenyPolicies(current(), guarantee)
  for (const guarantee of withChangedExceptions(given, current())) workspace = writeDenyPolicies(current(), guarantee)
  const before = current()
  for (const stated of allow) {
    const old = current()
    const written = writePattern(old, stated, assess)
    if (written.problem !== undefined)
      throw refuseFlag(`--allow '${stated.text}'`, `no file was changed, because its rules would ${written.problem}`)
    workspace = written.workspace
    if (added.includes(stated)) workspace = editDecisions(workspace, questionLines(old, stated.pattern))
  }
  // In the files of an earlier release, a removed pattern can have had the only rule for a narrower one.
  const affected = [...new Set(remove.flatMap(({ pattern }) => namespacesOfPattern(given, pattern)))]
  workspace = writeStoredPatterns(
    current(),
    affected.filter((name) => isHeld(before, name)),
    assess,
  )
  const after = current()
  rejectBrokenGuarantees(before, after)
  // Releases up to 0.11.0 deleted the lines that a pattern covered, and noted their ids.
  const restored = remove.flatMap(({ replaces = [] }) => replaces).filter((id) => needsRuleAgain(after, id))
  const answered = waitsAnsweredBy(after, allow).filter((id) => ![ids.deny, choices.ask].flat().includes(id))
  return {
    workspace,
    allowed: allow,
    ids: {
      ...ids,
      allow: [...new Set([...(ids.allow ?? []), ...restored, ...answered])],
      answers: [...(choices.answers ?? []), ...answered],
    },
  }
}

/** A pattern that this command allows is an exception to each wider guarantee, and so is each stated one inside a new guarantee. */
function impliedExceptions(
  assessment: ClusterAssessment,
  { allow, deny }: Pick<ChosenPatterns, 'allow' | 'deny'>,
): readonly StatedPattern[] {
  const added = deny.filter(({ places }) => places.length === 0)
  const pairs = [
    ...allow.flatMap((stated) =>
      [...patternsWith(assessment, 'deny'), ...added].map((guarantee) => ({ stated, guarantee })),
    ),
    ...added.flatMap((guarantee) => patternsWith(assessment, 'allow').map((stated) => ({ stated, guarantee }))),
  ]
  return pairs
    .filter(({ stated, guarantee }) => isNarrower(assessment.inventory, stated.pattern, guarantee.pattern))
    .map(({ stated: { pattern, reason }, guarantee }) =>
      statePattern({ verb: 'except', pattern, guarantee: guarantee.pattern, reason }),
    )
    .filter(({ id }) => !assessment.decisions.patterns.some((stored) => stored.id === id))
}

/** Gives these namespaces the rules of the allowed patterns that they lack, as when their default deny is written. */
export function writeStoredPatterns(
  given: ClusterAssessment,
  namespaces: readonly string[],
  assess: Assessor,
): Workspace {
  let { workspace } = given
  for (const stated of namespaces.length === 0 ? [] : patternsWith(given, 'allow')) {
    const { pattern } = stated
    if (whyUnwritable(given, pattern) !== undefined || podEndsOf(pattern).some((end) => isMissing(given, end))) continue
    if (problemOfServer(given.inventory, pattern) !== undefined) continue
    workspace = writePatternWhileClosing(assess(workspace, given.judged), stated, namespaces, assess) ?? workspace
  }
  return workspace
}

/**
 * Returns a line for each namespace that the pattern names, so that a review of either directory alone finds it.
 * The root gets one too if it names none, or is a guarantee about several. An exception goes where its guarantee is.
 */
export function statementsOfPattern(
  assessment: Pick<ClusterAssessment, 'judged' | 'workspace'>,
  stated: StatedPattern,
): readonly PlacedStatement[] {
  const { workspace, judged } = assessment
  const pattern = stated.guarantee ?? stated.pattern
  const names = [...new Set(podEndsOf(pattern).map(({ namespace }) => namespace))]
  const held = names.filter((name) => !isGlob(name) && isHeld(assessment, name))
  const own = held.map((namespace) => ({ namespace, pattern: stated }))
  const spansNamespaces = names.length > 1 || names.some(isGlob)
  if (held.length > 0 && (stated.verb === 'allow' || !spansNamespaces)) return own
  const candidates = [...held, ...namespacesOfPattern(assessment, pattern), ...workspace.keys()]
  const namespace = candidates.find((name) => judged.has(name)) ?? candidates[0] ?? ''
  return [...own, { namespace, pattern: stated, isAtRoot: spansNamespaces }]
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
  setting: ChoiceSetting,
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
