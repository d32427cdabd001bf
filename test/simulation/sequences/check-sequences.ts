/** Runs every sequence of commands in one small cluster, and compares the written files with the oracle. */

import { createHash } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { getOrAdd } from '#base/get-or-add'
import { type Command, commandsOf, compileLines, itemOfSet, type Start, type State, type Step } from './commands'
import { compareVerdicts, type Finding } from './compare-verdicts'
import { Directory, type Files, isAccessFile, type Run } from './directory'
import { type Decided, denialsOf, expectationOf, nothingDecided } from './precedence'
import type { SmallCluster } from './small-clusters'

/** `lines` are the connections of the access files after the last step. */
export type Fault = Finding & { readonly steps: readonly string[]; readonly lines: readonly string[] }

/** `sequences` counts those that ran. The others pass through a state that one of these has reached too. */
export type Checked = { readonly sequences: number; readonly faults: readonly Fault[] }

type Reached = { readonly state: State; readonly steps: readonly string[] }

type CommandsOf = (start: Start) => readonly Command[]

export async function checkSequences(
  cluster: SmallCluster,
  length: number,
  steps: CommandsOf = commandsOf,
): Promise<Checked> {
  const root = mkdtempSync(join(tmpdir(), 'portolan-sequences-'))
  try {
    return await search(new Directory(cluster, root), length, steps)
  } finally {
    rmSync(root, { recursive: true })
  }
}

/** Closing takes more reviews than a sequence does. */
const closedClusters = new Map<SmallCluster, ReturnType<typeof closeCluster>>()

/** Runs one sequence, whose steps have the names of their commands, and returns its faults. */
export async function checkSequence(cluster: SmallCluster, names: readonly string[]): Promise<readonly Fault[]> {
  const root = mkdtempSync(join(tmpdir(), 'portolan-sequences-'))
  try {
    const directory = new Directory(cluster, root)
    const { start, first } = await getOrAdd(closedClusters, cluster, () => closeCluster(directory))
    let reached: Reached = { state: first, steps: [] }
    for (const name of names) {
      const result = await takeStep(
        directory,
        reached,
        commandsOf(start).find((one) => one.name === name),
      )
      if (result.faults.length > 0) return result.faults
      reached = result
    }
    return []
  } finally {
    rmSync(root, { recursive: true })
  }
}

async function search(directory: Directory, length: number, steps: CommandsOf): Promise<Checked> {
  const { start, first } = await closeCluster(directory)
  const commands = steps(start)
  const known = new Set([keyOf(first)])
  const faults: Fault[] = []
  let sequences = 0
  let frontier: readonly Reached[] = [{ state: first, steps: [] }]
  for (let taken = 1; taken <= length; taken++) {
    const next: Reached[] = []
    for (const from of frontier)
      for (const command of commands) {
        const result = await takeStep(directory, from, command)
        if (result === undefined) continue
        sequences++
        faults.push(...result.faults)
        // A faulty state would only repeat its fault.
        if (result.faults.length > 0 || taken === length || known.has(keyOf(result.state))) continue
        known.add(keyOf(result.state))
        next.push(result)
      }
    frontier = next
  }
  return { sequences, faults }
}

function keyOf({ files, record, known, decided }: State): string {
  return createHash('sha256')
    .update(JSON.stringify([files, record, known, decided]))
    .digest('hex')
}

/** Writes the default denies, with the one call that no command is about. */
async function closeCluster(directory: Directory): Promise<{ start: Start; first: State }> {
  const { cluster } = directory
  const namespaces = Object.keys(cluster.world.namespaces).filter((name) => name !== 'kube-system')
  const started = namespaces.flatMap((name) => ['--start', name])
  let { files } = await directory.review({}, 'expired', [...started, '--allow', 'usual'])
  // Without these acceptances of what each record lacks, no state could be READY.
  for (const record of ['expired', 'first'] as const) {
    const { items } = (await directory.review(files, record)).review
    const unseen = items.flatMap(({ kind, id }) => (kind === 'unseen' ? ['--allow', id] : []))
    files = (await directory.review(files, record, unseen)).files
  }
  const { review } = await directory.review(files, 'first')
  const reviews = { first: review, grown: cluster.grown && (await directory.review(files, 'grown')).review }
  const denial = itemOfSet(review, cluster.record.wide[0]).choices.find(({ verb }) => verb === 'deny')
  const branch = (await directory.review(files, 'first', denial.args)).files
  return {
    start: { cluster, reviews, branch },
    first: { files, record: 'first', known: 'first', decided: nothingDecided, review },
  }
}

