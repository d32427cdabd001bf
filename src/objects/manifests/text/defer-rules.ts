/** Parses the rules of a network policy when they are first read. They are most of its text, and affect only the pods of its namespace. */

import { isRecord, recordOf } from '#base/json'
import { once } from '#base/memoize'
import type { DocumentValue } from './parse-document'
import { countLines } from './parse-json'
import { parseYaml } from './parse-yaml'
import type { RawRecord } from './raw-object'
import type { YamlDocument } from './split-yaml'

/** True if the rules in a namespace may wait. Broken rules are then no finding, and only make their policy invalid. */
export type DefersRules = (namespace: string) => boolean

const ruleKeys = /^ {2}(?:in|e)gress:\r?$/gm

/** A line that is neither one of those keys, nor below one, nor a comment. */
const otherLine = /^(?! {3}| {2}-| {2}(?:in|e)gress:\r?$| *(?:#|\r?$))/m

/** An anchor can connect the rules with the rest. A tag, an escape or a placeholder can make the policy a template. */
const specialSyntax = /[&!\\]|[{$]\{/

const deferredSpecs = new WeakSet<object>()

/**
 * Returns undefined unless the document is a policy that ends with its rules.
 * No rule can then change what the text above them means, so the two parts are parsed separately.
 */
export function parseWithDeferredRules(document: YamlDocument, defersRules: DefersRules): DocumentValue | undefined {
  const start = document.text.search(ruleKeys)
  if (start < 0) return undefined
  const [head, rules] = [document.text.slice(0, start), document.text.slice(start)]
  if (otherLine.test(rules) || specialSyntax.test(document.text)) return undefined
  const keyLines = rules.match(ruleKeys) ?? []
  const outline = parseExactly({ ...document, text: head + keyLines.join('\n') })
  if ('problem' in outline) return undefined
  const { kind, metadata, spec } = outline.value
  const { namespace } = recordOf(metadata)
  const keys = keyLines.map((line) => line.trim().slice(0, -1))
  if (!String(kind).endsWith('NetworkPolicy') || typeof namespace !== 'string') return undefined
  if (!isRecord(spec) || new Set(keys).size < keys.length || keys.some((key) => spec[key] !== null)) return undefined

  const parsedRules = once(() => parseRulesAt(document, start))
  const rulesAt = (key: string): unknown => {
    const parsed = parsedRules()
    return 'problem' in parsed ? parsed.problem : parsed.value[key]
  }
  if (!defersRules(namespace)) {
    if ('problem' in parsedRules()) return undefined
    Object.assign(spec, Object.fromEntries(keys.map((key) => [key, rulesAt(key)])))
  } else {
    for (const key of keys) Object.defineProperty(spec, key, { enumerable: true, get: () => rulesAt(key) })
    deferredSpecs.add(spec)
  }
  return { value: outline.value, problems: [] }
}

/** The text of such a policy has no placeholder. */
export function hasDeferredRules({ spec }: RawRecord): boolean {
  return isRecord(spec) && deferredSpecs.has(spec)
}

type ParsedPart = { readonly value: RawRecord } | { readonly problem: string }

function parseRulesAt({ text, line }: YamlDocument, start: number): ParsedPart {
  const first = line + countLines(text.slice(0, start))
  return parseExactly({ text: text.slice(start), line: first, contentLine: first })
}

function parseExactly(document: YamlDocument): ParsedPart {
  const parsed = parseYaml(document)
  if ('reason' in parsed) return { problem: `broken YAML in line ${parsed.line}` }
  const [duplicate] = parsed.duplicates ?? []
  return duplicate === undefined
    ? { value: recordOf(parsed.value) }
    : { problem: `a second ${duplicate.key} in line ${duplicate.line}` }
}
