/** docs/reference/cli.md is generated from the commands. `npm run cases` rewrites it. */
import { readFileSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { loadAllCommands } from '../../src/cli/commands'
import { listCommands } from '../../src/cli/completion'
import { buildProgram } from '../../src/cli/run-portolan'
import { quietIo } from '../run-words'

const path = 'docs/reference/cli.md'
const introduction = `# Command line

This page is generated from \`--help\`. Results go to stdout and diagnostics to stderr. Color follows \`NO_COLOR\`.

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

test('the CLI reference matches the commands', async () => {
  const [, ...commands] = listCommands(buildProgram(await loadAllCommands(), quietIo, () => {}))
  const sections = commands.map(({ path: name, command }) => {
    const help = command.createHelp()
    const rows = [
      ...command.registeredArguments.map((argument) => [argument.name(), help.argumentDescription(argument)]),
      ...command.options
        .filter(({ hidden }) => !hidden)
        .map((option) => [option.flags, help.optionDescription(option)]),
    ].map(
      ([term, description]) =>
        `| ${[`\`${term}\``, description].map((cell) => cell?.replaceAll('|', '\\|')).join(' | ')} |\n`,
    )
    return `## ${name}\n\n${command.description()}.\n${rows.length === 0 ? '' : `\n| Argument | Meaning |\n|---|---|\n${rows.join('')}`}`
  })
  const page = [introduction, ...sections].join('\n')
  if (process.env.PORTOLAN_UPDATE_CASES === '1') writeFileSync(path, page)
  expect(readFileSync(path, 'utf8')).toBe(page)
})
