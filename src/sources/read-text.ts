/** Reads a whole file, pipe or standard input (`-`), decompressing gzip. */

import { createReadStream, readFileSync, statSync } from 'node:fs'
import { open, stat } from 'node:fs/promises'
import { Readable } from 'node:stream'
import { Failure, undefinedOnError } from '#base/failure'
import { compareText } from '#base/text'
import type { buildCluster } from '#objects/manifests/build-cluster'
import type { parseManifestText } from '#objects/manifests/parse-text'
import type { SavedLog } from './bundle/saved-log'
import { type DecodedInput, decodeText, type InputName, inputTooLargeFailure, maxInputBytes } from './decode-text'
import { explainFileError } from './explain-file-error'
import { type Progress, startProgress } from './progress'
import { type ArchiveFile, archiveFiles } from './read-archive'
import type { ReadBytes } from './tree-reader'

/** A release of Helm or Argo CD. `charts` are the names in its labels, and `objects` have the form `Kind name`. */
export type InstalledRelease = Readonly<
  Record<'owner' | 'name' | 'namespace', string> & Record<'charts' | 'objects', readonly string[]>
> & {
  readonly isReviewed?: boolean
  /** Only the settings have it. */
  readonly isPlanned?: boolean
  /** Identifies the values that it gets although they name no release. Another release can get them too. */
  readonly valueIds?: readonly string[] | undefined
}

export type ReadOptions = {
  /** A chart that nothing in the repository deploys is rendered as those of these releases that come from it. */
  readonly releases?: readonly InstalledRelease[]
  /** In a repository with alternatives, also leaves out examples, and copies of the application in other namespaces. */
  readonly skipsCopies?: boolean
  /** Values files for the charts in a directory. */
  readonly values?: readonly string[] | undefined
  /** The release name of a chart at the root of the repository. Defaults to the name of that directory. */
  readonly rootName?: string | undefined
  /** A directory of chart archives. */
  readonly charts?: string | undefined
  readonly download?: boolean | undefined
  /** Reads a directory that is a repository or a source tree as its units, as `check` does. */
  readonly findsUnits?: boolean
  /** Reads a directory within the boundary and the settings of a repository, even if it has only plain manifests. */
  readonly isRepository?: true
  /** A directory in the repository that the caller reads too, so that nothing in it counts as left out. */
  readonly alsoRead?: string | undefined
  /** Receives the logs that the input has. Without it, they are not read. */
  readonly savedLogs?: SavedLog[] | undefined
  /** Renders a kustomization without a listed manifest that does not exist, such as a Secret that is kept out of Git. */
  readonly omitsAbsentFiles?: boolean | undefined
  readonly parse?: typeof parseManifestText
  readonly build?: typeof buildCluster
  /** Reads the files of a source tree. Without it, each use of a file reads it again. */
  readonly readBytes?: ReadBytes | undefined
  readonly stdin?: AsyncIterable<Uint8Array>
  /** Receives progress messages. Defaults to standard error. */
  readonly say?: (sentence: string) => void
  /** A monotonic time in milliseconds. */
  readonly now?: () => number
  /** The advice for an oversized input. Defaults to the advice for manifests. */
  readonly remedy?: string
  /** The release namespace for a Helm chart. */
  readonly namespace?: string | undefined
}

export const archiveRemedy = 'extract the files that you need'
const objectsRemedy = 'split it into several files, or export fewer kinds or namespaces with kubectl get'

/** `name` is the input's name in messages. */
export type FileContent = { readonly name: string; readonly size: number; readonly decoded: DecodedInput }

/** Throws a `Failure` if the path is unreadable or is not text. */
export async function readText(path: string, options: ReadOptions = {}): Promise<string> {
  const remedy = 'check that it is the right file, or extract the part that you need'
  const read = await readPath(path, { ...options, remedy }, progressFromOptions(options))
  const [only, ...others] = await archiveMembersOf(read)
  if (only !== undefined && others.length === 0) return requireTextContent(only)
  throw new Failure('input.unreadable', `${read.name} must contain exactly one file; extract the one that you need`)
}

/** The files of an archive, or the input itself. */
export async function archiveMembersOf(read: FileContent, wanted?: RegExp): Promise<readonly FileContent[]> {
  const files = filesOfBuffer(read)
  if (files === undefined) return [read]
  const members: FileContent[] = []
  for await (const file of files) if (wanted?.test(file.path) !== false) members.push(await file.read())
  return members.sort((a, b) => compareText(a.name, b.name))
}

/** Undefined unless the content is an archive. */
export function filesOfBuffer({ name, size, decoded }: FileContent): AsyncIterable<ArchiveFile> | undefined {
  if (decoded.kind === 'text' || decoded.archive === undefined) return undefined
  const { format, bytes } = decoded.archive
  const source = format === 'tar' ? { tar: Readable.from(bytes) } : { zip: bytes }
  return archiveFiles({ ...source, size: () => size }, { name, remedy: archiveRemedy })
}

