/** Moves the access files and decisions files of a cluster into its directory, or includes those that clusters share. */

import { undefinedOnError } from '#base/failure'
import { portableNameOf } from '#base/portable-name'
import { needsNamespaceLine } from '#policies/store/access-file'
import { parseAccessOf } from '#policies/store/decision-store'
import { accessPathOf, decisionsFile, isDecisionsFile } from '#policies/store/decisions'
import { addDecisionLines } from '#policies/store/decisions-text'
import { dirname, join, relative } from '#system/paths'
import { isForOneCluster } from '../find-decisions'
import type { GroupedRepository } from '../group-pieces'
import { cannotMove, type MoveDraft, moveFile, readDraft, readOriginal } from '../move/draft'
import { earlierFilesOf } from './earlier-files'

type MigrationSetting = {
  readonly clusters: readonly GroupedRepository[]
  /** The namespaces of the policies that Portolan wrote in a folder. An earlier format has no `namespace` line. */
  readonly namespacesIn: (folder: string) => readonly string[]
}

/** Returns the values of the `include` lines that the marker needs. */
export function moveLines(draft: MoveDraft, cluster: GroupedRepository, setting: MigrationSetting): readonly string[] {
  const { directory } = cluster
  const includes: string[] = []
  for (const path of earlierFilesOf(cluster)) {
    const file = { path, text: readOriginal(path), access: readOriginal(accessPathOf(path)) }
    const { namespaces: stated, rows, clusterDefault } = parseAccessOf(file)
    const [namespace, second] = stated.length > 0 ? stated : setting.namespacesIn(dirname(path))
    const isShared = setting.clusters.some((other) => other !== cluster && earlierFilesOf(other).includes(path))
    if (namespace === undefined && (isShared || rows.some(needsNamespaceLine))) {
      includes.push(relative(directory, dirname(path)))
      copyLinesOfOneCluster(draft, file.text, join(directory, decisionsFile))
      continue
    }
    const isOfCluster =
      second !== undefined || clusterDefault.line !== undefined || clusterDefault.exemptions.length > 0
    const folder = namespace === undefined || isOfCluster ? directory : join(directory, portableNameOf(namespace))
    const target = joinedFileOf(draft, stated, directory) ?? join(folder, decisionsFile)
    for (const [from, to, text] of [
      [path, target, file.text],
      [accessPathOf(path), accessPathOf(target), file.access],
    ] as const)
      if (text !== undefined) moveFile(draft, { from, to }, joinTexts(readDraft(draft, to), text, { from, to }))
  }
  return includes
}

/** A namespace has its lines in one file, so the base's go to the file that has the overlay's. */
function joinedFileOf({ edits }: MoveDraft, namespaces: readonly string[], directory: string): string | undefined {
  const path = join(directory, decisionsFile)
  const access = edits.get(accessPathOf(path))
  const present = undefinedOnError(() => parseAccessOf({ path, text: undefined, access }).namespaces) ?? []
  return namespaces.some((namespace) => present.includes(namespace)) ? path : undefined
}

/** An included file supplies no accepted risk, which applied until now. */
function copyLinesOfOneCluster(draft: MoveDraft, text: string | undefined, target: string): void {
  const lines = (text ?? '').split(/\r\n?|\n/).filter(isForOneCluster)
  if (lines.length > 0) draft.edits.set(target, addDecisionLines(readDraft(draft, target), lines))
}

/** The earlier text is the overlay's, and decides about a platform, a namespace or a workload that both describe. */
function joinTexts(
  earlier: string | undefined,
  text: string,
  { from, to }: Readonly<Record<'from' | 'to', string>>,
): string {
  if (earlier === undefined) return text
  const [own, other] = [earlier, text].map((one) => /^format\s+(\d+)/m.exec(one)?.[1])
  if (own !== undefined && other !== undefined && own !== other)
    throw cannotMove(
      `${from} has format ${other}, and would be joined in ${to} with a file of format ${own}.`,
      'First run portolan policy compile of release 0.14.0 on each of the two directories.',
    )
  const keyOf = (line: string): string =>
    (isDecisionsFile(to) ? undefined : /^(?:format|platform|(?:namespace|workload)\s+\S+)/.exec(line)?.[0]) ??
    line.trim()
  const present = new Set(earlier.split(/\r\n?|\n/).map(keyOf))
  const added = text.split(/\r\n?|\n/).filter((line) => line.trim() !== '' && !present.has(keyOf(line)))
  const newline = earlier.includes('\r\n') ? '\r\n' : '\n'
  const [formats, others] = [true, false].map((isFormat) => added.filter((line) => /^format\s/.test(line) === isFormat))
  return [...(formats ?? []), earlier.trimEnd(), ...(others ?? []), ''].join(newline)
}
