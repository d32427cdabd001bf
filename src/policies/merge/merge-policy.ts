/** Resolves a conflict in one of Portolan's policies. The next compile prints its rules, so either side's will do. */

import { recordOf } from '#base/json'
import { parseNode } from '#policies/files/edit-yaml'
import { splitDocuments } from '#policies/files/parse-policies'
import { evidenceInText, hasMark, markOf } from '#policies/files/rule-marks'
import { unwrapComments } from '#policies/files/wrapped-comments'
import { isOwnKey } from '#policies/print/own-notes'
import { syncWaveAnnotation } from '#policies/print/sync-wave'
import { specOf } from '#policies/reconcile/generated-policies'
import { keepSides, linesIn, mergeLines, type UnmergedFile } from './merge-lines'

/** Returns undefined if the file has another object, or if the conflict is in a label or an annotation of a person. */
export function mergePolicy(file: UnmergedFile): string | undefined {
  if (![file.ours, file.theirs].every(isGenerated)) return undefined
  const [ours, theirs] = [keepSides(file.text, ['ours']), keepSides(file.text, ['theirs'])]
  if (notesOf(ours) !== notesOf(theirs)) return undefined
  // Git's merge of two rules can be a rule that neither side has printed.
  const spec = [specOf(file.ours), ...commentsOnlyOfTheirs(file)].join('')
  return ours.replace(specOf(ours), () => (ours.includes('\r\n') ? spec.replaceAll(/\r?\n/g, '\r\n') : spec))
}

/** Merges the list of a person's kustomization. Returns undefined if a conflict has anything but the names of policies. */
export function mergeResources(file: UnmergedFile): string | undefined {
  const isPolicy = (line: string): boolean => /^- \S+policy\.yaml$/.test(line)
  const merged = keepSides(file.text, ['ours', 'theirs'])
  const othersIn = (text: string): string =>
    linesIn(text)
      .filter((line) => !isPolicy(line))
      .join()
  return othersIn(merged) === othersIn(keepSides(file.text, [])) ? mergeLines(file, isPolicy) : undefined
}

function isGenerated(text: string): boolean {
  return text.includes('managed-by: portolan') && splitDocuments(text).length === 1 && specOf(text) !== ''
}

/** Returns the name, and the labels and annotations that Portolan does not write. */
function notesOf(text: string): string {
  const { name, labels, annotations } = recordOf(recordOf(parseNode(text.replace(specOf(text), ''))?.toJSON()).metadata)
  const entries = [labels, annotations].flatMap((map) => Object.entries(recordOf(map)))
  return JSON.stringify([name, entries.filter(([key]) => !isOwnKey(key) && key !== syncWaveAnnotation)])
}

/** Only the comment of a rule has its recorded evidence. The compile moves each of these to the rule of its line. */
function commentsOnlyOfTheirs({ base, ours, theirs }: UnmergedFile): readonly string[] {
  const known = new Set([base, ours].flatMap(evidenceInText).map(([id]) => id))
  const marks = evidenceInText(theirs).flatMap(([id, seen]) => (seen === undefined || known.has(id) ? [] : markOf(id)))
  return linesIn(unwrapComments(theirs))
    .filter((line) => hasMark(line) && marks.some((mark) => line.includes(mark)))
    .map((line) => `    ${line}\n`)
}
