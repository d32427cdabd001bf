/** Starts PGlite with a working fsync, so that a committed transaction survives a power cut. */
import fs from 'node:fs'
import { PGlite } from '@electric-sql/pglite'
import { NodeFS } from '@electric-sql/pglite/nodefs'
import { columnParsers } from './column-parsers'
import type { WorkerStart } from './worker-messages'

export function openPglite({ directory, template }: WorkerStart): Promise<PGlite> {
  const settings = [
    // By default the WAL grows to 300 MB.
    ...['max_wal_size=96MB', 'min_wal_size=32MB', 'work_mem=64MB', 'timezone=UTC', 'jit=off'],
    // A query locks every day's partition and its indexes.
    'max_locks_per_transaction=256',
    // Emscripten's fdatasync, the default method, does nothing and has no hook.
    ...(directory === undefined ? [] : ['fsync=on', 'wal_sync_method=fsync']),
  ]
  return PGlite.create({
    ...(directory !== undefined && { fs: new SyncingFs(directory) }),
    ...(template !== undefined && { loadDataDir: new Blob([fs.readFileSync(template)]) }),
    startParams: [...PGlite.defaultStartParams, ...settings.flatMap((setting) => ['-c', setting])],
    parsers: { ...columnParsers },
  })
}

type Emscripten = {
  readonly NODEFS: {
    readonly stream_ops: { fsync?: (stream: { readonly nfd: number }) => number }
    readonly tryFSOperation: (operation: () => void) => void
  }
}

/** Emscripten calls `stream_ops.fsync` if a file system has it. Its Node file system does not (PGlite 0.5.17). */
class SyncingFs extends NodeFS {
  override async init(...args: Parameters<NodeFS['init']>): ReturnType<NodeFS['init']> {
    const { emscriptenOpts } = await super.init(...args)
    return { emscriptenOpts: { ...emscriptenOpts, preRun: [...(emscriptenOpts.preRun ?? []), addFsync] } }
  }
}

function addFsync(module: unknown): void {
  const { NODEFS } = module as Emscripten
  NODEFS.stream_ops.fsync = ({ nfd }) => {
    if (process.platform !== 'win32' || fs.fstatSync(nfd).isFile()) NODEFS.tryFSOperation(() => fs.fsyncSync(nfd))
    return 0
  }
}
