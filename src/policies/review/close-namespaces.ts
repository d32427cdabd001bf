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
import { needOfId } from '#policies/decisions/ids'
import { choiceVerbs } from '#policies/items/choices'
import { withoutDnsDenial } from '#policies/items/codes/connection-denied'
import { missingDefaultDeny } from '#policies/items/codes/default-deny-missing'
import type { ListedItem } from '#policies/items/item'
import { type ClosedDirections, listItems, type Situation } from '#policies/items/list-items'
import { patternItems, patternsInScope } from '#policies/items/pattern-items'
import { type Need, subjectOf } from '#policies/needs/need'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { editedSince, namespacesEditedSince } from '#policies/reconcile/edited-since'
import { testedId } from '#policies/review/decide/allow-tested'
import { applyDecisions, type Decided } from '#policies/review/decide/apply-decisions'
import { type Choices, chooseItems, reasonsOf } from '#policies/review/decide/choose-items'
import { takeGroups } from '#policies/review/decide/decide-groups'
import { expandTested } from '#policies/review/decide/expand-tested'
import { findDecidedItem, type Listing, only } from '#policies/review/decide/find-item'
import { finishWrite } from '#policies/review/decide/finish-write'
import { limitToDirection } from '#policies/review/decide/limit-to-direction'
import { askedItem } from '#policies/review/decide/update-waits'
import { withdrawBaselines } from '#policies/review/decide/write-baselines'
import { refusalOfHandEdits } from '#policies/review/decide/write-choice'
import { checkDenyPolicies } from '#policies/review/enforce/check-deny-policies'
import type { NeedVerdict, Obstacle } from '#policies/standing/judge-need'
import type { StatedGroup } from '#policies/store/decisions'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { Workspace } from '#policies/store/workspace'
import type { Upgrade } from '#policies/upgrade/upgrade-files'
import { assumeDefaultDeny, type Closing } from './assume-default-deny'
import { withDatedAcceptances } from './date-acceptances'
import { type DecidedPatterns, decidePatterns, takePatternOffers } from './decide-patterns'
import { refutedItems, rejectNewCounterexamples, withCounterexamples } from './final-items'
import { writeStatedLines } from './pattern-lines'
import { repeatableOf } from './repeatable-patterns'
import { withTriedChoices } from './try-choices'
import { withClusterDns } from './unchecked-dns-note'
import { updateOpenLines } from './update-open-lines'
import { withOffers, withStoredBaselines } from './with-offers'

export type ReviewOptions = TeamOptions & {
  readonly direction?: Direction | undefined
  /** Defaults to 14 days before `now`, or else before the last flow. Pass older flows too, because scheduled jobs need them. */
  readonly since?: Instant | undefined
  /** Set if the record should reach the present, as that of a broker does. */
  readonly now?: Instant | undefined
  /** The present time, against which the dates of trials are checked. */
  readonly clock?: Instant | undefined
  /** With `unused`, a rule that nothing needs blocks READY. New traffic always does. */
  readonly failOn?: readonly ('unused' | 'unapplied')[] | undefined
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
    /** Set if some of the files have an earlier format. */
    readonly upgrade?: Upgrade
    /** The ids of the items that `listsUnjudged` has added. They do not affect the status. */
    readonly unjudged?: ReadonlySet<string>
    /** Set if the decisions concerned only blocked connections. */
    readonly isRepair?: boolean
    /** The patterns of the undeclared connections between workloads that an id has allowed. */
    readonly repeatable?: readonly string[]
    /** The patterns that this command has allowed. */
    readonly allowedNow?: readonly StatedPattern[]
    /** The `deny` lines that those have replaced. */
    readonly liftedNow?: readonly string[]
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
  }