async function takeStep(
  directory: Directory,
  from: Reached,
  command: Command,
): Promise<(Reached & Pick<Checked, 'faults'>) | undefined> {
  const step = command.stepFrom(from.state)
  if (step === undefined) return undefined
  const { args = [], command: words, mayBeRefused, isHandEdit, ...changed } = step
  const steps = [...from.steps, [command.name, ...(args.length === 0 ? [] : [`(${args.join(' ')})`])].join(' ')]
  const given = { ...from.state, ...changed }
  const first = words && (await directory.run(given.files, words))
  // A line inside a guarantee has status 1, and gets no rule.
  const isRefused =
    first !== undefined &&
    (first.status > 1 || (first.status === 1 && mayBeRefused && isSame(first.files, given.files)))
  const run = isRefused ? first : await directory.review(first?.files ?? given.files, given.record, args)
  const faultsOf = (found: readonly Finding[]): readonly Fault[] =>
    found.map((one) => ({ ...one, steps, lines: connectionLinesOf(run.files) }))
  if (run.review === undefined && command !== compileLines && isUncompiled(run, from.state)) {
    const compiled = await takeStep(directory, from, compileLines)
    return compiled.faults.length > 0 ? compiled : ((await takeStep(directory, compiled, command)) ?? compiled)
  }
  if (run.review === undefined) {
    const isRight =
      (run.status === 2 || (isRefused && run.status === 1)) &&
      (mayBeRefused || isUnlistedConflict(directory.cluster, from.state, step)) &&
      isSame(run.files, given.files)
    return { ...from, faults: isRight ? [] : faultsOf([{ kind: 'refused', detail: run.error.trim() }]) }
  }
  const state = { ...given, files: run.files, review: run.review }
  const ofVerdicts = command.comparesVerdicts ? await compareVerdicts(directory, from.state.files, state, run) : []
  // The oracle does not say what a later write makes of a hand edit, so no sequence continues from it.
  if (isHandEdit) return { ...from, faults: faultsOf(ofVerdicts) }
  return { state, steps, faults: faultsOf([...compare(directory, state, run), ...ofVerdicts]) }
}

/** Rule 4: a review refuses the second line of a conflict, so it must not list that choice. */
function isUnlistedConflict({ probes }: SmallCluster, before: State, { args = [], decided }: Step): boolean {
  const hasConflict = (own: Decided, probe: string): boolean =>
    expectationOf({ ...own, handwritten: [] }, probe) === 'conflict'
  // A further denial inside a conflict that a merge has brought is defeated by the same line.
  const isNewlyDenied = (probe: string): boolean =>
    denialsOf(decided, probe).length > denialsOf(before.decided, probe).length
  const isListed = before.review.items.some(({ choices }) => choices.some((one) => one.args.join() === args.join()))
  return (
    args.length > 0 &&
    !isListed &&
    probes.some((probe) => hasConflict(decided, probe) && (isNewlyDenied(probe) || !hasConflict(before.decided, probe)))
  )
}

/** After an edit of the lines, a write may ask for `policy compile`. The user then runs that, and repeats the command. */
function isUncompiled({ status, error, files }: Run, given: State): boolean {
  const isEdited = given.decided.lines.some(({ edit }) => edit !== undefined)
  return isEdited && status === 2 && error.includes('do not follow its lines') && isSame(files, given.files)
}

function connectionLinesOf(files: Files): readonly string[] {
  return Object.entries(files).flatMap(([path, text]) =>
    isAccessFile(path) ? text.split('\n').filter((row) => row.includes(' -> ')) : [],
  )
}

function isSame(files: Files, given: Files): boolean {
  return Object.entries(files).every(([path, text]) => given[path] === text)
}

function compare(directory: Directory, state: State, { status }: Run): readonly Finding[] {
  const { cluster } = directory
  const { decided, record, files, review } = state
  const open = directory.openProbes(files, cluster.probes)
  const calls = { first: cluster.record.calls, grown: cluster.grown?.calls, expired: [] }[record]
  const isReady = status === 0
  const isDenied = (probe: string): boolean => denialsOf(decided, probe).some(({ edit }) => edit !== 'deleted')
  const isListedAsAdmitted = review.items.some(({ code }) => code === 'connection-admitted')
  const conflicts = [...open].filter((probe) => expectationOf(decided, probe) === 'conflict')
  const tests: Record<string, (probe: string) => boolean> = {
    'open, although no line has it': (probe) => open.has(probe) && expectationOf(decided, probe) === 'closed',
    'closed, although a line has it': (probe) => !open.has(probe) && expectationOf(decided, probe) === 'open',
    'a denied connection is open without an item': (probe) =>
      conflicts.includes(probe) && (isReady || !isListedAsAdmitted),
    'READY with a violated guarantee': (probe) => isReady && open.has(probe) && decided.guaranteed.includes(probe),
    'READY with a cut connection': (probe) =>
      isReady && !open.has(probe) && calls.some(([call]) => call === probe) && !isDenied(probe),
    'an item reports a denial that holds': (probe) =>
      isListedAsAdmitted && isDenied(probe) && ![...open].some((one) => isDenied(one) && !isSpared(one)),
  }
  const isSpared = (probe: string): boolean =>
    expectationOf({ ...decided, handwritten: [] }, probe) === 'open' && !conflicts.includes(probe)
  return Object.entries(tests).flatMap(([kind, isFaulty]) => {
    const probes = cluster.probes.filter(isFaulty)
    return probes.length === 0 ? [] : { kind, detail: `${isReady ? 'READY' : 'NOT READY'}: ${probes.join(', ')}` }
  })
}

export function printFault({ kind, steps, detail, lines }: Fault): string {
  return [`${kind}: ${detail}`, ...steps.map((step) => `    ${step}`), ...lines.map((line) => `      ${line}`)].join(
    '\n',
  )
}
