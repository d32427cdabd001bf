/** Keeps the decisions and the loaded files through a reload, and shares them between the views. */
import { useSyncExternalStore } from 'react'
import type { ServerRecord } from '#wire/map-record'
import { basePath, runId } from '../api/client'
import { useServer } from '../api/use-server'
import { createAnswerSaver } from './answer-saver'
import type { LoadedFiles } from './load-files'
import { type BrowserSession, emptySession, withoutDecisions } from './session'

export type SessionStore = {
  readonly session: () => BrowserSession
  readonly update: (change: (session: BrowserSession) => BrowserSession) => void
  /** Undefined until the user loads files. */
  readonly files: () => LoadedFiles | undefined
  readonly setFiles: (files: LoadedFiles | undefined) => void
  readonly subscribe: (listener: () => void) => () => void
}

let shared: SessionStore | undefined

export function useSession(): readonly [BrowserSession, SessionStore] {
  const { data: server } = useServer()
  shared ??= openStore(server)
  return [useSyncExternalStore(shared.subscribe, shared.session), shared]
}

/**
 * Returns the store that keeps the session in this tab.
 * The server of a checkout or of a recording also saves the decisions. Those on another broker end with the tab, as its token and its loaded files do.
 */
function openStore(server: ServerRecord | undefined): SessionStore {
  const isCheckout = server?.review === 'checkout'
  const savesOnServer = isCheckout || server?.keepsAnswers === true
  const key = `portolan-cluster-review:${savesOnServer ? runId() : basePath}`
  const [filesKey, savedKey] = [`${key}:files`, `${key}:saved`]
  const listeners = new Set<() => void>()
  let session: BrowserSession = { ...emptySession, hasBegun: !isCheckout, ...read<BrowserSession>(key) }
  let files = read<LoadedFiles>(filesKey)
  const saveOnServer = createAnswerSaver(read(savedKey) ?? [], (saved, saveProblem) => {
    save(savedKey, saved)
    if (saveProblem !== session.saveProblem) update((current) => ({ ...current, saveProblem }))
  })
  const update: SessionStore['update'] = (change) => {
    const { decisions } = session
    session = change(session)
    save(key, session)
    if (savesOnServer && decisions !== session.decisions) saveOnServer(session.decisions)
    for (const listener of listeners) listener()
  }
  // A reload can interrupt a request.
  if (savesOnServer) saveOnServer(session.decisions)
  return {
    session: () => session,
    update,
    files: () => files,
    setFiles(loaded) {
      files = loaded
      save(filesKey, files)
      update(withoutDecisions)
    },
    subscribe(listener) {
      listeners.add(listener)
      return () => listeners.delete(listener)
    },
  }
}

function read<Value>(key: string): Value | undefined {
  try {
    return JSON.parse(sessionStorage.getItem(key) ?? 'null') ?? undefined
  } catch {
    return undefined
  }
}

function save(key: string, value: unknown): void {
  sessionStorage.removeItem(key)
  try {
    if (value !== undefined) sessionStorage.setItem(key, JSON.stringify(value))
  } catch {
    // The storage is full, so the value lasts only until the next reload.
  }
}
