/** The whole commands that repair one cause of a failed change. The first is the usual one, and the others are alternatives. */

import { undefinedOnError } from '#base/failure'
import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import { accessFile } from '#policies/access/access-line'
import type { MovedWorkload } from '#policies/change/removed-workloads'
import type { ChangeItem, ChangeReview } from '#policies/change/review-change'
import { typedConnectionOf } from '#policies/check/verdict'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { canBeProposed, type ReviewChoice } from '#policies/review/describe-item'
import type { ChangeCause } from './change-causes'
import { wordRisk } from './choice-words'
import { orderedChoices, wordChoice, wordItem } from './item-words'
import { oldLabelsFlag, placeOf, removeWorkloadCommand, renameFlag } from './lifecycle-words'
import { counted } from './phrases'

/** One without commands is an edit that only the author can make. `lines` are those that it adds to the access file. */
export type Repair = {
  readonly intro: string
  readonly commands: readonly string[]
  readonly lines?: readonly string[]
  readonly risks?: readonly string[]
}

export type RepairSetting = {
  /** Repeats the review without its base and its decisions. */
  readonly command: string
  readonly base: string
  /** The options for charts. A command on the lines reads the manifests, because no cluster has a new workload yet. */
  readonly lineOptions?: string | undefined
  readonly directory?: string | undefined
}

export function repairsOf(cause: ChangeCause, change: ChangeReview, setting: RepairSetting): readonly Repair[] {
  const { directory = 'DIR', lineOptions = '' } = setting
  const compile = `portolan policy compile${placeOf(directory)}${lineOptions}`
  switch (cause.kind) {
    case 'compile':
      return [{ intro: `This generates the policies again from ${accessFile}:`, commands: [compile] }]
    case 'labels': {
      const lines = (change.relabeled ?? []).flatMap((one) => one.lines)
      return [
        { intro: 'This gives the pods with the new labels the access of the old ones:', commands: [compile], lines },
      ]
    }
    case 'calls':
      return repairsOfCalls(cause.items, setting)
    default: {
      const [item] = cause.items
      const ofLines = lineRepairsOf(item, change, setting)
      return [...(ofLines.length > 0 || !item.isAcceptable ? ofLines : [editOf(item)]), ...choicesOf(cause, setting)]
    }
  }
}

/** More commands than this take longer than one review with their ids. */
const maxCommands = 10

function repairsOfCalls(items: ChangeCause['items'], setting: RepairSetting): readonly Repair[] {
  const proposed = items.flatMap((item) => {
    const choice = item.choices.find(({ verb }) => verb === 'allow')
    return choice !== undefined && canBeProposed(choice) && !mayBeIntruder(item) ? { item, choice } : []
  })
  const others = items.filter((item) => !proposed.some((one) => one.item === item))
  const ofOthers = others.flatMap((item) =>
    choicesOf({ items: [item], consequences: [] }, setting).map((one) => ({
      ...one,
      intro: `${item.title}: ${one.intro}`,
    })),
  )
  if (proposed.length === 0) return ofOthers
  const commandsFor = (verb: 'allow' | 'block'): readonly string[] | undefined => {
    const own = proposed.map(({ item, choice }) => lineCommandsOf(verb, item, choice, setting))
    const commands = [...new Set(own.flat())]
    return commands.length <= maxCommands && own.every(({ length }) => length > 0) ? commands : undefined
  }
  const byIds = setting.command + proposed.map(({ choice }) => ` --allow ${choice.id}`).join('')
  const calls = proposed.length === 1 ? 'the call' : `the ${counted(proposed.length, 'call')}`
  const allowing = {
    intro: `This allows ${calls}:`,
    commands: commandsFor('allow') ?? [byIds],
    lines: proposed.flatMap(({ choice: { admits = [] } }) => admits.map((pattern) => `allow ${pattern}`)),
    risks: [...new Set(proposed.flatMap(({ choice }) => choice.risks.map(wordRisk)))],
  }
  const blocks = commandsFor('block')
  const blocking =
    blocks === undefined ? [] : [{ intro: `If nothing needs ${calls}, this stores a denial:`, commands: blocks }]
  return [allowing, ...blocking, ...ofOthers]
}

/** Traffic is not permission, so such a call is only ever allowed by its id. */
function mayBeIntruder({ section, facts }: ChangeItem): boolean {
  const has = (wanted: string): boolean => facts.some(({ kind }) => kind === wanted)
  return section === 'suspicious' || (has('unusual') && !has('declared'))
}

