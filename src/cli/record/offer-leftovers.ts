/** Offers the records that earlier runs have left unreviewed, and deletes those of killed runs after a week. */

import { existsSync, lstatSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { errorMessageOf, undefinedOnError } from '#base/failure'
import { escapeControlCharacters } from '#base/text'
import { printInstant } from '#flows/instant'
import { ownContext } from '#sources/cluster/kubeconfig'
import { join, withSlashes } from '#system/paths'
import { recordIndexName } from '../input/find-saved-record'
import { readRecordIndex } from '../input/saved-record'
import type { Io } from '../io'
import { printFields } from '../own-pod-options'
import { reopenLocalBroker } from './local-broker'
import { printReviewCommand } from './print-review-command'
import {
  databaseName,
  type PendingNote,
  pendingNoteName,
  readPendingNote,
  recordDirectoryPrefix,
} from './record-directory'

const weekMs = 7 * 86_400_000

export async function offerLeftovers(io: Io): Promise<void> {
  for (const directory of listOwnDirectories()) {
    try {
      await offerLeftover(io, directory)
    } catch (error) {
      const problem = `The recording in ${directory} was killed, and cannot be saved: ${errorMessageOf(error)}`
      printFields(io, [['Warning', problem, 'A later run tries again, and deletes it after a week.']])
    }
  }
}

/** The temporary directory is shared, so another user can have put anything under such a name. */
function listOwnDirectories(): readonly string[] {
  const names = undefinedOnError(() => readdirSync(tmpdir())) ?? []
  return names
    .filter((name) => new RegExp(`^${recordDirectoryPrefix}[A-Za-z0-9]{6}$`).test(name))
    .map((name) => withSlashes(join(tmpdir(), name)))
    .filter((path) => {
      const stats = undefinedOnError(() => lstatSync(path))
      return stats?.isDirectory() === true && stats.uid === (process.getuid?.() ?? stats.uid)
    })
}

async function offerLeftover(io: Io, directory: string): Promise<void> {
  const note = readPendingNote(directory)
  if (note === undefined) return deleteOldDatabase(io, directory)
  const endedAtMs = statSync(join(directory, pendingNoteName)).mtimeMs
  const recording = `A recording of context ${escapeControlCharacters(note.context)}`
  const time = `${printMinute(endedAtMs)} UTC`
  if (note.isSaved) {
    printFields(io, [['Found', `${recording} was interrupted at ${time}.`]])
    printReviewCommand(io, note.review)
    return rmSync(join(directory, pendingNoteName))
  }
  // A process id can be reused, but a running recording also keeps its note new.
  if (Date.now() - endedAtMs > weekMs) return deleteLeftover(io, directory)
  if (isRunning(note.pid)) return
  if (!(await saveLeftover(io, directory, note))) return rmSync(directory, { recursive: true, force: true })
  const deletion = `A run after ${printMinute(endedAtMs + weekMs)} UTC deletes it. To keep it, move ${directory}.`
  printFields(io, [['Found', `${recording} was killed at about ${time}.`, deletion]])
  printReviewCommand(io, note.review)
}

/** Returns false if the recording was killed before any node had reported. */
async function saveLeftover(io: Io, directory: string, { context }: PendingNote): Promise<boolean> {
  const database = join(directory, databaseName)
  if (existsSync(database)) {
    const broker = await reopenLocalBroker(io, database)
    await broker.save(directory, { ownUids: [], isInCluster: context === ownContext }).finally(broker.stop)
    rmSync(database, { recursive: true, force: true })
  }
  return existsSync(join(directory, recordIndexName)) && readRecordIndex(directory).agents.items.length > 0
}

/** Release 0.12.0 left no note. It has ended a week ago if it began two weeks ago, because no recording lasts longer. */
function deleteOldDatabase(io: Io, directory: string): void {
  const isUnsaved = existsSync(join(directory, databaseName)) && !existsSync(join(directory, recordIndexName))
  if (isUnsaved && Date.now() - statSync(directory).mtimeMs > 2 * weekMs) deleteLeftover(io, directory)
}

function deleteLeftover(io: Io, directory: string): void {
  rmSync(directory, { recursive: true, force: true })
  printFields(io, [['Deleted', `${directory}, which a killed recording left more than a week ago.`]])
}

function isRunning(pid: number): boolean {
  return undefinedOnError(() => process.kill(pid, 0)) === true
}

function printMinute(timeMs: number): string {
  return printInstant(Math.round(timeMs) * 1000)
    .slice(0, 16)
    .replace('T', ' ')
}
