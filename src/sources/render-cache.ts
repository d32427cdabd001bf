/** Keeps the output of helm and kubectl in the user's cache directory, keyed by everything that the tool reads. */
import { createHash, randomUUID } from 'node:crypto'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { dirname, join, relative, resolveLinks } from '#system/paths'
import { findProgram } from '#system/programs'
import { asWritten } from './path-spelling'

/** These directories are never part of a chart. `.git` can hold the token of a CI job. */
export const unrelatedNames: readonly string[] = ['.git', 'node_modules']

const maxAgeMilliseconds = 14 * 24 * 3600 * 1000

export function cacheDirectory(kind: 'renders' | 'downloads'): string {
  return join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'portolan', kind)
}

/** Git for Windows checks out CRLF, and a stored digest must be the same in every checkout of a commit. */
function withLineFeeds(text: string): string {
  return text.replaceAll('\r\n', '\n')
}

/** Returns the bytes of a file, with LF as the line end unless it is binary. As in Git, a NUL byte marks a binary file. */
function readWithLineFeeds(path: string): Buffer {
  const bytes = readFileSync(path)
  return bytes.includes(0) ? bytes : Buffer.from(withLineFeeds(bytes.toString('latin1')), 'latin1')
}

/** Hashes values. The line ends of their strings do not affect the result. */
export function digestOf(...values: readonly unknown[]): string {
  const text = JSON.stringify(values, (_, value) => (typeof value === 'string' ? withLineFeeds(value) : value))
  return createHash('sha256').update(text).digest('hex')
}

/** Hashes the names, relative to `root`, and the contents of files and of whole directories. It opens only the paths that `mayRead`. */
export function digestFiles(
  root: string,
  paths: readonly string[],
  mayRead = (_path: string): boolean => true,
  isSkipped = (name: string): boolean => unrelatedNames.includes(name),
  read: (path: string) => Buffer | string = readWithLineFeeds,
): string {
  const hash = createHash('sha256')
  const add = (path: string, parents: readonly string[]): void => {
    hash.update(`\0${asWritten(relative(root, path))}\0`)
    if (!mayRead(path)) return
    try {
      const stats = statSync(path)
      const content = stats.isFile() ? read(path) : undefined
      if (content !== undefined) hash.update(`${content.length}\0`).update(content)
      const real = stats.isDirectory() ? resolveLinks(path) : undefined
      if (real === undefined || parents.includes(real)) return
      for (const name of readdirSync(path).sort()) if (!isSkipped(name)) add(join(path, name), [...parents, real])
    } catch {
      hash.update('unreadable')
    }
  }
  for (const path of paths) add(path, [])
  return hash.digest('hex')
}

/** Like `digestFiles`, without documents, hidden files and the comment lines of YAML. A change to those does not touch a unit. */
export function digestSources(root: string, paths: readonly string[], mayRead?: (path: string) => boolean): string {
  const isSkipped = (name: string): boolean =>
    unrelatedNames.includes(name) || /^\.|^(?:README|LICENSE|CHANGELOG|NOTES)|^docs$|\.(?:md|png|svg)$/i.test(name)
  // Helm also runs the actions in a comment.
  const read = (path: string): Buffer | string =>
    /\.ya?ml$/.test(path)
      ? withLineFeeds(readFileSync(path, 'utf8')).replace(/^[ \t]*(?:#(?!.*\{\{).*)?\n/gm, '')
      : readWithLineFeeds(path)
  return digestFiles(root, paths, mayRead, isSkipped, read)
}

/** A cache that cannot be read or written only costs time. */
export async function withRenderCache(tool: string, inputs: string, render: () => Promise<string>): Promise<string> {
  const file = join(cacheDirectory('renders'), digestOf(identityOf(tool), inputs))
  const known = await readFile(file, 'utf8').catch(() => undefined)
  if (known !== undefined) return known
  const output = await render()
  await store(file, output).catch(() => undefined)
  return output
}

/** An upgrade replaces the executable. */
function identityOf(tool: string): unknown {
  const file = findProgram(tool)
  if (file === undefined) return tool
  const { size, mtimeMs } = statSync(file)
  return [file, size, mtimeMs]
}

const pruned = new Set<string>()

/** Rendered Secrets are in the output, so only the user can read the cache. */
async function store(file: string, output: string): Promise<void> {
  const directory = dirname(file)
  await mkdir(directory, { recursive: true, mode: 0o700 })
  const draft = `${file}.${randomUUID()}`
  await writeFile(draft, output, { mode: 0o600 })
  await rename(draft, file)
  if (pruned.has(directory)) return
  pruned.add(directory)
  for (const name of await readdir(directory)) {
    const path = join(directory, name)
    if ((await stat(path)).mtimeMs < Date.now() - maxAgeMilliseconds) await rm(path, { force: true })
  }
}
