/** A tab's view of the session that the server keeps. A change shows at once, and is taken back if the server does not get it. */
import { errorMessageOf } from '#base/failure'
import type { KeptSession, ReviewSession, SessionChange } from '#query/inbox/review-session'
import { keyOfListed } from '#query/inbox/word-saved-answers'

export const sessionPath = '/api/v1/cluster-review/session'

export type SessionClientState = {
  /** Undefined until the server has answered. Its session has the changes that are on their way. */
  readonly kept: KeptSession | undefined
  readonly isSending: boolean
  /** Why the last request failed. */
  readonly problem: string | undefined
  /** Set if a change was taken back, until the server takes another. */
  readonly hasDropped: boolean
}

export type SessionClient = {
  readonly state: () => SessionClientState
  /** Resolves once the server has the change, or it is taken back. */
  readonly change: (change: SessionChange) => Promise<void>
  /** Reads the changes of other tabs, and makes the server look at its files. */
  readonly sync: () => Promise<void>
  /** Calls a route that changes the session on the server. Rejects with its error. */
  readonly call: (route: 'resume' | 'discard' | 'adopt', body?: object) => Promise<void>
}

type Post = <Body>(path: string, body: object) => Promise<Body>

export function openSessionClient(post: Post, onChange: () => void): SessionClient {
  let kept: KeptSession | undefined
  let unsent: readonly SessionChange[] = []
  let problem: string | undefined
  let hasDropped = false
  let queue: Promise<unknown> = Promise.resolve()
  /** One request runs at a time, so that no reply replaces a newer one. */
  const enqueue = (task: () => Promise<void>): Promise<void> => {
    const done = queue.then(task).finally(onChange)
    queue = done.catch(() => undefined)
    return done
  }
  const withUnsent = (session: ReviewSession): ReviewSession => unsent.reduce((one, change) => change(one), session)
  const send = async (): Promise<void> => {
    while (kept !== undefined && unsent.length > 0) {
      const { length } = unsent
      const body = requestOf(kept.revision, withUnsent(kept.session))
      const reply = await post<KeptSession & { isTaken: boolean }>(`${sessionPath}/change`, body)
      kept = reply
      if (reply.isTaken) unsent = unsent.slice(length)
      problem = undefined
      hasDropped = false
    }
  }
  const takeBack = (error: unknown): void => {
    unsent = []
    problem = errorMessageOf(error)
    hasDropped = true
  }
  return {
    state: () => ({
      kept: kept && { ...kept, session: withUnsent(kept.session) },
      isSending: unsent.length > 0,
      problem,
      hasDropped,
    }),
    change(change) {
      unsent = [...unsent, change]
      onChange()
      return enqueue(() => send().catch(takeBack))
    },
    sync: () =>
      enqueue(async () => {
        try {
          const read = await post<KeptSession>(`${sessionPath}/read`, {})
          if (read.revision !== kept?.revision) kept = read
          problem = undefined
        } catch (error) {
          problem = errorMessageOf(error)
        }
      }),
    call: (route, body = {}) =>
      enqueue(async () => {
        kept = await post<KeptSession>(`${sessionPath}/${route}`, body)
      }),
  }
}

function requestOf(revision: string, session: ReviewSession): object {
  const { start, direction, decisions, checkedRounds, skipped, refused, listsUsual, unfit, written } = session
  const changed = { start, direction, decisions, checkedRounds, skipped, refused, listsUsual }
  return { revision, ...changed, unfit: unfit.map(keyOfListed), keepsWritten: written !== undefined }
}
