/** Parses the text of one JSON or YAML file into raw objects. */

import type { Finding, Parsed } from '#base/finding'
import type { Gap } from '#objects/model/gap'
import { manifestFinding } from './findings'
import { clusterDumpGaps } from './gaps/dump-format'
import { unparsableGap } from './gaps/unparsable-text'
import { type DefersRules, parseWithDeferredRules } from './text/defer-rules'
import { type CollectedObjects, collectObjects } from './text/flatten-lists'
import { parseDocument } from './text/parse-document'
import { type JsonError, type JsonText, parseJson } from './text/parse-json'
import type { DuplicateKey, YamlProblem } from './text/parse-yaml'
import type { RawObject } from './text/raw-object'
import { recognizeText } from './text/recognize-text'
import { splitYaml, type YamlDocument } from './text/split-yaml'
import { stripTerminalNoise } from './text/strip-terminal-noise'

/** Why a whole file is rejected. `foreign` is valid but contains no Kubernetes object, and `cut-short` is truncated. */
export type ParseError = { readonly reason: 'empty' | 'foreign' | 'broken' | 'cut-short'; readonly message: string }

export type ParsedText = Parsed<readonly RawObject[]> & {
  readonly refusal?: ParseError
  readonly gaps?: readonly Gap[]
}

const remedy = 'write the objects into it, for example with kubectl get pods,services -A -o yaml'

/** `file` is the name used in findings. */
export function parseManifestText(marked: string, file: string, defersRules?: DefersRules): ParsedText {
  const text = marked.replaceAll(/^\ufeff/gm, '')
  const gathered: CollectedObjects = {
    objects: [],
    findings: [],
    seenLists: new Set(),
    hasList: false,
    listKinds: new Set(),
    gaps: [],
  }
  const result = parseInto(text, { file, gathered, defersRules })
  const gaps = [...gathered.gaps, ...clusterDumpGaps(gathered.objects, gathered.listKinds, file)]
  return gaps.length === 0 ? result : { ...result, gaps }
}

type TextContext = {
  readonly file: string
  readonly gathered: CollectedObjects
  readonly defersRules: DefersRules | undefined
}

function parseInto(original: string, context: TextContext): ParsedText {
  const { file, gathered } = context
  const clean = /^\s*[[{]/.test(original) ? parseJson(original) : undefined
  if (clean !== undefined && 'length' in clean) return gatherJson(clean, file, gathered)
  const { text, findings, gaps } = stripTerminalNoise(original, file)
  const result = parseStripped(text, context)
  for (const gap of gaps) gathered.gaps.push(gap)
  return { ...result, findings: [...findings, ...result.findings] }
}

function gatherJson(values: readonly JsonText[], file: string, gathered: CollectedObjects): ParsedText {
  for (const { value, line } of values) {
    collectObjects({ value, origin: line === undefined ? { file } : { file, line } }, gathered)
  }
  return parsed(gathered, file)
}

function parseStripped(text: string, context: TextContext): ParsedText {
  const { file, gathered } = context
  const first = firstCharacter(text)
  if (first === '') return refuse('empty', `it is empty; ${remedy}`)
  const known = recognizeText(text)
  if (known?.isError === true) gathered.gaps.push(unparsableGap('', { file }))
  if (known !== undefined) return refuse(known.isError ? 'broken' : 'foreign', known.message)
  const json = first === '{' || first === '[' ? parseJson(text) : undefined
  if (json !== undefined && 'length' in json) return gatherJson(json, file, gathered)
  if (json?.isCut) {
    return refuse('cut-short', `the JSON ends too early, at ${json.place} (${json.reason}); write the whole file again`)
  }
  return parseDocuments(splitYaml(text), context, json)
}

/** `json` is the JSON parse error of text that looks like JSON. It is reported if YAML parsing fails too. */
function parseDocuments(
  documents: readonly YamlDocument[],
  { file, gathered, defersRules }: TextContext,
  json: JsonError | undefined,
): ParsedText {
  if (documents.length === 0) return refuse('empty', `it contains only comments; ${remedy}`)
  const broken: Finding[] = []
  let used = 0
  for (const document of documents) {
    const deferred = defersRules && parseWithDeferredRules(document, defersRules)
    const { value, itemLines, problems, duplicates = [] } = deferred ?? parseDocument(document)
    for (const problem of problems) {
      broken.push(brokenPart(problem, file))
      gathered.gaps.push(unparsableGap(problem.text, { file, line: problem.line }))
    }
    if (value === undefined) continue
    used++
    collectObjects({ value, origin: { file, line: document.contentLine }, ...(itemLines && { itemLines }) }, gathered)
    for (const duplicate of duplicates) gathered.findings.push(duplicateKey(duplicate, file))
  }
  const [first] = broken
  if (first !== undefined && used === 0) {
    if (json !== undefined) return refuse('broken', `it is neither JSON nor YAML: at ${json.place}, ${json.reason}`)
    return refuse('broken', `line ${first.origin?.line}: ${first.message}; ${first.hint}`)
  }
  for (const finding of broken) gathered.findings.push(finding)
  return parsed(gathered, file)
}

function brokenPart({ line, reason, hint }: YamlProblem, file: string): Finding {
  const message = `this part of the YAML cannot be read: ${reason}`
  return manifestFinding('manifest.broken-document', { message, origin: { file, line }, hint })
}

/** The loss of one of these fields can change which traffic is routed or allowed. */
const networkField =
  /^(?:spec|containers|env|envFrom|args|labels|match\w+|\w*[sS]elector|\w*[pP]orts?|protocol|ingress|egress|from\w*|to(?:[A-Z]\w+)?|ipBlock|cidr|except|policyTypes|rules|paths?|hosts?|backend\w*|namespace)$/

function duplicateKey({ key, line }: DuplicateKey, file: string): Finding {
  const finding = manifestFinding('manifest.duplicate-key', {
    message: `${key} appears twice in one map, so its first value is lost`,
    origin: { file, line },
    hint: 'merge the two values, or delete one',
  })
  return networkField.test(key) ? finding : { ...finding, severity: 'info' }
}

/** Returns the first non-whitespace character, or an empty string. */
function firstCharacter(text: string): string {
  return /\S/.exec(text)?.[0] ?? ''
}

/** Returns the parse result. Non-empty text without any object is rejected, but an empty List is valid and gets a note. */
function parsed(gathered: CollectedObjects, file: string): ParsedText {
  const first = gathered.findings.find(({ code }) => code !== 'manifest.nested-list')
  if (gathered.objects.length === 0 && first !== undefined) {
    const { line, index } = first.origin ?? {}
    const place = index ?? (line === undefined ? undefined : `line ${line}`)
    const reason = first.code === 'manifest.not-an-object' ? 'foreign' : 'broken'
    // The whole file is rejected, so remove the remark about skipping one part.
    const message = first.message.replace(/(?:, and|; it) is skipped$/, '')
    return refuse(reason, [place, `${message}; ${first.hint}`].filter((part) => part !== undefined).join(': '))
  }
  if (gathered.objects.length === 0) {
    const message = 'there are no objects in it'
    const place = { ...(gathered.hasList && { path: 'items' }), origin: { file } }
    gathered.findings.push(manifestFinding('manifest.no-objects', { message, ...place, hint: remedy }))
  }
  return { value: gathered.objects, findings: gathered.findings }
}

function refuse(reason: ParseError['reason'], message: string): ParsedText {
  return { value: [], findings: [], refusal: { reason, message } }
}
