/** Assumes the default deny of some namespaces, lists their items, and applies the user's decisions. */

import { memoize } from '#base/memoize'
import { badRequest } from '#diagnosis/context/query-error'
import type { Instant } from '#flows/instant'
import type { RecordOrigin } from '#flows/record-origin'
import type { Direction } from '#network/policy/rules/policy-rule'
import { directions } from '#policies/access/access'
import { type Assessor, type ClusterAssessment, withStandings } from '#policies/assessment/assess-cluster'
import { idOfBaseline, takenBaselines } from '#policies/assessment/baselines'
import type { TeamOptions } from '#policies/assessment/collect-evidence'
import { statesOfReview } from '#policies/assessment/judge-guarantees'
import { hasDefaultDeny, viewOf } from '#policies/assessment/namespace-view'
import { patternOfNeed } from '#policies/decisions/pattern-of-need'
import { choiceVerbs } from '#policies/items/choices'
import { withoutDnsDenial } from '#policies/items/codes/connection-denied'
import { missingDefaultDeny } from '#policies/items/codes/default-deny-missing'
import type { ListedItem } from '#policies/items/item'
import { type ClosedDirections, listItems, type Situation } from '#policies/items/list-items'
import { patternItems, patternsInScope } from '#policies/items/pattern-items'
import { isDeclared, type Need, ownersOf, subjectOf } from '#policies/needs/need'
import { testedId } from '#policies/plans/allow-tested'
import { applyDecisions, type Decided } from '#policies/plans/apply-decisions'
import { checkDenyPolicies } from '#policies/plans/check-deny-policies'
import { type Choices, chooseItems, reasonsOf } from '#policies/plans/choose-items'
import { decideAhead } from '#policies/plans/decide-ahead'
import { updateGroupLines } from '#policies/plans/decide-groups'
import { type DecidedPatterns, decidePatterns, writeStoredPatterns } from '#policies/plans/decide-patterns'
import { expandTested } from '#policies/plans/expand-tested'
import { findDecidedItem, findOpenItem, type Listing, needOfId, only } from '#policies/plans/find-item'
import { finishWrite } from '#policies/plans/finish-write'
import { rejectBrokenGuarantees } from '#policies/plans/keep-guarantees'
import { updateQuestions } from '#policies/plans/open-questions'
import { withTriedChoices } from '#policies/plans/try-choices'
import { askedItem, updateWaits } from '#policies/plans/update-waits'
import { type BaselineOffer, withdrawBaselines, writeOffers } from '#policies/plans/write-baselines'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { joinPaths } from '#policies/reconcile/edit-workspace'
import type { NeedVerdict, Obstacle } from '#policies/standing/judge-need'
import type { StatedGroup } from '#policies/store/decisions'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { Workspace } from '#policies/store/workspace'
import { assumeDefaultDeny, type Closing } from './assume-default-deny'
import { withDatedAcceptances } from './date-acceptances'
import { refutedItems, rejectNewCounterexamples, withCounterexamples } from './final-items'

export type ReviewOptions = TeamOptions & {
  readonly direction?: Direction | undefined
  /** Defaults to 14 days before `now`, or else before the last flow. Pass older flows too, because scheduled jobs need them. */
  readonly since?: Instant | undefined
  /** Set if the record should reach the present, as that of a broker does. */
  readonly now?: Instant | undefined
  /** The present time, against which the dates of trials are checked. */
  readonly clock?: Instant | undefined
  /** With `unused`, a rule that nothing needs blocks READY. With `new`, new traffic does. */
  readonly failOn?: readonly ('unused' | 'unapplied' | 'new')[] | undefined
  /** The flags that selected the cluster, each after a space. */
  readonly clusterFlags?: string | undefined
  readonly origin?: RecordOrigin | undefined
  /** The files that the user named as the cluster's objects. */
  readonly objectFiles?: readonly string[] | undefined
  /** Set if the user has named no record. Only what needs no traffic is then judged. */
  readonly isUnrecorded?: boolean | undefined
  /** Without a record, also lists the items of the applied policies that only a record can settle. Scripts read them in JSON. */
  readonly listsUnjudged?: boolean | undefined
}

