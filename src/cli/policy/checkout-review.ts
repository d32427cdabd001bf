/** The review in the browser for a directory on disk. It follows the files, and writes the user's decisions to them. */

import { badArgument, errorMessageOf, Failure } from '#base/failure'
import { memoize } from '#base/memoize'
import { pluralize } from '#base/text'
import { type Inbox, openInbox } from '#broker/review/open-inbox'
import type { DeskRequest, ReviewDesk } from '#broker/review/review-desk'
import { createSessionKeeper, type FollowedFiles, type SessionKeeper } from '#broker/review/session-keeper'
import type { CheckoutReview } from '#broker/review/start-review-server'
import type { ClusterNeeds } from '#policies/needs/need'
import type { ClusterReview } from '#policies/review/review-cluster'
import { asUnwritable } from '#query/inbox/unwritable-screen'
import type { PolicyStore } from '#sources/policies/open-policies'
import type { AnswerStore } from '#sources/policies/saved-answers'
import { resolve } from '#system/paths'
import type { Io } from '../io'
import { openReviewer } from './review-directory'
import { openReviewInput, type ReviewFlags } from './review-input'

type OpenedInbox = {
  readonly inbox: Inbox
  readonly store: PolicyStore
  /** The connections of the record, which no decision changes. */
  readonly clusterNeeds: ClusterNeeds
  /** Returns why the files of a review cannot be written, if that is known before the attempt. */
  readonly findWriteProblem: (review: ClusterReview) => Promise<string | undefined>
  readonly hasObjects: boolean
  readonly readAt: string
  /** Reads only the files again, and keeps the record. */
  readonly reopen: () => Promise<OpenedInbox>
}

type CheckoutSetting = {
  readonly directory: string
  readonly answers: AnswerStore
  readonly open: () => Promise<OpenedInbox>
  /** Without it, the first request opens the checkout. */
  readonly first?: OpenedInbox
}

export function createCheckoutReview(
  io: Io,
  { directory, answers, open, first }: CheckoutSetting,
): CheckoutReview & Pick<Checkout, 'read'> {
  const checkout = keepCheckout(open, first)
  const keeper = createSessionKeeper(answers, checkout)
  return { directory: resolve(directory), desk: openDesk(io, checkout, keeper), keeper, read: checkout.read }
}

/** `command` repeats the review, without its scope. */
export async function openCheckout(
  io: Io,
  directory: string,
  flags: ReviewFlags,
  command: string,
): Promise<OpenedInbox> {
  const { context, reading } = await openReviewInput(io, directory, flags)
  const { cluster, hasObjects } = context
  const { openPolicies } = await import('#sources/policies/open-policies')
  const base = await openPolicies(directory, reading, flags.namespace)
  let store = base
  const latestFiles: PolicyStore = { ...store, filesOf: (name) => store.filesOf(name) }
  const { decide, findings } = await openReviewer(io, context, flags, latestFiles)
  const readAt = new Date().toISOString()
  const scope = { start: flags.start, direction: flags.direction }
  const review = (): OpenedInbox => {
    const inbox = openInbox({ decide, scope, cluster, files: { store, directory }, base, flags, command, findings })
    // A mistake in the input ends the command here, as it does without a browser.
    const { clusterNeeds } = inbox.review({ rounds: [] }).outcome.assessment
    return { inbox, store, clusterNeeds, findWriteProblem: createWriteCheck(store), hasObjects, readAt, reopen }
  }
  const reopen = async (): Promise<OpenedInbox> => {
    store = await openPolicies(directory, reading, flags.namespace)
    return review()
  }
  return review()
}

/** The check can render the repository, so it runs once for each review. */
function createWriteCheck(store: PolicyStore): OpenedInbox['findWriteProblem'] {
  return memoize(async (review: ClusterReview) => {
    try {
      if (review.paths.size > 0) await store.rehearseWrite(review)
      return undefined
    } catch (error) {
      if (error instanceof Failure) return error.message
      throw error
    }
  })
}

type Checkout = FollowedFiles & {
  readonly read: (request: Pick<DeskRequest, 'isFresh'>) => Promise<OpenedInbox>
  /** Makes the next request review what is on disk then. */
  readonly forgetFiles: () => void
}

/**
 * Returns a cache of the opened checkout.
 * The last record stays until another has been read, so that the review outlasts its broker.
 */
function keepCheckout(open: () => Promise<OpenedInbox>, first: OpenedInbox | undefined): Checkout {
  let reopen = first?.reopen ?? open
  let latest = first && Promise.resolve(first)
  let generation = 0
  /** Why the last attempt to open it has failed. */
  let problem: string | undefined
  const noteProblem = (next: string | undefined): void => {
    if (problem !== undefined && problem !== next) generation++
    problem = next
  }
  const read: Checkout['read'] = async ({ isFresh }) => {
    if (isFresh) generation++
    const opening = isFresh ? open() : (latest ?? reopen())
    latest = opening
    try {
      const opened = await opening
      reopen = opened.reopen
      noteProblem(undefined)
      return opened
    } catch (error) {
      if (latest === opening) latest = undefined
      noteProblem(errorMessageOf(error))
      // The user can repair any input, so the page gets the message.
      throw error instanceof Failure ? badArgument(error.message) : error
    }
  }
  const forgetFiles = (): void => {
    latest = undefined
    generation++
  }
  return {
    read,
    forgetFiles,
    readInbox: async () => (await read({})).inbox,
    generation: () => generation,
    async follow() {
      // A paused page continues once the files can be read again.
      if (problem !== undefined) await read({}).catch(() => undefined)
      const compared = latest
      const opened = await compared?.catch(() => undefined)
      if ((await opened?.store.isOutdated()) && latest === compared) forgetFiles()
    },
  }
}

function openDesk(io: Io, { read, forgetFiles, follow, generation }: Checkout, keeper: SessionKeeper): ReviewDesk {
  return {
    async screen(request) {
      const { inbox, readAt, findWriteProblem } = await read(request)
      const result = inbox.screen(request, request.listsUsual === true)
      if ('refusal' in result || result.screen.status !== 'ready') return { ...result, readAt }
      const problem = await findWriteProblem(inbox.review(request))
      return { screen: problem === undefined ? result.screen : asUnwritable(result.screen, problem), readAt }
    },
    async files(request) {
      const { inbox, findWriteProblem } = await read(request)
      // The text of a pull request has a status too.
      const problem = request.omitsPullRequest ? undefined : await findWriteProblem(inbox.review(request))
      if (problem !== undefined) throw badArgument(problem)
      return inbox.files(request)
    },
    access: async (request, question) => (await read(request)).inbox.access(request, question),
    preview: async (request, question) => (await read(request)).inbox.preview(request, question),
    async write(request) {
      await follow()
      if ((request.generation ?? generation()) !== generation())
        throw badArgument('The files on disk have changed, so nothing was written. Check the new summary')
      const { inbox, store } = await read(request)
      const { commands } = inbox.files({ ...request, omitsPullRequest: true })
      const changed = inbox.changedPaths(request)
      await store.write(inbox.review(request))
      const written = changed.concat(store.writtenMarker()?.path ?? [])
      forgetFiles()
      keeper.settle(request.rounds.flat(), written, commands)
      io.out(`Wrote ${pluralize(written.length, 'file')}.\n`)
      return written
    },
  }
}
