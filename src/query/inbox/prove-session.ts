/** Replays the decisions of a browser, one round after the other. Each request has all of them. */

import { groupBy } from '#base/group-by'
import { shellCommand } from '#base/shell-command'
import { messageWithoutFlags, type QueryError } from '#diagnosis/context/query-error'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Pattern } from '#policies/patterns/pattern'
import { editedSince } from '#policies/reconcile/edited-since'
import { CompileNeeded } from '#policies/reconcile/refuse-edits'
import type { Choices } from '#policies/review/decide/choose-items'
import { WiderPatternError } from '#policies/review/pattern-lines'
import { usualId } from '#policies/review/questions/question'
import type { ClusterReview } from '#policies/review/review-cluster'
import { titleOfDecision } from '#policies/store/decisions'
import { digestOf } from '#policies/store/item-id'
import { choicesOf, type GivenDecision, proveBatch } from '#query/review/given-decisions'
import { type GivenLines, givenLinesOf, guardUnseenLines, UnseenLines } from './seen-lines'

export type ClosingScope = {
  readonly start?: readonly string[] | undefined
  readonly direction?: Direction | undefined
}

/** `saw` identifies the question as the user saw it, and `sawLines` the lines that the files had then. */
export type SessionDecision = GivenDecision & {
  readonly saw?: SeenQuestion | undefined
  readonly sawLines?: string | undefined
}

export type SeenQuestion = { readonly id: string; readonly digest: string }

/** A round is proven as one batch. Its ids can exist only after the round before. */
export type Session = SessionScope & { readonly rounds: readonly (readonly SessionDecision[])[] }

/** Without a direction, the files remember theirs. `both` also closes the other one. */
export type SessionScope = Pick<ClosingScope, 'start'> & { readonly direction?: Direction | 'both' | undefined }

/** One review for each deployment that can be the cluster's. They agree, and the first is written. */
export type Reviews = readonly [ClusterReview, ...ClusterReview[]]

/** Applies decisions to the files, or to those of an `earlier` round. It writes nothing, and throws if it refuses one. */
export type Decide = (choices: Choices & ClosingScope, earlier?: Reviews) => Reviews

export type RefusalCause = {
  readonly message: string
  /** Set if the same answer holds once the user has read the message. It is what that answer has seen then. */
  readonly again?: Pick<SessionDecision, 'saw' | 'sawLines'> | undefined
}

export type Refusal = RefusalCause & {
  readonly round: number
  readonly index: number
  /** For a refused removal: the stated pattern that the user can remove instead. */
  readonly wider?: Pattern
  /** Set if the policies do not follow their lines. The decision can be right, so it waits for `policy compile`. */
  readonly uncompiled?: readonly string[] | undefined
}

/** `review` has the edits of all rounds. */
export type Proven = {
  readonly review: ClusterReview
  readonly reviews: Reviews
  readonly scope: ClosingScope
  readonly givenLines: GivenLines
  /** Set if the policies did not follow their lines before any answer. */
  readonly uncompiled: Refusal['uncompiled']
}

/** Each has the compiled policies of the whole cluster. Three are enough for one undo. */
const maxKept = 3

/**
 * Returns a function that applies the decisions of a session round by round, and caches the results.
 * Where the session names no scope, `given` applies. If that closes no namespace, the review is of all of them.
 */
export function createProver(decide: Decide, given: ClosingScope): (session: Session) => Proven | Refusal {
  const kept = new Map<string, Proven>()
  const stateOf = (scope: ClosingScope, rounds: Session['rounds']): Proven | Refusal => {
    const key = JSON.stringify([scope, rounds])
    const state = kept.get(key) ?? compute(scope, rounds)
    if ('message' in state) return state
    kept.delete(key)
    kept.set(key, state)
    for (const old of [...kept.keys()].slice(0, -maxKept)) kept.delete(old)
    return state
  }
  const compute = (scope: ClosingScope, rounds: Session['rounds']): Proven | Refusal => {
    const decisions = rounds.at(-1)
    if (decisions === undefined) {
      const reviews = decide(scope)
      const [review] = reviews
      return { review, reviews, scope, givenLines: givenLinesOf(review), uncompiled: findUncompiled(review) }
    }
    const earlier = stateOf(scope, rounds.slice(0, -1))
    return 'message' in earlier ? earlier : proveRound(decide, earlier, decisions, rounds.length - 1)
  }
  let defaultStart = given.start
  const findDefaultStart = (direction: ClosingScope['direction']): readonly string[] => {
    const state = stateOf({ start: [], direction }, [])
    const closesNone = 'review' in state && isOpenWithFiles(state.review)
    return closesNone ? ['all'] : []
  }
  const findOpenDirection = (start: ClosingScope['start']): Direction | undefined => {
    const state = stateOf({ start, direction: undefined }, [])
    const closed = 'review' in state ? onlyDirectionOf(state.review) : undefined
    return closed && (closed === 'ingress' ? 'egress' : 'ingress')
  }
  return ({ start: chosen, direction = given.direction, rounds }) => {
    if (chosen === undefined) defaultStart ??= findDefaultStart(given.direction)
    const start = chosen ?? defaultStart
    return stateOf({ start, direction: direction === 'both' ? findOpenDirection(start) : direction }, rounds)
  }
}