export type Outcome = Omit<Listing, 'items'> &
  Pick<Decided, 'taken' | 'settled' | 'leftOut'> & {
    readonly items: readonly ListedItem<Situation>[]
    /** The directions whose default deny is still only assumed. */
    readonly assumed: ClosedDirections
    readonly edited: Edited
    /** Set if only what needs no traffic was judged. */
    readonly isUnrecorded?: true
    /** The ids of the items that `listsUnjudged` has added. They do not affect the status. */
    readonly unjudged?: ReadonlySet<string>
    /** Set if the decisions concerned only blocked connections. */
    readonly isRepair?: boolean
    /** The patterns of the undeclared connections between workloads that an id has allowed. */
    readonly repeatable?: readonly string[]
    /** The patterns that this command has allowed. */
    readonly allowedNow?: readonly StatedPattern[]
    /** The groups that it has stated. */
    readonly groupedNow?: readonly StatedGroup[]
    /** Set for `--allow tested`: the items that it took beyond those of `all`. */
    readonly tested?: readonly ListedItem[]
  }

type ClosingSetting = ReviewOptions &
  Choices &
  Pick<Listing, 'shown'> & {
    readonly assess: Assessor
    readonly namespace?: string | undefined
    /** Set once the command has stored a group, or the patterns of an offer. */
    readonly hasDecidedAhead?: true
  }

export function closeNamespaces(
  given: ClusterAssessment,
  judged: ReadonlySet<string>,
  options: ClosingSetting,
): Outcome {
  if (options.allow?.includes(testedId)) {
    const { items } = decide(given, judged, { assess: options.assess, direction: options.direction })
    const { choices, tested } = expandTested(items, options)
    return { ...closeNamespaces(given, judged, { ...options, ...choices }), tested }
  }
  // The steps below take ids out of the choices, which must not move a reason to `usual`.
  const setting = { ...options, reason: undefined, reasons: reasonsOf(options) }
  const stated = decidePatterns(given, judged, setting)
  const outcome =
    stated === undefined
      ? decideIds(given, judged, setting)
      : decideIds(setting.assess(stated.workspace, judged), judged, {
          ...setting,
          ...stated.ids,
          shown: shownBefore(given, judged, setting, stated),
        })
  const { assessment, items, edited, repeatable = [] } = outcome
  const ofPatterns = patternsInScope(assessment, setting.namespace).flatMap((one) =>
    patternItems(assessment, one, statesOfReview(assessment)),
  )
  const paths = joinPaths(stated?.paths ?? new Map(), edited.paths)
  if (paths.size > 0) checkDenyPolicies(given, assessment, setting.namespace)
  if (paths.size > 0) rejectNewCounterexamples(given, assessment)
  return {
    ...outcome,
    items: [
      ...items,
      ...withCounterexamples(assessment, withTriedChoices(assessment, ofPatterns, setting.assess), {
        namespace: setting.namespace,
      }),
    ],
    allowedNow: stated?.allowed ?? [],
    groupedNow: assessment.decisions.groups.filter(({ id }) => !given.decisions.groups.some((old) => old.id === id)),
    edited: withDatedAcceptances(given, finishWrite(given, assessment, { ...edited, paths })),
    // A withdrawn pattern gives connections their rules back, which is no news for another cluster.
    repeatable: stated?.ids.allow?.some((id) => !setting.allow?.includes(id)) ? [] : repeatable,
  }
}

