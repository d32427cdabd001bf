/** Resolves the conflicts that a merge, a rebase or a cherry-pick has left in Portolan's files. It does not change Git's index. */

import { lstatSync, readFileSync } from 'node:fs'
import { decodeEditable } from '#base/decode-bytes'
import { Failure } from '#base/failure'
import { groupBy } from '#base/group-by'
import { accessFile, accessVerbs } from '#policies/access/access-line'
import { mergeAccessFile } from '#policies/merge/merge-access-file'
import { deletionTest, hasMarkers, linesIn, mergeLines, type UnmergedFile } from '#policies/merge/merge-lines'
import { mergePolicy, mergeResources } from '#policies/merge/merge-policy'
import type { Dispute, MergeProblems } from '#policies/merge/merge-problems'
import { clusterFile, decisionsFile } from '#policies/store/decisions'
import { parseDecisions } from '#policies/store/decisions-text'
import { splitVerb } from '#policies/store/line-fields'
import { runGit } from '#sources/apply/run-git'
import { writeFiles } from '#sources/policy-directory'
import { basename, join, relative } from '#system/paths'
import { kustomizationName } from './cluster/generated-kustomization'

/** `resolved` are the files that were written. With a problem, there are none. */
export type ResolvedMerge = { readonly resolved: readonly string[]; readonly problems?: MergeProblems }

export async function resolveMerge(directory: string): Promise<ResolvedMerge> {
  const files = await readUnmergedFiles(directory)
  const texts = new Map<string, string>()
  const disputes: Dispute[] = []
  for (const file of files.filter(({ text }) => hasMarkers(text))) {
    const merged = mergeFile(file)
    if (typeof merged === 'string') texts.set(file.path, merged)
    else disputes.push(...merged)
  }
  const restored = files.filter(({ text }) => !hasMarkers(text)).flatMap(findRestoredLines)
  if (disputes.length + restored.length > 0) return { resolved: [], problems: { disputes, restored } }
  writeFiles('.', new Map([...texts].map(([path, text]) => [relative('.', path), text])))
  return { resolved: [...texts.keys()] }
}

/** Returns the new text, or the disputes. A file that is not Portolan's has neither. */
function mergeFile(file: UnmergedFile): string | readonly Dispute[] {
  switch (basename(file.path)) {
    case accessFile: {
      const merged = mergeAccessFile(file)
      return 'text' in merged ? merged.text : merged.disputes
    }
    case decisionsFile: {
      const text = mergeLines(file)
      // This throws for two decisions about one id.
      parseDecisions(text, file.path)
      return text
    }
    case clusterFile:
      return mergeLines(file)
    case kustomizationName:
      return mergeResources(file) ?? []
    default:
      return mergePolicy(file) ?? []
  }
}

/** A person who keeps both sides of a conflict also keeps the lines that a side has deleted. */
function findRestoredLines(file: UnmergedFile): MergeProblems['restored'] {
  const name = basename(file.path)
  if (name !== accessFile && name !== decisionsFile) return []
  const isDecision = (line: string): boolean =>
    name === decisionsFile ? !line.startsWith('#') : accessVerbs.some((verb) => verb === splitVerb(line).verb)
  const [isDeleted, former] = [deletionTest(file), new Set(linesIn(file.base))]
  const lines = linesIn(file.text).filter((line) => former.has(line) && isDecision(line) && isDeleted(line))
  return lines.length === 0 ? [] : [{ path: file.path, lines }]
}

/** Returns the text files and the YAML files below the directory that Git lists as unmerged. */
async function readUnmergedFiles(directory: string): Promise<readonly UnmergedFile[]> {
  const listing = (await runGit(directory, 'ls-files', '--unmerged', '-z', '--', '*.txt', '*.yaml', '*.yml')) ?? ''
  const entries = [...listing.matchAll(/\d+ (\w+) ([123])\t([^\0]+)\0/g)]
  const files: UnmergedFile[] = []
  for (const [name = '', stages] of groupBy(entries, (entry) => entry[3])) {
    const path = join(directory, name)
    if (!lstatSync(path, { throwIfNoEntry: false })?.isFile()) continue
    const readStage = async (stage: string): Promise<string> => {
      const [, blob] = stages.find((entry) => entry[2] === stage) ?? []
      return blob === undefined ? '' : readBlob(directory, blob, path)
    }
    const [base, ours, theirs] = await Promise.all([readStage('1'), readStage('2'), readStage('3')])
    files.push({ path, text: decodeEditable(readFileSync(path), path), base, ours, theirs })
  }
  return files
}

/** An empty text in place of an unread version would delete every line. */
async function readBlob(directory: string, blob: string, path: string): Promise<string> {
  const text = await runGit(directory, 'cat-file', 'blob', blob)
  if (text === undefined) throw new Failure('input.unreadable', `Git cannot read the merged versions of ${path}`)
  return text
}