export function printScope({ start = [], direction }: ClosingScope): string {
  const starts = start.map((name) => shellCommand` --start ${name}`)
  return starts.join('') + (direction === undefined ? '' : ` --direction ${direction}`)
}

/** Returns the direction if the review closes only that one in some namespace. */
export function onlyDirectionOf({ reports, isCluster }: ClusterReview): Direction | undefined {
  return reports.find(({ directions, affectsStatus }) => (affectsStatus || !isCluster) && directions.length === 1)
    ?.directions[0]
}

function isOpenWithFiles({ isCluster, reports, workspace }: ClusterReview): boolean {
  const hasFiles = [...workspace.values()].some(({ isApplied }) => !isApplied)
  return isCluster && hasFiles && !reports.some(({ isStarted }) => isStarted)
}

function proveRound(
  decide: Decide,
  earlier: Proven,
  decisions: readonly SessionDecision[],
  round: number,
): Proven | Refusal {
  const { scope, givenLines, uncompiled } = earlier
  const digests = digestsOf(earlier.review)
  const asItIsNow = ({ id, digest }: SeenQuestion): SeenQuestion => ({ id, digest: digests.get(id) ?? digest })
  const prove = guardUnseenLines(givenLines, earlier.review, (some: readonly SessionDecision[]) =>
    decide({ ...choicesOf(some), ...scope }, earlier.reviews),
  )
  const refuse = (decision: SessionDecision, error: QueryError): Refusal => ({
    round,
    index: decisions.indexOf(decision),
    message: messageWithoutFlags(error),
    uncompiled: error instanceof CompileNeeded ? error.problems : uncompiled,
    ...(error instanceof WiderPatternError && { wider: error.wider }),
    ...(error instanceof UnseenLines && {
      again: { saw: decision.saw && asItIsNow(decision.saw), sawLines: givenLines.digest },
    }),
  })
  const outdated = decisions.find(({ saw }) => saw && asItIsNow(saw).digest !== saw.digest)
  if (outdated !== undefined) {
    // A new wait line changes the question about its connection, and the refusal then quotes that line.
    const isWaiting = earlier.review.outcome.assessment.decisions.waits.some(({ id }) => id === outdated.saw?.id)
    const alone = isWaiting ? proveBatch([outdated], prove) : undefined
    if (alone?.kind === 'refused') return refuse(outdated, alone.error)
    const message = 'its connections have changed since you decided, so read its question and answer it again'
    return { round, index: decisions.indexOf(outdated), message, uncompiled }
  }
  const proof = proveBatch(decisions, prove)
  if (proof.kind === 'refused') return refuse(proof.decision, proof.error)
  // A repair writes no default deny. The other questions exist only while the review assumes one.
  const isStillOpen = proof.result[0].outcome.isRepair && earlier.review.outcome.assumed.size > 0
  const [review] = isStillOpen ? decide(scope, proof.result) : proof.result
  return {
    review: { ...review, given: earlier.review.given, ...editedSince(earlier.review.given, review.workspace) },
    reviews: proof.result,
    scope,
    givenLines,
    uncompiled,
  }
}

/** Says how the policies differ from their lines, if they do. A hand edit can cause any refusal, as by ending a question. */
function findUncompiled({ outcome }: ClusterReview): Refusal['uncompiled'] {
  const problems = outcome.items
    .flatMap(({ situation }) => (situation.kind === 'files-conflict' ? situation.conflicts : []))
    .flatMap((one) => (one.kind === 'rules-differ' ? `the policies of ${one.namespace} do not follow its lines` : []))
  return problems.length === 0 ? undefined : problems
}

/** What each question covers, by its id. A decision holds only while that stays the same. */
export function digestsOf({ reports, isCluster, outcome }: ClusterReview): ReadonlyMap<string, string> {
  // The items of a namespace that stays open are only a preview, which no question shows.
  const items = reports.flatMap((report) => (report.affectsStatus || !isCluster ? report.items : []))
  const digestOfAll = (some: typeof items): string =>
    digestOf(
      some.flatMap(({ id, connections, choices }) => [
        id,
        ...connections.map((one) => one.id),
        ...choices.flatMap(({ admits = [] }) => admits),
      ]),
    )
  const waits = groupBy(outcome.assessment.decisions.waits, ({ id }) => id)
  return new Map([
    ...[...waits].map(([id, lines]) => [id, digestOf(lines.map(titleOfDecision))] as const),
    ...[...groupBy(items, ({ id }) => id)].map(([id, same]) => [id, digestOfAll(same)] as const),
    [usualId, digestOfAll(items.filter(({ takenBy }) => takenBy === 'usual'))],
  ])
}
