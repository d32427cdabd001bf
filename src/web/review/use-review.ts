/** The server's answers about the checked decisions. */
import {
  keepPreviousData,
  skipToken,
  type UseMutationResult,
  type UseQueryResult,
  useMutation,
  useMutationState,
  useQuery,
} from '@tanstack/react-query'
import { useLayoutEffect } from 'react'
import { type ConnectionChange, patternOfConnection } from '#query/inbox/access/access-change'
import type { ChangePreview } from '#query/inbox/access/preview-change'
import type { AccessQuestion, OpenAccess } from '#query/inbox/describe-access'
import type { Refusal, SessionDecision } from '#query/inbox/prove-session'
import { toRequested } from '#query/inbox/requested-decision'
import {
  type ReviewSession,
  roundsOf,
  type WordedDecision,
  withOwnRound,
  withRefusal,
} from '#query/inbox/review-session'
import type { CheckoutScreen } from '#query/inbox/unwritable-screen'
import type { ClusterReviewRequest, ReviewFilesRecord, WrittenFiles } from '#wire/cluster-review-record'
import { ApiError, api, bodyOf } from '../api/client'
import type { TimeRange } from '../shell/use-url'
import { type TabSession, useSession } from './session-store'

export type Screen = CheckoutScreen & { readonly readAt: string }

type Rounds = readonly (readonly SessionDecision[])[]

/** Pauses the review. Its decision stays in the session. */
export class UncompiledFiles extends ApiError {
  readonly refusal: Refusal

  constructor(refusal: Refusal) {
    super(400, refusal.uncompiled?.join('\n') ?? refusal.message)
    this.refusal = refusal
  }
}

/** A broker reads its record again after this time. */
const staleTime = 5 * 60_000

function keyOf(session: TabSession, rounds = roundsOf(session)): readonly unknown[] {
  return [session.generation, session.start, session.direction, rounds]
}

function requestOf(session: ReviewSession, rounds = roundsOf(session)): ClusterReviewRequest {
  const { start, direction } = session
  return { start, direction, rounds: rounds.map((round) => round.map(toRequested)) } as ClusterReviewRequest
}

async function readScreen(body: ClusterReviewRequest): Promise<Screen | Refusal> {
  const { screen, refusal, readAt } = await bodyOf(api.POST('/api/v1/cluster-review', { body }))
  return refusal ?? ({ ...screen, readAt } as unknown as Screen)
}

/**
 * Fetches the review with the session's decisions.
 * While the server checks new decisions, this has the earlier screen as a placeholder.
 */
export function useScreen(): UseQueryResult<Screen> {
  const [session, store] = useSession()
  const key = keyOf(session)
  const listsUsual = session.listsUsual === true
  const query = useQuery({
    queryKey: ['review-screen', key, listsUsual],
    async queryFn() {
      const result = await readScreen({ ...requestOf(session), listsUsual })
      if (!('message' in result)) return result
      if (result.uncompiled !== undefined) throw new UncompiledFiles(result)
      // The refusal has the position of its decision, which only these rounds and these files give a meaning.
      const isAsked = (current: ReviewSession): boolean =>
        JSON.stringify(
          keyOf({ ...store.session(), start: current.start, direction: current.direction }, roundsOf(current)),
        ) === JSON.stringify(key)
      store.update((current) => (isAsked(current) ? withRefusal(current, result) : current))
      throw new ApiError(400, result.message)
    },
    enabled: session.isLoaded,
    placeholderData: keepPreviousData,
    staleTime,
    gcTime: staleTime,
  })
  const linesDigest = query.data?.linesDigest
  useLayoutEffect(() => {
    if (linesDigest !== undefined) store.seeLines(linesDigest)
  }, [linesDigest, store])
  return query
}