/** Returns the review without the patterns of this command, if one of them can change or end an allowed item. */
function shownBefore(
  given: ClusterAssessment,
  judged: ReadonlySet<string>,
  setting: ClosingSetting,
  { allowed, ids }: DecidedPatterns,
): Listing['shown'] {
  const ofGroups = (ids.allow ?? []).filter((id) => id !== 'usual' && id !== 'all' && needOfId(given, id) === undefined)
  const removesPattern = ids.remove?.length !== setting.remove?.length
  if ((allowed.length === 0 && !removesPattern) || ofGroups.length === 0) return undefined
  const listing = decide(given, judged, { assess: setting.assess, direction: setting.direction })
  return { listing, ids: new Set([...ofGroups, ...(setting.ask ?? [])]) }
}

function decideIds(given: ClusterAssessment, judged: ReadonlySet<string>, setting: ClosingSetting): Outcome {
  const { deny = [], remove = [] } = setting
  const withdrawn = takenBaselines(given).filter((one) => [...deny, ...remove].includes(idOfBaseline(one)))
  if (withdrawn.length === 0) return decide(given, judged, setting)
  if (given.namespaces.size === 1)
    throw badRequest('a baseline has rules in every namespace, so undo it with -A instead of -n')
  const { workspace, paths } = withdrawBaselines(given, withdrawn, setting.assess)
  const others = remove.filter((id) => !withdrawn.map(idOfBaseline).includes(id))
  const outcome = decide(setting.assess(workspace, judged), judged, { ...setting, remove: others })
  return { ...outcome, edited: { ...outcome.edited, paths: joinPaths(paths, outcome.edited.paths) } }
}

function decide(given: ClusterAssessment, judged: ReadonlySet<string>, setting: ClosingSetting): Outcome {
  const { assess, direction } = setting
  const withOffers = (earlier: Closing, offers: readonly BaselineOffer[], namespaces: readonly string[]): Closing => {
    if (offers.length === 0 || namespaces.length === 0) return earlier
    const { workspace, paths } = writeOffers(assess(earlier.workspace, judged), offers, namespaces, setting)
    return { ...earlier, workspace, paths: joinPaths(earlier.paths, paths) }
  }
  const denying = assumeDefaultDeny(given, [...judged], direction)
  let closing = withOffers(denying, takenBaselines(given), [...denying.assumed.keys()])
  if (given.decisions.patterns.length > 0) {
    const stated = writeStoredPatterns(assess(closing.workspace, judged), [...denying.assumed.keys()], assess)
    closing = { ...closing, workspace: stated.workspace, paths: joinPaths(closing.paths, stated.paths) }
  }
  const tried = (outcome: Outcome): Outcome => ({
    ...outcome,
    items: withTriedChoices(outcome.assessment, outcome.items, assess),
  })
  let before = tried(undecided(assess(closing.workspace, judged), closing, given.workspace))
  if (!choiceVerbs.some((verb) => setting[verb]?.length)) return before
  const seen = setting.shown ?? { listing: before, ids: new Set(choiceVerbs.flatMap((verb) => setting[verb] ?? [])) }
  before = { ...before, shown: setting.shown }
  for (const id of setting.ask ?? []) askedItem(before, id)
  const ahead = decideAhead(given, before, { ...setting, shown: seen })
  if (ahead !== undefined) {
    const outcome = decide(assess(ahead.workspace, judged), judged, {
      ...setting,
      ...ahead.rest,
      hasDecidedAhead: true,
    })
    return { ...outcome, edited: { ...outcome.edited, paths: joinPaths(ahead.paths, outcome.edited.paths) } }
  }
  if (isRepair(before, setting)) return repair(given, closing, judged, { ...setting, shown: seen })
  const shown = before
  // A baseline comes first, so that `usual` does not take the calls that it admits.
  const offered = chooseItems(before, setting).allow.filter(({ offer }) => offer !== undefined)
  if (offered.length > 0) {
    closing = withOffers(
      closing,
      offered.flatMap(({ offer }) => offer ?? []),
      [...judged],
    )
    before = { ...tried(undecided(assess(closing.workspace, judged), closing, given.workspace)), shown: seen }
  }
  const allow = setting.allow?.filter((id) => !offered.some((item) => item.id === id))
  const notes =
    direction === undefined
      ? []
      : [...judged].map((namespace) => ({ namespace, line: `direction ${namespace} ${direction}` }))
  const { taken, settled, leftOut, ...decided } = applyDecisions(before, { ...setting, allow }, assess, notes)
  const { workspace, paths } = updateOpenLines(shown, assess(decided.workspace, judged), setting, taken)
  // The default deny of a template is written by hand.
  const isWritten = (namespace: string): boolean => viewOf(given, namespace).parsed.templated.length === 0
  const assumed = new Map([...closing.assumed].filter(([namespace]) => !isWritten(namespace)))
  const written = new Map([...closing.paths].filter(([namespace]) => isWritten(namespace)))
  const after = undecided(assess(workspace, judged), { ...closing, assumed }, workspace)
  rejectBrokenGuarantees(shown.assessment, after.assessment)
  return {
    ...tried(after),
    taken,
    settled,
    leftOut,
    repeatable: repeatableOf(shown, setting),
    edited: { workspace, paths: joinPaths(written, decided.paths, paths) },
  }
}

