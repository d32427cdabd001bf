/** The steps of the exhaustive check: what the user runs or edits, and which lines that changes for the oracle. */

import { dump } from 'js-yaml'
import { expandLines } from '../../support/stored-lines'
import type { Choice, Item, Review } from '../review-output'
import { type Files, isAccessFile, type RecordName } from './directory'
import { type Decided, denialsOf, expectationOf, forEachMember, isInside, type Line, overlaps } from './precedence'
import { members, type SmallCluster, type SmallRecord, type TitledSet } from './small-clusters'

export type State = {
  readonly files: Files
  readonly record: RecordName
  /** The record that last had the wide sets. */
  readonly known: Exclude<RecordName, 'expired'>
  readonly decided: Decided
  readonly review: Review
}

/** `args` are the flags of the review that follows the edit of the files or of the record. */
export type Step = Partial<Pick<State, 'files' | 'record' | 'known'>> & {
  readonly args?: readonly string[]
  /** The words of a command on the lines, which runs before that review. */
  readonly command?: readonly string[]
  readonly decided: Decided
  /** Set if the manual gives a reason to refuse it. A choice that the review has listed never has one. */
  readonly mayBeRefused?: boolean
  /** Set for an edit that no command follows, so that the policies can contradict the lines. */
  readonly isHandEdit?: boolean
}

/** It returns undefined where the user has nothing to type or edit. */
export type Command = {
  readonly name: string
  readonly stepFrom: (state: State) => Step | undefined
  /** Set if every command that judges the files runs after its step. */
  readonly comparesVerdicts?: boolean
}

/** What the user knows before the first step. */
export type Start = {
  readonly cluster: SmallCluster
  /** The first review of each record. */
  readonly reviews: Partial<Record<RecordName, Review>>
  /** The files of a branch that has denied the wide set. */
  readonly branch: Files
}

const verbs = ['allow', 'deny', 'ask', 'remove'] as const
type Verb = (typeof verbs)[number]

export function commandsOf(start: Start): readonly Command[] {
  const { cluster } = start
  const { inside, around, guarantee } = cluster.patterns
  const all: Record<string, Command['stepFrom']> = {
    ...Object.fromEntries(verbs.map((verb) => [`${verb} the wide set`, (state) => decideWide(start, state, verb)])),
    ...Object.fromEntries(verbs.map((verb) => [`${verb} the inner one`, (state) => decideInner(start, state, verb)])),
    'allow the other member': (state) => decideWide(start, state, 'allow', 1),
    ...(cluster.usual.length > 0 && { 'allow usual': (state) => allowUsual(cluster, state) }),
    'state the group': (state) => stateGroup(cluster, state),
    'allow or remove a pattern inside': (state) => togglePattern(state, inside),
    'allow or remove a pattern around': (state) => togglePattern(state, around),
    'state a guarantee': ({ decided }) => ({
      args: ['--never', guarantee.title],
      decided: { ...decided, guaranteed: guarantee.set },
    }),
    'write a rule by hand': (state) => writeByHand(cluster, state),
    'merge a denial of the wide set': (state) => mergeDenial(start, state),
    'enforce the denials': enforceDenials,
    'delete the deny lines': deleteDenials,
    'let the record expire': ({ decided }) => ({ record: 'expired', decided }),
    ...(cluster.grown && { 'let the wide set grow': ({ decided }) => ({ record: 'grown', known: 'grown', decided }) }),
  }
  return Object.entries(all).map(([name, stepFrom]) => ({ name, stepFrom }))
}

export function recordOf({ record, grown }: SmallCluster, name: RecordName): SmallRecord {
  return name === 'grown' ? grown : record
}

/** Returns the arguments of the listed choice for the whole set of an item, and not for its recorded ports or addresses. */
function listedArgs(item: Item | undefined, verb: Verb): readonly string[] | undefined {
  const isWhole = ({ effect }: Choice): boolean => effect.kind !== 'allow-ports' && effect.kind !== 'allow-addresses'
  const argsOf = (flag: string) => item?.choices.find((choice) => choice.args[0] === flag && isWhole(choice))?.args
  const allowing = argsOf('--allow')
  return verb === 'ask' ? allowing && ['--ask', allowing[1]] : argsOf(`--${verb}`)
}

/** Returns the undecided item that has a wide set. The sets of both members can share it. */
export function itemOfSet(review: Review, { title }: TitledSet): Item | undefined {
  return review.items.find((item) => item.kind === 'denied' && isItemOf(item, title))
}