/** The review as it would be if the user allowed the usual connections next. It is null if that would be refused. */
export function usePreview(isEnabled: boolean): UseQueryResult<Screen | null> {
  const [session] = useSession()
  const rounds: Rounds = [...roundsOf(session), [{ verb: 'allow', id: 'usual' }]]
  return useQuery({
    queryKey: ['review-preview', keyOf(session, rounds)],
    async queryFn() {
      const result = await readScreen(requestOf(session, rounds))
      return 'message' in result ? null : result
    },
    enabled: isEnabled,
    staleTime,
    gcTime: staleTime,
  })
}

export function useFiles(isEnabled: boolean): UseQueryResult<ReviewFilesRecord> {
  const [session] = useSession()
  return useQuery({
    queryKey: ['review-files', keyOf(session)],
    queryFn: () =>
      bodyOf(api.POST('/api/v1/cluster-review/files', { body: { ...requestOf(session), omitsPullRequest: true } })),
    enabled: isEnabled,
    staleTime,
  })
}

export function usePullRequest(): UseQueryResult<Pick<ReviewFilesRecord, 'pullRequest'>> {
  const [session] = useSession()
  return useQuery({
    queryKey: ['review-pull-request', keyOf(session)],
    queryFn: () => bodyOf(api.POST('/api/v1/cluster-review/files', { body: requestOf(session) })),
    staleTime,
  })
}

export function useAccess(
  { workload, hops, under }: AccessQuestion,
  range: TimeRange | undefined,
): UseQueryResult<OpenAccess> {
  const [session] = useSession()
  const query = { ...range, workload, under, hops: hops === 2 ? '2' : '1' } as const
  return useQuery({
    queryKey: ['review-access', keyOf(session), query],
    async queryFn() {
      const body = requestOf(session)
      return (await bodyOf(api.POST('/api/v1/cluster-review/access', { params: { query }, body }))) as OpenAccess
    },
    placeholderData: keepPreviousData,
    staleTime,
  })
}

/** Asks what these decisions would do. The server keeps their proof, so the check after the confirmation is quick. */
export function useChangePreview(
  change: ConnectionChange | undefined,
  decisions: readonly WordedDecision[],
): UseQueryResult<ChangePreview> {
  const [session] = useSession()
  const rounds = roundsOf(withOwnRound(session, decisions))
  const query = change && { action: change.action, pattern: patternOfConnection(change) }
  return useQuery({
    queryKey: ['review-change', keyOf(session, rounds), query],
    queryFn:
      query === undefined
        ? skipToken
        : () =>
            bodyOf(
              api.POST('/api/v1/cluster-review/preview', {
                params: { query },
                body: requestOf(session, rounds),
              }),
            ),
    staleTime,
  })
}

/** Reads the record and the checkout again, and keeps the decisions. */
export function useRefresh(): UseMutationResult<unknown, Error, void> {
  const [session, store] = useSession()
  return useMutation({
    mutationKey: ['review-disk', 'read'],
    mutationFn: () => readScreen({ ...requestOf(session), isFresh: true }),
    // If the record cannot be read, the server keeps the last one, and still reads the files again.
    onSettled: (_, error) => store.sync().then(() => store.refresh(error?.message)),
  })
}

/** Returns the request that writes the files. The server then takes the written decisions out of the session. */
export function useWrite(): UseMutationResult<WrittenFiles, Error, void> {
  const [session, store] = useSession()
  return useMutation({
    mutationKey: ['review-disk', 'write'],
    async mutationFn() {
      const body = { ...requestOf(session), generation: session.filesGeneration }
      await store.sync()
      return bodyOf(api.POST('/api/v1/cluster-review/write', { body }))
    },
    onSettled: store.sync,
  })
}

/** Returns why the last write failed, until the next write or read. The error outlasts its summary, which new files replace. */
export function useWriteError(): string | undefined {
  const errors = useMutationState({
    filters: { mutationKey: ['review-disk'] },
    select: ({ options, state }) => (options.mutationKey?.[1] === 'write' ? state.error?.message : undefined),
  })
  return errors.at(-1)
}