/** Updates the lines of the connections that work without a decision: those that wait, those behind a wider rule, and those of groups. */
function updateOpenLines(
  before: Listing,
  after: ClusterAssessment,
  setting: ClosingSetting,
  taken: readonly ListedItem[],
): Edited {
  const waits = updateWaits(before, after, setting, setting.assess)
  const between =
    waits.paths.size === 0 ? { ...after, workspace: waits.workspace } : setting.assess(waits.workspace, after.judged)
  const questions = updateQuestions(before, between, setting, taken)
  const { workspace, paths } = updateGroupLines(before, { ...between, workspace: questions.workspace }, setting, taken)
  return { workspace, paths: joinPaths(waits.paths, questions.paths, paths) }
}

/**
 * Returns the patterns that repeat the allowed connections in another cluster.
 * A setting declares its connection in every cluster, so only the others need a pattern there.
 */
function repeatableOf(review: Listing, { allow = [], ask = [], hasDecidedAhead }: ClosingSetting): readonly string[] {
  if (hasDecidedAhead) return []
  const patterns = allow
    .filter((id) => !ask.includes(id))
    .flatMap((id) => (id === 'all' || id === 'usual' ? [] : (findOpenItem(review, id) ?? [])))
    .filter(({ kind, widening }) => kind === 'denied' && widening === undefined)
    .flatMap(({ connections }) => connections)
    .filter((need) => ownersOf(need).length === 2 && !isDeclared(need) && !need.bundle?.isStandard)
    .flatMap((need) => patternOfNeed(review.assessment.inventory, need) ?? [])
  return [...new Set(patterns)]
}

function isRepair(review: Listing, choices: Choices): boolean {
  const isBroken = (item: ListedItem | undefined): boolean =>
    item?.section === 'blocked' || item?.facts.some(({ kind }) => kind === 'fails-on-reconnect') === true
  return choiceVerbs
    .flatMap((verb) => choices[verb] ?? [])
    .every((id) => id !== 'all' && id !== 'usual' && isBroken(findDecidedItem(review, id)))
}

/**
 * Applies the decisions without writing a default deny. Nobody wants to finish a rollout during an incident.
 * The items are grouped differently without it, so `shown` must have the review whose ids the user gave.
 */