export function requireTextContent({ name, decoded }: FileContent): string {
  if (decoded.kind === 'text') return decoded.text
  throw new Failure('input.unreadable', `${name} ${decoded.message}`)
}

export function progressFromOptions({ say, now }: ReadOptions): Progress {
  return startProgress({
    say: say ?? ((sentence) => process.stderr.write(`${sentence}\n`)),
    now: now ?? (() => performance.now()),
    isPeriodic: now !== undefined || process.env.PORTOLAN_PROGRESS !== '0',
    isTerminal: now !== undefined || process.env.PORTOLAN_PROGRESS === '1' || process.stderr.isTTY === true,
  })
}

/** For callers that share one progress reporter over several files and can skip non-text files. */
export async function readPath(
  path: string,
  options: ReadOptions,
  progress: Progress,
  stream = path === '-' ? openStdin(options, progress) : undefined,
): Promise<FileContent> {
  const name = path === '-' ? 'standard input' : path
  const named = { name, remedy: options.remedy ?? objectsRemedy }
  const bytes = await (stream ? readStream(stream, named, progress) : readFile(path, named, progress)).catch(
    async (error) => {
      throw error instanceof Failure ? error : await explainFileError(name, error)
    },
  )
  return { name, size: bytes.length, decoded: await decodeText(bytes, named) }
}

export function openStdin({ stdin = process.stdin }: ReadOptions, progress: Progress): AsyncIterable<Uint8Array> {
  if (stdin === process.stdin && process.stdin.isTTY) {
    progress.announce('reading objects from standard input; end them with Ctrl-D')
  }
  return stdin
}

/** Classifies a path. A file that reports size zero is treated as a stream, because it may still have content. */
export async function kindOfPath(path: string): Promise<'folder' | 'file' | 'stream'> {
  try {
    const stats = await stat(path)
    return stats.isDirectory() ? 'folder' : stats.isFile() && stats.size > 0 ? 'file' : 'stream'
  } catch (error) {
    throw await explainFileError(path, error)
  }
}

/** Up to this size, the five trips to the thread pool cost more than the read. */
const smallFileBytes = 256 * 1024

/** Returns undefined for anything else, and for an error, which the asynchronous read then explains. */
function readSmallFile(path: string, readBytes: ReadBytes = readFileSync): Buffer | undefined {
  return undefinedOnError(() => {
    const stats = statSync(path)
    return stats.isFile() && stats.size > 0 && stats.size <= smallFileBytes ? readBytes(path) : undefined
  })
}

/** For a file of a source tree, which can have thousands. It blocks the event loop while it reads a small one. */
export async function readTreeFile(path: string, options: ReadOptions, progress: Progress): Promise<FileContent> {
  const bytes = readSmallFile(path, options.readBytes)
  if (bytes === undefined) return readPath(path, options, progress)
  progress.report(() => `reading ${path}`)
  const decoded = await decodeText(bytes, { name: path, remedy: options.remedy ?? objectsRemedy })
  return { name: path, size: bytes.length, decoded }
}

async function readFile(path: string, named: InputName, progress: Progress): Promise<Buffer> {
  const kind = await kindOfPath(path)
  if (kind === 'folder') {
    throw new Failure('input.unreadable', `${path} is a directory; specify a file`)
  }
  return kind === 'file' ? readWhole(path, named, progress) : readStream(createReadStream(path), named, progress)
}

const chunkBytes = 32 * 1024 * 1024

async function readWhole(path: string, { remedy }: InputName, progress: Progress): Promise<Buffer> {
  const handle = await open(path)
  try {
    const { size } = await handle.stat()
    if (size > maxInputBytes) throw inputTooLargeFailure(path, remedy)
    const buffer = Buffer.allocUnsafe(size)
    let filled = 0
    while (filled < size) {
      const { bytesRead } = await handle.read(buffer, filled, Math.min(chunkBytes, size - filled), filled)
      if (bytesRead === 0) break
      filled += bytesRead
      const done = filled
      progress.report(
        () => `reading ${path}${size < 1e6 ? '' : `: ${printMegabytes(done)} of ${printMegabytes(size)} MB`}`,
      )
    }
    return buffer.subarray(0, filled)
  } finally {
    await handle.close()
  }
}

export async function readStream(
  stream: AsyncIterable<Uint8Array>,
  { name, remedy }: InputName,
  progress: Progress,
): Promise<Buffer> {
  const chunks: Uint8Array[] = []
  let size = 0
  for await (const chunk of stream) {
    size += chunk.length
    if (size > maxInputBytes) throw inputTooLargeFailure(name, remedy)
    chunks.push(chunk)
    const done = size
    progress.report(() => `reading ${name}: ${printMegabytes(done)} MB so far`)
  }
  return Buffer.concat(chunks)
}

export function printMegabytes(bytes: number): string {
  return bytes < 1e6 ? (bytes / 1e6).toFixed(1) : String(Math.round(bytes / 1e6))
}
