/** Reads a directory of policy files, and writes files to it, all or none. */
import { chmodSync, existsSync, readFileSync, realpathSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { basename, dirname, join, relative, sep } from 'node:path'
import { badArgument, errorMessageOf, Failure } from '#base/failure'
import { isKustomization, mayHavePolicy } from '#policies/files/policy-manifest'
import { explainFileError } from './explain-file-error'
import { listDirectory } from './list-directory'
import { makeDirectories } from './make-directories'

/** By path in the directory. A directory that does not exist yet is empty. */
export async function readPolicyFiles(
  directory: string,
  mayRead: (path: string) => boolean,
): Promise<ReadonlyMap<string, string>> {
  if (!existsSync(directory)) return new Map()
  const { files, ignored } = await listDirectory(directory, (link) => {
    if (mayRead(link)) return true
    throw new Failure('input.unreadable', `${link} leads outside the repository, and is not read`)
  })
  const others = ignored.filter(
    (path) => /^(?:portolan-decisions\.txt|Kustomization)$/.test(basename(path)) && statSync(path).isFile(),
  )
  const texts = new Map<string, string>()
  for (const path of [...files.filter((one) => !one.endsWith('.gz')), ...others]) {
    const bytes = await readFile(path).catch(async (error: unknown) => {
      throw await explainFileError(path, error)
    })
    const text = bytes.toString()
    const isText = !text.includes('\0') && bytes.equals(Buffer.from(text))
    // An edit would lose the bytes that do not decode.
    const isUsed = isKustomization(path) || mayHavePolicy(text.replaceAll('\0', ''))
    if (isUsed && !isText) throw new Failure('input.unreadable', `${path} is not UTF-8 text; save it as UTF-8`)
    if (isUsed && /\r[^\r\n]/.test(text))
      throw new Failure('input.unreadable', `${path} ends lines with a carriage return alone; save it with LF or CRLF`)
    texts.set(relative(directory, path).replaceAll(sep, '/'), text)
  }
  return texts
}

/** Throws if a file is no longer as it was read, because a review of the old text would overwrite the change. */
export function rejectChangedFiles(read: ReadonlyMap<string, string>, written: readonly string[]): void {
  for (const path of new Set([...read.keys(), ...written])) {
    const bytes = statSync(path, { throwIfNoEntry: false })?.isFile() ? readFileSync(path) : undefined
    if (bytes?.toString() !== read.get(path)) {
      const change = read.has(path) ? 'changed during the review' : 'exists, but is new or not deployed'
      throw badArgument(`${path} ${change}, so no file was written`)
    }
    if (written.includes(path) && bytes?.equals(Buffer.from(bytes.toString())) === false)
      throw new Failure('input.unreadable', `${path} is not UTF-8 text; save it as UTF-8`)
  }
}

/** Keeps the mode of a file, and writes through a symbolic link. */
export function writeFiles(directory: string, files: ReadonlyMap<string, string>): void {
  if (files.size === 0) return
  const plans: { readonly path: string; readonly temporary: string; readonly old: Buffer | undefined }[] = []
  let renamed = 0
  try {
    for (const [name, text] of files) {
      const exists = existsSync(join(directory, name))
      const path = exists ? realpathSync(join(directory, name)) : join(directory, name)
      const temporary = join(dirname(path), `.${basename(path).slice(0, 200)}.${process.pid}.part`)
      plans.push({ path, temporary, old: exists ? readFileSync(path) : undefined })
      if (exists && (statSync(path).mode & 0o222) === 0) throw new RangeError(`${name} is read-only`)
      makeDirectories(dirname(path))
      writeFileSync(temporary, text)
      if (exists) chmodSync(temporary, statSync(path).mode)
    }
    for (const { temporary, path } of plans) {
      renameSync(temporary, path)
      renamed++
    }
  } catch (error) {
    for (const [place, { path, temporary, old }] of plans.entries()) {
      if (existsSync(temporary)) rmSync(temporary)
      if (place < renamed) old === undefined ? rmSync(path) : writeFileSync(path, old)
    }
    throw new Failure(
      'usage.bad-argument',
      `${directory} cannot be written: ${errorMessageOf(error)}; choose another directory`,
      error,
    )
  }
}
