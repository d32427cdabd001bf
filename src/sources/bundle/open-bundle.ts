/** Opens a path as one text, or as the files of an archive or a directory. */

import { createReadStream } from 'node:fs'
import { access, constants, open, realpath, stat } from 'node:fs/promises'
import { dirname, join, relative, withSlashes } from '#system/paths'
import { archiveFormatOf, unpackedHead } from '../decode-text'
import { explainFileError } from '../explain-file-error'
import { listDirectory } from '../list-directory'
import { peek } from '../peek-stream'
import type { Progress } from '../progress'
import { type ArchiveFile, archiveFiles } from '../read-archive'
import {
  archiveRemedy,
  type FileContent,
  filesOfBuffer,
  kindOfPath,
  openStdin,
  printMegabytes,
  type ReadOptions,
  readPath,
  readTreeFile,
} from '../read-text'
import { isSideline } from '../repository/find-units'
import { logName, objectsName } from './read-bundle'

type Opened = FileContent | { readonly name: string; readonly files: AsyncIterable<ArchiveFile> }

export async function openFileOrArchive(path: string, options: ReadOptions, progress: Progress): Promise<Opened> {
  const name = path === '-' ? 'standard input' : path
  const isFile = path !== '-' && (await kindOfPath(path)) === 'file'
  const { head, whole, close } = await peek(
    path === '-' ? openStdin(options, progress) : createReadStream(path),
    4096,
  ).catch(async (error) => {
    throw await explainFileError(name, error)
  })
  const fileSize = isFile ? (await stat(path)).size : 0
  let done = 0
  async function* counted(): AsyncGenerator<Uint8Array> {
    for await (const chunk of whole) {
      done += chunk.length
      progress.report(() => `reading ${name}: ${printMegabytes(done)} MB so far`)
      yield chunk
    }
  }
  const size = (): number => Math.max(fileSize, done)
  const named = { name, remedy: archiveRemedy }
  if (archiveFormatOf(unpackedHead(head)) === 'tar')
    return { name, files: archiveFiles({ tar: counted(), size }, named) }
  if (isFile) await close()
  if (isFile && archiveFormatOf(head) === 'zip') return { name, files: archiveFiles({ zip: path, size }, named) }
  const content = await readPath(path, options, progress, isFile ? undefined : whole)
  const files = filesOfBuffer(content)
  return files === undefined ? content : { name, files }
}

/** Logs beside pods from a cluster show a bundle, even if it also has the files of a repository. */
export async function isBundleDirectory(directory: string): Promise<boolean> {
  const { files, ignored } = await listDirectory(directory, () => false).catch(() => ({ files: [], ignored: [] }))
  const isOwn = (file: string): boolean => !isSideline(relative(directory, dirname(file)))
  if (![...files, ...ignored].some((file) => logName.test(file) && isOwn(file))) return false
  for (const file of files.filter((one) => objectsName.test(one) && isOwn(one))) {
    const handle = await open(file).catch(() => undefined)
    const read = await handle?.read(Buffer.alloc(65_536)).finally(() => handle.close())
    const start = read?.buffer.toString('latin1', 0, read.bytesRead) ?? ''
    if (/\buid"?:/.test(start) && /\bpodIP"?:/.test(start)) return true
  }
  return false
}

export async function filesOfDirectory(
  directory: string,
  names: readonly string[],
  options: ReadOptions,
  progress: Progress,
): Promise<readonly ArchiveFile[]> {
  const root = await realpath(directory)
  return names.map((name) => {
    const path = relative(directory, name)
    return {
      name,
      path,
      open: () => openRegularFile(join(root, path)),
      read: () => readTreeFile(name, options, progress),
    }
  })
}

/** In a stranger's bundle, a link could name any file. */
async function openRegularFile(path: string): ReturnType<ArchiveFile['open']> {
  try {
    const [real, stats] = await Promise.all([realpath(path), stat(path), access(path, constants.R_OK)])
    return withSlashes(real) === path && stats.isFile()
      ? createReadStream(path, { highWaterMark: Math.min(stats.size + 1, 1 << 20) })
      : undefined
  } catch {
    return undefined
  }
}
