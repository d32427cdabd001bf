/** The `policy review` query: compares policy files with the cluster's needs, and applies the user's decisions to them. */

import { didYouMean } from '#base/closest-name'
import { matchesGlob } from '#base/glob'
import type { Context } from '#diagnosis/context/context'
import { QueryError } from '#diagnosis/context/query-error'
import { type Directory, joinDirectories } from '#flows/directory'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { directions } from '#policies/access/access'
import { type Assessor, type ClusterAssessment, createAssessor } from '#policies/assessment/assess-cluster'
import { collectEvidence, type Evidence } from '#policies/assessment/collect-evidence'
import { closedToday, isClosedOnlyByDefault } from '#policies/assessment/denied-today'
import { statesOfReview } from '#policies/assessment/judge-guarantees'
import {
  type Assessed,
  hasDefaultDeny,
  hasOwnPolicies,
  type NamespacePolicies,
  viewOf,
} from '#policies/assessment/namespace-view'
import { joinDeployed } from '#policies/files/deployed-objects'
import { onlyAddsAccess } from '#policies/files/deployed-state'
import { namespaceOf } from '#policies/files/policy-manifest'
import { patternItems, patternsInScope } from '#policies/items/pattern-items'
import { isNamespaceDeleted } from '#policies/needs/lifetime'
import { homeOf, namespacesOf } from '#policies/needs/need'
import { podEndsOf } from '#policies/patterns/pattern'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { editedSince } from '#policies/reconcile/edited-since'
import type { FlowQuery } from '#policies/record/flow-query'
import type { Choices } from '#policies/review/decide/choose-items'
import { namespacesInChoices } from '#policies/review/decide/choose-patterns'
import { withRemovedAsLines } from '#policies/review/decide/deny-removed'
import { rememberRemovals } from '#policies/review/decide/remember-removals'
import { withAskedAllowed } from '#policies/review/decide/update-waits'
import { blockedOf } from '#policies/standing/blocked'
import { copiedInput } from '#policies/store/copied-decisions'
import { type NamespaceInput, parseInput, rememberedDirections, type Workspace } from '#policies/store/workspace'
import { upgradeFiles, withGivenFormats, withGivenPlaces, withMovedDecisions } from '#policies/upgrade/upgrade-files'
import { closeNamespaces, judgeApplied, type Outcome, previewNamespaces, type ReviewOptions } from './close-namespaces'
import { judgeUnrecorded, withUnjudgedItems } from './judge-unrecorded'
import { keepClusterClosed, withoutOpenNamespaces } from './keep-cluster-closed'
import { keepCopiesCurrent, withoutCopyChoice } from './keep-copies-current'
import { consultOtherCluster } from './like/consult-other-cluster'
import type { OtherFiles } from './like/other-cluster'
import { markUnfinished } from './mark-unfinished'
import { namespacesToStart } from './namespaces-to-start'
import { ownPartOf } from './own-part'
import { withSetLines } from './pattern-lines'
import { expandAnswers, hasTableIds } from './questions/expand-answers'
import { listQuestions } from './questions/list-questions'
import { chooseUnused, removesUnused, type UnusedRemoval, withUnusedIds } from './remove-unused'
import { replacingChartPolicies } from './replace-chart-policies'
import { type NamespaceReport, type ReportSetting, reportNamespace } from './report-namespace'
import { rejectUnknownTeam } from './team-sheet'
import { rejectBrokenInput, withCheck } from './with-check'
import { withOtherNamespaces } from './with-other-namespaces'

export type ClusterRequest = ReviewOptions & {
  /** Reviews only this namespace, and starts it. */
  readonly namespace?: string | undefined
  /** Without a namespace: closes these too. `all` leaves out those of the platform and of Portolan. */
  readonly start?: readonly string[] | undefined
  /** Set if the caller shows no items of the namespaces that stay open. Listing them takes a second evaluation of the cluster. */
  readonly skipsPreviews?: boolean | undefined
  /** Set without a record, if the objects are the manifests of one directory of a larger repository. */
  readonly isPartOfRepository?: boolean | undefined
  /** The files of another cluster, whose answers become proposals. */
  readonly like?: OtherFiles | undefined
  /** With `appliedInput`, the review judges the applied policies. */
  readonly inputOf: (namespace: string) => NamespaceInput
}

