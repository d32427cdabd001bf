/** Prints a review for a terminal, or as Markdown for a pull request. */
import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { escapeMarkdown } from '#base/markdown'
import { colorize, printLabeledField, type TerminalStyle } from '#base/terminal'
import { joinWithLimit, pluralize } from '#base/text'
import { printCoveredPeriod } from '#policies/coverage/covered-time'
import type { ReviewItem } from '#policies/items/describe-item'
import type { ReviewReport } from '#policies/review/report-namespace'
import { isBlocking, reviewSections, sectionOf } from '#wire/review-sections'

const verdicts = {
  ready: ['READY', 'good'],
  'not-ready': ['NOT READY', 'bad'],
  unknown: ['UNKNOWN', 'unsure'],
} as const

/** More usual items than this are only counted. */
const maxUsual = 8
const maxHarmless = 50

/** `command` repeats the review without its decisions. */
export function printReview(
  report: ReviewReport,
  style: TerminalStyle,
  command: string,
  isWide = false,
  listsUsual = false,
): string {
  const { status, items, findings, written } = report.result
  const field = (label: string, ...texts: string[]): readonly string[] =>
    printLabeledField(style, label.padEnd(11), texts)
  const [verdict, tone] = verdicts[status]
  const row = (item: ReviewItem): readonly string[] => {
    const parts = isWide && item.connections.length > 1 ? item.connections : []
    const lines = parts.map(
      ({ id, source, destination, port, protocol }) => `${id}  ${source} → ${destination}:${port}/${protocol}`,
    )
    return printLabeledField(style, `  ${item.id}  `, [item.title, evidenceOf(item), ...lines])
  }
  const sections = reviewSections.flatMap(({ name, heading, help }) => {
    const own = items.filter((item) => sectionOf(item) === name)
    if (own.length === 0) return []
    const title = ['', `${heading} ${colorize(style, 'faint', `(${help})`)}`]
    if (name === 'usual' && own.length > maxUsual && !isWide && !listsUsual)
      return [
        ...title,
        ...printLabeledField(style, '  ', [
          summaryOf(own),
          'An intruder who was there from the start looks usual too: -o wide lists them all.',
        ]),
      ]
    const rows = isWide || own.some(isBlocking) ? own : own.slice(0, maxHarmless)
    return [
      ...title,
      ...rows.flatMap(row),
      ...(own.length > rows.length ? [`  and ${own.length - rows.length} more; -o wide lists all`] : []),
    ]
  })
  const next = nextDecision(report)
  const closing = [
    ...shownFindings(findings).flatMap((finding) => field('Warning', sentenceOf(finding))),
    ...(next === undefined ? [] : [`${'Next'.padEnd(11)}${command} ${next}`]),
  ]
  return [
    ...printLabeledField(style, verdict.padEnd(11), [headline(report)], tone),
    ...field('Recorded', recordedText(report)),
    ...field('Needs', needsText(report)),
    ...field(
      'Accepted',
      ...(status === 'ready' && report.accepted.length > 0
        ? [joinWithLimit(report.accepted, isWide ? Infinity : 4)]
        : []),
    ),
    ...field('Wrote', ...written.slice(0, 8), ...(written.length > 8 ? [`and ${written.length - 8} more`] : [])),
    ...sections,
    ...(closing.length > 0 ? ['', ...closing] : []),
    '',
  ].join('\n')
}

/** An item states these too. */
function shownFindings(findings: ReviewReport['result']['findings']): ReviewReport['result']['findings'] {
  return findings.filter(({ code }) => code !== 'review.default-deny-assumed' && code !== 'review.denied-elsewhere')
}

