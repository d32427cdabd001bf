/** The commands that bring the files of some namespaces into the cluster. Every front end prints these. */

import { groupBy } from '#base/group-by'
import type { ApplyPlan } from '#policies/review/apply-plan'
import { type ApplyFlags, applyCommand } from './apply-command'

/** How the files of one namespace are deployed. Without a directory or an upgrade, a merge or a pipeline does it. */
export type DeploymentRoute = {
  readonly namespace: string
  /** The directories for `policy apply`. */
  readonly applied: readonly string[]
  /** One command for each Helm release. */
  readonly upgrades: readonly string[]
  /** The directories that something else deploys. `policy apply` writes only their trial. */
  readonly deployed: readonly string[]
  readonly isClosing: boolean
  /** Set if that deployment can cut a call on the way. */
  readonly canCut: boolean
  /** Set if it has policies that get their namespace only from a single -n. */
  readonly needsOwnCommand: boolean
}

export type CommandSetting = {
  readonly flags: ApplyFlags
  /** Whether a command for these namespaces can leave out -n, because the directory has no other change. */
  readonly isWhole?: (directory: string, namespaces: readonly string[]) => boolean
}

export type NextCommands = Required<Pick<ApplyPlan, 'enforce' | 'watch' | 'bridge' | 'endTrial'>>

export function nextCommands(routes: readonly DeploymentRoute[], setting: CommandSetting): NextCommands {
  const upgrades = [...new Set(routes.flatMap((route) => route.upgrades))]
  const dryRuns = upgrades.map((command) => `${command} --dry-run=server`)
  const applies = (some: readonly DeploymentRoute[], flags = ''): readonly string[] =>
    applyCommands(some, ({ applied }) => applied, setting).map((command) => command + flags)
  const trials = (some: readonly DeploymentRoute[], flags: string): readonly string[] =>
    applyCommands(some, ({ applied, deployed }) => [...deployed, ...applied], setting).map(
      (command) => `${command} ${flags}`,
    )
  const closing = routes.filter(({ isClosing }) => isClosing)
  const cutting = routes.filter(({ canCut }) => canCut)
  const onTrial = closing.length > 0 ? [...new Set([...closing, ...cutting])] : cutting
  return {
    enforce: [...dryRuns, ...upgrades, ...applies(routes)],
    watch:
      closing.length === 0
        ? []
        : [
            ...dryRuns,
            ...trials(onTrial, '--trial 7d'),
            ...upgrades,
            ...applies(routes.filter((one) => !onTrial.includes(one))),
          ],
    bridge:
      cutting.length === 0 ? undefined : { start: trials(cutting, '--trial 1d'), end: trials(cutting, '--end-trial') },
    endTrial: trials(onTrial, '--end-trial'),
  }
}

/** Returns one command for each directory. */
function applyCommands(
  routes: readonly DeploymentRoute[],
  directoriesOf: (route: DeploymentRoute) => readonly string[],
  { flags, isWhole }: CommandSetting,
): readonly string[] {
  const parts = routes.flatMap((route) =>
    [...new Set(directoriesOf(route))].map((directory) => ({ ...route, directory })),
  )
  const groups = groupBy(
    parts,
    ({ needsOwnCommand, namespace, directory }) => `${needsOwnCommand ? namespace : ''} ${directory}`,
  )
  return [...groups.values()].map((group) => {
    const [{ directory }] = group
    const namespaces = group.map(({ namespace }) => namespace)
    return applyCommand(directory, isWhole?.(directory, namespaces) ? [] : namespaces, flags)
  })
}
