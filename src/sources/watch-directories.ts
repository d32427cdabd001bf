/** Word of changes in the folders that hold some files, also behind links, and of folders that are put in their place. */
import { type FSWatcher, readdirSync, realpathSync, statSync, watch } from 'node:fs'
import { dirname, join } from 'node:path'

export type DirectoryWatch = {
  /** The files and folders that count from now on; what is not among them is watched no more. */
  readonly watch: (paths: readonly string[]) => void
  readonly close: () => void
}

type Watched = { readonly identity: string; readonly watcher: FSWatcher }

/** `changed` is called for any change in a folder, of whatever name: how an editor or a ConfigMap replaces a file is theirs. */
export function watchDirectories(changed: () => void): DirectoryWatch {
  const watched = new Map<string, Watched>()
  const forget = (directory: string): void => {
    watched.get(directory)?.watcher.close()
    watched.delete(directory)
  }
  return {
    watch(paths) {
      const directories = new Set(paths.flatMap(foldersOf))
      for (const directory of [...watched.keys()]) if (!directories.has(directory)) forget(directory)
      for (const directory of directories) {
        const identity = identityOf(directory)
        if (identity === undefined || watched.get(directory)?.identity === identity) continue
        forget(directory)
        const watcher = tryWatch(directory, changed)
        if (watcher === undefined) continue
        watcher.on('error', () => forget(directory))
        watched.set(directory, { identity, watcher })
      }
    },
    close() {
      for (const directory of [...watched.keys()]) forget(directory)
    },
  }
}

/** A folder that is made anew may have the number of the one that was removed. */
function identityOf(directory: string): string | undefined {
  try {
    const { dev, ino, birthtimeNs } = statSync(directory, { bigint: true })
    return `${dev} ${ino} ${birthtimeNs}`
  } catch {
    return undefined
  }
}

/** A folder itself with all below it, the one that holds the path, and where links lead to. */
function foldersOf(path: string): readonly string[] {
  const real = realOf(path)
  const all = [path, real].flatMap((one) => [dirname(one), ...(isDirectory(one) ? [one, ...directoriesIn(one)] : [])])
  return [...new Set(all)]
}

function directoriesIn(directory: string): readonly string[] {
  try {
    const entries = readdirSync(directory, { recursive: true, withFileTypes: true })
    return entries.filter((entry) => entry.isDirectory()).map((entry) => join(entry.parentPath, entry.name))
  } catch {
    return []
  }
}

function realOf(path: string): string {
  try {
    return realpathSync(path)
  } catch {
    return path
  }
}

function isDirectory(path: string): boolean {
  try {
    return statSync(path).isDirectory()
  } catch {
    // Also where a file stands in the place of a folder above it.
    return false
  }
}

/** Where the system gives no more watches, the next look at everything finds what changed. */
function tryWatch(directory: string, changed: () => void): FSWatcher | undefined {
  try {
    return watch(directory, { persistent: false }, changed)
  } catch {
    return undefined
  }
}