function repair(
  given: Pick<ClusterAssessment, 'workspace'>,
  closing: Closing,
  started: ReadonlySet<string>,
  setting: ClosingSetting,
): Outcome {
  const judged = new Set([...started].filter((namespace) => !closing.assumed.has(namespace)))
  const before = {
    ...undecided(setting.assess(given.workspace, judged), closing, given.workspace),
    shown: setting.shown,
  }
  const decided = applyDecisions(before, setting, setting.assess, [])
  const { workspace, paths } = updateOpenLines(before, setting.assess(decided.workspace, judged), setting, [])
  const after = undecided(setting.assess(workspace, judged), closing, workspace)
  rejectBrokenGuarantees(before.assessment, after.assessment)
  return {
    ...after,
    items: withTriedChoices(after.assessment, after.items, setting.assess).map((item) =>
      closing.assumed.has(item.namespace) ? withoutDnsDenial(item) : item,
    ),
    repeatable: repeatableOf(before, setting),
    edited: { workspace, paths: joinPaths(decided.paths, paths) },
    isRepair: true,
  }
}

/** Judges the applied policies as they are. Each of `required` must have a default deny. */
export function judgeApplied(
  given: ClusterAssessment,
  required: readonly string[],
  { assess }: ClosingSetting,
): Outcome {
  const closedIn = (name: string): readonly Direction[] =>
    directions.filter((one) => hasDefaultDeny(viewOf(given, name), one))
  const closed = new Map([...given.namespaces].map((name) => [name, closedIn(name)]))
  const judged = new Set([...closed].flatMap(([name, own]) => (own.length > 0 ? name : [])))
  const assumed = new Map(required.flatMap((name) => (judged.has(name) ? [] : [[name, directions] as const])))
  return undecided(assess(given.workspace, judged), { closed, assumed }, given.workspace)
}

/** What the review of each namespace would list if it alone were started next. */
export function previewNamespaces(
  main: ClusterAssessment,
  names: readonly string[],
  setting: ClosingSetting,
): ReadonlyMap<string, Outcome> {
  const closing = assumeDefaultDeny(main, names, setting.direction)
  const all = setting.assess(closing.workspace, new Set([...main.judged, ...names]))
  const preview = (namespace: string): Outcome => {
    const verdictOf = memoize((need: Need): NeedVerdict => {
      const isOwn = ({ direction }: Obstacle): boolean => subjectOf(need, direction).owner?.namespace === namespace
      const verdict = all.verdictOf(need)
      if (verdict.obstacles.every(isOwn)) return verdict
      const own = verdict.obstacles.filter(isOwn)
      const present = main.verdictOf(need)
      return own.length === 0
        ? present
        : { ...verdict, obstacles: [...own, ...present.obstacles.filter((one) => !isOwn(one))] }
    })
    return proposed(
      withStandings({ ...all, verdictOf, judged: new Set([namespace]) }),
      { ...closing, closed: only(closing.closed, namespace) },
      main.workspace,
    )
  }
  const previews = names.map((name) => [name, preview(name)] as const)
  const listed = previews.flatMap(([, { items }]) => items)
  const tried = new Map(withTriedChoices(all, listed, setting.assess).map((item, at) => [listed[at], item]))
  return new Map(
    previews.map(([name, one]) => [name, { ...one, items: one.items.map((item) => tried.get(item) ?? item) }]),
  )
}

/** The outcome without any decision, with the items of the final check. */
function undecided(
  assessment: ClusterAssessment,
  closing: Pick<Closing, 'closed' | 'assumed'>,
  workspace: Workspace,
): Outcome {
  const outcome = proposed(assessment, closing, workspace)
  return { ...outcome, items: [...outcome.items, ...refutedItems(assessment)] }
}

/** The outcome before the final check. `workspace` has the files without what is only assumed. */
function proposed(
  assessment: ClusterAssessment,
  { closed, assumed }: Pick<Closing, 'closed' | 'assumed'>,
  workspace: Workspace,
): Outcome {
  const missing = [...assumed]
    .filter(([namespace]) => closed.has(namespace))
    .map(([namespace, own]) => ({ ...missingDefaultDeny(namespace, own, assessment.judged.has(namespace)), namespace }))
  const items = [...listItems(assessment, closed), ...missing]
  return {
    assessment,
    closed,
    assumed,
    items,
    taken: [],
    settled: [],
    leftOut: [],
    edited: { workspace, paths: new Map() },
  }
}
