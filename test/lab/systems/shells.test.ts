/** Pastes the commands of the manual and of a review into real shells. The programs on their PATH only record their arguments. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { chainCommands, shellCommand } from '#base/shell-command'
import { installPowerShell } from '../binaries'
import { describeLabWith } from '../describe-lab'
import { scratchDirectory } from './system'

/** Each reads lines from its standard input. At a prompt, zsh has no comments, and both zsh and bash expand `!`. */
const shellFlags = {
  bash: ['--norc', '--noediting', '-i'],
  zsh: ['-f', '-i', '+Z'],
  fish: ['--no-config'],
  pwsh: ['-NoProfile', '-NonInteractive', '-Command', '-'],
} as const
type Shell = keyof typeof shellFlags
const shells = Object.keys(shellFlags) as Shell[]

/** Fails if its arguments contain FAILING. Like kubectl, it also fails if `apply -f -` gets no object. */
const recorder = `#!/bin/sh
case "$*" in apply*' -f -') read -r object || exit 1 ;; esac
printf '%s\\n' "\${0##*/}$(printf ' [%s]' "$@")" >> "$HOME/calls"
case "$*" in *"\${FAILING:-no call fails}"*) exit 1 ;; esac
echo object
`

/** Returns the calls of programs, each with its arguments in brackets. */
async function paste(shell: Shell, lines: readonly string[], failing = ''): Promise<readonly string[]> {
  const home = scratchDirectory()
  for (const name of ['portolan', 'kubectl', 'helm', 'npm']) writeFileSync(join(home, name), recorder, { mode: 0o755 })
  writeFileSync(join(home, 'calls'), '')
  // fish cannot read from the socket that Node uses as a pipe.
  writeFileSync(join(home, 'input'), `${lines.join('\n')}\n`)
  const input = openSync(join(home, 'input'), 'r')
  const child = spawn(shell === 'pwsh' ? await installPowerShell() : `/bin/${shell}`, shellFlags[shell], {
    cwd: home,
    env: {
      PATH: home,
      HOME: home,
      LANG: 'C.UTF-8',
      FAILING: failing,
      POWERSHELL_TELEMETRY_OPTOUT: '1',
      DOTNET_SYSTEM_GLOBALIZATION_INVARIANT: '1',
      POWERSHELL_UPDATECHECK: 'Off',
      DOTNET_CLI_TELEMETRY_OPTOUT: '1',
    },
    stdio: [input, 'ignore', 'ignore'],
    // An interactive shell would take over the developer's terminal.
    detached: true,
  })
  closeSync(input)
  await once(child, 'exit')
  return readFileSync(join(home, 'calls'), 'utf8').split('\n').slice(0, -1)
}

function commandsIn(page: string): readonly string[] {
  const blocks = [...readFileSync(page, 'utf8').matchAll(/```sh\n(.*?)```/gs)]
  return blocks.flatMap(([, block = '']) => block.trim().split(/(?<!\\)\n */))
}

const manual = readdirSync('docs', { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.md'))
  .flatMap((name) => commandsIn(join('docs', name)))

describeLabWith(['zsh', 'fish', 'micromamba'], 'shells', () => {
  test.each(shells)('%s runs the commands of the README as they are', async (shell) => {
    const found = readFileSync('README.md', 'utf8').matchAll(/^\$ (.+)|\| `(portolan [^`]+)` \|/gm)
    const commands = [...found].map(([, atPrompt, inTable = '']) => atPrompt ?? inTable)
    const expected = commands.map((command) => command.replaceAll(/ (?:'([^']*)'|(\S+))/g, ' [$1$2]'))
    expect(commands.length).toBeGreaterThan(5)
    expect(await paste(shell, commands)).toEqual(expected)
  })

  test('no command of the manual has a comment', () => {
    expect(manual.filter((command) => /(?:^|\s)# /.test(command))).toEqual([])
  })

  test.each(['zsh', 'fish'] as const)(
    '%s gives the commands of the manual the same arguments as bash',
    async (shell) => {
      // Each command is cut at its first pipe or redirection.
      const commands = manual
        .filter((command) => /^(?:portolan|kubectl|helm|npm) /.test(command) && !/[$<]\(/.test(command))
        .map((command) => command.replace(/\s[|<>&].*/s, ''))
      const expected = await paste('bash', commands)
      expect(commands.length).toBeGreaterThan(50)
      expect(expected).toHaveLength(commands.length)
      expect(await paste(shell, commands)).toEqual(expected)
    },
  )

  test.each(shells)('%s runs no step of an apply after one has failed', async (shell) => {
    const line = chainCommands([
      'helm upgrade shop chart --dry-run=server',
      'helm upgrade shop chart',
      'portolan policy apply own',
    ])
    const steps = await paste(shell, [line])
    expect(steps.at(-1)).toBe('portolan [policy] [apply] [own]')
    expect(await paste(shell, [line], '--dry-run')).toEqual(steps.slice(0, 1))
  })

  test.each(shells)('%s passes a quoted value unchanged', async (shell) => {
    const withBothQuotes = ["Bob's $x!", "../Bob's $(helm)", `/it's "a"; helm`, "./$a'", "1'$a", 'é’$a']
    const values = [
      ...withBothQuotes,
      '* -> shop/db:5432',
      "the intruder's call",
      'it’s',
      '$HOME!',
      'say "no"',
      'a\\b',
      'a,b',
      '0012e345',
    ]
    const calls = await paste(
      shell,
      values.map((value) => shellCommand`portolan ${value}`),
    )
    expect(calls).toEqual(values.map((value) => `portolan [${value}]`))
  })

  test.each(shells)('%s runs no part of a value that needs both kinds of quotes', async (shell) => {
    const values = ["$a'; helm; '", '$a’; helm; ’', "\\'; helm; \\", `'"; helm; "`]
    const calls = await paste(
      shell,
      values.map((value) => shellCommand`portolan ${value}`),
    )
    expect(calls.map((call) => call.replaceAll('] [', ''))).toEqual(
      values.map((value) => `portolan [${shell === 'pwsh' ? value.replaceAll('\\', '\\\\') : value}]`),
    )
  })
})
