/** The answers to a browser about one record and one directory of policy files. */

import { isDeepStrictEqual } from 'node:util'
import type { Finding } from '#base/finding'
import { memoize } from '#base/memoize'
import { QueryError } from '#diagnosis/context/query-error'
import type { Cluster } from '#objects/model/cluster'
import { auditReview } from '#policies/review/audit-review'
import type { ClusterReview } from '#policies/review/review-cluster'
import { summarizeReview } from '#policies/review/summarize-review'
import { layOutAuditReport } from '#policies/words/lay-out-audit'
import { writeMarkdown } from '#policies/words/write-markdown'
import { type ChangePreview, type ChangeQuestion, previewChange } from '#query/inbox/access/preview-change'
import { linesOfAnswers } from '#query/inbox/applied-answers'
import { type AccessQuestion, describeAccess, type OpenAccess } from '#query/inbox/describe-access'
import { describeScreen, type ReviewScreen } from '#query/inbox/describe-screen'
import {
  type ClosingScope,
  createProver,
  type Decide,
  type Proven,
  printScope,
  type Refusal,
  type Session,
} from '#query/inbox/prove-session'
import { writePullRequest } from '#query/inbox/write-pull-request'
import { printDecisionCommands, printLinesPlace } from '#query/review/given-decisions'
import { type ApplyFlags, clusterOptions } from '#sources/apply/apply-command'
import { planApply } from '#sources/apply/plan-apply'
import { type ChangedFile, listChangedFiles } from '#sources/policies/changed-files'
import type { PolicyStore } from '#sources/policies/open-policies'

export type InboxSources = {
  readonly decide: Decide
  /** The scope of the command line. */
  readonly scope: ClosingScope
  readonly cluster: Cluster
  /** Undefined if the review judges the applied policies. */
  readonly files: { readonly store: Pick<PolicyStore, 'filesOf'>; readonly directory: string } | undefined
  /** The files before this run first wrote them, if they can differ from `files`. */
  readonly base?: Pick<PolicyStore, 'filesOf'>
  readonly flags: ApplyFlags & { readonly from?: readonly string[] | undefined }
  /** Repeats the review, without its scope and its decisions. */
  readonly command: string
  /** The problems of the input. */
  readonly findings: readonly Finding[]
}

export type ReviewFiles = {
  readonly changes: readonly Omit<ChangedFile, 'namespace'>[]
  /** In Markdown. */
  readonly pullRequest: string
  /** They make the same decisions, one after the other. */
  readonly commands: readonly string[]
  /** The lines that they add, if the review has no files. */
  readonly lines: readonly string[]
}

type InboxFilesRequest = Session & { readonly omitsPullRequest?: boolean | undefined }

export type ScreenResult = { readonly screen: ReviewScreen } | { readonly refusal: Refusal }

export type Inbox = {
  readonly screen: (session: Session, listsUsual: boolean) => ScreenResult
  readonly files: (request: InboxFilesRequest) => ReviewFiles
  readonly access: (session: Session, question: AccessQuestion) => OpenAccess
  /** The last round of the session makes the change. */
  readonly preview: (session: Session, question: ChangeQuestion) => ChangePreview
  /** Returns one round with all decisions, if that changes the files in the same way. */
  readonly fewestRounds: (session: Session) => Session['rounds']
  readonly review: (session: Session) => ClusterReview
  readonly changedPaths: (session: Session) => readonly string[]
}

export function openInbox(sources: InboxSources): Inbox {
  const { files, findings } = sources
  const prove = createProver(sources.decide, sources.scope)
  const describe = memoize(({ review: decided }: Proven) => {
    const review = summarizeReview(decided)
    // A page can fold a long list, so a cluster that is ready gets the commands of every namespace.
    const isWide = review.status === 'ready'
    return {
      review,
      plan: files && planApply({ ...sources, ...files, review: decided, isWide }).plan,
      changes: files === undefined ? [] : distinct(listChangedFiles(decided, files.store)),
    }
  })
  const textOf = memoize((proven: Proven): string => {
    const { command } = sources
    if (files !== undefined) return writePullRequest(proven.review, (sources.base ?? files.store).filesOf, command)
    // The applied policies have no change to describe.
    return writeMarkdown(layOutAuditReport(describe(proven).review, auditReview(proven.review)))
  })
  const requireProof = (session: Session): Proven => {
    const result = prove(session)
    if ('message' in result) throw new QueryError('usage.bad-argument', result.message)
    return result
  }
  return {
    screen(session, listsUsual) {
      const proven = prove(session)
      if ('message' in proven) return { refusal: proven }
      const { review, plan, changes } = describe(proven)
      const setting = { listsUsual, plan, findings, command: sources.command, changedFiles: changes.length }
      const unproven = files === undefined ? session.rounds.flat() : []
      return { screen: describeScreen(proven, review, { ...setting, unproven }) }
    },
    files(session) {
      const proven = requireProof(session)
      const { changes } = describe(proven)
      const command = sources.command + printScope(proven.scope)
      const place = printLinesPlace(files?.directory ?? 'DIR', sources.flags.from, clusterOptions(sources.flags))
      return {
        changes,
        pullRequest: session.omitsPullRequest ? '' : textOf(proven),
        commands: session.rounds.flatMap((decisions) => printDecisionCommands(decisions, { review: command, place })),
        lines: files === undefined ? linesOfAnswers(proven.review, session.rounds.flat()) : [],
      }
    },
    access: (session, question) => describeAccess(requireProof(session).review.outcome.assessment, question),
    preview(session, question) {
      const before = requireProof({ ...session, rounds: session.rounds.slice(0, -1) })
      const after = prove(session)
      return previewChange(before.review, 'message' in after ? after : after.reviews[0], question)
    },
    fewestRounds(session) {
      if (session.rounds.length < 2) return session.rounds
      const { changes } = describe(requireProof(session))
      const rounds = [session.rounds.flat()]
      const joined = prove({ ...session, rounds })
      return 'review' in joined && isDeepStrictEqual(describe(joined).changes, changes) ? rounds : session.rounds
    },
    review: (session) => requireProof(session).review,
    changedPaths: (session) => describe(requireProof(session)).changes.map(({ path }) => path),
  }
}

function distinct(changes: readonly ChangedFile[]): ReviewFiles['changes'] {
  const byPath = new Map(changes.map(({ namespace: _, ...change }) => [change.path, change]))
  return [...byPath.values()].filter(({ before, after }) => before !== after)
}
