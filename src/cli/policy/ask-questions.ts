/** Asks the questions of a review in a terminal, one at a time, with undo. It decides nothing itself. */

import { printLabeledField } from '#base/terminal'
import { looksLikePattern } from '#policies/patterns/parse-pattern'
import { onlyItemOf, type Question, type QuestionRow } from '#policies/review/questions/question'
import { splitQuestion } from '#policies/review/questions/split-question'
import { fitCard } from '#policies/words/fit-card'
import { screenLines } from '#policies/words/fit-screen'
import { headingOf, isFolded, layOutCard } from '#policies/words/lay-out-questions'
import type { ItemBlock } from '#policies/words/layout'
import { type Card, type CardAnswer, decisionsOf, wordQuestion } from '#policies/words/question-words'
import { writeTerminal } from '#policies/words/write-terminal'
import type { GivenDecision } from '#query/review/given-decisions'
import { type Io, terminalStyle } from '../io'
import type { ReadLine } from './line-reader'

/** `item` is the id of the item that it answers. `title` and `text` are the words of its card. */
export type TypedDecision = GivenDecision & {
  readonly item?: string | undefined
  /** Set for a resumed answer. */
  readonly sawLines?: string | undefined
  readonly title: string
  readonly text: string
}

export type Dialog = {
  readonly decisions: readonly TypedDecision[]
  /** The number of questions that were answered or skipped. */
  readonly done: number
  readonly open: readonly Question[]
  /** Set once the user wants no further question. */
  readonly hasQuit: boolean
}

/** `keep` gets all decisions of the round, whenever they change. */
export type Terminal = {
  readonly io: Io
  readonly readLine: ReadLine
  readonly keep: (decisions: readonly TypedDecision[]) => void
}

export async function askQuestions(terminal: Terminal, start: Dialog): Promise<Dialog> {
  const earlier: Dialog[] = []
  let dialog = start
  const moveTo = (next = dialog): void => {
    dialog = next
    terminal.keep(next.decisions)
  }
  for (let [question] = dialog.open; question !== undefined; [question] = dialog.open) {
    const { decisions, done, open } = dialog
    const card = wordQuestion(question)
    const heading = headingOf(question, card, done + 1, done + open.length)
    const textOf = (block: ItemBlock): string => `\n${writeTerminal([heading, block], terminalStyle(terminal.io))}`
    const fits = (block: ItemBlock): boolean => textOf(block).split('\n').length + promptLines <= screenLines
    const { block, isShortened } = fitCard(question, card, keysOf, fits)
    terminal.io.out(textOf(block))
    const reply = await readReply(terminal, question, card, { canUndo: earlier.length > 0, isShortened })
    if (reply.kind === 'quit') return { ...dialog, hasQuit: true }
    if (reply.kind === 'undo') {
      moveTo(earlier.pop())
      continue
    }
    earlier.push(dialog)
    moveTo(
      reply.kind === 'split'
        ? { ...dialog, open: [...splitQuestion(question, reply.rows), ...open.slice(1)] }
        : { ...dialog, decisions: [...decisions, ...reply.decisions], done: done + 1, open: open.slice(1) },
    )
    // The last answer can be undone like any other.
    if (dialog.open.length === 0 && (await wantsUndo(terminal.readLine))) moveTo(earlier.pop())
  }
  return dialog
}

const promptLines = 2

function keysOf({ letter }: CardAnswer, at: number): string {
  return `${at + 1} ${letter ?? ' '}`
}

async function wantsUndo(readLine: ReadLine): Promise<boolean> {
  const line = await readLine('\nThat was the last question. Enter checks your decisions, u undoes: ')
  return line?.trim().toLowerCase() === 'u'
}

type Reply =
  | { readonly kind: 'quit' }
  | { readonly kind: 'undo' }
  | { readonly kind: 'split'; readonly rows: readonly QuestionRow[] }
  | { readonly kind: 'answer'; readonly decisions: readonly TypedDecision[] }

async function readReply(
  terminal: Terminal,
  question: Question,
  card: Card,
  { canUndo, isShortened }: { readonly canUndo: boolean; readonly isShortened: boolean },
): Promise<Reply> {
  const { io, readLine } = terminal
  const { answers, title } = card
  const isTable = onlyItemOf(question) === undefined
  const proposal = answers.find(({ isProposed }) => isProposed)
  const first = [
    'A digit or a letter chooses',
    proposal && 't takes the proposal',
    isTable && 'e changes rows',
    's skips',
  ]
  const second = [canUndo && 'u undoes', 'r adds a reason', 'p allows a pattern', 'q saves and ends']
  const prompt = `${[first, second].map((keys) => `  ${keys.filter(Boolean).join(', ')}`).join(',\n')}: `
  let reason: string | undefined
  for (;;) {
    const key = (await readLine(prompt))?.trim().toLowerCase()
    if (key === undefined || key === 'q') return { kind: 'quit' }
    if (key === 's') return { kind: 'answer', decisions: [] }
    if (key === 'u' && canUndo) return { kind: 'undo' }
    const answer = key === 't' ? proposal : answers.find(({ letter }, at) => key === letter || key === String(at + 1))
    if (answer !== undefined)
      return {
        kind: 'answer',
        decisions: decisionsOf(answer).map((one) => ({ ...one, reason, title, text: answer.text })),
      }
    if (key === 'd') io.out(writeTerminal([layOutCard(question, card, keysOf, true)], terminalStyle(io)))
    else if (key === 'r') reason = (await readLine('  Reason for your next choice: '))?.trim() || undefined
    else if (key === 'p') {
      const id = await readPattern(terminal)
      const item = question.rows[0]?.items[0].id
      if (id !== undefined)
        return { kind: 'answer', decisions: [{ verb: 'allow', id, reason, item, title, text: `Allow ${id}` }] }
    } else if (key === 'e' && isTable) {
      const rows = await readRows(terminal, question, card, isShortened)
      if (rows.length > 0) return { kind: 'split', rows }
    } else say(io, key === 'u' ? 'There is nothing to undo.' : 'Type one of these keys, and then Enter.')
  }
}

/** Returns the rows that the user wants to decide separately, or none after a mistake. */
async function readRows(
  { io, readLine }: Terminal,
  question: Question,
  card: Card,
  isShortened: boolean,
): Promise<readonly QuestionRow[]> {
  const { rows } = question
  if (isShortened || isFolded(question))
    io.out(writeTerminal([layOutCard(question, { ...card, answers: [] }, keysOf, true)], terminalStyle(io)))
  const line = (await readLine('  The rows to decide separately, such as 2 5, or Enter for all: '))?.trim() ?? ''
  if (line === '') return rows
  const chosen = line.split(/[\s,]+/).map((word) => rows[Number(word) - 1])
  if (!chosen.includes(undefined)) return rows.filter((row) => chosen.includes(row))
  say(io, `The rows have the numbers 1 to ${rows.length}.`)
  return []
}

/**
 * Prompts for a pattern, and returns it if it looks like one.
 * The proof later checks its grammar and its names, and returns to the question if it has a mistake.
 */
async function readPattern({ io, readLine }: Terminal): Promise<string | undefined> {
  const line = (await readLine('  Allow CLIENT -> SERVER:PORTS, without quotes: '))?.trim() ?? ''
  if (looksLikePattern(line)) return line
  if (line !== '') say(io, 'A pattern has an arrow, as in shop/web -> payments/gateway:8080.')
  return undefined
}

export function say(io: Io, text: string, label = '  '): void {
  io.out(`${printLabeledField(terminalStyle(io), label, [text]).join('\n')}\n`)
}
