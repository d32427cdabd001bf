/** The `policy review` query: compares a namespace's policy files with the evidence, and applies the user's decisions to them. */

import { didYouMean } from '#base/closest-name'
import { type Finding, printRef } from '#base/finding'
import { joinWithLimit, pluralize } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { gapFinding } from '#diagnosis/context/coverage/coverage'
import { gapMayHidePods } from '#diagnosis/context/coverage/object-gaps'
import { gapMayHidePolicy } from '#diagnosis/context/coverage/policy-gaps'
import { warnIfDraftUnenforced } from '#diagnosis/context/platform/enforcement'
import { QueryError } from '#diagnosis/context/query-error'
import type { Report } from '#diagnosis/context/report'
import { isCaptureGap } from '#flows/capture-gaps'
import { type Directory, emptyDirectory, type Period } from '#flows/directory'
import { type Instant, printInstant } from '#flows/instant'
import { printLength } from '#flows/recorded-period'
import type { Direction } from '#network/policy/rules/policy-rule'
import {
  assessConnections,
  compileFiles,
  directions,
  type Evidence,
  hasDefaultDeny,
  ownObstacles,
} from '#policies/assessment/assess-files'
import { collectEvidence } from '#policies/assessment/collect-evidence'
import { wasStarted } from '#policies/assessment/denied-today'
import { type CoveredTime, coveredPart, coveredTimeOf } from '#policies/coverage/covered-time'
import { decisionsFile } from '#policies/decisions/decisions'
import type { PolicyFiles } from '#policies/files/policy-files'
import type { PlainDirectory, Rendering } from '#policies/files/rendering'
import { reviewFinding } from '#policies/findings/review-findings'
import { missingDefaultDeny } from '#policies/items/default-deny-items'
import { type Access, describeAccess, describeItem, type ReviewItem } from '#policies/items/describe-item'
import { choiceVerbs, type ItemKind } from '#policies/items/item'
import { listItems } from '#policies/items/list-items'
import { pluginNotes } from '#policies/items/plugin-notes'
import { openItems } from '#policies/items/rule-items'
import { isTooShort } from '#policies/items/usual'
import { isDecided, isWanted } from '#policies/items/wanted'
import { needTitle } from '#policies/needs/need'
import { applyDecisions } from '#policies/plans/apply-decisions'
import type { Choices, Review } from '#policies/plans/choose-items'
import { type Edits, listInKustomization, withEdits, writeDefaultDeny } from '#policies/plans/write-rules'
import { type FlowQuery, flowGaps } from '#policies/record/flow-query'
import { dayMicros } from '#policies/record/traffic'
import type { Standing } from '#policies/standing/judge-need'

export type ReviewRequest = Choices & {
  readonly namespace: string
  readonly files: PolicyFiles
  /** What a repository deploys. Without it, the files are a plain directory. */
  readonly rendering?: Rendering | PlainDirectory | undefined
  /** Names the directory in messages. */
  readonly directory?: string | undefined
  readonly direction?: Direction | undefined
  /** Defaults to 14 days before `now`, or else before the last flow. Pass older flows too, because scheduled jobs need them. */
  readonly since?: Instant | undefined
  /** Set if the record should reach the present, as that of a broker does. */
  readonly now?: Instant | undefined
  /** With `unused`, a rule that nothing needs blocks READY. */
  readonly failOn?: 'unused' | undefined
  /** Fills `access` of the report. */
  readonly listsAccess?: boolean | undefined
}

export type ReviewResult = {
  readonly status: 'ready' | 'not-ready' | 'unknown'
  readonly namespace: string
  readonly directions: readonly Direction[]
  /** Both are null without flows. */
  readonly period: { readonly from: string | null; readonly until: string | null }
  /** For a Hubble export, how much of the period it covers on each node. */
  readonly covered?: readonly CoveredTime[]
  readonly needs: Readonly<Record<Standing['kind'], number>>
  readonly items: readonly ReviewItem[]
  readonly findings: readonly Finding[]
  /** The files that the decisions change or create. */
  readonly written: readonly string[]
}

