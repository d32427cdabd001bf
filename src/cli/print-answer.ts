/** Prints an answer: the verdict, the cause and the fix first, and then the stages. */

import { printOrigin } from '#base/finding'
import { groupBy } from '#base/group-by'
import { colorize, printLabeledField, type TextColor, wrapText } from '#base/terminal'
import { escapeControlCharacters, joinWithLimit, pluralize } from '#base/text'
import { type ProblemStyle, truncate } from '#cli/check/print-problem'
import type { Answer, AnswerCause, ConnectionStatus } from '#diagnosis/verdict/answer'
import { inSentence } from '#diagnosis/verdict/titles'
import type { StageStatus, VerdictStatus } from '#diagnosis/verdict/verdict'
import { sentenceOf } from '#objects/model/explanation'
import { printEvidence, printQuote } from './print-evidence'

const labels: Readonly<Record<VerdictStatus, readonly [string, TextColor]>> = {
  ok: ['OK     ', 'good'],
  warning: ['WARN   ', 'unsure'],
  failed: ['FAIL   ', 'bad'],
  unknown: ['UNKNOWN  ', 'unsure'],
}
const marks: Readonly<Record<StageStatus, readonly [string, TextColor]>> = {
  ok: ['✓', 'good'],
  warning: ['!', 'unsure'],
  failed: ['✗', 'bad'],
  unknown: ['?', 'unsure'],
  skipped: ['–', 'faint'],
}
const maxCauses = 3
const maxFacts = 6

export function printAnswer(answer: Answer, style: ProblemStyle): string {
  const { status, headline, clients, dependencies, chain = [] } = answer
  const causes = answer.causes.filter(({ role }) => role === undefined || role === 'hop')
  const serious = causes.filter((one) => one.status !== 'ok')
  // A failure that was isolated, or is over, can be the one that the user saw.
  const past = serious.length > 0 ? [] : causes.filter(({ finding }) => finding.observation !== undefined)
  const shown = style.isWide ? causes : [...serious, ...past].slice(0, maxCauses)
  const first = status === 'ok' ? undefined : serious[0]
  const others = shown.filter((one) => one !== first)
  const [label, tone] = labels[status]
  const hidden = serious.length - shown.length
  const isNamed = clients.every(({ isInHeadline }) => isInHeadline)
  const blocks = [
    [
      ...printLabeledField(style, label, [`${headline}.`], tone),
      ...(first ? causeLines(first, style, answer.level === 'facts' ? 'Where  ' : 'Hop    ') : []),
      ...printLabeledField(
        style,
        'Chain  ',
        chain.length === 0 ? [] : [`${chain.map(({ name }) => name).join(' → ')} ✗`],
      ),
      ...factLines(answer, style),
    ],
    apartLines(answer, 'candidate', style),
    stageLines(
      answer,
      [...shown, ...answer.causes.filter(({ role }) => role === 'unrelated' || role === 'candidate')],
      style,
    ),
    [...statusLines('Clients', isNamed ? [] : clients, style), ...statusLines('Calls  ', dependencies, style)],
    ...others.map((cause) => {
      const [own, color] = cause.status === 'ok' ? (['NOTE   ', 'faint'] as const) : labels[cause.status]
      return [...printLabeledField(style, own, [cause.title], color), ...causeLines(cause, style)]
    }),
    apartLines(answer, 'unrelated', style),
    hidden > 0 ? [`Use -o wide for ${pluralize(hidden, 'more cause')}.`] : [],
  ]
  return blocks.flatMap((lines) => (lines.length === 0 ? [] : `${lines.join('\n')}\n`)).join('\n')
}

/** The causes already show the facts that they cite. */
export function uncitedFacts({ facts, causes }: Answer): Answer['facts'] {
  const cited = new Set(causes.flatMap(({ because }) => because))
  return facts.filter(({ id }) => !cited.has(id))
}

function factLines(answer: Answer, style: ProblemStyle): readonly string[] {
  const others = uncitedFacts(answer)
  const shown = style.isWide ? others : others.slice(0, maxFacts)
  const lines = shown.flatMap(({ text, quote }, index) => [
    ...printLabeledField(style, `${index === 0 ? 'Facts' : '     '}  - `, [text]),
    ...printQuote(style, quote, 9),
  ])
  return shown.length < others.length
    ? [...lines, `       Use -o wide for ${others.length - shown.length} more.`]
    : lines
}

