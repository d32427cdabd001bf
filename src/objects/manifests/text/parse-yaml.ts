/** Parses one YAML document with the same rules as kubectl. */
import { boolCoreTag, CORE_SCHEMA, defineScalarTag, intCoreTag, load, mergeTag, YAMLException } from 'js-yaml'
import type { YamlDocument } from './split-yaml'

export type YamlProblem = {
  readonly line: number
  readonly reason: string
  readonly hint: string
  readonly text: string
}

/** Unlike YAML 1.2, kubectl reads a number with a leading zero as octal: `010` is 8. */
const intTag = defineScalarTag<number>('tag:yaml.org,2002:int', {
  implicit: true,
  implicitFirstChars: intCoreTag.implicitFirstChars,
  resolve: (source, isExplicit, tagName) =>
    /^[-+]?0[0-7]+$/.test(source) ? Number.parseInt(source, 8) : intCoreTag.resolve(source, isExplicit, tagName),
  identify: () => false,
})

/** kubectl also reads the booleans of YAML 1.1. */
const boolTag = defineScalarTag<boolean>('tag:yaml.org,2002:bool', {
  implicit: true,
  implicitFirstChars: [...'tTfFyYnNoO'],
  resolve: (source, isExplicit, tagName) => {
    if (/^(?:[yY]es|YES|[oO]n|ON)$/.test(source)) return true
    return /^(?:[nN]o|NO|[oO]ff|OFF)$/.test(source) ? false : boolCoreTag.resolve(source, isExplicit, tagName)
  },
  identify: () => false,
})

/** kubectl also supports merge keys (`<<`). */
const schema = CORE_SCHEMA.withTags(mergeTag, intTag, boolTag)

/** Limits YAML aliases, because each alias is traversed again by every reader. Real manifests need far fewer. */
const limits = { maxDepth: 100, maxAliases: 200, maxTotalMergeKeys: 10_000 }

/** js-yaml needs about 15 times the size of the text in memory. */
const maxCharacters = 64 * 1024 * 1024

/** A key that appears twice in one map. `line` is that of the later one, whose value is used. */
export type DuplicateKey = { readonly key: string; readonly line: number }

export type YamlValue = { readonly value: unknown; readonly duplicates?: readonly DuplicateKey[] }

export function parseYaml(document: YamlDocument): YamlValue | YamlProblem {
  if (document.text.length > maxCharacters) {
    const reason = 'it is larger than 64 MB, the limit for one YAML document'
    return {
      line: document.contentLine,
      reason,
      text: document.text,
      hint: 'export it as JSON (kubectl get -o json), or split it',
    }
  }
  if (hasTooManyValues(document.text)) {
    const reason = `it has more than ${maxValues} lines and list items, the limit for one YAML document`
    return {
      line: document.contentLine,
      reason,
      text: '',
      hint: 'use JSON (kubectl get -o json), or split the document',
    }
  }
  const result = loadDocument(document)
  if ('reason' in result || !/&\S/.test(document.text) || expandedSize(result.value, new Map()) <= maxCharacters)
    return result
  const reason = 'its aliases (*name) expand to more than 64 MB, or contain themselves'
  return { line: document.contentLine, reason, text: document.text, hint: 'use fewer nested aliases' }
}

/** For a document that another program will read, and that may have any number of aliases. */
export function expandsTooFar({ text }: YamlDocument): boolean {
  if (!/&\S/.test(text) || !/\*\S/.test(text)) return false
  try {
    return (
      expandedSize(load(text, { schema, ...limits, maxAliases: text.length, json: true }), new Map()) > maxCharacters
    )
  } catch {
    return false
  }
}

/** A reader that copies or prints a value expands its aliases, and ten short lines can stand for gigabytes. */
function expandedSize(value: unknown, sizes: Map<unknown, number>): number {
  if (typeof value !== 'object' || value === null) return String(value).length
  let size = sizes.get(value)
  if (size !== undefined) return size
  sizes.set(value, Number.POSITIVE_INFINITY)
  size = Object.entries(value).reduce((sum, [key, one]) => sum + key.length + 16 + expandedSize(one, sizes), 0)
  sizes.set(value, size)
  return size
}

function loadDocument(document: YamlDocument): YamlValue | YamlProblem {
  try {
    return { value: load(document.text, { schema, ...limits }) }
  } catch (error) {
    return loadWithDuplicates(document, error) ?? loadUnderIndented(document.text, error) ?? explain(document, error)
  }
}

/** Each duplicate costs one more parse of the document. */
const maxDuplicates = 20

/**
 * Retries YAML with duplicate keys, of which kubectl and Helm use the last. A second `apiVersion` together with
 * a second `kind` stays an error, because the `---` between two objects is then missing.
 */
