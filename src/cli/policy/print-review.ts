/** Prints the review of a namespace for a terminal. */

import { colorize, printLabeledField, type TerminalStyle } from '#base/terminal'
import { escapeControlCharacters, joinWithLimit } from '#base/text'
import type { ReviewItem } from '#policies/items/describe-item'
import type { ReviewResult } from '#policies/review/report-namespace'
import { isBlocking, reviewSections, sectionOf } from '#wire/review-sections'
import type { PrintedReport } from './printed-reports'
import {
  describeTrialState,
  evidenceOf,
  headline,
  needsText,
  nextDecision,
  recordedText,
  sentenceOf,
  shownFindings,
  verdicts,
} from './review-words'
import { summarizeUsual } from './summarize-usual'

/** More usual items than this are only counted. */
const maxUsual = 8
const maxHarmless = 50
const maxWritten = 8
const labelWidth = 11

export type Layout = {
  readonly style: TerminalStyle
  /** Repeats the review without its decisions. */
  readonly command: string
  /** The same for all namespaces. */
  readonly clusterCommand: string
  /** Replaces the next decision if nothing was recorded. */
  readonly recordingAdvice?: readonly string[]
  readonly isWide: boolean
  /** Lists the usual items however many there are. */
  readonly listsUsual: boolean
}

export function printReview(report: PrintedReport, layout: Layout): string {
  const { status, items, written, deployment } = report.result
  const accepted = status === 'ready' ? report.accepted : []
  return [
    ...printVerdict(layout, status, headline(report)),
    ...printField(layout, 'Recorded', [recordedText(report)]),
    ...printField(layout, 'Enforced', deployment === undefined ? [enforcementOf(report)] : []),
    ...printField(layout, 'Needs', [needsText(report)]),
    ...printField(
      layout,
      'Accepted',
      accepted.length === 0 ? [] : [joinWithLimit(accepted, layout.isWide ? Infinity : 4)],
    ),
    ...printWritten(layout, written),
    ...printItems(layout, items),
    ...printClosing(layout, {
      ...report,
      ...report.result,
      warnings: shownFindings(report.result.findings).map(sentenceOf),
    }),
    '',
  ].join('\n')
}

export function enforcementOf({ result: { namespace, enforced, trials } }: PrintedReport): string {
  if (enforced.length > 0) return enforced.join()
  return trials.some(({ subject }) => subject === namespace) ? 'on trial' : 'no'
}

export function printField({ style }: Layout, label: string, texts: readonly string[]): readonly string[] {
  return printLabeledField(style, label.padEnd(labelWidth), texts)
}

export function printVerdict({ style }: Layout, status: ReviewResult['status'], sentence: string): readonly string[] {
  const [verdict, tone] = verdicts[status]
  return printLabeledField(style, verdict.padEnd(labelWidth), [sentence], tone)
}

export function printWritten(layout: Layout, written: readonly string[]): readonly string[] {
  const more = written.length > maxWritten ? [`and ${written.length - maxWritten} more`] : []
  return printField(layout, 'Wrote', [...written.slice(0, maxWritten), ...more])
}

/** A command is never wrapped. */
function printCommands(label: string, commands: readonly string[], width = labelWidth): readonly string[] {
  return commands.map(
    (command, at) =>
      (at === 0 ? label : '').padEnd(width) +
      escapeControlCharacters(command) +
      (at < commands.length - 1 ? ' &&' : ''),
  )
}

export function printItems({ style, isWide, listsUsual }: Layout, items: readonly ReviewItem[]): readonly string[] {
  const row = (item: ReviewItem): readonly string[] => {
    const label = `  ${item.id}  `
    const parts = isWide && item.connections.length > 1 ? item.connections : []
    const lines = parts.map(
      ({ id, source, destination, port, protocol }) => `${id}  ${source} → ${destination}:${port}/${protocol}`,
    )
    return [
      ...printLabeledField(style, label, [item.title, evidenceOf(item), ...lines]),
      ...printCommands('', item.command === undefined ? [] : [item.command], label.length),
    ]
  }
  return reviewSections.flatMap(({ name, heading, help }) => {
    const own = items.filter((item) => sectionOf(item) === name)
    if (own.length === 0) return []
    const title = ['', `${heading} ${colorize(style, 'faint', `(${help})`)}`]
    const caution = 'An intruder who was there from the start looks usual too: -o wide lists them all.'
    if (name === 'usual' && own.length > maxUsual && !isWide && !listsUsual)
      return [...title, ...printLabeledField(style, '  ', [...summarizeUsual(own), caution])]
    const rows = isWide || own.some(isBlocking) ? own : own.slice(0, maxHarmless)
    const more = own.length > rows.length ? [`  and ${own.length - rows.length} more; -o wide lists all`] : []
    return [...title, ...rows.flatMap(row), ...more]
  })
}

function printNext(layout: Layout, items: readonly ReviewItem[]): readonly string[] {
  const { command, clusterCommand, recordingAdvice } = layout
  if (recordingAdvice !== undefined) return printField(layout, 'Next', recordingAdvice)
  const [first] = items
  // Only the other end denies it, and this view cannot edit that namespace.
  if (command !== clusterCommand && first?.isBlocked && !first.decisions.includes('allow'))
    return printCommands('Next', [`${clusterCommand} --allow ${first.id}  # if this connection is wanted`])
  const next = nextDecision(items)
  return printCommands('Next', next === undefined ? [] : [`${command} ${next}`])
}

type Closing = Pick<PrintedReport, 'sentences' | 'commands'> &
  Pick<ReviewResult, 'items' | 'trials'> & { readonly warnings: readonly string[] }

export function printClosing(
  layout: Layout,
  { warnings, items, sentences, commands, trials }: Closing,
): readonly string[] {
  const advice = [
    ...warnings.flatMap((warning) => printField(layout, 'Warning', [warning])),
    ...printNext(layout, items),
  ]
  return [
    ...(advice.length > 0 ? ['', ...advice] : []),
    ...printField(layout, 'Cluster', sentences),
    ...printCommands('Apply', commands),
    ...trials
      .map(describeTrialState)
      .flatMap(({ sentence, command }) => [
        ...printField(layout, 'On trial', [sentence]),
        ...printCommands('', command === undefined ? [] : [command]),
      ]),
  ]
}