/** Returns no command if the files and the grammar of a line cannot say what the choice does. */
function lineCommandsOf(
  verb: 'allow' | 'block',
  { connections, needsCluster }: ChangeItem,
  { admits = [], effect, risks }: ReviewChoice,
  setting: RepairSetting,
): readonly string[] {
  if (needsCluster || (verb === 'block' && (effect.kind !== 'allow-connections' || risks.length > 0))) return []
  const names = risks.some(({ kind }) => kind === 'may-be-private') ? connections.map((one) => one.destination) : []
  const flags = [...new Set(names)].map((name) => shellCommand` --for ${name}`).join('')
  const commands = admits.flatMap((pattern) => commandOf(verb, pattern, setting) ?? [])
  return commands.length === admits.length ? commands.map((command) => command + flags) : []
}

function commandOf(
  verb: string,
  text: string,
  { directory = 'DIR', lineOptions = '' }: RepairSetting,
): string | undefined {
  const pattern = undefinedOnError(() => parsePattern(text, ''))
  if (pattern === undefined) return undefined
  const [client, server] = typedConnectionOf(pattern)
  return shellCommand`portolan policy ${verb} ${client} ${server}` + placeOf(directory) + lineOptions
}

function lineRepairsOf(
  { title, facts: [situation] }: ChangeItem,
  change: ChangeReview,
  setting: RepairSetting,
): readonly Repair[] {
  const { directory = 'DIR' } = setting
  const compile = (flags: string): string => `portolan policy compile${placeOf(directory)}${flags}`
  const renaming = (move: MovedWorkload): Repair => ({
    intro: `If ${move.former} has become ${move.successor}, this gives it the same access:`,
    commands: [compile(renameFlag(move) + oldLabelsFlag(move.oldLabels))],
  })
  switch (situation.kind) {
    case 'client-replaced':
      return [...situation.replacements.slice(0, 3), situation.move ?? []].flat().map(renaming)
    case 'workload-removed': {
      const { workload: former, candidates, oldLabels } = situation
      return [
        ...candidates.slice(0, 3).map((successor) => renaming({ former, successor, ...(oldLabels && { oldLabels }) })),
        {
          intro: `If ${former} is gone, this deletes its lines and its policies:`,
          commands: [removeWorkloadCommand({ workload: former, oldLabels }, directory)],
        },
      ]
    }
    case 'pattern-denied': {
      const command = commandOf('allow', title, setting)
      return command === undefined ? [] : [{ intro: 'This writes the rules that the line lacks:', commands: [command] }]
    }
    case 'namespace-open':
      return [
        {
          intro: `This blocks all calls of ${joinWithLimit(situation.namespaces, 3)} but those that its manifests declare:`,
          commands: [compile(situation.namespaces.map((name) => shellCommand` --close ${name}`).join(''))],
        },
      ]
    case 'line-uncompiled': {
      const patterns = [
        ...(change.summary.oneEnded ?? []).map(({ connection }) => connection.join(' -> ')),
        ...situation.unlisted.map((line) => line.replace(/^allow /, '')),
      ]
      const typed = [...new Set(patterns)].filter((pattern) => commandOf('allow', pattern, setting) !== undefined)
      const commands = typed.flatMap((pattern) => commandOf('allow', pattern, setting) ?? [])
      const allowing = { intro: 'This allows it at both ends:', commands, lines: typed.map((one) => `allow ${one}`) }
      return [...(typed.length === 0 ? [] : [allowing]), { intro: 'Undo that edit.', commands: [] }]
    }
    default:
      return []
  }
}

/** Accepting a risk repairs nothing, so it never comes first. */
function editOf(item: ChangeItem): Repair {
  const fixes = wordItem(item, null).facts.filter(({ label, command }) => label === 'Fix' && command === undefined)
  const advice = fixes.map(({ text }) => text).join(', or ')
  return {
    intro: advice === '' ? 'If that is not intended, undo that part of the change.' : `To repair it, ${advice}.`,
    commands: [],
  }
}

function choicesOf(
  { items: [item], consequences }: Omit<ChangeCause, 'kind'>,
  { command, base }: RepairSetting,
): readonly Repair[] {
  const accepted = [item, ...consequences].filter(({ isAcceptable }) => isAcceptable).map(({ id }) => ` --allow ${id}`)
  const accepting = `${command}${shellCommand` --base ${base}`}${accepted.join('')} --reason TEXT`
  return orderedChoices(item).map((choice) => {
    const { flags, text, risks } = wordChoice(item, choice)
    return {
      intro: text,
      commands: [item.isAcceptable && choice.verb === 'allow' ? accepting : `${command} ${flags}`],
      risks,
    }
  })
}
