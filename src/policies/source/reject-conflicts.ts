/** The writer refuses an edit if the check finds a conflict that it adds. */

import { QueryError } from '#diagnosis/context/query-error'
import { conflictsOfWrite, isOfLine, type WriteConflict } from '#policies/check/conflicts-of-write'
import type { ConnectionConflict } from '#policies/check/verdict'
import type { CompiledRule } from '#policies/compile/compiled-rule'
import { editedSince } from '#policies/reconcile/edited-since'
import { decisionsFile } from '#policies/store/decisions'
import type { Permit } from '#policies/store/permits'
import { shownTitleOf } from '#policies/store/shown-title'
import type { Workspace } from '#policies/store/workspace'
import type { LinesOutcome } from './lines-report'
import { emptyReport } from './lines-report'
import type { LinesSetting } from './lines-setting'
import { ObjectsNeeded } from './lines-setting'

/** A command can report these conflicts in place of an error. */
export class ConflictRefusal extends QueryError {
  readonly conflicts: readonly WriteConflict[]
  /** The files with the refused rules. */
  readonly refused: Workspace
  /** Completes "because". Its further lines are advice. */
  readonly reason: string

  constructor(reason: string, conflicts: readonly WriteConflict[], refused: Workspace) {
    super('usage.bad-argument', `no file was changed, because ${reason}`)
    this.reason = reason
    this.conflicts = conflicts
    this.refused = refused
  }
}

/** `isCommand` is false for `policy compile`, whose lines are in the user's files already. */
type RefusableWrite = {
  readonly namespaces: readonly string[]
  readonly added: readonly CompiledRule[]
  readonly changed: readonly CompiledRule[]
  readonly isCommand: boolean
}

/** `before` and `after` are the files without and with the `added` rules. */
export function rejectConflicts(
  before: Workspace,
  after: Workspace,
  { namespaces, added, changed, isCommand }: RefusableWrite,
  setting: LinesSetting,
): void {
  const permits = added.flatMap((rule) => rule.permits)
  const ruled = new Set(permits.map(({ facts }) => facts.place))
  const files = { workspace: after, objects: setting.objects?.(after) }
  const opened = [...added, ...changed].filter((rule) => rule.permits.some(({ facts }) => facts.by !== 'platform'))
  const { certain, possible } = conflictsOfWrite({ before, after: files, namespaces, ruled, opened })
  const permitOf = (conflict: WriteConflict): Permit | undefined =>
    permits.find(({ facts }) => isOfLine(conflict) && facts.place === conflict.line)
  // A guarantee outranks every line, so a person's line waits until the input shows that it keeps it.
  const undecided = possible.filter((one) => one.kind === 'guarantee' && permitOf(one)?.facts.by === 'pattern')
  if (certain.length === 0 && undecided.length > 0 && files.objects === undefined) throw new ObjectsNeeded(false)
  const conflicts = certain.length > 0 ? certain : undecided
  const first = conflicts.find(({ kind }) => kind === 'guarantee') ?? conflicts[0]
  if (first === undefined) return
  const cause = wordCause(first, permitOf(first), isCommand, setting)
  throw new ConflictRefusal(cause, conflicts, after)
}

function wordCause(
  conflict: WriteConflict,
  permit: Permit | undefined,
  isCommand: boolean,
  { commandOf }: Pick<LinesSetting, 'commandOf'>,
): string {
  const title = shownTitleOf((('part' in conflict && conflict.part) || conflict.connection).join(' → '))
  const adviseException = (excepted: string, guarantee: string): string =>
    `To make an exception, add this line beside that guarantee in ${decisionsFile}:\n  except ${excepted} | from="${guarantee}"`
  if (conflict.kind === 'guarantee') {
    const { guarantee, connection, isCertain } = conflict
    const advice = isCertain ? '' : "Name the cluster's objects with --from, so that their labels decide. "
    // The title of a review's line need not be a pattern.
    const excepted = (permit?.facts.by === 'pattern' && permit.facts.title) || connection.join(' -> ')
    return `the guarantee '${guarantee}' ${isCertain ? 'forbids' : 'may forbid'} ${connection.join(' -> ')}\n${advice}${adviseException(excepted, guarantee)}`
  }
  if (conflict.kind === 'still-works') {
    const call = `the edit would let ${conflict.example.join(' reach ')}${conflict.way === undefined ? '' : ` by ${conflict.way}`}`
    return conflict.denial === undefined
      ? `${call}, against the guarantee '${conflict.connection.join(' -> ')}'\nAllow less, or add an except line beside that guarantee in ${decisionsFile}.`
      : `${call}, and ${conflict.denial} denies ${title}\nAllow less, or delete that denial.`
  }
  if (conflict.kind === 'way-fails')
    return `${title} would fail by ${conflict.way}\nSet externalTrafficPolicy: Local in the Service, which keeps the address of the client.`
  if (conflict.kind === 'wrong-end')
    return conflict.verb === 'never'
      ? `the guarantee at ${conflict.line} is about this call to the Service at ${conflict.connection[1]}\nPolicies see its pods, so write ${conflict.meant[1]} in that guarantee.`
      : `a line for ${title} would open nothing; write ${conflict.meant[1]}`
  const { line, denial, admitted } = conflict
  if (permit === undefined)
    return [
      `the line at ${line} admits ${title}`,
      'Remove that line, with the lines inside it. Then allow what must still work, and block again.',
      ...(admitted === undefined ? [] : [`  ${commandOf('remove', admitted)}`]),
    ].join('\n')
  return `${isCommand ? permit.facts.title : line} would admit ${title}, which ${denial} denies; allow less, or delete that denial`
}

export function orRefusal<Written>(write: () => Written): Written | ConflictRefusal {
  try {
    return write()
  } catch (error) {
    if (error instanceof ConflictRefusal) return error
    throw error
  }
}

/** Returns the outcome of a write. If that is refused for conflicts that `isReported` accepts, it has those and no edit. */
export function reportingRefusal(
  given: Workspace,
  isReported: (conflict: ConnectionConflict) => boolean,
  write: () => LinesOutcome,
): LinesOutcome {
  const result = orRefusal(write)
  if (!(result instanceof ConflictRefusal)) return result
  if (!result.conflicts.some(isReported)) throw result
  const report = { ...emptyReport, status: 'not-ready', conflicts: result.conflicts, isRefused: true } as const
  return { report, edited: editedSince(given, given) }
}
