/** docs/reference/cli.md is generated from the commands. `npm run cases` rewrites it. */

import { readFileSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { groupBy } from '#base/group-by'
import { loadAllCommands } from '../../src/cli/commands'
import { listCommands } from '../../src/cli/completion'
import { buildProgram } from '../../src/cli/run-portolan'
import { quietIo } from '../run-words'

const configuration = readFileSync('docs/reference/configuration.md', 'utf8')
const path = 'docs/reference/cli.md'
const introduction = `# Command line

This page is generated from \`portolan help COMMAND\`. Results go to stdout and diagnostics to stderr. Color follows \`NO_COLOR\`.

In a terminal, text wraps to its width (or \`COLUMNS\`), and table cells that do not fit move under their row. Rules, map entries and
commands stay on one line. In a pipe, each table row is one line.

| Exit status | Meaning |
|---|---|
| 0 | Success |
| 1 | Denied, or a problem was found |
| 2 | Usage or input error |
| 3 | Unknown: the input does not decide the result |
| 4 | Internal error; \`PORTOLAN_DEBUG=1\` prints the stack |
`

/** Lists --from-pod and --to-pod, and the like, in the row of --pod. */
function joinEnds(rows: string[][]): string[][] {
  const isEnd = ([, text = '']: string[]): boolean => /^(Source|Destination): /.test(text)
  return rows
    .filter((row) => !isEnd(row))
    .map(([flags = '', text = '']) => {
      const name = /--(\S+)/.exec(flags)?.[1]
      const hasEnds = rows.some((row) => isEnd(row) && row[0]?.startsWith(`--from-${name} `))
      return [flags, hasEnds ? `${text}. For one end: \`--from-${name}\`, \`--to-${name}\`` : text]
    })
}

test('the CLI reference matches the commands', async () => {
  const [, ...commands] = listCommands(buildProgram(await loadAllCommands(), quietIo, () => {}))
  const rowsOf = ({ command }: (typeof commands)[number]): string[][] => {
    const help = command.createHelp()
    return [
      ...command.registeredArguments.map((argument) => [argument.name(), help.argumentDescription(argument)]),
      ...command.options.filter(({ hidden }) => !hidden).map((one) => [one.flags, help.optionDescription(one)]),
    ]
  }
  const printTable = (rows: string[][]): string =>
    rows.length === 0
      ? ''
      : `\n| Argument | Meaning |\n|---|---|\n${rows.map(([term, text]) => `| ${[`\`${term}\``, text].map((cell) => cell?.replaceAll('|', '\\|')).join(' | ')} |\n`).join('')}`
  // An option that several commands describe alike is listed once. If it has several such descriptions, the commonest is.
  const repeated = [...groupBy(commands.flatMap(rowsOf), String).values()].filter(
    (same) => same.length > 1 && same[0][0]?.startsWith('-'),
  )
  const longOf = ([flags = '']: string[]): string => /--[\w-]+/.exec(flags)?.[0] ?? ''
  const shared = [
    ...groupBy(
      repeated.toSorted((a, b) => b.length - a.length),
      ([row]) => longOf(row),
    ).values(),
  ]
    .map(([[row]]) => row)
    .sort((a, b) => (longOf(a) < longOf(b) ? -1 : 1))
  const isShared = (row: string[]): boolean => shared.some((one) => String(one) === String(row))
  const sections = commands.map((entry) => {
    const isBroker = entry.path === 'portolan broker'
    const rows = joinEnds(rowsOf(entry)).filter(
      (row) => !isBroker || !new RegExp(`\`${longOf(row)}[ \`]`).test(configuration),
    )
    const elsewhere = isBroker ? ' [Broker configuration](configuration.md) has the other options.' : ''
    const names = rows.filter(isShared).map((row) => `\`${longOf(row)}\``)
    const also = names.length === 0 ? '' : `\n[Shared options](#shared-options): ${names.join(', ')}.\n`
    return `## ${entry.path}\n\n${entry.command.description()}.${elsewhere}\n${printTable(rows.filter((row) => !isShared(row)))}${also}`
  })
  sections.push(`## Shared options\n${printTable(shared)}`)
  const page = [introduction, ...sections].join('\n')
  if (process.env.PORTOLAN_UPDATE_CASES === '1') writeFileSync(path, page)
  expect(readFileSync(path, 'utf8')).toBe(page)
})
