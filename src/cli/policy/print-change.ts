/** Prints the review of a change, for a terminal or for the summary of a job. */

import type { Finding } from '#base/finding'
import { escapeMarkdown } from '#base/markdown'
import { shellCommand } from '#base/shell-command'
import { printLabeledField, printTable } from '#base/terminal'
import { escapeControlCharacters, joinWithLimit, pluralize } from '#base/text'
import type { ChangedAccess } from '#policies/change/changed-access'
import type { ChangeResult } from '#policies/change/review-change'
import type { ExitCode } from '../command'
import { type Io, terminalStyle } from '../io'
import { printReport } from '../print-report'
import { type Layout, printField, printVerdict, printWritten } from './print-review'
import { evidenceOf, sentenceOf, verdicts } from './review-words'

type Printed = ChangeResult & { readonly written: readonly string[] }
type Setting = Readonly<Record<'output' | 'command' | 'base', string>>
type Table = {
  readonly heading: string
  readonly columns: readonly string[]
  readonly rows: readonly (readonly string[])[]
}

const maxRows = 30
const statuses = { ready: 'ok', 'not-ready': 'failed', unknown: 'unknown' } as const

export function printChange(io: Io, result: Printed, findings: readonly Finding[], setting: Setting): ExitCode {
  const { output, command } = setting
  const style = terminalStyle(io)
  const layout = { style, command, clusterCommand: command, isWide: output === 'wide', listsUsual: true }
  return printReport(io, { result, findings, status: statuses[result.status] }, output, () =>
    output === 'markdown' ? printMarkdown(result, setting) : printText(result, layout, setting),
  )
}

function headline({ items, access, trials, policies, findings }: Printed): string {
  const count = (change: ChangedAccess['change']): number => access.filter((row) => row.change === change).length
  const effects = [
    trials.length > 0 && `starts ${pluralize(trials.length, 'trial')}`,
    count('added') > 0 && `opens ${pluralize(count('added'), 'connection')}`,
    count('removed') > 0 && `closes ${pluralize(count('removed'), 'connection')}`,
    count('changed') > 0 && `alters the ports of ${pluralize(count('changed'), 'connection')}`,
  ].filter((text) => text !== false)
  const attention = items.length === 0 ? '' : `${pluralize(items.length, 'item needs', 'items need')} your attention. `
  if (effects.length > 0) return `${attention}The change ${new Intl.ListFormat('en').format(effects)}.`
  if (items.length > 0) return attention.trimEnd()
  if (policies.length > 0)
    return `The change to ${joinWithLimit(policies, 3)} affects no connection between known workloads or addresses.`
  return findings.length > 0 ? 'What was read of the change affects no access.' : 'The change affects no access.'
}

function trialSentences({ trials }: Printed): readonly string[] {
  return trials.map(
    ({ id, subject, until }) =>
      `${subject ?? id} is open ${until === null ? 'without a date' : `until ${until.slice(0, 10)}`}.`,
  )
}

function tablesOf({ access, decisions }: Printed): readonly Table[] {
  const rowsOf = (change: ChangedAccess['change']): Table['rows'] =>
    access
      .filter((row) => row.change === change)
      .sort((a, b) => (b.lastUsed ?? '').localeCompare(a.lastUsed ?? ''))
      .map(({ src, dst, before, after, lastUsed, awaitsDeletion }) => [
        src,
        dst,
        [before, after].filter(Boolean).join(' → ') + (awaitsDeletion ? ' (once the policy is deleted)' : ''),
        ...(change === 'added' ? [] : [lastUsed?.slice(0, 10) ?? (change === 'removed' ? 'not recorded' : 'none')]),
      ])
  const ends = ['Client', 'Server', 'Ports']
  return [
    { heading: 'Access gained', columns: ends, rows: rowsOf('added') },
    { heading: 'Access lost', columns: [...ends, 'Last used'], rows: rowsOf('removed') },
    { heading: 'Ports changed', columns: [...ends, 'Last use of a lost port'], rows: rowsOf('changed') },
    {
      heading: 'Decisions',
      columns: ['Decision', 'Item', 'Reason'],
      rows: decisions.map(({ change, verb, title, reason }) => [
        change === 'added' ? verb : `no longer ${verb}`,
        title,
        reason ?? '-',
      ]),
    },
  ].filter(({ rows }) => rows.length > 0)
}