/** `workspace` has the files after the decisions, and `paths` those that changed. */
export type ClusterReview = Edited & {
  /** The files before the decisions. */
  readonly given: Workspace
  /** Set if the reports are those of one directory, and the assessment is that of its whole repository. */
  readonly isPartOfRepository?: boolean | undefined
  readonly reports: readonly NamespaceReport[]
  readonly outcome: Outcome
  readonly isCluster: boolean
  /** Set after `--remove unused`. */
  readonly unusedRemoval?: UnusedRemoval
  /** The record, its problems and the cluster, with which other files can be reviewed. */
  readonly input: { readonly evidence: Evidence } & Pick<ReportSetting, 'findings' | 'applied'>
}

/**
 * Reviews the files again, with other decisions, and without reading the flows again. `earlier` has the files after earlier
 * decisions. It throws a `QueryError` for a broken file or a decision that it refuses.
 */
export type Reviewer = (
  choices: Choices & Pick<ClusterRequest, 'start' | 'direction'>,
  earlier?: Workspace,
) => ClusterReview

export function queryReviewer(context: Context, request: ClusterRequest, directory: Directory): FlowQuery<Reviewer> {
  const { namespace, inputOf } = request
  const known = joinDirectories(directoryOfCluster(context.cluster), directory)
  const names =
    namespace === undefined ? [...known.workloads, ...known.pods].flatMap((one) => one.namespace || []) : [namespace]
  const deployed = joinDeployed(new Map([...new Set(names)].map((name) => [name, inputOf(name).rendering?.deployed])))
  const collection = collectEvidence(context, { ...request, deployed }, known)
  return {
    add: collection.add,
    finish(findings) {
      const evidence = collection.finish(findings)
      // Without a record, no rule can be written in the place of a chart's.
      const assess = request.isUnrecorded ? createAssessor(evidence) : replacingChartPolicies(createAssessor(evidence))
      rejectUnknownTeam(evidence, () => new Map([...new Set(names)].map((name) => [name, inputOf(name)])))
      const other = request.like && consultOtherCluster(evidence, deployed, request.like)
      return (choices, earlier) => {
        const filesOf = (name: string): NamespaceInput => {
          const input = earlier?.get(name) ?? inputOf(name)
          return input.isApplied ? copiedInput(context.cluster, name) : input
        }
        const given = { ...request, ...choices, inputOf: filesOf, assess, findings, applied: context }
        const decide = (setting: ClusterSetting): ClusterReview =>
          markUnfinished(
            namespace === undefined ? reviewAll(evidence, setting) : reviewOne(evidence, setting, namespace),
          )
        const review = (setting: ClusterSetting): ClusterReview => {
          if (other === undefined) return decide(setting)
          const decided = decide(other.resolveOffers(setting))
          return { ...decided, reports: other.addAnswers(decided.outcome, decided.reports) }
        }
        if (!hasTableIds(given) && !removesUnused(given)) return review(withAskedAllowed(given))
        const shown = review({ ...given, ...noChoices })
        const answers = expandAnswers(given, listQuestions(shown.outcome, shownReportsOf(shown)))
        if (!removesUnused(answers)) return review(withAskedAllowed(answers))
        const unusedRemoval = chooseUnused(shown, answers)
        return { ...review(withAskedAllowed(withUnusedIds(answers, unusedRemoval))), unusedRemoval }
      }
    },
  }
}

/** The reports whose items the review lists. Those of a namespace that stays open are only a preview. */
export function shownReportsOf({
  reports,
  isCluster,
}: Pick<ClusterReview, 'reports' | 'isCluster'>): readonly NamespaceReport[] {
  return reports.filter(({ affectsStatus, written }) => !isCluster || affectsStatus || written.length > 0)
}

const noChoices = { allow: [], deny: [], remove: [], ask: [], enforce: [], except: undefined }

type ClusterSetting = ClusterRequest &
  Choices &
  Pick<ReportSetting, 'findings' | 'applied'> & { readonly assess: Assessor }

function reviewOne(evidence: Evidence, setting: ClusterSetting, namespace: string): ClusterReview {
  const input = { ...setting.inputOf(namespace), hasOthers: true }
  const judged = new Set([namespace])
  const alone = viewOf(setting.assess(new Map([[namespace, input]]), judged), namespace)
  if (!evidence.namespaces.has(namespace)) {
    const hint = didYouMean(
      namespace,
      [...evidence.inventory.byKey.values()].map((owner) => owner.namespace),
    )
    throw new QueryError(
      'usage.not-found',
      `neither the flows nor the objects have a workload in namespace ${namespace}${hint ?? ''}`,
    )
  }
  const workspace = new Map([[namespace, input], ...neighborsOf(alone, setting)])
  const given = setting.assess(workspace, judged)
  if (setting.isUnrecorded) return reviewUnrecorded(evidence, given, setting)
  const outcome = input.isApplied
    ? withGuarantees(judgeApplied(given, [namespace], setting), namespace)
    : withOtherNamespaces(decideFiles(given, judged, setting), namespace, setting)
  return {
    ...outcome.edited,
    given: given.workspace,
    outcome,
    isCluster: false,
    input: { evidence, findings: setting.findings, applied: setting.applied },
    reports: [
      reportNamespace(outcome, namespace, { ...setting, files: outcome.edited.workspace, isStarted: isStarted(alone) }),
    ],
  }
}

