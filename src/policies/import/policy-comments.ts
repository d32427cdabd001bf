/** Collects what a person has written about a policy, so that its lines can keep it. */

import { Lexer } from 'yaml'
import { recordOf, recordsIn } from '#base/json'
import { escapeControlCharacters } from '#base/text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { directions } from '#policies/access/access'
import type { YamlPath } from '#policies/files/edit-yaml'
import { findNode, parseNode } from '#policies/files/edit-yaml'
import { splitDocuments } from '#policies/files/parse-policies'
import { findPlaceAt } from '#policies/files/policy-files'
import { refOfManifest } from '#policies/files/policy-manifest'
import { headingsOf } from '#policies/handwritten/delete-policy'

/** `text` is one line that starts with `#`. `rulePath` is set if it is in or directly above a rule. */
export type PolicyComment = { readonly text: string; readonly rulePath?: string | undefined }

export function descriptionsOf({ value }: RawObject): readonly PolicyComment[] {
  return [recordOf(recordOf(value.metadata).annotations).description, recordOf(value.spec).description]
    .flatMap((text) => (typeof text === 'string' ? text.split(/\r\n?|\n/) : []))
    .flatMap((line) => (line.trim() === '' ? [] : { text: `# ${escapeControlCharacters(line.trim())}` }))
}

export function commentsInFile(text: string, policy: RawObject): readonly PolicyComment[] {
  // The parser that keeps comments is slow.
  if (!text.includes('#')) return []
  const place = findPlaceAt(new Map([[policy.origin.file, text]]), policy.origin, refOfManifest(policy))
  if (place === undefined) return []
  const documents = splitDocuments(text)
  return headingsOf(documents, place.document).flatMap((at) =>
    commentsInDocument(documents[at] ?? '', at === place.document ? place.root : [], policy),
  )
}

/** `root` is the path of the policy in the document, which is not empty in a List. */
function commentsInDocument(document: string, root: YamlPath, { value }: RawObject): readonly PolicyComment[] {
  const node = parseNode(document)
  const rangeAt = (path: YamlPath): readonly [start: number, end: number] => {
    const [start = 0, end = 0] = findNode(node, [...root, ...path])?.range ?? []
    return [start, start + document.slice(start, end).replace(/(?:\s*\n\s*#.*)*\s*$/, '').length]
  }
  const rules = directions.flatMap((direction) =>
    recordsIn(recordOf(value.spec)[direction]).map((_, at) => ({
      rulePath: `spec.${direction}[${at}]`,
      range: rangeAt(['spec', direction, at]),
    })),
  )
  const whole = root.length === 0 ? ([0, document.length] as const) : rangeAt([])
  return findComments(document).flatMap(({ text, offset }) => {
    const isAbout = ([start, end]: readonly [number, number]): boolean =>
      offset < start
        ? /^(?:\s|#.*\n|- )*$/.test(document.slice(offset, start)) && isOnOwnLine(document, offset)
        : offset <= end || !document.slice(end, offset).includes('\n')
    if (!isAbout(whole) || !/[\p{L}\p{N}]/u.test(text) || text.startsWith('# yaml-language-server:')) return []
    return { text, rulePath: rules.find(({ range }) => isAbout(range))?.rulePath }
  })
}

function isOnOwnLine(document: string, offset: number): boolean {
  return document.slice(document.lastIndexOf('\n', offset) + 1, offset).trim() === ''
}

/** The lexer marks a document, the end of a flow and a scalar with characters that the text does not have. */
const lexerMarks = { document: '\x02', flowEnd: '\x18', scalar: '\x1f' }

function findComments(document: string): readonly { readonly text: string; readonly offset: number }[] {
  const comments: { text: string; offset: number }[] = []
  let [offset, previous] = [0, '']
  for (const token of new Lexer().lex(document)) {
    if (token.startsWith('#') && previous !== lexerMarks.scalar)
      comments.push({ text: escapeControlCharacters(token.trimEnd()), offset })
    if (!Object.values(lexerMarks).includes(token)) offset += token.length
    previous = token
  }
  return comments
}
