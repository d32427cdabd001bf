/** Runs one command line, and returns an exit code for every outcome. */

import { Command, CommanderError, Option } from 'commander'
import { badArgument } from '#base/failure'
import { expandBareBroker, localBroker, namesNoBroker, optionTerm } from './bare-broker'
import type { AddCommand, ExitCode } from './command'
import { commandHelp, shortenHelp } from './command-help'
import { loadCommands } from './commands'
import { printHelpTopic, printMainHelp } from './help-topics'
import { type Io, wrapProse } from './io'
import { resolveCommandName } from './near-misses'
import { convertPathArguments } from './path-arguments'
import { printFailure } from './print-failure'
import { withOwnSamples } from './sample-directory'
import { version } from './version'

/** Returns the exit code. `argv` excludes the program name. */
export async function runPortolan(argv: readonly string[], streams: Io): Promise<ExitCode> {
  const io: Io = { ...streams, err: (text) => streams.err(wrapProse(streams, text)) }
  let code: ExitCode = 0
  let endDiscovery: (() => void) | undefined
  // A CI system passes a variable that is not set as an empty one.
  if (process.env.PORTOLAN_BROKER === '') delete process.env.PORTOLAN_BROKER
  try {
    const topic = argv[0] === 'help' && argv[1] !== undefined ? await printHelpTopic(io, argv[1]) : undefined
    if (topic !== undefined) {
      io.out(topic)
      return 0
    }
    // The words of the user's own program must reach it as they are.
    const dashes = argv[0] === 'record' && argv.includes('--') ? argv.indexOf('--') : argv.length
    if (dashes === argv.length - 1) throw badArgument('-- needs a command after it, such as -- ./e2e.sh')
    const resolved = resolveCommandName(argv.slice(0, dashes))
    const end = (ended: ExitCode): void => {
      code = ended
    }
    const program = buildProgram(await loadCommands(resolved), io, end, argv.slice(dashes + 1))
    const words = withoutIdleHelp(program, expandBareBroker(withOwnSamples(io, resolved))).map(withKubectlSpelling)
    if (words[0] !== 'help') shortenHelp(program)
    program.hook('preAction', async (_, action) => {
      if (action.opts().broker !== localBroker || !namesNoBroker(resolved)) return
      endDiscovery = (await import('./broker/discover-broker')).allowDiscovery(io, action.opts())
    })
    await program.parseAsync(expandHelp(words), { from: 'user' })
    return code
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2
    return printFailure(io, error)
  } finally {
    endDiscovery?.()
  }
}

export function buildProgram(
  commands: readonly AddCommand[],
  io: Io,
  end: (code: ExitCode) => void,
  commandWords: readonly string[] = [],
): Command {
  const program = new Command('portolan')
    .version(version, '-V, --version', 'Print the version')
    .helpOption('-h, --help', 'Show help')
    .exitOverride()
    .hook('preAction', (_, action) => convertPathArguments(action))
    .showHelpAfterError('(add --help for all options)')
    .configureOutput({
      writeOut: io.out,
      writeErr: io.err,
      outputError: (text, write) => write(text.replace(/^error:/, 'portolan:')),
    })
    .configureHelp({ helpWidth: 80, minWidthToWrap: 20, subcommandTerm: (command) => command.name(), optionTerm })
  program.helpInformation = printMainHelp
  const runOn = (other: Io, argv: readonly string[]): Promise<ExitCode> => runPortolan(argv, other)
  for (const add of commands) add(program, { io, end, runOn, commandWords })
  for (const command of program.commands) settle(command, program, command.name())
  return program.helpCommand('help [command]', 'Show every option of a command')
}

/** `name` is the command's full name, such as `policy eval`. */
function settle(command: Command, above: Command, name: string): void {
  command.copyInheritedSettings(above).addHelpText('after', () => commandHelp(name))
  acceptAllNamespaces(command)
  refuseRepeats(command)
  if (name === 'policy explain')
    command.showHelpAfterError(
      '(add --help for all options; for policies other than TrafficPolicy, use portolan policy eval)',
    )
  for (const one of command.commands) settle(one, command, `${name} ${one.name()}`)
}

/** `help policy eval` names a nested command, which Commander's own `help` does not follow. */
function expandHelp(words: readonly string[]): readonly string[] {
  return words[0] === 'help' && words.length > 2 ? [...words.slice(1), '--help'] : words
}

function withKubectlSpelling(word: string): string {
  return word.replace(/^--filename(?==|$)/, '--from')
}

/** kubectl users add -A out of habit. These commands cover all namespaces unless -n is given. */
function acceptAllNamespaces(command: Command): void {
  if (
    ['list', 'matrix', 'lint', 'audit', 'top', 'flows'].includes(command.name()) ||
    (command.parent?.name() === 'policy' && command.name() === 'diff')
  )
    command.addOption(new Option('-A, --all-namespaces', 'All namespaces (default)').conflicts('namespace').hideHelp())
}

/** Drops the help flag after an unknown command, so that the unknown command is reported. */
function withoutIdleHelp(program: Command, argv: readonly string[]): readonly string[] {
  const name = argv.find((word) => !word.startsWith('-'))
  const isKnown = name === undefined || name === 'help' || program.commands.some((command) => command.name() === name)
  return isKnown ? argv : argv.filter((word) => word !== '--help' && word !== '-h')
}

/**
 * Rejects a repeated single-value option, because the last value would silently win. Repeatable options are marked in
 * their help text.
 */
function refuseRepeats(command: Command): void {
  for (const option of command.options) {
    if (option.isBoolean() || option.negate || option.variadic || option.description.includes('may repeat')) continue
    let count = 0
    command.on(`option:${option.name()}`, () => {
      count++
      if (count === 2) throw badArgument(`${option.long} is given twice; specify it once`)
    })
  }
}
