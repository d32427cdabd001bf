/** Lays the user's changes over the rows, so that a row changes at once, and the server's check can follow. */
import { type ConnectionChange, patternOfConnection } from '#query/inbox/access/access-change'
import type { AccessRow } from '#query/inbox/access/access-row'
import type { UndoStep } from '#query/inbox/review-session'
import type { SideName } from './access-diagram'

/** `step` is the user's latest change of this connection. */
export type ShownRow = Omit<AccessRow, 'state'> & {
  readonly state: AccessRow['state'] | 'removed'
  readonly step?: UndoStep
}

type Overlay = {
  /** The short name of the page's workload. */
  readonly name: string
  readonly side: SideName
  readonly steps: readonly UndoStep[]
  /** Unset while the rows are those from before the latest change. */
  readonly isChecked: boolean
}

const statesAfter = { allow: 'allowed', block: 'blocked', remove: 'removed', unblock: 'undecided' } as const

export function showRows(rows: readonly AccessRow[], { name, side, steps, isChecked }: Overlay): readonly ShownRow[] {
  const [own, peer] = side === 'callers' ? (['server', 'client'] as const) : (['client', 'server'] as const)
  const changes = new Map<string, { readonly change: ConnectionChange; readonly step: UndoStep }>()
  for (const step of steps) {
    const [{ change }] = step
    if (change?.[own] === name) changes.set(patternOfConnection(change), { change, step })
  }
  const patterns = rows.map(({ connection }) => (connection === null ? '' : patternOfConnection(connection)))
  const changed = rows.map((row, at): ShownRow => {
    const found = changes.get(patterns[at] ?? '')
    if (found === undefined) return row
    const { change, step } = found
    // The row keeps its buttons, because the next step is usually to allow it.
    if (isChecked && change.action === 'unblock') return row
    if (!isChecked && row.state !== statesAfter[change.action])
      return { ...row, state: statesAfter[change.action], why: [], rules: [], actions: [], step }
    return change.action === 'remove' && row.state === 'undecided'
      ? {
          ...row,
          state: 'removed',
          why: ['The files deny it. The review asks about it again, unless you block it.'],
          step,
        }
      : { ...row, step }
  })
  // A removed connection without traffic has no row, and the user can still undo its removal.
  const added = [...changes]
    .filter(([pattern, { change }]) => !patterns.includes(pattern) && (!isChecked || change.action === 'remove'))
    .map(
      ([, { change, step }]): ShownRow => ({
        state: statesAfter[change.action],
        peer: change[peer],
        workload: null,
        ports: change.ports || 'every port',
        why: [],
        lastUse: '',
        traffic: '',
        rules: [],
        connection: change,
        ids: [],
        actions: [],
        step,
      }),
    )
  // A row keeps its place when the user changes it.
  return [...changed, ...added].sort((a, b) => rankOf(a) - rankOf(b) || a.peer.localeCompare(b.peer, 'en'))
}

/** What has a rule or needs an answer comes first. In an open namespace, hundreds of other peers are allowed too. */
function rankOf({ state, traffic, rules, step }: ShownRow): number {
  if (step !== undefined) return 0
  if (state === 'blocked') return 1
  return state === 'allowed' && traffic === '' && rules.length === 0 ? 2 : 0
}
