/** Reads and verifies a backup file in constant memory. */
import { createReadStream } from 'node:fs'
import { pipeline } from 'node:stream'
import { createGunzip } from 'node:zlib'
import { Compile } from 'typebox/compile'
import { Failure } from '#base/failure'
import { isRecord } from '#base/json'
import {
  BackupChunk,
  BackupHeader,
  BackupTrailer,
  backupFormatVersion,
  backupTables,
  optionalTables,
  restorableSchemas,
} from './format'

export type VerifiedBackup = {
  readonly path: string
  /** Row counts by table. */
  readonly rows: ReadonlyMap<string, number>
  readonly days: readonly string[]
}

export async function verifyBackup(path: string): Promise<VerifiedBackup> {
  const counts = new Map<string, number>()
  const days = new Set<string>()
  for await (const { table, columns, rows } of readChunks(path)) {
    counts.set(table, (counts.get(table) ?? 0) + rows.length)
    if (table === 'flows') for (const row of rows) days.add(row[columns.indexOf('day')] ?? '')
  }
  if ([...days].some((day) => !/^\d{4}-\d\d-\d\d$/.test(day) || Number.isNaN(Date.parse(day))))
    throw invalid(path, 'a flow has an invalid day')
  return { path, rows: counts, days: [...days] }
}

/** Throws after the last chunk if the file is incomplete or its gzip checksum is wrong. */
export async function* readChunks(path: string): AsyncGenerator<BackupChunk> {
  const [chunk, trailer] = [Compile(BackupChunk), Compile(BackupTrailer)]
  let line = 0
  let rows = 0
  let expected: number | undefined
  for await (const read of readValues(path)) {
    const table = isRecord(read) ? (read.addedTable ?? read.watchTable) : undefined
    const value: unknown = isRecord(read) && table !== undefined ? { ...read, table } : read
    if (++line === 1) checkHeader(path, value)
    else if (trailer.Check(value) && !('table' in value))
      expected =
        value.totalRows +
        (value.optionalRows ?? 0) +
        (value.laterRows ?? 0) +
        (value.addedRows ?? 0) +
        (value.watchRows ?? 0)
    else if (
      chunk.Check(value) &&
      (backupTables.includes(value.table) || optionalTables.includes(value.table)) &&
      value.rows.every((row) => row.length === value.columns.length)
    ) {
      rows += value.rows.length
      yield value
    } else throw invalid(path, `line ${line} is malformed`)
  }
  if (expected !== rows) throw invalid(path, 'the file is truncated')
}

function checkHeader(path: string, value: unknown): void {
  if (!Compile(BackupHeader).Check(value)) throw invalid(path, 'the file was not written by portolan backup')
  if (value.version === backupFormatVersion && restorableSchemas.includes(value.schema)) return
  throw invalid(
    path,
    `it has format ${value.version} and schema ${JSON.stringify(value.schema)}; use the Portolan version that wrote it, or a newer one`,
  )
}

async function* readValues(path: string): AsyncGenerator<unknown> {
  let rest = ''
  try {
    // An error also destroys the last stream, so the loop receives it.
    for await (const text of pipeline(createReadStream(path), createGunzip(), () => undefined).setEncoding('utf8')) {
      const lines = (text as string).split('\n')
      lines[0] = rest + lines[0]
      rest = lines.pop() ?? ''
      for (const line of lines) yield JSON.parse(line)
    }
  } catch (error) {
    const { code, message, syscall } = error as NodeJS.ErrnoException
    if (code === 'Z_BUF_ERROR') throw invalid(path, 'the file is truncated')
    throw invalid(path, syscall === undefined ? 'the file is damaged, or was not written by portolan backup' : message)
  }
}

function invalid(path: string, reason: string): Failure {
  return new Failure('input.unreadable', `cannot use the backup ${path}: ${reason}`)
}
