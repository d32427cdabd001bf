/** The temporary directory of one recording, with a note from which a later run can offer a record that nobody has reviewed. */

import { existsSync, mkdtempSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { undefinedOnError } from '#base/failure'
import { parseJsonOrUndefined, recordOf } from '#base/json'
import { join, withSlashes } from '#system/paths'
import { recordIndexName } from '../input/find-saved-record'

export const recordDirectoryPrefix = 'portolan-record-'
export const databaseName = 'database'
/** The name has no extension of a flow file. Its modification time is the last sign that the recording ran. */
export const pendingNoteName = 'portolan-record.pending'

export type PendingNote = {
  readonly pid: number
  readonly context: string
  /** The words of the command that reviews the record. */
  readonly review: readonly string[]
  /** Set if the command has saved the record itself. Only the user deletes such a record. */
  readonly isSaved?: boolean
}

export type RecordDirectory = {
  readonly path: string
  readonly database: string
  /** From now on, the database has the user's work, and outlasts a failure of the command. */
  readonly noteStart: () => void
  /** Call it once the database is closed. With `isReviewed`, no later run offers the record. */
  readonly close: (isReviewed: boolean) => void
}

const touchIntervalMs = 60_000

export function createRecordDirectory(context: string, reviewOf: (path: string) => readonly string[]): RecordDirectory {
  const path = withSlashes(mkdtempSync(join(tmpdir(), recordDirectoryPrefix)))
  const [database, notePath] = [join(path, databaseName), join(path, pendingNoteName)]
  const note: PendingNote = { pid: process.pid, context, review: reviewOf(path) }
  writeFileSync(notePath, JSON.stringify(note))
  const touch = (): void => undefinedOnError(() => utimesSync(notePath, new Date(), new Date()))
  const touching = setInterval(touch, touchIntervalMs).unref()
  let hasStarted = false
  return {
    path,
    database,
    noteStart() {
      hasStarted = true
    },
    close(isReviewed) {
      clearInterval(touching)
      if (!hasStarted) return rmSync(path, { recursive: true, force: true })
      if (!existsSync(join(path, recordIndexName))) return
      if (isReviewed) rmSync(notePath)
      else writeFileSync(notePath, JSON.stringify({ ...note, isSaved: true }))
      rmSync(database, { recursive: true, force: true })
    },
  }
}

export function readPendingNote(directory: string): PendingNote | undefined {
  const text = undefinedOnError(() => readFileSync(join(directory, pendingNoteName), 'utf8'))
  const { pid, context, review, isSaved } = recordOf(parseJsonOrUndefined(text ?? ''))
  if (typeof pid !== 'number' || typeof context !== 'string' || !Array.isArray(review)) return undefined
  return { pid, context, review: review.map(String), isSaved: isSaved === true }
}