/** `changed` has the text of each file in `written`. Throws a `QueryError` for a broken file or a decision that it refuses. */
export type ReviewReport = Report<ReviewResult> & {
  readonly changed: PolicyFiles
  /** Whether the files or the cluster have a default deny, or the user has made a decision. */
  readonly isStarted: boolean
  readonly period: Period | undefined
  /** Who may reach whom, and the titles of the risks that the user accepted. */
  readonly access: readonly Access[]
  readonly accepted: readonly string[]
}

/** `finish` can run again, with other files and decisions. `otherDenials` are those of the other namespaces. */
type ReviewQuery = Pick<FlowQuery<ReviewReport>, 'add'> & {
  readonly hasWorkloads: (parseFindings: readonly Finding[]) => boolean
  readonly finish: (
    parseFindings: readonly Finding[],
    again?: Choices & Pick<ReviewRequest, 'files'> & Pick<Evidence, 'otherDenials'>,
  ) => ReviewReport
}

export function queryReview(
  context: Context,
  first: ReviewRequest,
  directory: Directory = emptyDirectory,
): ReviewQuery {
  const { namespace, direction } = first
  const root = first.directory === undefined ? '' : first.directory.replace(/\/*$/, '/')
  const collection = collectEvidence(context, { ...first, root }, directory)
  let collected: ReturnType<typeof collection.finish> | undefined
  const collect = (parseFindings: readonly Finding[]) => (collected ??= collection.finish(parseFindings))
  return {
    add: collection.add,
    hasWorkloads: (parseFindings) => collect(parseFindings).evidence.inventory.byLabel.has(namespace),
    finish(parseFindings, again) {
      const request = { ...first, ...again }
      const { evidence: own, period, doubts: weak } = collect(parseFindings)
      const evidence = { ...own, otherDenials: again?.otherDenials }
      const given = compileFiles(evidence, request.files)
      if (!evidence.inventory.byLabel.has(namespace)) {
        const hint = didYouMean(
          namespace,
          [...evidence.inventory.byKey.values()].map((owner) => owner.namespace),
        )
        throw new QueryError(
          'usage.not-found',
          `neither the flows nor the objects have a workload in namespace ${namespace}${hint ?? ''}`,
        )
      }
      const remembered = given.decisions.directions
      const named = [...remembered, ...(direction === undefined ? [] : [direction])]
      const missing = directions.filter((one) => !hasDefaultDeny(given, one))
      const closed = directions.filter((one) => named.length === 0 || named.includes(one) || !missing.includes(one))
      const assumed: Edits = new Map()
      const unwritten = closed.filter((one) => missing.includes(one))
      for (const one of unwritten) writeDefaultDeny(given, one, assumed)
      listInKustomization(given, assumed)
      const start = period && Math.max(period.from, evidence.since)
      const reviewOf = (files: PolicyFiles): Review => {
        const assessed = assessConnections(files === request.files ? given : compileFiles(evidence, files))
        return { assessed, items: listItems(assessed, closed, start) }
      }
      const planned = reviewOf(assumed.size === 0 ? request.files : withEdits(request.files, assumed))
      const lacking = unwritten.length === 0 ? [] : [missingDefaultDeny(namespace, unwritten)]
      const before = { ...planned, items: [...planned.items, ...lacking] }
      const isDeciding = choiceVerbs.some((verb) => request[verb]?.length)
      const notes =
        direction === undefined || remembered.includes(direction) ? [] : [`direction ${namespace} ${direction}`]
      const decided = isDeciding ? applyDecisions(before, request, reviewOf, notes) : undefined
      const isWritten = decided !== undefined && given.parsed.templated.length === 0
      const items = (decided ?? before).items.filter((item) => !lacking.includes(item))
      const review = { ...(decided ?? before), items: isWritten ? items : [...items, ...lacking] }
      const unusual = decided?.taken.filter(({ isUsual }) => !isUsual) ?? []
      const changed = new Map(
        isDeciding
          ? [...review.assessed.files].filter(
              ([path, text]) =>
                request.files.get(path) !== text && (given.parsed.templated.length === 0 || path === decisionsFile),
            )
          : [],
      )
      const blind = [...unknownFindings(review, parseFindings), ...review.assessed.parsed.doubts]
      const shown = period && { ...period, from: Math.max(period.from, request.since ?? 0) }
      const covered = coveredTimeOf(evidence.coverage, shown)
      const length = shown && coveredPart(shown, covered)
      const findings = [
        ...blind,
        ...deniedElsewhere(review),
        ...(decided?.leftOut ?? []).map((message) => reviewFinding('review.left-out', { message })),
        ...(unusual.length === 0 || isTooShort(evidence)
          ? []
          : [
              reviewFinding('review.unusual-allowed', {
                message: `--allow all took ${pluralize(unusual.length, 'unusual item')}: ${unusual.map(({ id, title }) => `${title} (${id})`).join(', ')}`,
                hint: 'undo one with --deny ID',
              }),
            ]),
        ...openItems(review.assessed, closed)
          .filter(({ id }) => review.assessed.decisions.byId.has(id))
          .map(({ title }) => reviewFinding('review.open-accepted', { message: `an accepted rule admits ${title}` })),
        ...pluginNotes(review.assessed),
        ...warnIfDraftUnenforced(review.assessed.context),
        ...(length && length.until - length.from < 7 * dayMicros
          ? [
              `the record covers ${printLength(length)}, so weekly and rarer connections can be missing${isTooShort(evidence) ? ', and it is too short to tell what is usual' : ''}`,
            ]
          : []
        )
          .concat(weak)
          .map((message) => reviewFinding('review.weak-evidence', { message })),
        ...(unwritten.length === 0 || isDeciding
          ? []
          : [
              reviewFinding('review.default-deny-assumed', {
                message: `the files have no default deny for ${unwritten.join(' and ')} yet, so the review assumes one; the first decision writes it`,
              }),
            ]),
      ]
      const has = (kind: ItemKind): boolean => review.items.some((item) => item.kind === kind)
      const status =
        has('denied') || has('open') || (request.failOn !== undefined && has(request.failOn))
          ? 'not-ready'
          : has('unseen') || blind.length > 0 || shown === undefined
            ? 'unknown'
            : 'ready'
      return {
        result: {
          status,
          namespace,
          directions: closed,
          period: { from: shown ? printInstant(shown.from) : null, until: shown ? printInstant(shown.until) : null },
          ...(covered && { covered }),
          needs: countNeeds(review),
          items: review.items.map((item) => describeItem(review.assessed, item)),
          findings,
          written: [...changed.keys()].sort().map((path) => root + path),
        },
        status: status === 'ready' ? 'ok' : status === 'unknown' ? 'unknown' : 'failed',
        findings: [
          ...context.findings.filter(({ severity }) => severity === 'error'),
          ...parseFindings.filter((one) => !isCaptureGap(one) && one.severity !== 'info'),
        ],
        changed,
        isStarted: missing.length < directions.length || wasStarted(given),
        access: request.listsAccess ? describeAccess(review.assessed) : [],
        accepted: [...review.assessed.decisions.byId.values()].flatMap(({ verb, title }) =>
          verb === 'accept' ? title : [],
        ),
        period: shown,
      }
    },
  }
}

function countNeeds({ assessed: { needs, standingOf } }: Review): ReviewResult['needs'] {
  const counts = { allowed: 0, denied: 0, exempt: 0, unknown: 0 }
  for (const need of needs.values()) counts[standingOf(need).kind]++
  return counts
}

/** The reasons, besides unseen workloads, why a namespace without items is not known to be ready. */
function unknownFindings({ assessed }: Review, parseFindings: readonly Finding[]): readonly Finding[] {
  const { context, namespace } = assessed
  const gaps = [
    ...context.gaps.filter(
      (gap) =>
        gapMayHidePods(gap, namespace) ||
        (gapMayHidePolicy(context, gap) && (gap.namespace ?? namespace) === namespace),
    ),
    ...flowGaps(context, parseFindings),
  ]
  return gaps.map(gapFinding)
}

function deniedElsewhere({ assessed }: Review): readonly Finding[] {
  const denied = [...assessed.needs.values()].flatMap((need) => {
    const standing = assessed.standingOf(need)
    const isElsewhere = standing.kind === 'denied' && ownObstacles(assessed, need, standing).length === 0
    if (!isElsewhere || !isWanted(assessed, need) || isDecided(assessed, need)) return []
    return `${joinWithLimit([...new Set(standing.obstacles.flatMap(({ policies }) => policies.map(printRef)))], 3)} still denies ${needTitle(need)}`
  })
  return denied.map((message) => reviewFinding('review.denied-elsewhere', { message }))
}
