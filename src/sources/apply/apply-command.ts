/** The text of a `policy apply` command, and the options that name the user's cluster. */

import { shellCommand } from '#base/shell-command'

/** The commands must read the same files, and change the cluster that was reviewed. */
export type ApplyFlags = {
  readonly kubeconfig?: string | readonly string[] | undefined
  readonly context?: string | undefined
  readonly charts?: string | undefined
  readonly download?: boolean | undefined
  /** The exports of the cluster that lie in the repository. Their policies are not among its files. */
  readonly exports?: readonly string[] | undefined
  readonly values?: readonly string[] | undefined
}

function option(name: string, values: string | readonly string[] = []): string {
  return [values]
    .flat()
    .map((one) => shellCommand` ${name} ${one}`)
    .join('')
}

export function clusterOptions({ kubeconfig, context }: ApplyFlags, contextFlag = '--context'): string {
  return option('--kubeconfig', kubeconfig) + option(contextFlag, context)
}

/** Without `namespaces`, the command applies the whole directory. */
export function applyCommand(directory: string, namespaces: readonly string[], flags: ApplyFlags): string {
  return [
    shellCommand`portolan policy apply ${directory}`,
    option('-n', [...new Set(namespaces)].sort()),
    option('--from', flags.exports),
    option('--charts', flags.charts),
    option('--values', flags.values),
    flags.download ? ' --download' : '',
    clusterOptions(flags),
  ].join('')
}

export function trialCommand(namespaces: readonly string[], flags: ApplyFlags): string {
  return `portolan policy trial${option('-n', namespaces)}${clusterOptions(flags)}`
}

/** A program that runs the commands of the JSON has no terminal. */
export function withoutQuestion(command: string): string {
  return command.startsWith('portolan policy apply ') ? `${command} --yes` : command
}
