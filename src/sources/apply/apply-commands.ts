/** The commands that apply the files of some namespaces, in an order that denies no allowed connection. */

import { groupBy } from '#base/group-by'
import { shellCommand } from '#base/shell-command'
import { defaultDenyLabel } from '#policies/reconcile/own-policies'
import type { RolloutOrder } from '#policies/review/rollout'
import {
  type ApplyFlags,
  clusterOptions,
  type TrialCommands,
  trialOfDirectory,
  trialOfNamespaces,
} from './trial-commands'

/** The policies of one namespace in a directory that `policy print` gives to kubectl. */
export type PrintSource = {
  readonly directory: string
  readonly namespace: string
  readonly hasDefaultDeny: boolean
  /** Set if the cluster lacks the present version of a default deny, or the input does not show that. */
  readonly changesDefaultDeny: boolean
  readonly hasOtherPolicies: boolean
  /** Set if it has policies that get their namespace only from a single -n. */
  readonly needsOwnCommand: boolean
}

/** What the user applies by hand for one namespace. */
export type ManualApply = Pick<RolloutOrder, 'everyPod' | 'isClosing'> & {
  readonly namespace: string
  readonly sources: readonly PrintSource[]
  /** One command for each Helm release. */
  readonly upgrades: readonly string[]
}

export type CommandSetting = {
  readonly flags: ApplyFlags
  /** The options with which `policy print` reads the same files as the review. */
  readonly readOptions: string
  /** Whether a command for these namespaces can leave out -n, because the directory has no other change. */
  readonly isWhole: (directory: string, namespaces: readonly string[]) => boolean
  /** The trial of namespaces whose default denies are not all in one printed directory. */
  readonly trialOf: (namespaces: readonly string[]) => TrialCommands
}

export type ApplyCommands = {
  /** Enforces the policies at once. */
  readonly enforce: readonly string[]
  /** Applies them under a trial of a week. It is empty if no namespace is closed. */
  readonly watch: readonly string[]
  readonly endTrial: string
}

/**
 * kubectl continues after a rejected object, so one stream could apply a default deny without the policies that allow traffic.
 * Each step is therefore a command of its own, which runs only if the one before it has succeeded.
 * `closing` can have further namespaces, which Git or a pipeline deploys.
 */
export function applyCommands(
  applies: readonly ManualApply[],
  closing: readonly string[],
  setting: CommandSetting,
): ApplyCommands {
  const sources = applies.flatMap((one) => one.sources)
  const upgrades = [...new Set(applies.flatMap((one) => one.upgrades))]
  const dryRuns = [
    ...pipes(sources, setting, { kubectl: ' --dry-run=server' }),
    ...upgrades.map((command) => `${command} --dry-run=server`),
  ]
  const changesOf = (ordered: readonly ManualApply[]): readonly string[] => {
    const sourcesOf = (order: ManualApply['everyPod']): readonly PrintSource[] =>
      ordered.flatMap((one) => (one.everyPod === order ? one.sources : []))
    const baselines = sourcesOf('first').filter((source) => source.hasDefaultDeny)
    const lastDirectories = new Set(sources.flatMap((source) => (source.hasDefaultDeny ? source.directory : [])))
    const last = sources.filter(({ directory }) => lastDirectories.has(directory))
    const early = sources.filter(({ directory }) => !lastDirectories.has(directory))
    const allowing = sourcesOf('last').filter((source) => source.hasOtherPolicies && last.includes(source))
    return [
      ...pipes(baselines, setting, { kubectl: ` -l ${defaultDenyLabel}` }),
      ...pipes(early, setting),
      ...pipes(allowing, setting, { print: ' --first' }),
      ...upgrades,
      ...pipes(last, setting),
    ]
  }
  const trial = trialFor(applies, closing, setting)
  const reopened = applies.flatMap((one) => (one.everyPod === 'on-trial' && !one.isClosing ? one.namespace : []))
  const reopening = reopened.length === 0 ? [] : [trialOfNamespaces(reopened, setting.flags)]
  // Under its trial, the order of a namespace's policies does not matter.
  const besideTrial = applies.filter(
    ({ isClosing, sources: own }) => !isClosing && own.some((source) => source.changesDefaultDeny),
  )
  const needsTrial = applies.some((one) => one.everyPod === 'on-trial' && one.isClosing && hasCommands(one))
  const starts = reopening.map(({ start }) => start('1d'))
  const ends = reopening.map(({ end }) => end)
  const underTrial = (period: string): readonly string[] => [
    ...dryRuns,
    trial.start(period),
    ...starts,
    ...changesOf(besideTrial),
    ...ends,
  ]
  return {
    enforce: needsTrial ? [...underTrial('1d'), trial.end] : [...dryRuns, ...starts, ...changesOf(applies), ...ends],
    watch: closing.length === 0 ? [] : underTrial('7d'),
    endTrial: trial.end,
  }
}

export const hasCommands = ({ sources, upgrades }: ManualApply): boolean => sources.length + upgrades.length > 0

/** Returns one command for each directory. */
function pipes(
  sources: readonly PrintSource[],
  setting: CommandSetting,
  options: { readonly print?: string; readonly kubectl?: string } = {},
): readonly string[] {
  const groups = groupBy(sources, (source) => `${source.needsOwnCommand ? source.namespace : ''} ${source.directory}`)
  return [...groups.values()].map((group) => {
    const [{ directory }] = group
    const namespaces = group.map(({ namespace }) => namespace)
    const print = printCommand(directory, setting.isWhole(directory, namespaces) ? [] : namespaces, setting)
    return `${print}${options.print ?? ''} | kubectl${clusterOptions(setting.flags)} apply${options.kubectl ?? ''} -f -`
  })
}

function printCommand(directory: string, namespaces: readonly string[], { readOptions }: CommandSetting): string {
  const scope = [...new Set(namespaces)].sort().map((namespace) => ` -n ${namespace}`)
  return `${shellCommand`portolan policy print ${directory}`}${scope.join('')}${readOptions}`
}

/** With more namespaces than this, the command that ends their trials does not list them. */
export const maxListedNamespaces = 2

function trialFor(applies: readonly ManualApply[], closing: readonly string[], setting: CommandSetting): TrialCommands {
  const sources = applies.flatMap((one) => one.sources)
  const denying = sources.filter(({ namespace, hasDefaultDeny }) => hasDefaultDeny && closing.includes(namespace))
  const [directory, ...others] = new Set(denying.map((source) => source.directory))
  const isPrinted =
    closing.every((name) => denying.some(({ namespace }) => namespace === name)) &&
    (closing.length === 1 || !denying.some(({ needsOwnCommand }) => needsOwnCommand))
  if (directory === undefined || others.length > 0 || !isPrinted) return setting.trialOf(closing)

  const { flags, isWhole } = setting
  const applied = sources.flatMap((source) => (source.directory === directory ? source.namespace : []))
  const isRollout = closing.length > maxListedNamespaces && isWhole(directory, applied)
  const print = printCommand(directory, isRollout || isWhole(directory, closing) ? [] : closing, setting)
  const cluster = clusterOptions(flags)
  return {
    start: (period) => `${print} --trial ${period}${cluster} | kubectl${cluster} apply -f -`,
    end: (isRollout ? trialOfDirectory(directory, flags) : trialOfNamespaces(closing, flags)).end,
  }
}