function isItemOf({ title: own, connections }: Item, title: string): boolean {
  const [, member] = /shop\/(hot|cold)/.exec(title)
  const [before, after] = title.split(`shop/${member}`)
  const hasMember = connections.some(({ source, destination }) =>
    [source, destination].some((end) => nameOf(end) === `shop/${member}`),
  )
  return hasMember && own.startsWith(before) && own.endsWith(after)
}

const nameOf = (end: string): string => end.replace(/\/[A-Z]\w+\//, '/')

/** The user takes the id from the review, or else from the access file, or else from the first review. */
function decideWide({ cluster, reviews }: Start, state: State, verb: Verb, member = 0): Step | undefined {
  const { wide } = recordOf(cluster, state.known)
  const own = wide[member]
  const item = itemOfSet(state.review, own)
  const listed = listedArgs(item, verb)
  if (listed !== undefined) {
    const sets = wide.filter(({ title }) => isItemOf(item, title))
    return { args: listed, decided: sets.reduce((decided, one) => withLine(decided, verb, one), state.decided) }
  }
  const stored = verb === 'deny' || verb === 'remove' ? idOfLine(state.files, own) : idOfWait(state.review, own)
  const first = itemOfSet(reviews[state.known], own)
  const id = stored ?? listedArgs(first, 'allow')[1]
  // The id of a wait stands for those of its sets that still wait.
  const isOfWait =
    state.review.waiting.some((one) => one.id === id) && wide.some((one) => isWaiting(state.decided, one))
  const ofFirst = wide.filter((one) => isItemOf(first, one.title) && (!isOfWait || isWaiting(state.decided, one)))
  // An answer confirms what waits, which can have lost an address since.
  const asWaiting = (one: TitledSet): TitledSet => {
    const line = state.decided.lines.find(({ name, verb: stored }) => name === one.title && stored === 'wait')
    return isOfWait && verb !== 'deny' && line !== undefined ? { ...one, set: line.set } : one
  }
  const sets = (stored === undefined ? ofFirst : [own]).map(asWaiting)
  return {
    args: [`--${verb}`, id],
    decided: sets.reduce((decided, one) => withLine(decided, verb, one), state.decided),
    // The id of an item that the review no longer lists can have ended with that item.
    mayBeRefused:
      stored === undefined ||
      (verb === 'remove' && isWaiting(state.decided, own)) ||
      // Rule 6: no answer allows what a guarantee forbids.
      (verb === 'allow' && sets.some(({ set }) => overlaps(set, state.decided.guaranteed))),
  }
}

/** A wait takes an answer, and not `--remove`. */
function isWaiting({ lines }: Decided, { title }: TitledSet): boolean {
  return lines.some(({ verb, name }) => verb === 'wait' && name === title)
}

function idOfLine(files: Files, { title }: TitledSet): string | undefined {
  const rows = Object.entries(files).flatMap(([path, text]) =>
    isAccessFile(path) ? expandLines(text).split('\n') : [],
  )
  return rows.find((row) => /^(?:allow|wait) /.test(row) && row.endsWith(` | ${title}`))?.split(' ')[1]
}

/** The title of a wait has one of its connections. */
function idOfWait({ waiting }: Review, { title }: TitledSet): string | undefined {
  return waiting.find((one) => one.title === title)?.id
}

function decideInner({ cluster: { inner }, reviews }: Start, state: State, verb: Verb): Step {
  const { id } = reviews.first.items
    .flatMap(({ connections }) => connections)
    .find(({ source, destination, port }) => `${nameOf(source)} → ${nameOf(destination)}:${port}` === inner.title)
  const { decided, review, record } = state
  const args = [`--${verb}`, id]
  const isListed = review.items.some(({ choices }) => choices.some((choice) => choice.args.join() === args.join()))
  const own = decided.lines.find(({ name }) => name === inner.title)
  const isAllowed = own !== undefined && own.verb !== 'deny'
  const isUnknown = record === 'expired' && !(isAllowed && (verb === 'deny' || verb === 'remove'))
  const hasReason = {
    allow: own?.verb === 'deny' || overlaps(inner.set, decided.guaranteed),
    ask: denialsOf(decided, inner.set[0]).length > 0 || overlaps(inner.set, decided.guaranteed),
    deny: false,
    remove: own?.verb !== 'allow',
  }
  const changed = withLine(decided, verb, inner)
  return {
    args,
    decided: verb === 'remove' ? withoutAddress(changed, state, inner) : changed,
    mayBeRefused: !isListed && (isUnknown || hasReason[verb]),
  }
}

/** Rule 1: `--remove` of an address that the flows have names the blocks around it, unless they are stated. */
function withoutAddress(decided: Decided, { record }: State, { set: [probe] }: TitledSet): Decided {
  const isBlocked = denialsOf(decided, probe).some(({ edit }) => !edit) && expectationOf(decided, probe) !== 'open'
  if (record === 'expired' || !probe.includes('.') || isBlocked) return decided
  const cut = (line: Line): Line =>
    line.verb === 'deny' || line.by === 'pattern' ? line : { ...line, set: line.set.filter((one) => one !== probe) }
  return { ...decided, lines: decided.lines.map(cut) }
}

/** Rule 1: a command changes only the lines that it names. A denial names the waits inside its set. */
export function withLine(decided: Decided, verb: Verb, { title, set }: TitledSet, by: Line['by'] = 'id'): Decided {
  const isOwn = (line: Line): boolean => line.name === title && !(verb === 'remove' && line.verb === 'deny')
  // A denial that a person has deleted ends once all of its set is allowed.
  const isEnded = (line: Line): boolean => line.edit === 'deleted' && verb === 'allow' && isInside(line.set, set)
  const isAnswered = (line: Line): boolean => verb === 'deny' && line.verb === 'wait' && isInside(line.set, set)
  const others = decided.lines.filter((line) => !isOwn(line) && !isEnded(line) && !isAnswered(line))
  // An answer changes the verb of a line, and not its scope.
  const scope = verb === 'deny' ? undefined : decided.lines.find(isOwn)?.scope
  const added: Line[] = verb === 'remove' ? [] : [{ verb: verb === 'ask' ? 'wait' : verb, name: title, set, by, scope }]
  const isWithdrawal = (verb === 'deny' || verb === 'remove') && by !== 'pattern'
  return {
    ...decided,
    lines: [...others, ...added].sort((a, b) => `${a.name} ${a.verb}`.localeCompare(`${b.name} ${b.verb}`)),
    deletable: decided.handwritten.filter(
      (one) => decided.deletable.includes(one) || (isWithdrawal && set.includes(one)),
    ),
  }
}

/** Rule 2: an unexplained call keeps `scope=member`, unless the flows show that most members make it. */
function stateGroup({ isUnexplained, record: { wide } }: SmallCluster, { decided, record }: State): Step {
  const isOwn = ({ name }: Line): boolean =>
    isUnexplained && record === 'expired' && decided.group.length === 0 && wide.some(({ title }) => title === name)
  const lines = decided.lines.map((line): Line => (isOwn(line) ? { ...line, scope: 'member' } : line))
  const grouped = { ...decided, lines, group: members }
  // Rule 6: a guarantee refuses a group that would give a member what it forbids.
  const gained = lines
    .filter(({ verb, by }) => verb !== 'deny' && by !== 'pattern')
    .flatMap(({ set }) => set.flatMap((probe) => forEachMember(grouped, probe)).filter((one) => !set.includes(one)))
  return { args: ['--group', 'shop/role=search'], decided: grouped, mayBeRefused: overlaps(gained, decided.guaranteed) }
}

function allowUsual({ usual }: SmallCluster, { decided, review }: State): Step {
  const taken = usual.filter((set) => itemOfSet(review, set)?.takenBy === 'usual')
  return {
    args: ['--allow', 'usual'],
    decided: taken.reduce((next, set) => withLine(next, 'allow', set, 'bulk'), decided),
  }
}

/** `--allow PATTERN` does what `policy allow` does. The id of a stated line removes only that line. */
function togglePattern({ decided, review }: State, pattern: TitledSet): Step {
  if (!decided.lines.some(({ name }) => name === pattern.title))
    return { args: ['--allow', pattern.title], ...allowingOf(decided, pattern) }
  const { id } = review.summary.patterns.allowed.find((one) => one.pattern === pattern.title)
  return { args: ['--remove', id], decided: withLine(decided, 'remove', pattern, 'pattern') }
}

/** It lifts the denials of exactly its ends, and can be refused for any other. */
function allowingOf(decided: Decided, pattern: TitledSet): Pick<Step, 'decided' | 'mayBeRefused'> {
  const denials = pattern.set.flatMap((probe) => denialsOf(decided, probe))
  const hasEnds = ({ name, set }: Line): boolean =>
    endsOfTitle(name) === endsOfTitle(pattern.title) || isInside(pattern.set, set)
  const lifted = denials.filter((line) => hasEnds(line) && isInside(line.set, pattern.set))
  const kept: Decided = { ...decided, lines: decided.lines.filter((line) => !lifted.includes(line)) }
  // It adds no second line for one connection, and answers its wait.
  const own = kept.lines.find(({ verb, name }) => verb !== 'deny' && name === pattern.title.replace('->', '→'))
  const answered = kept.lines.map(
    (line): Line => (line === own && own.verb === 'wait' ? { ...own, verb: 'allow' } : line),
  )
  return {
    decided: own === undefined ? withLine(kept, 'allow', pattern, 'pattern') : { ...kept, lines: answered },
    mayBeRefused: overlaps(pattern.set, decided.guaranteed) || denials.some((line) => !lifted.includes(line)),
  }
}

const endsOfTitle = (title: string): string => title.replace('→', '->').replace(/:[^:]*$/, '')

function writeByHand({ handwritten }: SmallCluster, { files, decided }: State): Step | undefined {
  if (decided.handwritten.length > 0) return undefined
  const added = handwritten.policies.map((policy) => [
    `${policy.metadata.namespace}/${policy.metadata.name}.yaml`,
    dump(policy),
  ])
  return { files: { ...files, ...Object.fromEntries(added) }, decided: { ...decided, handwritten: handwritten.set } }
}

const rowsWith = (verb: RegExp, text: string): readonly string[] =>
  text.split(/(?<=\n)/).filter((row) => verb.test(row))

/** The merge keeps the lines of both sides, and the policies of this one. */
function mergeDenial({ cluster, branch, reviews }: Start, { files, decided }: State): Step | undefined {
  const first = itemOfSet(reviews.first, cluster.record.wide[0])
  const sets = cluster.record.wide.filter(({ title }) => isItemOf(first, title))
  if (decided.lines.some(({ verb, name }) => verb === 'deny' && sets.some(({ title }) => title === name)))
    return undefined
  const merged = Object.entries(branch)
    .filter(([path]) => isAccessFile(path))
    .map(([path, text]) => [path, files[path] + rowsWith(/^(?:deny|workload) /, text).join('')])
  const added = sets.map(({ title, set }): Line => ({ verb: 'deny', name: title, set, by: 'id', edit: 'merged' }))
  return {
    files: { ...files, ...Object.fromEntries(merged) },
    decided: { ...decided, lines: [...decided.lines, ...added] },
  }
}

/** Takes each listed choice that deletes the rules of a denied connection. */
function enforceDenials({ review, decided }: State): Step | undefined {
  const args = review.items
    .flatMap(({ choices }) => choices)
    .flatMap((choice) => (choice.effect.kind === 'enforce-denial' ? choice.args : []))
  if (args.length === 0) return undefined
  const lines = decided.lines.map((line) => (line.edit === 'merged' ? { ...line, edit: undefined } : line))
  const deletable = decided.handwritten.filter(
    (one) => decided.deletable.includes(one) || denialsOf(decided, one).length > 0,
  )
  return { args, decided: { ...decided, lines, deletable } }
}

function deleteDenials({ files, decided }: State): Step | undefined {
  if (!decided.lines.some(({ verb, edit }) => verb === 'deny' && edit !== 'deleted')) return undefined
  const edited = Object.entries(files).map(([path, text]) => [
    path,
    isAccessFile(path) ? rowsWith(/^deny /, text).reduce((rest, row) => rest.replace(row, ''), text) : text,
  ])
  const lines = decided.lines.map((line): Line => (line.verb === 'deny' ? { ...line, edit: 'deleted' } : line))
  return { files: Object.fromEntries(edited), decided: { ...decided, lines } }
}

/** `policy compile` puts each merged denial into effect, and ends each deleted one. */
export const compileLines: Command = {
  name: 'compile the lines',
  stepFrom: ({ decided }) => {
    const lines = decided.lines.flatMap((line) => (line.edit === 'deleted' ? [] : { ...line, edit: undefined }))
    return { command: ['compile'], decided: { ...decided, lines } }
  },
}