/** A server outside the cluster is always named, because an intruder would call one. */
function summaryOf(items: readonly ReviewItem[]): string {
  const byClient = groupBy(items, ({ title }) => (/→ \S+\//.test(title) ? (title.split(' → ')[0] ?? '') : title))
  return [...byClient]
    .map(([client, own]) => (own.length === 1 ? own[0].title : `${client} → ${own.length} servers`))
    .join(', ')
}

/** GitHub rejects a longer comment. The items that block are never cut, so the other tables give way. */
const maxMarkdown = 60_000

export function printReviewMarkdown(report: ReviewReport, command: string): string {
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
    const rows = own.map((item) => [`\`${item.id}\``, cell(item.title), cell(evidenceOf(item))])
    return table(heading, ['ID', 'Item', 'Evidence'], rows, name !== 'usual' && own.some(isBlocking))
  })
  const access = report.access.map(({ client, server, reasons, lastUsed = 'never' }) =>
    [client, server, reasons.join('; '), lastUsed].map(cell),
  )
  const next = nextDecision(report)
  return `${[
    `### ${verdicts[status][0]}: ${escapeMarkdown(headline(report))}`,
    `Recorded ${recordedText(report)}. Needs: ${needsText(report)}.`,
    ...sections,
    ...table(
      'Accepted risks',
      ['Item'],
      report.accepted.map((title) => [cell(title)]),
    ),
    ...table('Who may reach whom, besides cluster DNS', ['Client', 'Server', 'Why', 'Last used'], access),
    ...shownFindings(findings)
      .slice(0, 10)
      .map((finding) => `> **Warning:** ${cell(sentenceOf(finding))}`),
    ...(next === undefined ? [] : [`    ${command.replaceAll('\n', ' ')} ${next}`]),
  ].join('\n\n')}\n`
}

function headline({ result: { namespace, status, items, directions, sharedItems = [] } }: ReviewReport): string {
  const blocking = items.filter(isBlocking)
  const usual = blocking.filter(({ isUsual }) => isUsual).length
  const others = blocking.length - usual
  const scope = directions.length === 1 ? `${namespace}, ${directions[0]} only` : namespace
  const counts = [
    ...(others > 0 ? [`${pluralize(others, 'item needs', 'items need')} your attention`] : []),
    ...(others > 0 && usual > 0 ? [pluralize(usual, 'is usual', 'are usual')] : []),
  ]
  if (others === 0) {
    const denied = blocking.filter(({ kind }) => kind === 'denied').length
    if (denied < usual) counts.push('the default deny is missing')
    if (denied > 0) counts.push(`${pluralize(denied, 'usual connection')} would be cut off`)
  }
  if (sharedItems.length > 0) counts.push(`another namespace lists ${joinWithLimit(sharedItems, 5)}`)
  if (status === 'not-ready' && counts.length === 0) counts.push('the files have rules that nothing needs')
  if (counts.length > 0) return `${scope}: ${counts.join(', and ')}.`
  return `${scope}: ${status === 'ready' ? 'under default deny, every need is allowed, exempt, decided or obsolete' : 'nothing needs a decision, but the evidence is incomplete'}.`
}

function recordedText({ period, result }: ReviewReport): string {
  return period === undefined ? 'no flows' : printCoveredPeriod(period, result.covered)
}

function needsText({ standings }: ReviewReport): string {
  return Object.entries(standings)
    .filter(([standing, count]) => count > 0 || (standing !== 'decided' && standing !== 'obsolete'))
    .map(([standing, count]) => `${count} ${standing}`)
    .join(', ')
}

function evidenceOf({ evidence, rules }: ReviewItem): string {
  const places = [...groupBy(rules, ({ file, policy }) => file ?? policy).values()].map((same) => {
    const [{ policy, path, file }] = same
    return file === undefined
      ? `${path} of the applied ${policy}`
      : `${file}:${[...new Set(same.map(({ line = 0 }) => line))].sort((a, b) => a - b).join()}`
  })
  return [...(places.length > 0 ? [joinWithLimit(places, 3)] : []), ...evidence].join('; ')
}

function sentenceOf({ object, message, hint }: ReviewReport['result']['findings'][number]): string {
  return `${object === undefined ? '' : `${printRef(object)}: `}${message}${hint === undefined ? '' : `; ${hint}`}`
}

/** Suggests only what is safe without a closer look. */
function nextDecision({ result: { items } }: ReviewReport): string | undefined {
  const blocking = items.filter(isBlocking)
  if (blocking.some(({ isUsual }) => isUsual)) return '--allow usual'
  const first = blocking.find(({ decisions }) => decisions.length > 0)
  return first && `--${first.decisions.join(' ID or --')} ID`
}
