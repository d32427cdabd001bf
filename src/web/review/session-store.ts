/** Shares the session of the review between the views. The server keeps it if it can, and otherwise this tab does. */
import { useSyncExternalStore } from 'react'
import { undefinedOnError } from '#base/failure'
import { emptySession, type ReviewSession, type SessionChange } from '#query/inbox/review-session'
import type { ServerRecord } from '#wire/map-record'
import { basePath, postUntyped } from '../api/client'
import { useServer } from '../api/use-server'
import { openSessionClient, type SessionClient } from './session-client'

export type TabSession = ReviewSession & {
  /** False until the server has sent its session. */
  readonly isLoaded: boolean
  readonly hasOffer: boolean
  /** Changes whenever the files or the record do. */
  readonly generation: number
  /** The generation of the server's files. */
  readonly filesGeneration: number
  readonly saveProblem: string | undefined
  /** Why the server does not answer. */
  readonly serverProblem: string | undefined
  readonly hasDropped: boolean
  /** Why the record could not be read again. */
  readonly readProblem: string | undefined
}

export type SessionStore = Pick<SessionClient, 'sync' | 'call'> & {
  readonly session: () => TabSession
  readonly update: (change: SessionChange) => void
  /** Remembers the lines of the screen that this tab shows. */
  readonly seeLines: (digest: string) => void
  /** Makes this tab request its screens again, after an attempt to read the record. */
  readonly refresh: (readProblem: string | undefined) => void
  readonly subscribe: (listener: () => void) => () => void
}

let shared: SessionStore | undefined

export function useSession(): readonly [TabSession, SessionStore] {
  const { data: server } = useServer()
  shared ??= openStore(server)
  return [useSyncExternalStore(shared.subscribe, shared.session), shared]
}

const sessionKey = `portolan-cluster-review:${basePath}`

function openStore(server: ServerRecord | undefined): SessionStore {
  const listeners = new Set<() => void>()
  let linesDigest: string | undefined
  let readProblem: string | undefined
  let refreshes = 0
  let session: TabSession | undefined
  const notify = (): void => {
    const next = describe()
    // Most polls change nothing, and must not render the page again.
    if (JSON.stringify(next) === JSON.stringify(session)) return
    session = next
    for (const listener of listeners) listener()
  }
  const source = server?.keepsAnswers ? followServer(server, notify) : keepInTab(notify)
  const describe = (): TabSession => {
    const { kept, problem, hasDropped } = source.state()
    const filesGeneration = kept?.generation ?? 0
    return {
      ...(kept?.session ?? emptySession),
      linesDigest,
      isLoaded: kept !== undefined,
      hasOffer: kept?.hasOffer === true,
      generation: filesGeneration + refreshes,
      filesGeneration,
      saveProblem: kept?.saveProblem,
      serverProblem: problem,
      hasDropped,
      readProblem,
    }
  }
  const update: SessionStore['update'] = (change) => {
    const seen = linesDigest
    void source.change((current) => change({ ...current, linesDigest: seen }))
  }
  return {
    session: () => (session ??= describe()),
    update,
    sync: source.sync,
    call: source.call,
    seeLines(digest) {
      linesDigest = digest
      notify()
    },
    refresh(problem) {
      readProblem = problem
      refreshes++
      notify()
    },
    subscribe(listener) {
      listeners.add(listener)
      return () => listeners.delete(listener)
    },
  }
}

const pollMs = 2000

/** The server of a checkout or of a recording has the session. A visible tab asks it for changes. */
function followServer({ review, source }: ServerRecord, onChange: () => void): SessionClient {
  const session = openSessionClient(postUntyped, onChange)
  const poll = async (): Promise<void> => {
    if (!document.hidden || session.state().kept === undefined) await session.sync()
    setTimeout(poll, pollMs)
  }
  // After a failure, the browser keeps its answers for the next attempt.
  const adopted = review === 'checkout' ? adoptOldAnswers(session, source ?? '').catch(() => undefined) : undefined
  void Promise.resolve(adopted).then(poll)
  document.addEventListener('visibilitychange', () => document.hidden || session.sync())
  addEventListener('beforeunload', (event) => session.state().isSending && event.preventDefault())
  return session
}

/** Moves the answers that release 0.9.0 kept in this browser to the server. That release had a key for each directory and command. */
async function adoptOldAnswers(session: SessionClient, directory: string): Promise<void> {
  const prefix = `portolan-cluster-review:${directory} portolan policy review `
  for (const key of Object.keys(localStorage).filter((one) => one.startsWith(prefix))) {
    const answers: unknown = undefinedOnError(() => JSON.parse(localStorage.getItem(key) ?? '').decisions)
    if (!Array.isArray(answers)) continue
    await session.call('adopt', { answers })
    localStorage.removeItem(key)
  }
}

/** The chart's broker stores nothing, so its decisions end with the tab, as its token does. */
function keepInTab(onChange: () => void): SessionClient {
  let session: ReviewSession = { ...emptySession, ...readSession() }
  return {
    state: () => ({
      kept: { session, revision: '', hasOffer: false, generation: 0 },
      isSending: false,
      problem: undefined,
      hasDropped: false,
    }),
    async change(change) {
      session = change(session)
      saveSession(session)
      onChange()
    },
    sync: () => Promise.resolve(),
    call: () => Promise.reject(new Error('This server saves no answers.')),
  }
}

function readSession(): ReviewSession | undefined {
  return undefinedOnError(() => JSON.parse(sessionStorage.getItem(sessionKey) ?? 'null')) ?? undefined
}

function saveSession(session: ReviewSession): void {
  sessionStorage.removeItem(sessionKey)
  try {
    sessionStorage.setItem(sessionKey, JSON.stringify(session))
  } catch {
    // The storage is full, so the session lasts only until the next reload.
  }
}
