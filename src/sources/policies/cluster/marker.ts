/** `portolan-cluster.txt`, which marks the directory of a cluster, and declares what Portolan does not infer. */

import { readFileSync } from 'node:fs'
import { decodeEditable } from '#base/decode-bytes'
import { badArgument, errorMessageOf, Failure } from '#base/failure'
import { escapeControlCharacters } from '#base/text'
import { parseReplaced } from '#policies/apply/replaced-policies'
import { clusterFile } from '#policies/store/decisions'
import { isAbsolute, join } from '#system/paths'
import { isExactFile } from '../../path-spelling'

/** `place` is the file and the number of the line. */
export type MarkerLine = { readonly value: string; readonly place: string }

const keywords = ['owner', 'uid', 'manifests', 'include', 'replaced'] as const
type Keyword = (typeof keywords)[number]

export type Marker = Readonly<Record<Keyword, readonly MarkerLine[]>> & { readonly path: string; readonly text: string }

export type MarkerValues = Partial<Readonly<Record<Keyword, readonly string[]>>>

/** The value of `uid` that accepts every cluster. */
export const anyUid = 'any'

export const markerPathOf = (directory: string): string => join(directory, clusterFile)

export function readMarker(directory: string): Marker | undefined {
  const path = markerPathOf(directory)
  if (!isExactFile(path)) return undefined
  try {
    return parseMarker(decodeEditable(readFileSync(path), path), path)
  } catch (error) {
    if (error instanceof Failure) throw error
    throw new Failure('input.unreadable', `${path} cannot be read: ${errorMessageOf(error)}`, error)
  }
}

export function parseMarker(text: string, path: string): Marker {
  const lines: Record<Keyword, MarkerLine[]> = { owner: [], uid: [], manifests: [], include: [], replaced: [] }
  let hasFormat = false
  for (const [index, line] of text.split(/\r\n?|\n/).entries()) {
    const place = `${path}:${index + 1}`
    const [, word, value = ''] = /^(\S+)\s*(.*)$/.exec(line.replace(/(?:^|\s)#.*/, '').trim()) ?? []
    if (word === undefined) continue
    const problem = findProblem(word, value)
    if (problem !== undefined) throw badArgument(escapeControlCharacters(`${place}: ${problem}`))
    if (isKeyword(word)) lines[word].push({ value: word === 'owner' ? value : value.replaceAll('\\', '/'), place })
    else hasFormat = true
  }
  if (!hasFormat) throw badArgument(`${path} lacks the line "format 1"; restore the file, or delete it`)
  return { ...lines, path, text }
}

function isKeyword(word: string): word is Keyword {
  return keywords.some((keyword) => keyword === word)
}

function findProblem(word: string, value: string): string | undefined {
  if (/^(?:<{7}|={7}|>{7})/.test(word)) return 'the file has a merge conflict; keep the lines of both sides'
  if (word === 'format') return value === '1' ? undefined : `this release reads only format 1; upgrade Portolan`
  if (!isKeyword(word)) return `${word} is not a keyword; use ${keywords.join(', ')}`
  if (value === '') return `${word} needs a value`
  if (word === 'uid' && /\s/.test(value)) return 'uid takes one value; write one line for each cluster'
  if (word === 'replaced' && parseReplaced(value) === undefined)
    return 'replaced takes a policy, as in "replaced NetworkPolicy shop/web"'
  if ((word === 'manifests' || word === 'include') && isAbsolute(value))
    return `${word} needs a path that is relative to this file, so that it is valid in every checkout`
  return undefined
}

export function printMarker(values: MarkerValues): string {
  return withMarkerLines('# This directory has the network policies of one cluster.\nformat 1\n', values)
}

/** Appends lines, and keeps the comments and the line ends of the file. */
export function withMarkerLines(text: string, values: MarkerValues): string {
  const newline = text.includes('\r\n') ? '\r\n' : '\n'
  const added = keywords.flatMap((keyword) => (values[keyword] ?? []).map((value) => `${keyword} ${value}${newline}`))
  return added.length === 0 ? text : text.replace(/(?:\r?\n)?$/, newline) + added.join('')
}

export const valuesOf = (lines: readonly MarkerLine[] = []): readonly string[] => lines.map(({ value }) => value)

/** Returns the part of a path before its first glob character, up to a whole directory name. */
export function withoutGlob(path: string): string {
  return path.replace(/(?:^|\/)[^/]*[*?[{].*/, '') || '.'
}
