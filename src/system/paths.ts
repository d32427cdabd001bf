/**
 * The functions of `node:path`, with forward slashes in their results on every system. Windows accepts such paths too, so
 * the rest of Portolan can split, match, hash and print a path in one way. No other source file imports `node:path`.
 */
import { readdirSync, realpathSync } from 'node:fs'
import native from 'node:path'

export const { basename, delimiter, extname, isAbsolute, posix } = native

/** Converts a path that the user or the operating system supplied. Outside Windows, a backslash is part of a name. */
export function withSlashes(path: string): string {
  return native.sep === '/' ? path : path.replaceAll(native.sep, '/')
}

/** Returns a path as the other programs of this system write it. */
export function nativePathOf(path: string): string {
  return path.replaceAll('/', native.sep)
}

/** Returns the first character of a path that this system does not allow in a name. */
export function forbiddenCharacterIn(path: string): string | undefined {
  return native.sep === '/' ? undefined : /["*<>?|]/.exec(path.slice(native.parse(path).root.length))?.[0]
}

export function join(...parts: readonly string[]): string {
  return withSlashes(native.join(...parts))
}

/** Returns what the path of each file in a directory starts with. That is empty for the current directory. */
export function pathPrefixOf(directory: string): string {
  return join(directory, 'x').slice(0, -1)
}

export function resolve(...parts: readonly string[]): string {
  const [only = '', second] = parts
  if (native.sep !== '/' || second !== undefined || !isNormal(only)) return withSlashes(native.resolve(...parts))
  const directory = process.cwd()
  return directory === '/' ? `/${only}` : `${directory}/${only}`
}

export function absolutePathOf(path: string): string {
  return resolve(path)
}

/** Returns the start of an absolute path, such as `/` or `C:/`, with a drive letter in uppercase. */
export function rootOf(path: string): string {
  return withSlashes(native.parse(path).root).replace(/^[a-z]:/, (drive) => drive.toUpperCase())
}

export function relative(from: string, to: string): string {
  const rest = from === '.' ? to : from !== '' && to.startsWith(`${from}/`) ? to.slice(from.length + 1) : ''
  return isNormal(rest) ? rest : withSlashes(native.relative(from, to))
}

/**
 * True for a relative path that no system would rewrite.
 * A command resolves each of thousands of listed files several times, and `node:path` normalizes it anew each time.
 */
function isNormal(path: string): boolean {
  return !/(?:^|\/)\.{0,2}(?:\/|$)|[\\:]/.test(path)
}

export function dirname(path: string): string {
  return withSlashes(native.dirname(path))
}

/** Returns the absolute path without symbolic links. Throws if the path does not exist. */
export function resolveLinks(path: string): string {
  return withSlashes(realpathSync.native(path))
}

/** Returns the relative path of every file and directory below a directory. */
export function listRecursively(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).map(withSlashes)
}