/** No command names an id, because each of these items is worth reading. */
function nextCommands(
  { items }: Printed,
  { command, base }: Setting,
): readonly (readonly [label: string, command: string])[] {
  const acceptable = items.filter(({ isAcceptable }) => isAcceptable).map(({ id }) => id)
  const limit = acceptable.length < items.length ? `  # only for ${joinWithLimit(acceptable, 5)}` : ''
  const accept = ['To accept', `${command}${shellCommand` --base ${base}`} --allow ID --reason TEXT${limit}`] as const
  const decide = ['To decide', `${command} --allow ID  # or --deny ID`] as const
  return [
    ...(items.some(({ isAcceptable, decisions }) => !isAcceptable && decisions.length > 0) ? [decide] : []),
    ...(acceptable.length > 0 ? [accept] : []),
  ]
}

const headings = { denied: 'Cut off', open: 'Opened', unseen: 'Not known to be safe' }

function itemSections({ items }: Printed): readonly (readonly [string, Printed['items']])[] {
  return Object.entries(headings)
    .map(([kind, heading]) => [heading, items.filter((item) => item.kind === kind)] as const)
    .filter(([, listed]) => listed.length > 0)
}

function moreRows(count: number, limit: number): readonly string[] {
  return count > limit ? [`and ${count - limit} more; -o wide lists all`] : []
}

function printText(result: Printed, layout: Layout, setting: Setting): string {
  const limit = layout.isWide ? Infinity : maxRows
  const closing = [
    ...result.findings.flatMap((finding) => printField(layout, 'Warning', [sentenceOf(finding)])),
    ...nextCommands(result, setting).map(([label, command]) => `${label}  ${escapeControlCharacters(command)}`),
  ]
  return [
    ...printVerdict(layout, result.status, headline(result)),
    ...printField(layout, 'New trial', trialSentences(result)),
    ...printWritten(layout, result.written),
    ...itemSections(result).flatMap(([heading, items]) => [
      '',
      heading,
      ...items.flatMap((item) => [
        ...printLabeledField(layout.style, `  ${item.id}  `, [item.title, evidenceOf(item)]),
        ...(item.command === undefined ? [] : [' '.repeat(12) + escapeControlCharacters(item.command)]),
      ]),
    ]),
    ...tablesOf(result).flatMap(({ heading, columns, rows }) => [
      '',
      heading,
      printTable(
        columns.map((name) => name.toUpperCase()),
        rows.slice(0, limit).map((row) => row.map(escapeControlCharacters)),
        layout.style,
      ).trimEnd(),
      ...moreRows(rows.length, limit),
    ]),
    ...(closing.length > 0 ? ['', ...closing] : []),
    '',
  ].join('\n')
}

function printMarkdown(result: Printed, setting: Setting): string {
  const table = ({ heading, columns, rows }: Table, limit: number): readonly string[] => {
    const cells = rows.slice(0, limit).map((row) => row.map((text) => escapeMarkdown(text.slice(0, 600))))
    const lines = [columns, columns.map(() => '---'), ...cells].map((row) => `| ${row.join(' | ')} |`)
    return [`#### ${heading}`, lines.join('\n'), ...moreRows(rows.length, limit)]
  }
  const ofItems = itemSections(result).flatMap(([heading, items]) => {
    const rows = items.map((item) => [item.id, item.title, [evidenceOf(item), item.command ?? []].flat().join(': ')])
    return table({ heading, columns: ['ID', 'Item', 'Evidence'], rows }, Infinity)
  })
  return `${[
    `### ${verdicts[result.status][0]}: ${escapeMarkdown(headline(result))}`,
    ...trialSentences(result).map((sentence) => `**New trial:** ${escapeMarkdown(sentence)}`),
    ...ofItems,
    ...tablesOf(result).flatMap((one) => table(one, maxRows)),
    ...result.findings.map((finding) => `> **Warning:** ${escapeMarkdown(sentenceOf(finding))}`),
    ...nextCommands(result, setting).flatMap(([label, command]) => [
      `${label}:`,
      `    ${escapeControlCharacters(command)}`,
    ]),
  ].join('\n\n')}\n`
}
