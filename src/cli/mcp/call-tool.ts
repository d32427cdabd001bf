/** Runs one tool, and fits the text that its command prints into a result for a model. */

import { Readable } from 'node:stream'
import { Errors } from 'typebox/value'
import { badArgument } from '#base/failure'
import { escapeControlCharacters, pluralize } from '#base/text'
import { createInputMemory, type InputMemory } from '#sources/input-memory'
import { captureOutput } from '../capture'
import type { Io } from '../io'
import { printFailure } from '../print-failure'
import type { ServerFlags, Tool } from './tools'

const maxResultBytes = 8000
const maxNoteBytes = 1500

/** Never rejects. A FAIL or UNKNOWN verdict is an ordinary result. */
export async function callTool(
  tool: Tool,
  input: unknown,
  flags: ServerFlags,
  memory: InputMemory = createInputMemory(),
): Promise<{ readonly text: string; readonly isError: boolean }> {
  let context: string | undefined
  let next: string | undefined
  const silent: Io = {
    out: () => undefined,
    err: () => undefined,
    // The real standard input carries the protocol.
    stdin: Readable.from([]),
    isTerminal: false,
    memory,
    onContext: (name) => {
      context = name
    },
  }
  const { out, err } = await captureOutput(silent, async (io) => {
    try {
      requireValid(tool, input)
      const code = await tool.run(io, input, flags)
      next = tool.next(input, flags)
      return code
    } catch (error) {
      return printFailure(io, error)
    }
  })
  const inputs = [
    ...(tool.readsObjects && flags.from ? [`files ${flags.from.join(', ')}`] : []),
    ...(context === undefined ? [] : [`context ${context}`]),
    flags.broker === undefined ? 'no broker, so no record of the past' : `broker ${flags.broker}`,
  ]
  const head = fitText(`Input: ${escapeControlCharacters(inputs.join('; '))}`, 500)
  const notes = fitText(err.replaceAll(/^.* so far\n/gm, ''), maxNoteBytes)
  const foot = next === undefined ? '' : fitText(`Next call: ${escapeControlCharacters(next)}`, 800)
  const room = maxResultBytes - Buffer.byteLength([head, notes, foot].join('\n\n')) - 2
  const body = fitText('wide' in tool.schema.properties ? out.replaceAll('-o wide', 'wide=true') : out, room)
  return { text: [head, body, notes, foot].filter(Boolean).join('\n\n'), isError: next === undefined }
}

function requireValid({ schema }: Tool, input: unknown): void {
  const names = Object.keys(schema.properties)
  const unknown = Object.keys(input ?? {}).find((name) => !names.includes(name))
  if (unknown !== undefined)
    throw badArgument(`${unknown} is not an argument of this tool; it takes ${names.join(', ')}`)
  const [error] = Errors(schema, input)
  if (error !== undefined) throw badArgument(`${error.instancePath.slice(1) || 'the call'} ${error.message}`)
}

/** Cuts lines from the middle, because a result starts with its verdict and ends with what was not checked. */
export function fitText(text: string, maxBytes: number): string {
  if (Buffer.byteLength(text) <= maxBytes) return text.trimEnd()
  const room = maxBytes - 120
  // A character takes at most three bytes, so a shortened line fits at the start.
  const maxLength = Math.floor(room / 4)
  const lines = text
    .trimEnd()
    .split('\n')
    .map((line) => (line.length > maxLength ? `${line.slice(0, maxLength - 6)} [cut]` : line))
  const start = takeLines(lines, room * 0.85)
  const end = takeLines(lines.slice(start.length).reverse(), room * 0.15).reverse()
  const cut = lines.length - start.length - end.length
  const notice = `[Cut to fit: ${pluralize(cut, 'line')} of ${lines.length}. Narrow the call to see them.]`
  return [...start, ...(cut === 0 ? [] : [notice]), ...end].join('\n')
}

function takeLines(lines: readonly string[], maxBytes: number): string[] {
  let bytes = 0
  return lines.filter((line) => {
    bytes += Buffer.byteLength(line) + 1
    return bytes <= maxBytes
  })
}
