/** The commands that keep namespaces open while their policies are applied. */

import { shellCommand } from '#base/shell-command'
import { rolloutLabel, trialIdOf, trialLabel } from '#policies/trial/trial-marks'

/** The commands must change the cluster that was reviewed. */
export type ApplyFlags = {
  readonly kubeconfig?: string | readonly string[] | undefined
  readonly context?: string | undefined
  readonly charts?: string | undefined
  readonly download?: boolean | undefined
}

export function clusterOptions({ kubeconfig, context }: ApplyFlags, contextFlag = '--context'): string {
  const option = (name: string, values: string | readonly string[] = []): string =>
    [values]
      .flat()
      .map((one) => shellCommand` ${name} ${one}`)
      .join('')
  return option('--kubeconfig', kubeconfig) + option(contextFlag, context)
}

/** Without `namespaces`, the command applies the whole directory. */
export function applyCommand(directory: string, namespaces: readonly string[], flags: ApplyFlags): string {
  const { charts, download } = flags
  return [
    shellCommand`portolan policy apply ${directory}`,
    ...[...new Set(namespaces)].sort().map((namespace) => ` -n ${namespace}`),
    charts === undefined ? '' : shellCommand` --charts ${charts}`,
    download ? ' --download' : '',
    clusterOptions(flags),
  ].join('')
}

export type TrialCommands = { readonly start: (period: string) => string; readonly end: string }

function trialCommands(subjects: string, selection: string, flags: ApplyFlags): TrialCommands {
  const options = clusterOptions(flags)
  return {
    start: (period) => `portolan policy trial${options}${subjects} --for ${period} | kubectl${options} apply -f -`,
    end: `kubectl${options} delete networkpolicy ${selection}`,
  }
}

export function trialOfNamespaces(namespaces: readonly string[], flags: ApplyFlags): TrialCommands {
  const scope = namespaces.length === 1 ? `-n ${namespaces[0]}` : '-A'
  const ids = namespaces.map((namespace) => trialIdOf({ namespace }))
  return trialCommands(
    namespaces.map((name) => ` -n ${name}`).join(''),
    `${scope} -l '${trialLabel} in (${ids})'`,
    flags,
  )
}

/** For all namespaces that the directory closes, however many they are. */
export function trialOfDirectory(directory: string, flags: ApplyFlags): TrialCommands {
  return trialCommands(shellCommand` --namespaces-of ${directory}`, `-A -l ${rolloutLabel}`, flags)
}