function loadWithDuplicates({ text, line }: YamlDocument, first: unknown): YamlValue | undefined {
  const duplicates: DuplicateKey[] = []
  let [renamed, error] = [text, first]
  while (duplicates.length < maxDuplicates && error instanceof YAMLException) {
    const { reason, mark } = error
    if (mark === undefined || !reason.includes('duplicated mapping key')) return undefined
    const [head, tail] = [renamed.slice(0, mark.position), renamed.slice(mark.position)]
    const key = /^["']?([\w./-]+)/.exec(tail)?.[1]
    if (key === undefined) return undefined
    duplicates.push({ key, line: line + mark.line })
    if (['apiVersion', 'kind'].every((own) => duplicates.some((one) => one.key === own))) return undefined
    // js-yaml stops at the first duplicate, so that one is renamed to find the next.
    renamed = head + tail.replace(key, `${key}~${duplicates.length}`)
    try {
      const both = load(renamed, { schema, ...limits })
      const lossy = duplicates.filter((one, index) => !repeatsValue(both, one.key, `${one.key}~${index + 1}`))
      return { value: load(text, { schema, ...limits, json: true }), duplicates: lossy }
    } catch (next) {
      error = next
    }
  }
  return undefined
}

/** Whether a map has the same value under both keys, so that the duplicate loses nothing. */
function repeatsValue(value: unknown, key: string, renamed: string, seen = new Set<unknown>()): boolean {
  if (typeof value !== 'object' || value === null || seen.has(value)) return false
  seen.add(value)
  const entries = new Map(Object.entries(value))
  if (entries.has(renamed)) return isEqual(entries.get(key), entries.get(renamed))
  return [...entries.values()].some((one) => repeatsValue(one, key, renamed, seen))
}

/** Aliases can make a value exponentially large, so a deep one is assumed to differ. */
function isEqual(a: unknown, b: unknown, depth = 3): boolean {
  if (a === b) return true
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null || depth === 0) return false
  const [own, other] = [Object.entries(a), new Map(Object.entries(b))]
  return own.length === other.size && own.every(([key, one]) => isEqual(one, other.get(key), depth - 1))
}

/** A quoted value that spans lines, from the line of its key to the closing quote. */
const quotedValue = /^( *(?:- +)*)[\w./-]+: +(?:"(?:[^"\\]|\\[\s\S])*"|'(?:[^']|'')*')/gm

/** Each line that `quotedValue` misses costs one more parse of the document. */
const maxReparsedCharacters = 20_000_000
const maxReparses = 500
const deepIndent = ' '.repeat(200)

/**
 * Retries YAML with under-indented lines inside quotes or brackets, where kubectl ignores indentation. Indenting those
 * lines does not change the value.
 */
function loadUnderIndented(text: string, first: unknown): { readonly value: unknown } | undefined {
  const isUnderIndented = (error: unknown): error is YAMLException =>
    error instanceof YAMLException && error.reason === 'deficient indentation'
  if (!isUnderIndented(first)) return undefined
  let indented = text.replace(quotedValue, (whole, indent: string) =>
    whole.replaceAll('\n', `\n${' '.repeat(indent.length + 1)}`),
  )
  for (let tries = 0; tries < Math.min(maxReparses, 1 + maxReparsedCharacters / text.length); tries++) {
    try {
      return { value: load(indented, { schema, ...limits }) }
    } catch (error) {
      if (!isUnderIndented(error) || error.mark === undefined) return undefined
      const start = indented.lastIndexOf('\n', error.mark.position - 1) + 1
      indented = indented.slice(0, start) + deepIndent + indented.slice(start)
    }
  }
  return undefined
}

/** Limits the number of YAML values, because js-yaml needs hundreds of bytes for each, however short it is. */
const maxValues = 1_000_000

function hasTooManyValues(text: string): boolean {
  if (text.length <= maxValues) return false
  const separator = /[\n,[{]|- /g
  let count = 0
  while (count <= maxValues && separator.test(text)) count++
  return count > maxValues
}

function explain(document: YamlDocument, error: unknown): YamlProblem {
  const conflict = document.text.search(/^(?:<{7}|>{7})(?:\s|$)/m)
  if (conflict >= 0)
    return {
      line: document.line + document.text.slice(0, conflict).split('\n').length - 1,
      text: document.text,
      reason: 'it has an unresolved merge conflict',
      hint: 'resolve the conflict, and delete its marker lines',
    }
  const mark = error instanceof YAMLException ? error.mark : undefined
  const line = mark === undefined ? document.contentLine : document.line + mark.line
  const text = mark === undefined ? '' : lineAt(document.text, mark.position)
  const reason = error instanceof YAMLException ? error.reason : 'it is nested too deeply'
  return { line, text: document.text, ...reword(reason, text, document.text) }
}

/** Rewords common js-yaml errors and adds a fix. Other errors pass through. */
function reword(reason: string, line: string, text: string): { readonly reason: string; readonly hint: string } {
  if (text.includes('{{')) {
    return { reason: `it is a template, not YAML (${reason})`, hint: 'render it first, for example with helm template' }
  }
  if (reason.includes('tab char') || /^ *\t/.test(line)) {
    return { reason: 'a line is indented with a tab, which YAML forbids', hint: 'replace the tab with spaces' }
  }
  if (reason.includes('alias') && !reason.includes('unidentified')) {
    return { reason: `it has more than ${limits.maxAliases} aliases (*name)`, hint: 'expand the aliases' }
  }
  if (reason.includes('maxDepth')) {
    return { reason: `it is nested more than ${limits.maxDepth} levels deep`, hint: 'check how the file was made' }
  }
  if (reason.includes('null byte')) return { reason: 'it contains a null byte', hint: 'provide YAML or JSON text' }
  if (reason.includes('duplicated mapping key'))
    return { reason: 'a key appears twice in one map', hint: 'delete one, or put --- between two objects' }
  return { reason, hint: 'correct the line, or export the object again with kubectl get -o yaml' }
}

function lineAt(text: string, position: number): string {
  const start = text.lastIndexOf('\n', position - 1) + 1
  const end = text.indexOf('\n', position)
  return text.slice(start, end < 0 ? undefined : end).slice(0, 200)
}
