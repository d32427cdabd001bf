/** Finds the decisions files of a plain directory: all that count, and the one in which a namespace stores new decisions. */

import { undefinedOnError } from '#base/failure'
import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import type { PolicyFiles } from '#policies/files/parse-policies'
import { directoryOf, namespaceOf } from '#policies/files/policy-manifest'
import type { StoredFile, StoredInput } from './decision-store'
import { parseAccessOf, parseDecisionsOf, storedInputOf } from './decision-store'
import { accessPathOf, decisionsFile, decisionsPathOf, isMisnamedDecisionsFile, isReviewFile } from './decisions'
import type { NamespaceInput } from './workspace'
import { listInput, rootOf } from './workspace'

type InputOf = (namespace: string, reading: Pick<NamespaceInput, 'rendering' | 'hasOthers'>) => NamespaceInput

/** Returns the input of each namespace, for a directory that is in memory. The keys of `texts` are paths in it. */
export function inputsInMemory(texts: PolicyFiles, directory: string | undefined): InputOf {
  const root = rootOf({ directory })
  const misnamed = [...texts.keys()].filter((key) => isMisnamedDecisionsFile(key) && !/\.(?:ya?ml|json)$/i.test(key))
  const files = new Map(
    [...texts].filter(([key]) => key !== decisionsFile && key !== accessPathOf(key) && !misnamed.includes(key)),
  )
  const opened = new Map<string, StoredFile>()
  const open = (key: string): StoredFile =>
    getOrAdd(opened, key, () => ({ path: root + key, text: texts.get(key), access: texts.get(accessPathOf(key)) }))
  const keys = [...new Set([...texts.keys()].filter(isReviewFile).map(decisionsPathOf))]
  const below = keys.map((key) => ({ file: open(key), isOwn: true }))
  const misnamedDecisions = misnamed.map((key) => root + key)
  const fileCount = keys.length
  return (namespace, reading) => {
    const input = { files, directory, ...reading }
    const places = placesOfDecisions(namespace, input)
    const home = chooseDecisionsFile({
      directories: [...withParents(places.home), ...places.fallbacks],
      fileIn: (folder) => open(folder + decisionsFile),
      root: open(decisionsFile),
      fileCount,
    })
    return { ...input, ...storedInputOf({ home, root: open(decisionsFile), below }), misnamedDecisions }
  }
}

type CandidateFiles = {
  /** The nearest comes first. */
  readonly directories: readonly string[]
  readonly fileIn: (directory: string) => StoredFile
  /** The file in the reviewed directory itself, and the number of files that the cluster has. */
  readonly root: StoredFile
  readonly fileCount: number
}

/** Chooses the file that gets the new decisions of a namespace: the nearest one that exists, or else a new one. */
export function chooseDecisionsFile({ directories, fileIn, root, fileCount }: CandidateFiles): StoredFile {
  const hasHome = (directory: string): boolean => {
    const file = fileIn(directory)
    return (file.text ?? file.access) !== undefined && !(file === root && isOnlyShared(file, fileCount))
  }
  return fileIn(directories.find(hasHome) ?? directories[0] ?? '')
}

/** True if the file at the root has only patterns and `namespace *`, and is one of several. It then does not take the decisions of single namespaces. */
function isOnlyShared(file: StoredFile, fileCount: number): boolean {
  if (fileCount < 2) return false
  // The review reports a broken file when it reads the decisions.
  const parsed = undefinedOnError(() => parseDecisionsOf(file))
  if (parsed === undefined) return false
  const { namespaces, clusterDefault } = parseAccessOf(file)
  return (
    parsed.patterns.length + parsed.groups.length + clusterDefault.exemptions.length > 0 &&
    parsed.decisions.length + parsed.directions.size + namespaces.length === 0
  )
}

/** Returns a directory and all of its parents. Each is empty or ends with a slash. */
function withParents(folder: string): readonly string[] {
  return folder === '' ? [folder] : [folder, ...withParents(directoryOf(folder.slice(0, -1)))]
}

/** The folders of a plain directory in which a namespace looks for its decisions. A new file goes to `home`. */
export function placesOfDecisions(
  namespace: string,
  input: Omit<NamespaceInput, keyof StoredInput>,
): { readonly home: string; readonly fallbacks: readonly string[] } {
  const { home, policies } = listInput(namespace, input)
  // One policy in another directory moves the home, and the decisions stay with the others.
  const folders = policies.flatMap(({ object }) =>
    namespaceOf(object) === namespace ? directoryOf(object.origin.file) : [],
  )
  const mostUsedFirst = [...groupBy(folders, (one) => one)].sort(([, a], [, b]) => b.length - a.length)
  return { home: home.directory, fallbacks: mostUsedFirst.map(([one]) => one) }
}
