/** The commands that allow the calls which a change declares, and which its policies would deny. */

import { undefinedOnError } from '#base/failure'
import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import type { ChangeItem } from '#policies/change/review-change'
import { typedConnectionOf } from '#policies/check/verdict'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { canBeProposed, type ReviewChoice } from '#policies/review/describe-item'
import type { Block } from './layout'
import { counted } from './phrases'

type Repair = { readonly item: ChangeItem; readonly choice: ReviewChoice }

/** `command` repeats the review without its base. `linePlace` has the directory and the options for a command on the lines. */
type RepairLayout = { readonly command: string; readonly linePlace: string | undefined }

/** A recorded call needs its own flag, because it can be an intruder's. */
export function layOutDeclaredRepair(
  items: readonly ChangeItem[],
  { command, linePlace }: RepairLayout,
): readonly Block[] {
  const repairs = items.filter(isOnlyDeclared).flatMap((item) => {
    const choice = item.choices.find(({ verb }) => verb === 'allow')
    return choice !== undefined && canBeProposed(choice) ? { item, choice } : []
  })
  if (repairs.length === 0) return []

  // The id of a new workload also allows its declared calls that need no wide rule.
  const workloads = items.filter((item) => repairs.some((repair) => isEndOf(item, repair)))
  const isCovered = (repair: Repair): boolean =>
    repair.choice.effect.kind === 'allow-connections' &&
    repair.item.connections.length === 1 &&
    workloads.some((workload) => isEndOf(workload, repair))
  const ids = [...workloads.map(({ id }) => id), ...repairs.flatMap((one) => (isCovered(one) ? [] : one.choice.id))]

  const wide = repairs.filter(({ choice }) => choice.effect.kind !== 'allow-connections' || choice.risks.length > 0)
  const titles = wide.map(({ item }) => item.title)
  const sentences = [
    `This allows the ${counted(repairs.length, 'declared call')}.`,
    ...(wide.length === 0 ? [] : [`A wider rule is needed for ${joinWithLimit(titles, 3)}.`]),
    ...(workloads.length === 0 ? [] : ['Any other call of a new workload will fail.']),
  ]
  const flags = ids.map((id) => ` --allow ${id}`).join('')
  // Only a review stores what a wider rule needs besides its line, such as the name that it is for.
  const isExact = linePlace !== undefined && wide.length === 0
  const commands = (isExact ? allowCommandsOf(repairs, linePlace) : undefined) ?? [command + flags]
  return [{ kind: 'commands', label: 'To allow', intro: sentences.join(' '), commands }]
}

/**
 * A review claims the whole directory, so it fails for an old fault elsewhere. `policy allow` claims only its connection.
 * It is undefined if the grammar has no words for one of the rules.
 */
function allowCommandsOf(repairs: readonly Repair[], place: string): readonly string[] | undefined {
  const patterns = repairs.flatMap(({ choice: { admits = [''] } }) =>
    admits.map((text) => undefinedOnError(() => parsePattern(text, ''))),
  )
  const commands = patterns.flatMap((pattern) => {
    const [client, server] = pattern === undefined ? [] : typedConnectionOf(pattern)
    return client === undefined || server === undefined
      ? []
      : shellCommand`portolan policy allow ${client} ${server}` + place
  })
  return commands.length > 0 && commands.length === patterns.length ? [...new Set(commands)] : undefined
}

function isEndOf({ facts: [situation] }: ChangeItem, { item }: Repair): boolean {
  return (
    situation.kind === 'workload-unseen' &&
    item.connections.some(({ source, destination }) => [source, destination].includes(situation.workload))
  )
}

function isOnlyDeclared({ code, recorded, facts }: ChangeItem): boolean {
  return code === 'connection-denied' && recorded === undefined && facts.some(({ kind }) => kind === 'declared')
}
