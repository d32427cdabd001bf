/** Lists the manifest files under a directory in a stable order. */
import { type Dirent, readdirSync, statSync } from 'node:fs'
import { undefinedOnError } from '#base/failure'
import { join, resolveLinks } from '#system/paths'
import { explainFileError } from './explain-file-error'

/**
 * `ignored` lists files with other extensions, hidden manifest files, and pipes, sockets and devices, which could block a
 * read. Other hidden files and directories are skipped silently.
 */
export type DirectoryListing = { readonly files: readonly string[]; readonly ignored: readonly string[] }

export const manifestFileName = /\.(?:ya?ml|json|gz)$/i

/** `followsLink` decides whether a symbolic link is listed. */
export async function listDirectory(
  directory: string,
  followsLink: (path: string) => boolean = () => true,
): Promise<DirectoryListing> {
  const found = { files: [], ignored: [] }
  await walk(directory, { ...found, followsLink }, new Set())
  return found
}

type Found = { readonly files: string[]; readonly ignored: string[]; readonly followsLink: (path: string) => boolean }

/** `seen` holds real directory paths, so that a symlink loop terminates. An asynchronous call would cost several times the CPU time. */
async function walk(directory: string, found: Found, seen: Set<string>): Promise<void> {
  let entries: Dirent[]
  try {
    const place = resolveLinks(directory)
    if (seen.has(place)) return
    seen.add(place)
    entries = readdirSync(directory, { withFileTypes: true })
  } catch (error) {
    throw await explainFileError(directory, error)
  }
  const prefix = join(directory, '_').slice(0, -1)
  for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
    const { name } = entry
    const path = prefix + name
    const isHidden = name.startsWith('.')
    if (isHidden && !manifestFileName.test(name)) continue
    if (entry.isSymbolicLink() && !found.followsLink(path)) continue
    const kind = entry.isFile() ? 'file' : kindOf(path)
    if (kind === 'folder' && isHidden) continue
    if (kind === 'folder') await walk(path, found, seen)
    else if (kind === 'file' && !isHidden && manifestFileName.test(name)) found.files.push(path)
    else found.ignored.push(path)
  }
}

/** A broken symlink is treated as a file, so that reading it reports the error. */
function kindOf(path: string): 'folder' | 'file' | 'other' {
  const stats = undefinedOnError(() => statSync(path))
  if (stats?.isDirectory() === true) return 'folder'
  return stats === undefined || stats.isFile() ? 'file' : 'other'
}