/** Runs the stages of a write. Patterns, groups and baselines come first, because they change which items the other choices see. */
export function closeNamespaces(
  given: ClusterAssessment,
  judged: ReadonlySet<string>,
  options: ClosingSetting,
): Outcome {
  const { assess, direction } = options
  const { choices, tested } = options.allow?.includes(testedId)
    ? expandTested(listUndecided(given, judged, { assess, direction }).before.items, options)
    : { choices: {}, tested: undefined }
  // The stages take ids out of the choices, which must not move a reason to `usual`.
  const setting = { ...options, ...choices, reason: undefined, reasons: reasonsOf({ ...options, ...choices }) }
  const stated = decidePatterns(given, judged, setting)
  const withPatterns: WriteStage =
    stated === undefined
      ? { given, setting }
      : {
          given: assess(stated.workspace, judged),
          setting: { ...setting, ...stated.ids, shown: shownBefore(given, judged, setting, stated) },
        }
  const outcome = decideListed(takeSteps(withoutBaselines(withPatterns, judged), judged), judged)
  const { assessment, items, edited, repeatable = [] } = outcome
  const ofPatterns = patternsInScope(assessment, setting.namespace).flatMap((one) =>
    patternItems(assessment, one, statesOfReview(assessment)),
  )
  const { paths } = editedSince(given.workspace, edited.workspace)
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
    liftedNow: stated?.lifted ?? [],
    groupedNow: assessment.decisions.groups.filter(({ id }) => !given.decisions.groups.some((old) => old.id === id)),
    edited: withDatedAcceptances(given, finishWrite(given, assessment, edited.workspace)),
    ...(tested && { tested }),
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
  const { before: listing } = listUndecided(given, judged, setting)
  return { listing, ids: new Set([...ofGroups, ...(setting.ask ?? [])]) }
}

/** The files that a stage starts from, and the choices that remain for it. */
type WriteStage = { readonly given: ClusterAssessment; readonly setting: ClosingSetting }

/** `before` is the review of the files with the default denies of `closing`. */
type Undecided = { readonly closing: Closing; readonly before: Outcome }

/** `shown` has the review whose ids the user gave, and is unset if there is nothing to decide. */
type Listed = WriteStage & Undecided & { readonly shown: Listing['shown']; readonly isFirst: boolean }

function withoutBaselines({ given, setting }: WriteStage, judged: ReadonlySet<string>): WriteStage {
  const { deny = [], remove = [] } = setting
  const withdrawn = takenBaselines(given).filter((one) => [...deny, ...remove].includes(idOfBaseline(one)))
  if (withdrawn.length === 0) return { given, setting }
  if (given.namespaces.size === 1)
    throw badRequest('a baseline has rules in every namespace, so undo it with -A instead of -n')
  const workspace = withdrawBaselines(given, withdrawn, setting.assess)
  const others = remove.filter((id) => !withdrawn.map(idOfBaseline).includes(id))
  return { given: setting.assess(workspace, judged), setting: { ...setting, remove: others } }
}

/** Assumes the default denies, gives them the stored baselines and patterns, and lists the items. */
function listUndecided(given: ClusterAssessment, judged: ReadonlySet<string>, setting: ClosingSetting): Undecided {
  const { assess, direction } = setting
  const denying = assumeDefaultDeny(given, [...judged], direction, assess)
  const closed = [...denying.assumed.keys()].filter((name) => !denying.refused.has(name))
  const offered = withStoredBaselines(denying, { offers: takenBaselines(given), namespaces: closed }, judged, setting)
  const closing =
    given.decisions.patterns.length === 0
      ? offered
      : { ...offered, workspace: writeStatedLines(assess(offered.workspace, judged), closed, assess) }
  return { closing, before: tried(undecided(assess(closing.workspace, judged), closing, given.workspace), assess) }
}

function tried(outcome: Outcome, assess: Assessor): Outcome {
  return { ...outcome, items: withTriedChoices(outcome.assessment, outcome.items, assess) }
}

