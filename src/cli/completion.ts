/** `portolan completion SHELL`: a completion script. It starts a process only to list contexts, namespaces, Services and workloads. */

import { Argument, type Command, Option } from 'commander'
import type { CommandContext } from './command'
import type { NameKind } from './complete-names'

/** `path` is the words that call a command, such as `portolan policy eval`. */
type Entry = { readonly path: string; readonly command: Command }

const printers = {
  bash: (entries: readonly Entry[]): string => printBash(entries, '-a'),
  zsh: (entries: readonly Entry[]): string =>
    `autoload -U +X bashcompinit && bashcompinit\n${printBash(entries, '-A')}`,
  fish: printFish,
} as const

export function addCompletion(program: Command, { io }: CommandContext): void {
  program
    .command('completion')
    .description('Print a shell completion script')
    .addArgument(new Argument('<shell>', 'Shell').choices(Object.keys(printers)))
    .argument('[words...]', 'The command line, which the script passes to list names')
    .addOption(
      new Option('--names <kind>', 'List these names for the script')
        .choices(['contexts', 'namespaces', 'services', 'workloads'])
        .hideHelp(),
    )
    .action(
      async (shell: keyof typeof printers, words: readonly string[], { names }: { readonly names?: NameKind }) => {
        if (names === undefined) return io.out(printers[shell](listCommands(program)))
        // A cluster that does not answer must not block the shell.
        const timer = setTimeout(() => process.exit(0), maxWaitMs)
        const found = await (await import('./complete-names'))
          .completeNames(io, names, words)
          .finally(() => clearTimeout(timer))
        io.out(found.map((name) => `${name}\n`).join(''))
      },
    )
}

const maxWaitMs = 4000
const takesServices = /^portolan (explain|endpoints|path|top|flows|policy (eval|list))$/

function argumentsOf({ path, command }: Entry, printNames: (kind: NameKind) => string | undefined): string | undefined {
  if (path === 'portolan policy trial' || path === 'portolan policy isolate') return printNames('workloads')
  return takesServices.test(path) ? printNames('services') : wordsOf(command)
}

function namesOf({ long = '' }: Option): NameKind | undefined {
  if (long === '--context') return 'contexts'
  if (long === '--except') return 'namespaces'
  return long.endsWith('namespace') ? 'namespaces' : /^--(to|focus|.*workload)$/.test(long) ? 'services' : undefined
}

export function listCommands(command: Command, path: string = command.name()): readonly Entry[] {
  return [{ path, command }, ...command.commands.flatMap((child) => listCommands(child, `${path} ${child.name()}`))]
}

function wordsOf({ commands, registeredArguments }: Command): string {
  return [
    ...commands.map((child) => child.name()),
    ...registeredArguments.flatMap(({ argChoices = [] }) => argChoices),
  ].join(' ')
}

const bashNames = (kind: NameKind | undefined): string | undefined => kind && `$(_portolan_names ${kind})`
const fishNames = (kind: NameKind | undefined): string | undefined =>
  kind && `(portolan completion fish --names ${kind} -- (commandline -op) 2>/dev/null)`

/** zsh runs the same script, but its `read` has another flag for an array. */
function printBash(entries: readonly Entry[], arrayFlag: '-a' | '-A'): string {
  const cases = entries.flatMap(({ path, command }) => [
    ...command.options
      .filter(({ required }) => required)
      .map((option) => {
        const { short, long, argChoices = [] } = option
        const patterns = [short, long].flatMap((flag) => (flag === undefined ? [] : `"${path}:${flag}:"*`))
        return `${patterns.join('|')}) choices="${bashNames(namesOf(option)) ?? argChoices.join(' ')}"`
      }),
    `"${path}:"*:-*) choices="${[...command.options.map(({ long }) => long).filter((long) => long !== '--names'), '--help'].join(' ')}"`,
    `"${path}:"*) choices="${argumentsOf({ path, command }, bashNames)}"`,
  ])
  return `_portolan_names() {
  local typed
  read -r ${arrayFlag} typed <<< "\${COMP_LINE-\${COMP_WORDS[*]}}"
  "\${COMP_WORDS[0]}" completion bash --names "$1" -- "\${typed[@]}" 2>/dev/null </dev/null
}
_portolan() {
  local called=portolan current=\${COMP_WORDS[COMP_CWORD]} choices word
  for word in "\${COMP_WORDS[@]:0:$COMP_CWORD}"; do
    case "$called $word" in ${entries.map(({ path }) => `"${path}"`).join('|')}) called="$called $word" ;; esac
  done
  case "$called:\${COMP_WORDS[COMP_CWORD-1]}:$current" in
${cases.map((line) => `    ${line} ;;\n`).join('')}  esac
  COMPREPLY=($(compgen -W "$choices" -- "$current"))
}
complete -o default -F _portolan portolan
`
}

function printFish(entries: readonly Entry[]): string {
  const lines = entries.flatMap(({ path, command }) => {
    const options = command.options.map((option) => {
      const { short, long = '', required, argChoices } = option
      const values = fishNames(namesOf(option)) ?? argChoices?.join(' ')
      return [`-l ${long.slice(2)}`, short && `-s ${short.slice(1)}`, required && '-r', values && `-f -a '${values}'`]
        .filter(Boolean)
        .join(' ')
    })
    const words = argumentsOf({ path, command }, fishNames)
    return [...(words === '' ? [] : [`-f -a '${words}'`]), ...options].map(
      (rest) => `complete -c portolan -n '__portolan_is "${path}"' ${rest}\n`,
    )
  })
  return `function __portolan_is
  set -l called portolan
  for word in (commandline -opc)
    contains -- "$called $word" ${entries.map(({ path }) => `'${path}'`).join(' ')}; and set called "$called $word"
  end
  test "$called" = "$argv"
end
${lines.join('')}`
}
