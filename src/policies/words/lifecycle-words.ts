/** The sentences and the commands for what ends or begins without flows: a line, a workload, a name and a namespace. */

import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import type { SuccessorLacks, TypedConnection } from '#policies/check/verdict'
import type { ApplyPlan } from '#policies/review/apply-plan'
import type { LinesReport, LineWarning } from '#policies/source/lines-report'
import { layOutUndeployed } from './apply-words'
import type { Block } from './layout'
import { commandList, field } from './layout'

export function wordRemoval(
  connection: TypedConnection,
  { status, conflicts, warnings }: LinesReport,
  isChanged: boolean,
): readonly [verdict: string, text: string] {
  const title = connection.join(' → ')
  const done = isChanged ? `The files have no line for ${title} any more` : `The files have no line for ${title}`
  if (status === 'ready') return [isChanged ? 'REMOVED' : 'UNCHANGED', `${done}.`]
  if (status === 'unknown') return ['UNKNOWN', `${done}, but it may still work.`]
  if (conflicts.length === 0 && hasStayingLines(warnings)) return ['NOT READY', `A line may still have ${title}.`]
  return ['NOT READY', `${isChanged ? 'Lines were removed' : 'No line was removed'}, and ${title} still works.`]
}

export function hasStayingLines(warnings: LinesReport['warnings']): boolean {
  return warnings.some(({ kind }) => kind === 'line-stays')
}

export function layOutStayingLine([client, server]: TypedConnection, directory: string): readonly Block[] {
  const command = removeConnectionCommand([client, server], directory)
  return [
    ...field('Cause', [`The line for ${client} → ${server} stays, because it can also stand for other pods or ports.`]),
    ...commandList('Fix', 'If those need it, narrow the line, and run policy compile. Otherwise remove it:', [command]),
  ]
}

export function wordUncheckedSelector({
  line,
  selector,
  former,
  successor,
}: Extract<LineWarning, { readonly kind: 'selector-unchecked' }>): readonly string[] {
  return [
    `The input does not show whether ${selector} selects ${former}, so ${successor} got no copy of: ${line}`,
    `If it does, add that line for ${successor}. Or repeat the command with --old-labels for the labels of the old pods, and with the Namespace objects in the manifests.`,
  ]
}

export function placeOf(directory: string): string {
  return directory === '.' ? '' : shellCommand` ${directory}`
}

export function renameFlag({ former, successor }: Pick<SuccessorLacks, 'former' | 'successor'>): string {
  return shellCommand` --rename ${`${former}=${successor}`}`
}

export function layOutLackedLine(conflict: SuccessorLacks, directory: string): readonly Block[] {
  const copying = `portolan policy compile${placeOf(directory)}${renameFlag(conflict)}`
  return [
    ...commandList('Fix', `Give ${conflict.successor} that line:`, [copying]),
    ...commandList('', 'Or remove it:', [removeConnectionCommand(conflict.connection, directory)]),
  ]
}

function removeConnectionCommand([client, server]: TypedConnection, directory: string): string {
  return shellCommand`portolan policy remove ${client} ${server}` + placeOf(directory)
}

/** `oldLabels` is set if the files do not show which lines select it. */
type RemovableWorkload = { readonly workload: string; readonly oldLabels?: string | undefined }

export function removeWorkloadCommand({ workload, oldLabels }: RemovableWorkload, directory: string): string {
  return shellCommand`portolan policy remove --workload ${workload}` + placeOf(directory) + oldLabelsFlag(oldLabels)
}

export function oldLabelsFlag(labels: string | undefined): string {
  return labels === undefined ? '' : shellCommand` --old-labels ${labels}`
}

/** Each of `renamings` is `OLD=NEW`. */
export function layOutLaterRemovals(
  { warnings }: LinesReport,
  directory: string,
  typed: { readonly renamings: readonly string[]; readonly oldLabels?: string | undefined } | undefined,
): readonly Block[] {
  const labelsOf = (workload: string): string | undefined =>
    typed?.renamings.some((renaming) => renaming.startsWith(`${workload}=`)) ? typed.oldLabels : undefined
  const workloads = warnings.flatMap((warning) => (warning.kind === 'former-stays' ? warning.workload : []))
  return layOutRemovalsAfterRollout(
    workloads.map((workload) => ({ workload, oldLabels: labelsOf(workload) })),
    directory,
  )
}

export function layOutRemovalsAfterRollout(
  removable: readonly RemovableWorkload[],
  directory: string,
): readonly Block[] {
  const names = removable.map(({ workload }) => workload)
  const intro = `The rules of ${joinWithLimit(names, 3)} stay for the old pods. Once those are gone, remove them:`
  const commands = removable.map((one) => removeWorkloadCommand(one, directory))
  return commandList('Later', intro, commands)
}

/** Each names the cluster that the user has named. */
export type TrialCommands = Readonly<Record<'apply' | 'trial', (namespaces: readonly string[]) => string>>

type TrialStepLayout = {
  readonly trialCommands: TrialCommands
  readonly deployment: Pick<ApplyPlan, 'due' | 'enforce'> | undefined
  readonly editedNamespaces?: readonly string[]
  readonly wasClosed?: boolean
}

/** No setting declares a call that is only in the code, so a new namespace is offered a trial. */
export function layOutTrialStep(
  { conflicts }: LinesReport,
  closed: readonly string[],
  { trialCommands, deployment, editedNamespaces = [], wasClosed }: TrialStepLayout,
): readonly Block[] {
  if (conflicts.length > 0) return []
  const enforce = deployment?.enforce ?? []
  // The other end of a declared call needs its rule also during the trial.
  const others = (enforce.length === 0 ? [] : editedNamespaces).filter((namespace) => !closed.includes(namespace))
  const intro =
    'Commit the files. Any call without a line will fail. To keep such calls working while you record them, start a trial:'
  const trial = [
    ...(others.length === 0 ? [] : [trialCommands.apply(others)]),
    // The trial of an apply keeps today's access, and such a namespace has none.
    wasClosed ? trialCommands.trial(closed) : `${trialCommands.apply(closed)} --trial 7d`,
  ]
  return [
    ...layOutUndeployed(deployment),
    ...commandList('Next', intro, trial),
    ...commandList('', 'Or enforce the policies at once:', enforce),
  ]
}