/** Takes the choices that change the items of the others, one kind at a time, and lists the items again after each. */
function takeSteps(first: WriteStage, judged: ReadonlySet<string>): Listed {
  for (let stage = first; ;) {
    const { given, setting } = stage
    const { closing, before: listed } = listUndecided(given, judged, setting)
    const ids = new Set(choiceVerbs.flatMap((verb) => setting[verb] ?? []))
    const common = { ...stage, closing, isFirst: stage === first }
    if (ids.size === 0) return { ...common, before: listed, shown: undefined }
    const shown = setting.shown ?? { listing: listed, ids }
    const before = { ...listed, shown: setting.shown }
    for (const id of setting.ask ?? []) askedItem(before, id)
    const taken = takeGroups(given, before, { ...setting, shown }) ?? takePatternOffers(given, before, setting)
    if (taken === undefined) return { ...common, before, shown }
    stage = { given: setting.assess(taken.workspace, judged), setting: { ...setting, shown, ...taken.rest } }
  }
}

/** Applies the choices about the listed items. */
function decideListed(listed: Listed, judged: ReadonlySet<string>): Outcome {
  const { given, setting, shown: seen, isFirst } = listed
  const { assess, direction } = setting
  let { closing, before } = listed
  if (seen === undefined) return before
  // A group or a pattern has changed the items, so their ids say nothing about another cluster.
  const repeatableIn = (review: Listing): readonly string[] => (isFirst ? repeatableOf(review, setting) : [])
  if (isRepair(before, setting)) return repair(given, closing, judged, { ...setting, shown: seen, repeatableIn })
  const shown = before
  // A baseline comes first, so that `usual` does not take the calls that it admits.
  const offered = chooseItems(before, setting).allow.filter(({ offer }) => offer !== undefined)
  if (offered.length > 0) {
    const offers = offered.flatMap(({ offer }) => offer ?? [])
    closing = withOffers(closing, { offers, namespaces: [...judged] }, judged, setting)
    before = { ...tried(undecided(assess(closing.workspace, judged), closing, given.workspace), assess), shown: seen }
  }
  const allow = setting.allow?.filter((id) => !offered.some((item) => item.id === id))
  const { taken, settled, leftOut, workspace: decided } = applyDecisions(before, { ...setting, allow }, assess)
  const resolving = withClusterDns(assess(decided, judged), namespacesEditedSince(given.workspace, decided), assess)
  const updated = updateOpenLines(shown, assess(resolving, judged), setting, taken)
  const workspace = direction === undefined ? updated : limitToDirection(updated, judged, direction)
  // The default deny of a template is written by hand.
  const isWritten = (namespace: string): boolean => viewOf(given, namespace).parsed.templated.length === 0
  const assumed = new Map([...closing.assumed].filter(([namespace]) => !isWritten(namespace)))
  const after = undecided(assess(workspace, judged), { ...closing, assumed }, workspace)
  const [refusal] = [...closing.refused].flatMap((name) => refusalOfHandEdits(viewOf(after.assessment, name)) ?? [])
  if (refusal !== undefined) throw refusal
  return {
    ...tried(after, assess),
    taken,
    settled,
    leftOut,
    repeatable: repeatableIn(shown),
    edited: editedSince(given.workspace, workspace),
  }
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
  setting: ClosingSetting & { readonly repeatableIn: (review: Listing) => readonly string[] },
): Outcome {
  const judged = new Set([...started].filter((namespace) => !closing.assumed.has(namespace)))
  const before = {
    ...undecided(setting.assess(given.workspace, judged), closing, given.workspace),
    shown: setting.shown,
  }
  const decided = applyDecisions(before, setting, setting.assess)
  const workspace = updateOpenLines(before, setting.assess(decided.workspace, judged), setting, [])
  const after = undecided(setting.assess(workspace, judged), closing, workspace)
  return {
    ...after,
    items: withTriedChoices(after.assessment, after.items, setting.assess).map((item) =>
      closing.assumed.has(item.namespace) ? withoutDnsDenial(item) : item,
    ),
    repeatable: setting.repeatableIn(before),
    edited: editedSince(given.workspace, workspace),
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
  const closing = assumeDefaultDeny(main, names, setting.direction, setting.assess)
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
