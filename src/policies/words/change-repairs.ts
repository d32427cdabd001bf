/** The whole commands that repair one cause of a failed change. The first is the usual one, and the others are alternatives. */

import { undefinedOnError } from '#base/failure'
import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import { accessFile } from '#policies/access/access-line'
import type { MovedWorkload } from '#policies/change/removed-workloads'
import type { ChangeItem, ChangeReview } from '#policies/change/review-change'
import { typedConnectionOf } from '#policies/check/verdict'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { withPlainArrows } from '#policies/patterns/typed-text'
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
      if (change.withdrawnFolders !== undefined) {
        const folders = joinWithLimit(change.withdrawnFolders, 3)
        const intro = `The change takes ${folders} from its deployer. List it in the kustomization again, or restore that deployer.`
        return [{ intro, commands: [] }]
      }
      return [{ intro: `This generates the policies again from ${accessFile}:`, commands: [compile] }]
    case 'labels': {
      const lines = (change.relabeled ?? []).flatMap((one) => one.lines)
      return [
        {
          intro:
            'This gives the new labels the access of the old ones, which keep it until you delete their workload line:',
          commands: [compile],
          lines,
        },
      ]
    }
    case 'calls':
      return repairsOfCalls(cause.items, change, setting)
    default: {
      const [item] = cause.items
      const ofLines = lineRepairsOf(item, change, setting)
      // The choices of a review are the same repairs with an id, apart from accepting the risk.
      const others = ofLines.length === 0 || item.isAcceptable ? choicesOf(cause, setting) : []
      const onlyAccepts = ofLines.length === 0 && orderedChoices(item)[0]?.effect.kind === 'accept'
      return [...(onlyAccepts || item.choices.length + ofLines.length === 0 ? [editOf(item)] : ofLines), ...others]
    }
  }
}

/** More commands than this take longer than one review with their ids. Without a record, that review cannot end with status 0. */
const maxCommands = 10

function repairsOfCalls(items: ChangeCause['items'], change: ChangeReview, setting: RepairSetting): readonly Repair[] {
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
  const commandsFor = (own: readonly (readonly string[])[]): readonly string[] | undefined => {
    const commands = [...new Set(own.flat())]
    const isListed = change.isUnrecorded || commands.length <= maxCommands
    return isListed && own.every(({ length }) => length > 0) ? commands : undefined
  }
  const byIds = setting.command + proposed.map(({ choice }) => ` --allow ${choice.id}`).join('')
  const calls = proposed.length === 1 ? 'the call' : `the ${counted(proposed.length, 'call')}`
  const allowing = {
    intro: `This allows ${calls}:`,
    commands: commandsFor(proposed.map(({ item, choice }) => allowCommandsOf(item, choice, setting))) ?? [byIds],
    lines: proposed.flatMap(({ choice: { admits = [] } }) => admits.map((pattern) => `allow ${pattern}`)),
    risks: [...new Set(proposed.flatMap(({ choice }) => choice.risks.map(wordRisk)))],
  }
  const blocks = commandsFor(proposed.map(({ item }) => blockCommandsOf(item, setting)))
  const blocking =
    blocks === undefined
      ? []
      : [
          {
            intro: `If nothing makes or needs ${calls}, this keeps the block, and says that it is intended:`,
            commands: blocks,
          },
        ]
  return [allowing, ...blocking, ...ofOthers]
}

/** Traffic is not permission, so such a call is only ever allowed by its id. */
function mayBeIntruder({ section, facts }: ChangeItem): boolean {
  const has = (wanted: string): boolean => facts.some(({ kind }) => kind === wanted)
  return section === 'suspicious' || (has('unusual') && !has('declared'))
}

/** Returns no command if the files and the grammar of a line cannot say what the choice does. */
function allowCommandsOf(
  { connections, needsCluster }: ChangeItem,
  { admits = [], risks }: ReviewChoice,
  setting: RepairSetting,
): readonly string[] {
  const names = risks.some(({ kind }) => kind === 'may-be-private') ? connections.map((one) => one.destination) : []
  const flags = [...new Set(names)].map((name) => shellCommand` --for ${name}`).join('')
  const commands = admits.flatMap((pattern) => commandOf('allow', pattern, setting) ?? [])
  return commands.length === admits.length && !needsCluster ? commands.map((command) => command + flags) : []
}

/** Only the title of one connection is a pattern. */
function blockCommandsOf({ title, connections, needsCluster }: ChangeItem, setting: RepairSetting): readonly string[] {
  return connections.length === 1 && !needsCluster ? [commandOf('block', title, setting) ?? []].flat() : []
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
    case 'connection-admitted': {
      // A merge can have the line of one branch, and the denial of the other.
      const hasLine = change.lines?.added.some((line) => withPlainArrows(line).split(' |')[0] === `allow ${title}`)
      return [
        { intro: 'This keeps the call blocked:', commands: [commandOf('block', title, setting) ?? []].flat() },
        { intro: 'This lifts the block:', commands: [commandOf('allow', title, setting) ?? []].flat() },
      ].filter(({ commands }) => hasLine && commands.length > 0)
    }
    case 'namespace-open': {
      const { namespaces, isClosedByDefault } = situation
      const names = joinWithLimit(namespaces, 3)
      const commands = [
        compile(namespaces.map((name) => shellCommand` --close ${name}`).join('') + (setting.lineOptions ?? '')),
      ]
      if (!isClosedByDefault)
        return [{ intro: `This blocks all calls of ${names} but those that its manifests declare:`, commands }]
      return [
        {
          intro: `"namespace *" closes ${names}. To write its own lines, which allow the calls that its manifests declare:`,
          commands,
        },
        {
          intro: `To leave ${names} open, as an operator may need, add the line "exempt ${namespaces[0]}" to the cluster's ${accessFile}, and run:`,
          commands: [compile('')],
        },
      ]
    }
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
  setting: RepairSetting,
): readonly Repair[] {
  const { command, base } = setting
  const accepted = [item, ...consequences].filter(({ isAcceptable }) => isAcceptable).map(({ id }) => ` --allow ${id}`)
  const accepting = `${command}${shellCommand` --base ${base}`}${accepted.join('')} --reason TEXT`
  return orderedChoices(item).map((choice) => {
    const { flags, text, risks } = wordChoice(item, choice)
    if (item.isAcceptable && choice.verb === 'allow')
      return { intro: `${text} After --base, name your checkout of the base branch:`, commands: [accepting], risks }
    const blocks = choice.verb === 'deny' ? blockCommandsOf(item, setting) : []
    return { intro: text, commands: blocks.length > 0 ? blocks : [`${command} ${flags}`], risks }
  })
}
