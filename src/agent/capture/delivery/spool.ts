/** A bounded queue of reports, one file each. It falls back to memory when there is no directory or the disk is full. */

import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { gunzipSync, gzipSync } from 'node:zlib'
import { errorMessageOf, Failure } from '#base/failure'
import { tryRemoveFile } from '#sources/optional-files'
import { join } from '#system/paths'
import { restrictToOwner } from '#system/private-path'
import type { CaptureHealth } from '../capture-health'

export type Spool = {
  /** Returns false, and keeps nothing, if the queue is full. */
  readonly push: (json: string, flows: number) => boolean
  readonly peek: () => string | undefined
  readonly shift: () => void
  readonly length: () => number
  /** The flows that would not survive a restart. */
  readonly flowsInMemory: () => number
}

export type SpoolOptions = {
  readonly directory: string | undefined
  readonly maxBytes: number
  readonly maxMemoryBytes?: number
  /** Spools with the same counters share the limits. */
  readonly used?: { disk: number; memory: number }
}

/** The content is a file's path, or the compressed report itself. */
type Entry = { readonly content: string | Uint8Array; readonly bytes: number; readonly flows: number }

/** Spool format 1: POSITION-FLOWS.v1.json.gz. The gzip checksum detects a torn write. */
const fileName = /^(\d{16})-(\d+)\.v1\.json\.gz$/
const blockBytes = 4096

export function openSpool(
  { directory, maxBytes, maxMemoryBytes = 16 << 20, used = { disk: 0, memory: 0 } }: SpoolOptions,
  health: CaptureHealth,
): Spool {
  const found = directory === undefined ? [] : listFiles(directory)
  const entries: Entry[] = [...found]
  used.disk += found.reduce((sum, { bytes }) => sum + bytes, 0)
  let position = found.at(-1)?.position ?? 0

  function writeToDisk(compressed: Buffer, flows: number): boolean {
    const bytes = onDisk(compressed.length)
    if (directory === undefined || used.disk + bytes > maxBytes) return false
    position += 1
    const path = join(directory, `${String(position).padStart(16, '0')}-${flows}.v1.json.gz`)
    try {
      writeFileSync(path, compressed, { mode: 0o600 })
    } catch (error) {
      const cause = (error as NodeJS.ErrnoException).code ?? errorMessageOf(error)
      health.setProblem('spool', `cannot write to the spool ${directory} (${cause}); reports wait in memory`)
      tryRemoveFile(path)
      return false
    }
    health.setProblem('spool', undefined)
    entries.push({ content: path, bytes, flows })
    used.disk += bytes
    return true
  }

  function shift(): void {
    const entry = entries.shift()
    if (entry === undefined) return
    used[typeof entry.content === 'string' ? 'disk' : 'memory'] -= entry.bytes
    if (typeof entry.content === 'string') tryRemoveFile(entry.content)
  }

  return {
    push(json, flows) {
      const compressed = gzipSync(json, { level: 1 })
      if (writeToDisk(compressed, flows)) return true
      if (used.memory + compressed.length > maxMemoryBytes) return false
      // Store a copy, because zlib returns a view of a larger buffer.
      entries.push({ content: new Uint8Array(compressed), bytes: compressed.length, flows })
      used.memory += compressed.length
      return true
    },
    peek() {
      for (let entry = entries[0]; entry !== undefined; entry = entries[0]) {
        const { content, flows } = entry
        try {
          return gunzipSync(typeof content === 'string' ? readFileSync(content) : content).toString()
        } catch (error) {
          health.log.warn({ file: content, flows }, `skipped an unreadable spool file: ${errorMessageOf(error)}`)
          health.lost.spool_corrupt += Math.max(1, flows)
          shift()
        }
      }
      return undefined
    },
    shift,
    length: () => entries.length,
    flowsInMemory: () =>
      entries.reduce((sum, { content, flows }) => sum + (typeof content === 'string' ? 0 : flows), 0),
  }
}

function listFiles(directory: string): readonly (Entry & { readonly position: number })[] {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
    const names = readdirSync(directory).sort()
    // The kubelet creates a host path with the mode 755. A directory with other content is not the agent's to change.
    if (names.every((name) => fileName.test(name) || name.startsWith('hubble'))) restrictToOwner(directory)
    return names.flatMap((name) => {
      const match = fileName.exec(name)
      if (match === null) return []
      const content = join(directory, name)
      return { content, bytes: onDisk(statSync(content).size), position: Number(match[1]), flows: Number(match[2]) }
    })
  } catch (error) {
    throw new Failure(
      'usage.bad-argument',
      `--spool ${directory} is not a usable directory: ${errorMessageOf(error)}`,
      error,
    )
  }
}

function onDisk(bytes: number): number {
  return Math.ceil(bytes / blockBytes) * blockBytes
}