/** Runs the stages from the given files to the checked ones. The decisions and the check see only the present format. */
function decideFiles(given: ClusterAssessment, started: ReadonlySet<string>, chosen: ClusterSetting): Outcome {
  const upgraded = upgradeFiles(given, chosen.assess)
  const setting = withRemovedAsLines(upgraded, chosen)
  try {
    rejectBrokenInput(upgraded.workspace, setting)
    const typed = withSetLines(upgraded, setting)
    const decided = withRemovals(typed, started, setting, decideChoices(typed, started, setting))
    const edited = typed === upgraded ? decided.edited : editedSince(upgraded.workspace, decided.edited.workspace)
    const checked = withCheck(upgraded.workspace, setting, { ...decided, edited })
    return withGivenFormats(given, upgraded, checked)
  } catch (error) {
    throw withGivenPlaces(given, upgraded, error)
  }
}

/** Takes the choices about the items of the namespaces, then those about the whole cluster, and then updates the copies. */
function decideChoices(given: ClusterAssessment, started: ReadonlySet<string>, setting: ClusterSetting): Outcome {
  const closesCluster = setting.namespace === undefined && !setting.isUnrecorded
  const ofCluster = { ...setting, ...withoutCopyChoice(setting) }
  const ofItems = { ...ofCluster, ...(closesCluster && withoutOpenNamespaces(given, started, ofCluster)) }
  const decided = setting.isUnrecorded ? judgeUnrecorded(given, ofItems) : closeNamespaces(given, started, ofItems)
  const moved = { ...decided, edited: withMovedDecisions(given.workspace, decided.assessment, decided.edited) }
  const closed = closesCluster ? keepClusterClosed(given, started, ofCluster, moved) : moved
  return keepCopiesCurrent(given, setting, closed)
}

/** The connections of `--remove` are items again, which only their own ids may take. */
function withRemovals(
  given: ClusterAssessment,
  started: ReadonlySet<string>,
  setting: ClusterSetting,
  outcome: Outcome,
): Outcome {
  const workspace = rememberRemovals(given, outcome.assessment, outcome.edited.workspace, setting)
  if (workspace === outcome.edited.workspace) return outcome
  const remembered = setting.assess(workspace, given.judged)
  const { assessment, items } = decideChoices(remembered, started, { ...setting, ...noChoices })
  return { ...outcome, assessment, items, edited: editedSince(given.workspace, workspace) }
}

/** The other ends of the namespace's needs and patterns, if its files have their policies too. */
function neighborsOf(view: Assessed, setting: ClusterSetting): readonly [string, NamespaceInput][] {
  const [{ needs, parsed, namespace }, { inputOf }] = [view, setting]
  const written = new Set([...parsed.manifests.values()].flatMap((manifest) => namespaceOf(manifest) ?? []))
  // The decisions of any closed namespace have the baselines that a new one gets.
  const anyOther = written.has(namespace) ? [] : [...written].slice(0, 1)
  const globs = [
    ...namespacesInChoices(setting),
    ...(setting.lines ?? []).flatMap(({ pattern }) => podEndsOf(pattern).map((end) => end.namespace)),
    ...patternsInScope(view, namespace).flatMap(({ verb, pattern }) =>
      verb === 'allow' ? podEndsOf(pattern).map((end) => end.namespace) : [],
    ),
  ]
  const stated = [...written].filter((name) => globs.some((glob) => matchesGlob(glob, name)))
  const names = [...new Set([...needs.flatMap(namespacesOf), ...stated, ...anyOther])].filter(
    (name) => name !== namespace && written.has(name),
  )
  return names.flatMap((name): [string, NamespaceInput][] => {
    try {
      const input = inputOf(name)
      const isSame = [...parseInput(name, input).manifests.keys()].every((key) => parsed.manifests.has(key))
      return isSame ? [[name, input]] : []
    } catch (error) {
      // These files make sense only for the namespace that the user named.
      if (error instanceof QueryError) return []
      throw error
    }
  })
}

