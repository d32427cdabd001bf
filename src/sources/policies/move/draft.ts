/** The files of a repository as a migration or an import will leave them. */

import { readFileSync } from 'node:fs'
import { decodeEditable } from '#base/decode-bytes'
import { badArgument, type Failure } from '#base/failure'
import { escapeControlCharacters } from '#base/text'
import type { PolicyFiles } from '#policies/files/parse-policies'
import { deletedFile } from '#policies/files/policy-manifest'
import { relative } from '#system/paths'
import { isFile } from '../../optional-files'
import { writeFiles } from '../../policy-directory'

export type FileMove = { readonly from: string; readonly to: string }

/** `edits` has the new texts by path. A file of a shared base has one move for each cluster. */
export type MoveDraft = { readonly edits: Map<string, string>; readonly moves: FileMove[] }

export function readOriginal(path: string): string | undefined {
  return isFile(path) ? decodeEditable(readFileSync(path), path) : undefined
}

export function readDraft({ edits }: MoveDraft, path: string): string | undefined {
  return edits.get(path) ?? readOriginal(path)
}

export function moveFile(draft: MoveDraft, move: FileMove, text: string): void {
  draft.edits.set(move.to, text)
  draft.edits.set(move.from, deletedFile)
  draft.moves.push(move)
}

/** New files come first and deletions last, so that a killed run loses nothing, and a second run finishes it. */
export function writeDraft(edits: PolicyFiles): void {
  const phaseOf = ([path, text]: readonly [string, string]): number => (text === deletedFile ? 2 : Number(isFile(path)))
  const phases = [0, 1, 2].map((phase) => [...edits].filter((edit) => phaseOf(edit) === phase))
  for (const files of phases) writeFiles('.', new Map(files.map(([path, text]) => [relative('.', path), text])))
}

export function cannotMove(...lines: readonly string[]): Failure {
  return badArgument(`no file was changed, because ${lines.map(escapeControlCharacters).join('\n')}`)
}
