/** Prints the review of a namespace as Markdown, for a job's summary. */

import { escapeMarkdown } from '#base/markdown'
import { escapeControlCharacters } from '#base/text'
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

/** GitHub rejects a longer comment. The items that block are never cut, so the other tables give way. */
const maxMarkdown = 60_000

export function printReviewMarkdown(report: PrintedReport, command: string): string {
  const { status, items, findings } = report.result
  const cell = (text: string): string => escapeMarkdown(text.slice(0, 400))
  let room = maxMarkdown
  const table = (
    heading: string,
    columns: readonly string[],
    all: readonly (readonly string[])[],
    isWhole = false,
  ): readonly string[] => {
    const rows = all
      .map((row) => `| ${row.join(' | ')} |`)
      .filter((row) => {
        room -= row.length + 1
        return isWhole || room > 0
      })
    const more = all.length > rows.length ? `\n\nand ${all.length - rows.length} more` : ''
    return all.length === 0
      ? []
      : [`#### ${heading}\n\n| ${columns.join(' | ')} |\n|${'---|'.repeat(columns.length)}\n${rows.join('\n')}${more}`]
  }
  const sections = reviewSections.flatMap(({ name, heading }) => {
    const own = items.filter((item) => sectionOf(item) === name)
    const rows = own.map((item) => [
      `\`${item.id}\``,
      cell(item.title),
      cell([evidenceOf(item), item.command ?? []].flat().join(': ')),
    ])
    return table(heading, ['ID', 'Item', 'Evidence'], rows, name !== 'usual' && own.some(isBlocking))
  })
  const access = report.access.map(({ client, server, reasons, lastUsed = 'never' }) =>
    [client, server, reasons.join('; '), lastUsed].map(cell),
  )
  const next = nextDecision(items)
  return `${[
    `### ${verdicts[status][0]}: ${escapeMarkdown(headline(report))}`,
    `Recorded ${recordedText(report)}. Needs: ${needsText(report)}.`,
    ...sections,
    ...report.result.trials
      .map(describeTrialState)
      .map(({ sentence, command: end = '' }) => `On trial: ${cell(`${sentence} ${end}`)}`),
    ...table(
      'Accepted risks',
      ['Item'],
      report.accepted.map((title) => [cell(title)]),
    ),
    ...table(
      'Denied on purpose',
      ['Connection'],
      report.denials.map((title) => [cell(title)]),
    ),
    ...table('Who may reach whom, besides cluster DNS', ['Client', 'Server', 'Why', 'Last used'], access),
    ...shownFindings(findings)
      .slice(0, 10)
      .map((finding) => `> **Warning:** ${cell(sentenceOf(finding))}`),
    ...(next === undefined ? [] : [`    ${command} ${next}`.replaceAll(/[\r\n]/g, ' ')]),
    ...report.sentences.map(escapeMarkdown),
    ...(report.commands.length === 0
      ? []
      : [report.commands.map((one) => `    ${escapeControlCharacters(one)}`).join(' &&\n')]),
  ].join('\n\n')}\n`
}