const headings = {
  candidate: 'Candidates, which can produce this error, although nothing links them to it:',
  behind: 'Candidates behind the target. No log or probe shows that these calls fail:',
  onPath: 'Candidates. No log or probe shows that they are the cause:',
  unrelated: 'Other findings, which do not explain this error:',
}

function apartLines(
  { causes, symptom }: Answer,
  role: 'candidate' | 'unrelated',
  style: ProblemStyle,
): readonly string[] {
  const shown = causes.filter((cause) => cause.role === role && (cause.status !== 'ok' || style.isWide))
  const isOnPath = shown.some(({ finding }) => finding.code === 'platform.new-pod-refused')
  const texts = shown.map(
    ({ finding }) => `${sentenceOf(finding)}${role === 'candidate' && finding.hint ? `. Fix: ${finding.hint}` : ''}`,
  )
  const lines = truncate(texts, 3, style).flatMap((text) => printLabeledField(style, '  - ', [text]))
  return lines.length === 0 ? [] : [headings[symptom ? role : isOnPath ? 'onPath' : 'behind'], ...lines]
}

function causeLines(
  { finding, role, status }: AnswerCause,
  style: ProblemStyle,
  hopLabel = 'Hop    ',
): readonly string[] {
  const { code, origin, path, evidence, related, hint, command, policy } = finding
  const place = [origin && printOrigin(origin), path, `[${code}]`].filter(Boolean).join(' ')
  const seen = [...new Set([...evidence, ...related.flatMap(({ observation }) => observation ?? [])])]
  // What Portolan cannot know does not cause the failure.
  const label = status === 'unknown' ? 'Reason ' : 'Cause  '
  return [
    ...printLabeledField(style, role === 'hop' ? hopLabel : label, [sentenceOf(finding)]),
    ...printLabeledField(style, role === 'hop' ? 'Next   ' : 'Fix    ', hint === undefined ? [] : [hint]),
    ...(policy?.trimEnd().split('\n') ?? []).map((line) => `         ${escapeControlCharacters(line)}`),
    ...(command === undefined
      ? []
      : [`${hint === undefined && role === 'hop' ? 'Next   ' : '         '}${escapeControlCharacters(command)}`]),
    ...printEvidence(style, 'Seen   ', truncate(seen, 3, style)),
    ...printLabeledField(style, '       ', role === 'hop' ? [] : [place]).map((line) => colorize(style, 'faint', line)),
  ]
}

/** A stage has only the title of a cause that is printed in full. */
function stageLines(
  { stages, causes }: Answer,
  printed: readonly AnswerCause[],
  style: ProblemStyle,
): readonly string[] {
  const indent = 6 + Math.max(0, ...stages.map(({ stage }) => stage.length))
  return stages.flatMap(({ stage, status, text, title, cause }) => {
    const [mark, color] = marks[status]
    const isPrinted = printed.some((one) => one === causes[cause ?? -1])
    const start = `  ${colorize(style, color, mark)} ${stage.replace('-', ' ').padEnd(indent - 4)}`
    const lines = wrapText(style, isPrinted && title ? inSentence(title) : text, indent)
    return lines.map((line, index) => `${index === 0 ? start : ' '.repeat(indent)}${line}`)
  })
}

function statusLines(label: string, all: readonly ConnectionStatus[], style: ProblemStyle): readonly string[] {
  const lines = [...groupBy(all, ({ status, title }) => `${status} ${title}`).values()].map((same) => {
    const [{ status, title }] = same
    const names = joinWithLimit(
      same.map(({ name }) => name),
      style.isWide ? same.length : 5,
    )
    // The objects allow these connections, which is no proof that they work.
    if (status === 'ok') return `${marks.skipped[0]} ${names}: no fault found`
    return `${marks[status][0]} ${names}${title === undefined ? '' : `: ${inSentence(title)}`}`
  })
  return printLabeledField(style, `${label}  `, lines)
}
