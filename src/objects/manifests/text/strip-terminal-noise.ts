/** Removes the terminal and chat text around pasted objects. Line numbers do not change. */
import { type Finding, type Origin, printOrigin } from '#base/finding'
import { isShellLine } from '#base/shell-line'
import type { Gap } from '#objects/model/gap'
import { manifestFinding } from '../findings'

export type StrippedText = {
  readonly text: string
  readonly findings: readonly Finding[]
  readonly gaps: readonly Gap[]
}

const logLine = /^(?:Warning: |WARNING: |[EWI]\d{4} \d\d:|No resources found\b)/
const errorLine = /^(?:Error from server\b|error: |Unable to connect to the server|The connection to the server )/
const hasKind = /\bkind["']?\s*:/

export function stripTerminalNoise(original: string, file: string): StrippedText {
  const findings: Finding[] = []
  const gaps: Gap[] = []
  if (!hasKind.test(original)) return { text: original, findings, gaps }
  const text = withoutProse(withoutHelmStatus(withoutContainerLogs(original)))
  // Remove only unindented lines, so that YAML block scalars stay intact.
  const unindented = /^[^\s{}\]-].*/gm
  const isJson = /^[{[]\s*(?:["{]|$)/m.test(text) && !/^(?:kind:|---)/m.test(text)
  let line = 1
  let counted = 0
  const stripped = text.replace(unindented, (content: string, offset: number) => {
    if (isShellLine(content)) return isJson ? '' : '---'
    const isError = errorLine.test(content)
    if (!isError && !logLine.test(content)) return content
    for (; counted < offset; counted++) if (text[counted] === '\n') line++
    const origin = { file, line }
    const message = `skipped a message from kubectl: ${JSON.stringify(content.slice(0, 200))}`
    if (isError) gaps.push(gapOfError(origin))
    findings.push(manifestFinding(isError ? 'manifest.api-error' : 'manifest.skipped-line', { message, origin }))
    return ''
  })
  return { text: stripped, findings, gaps }
}

/** The objects of a failed request are as unknown as those of a broken document. */
function gapOfError(origin: Origin): Gap {
  return {
    reason: 'unparsable',
    origin,
    message: `${printOrigin(origin)} has an error from kubectl in place of some objects`,
    hint: 'fix that error and export the objects again',
  }
}

function blank(text: string): string {
  return text.replaceAll(/[^\n]+/g, '')
}

/**
 * `kubectl cluster-info dump` prints logs between its Lists, and older releases end with a summary line. A log without an end
 * marker stays, and is reported as broken.
 */
function withoutContainerLogs(text: string): string {
  if (!text.includes('==== START logs') && !text.includes('Cluster info dumped to ')) return text
  return text
    .replace(/^Cluster info dumped to .*/m, '')
    .split(/^(?===== START logs)/m)
    .map((part) => part.replace(/^==== START logs[\s\S]*?==== END logs.*/, blank))
    .join('')
}

/** `helm install --dry-run` and `helm get all` print the release status before the objects, and notes after them. */
function withoutHelmStatus(text: string): string {
  const start = /^NAME: /m.test(text.slice(0, 1000)) ? text.search(/^(?:HOOKS|MANIFEST):\r?$/m) : -1
  if (start < 0) return text
  return (
    blank(text.slice(0, start)) + text.slice(start).replaceAll(/^(?:HOOKS|MANIFEST):\r?$|^NOTES:\r?$[\s\S]*/gm, blank)
  )
}

/** Text outside code fences is dropped, unless it could be part of an object. */
function withoutProse(text: string): string {
  if (!text.includes('```')) return text
  const parts = text.split(/^(```.*)$/m)
  if (parts.length < 5) return text
  return parts
    .map((part, index) =>
      index % 4 === 0 && !hasKind.test(part) && !/^(?:spec:| +[\w-]+:)/m.test(part) ? blank(part) : part,
    )
    .join('')
}
