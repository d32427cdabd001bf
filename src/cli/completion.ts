/** `portolan completion SHELL`: a static completion script, so that pressing Tab starts no process. */
import { Argument, type Command } from 'commander'
import type { CommandContext } from './command'

/** `path` is the words that call a command, such as `portolan policy eval`. */
type Entry = { readonly path: string; readonly command: Command }

const printers = {
  bash: printBash,
  zsh: (entries: readonly Entry[]): string => `autoload -U +X bashcompinit && bashcompinit\n${printBash(entries)}`,
  fish: printFish,
} as const

export function addCompletion(program: Command, { io }: CommandContext): void {
  program
    .command('completion')
    .description('Print a shell completion script')
    .addArgument(new Argument('<shell>', 'Shell').choices(Object.keys(printers)))
    .action((shell: keyof typeof printers) => io.out(printers[shell](listCommands(program))))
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

function printBash(entries: readonly Entry[]): string {
  const cases = entries.flatMap(({ path, command }) => [
    ...command.options
      .filter(({ required }) => required)
      .map(({ short, long, argChoices = [] }) => {
        const patterns = [short, long].flatMap((flag) => (flag === undefined ? [] : `"${path}:${flag}:"*`))
        return `${patterns.join('|')}) choices="${argChoices.join(' ')}"`
      }),
    `"${path}:"*:-*) choices="${[...command.options.map(({ long }) => long), '--help'].join(' ')}"`,
    `"${path}:"*) choices="${wordsOf(command)}"`,
  ])
  return `_portolan() {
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
    const options = command.options.map(({ short, long = '', required, argChoices }) =>
      [
        `-l ${long.slice(2)}`,
        short && `-s ${short.slice(1)}`,
        required && '-r',
        argChoices && `-f -a '${argChoices.join(' ')}'`,
      ]
        .filter(Boolean)
        .join(' '),
    )
    const words = wordsOf(command)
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
