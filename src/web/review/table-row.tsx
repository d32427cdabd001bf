/** One row of a question's table. In a large table it is one line, and only the current row has its details below it. */
import type { ReactNode } from 'react'
import { Link } from 'wouter'
import { joinWithLimit } from '#base/text'
import type { InboxAnswer, InboxRow } from '#query/inbox/describe-row'
import type { InboxCard } from '#query/inbox/list-cards'
import { isChosen, type UncheckedDecisions } from '#query/inbox/review-session'
import { RowButtons, RowEffect, RowRisks } from './answer-buttons'
import { DayStrip, printDate } from './day-strip'
import { Marks } from './marks'

export type Column = 'Name' | 'Days' | 'First seen' | 'Addresses' | 'Declared'

export type TableRowForm = 'whole' | 'line' | 'line-with-details'

type TableRowProps = {
  readonly card: InboxCard
  readonly row: InboxRow
  readonly columns: readonly Column[]
  readonly form: TableRowForm
  /** Set below the heading of its client, which its title then leaves out. */
  readonly isGrouped: boolean
  /** Its checkbox and its number. */
  readonly selector: ReactNode
  readonly chosen: UncheckedDecisions
  readonly choose: ((answer: InboxAnswer) => void) | undefined
  readonly open: () => void
  readonly split: () => void
}

export function TableRow({
  card,
  row,
  columns,
  form,
  isGrouped,
  selector,
  chosen,
  choose,
  open,
  split,
}: TableRowProps): ReactNode {
  const { title, answers, marks, client } = row
  const facts = <RowFacts card={card} row={row} split={split} />
  const effect = <RowEffect row={row} chosen={chosen} isBrief={card.section === 'usual'} />
  const owners = card.owners.length > 1 && <span className="tag">{joinWithLimit(row.owners, 2)}</span>
  const traffic = columns.map((column) => <TrafficCell key={column} card={card} row={row} column={column} />)
  if (form === 'whole')
    return (
      <tr>
        <td className="select">{selector}</td>
        <td>
          <Marks marks={marks} /> <b>{title}</b> {owners}
          {facts}
        </td>
        {traffic}
        <td className="answer">
          <RowButtons answers={answers} chosen={chosen} choose={choose} />
          {effect}
        </td>
      </tr>
    )
  const inLine = answers.filter((answer) => answer.letter !== null || isChosen(chosen, answer))
  const further = answers.filter((answer) => !inLine.includes(answer))
  return (
    <>
      {/* A click also moves the focus, and would miss its button if the rows moved at that moment. */}
      <tr aria-current={form === 'line-with-details'} onClick={open} onKeyUp={open}>
        <td className="select">{selector}</td>
        <td title={title}>
          <Marks marks={marks} /> <b>{isGrouped ? title.replace(`${client} → `, '→ ') : title}</b>{' '}
          {form === 'line-with-details' && owners}
        </td>
        {traffic}
        <td className="answer">
          <RowButtons card={card} answers={inLine} chosen={chosen} choose={choose} />
        </td>
      </tr>
      {form === 'line-with-details' && (
        <tr className="row-details">
          <td className="select not-narrow" />
          <td colSpan={columns.length}>
            {facts}
            <RowRisks card={card} row={row} />
          </td>
          <td className="answer">
            {further.length > 0 && <RowButtons card={card} answers={further} chosen={chosen} choose={choose} />}
            {effect}
          </td>
        </tr>
      )}
    </>
  )
}

function RowFacts({ card, row, split }: Pick<TableRowProps, 'card' | 'row' | 'split'>): ReactNode {
  const { seen, notes, parts, client } = row
  const lines = [...(seen !== null && card.section !== 'usual' ? [seen] : []), ...new Set(notes)]
  return (
    <>
      {lines.map((line) => (
        <small key={line}>{line}</small>
      ))}
      {client !== null && card.client === null && (
        <small>
          <Link className="link" href={`/access?workload=${encodeURIComponent(client)}`}>
            Access of {client}
          </Link>
        </small>
      )}
      {parts.length > 0 && (
        <div>
          <button type="button" className="link" onClick={split}>
            Split into {parts.length} rows
          </button>
        </div>
      )}
    </>
  )
}

const maxCounts = 3

function TrafficCell({
  card,
  row,
  column,
}: Pick<TableRowProps, 'card' | 'row'> & { readonly column: Column }): ReactNode {
  const { traffic, addresses, isDeclared } = row
  switch (column) {
    case 'Days':
      return (
        <td className="strip">
          {traffic ? (
            <DayStrip calendar={card.calendar} days={traffic.days} releases={card.client?.releases} />
          ) : (
            'Not recorded'
          )}
        </td>
      )
    case 'First seen':
      return <td className="short not-narrow">{traffic && printDate(traffic.firstSeen)}</td>
    case 'Addresses':
      return (
        <td className="short not-narrow">
          {addresses?.counts.slice(0, maxCounts).join(', ')}
          {addresses && addresses.counts.length > maxCounts && ', …'}
          {addresses?.haveChanged && <span className="muted"> changed</span>}
        </td>
      )
    case 'Declared':
      return <td className="short not-narrow">{isDeclared ? 'Yes' : 'No'}</td>
    default:
      return null
  }
}
