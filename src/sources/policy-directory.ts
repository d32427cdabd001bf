/** Reads a directory of policy files, and writes files to it, all or none. */

import { isUtf8 } from 'node:buffer'
import {
  accessSync,
  chmodSync,
  constants,
  existsSync,
  lstatSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { decodeBytes, decodeEditable, encodingOf, notTextFailure } from '#base/decode-bytes'
import { badArgument, errorCodeOf, errorMessageOf, Failure, undefinedOnError } from '#base/failure'
import { deletedFile, isKustomization, mayHavePolicy } from '#policies/files/policy-manifest'
import { isDecisionsFile, isReviewFile } from '#policies/store/decisions'
import { basename, dirname, forbiddenCharacterIn, join, relative, resolveLinks } from '#system/paths'
import { explainFileError } from './explain-file-error'
import { listDirectory } from './list-directory'
import { makeDirectories } from './make-directories'
import { nameOnDisk } from './path-spelling'
import { isWithin } from './repository/boundary'
import { whyExcessive } from './repository/excessive-file'
import { type ReadBytes, textOfBytes } from './tree-reader'

/**
 * By path in the directory. A directory that does not exist yet is empty, and so is a skipped file.
 * `isReadOnly` allows the encodings that an edit would not preserve.
 */
export async function readPolicyFiles(
  directory: string,
  mayRead: (path: string) => boolean,
  isSkipped: (path: string) => boolean,
  isReadOnly: boolean,
  readBytes: ReadBytes,
): Promise<ReadonlyMap<string, string>> {
  if (!existsSync(directory)) return new Map()
  const { files, ignored } = await listDirectory(directory, (link) => {
    if (mayRead(link)) return true
    throw new Failure('input.unreadable', `${link} leads outside the repository, and is not read`)
  })
  const others = ignored.filter(
    (path) =>
      /^(?:portolan-decisions\.txt|Kustomization)$/.test(basename(path)) &&
      statSync(path, { throwIfNoEntry: false })?.isFile() !== false,
  )
  const texts = new Map<string, string>()
  for (const path of [...files.filter((one) => !one.endsWith('.gz')), ...others]) {
    if (isSkipped(path)) {
      texts.set(relative(directory, path), '')
      continue
    }
    const bytes = await readExplained(path, readBytes)
    const text = textOfBytes(bytes)
    const isUsed = isKustomization(path) || mayHavePolicy(text.replaceAll('\0', ''))
    if (isUsed && (isUtf8(bytes) ? text : decodeEditable(bytes, path)).includes('\0')) throw notTextFailure(path)
    // Kustomize reads only the first document of UTF-16, so an edit that converts the file could deploy further ones.
    if (isUsed && !isReadOnly && encodingOf(bytes) !== 'utf-8') throw notTextFailure(path)
    if (isUsed && /\r[^\r\n]/.test(text))
      throw new Failure('input.unreadable', `${path} ends lines with a carriage return alone; save it with LF or CRLF`)
    texts.set(relative(directory, path), text)
  }
  return texts
}

/** Throws for a path that cannot be told from an absent one by its existence: a broken link, an invalid name, or one that the user may not look up. */
export async function rejectUnreachable(path: string): Promise<void> {
  const character = forbiddenCharacterIn(path)
  if (character !== undefined) {
    const advice = character === '"' ? 'remove the backslash before the closing quote' : 'correct the path'
    throw badArgument(`${path} has the character ${character}, which Windows forbids in a name; ${advice}`)
  }
  try {
    if (lstatSync(path, { throwIfNoEntry: false }) !== undefined) statSync(path)
  } catch (error) {
    if (errorCodeOf(error) === 'ENOENT') throw badArgument(`${path} is a broken symbolic link; fix or delete it`)
    if (errorCodeOf(error) !== 'ENOTDIR') throw await explainFileError(path, error)
  }
}

/** An asynchronous read of a small file costs several times the CPU time. */
async function readExplained(path: string, readBytes: ReadBytes): Promise<Buffer> {
  try {
    return readBytes(path)
  } catch (error) {
    throw await explainFileError(path, error)
  }
}

/** Runs before anything parses or renders the files. */
export async function rejectExcessiveFiles(
  directory: string,
  isRead: (path: string) => boolean,
  readBytes: ReadBytes,
): Promise<void> {
  if (!existsSync(directory)) return
  const { files } = await listDirectory(directory, isRead)
  for (const path of files.filter((one) => !one.endsWith('.gz') && isRead(one))) {
    const reason = undefinedOnError(() => whyExcessive(path, readBytes))
    if (reason !== undefined)
      throw new Failure('input.too-large', `${path} ${reason}; change it, or list it under exclude in .portolan.yaml`)
  }
}

/** Throws if a file is no longer as it was read, because a review of the old text would overwrite the change. */
export function rejectChangedFiles(root: string, read: ReadonlyMap<string, string>, written: readonly string[]): void {
  for (const path of written) rejectOtherCase(root, path)
  for (const path of new Set([...read.keys(), ...written])) {
    const bytes = statSync(path, { throwIfNoEntry: false })?.isFile() ? readFileSync(path) : undefined
    if (bytes === undefined && !existsSync(path) && lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink())
      throw badArgument(`${path} is a broken symbolic link, so no file was written; fix or delete it`)
    if ((bytes && decodeBytes(bytes, { ignoreBOM: true })) !== read.get(path)) {
      if (read.has(path)) throw badArgument(`${path} changed during the review, so no file was written`)
      throw badArgument(
        `${path} exists, but is new or not deployed, so no file was written; list it in its kustomization, or delete it, and repeat the command`,
      )
    }
    if (bytes !== undefined && written.includes(path) && !isReviewFile(path) && !isUtf8(bytes))
      throw notTextFailure(path)
  }
}

/** Throws if the file or a directory below `root` exists in another letter case. A checkout on Windows or macOS cannot have both. */
function rejectOtherCase(root: string, path: string): void {
  if (isWithin(path, root) || dirname(path) === path) return
  rejectOtherCase(root, dirname(path))
  const name = nameOnDisk(dirname(path), basename(path))
  if (name !== basename(path))
    throw badArgument(`${path} differs from ${name} only in letter case, so no file was written; rename ${name}`)
}

/**
 * The process can be killed between two renames. A rule without its `wait` line would then allow a call for good,
 * and a default deny without its allow rules would cut everything off. A decision that moves reaches its new file first.
 */
function inSafeOrder(files: ReadonlyMap<string, string>): readonly (readonly [string, string])[] {
  const rankOf = (name: string): number => {
    if (isReviewFile(name)) return isDecisionsFile(name) ? 1 : 0
    return /^zz-|default-deny/.test(basename(name)) ? 3 : 2
  }
  return [...files].sort(([first], [second]) => rankOf(first) - rankOf(second))
}

/** Removes the temporary files of a process that was killed while it wrote. */
export function removeLeftovers(directories: Iterable<string>): void {
  for (const { path, writer } of temporaryFilesIn(directories))
    if (!isRunning(writer)) undefinedOnError(() => rmSync(path))
}

/** An older temporary file is a leftover, although a new process can have the id of its writer. */
const maxWriteMillis = 600_000

/** Throws if another process has prepared a write. Each looks after it has prepared its own, so two can never both go on. */
export function rejectOtherWriters(directories: Iterable<string>): void {
  const isRecent = (path: string): boolean =>
    Date.now() - (statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0) < maxWriteMillis
  const other = temporaryFilesIn(directories).find(
    ({ path, writer }) => writer !== process.pid && isRunning(writer) && isRecent(path),
  )
  if (other !== undefined)
    throw badArgument(
      `process ${other.writer} is writing to ${dirname(other.path)}, so no file was written; review again when it has finished`,
    )
}

function temporaryFilesIn(
  directories: Iterable<string>,
): readonly { readonly path: string; readonly writer: number }[] {
  return [...new Set(directories)].flatMap((directory) =>
    (undefinedOnError(() => readdirSync(directory)) ?? []).flatMap((name) => {
      const [, writer] = /^\..+\.(\d+)\.part$/.exec(name) ?? []
      return writer === undefined ? [] : { path: join(directory, name), writer: Number(writer) }
    }),
  )
}

function isRunning(pid: number): boolean {
  try {
    // Signal 0 only tests whether the process exists.
    return process.kill(pid, 0)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}

/** Throws if the permissions show that `writeFiles` would fail for one of these paths. */
export function rejectReadOnly(paths: Iterable<string>): void {
  for (const path of paths) {
    const exists = existsSync(path)
    if (exists && isReadOnlyFile(path)) throw badArgument(`${path} is read-only; make it writable`)
    let parent = dirname(exists ? resolveLinks(path) : path)
    while (!existsSync(parent) && dirname(parent) !== parent) parent = dirname(parent)
    if (!statSync(parent).isDirectory()) throw badArgument(`${path} cannot be written, because ${parent} is a file`)
    try {
      accessSync(parent, constants.W_OK)
    } catch (error) {
      throw badArgument(`${path} cannot be written: ${errorMessageOf(error)}`)
    }
  }
}

function isReadOnlyFile(path: string): boolean {
  return (statSync(path).mode & 0o222) === 0
}

/**
 * Keeps the mode of a file, and writes through a symbolic link. A file with the text `deletedFile` is deleted last.
 * `confirm` can still throw once the temporary files exist.
 */
export function writeFiles(directory: string, files: ReadonlyMap<string, string>, confirm?: () => void): void {
  if (files.size === 0) return
  const plans: { readonly path: string; readonly temporary: string; readonly old: Buffer | undefined }[] = []
  let renamed = 0
  try {
    for (const [name, text] of inSafeOrder(files)) {
      const exists = existsSync(join(directory, name))
      const path = exists ? resolveLinks(join(directory, name)) : join(directory, name)
      const temporary = join(dirname(path), `.${basename(path).slice(0, 200)}.${process.pid}.part`)
      plans.push({ path, temporary, old: exists ? readFileSync(path) : undefined })
      if (exists && isReadOnlyFile(path)) throw new RangeError(`${name} is read-only`)
      makeDirectories(dirname(path))
      writeFileSync(temporary, text)
      if (exists) chmodSync(temporary, statSync(path).mode)
    }
    confirm?.()
    for (const { temporary, path } of plans) {
      renameSync(temporary, path)
      renamed++
    }
    for (const [name, text] of files) if (text === deletedFile) rmSync(join(directory, name))
  } catch (error) {
    for (const [place, { path, temporary, old }] of plans.entries()) {
      if (existsSync(temporary)) rmSync(temporary)
      if (place < renamed) old === undefined ? rmSync(path) : writeFileSync(path, old)
    }
    if (error instanceof Failure) throw error
    throw new Failure(
      'usage.bad-argument',
      `${directory} cannot be written: ${errorMessageOf(error)}; ${adviceForWrite(error)}`,
      error,
    )
  }
  removeLeftovers(plans.map(({ path }) => dirname(path)))
}

function adviceForWrite(error: unknown): string {
  const { code } = error as NodeJS.ErrnoException
  return code === 'ENOSPC' || code === 'EDQUOT' ? 'free some space, and write again' : 'choose another directory'
}
