/** Splits YAML at `---` lines, so that each document keeps its line number and an invalid one does not affect the others. */
import { countLines } from './parse-json'

/** `line` is the first line of `text` in the file. `contentLine` is the first line that is not blank or a comment. */
export type YamlDocument = { readonly text: string; readonly line: number; readonly contentLine: number }

/** Empty documents are omitted. */
export function splitYaml(text: string): readonly YamlDocument[] {
  const documents: YamlDocument[] = []
  let line = 1
  for (let start = 0; start < text.length;) {
    const end = nextMarker(text, start)
    for (const part of splitAppendedLists(text.slice(start, end))) {
      const skipped = linesBeforeContent(part)
      if (skipped !== undefined) documents.push({ text: part, line, contentLine: line + skipped })
      line += countLines(part)
    }
    start = end
  }
  return documents
}

/** `kubectl get -o yaml >> FILE` appends a List without a `---` before it. */
function splitAppendedLists(document: string): readonly string[] {
  const kinds = document.match(/^kind: \w+/gm) ?? []
  const isAppended = kinds.length > 1 && kinds.some((line) => line.endsWith('List'))
  return isAppended ? document.split(/^(?=apiVersion: )/m) : [document]
}

/** The offset of the next line that begins a document, or the end of the text. */
function nextMarker(text: string, start: number): number {
  for (let at = text.indexOf('\n---', start); at >= 0; at = text.indexOf('\n---', at + 1)) {
    const after = text.charAt(at + 4)
    if (after === '' || ' \t\r\n'.includes(after)) return at + 1
  }
  return text.length
}

const emptyLine = /^\s*(?:#.*|%.*|---\s*(?:#.*)?|\.\.\.\s*(?:#.*)?)?$/

function linesBeforeContent(text: string): number | undefined {
  let skipped = 0
  for (let start = 0; start < text.length; skipped++) {
    const newline = text.indexOf('\n', start)
    const end = newline < 0 ? text.length : newline
    // Treat a long line as content without running the regular expression.
    if (end - start > 1000 || !emptyLine.test(text.slice(start, end))) return skipped
    start = end + 1
  }
  return undefined
}
