/** Error messages for unreadable paths, with the closest existing path for a missing one. */

import { readdir } from 'node:fs/promises'
import { editDistance } from '#base/closest-name'
import { errorCodeOf, errorMessageOf, Failure } from '#base/failure'
import { basename, dirname, join } from '#system/paths'

export async function explainFileError(path: string, error: unknown): Promise<Failure> {
  const code = errorCodeOf(error)
  if (code === 'ENOENT' || code === 'ENOTDIR') return explainMissing(path, error)
  if (code === 'EACCES' || code === 'EPERM') {
    return new Failure('input.unreadable', `${path} is not readable by this user; change its permissions`, error)
  }
  return new Failure('input.unreadable', `${path} cannot be read (${errorMessageOf(error)}); check the file`, error)
}

async function explainMissing(path: string, cause: unknown): Promise<Failure> {
  const directory = dirname(path)
  const names = await readdir(directory).catch(() => undefined)
  if (names?.includes(basename(path)) === true) {
    const message = `${path} is a broken symbolic link; fix or delete it`
    return new Failure('input.unreadable', message, cause)
  }
  const nearest = names === undefined ? undefined : findNearest(basename(path), names)
  const remedy =
    names === undefined
      ? `the directory ${directory} does not exist either; check the path`
      : nearest === undefined
        ? 'check the path'
        : `did you mean ${join(directory, nearest)}?`
  return new Failure('input.unreadable', `there is no file or directory ${path}; ${remedy}`, cause)
}

/**
 * Prefers the same name with another extension, then one with at most one edit per four characters. Hidden files match
 * only hidden names.
 */
function findNearest(wanted: string, names: readonly string[]): string | undefined {
  const sorted = names.filter((name) => name.startsWith('.') === wanted.startsWith('.')).sort()
  const sameStem = sorted.find((name) => stemOf(name) === stemOf(wanted))
  if (sameStem !== undefined) return sameStem
  const max = Math.max(1, Math.floor(stemOf(wanted).length / 4))
  const near = sorted.map((name) => ({
    name,
    distance: editDistance(stemOf(name), stemOf(wanted)),
  }))
  return near.filter(({ distance }) => distance <= max).sort((a, b) => a.distance - b.distance)[0]?.name
}

function stemOf(name: string): string {
  return name.toLowerCase().replace(/(?:\.(?:ya?ml|json|txt))?(?:\.gz)?$/, '')
}
