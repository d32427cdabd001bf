/** Finds the decisions files of a plain directory: all that count, and the one in which a namespace stores new decisions. */

import { undefinedOnError } from '#base/failure'
import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import {
  accessPathOf,
  decisionsFile,
  decisionsPathOf,
  isMisnamedDecisionsFile,
  isReviewFile,
} from '#policies/decisions/decisions'
import type { PolicyFiles } from '#policies/files/parse-policies'
import { directoryOf } from '#policies/files/plain-home'
import { namespaceOf } from '#policies/files/policy-manifest'
import { type NamespaceInput, parseDecisionsOf, parseInput, rootOf } from './workspace'

type InputOf = (namespace: string, reading: Pick<NamespaceInput, 'rendering' | 'hasOthers'>) => NamespaceInput

/** Returns the input of each namespace, for a directory that is in memory. The keys of `texts` are paths in it. */
export function inputsInMemory(texts: PolicyFiles, directory: string | undefined): InputOf {
  const root = rootOf({ directory })
  const misnamed = [...texts.keys()].filter((key) => isMisnamedDecisionsFile(key) && !/\.(?:ya?ml|json)$/i.test(key))
  const files = new Map(
    [...texts].filter(([key]) => key !== decisionsFile && key !== accessPathOf(key) && !misnamed.includes(key)),
  )
  const opened = new Map<string, NamespaceInput['decisions']>()
  const open = (key: string): NamespaceInput['decisions'] =>
    getOrAdd(opened, key, () => ({ path: root + key, text: texts.get(key), access: texts.get(accessPathOf(key)) }))
  const allDecisions = [...new Set([...texts.keys()].filter(isReviewFile).map(decisionsPathOf))].map((key) => ({
    file: open(key),
    isForeign: false,
  }))
  const misnamedDecisions = misnamed.map((key) => root + key)
  const rootDecisions = open(decisionsFile)
  const isHome = (key: string): boolean =>
    texts.has(key) &&
    !(
      key === decisionsFile &&
      isOnlyShared(rootDecisions, allDecisions.filter(({ file }) => file.text !== undefined).length)
    )
  return (namespace, reading) => {
    const input = { files, directory, ...reading }
    const { home, fallbacks } = placesOfDecisions(namespace, input)
    const candidates = [...withParents(home), ...fallbacks].map((folder) => folder + decisionsFile)
    const decisions = open(candidates.find(isHome) ?? home + decisionsFile)
    return { ...input, decisions, rootDecisions, allDecisions, misnamedDecisions }
  }
}

/** True if the file at the root has only patterns, and is one of several. It then does not take the decisions of single namespaces. */
export function isOnlyShared(file: NamespaceInput['decisions'], fileCount: number): boolean {
  if (fileCount < 2) return false
  // The review reports a broken file when it reads the decisions.
  const parsed = undefinedOnError(() => parseDecisionsOf(file))
  return (
    parsed !== undefined &&
    parsed.patterns.length + parsed.groups.length > 0 &&
    parsed.decisions.length + parsed.directions.size === 0
  )
}

/** Returns a directory and all of its parents. Each is empty or ends with a slash. */
function withParents(folder: string): readonly string[] {
  return folder === '' ? [folder] : [folder, ...withParents(directoryOf(folder.slice(0, -1)))]
}

/** The folders of a plain directory in which a namespace looks for its decisions. A new file goes to `home`. */
export function placesOfDecisions(
  namespace: string,
  input: Omit<NamespaceInput, 'decisions'>,
): { readonly home: string; readonly fallbacks: readonly string[] } {
  const { homes, manifests } = parseInput(namespace, input)
  // One policy in another directory moves the home, and the decisions stay with the others.
  const folders = [...manifests.values()].flatMap((one) =>
    namespaceOf(one) === namespace ? directoryOf(one.origin.file) : [],
  )
  const mostUsedFirst = [...groupBy(folders, (one) => one)].sort(([, a], [, b]) => b.length - a.length)
  return { home: homes.namespace.directory, fallbacks: mostUsedFirst.map(([one]) => one) }
}
