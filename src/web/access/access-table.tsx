/** The ingress or the egress of a workload: a row for each connection, with its reasons, its rules and its buttons. */
import { Undo2 } from 'lucide-react'
import { type ReactNode, useState } from 'react'
import { Link } from 'wouter'
import { pluralize } from '#base/text'
import { type AccessAction, titleOfConnection } from '#query/inbox/access/access-change'
import type { UndoStep } from '#query/inbox/review-session'
import { Folded } from '../parts/folded'
import type { SideName } from './access-diagram'
import { actionLabels } from './change-dialog'
import { RulesDialog } from './rules-dialog'
import type { ShownRow } from './shown-rows'

type RowHandlers = {
  readonly hrefOf: (workload: string) => string
  readonly change: (row: ShownRow, action: AccessAction) => void
  readonly undo: (step: UndoStep) => void
}

type AccessTableProps = RowHandlers & {
  readonly side: SideName
  readonly name: string
  readonly rows: readonly ShownRow[]
  readonly morePeers: number
  /** The peer that the user has selected in the diagram. */
  readonly selected: string | undefined
}

const sideWords = {
  callers: { heading: 'Ingress', column: 'Client', empty: 'Nothing can call it.' },
  servers: { heading: 'Egress', column: 'Server', empty: 'It can call nothing. Cluster DNS is not listed.' },
} as const

const maxRows = 12

export function AccessTable({ side, name, rows, morePeers, selected, ...handlers }: AccessTableProps): ReactNode {
  const { heading, column, empty } = sideWords[side]
  const [opened, open] = useState<ShownRow>()
  const selectedAt = rows.findIndex(({ peer }) => peer === selected)
  const titleOf = ({ peer }: ShownRow): string => (side === 'callers' ? `${peer} → ${name}` : `${name} → ${peer}`)
  return (
    <section className="box section access-table" aria-label={heading}>
      <header>
        <h2>
          {heading}{' '}
          <span className="muted">{side === 'callers' ? `Who can call ${name}` : `What ${name} can call`}</span>
        </h2>
      </header>
      {rows.length === 0 ? (
        <p>{empty}</p>
      ) : (
        <Folded items={rows} limit={Math.max(maxRows, selectedAt + 1)}>
          {(shown, more) => (
            <>
              <table>
                <thead>
                  <tr>
                    <th scope="col">{column}</th>
                    <th scope="col">Ports</th>
                    <th scope="col">Why</th>
                    <th scope="col">Last use</th>
                    <th scope="col">Rules</th>
                    <th scope="col">
                      <span className="visually-hidden">Change</span>
                    </th>
                  </tr>
                </thead>
                <tbody>
                  {shown.map((row, at) => (
                    <Row
                      key={`${row.peer} ${row.ports} ${row.state}`}
                      row={row}
                      title={row.connection ? titleOfConnection(row.connection) : titleOf(row)}
                      isSelected={at === selectedAt}
                      showRules={() => open(row)}
                      {...handlers}
                    />
                  ))}
                </tbody>
              </table>
              {(more || morePeers > 0) && (
                <p className="table-end">
                  {more ?? `and ${pluralize(morePeers, 'more peer')}, which portolan policy reach ${name} lists`}
                </p>
              )}
            </>
          )}
        </Folded>
      )}
      {rows.some(({ actions }) => actions.includes('remove')) && (
        <p className="table-end muted">
          <b>Remove</b> takes a connection out of the policies, and a review can ask about it again. <b>Block</b> also
          stores a denial, so reviews do not ask again.
        </p>
      )}
      {opened && (
        <RulesDialog
          title={`${titleOf(opened)}, on ${opened.ports}`}
          rules={opened.rules}
          onClose={() => open(undefined)}
        />
      )}
    </section>
  )
}

const badges = {
  allowed: undefined,
  uncertain: { word: 'Perhaps allowed', tone: 'warn' },
  waiting: { word: 'Waiting', tone: 'info' },
  blocked: { word: 'Blocked', tone: 'bad' },
  undecided: { word: 'No rule', tone: 'warn' },
  removed: { word: 'Removed', tone: 'plain' },
} as const

type RowProps = RowHandlers & {
  readonly row: ShownRow
  readonly title: string
  readonly isSelected: boolean
  readonly showRules: () => void
}

function focusRow(element: HTMLElement | null): void {
  element?.focus()
}

function Row({ row, title, isSelected, showRules, hrefOf, change, undo }: RowProps): ReactNode {
  const { state, peer, workload, ports, why, lastUse, traffic, rules, actions, step } = row
  const badge = badges[state] ?? (step?.[0].change?.action === 'allow' ? { word: 'New', tone: 'good' } : undefined)
  return (
    <tr data-state={state} aria-current={isSelected || undefined} tabIndex={-1} ref={isSelected ? focusRow : undefined}>
      <th scope="row">
        {workload === null ? (
          peer
        ) : (
          <Link className="link wraps" href={hrefOf(workload)}>
            {peer}
          </Link>
        )}{' '}
        {badge && <span className={`badge ${badge.tone}`}>{badge.word}</span>}
      </th>
      <td data-label="Ports">{ports.replaceAll(',', ', ')}</td>
      <td>
        {why.map((sentence) => (
          <div key={sentence}>{sentence}</div>
        ))}
      </td>
      <td data-label="Last use">
        {lastUse}
        <small>{traffic}</small>
      </td>
      <td>
        {rules.length > 0 && (
          <button
            type="button"
            className="link"
            aria-label={`${pluralize(rules.length, 'rule')} of ${title}`}
            onClick={showRules}
          >
            {pluralize(rules.length, 'rule')}
          </button>
        )}
      </td>
      <td>
        <div className="row wrap">
          {actions
            .filter((action) => step === undefined || (state === 'removed' && action === 'block'))
            .map((action) => (
              <button
                key={action}
                type="button"
                className="button"
                aria-label={`${actionLabels[action]} ${title}`}
                onClick={() => change(row, action)}
              >
                {actionLabels[action]}
              </button>
            ))}
          {step && (
            <button
              type="button"
              className="button"
              aria-label={`Undo the change of ${title}`}
              onClick={() => undo(step)}
            >
              <Undo2 /> Undo
            </button>
          )}
        </div>
      </td>
    </tr>
  )
}