function reviewAll(evidence: Evidence, setting: ClusterSetting): ClusterReview {
  const names = [...evidence.namespaces]
  const workspace = new Map(names.map((name) => [name, setting.inputOf(name)]))
  // These are usually the started ones, and the policies are then compiled only once.
  const written = [...workspace].flatMap(([name, input]) => (hasOwnPolicies(name, input) ? name : []))
  const given = setting.assess(workspace, new Set(written))
  if (setting.isUnrecorded) return reviewUnrecorded(evidence, given, setting)
  const isApplied = [...workspace.values()].some((input) => input.isApplied)
  const wanted = namespacesToStart(given, setting.start ?? [])
  const started = new Set(names.filter((name) => wanted.has(name) || isStarted(viewOf(given, name))))
  const outcome = isApplied ? withGuarantees(judgeApplied(given, [], setting)) : decideFiles(given, started, setting)
  // What breaks today comes before what a default deny would break.
  const { clusterNeeds, today, standingOf } = outcome.assessment
  const repaired = [...clusterNeeds.all.values()].filter(
    (need) => blockedOf(today, need) && standingOf(need) === 'allowed',
  )
  const troubled = new Set([
    ...repaired.map(homeOf),
    ...outcome.items.map((item) => item.namespace),
    ...outcome.edited.paths.keys(),
    ...names.filter((name) => viewOf(given, name).parsed.sources.unrendered.length > 0),
  ])
  const waiting = isApplied ? [] : names.filter((name) => !started.has(name) && !troubled.has(name))
  const reportOf = (name: string, listed: Outcome): NamespaceReport =>
    reportNamespace(listed, name, { ...setting, files: outcome.edited.workspace, isStarted: started.has(name) })
  const previewed = setting.skipsPreviews ? waiting.filter((name) => reportOf(name, outcome).affectsStatus) : waiting
  const previews = previewNamespaces(outcome.assessment, previewed, setting)
  const reports = names
    .filter((name) => started.has(name) || troubled.has(name) || !isNamespaceDeleted(evidence.inventory, name))
    .map((name) => reportOf(name, previews.get(name) ?? outcome))
  return {
    ...outcome.edited,
    given: given.workspace,
    outcome,
    reports,
    isCluster: true,
    input: { evidence, findings: setting.findings, applied: setting.applied },
  }
}

/** Tests the applied policies against the guarantees that the cluster carries. */
function withGuarantees(outcome: Outcome, namespace?: string): Outcome {
  const { assessment } = outcome
  const items = patternsInScope(assessment, namespace)
    .filter(({ verb }) => verb === 'deny')
    .flatMap((guarantee) => patternItems(assessment, guarantee, statesOfReview(assessment)))
  return { ...outcome, items: [...outcome.items, ...items] }
}

function reviewUnrecorded(evidence: Evidence, given: ClusterAssessment, setting: ClusterSetting): ClusterReview {
  const judged = decideFiles(given, given.judged, setting)
  const isApplied = [...given.workspace.values()].some((input) => input.isApplied)
  const whole =
    isApplied && setting.listsUnjudged ? withUnjudgedItems(judged, judgeApplied(given, [], setting)) : judged
  const { outcome, namespaces } = setting.isPartOfRepository
    ? ownPartOf(whole, setting.applied.cluster)
    : { outcome: whole, namespaces: evidence.namespaces }
  const names = [...evidence.namespaces].filter((name) => namespaces.has(name) || name === setting.namespace)
  const { edited, assessment } = outcome
  return {
    ...edited,
    given: given.workspace,
    outcome,
    isPartOfRepository: setting.isPartOfRepository,
    reports: names.map((name) =>
      reportNamespace(outcome, name, { ...setting, files: edited.workspace, isStarted: assessment.judged.has(name) }),
    ),
    isCluster: setting.namespace === undefined,
    input: { evidence, findings: setting.findings, applied: setting.applied },
  }
}

/** Whether the files or the cluster have a default deny, or the files show an earlier decision. */
function isStarted(assessed: NamespacePolicies & Pick<Assessed, 'input' | 'parsed' | 'today'>): boolean {
  const { parsed, namespace, input } = assessed
  const policies = [...parsed.cluster.networkPolicies.values(), ...parsed.cluster.ciliumPolicies.values()]
  return (
    directions.some((direction) => hasDefaultDeny(assessed, direction)) ||
    (closedToday(assessed).length > 0 && !isClosedOnlyByDefault(assessed)) ||
    rememberedDirections(namespace, input).length > 0 ||
    policies.some(
      ({ meta }) =>
        meta.namespace === namespace &&
        !onlyAddsAccess(meta) &&
        meta.labels['app.kubernetes.io/managed-by'] === 'portolan',
    )
  )
}
