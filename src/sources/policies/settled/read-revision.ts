/** Compares the files of a checkout with a commit. It only lists Git's objects, so it runs no filter or hook of the repository. */

import { createHash } from 'node:crypto'
import { lstatSync, readFileSync, readlinkSync } from 'node:fs'
import { undefinedOnError } from '#base/failure'
import { getOrAdd } from '#base/get-or-add'
import { join, relative, resolveLinks } from '#system/paths'
import { readProgramOutput } from '#system/programs'
import { maxInputBytes } from '../../decode-text'
import { isFile } from '../../optional-files'
import type { PieceInputs } from '../piece-inputs'

/** The id of each file's content, by its path relative to the repository. */
export type Revision = ReadonlyMap<string, string>

/** Returns undefined if no checkout among `roots` has the commit, as after a shallow clone, or if Git is not installed. */
export async function readRevision(roots: readonly string[], commit: string): Promise<Revision | undefined> {
  // A partial clone would otherwise fetch what it lacks.
  const env = { ...process.env, GIT_NO_LAZY_FETCH: '1', GIT_ALLOW_PROTOCOL: 'none', GIT_TERMINAL_PROMPT: '0' }
  for (const cwd of roots) {
    const args = ['-c', 'safe.bareRepository=explicit', 'ls-tree', '-r', '-z', commit]
    const listing = await readProgramOutput('git', args, { cwd, env, maxBuffer: maxInputBytes }).catch(() => '')
    const entries = [...listing.matchAll(/ ([\da-f]{40})\t([^\0]+)/g)].map(
      ([, id = '', name = '']) => [name, id] as const,
    )
    if (entries.length > 0) return new Map(entries)
  }
  return undefined
}

export type HashedFiles = {
  /** Returns the inputs whose content the revision does not have, and those that only the revision has. */
  readonly differingFrom: (revision: Revision, inputs: PieceInputs) => readonly string[]
  /** Returns a key that is equal in two checkouts if these inputs are. */
  readonly contentOf: (inputs: PieceInputs) => string
}

export function openHashedFiles(root: string, mayRead: (path: string) => boolean): HashedFiles {
  const known = new Map<string, readonly string[]>()
  const idsOf = (name: string): readonly string[] =>
    getOrAdd(
      known,
      name,
      () => (mayRead(join(root, name)) && undefinedOnError(() => blobIdsOf(join(root, name)))) || [],
    )
  const realRoot = undefinedOnError(() => resolveLinks(root)) ?? root
  const realNameOf = (name: string): string =>
    undefinedOnError(() => relative(realRoot, resolveLinks(join(root, name)))) ?? name
  return {
    contentOf: ({ files }) => JSON.stringify(files.map((name) => [name, idsOf(name).at(-1)])),
    differingFrom(revision, { files, directories }) {
      const isSame = (name: string): boolean => {
        const real = realNameOf(name)
        const id = revision.get(real)
        if (id === undefined) return idsOf(name).length === 0
        return idsOf(name).includes(id) && (real === name || hasSameLink(revision, root, name))
      }
      const listed = new Set(files)
      const isDeleted = (name: string): boolean =>
        !listed.has(name) && directories.some((one) => one === '' || name.startsWith(`${one}/`))
      return [
        ...files.filter((name) => !isSame(name)),
        ...(directories.length === 0 ? [] : [...revision.keys()].filter(isDeleted)),
      ]
    },
  }
}

/** Git stores the target of a link as its content. A file below a linked directory has no entry, and counts as changed. */
function hasSameLink(revision: Revision, root: string, name: string): boolean {
  const path = join(root, name)
  return lstatSync(path).isSymbolicLink() && revision.get(name) === blobIdOf(Buffer.from(readlinkSync(path)))
}

/** The id of a file as it is, and with LF as its line end, because Git can convert that in a checkout. */
function blobIdsOf(path: string): readonly string[] {
  if (!isFile(path)) return []
  const bytes = readFileSync(path)
  const converted = bytes.includes(13) ? [Buffer.from(bytes.toString('latin1').replaceAll('\r\n', '\n'), 'latin1')] : []
  return [bytes, ...converted].map(blobIdOf)
}

function blobIdOf(bytes: Buffer): string {
  return createHash('sha1').update(`blob ${bytes.length}\0`).update(bytes).digest('hex')
}
