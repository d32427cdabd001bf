/** Opens the data directory of the embedded database under its lock. Existing data is replaced only on request. */
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { errorMessageOf, Failure } from '#base/failure'
import { dirname, join, resolve, resolveLinks } from '#system/paths'
import { restrictToOwner } from '#system/private-path'
import { type DirectoryLock, lockDirectory } from './directory-lock'
import { openEmbedded } from './embedded-engine'
import type { Engine } from './engine'
import { syncDirectory, syncTree } from './sync-files'
import { makeRoomToStart, roomOf } from './volume'

export type OpenedEmbeddedDatabase = { readonly engine: Engine; readonly notices: readonly string[] }

const databaseNames = /^(PG_VERSION|base|global|pg_\w+(\.conf)?|postgresql(\.auto)?\.conf|postmaster\.pid)$/
const otherNames = /^(lost\+found|portolan\.(lock.*|initializing)|unreadable-.+|(read|ingest|admin)\.token)$/
/** The PostgreSQL major version of PGlite 0.5. */
const ownVersion = '18'
/** A WAL segment is 16 MB. */
const minFreeBytes = 20_000_000
/** PostgreSQL needs these even when they are empty, and some backup tools copy only files. */
const emptyDirectories =
  `pg_commit_ts pg_dynshmem pg_logical/mappings pg_logical/snapshots pg_notify pg_replslot pg_serial
  pg_snapshots pg_stat pg_stat_tmp pg_subtrans pg_tblspc pg_twophase pg_wal/archive_status pg_wal/summaries`.split(
    /\s+/,
  )

export async function openDirectory(given: string, resetsUnreadable: boolean): Promise<OpenedEmbeddedDatabase> {
  let lock: DirectoryLock | undefined
  try {
    if (!existsSync(given)) {
      mkdirSync(given, { recursive: true, mode: 0o700 })
      await syncDirectory(dirname(resolve(given)))
    }
    const directory = resolveLinks(given)
    refuseForeign(directory)
    restrictToOwner(directory)
    makeRoomToStart(directory)
    lock = lockDirectory(directory)
    const { engine, notices } = await openLocked(directory, resetsUnreadable)
    for (const name of databaseFiles(directory)) restrictToOwner(join(directory, name))
    // This creates the reserve.
    engine.volume?.problem()
    return { engine: { ...engine, close: () => engine.close().finally(lock?.release) }, notices }
  } catch (error) {
    lock?.release()
    if (error instanceof Failure) throw error
    const advice = isOutOfSpace(given)
      ? 'its volume is full, so add at least 200 MB to it'
      : 'check the path, its permissions and the free space'
    throw new Failure(
      'database-refused',
      `cannot use the data directory ${given}: ${errorMessageOf(error)}; ${advice}`,
      error,
    )
  }
}

/** Rejects a directory with other content, so that a mistyped path cannot damage manifests or a PostgreSQL server's data. */
function refuseForeign(directory: string): void {
  if (!statSync(directory).isDirectory())
    throw new Failure('database-refused', `${directory} is a file; specify a directory`)
  const names = readdirSync(directory)
  const foreign = names.filter((name) => !databaseNames.test(name) && !otherNames.test(name))
  if (foreign.length > 0) {
    throw new Failure(
      'database-refused',
      `the directory ${directory} contains other files (${foreign.slice(0, 3).join(', ')}); use an empty or new directory`,
    )
  }
  const version = names.includes('PG_VERSION') ? readFileSync(join(directory, 'PG_VERSION'), 'utf8').trim() : ''
  if (version === '' || version === ownVersion) return
  throw new Failure(
    'database-refused',
    `${directory} contains PostgreSQL ${version} data, but the embedded database is version ${ownVersion}; use another directory`,
  )
}

async function openLocked(directory: string, resetsUnreadable: boolean): Promise<OpenedEmbeddedDatabase> {
  if (databaseFiles(directory).length === 0 || existsSync(markerOf(directory)))
    return { engine: await create(directory), notices: [] }
  try {
    // Without this file PGlite would create a new database over the existing one.
    statSync(join(directory, 'PG_VERSION'))
    for (const name of emptyDirectories) mkdirSync(join(directory, name), { recursive: true })
    return { engine: await openSynced(directory), notices: [] }
  } catch (error) {
    if (isHostProblem(directory, errorMessageOf(error))) throw error
    const problem = `the database in ${directory} did not open (${errorMessageOf(error)})`
    if (!resetsUnreadable) {
      const advice =
        'Restore a backup with "portolan restore FILE --data NEW_DIR", or add --reset-unreadable-data to set the files aside and start empty'
      throw new Failure('database-refused', `${problem}. ${advice}`, error)
    }
    const aside = join(directory, `unreadable-${new Date().toISOString().replaceAll(/[:.]/g, '-')}`)
    mkdirSync(aside, { mode: 0o700 })
    for (const name of databaseFiles(directory)) renameSync(join(directory, name), join(aside, name))
    return {
      engine: await create(directory),
      notices: [`${problem}; it was moved to ${aside}, and the broker starts empty`],
    }
  }
}

/**
 * Creates a database. A marker file exists meanwhile, to distinguish an interrupted first start, which holds no data, from
 * a damaged database.
 */
async function create(directory: string): Promise<Engine> {
  writeFileSync(markerOf(directory), '')
  await syncDirectory(directory)
  for (const name of databaseFiles(directory)) rmSync(join(directory, name), { recursive: true })
  return openSynced(directory)
}

async function openSynced(directory: string): Promise<Engine> {
  const engine = await openEmbedded(directory)
  try {
    await engine.query({ text: 'select count(*) from pg_class' })
    // PostgreSQL flushes only its own writes, not files that were just unpacked or copied here.
    await syncTree(directory)
    rmSync(markerOf(directory), { force: true })
    await syncDirectory(directory)
    return engine
  } catch (error) {
    await engine.close().catch(() => undefined)
    throw error
  }
}

function isHostProblem(directory: string, reason: string): boolean {
  const causes =
    /No space left|Permission denied|Read-only|Too many open files|out of memory|E(NOSPC|ACCES|PERM|ROFS|MFILE|NOMEM)\b/i
  return causes.test(reason) || isOutOfSpace(directory)
}

function isOutOfSpace(directory: string): boolean {
  return (roomOf(directory)?.freeBytes ?? minFreeBytes) < minFreeBytes
}

const markerOf = (directory: string): string => join(directory, 'portolan.initializing')
const databaseFiles = (directory: string): string[] => readdirSync(directory).filter((name) => databaseNames.test(name))
