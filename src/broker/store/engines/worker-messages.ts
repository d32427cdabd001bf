/** The messages between the broker and the embedded database's worker thread. */
import type { Statement } from './engine'

/** The worker's exit code after PostgreSQL has aborted. */
export const crashExitCode = 70

export type WorkerStartOptions = {
  /** If absent, the database is in memory. */
  readonly directory?: string
  /** An archive of an initialized data directory, used to create a new one. */
  readonly template?: string
}

export type WorkerRequest =
  { readonly kind: 'query'; readonly id: number; readonly statement: Statement } | { readonly kind: 'close' }

export type WorkerResponse =
  | { readonly kind: 'opened' }
  | { readonly kind: 'not-opened'; readonly message: string; readonly code: string }
  | { readonly kind: 'rows'; readonly id: number; readonly rows: readonly unknown[]; readonly affected: number }
  | {
      readonly kind: 'error'
      readonly id: number
      readonly message: string
      readonly code: string
      readonly constraint: string | undefined
    }
