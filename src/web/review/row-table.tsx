/** The rows of a question. They can be sorted, searched and selected, and each can get its own answer. */
import { ArrowDown, ArrowUp } from 'lucide-react'
import { Fragment, type ReactNode, useRef, useState } from 'react'
import { groupBy } from '#base/group-by'
import { compareText, pluralize } from '#base/text'
import type { InboxAnswer, InboxRow } from '#query/inbox/describe-row'
import type { InboxCard } from '#query/inbox/list-cards'
import type { UncheckedDecisions } from '#query/inbox/review-session'
import { Folded } from '../parts/folded'
import { minRowsOfLargeTable } from './row-risks'
import { type Column, TableRow, type TableRowForm } from './table-row'
import { useKeys } from './use-keys'

type RowTableProps = {
  readonly card: InboxCard
  readonly chosen: UncheckedDecisions
  readonly search: string
  readonly setSearch: (search: string) => void
  readonly selected: readonly InboxRow[]
  readonly select: (rows: readonly InboxRow[]) => void
  readonly choose: ((row: InboxRow, answer: InboxAnswer) => void) | undefined
}

const orders = {
  Name: (a, b) => compareText(a.title, b.title),
  'First seen': (a, b) => compareText(a.traffic?.firstSeen ?? '', b.traffic?.firstSeen ?? ''),
  Days: (a, b) => (a.traffic?.days.length ?? 0) - (b.traffic?.days.length ?? 0),
  Addresses: (a, b) => (a.addresses?.counts[0] ?? 0) - (b.addresses?.counts[0] ?? 0),
  Declared: (a, b) => Number(a.isDeclared) - Number(b.isDeclared),
} satisfies Record<Column, (a: InboxRow, b: InboxRow) => number>

type Sorting = { readonly column: Column; readonly sign: number }

/** A narrow screen has no room for these. */
const wideColumns: ReadonlySet<Column> = new Set(['First seen', 'Addresses', 'Declared'])

const maxRows = 50
const minRowsOfGroupedTable = 12

export function RowTable({ card, chosen, search, setSearch, selected, select, choose }: RowTableProps): ReactNode {
  const [sorting, setSorting] = useState<Sorting>()
  const [split, setSplit] = useState<readonly InboxRow[]>([])
  const [opened, open] = useState<InboxRow>()
  const frame = useRef<HTMLDivElement>(null)
  useKeys({ e: () => frame.current?.querySelector('input')?.focus() })
  const decisionOf = (id: string): string | undefined => chosen.get(id)?.step
  const isSplit = (row: InboxRow): boolean => split.includes(row) || new Set(row.items.map(decisionOf)).size > 1
  const numbers = new Map(card.rows.flatMap((row, at) => [row, ...row.parts].map((one) => [one, at + 1])))
  const all = card.rows.flatMap((row) => (isSplit(row) ? row.parts : row))
  const found = all.filter((row) => matchesRow(row, search))
  if (sorting) found.sort((a, b) => sorting.sign * orders[sorting.column](a, b))
  // The usual connections keep their order, in which the newest come first.
  const isGrouped = sorting === undefined && card.section !== 'usual' && found.length >= minRowsOfGroupedTable
  const groups = [...groupBy(found, (row) => (isGrouped && row.client) || row).values()]
  const rows = groups.flat()
  const groupOf = new Map(groups.flatMap((own) => (own.length > 1 ? own.map((row) => [row, own]) : [])))
  const hasTraffic = all.some(({ traffic }) => traffic !== null)
  const hasAddresses = all.some(({ addresses }) => addresses !== null)
  const columns: readonly Column[] = hasTraffic
    ? ['Name', 'Days', hasAddresses ? 'Addresses' : 'First seen', 'Declared']
    : ['Name']
  const isLarge = all.length >= minRowsOfLargeTable
  const current = rows.find((row) => row === opened) ?? rows[0]
  const formOf = (row: InboxRow): TableRowForm => {
    if (!isLarge) return 'whole'
    return row === current ? 'line-with-details' : 'line'
  }
  const toggle = (row: InboxRow, isRange: boolean): void => {
    const ends = [row, isRange ? (selected.at(-1) ?? row) : row].map((one) => rows.indexOf(one))
    const range = rows.slice(Math.min(...ends), Math.max(...ends) + 1)
    select(selected.includes(row) ? selected.filter((one) => one !== row) : [...new Set([...selected, ...range])])
  }
  return (
    <div ref={frame} className="stack tight">
      {(isLarge || search !== '') && (
        <div className="row wrap row-search">
          <input
            type="search"
            aria-label="Search the rows"
            placeholder="Search the rows"
            value={search}
            onChange={(event) => {
              setSearch(event.target.value)
              select([])
            }}
          />
          <span className="muted" role="status">
            {rows.length < all.length
              ? `${rows.length} of ${all.length} rows. Select them to answer only these.`
              : `${all.length} rows`}
          </span>
        </div>
      )}
      <Folded items={rows} limit={maxRows}>
        {(shown, more) => (
          <>
            <table className={`row-table ${isLarge ? 'large' : ''}`} aria-label="Rows">
              <thead>
                <tr>
                  <td className="select">
                    <input
                      type="checkbox"
                      aria-label="Select all rows"
                      checked={rows.length > 0 && selected.length === rows.length}
                      onChange={({ target }) => select(target.checked ? rows : [])}
                    />
                  </td>
                  {columns.map((column) => (
                    <SortHeader key={column} column={column} sorting={sorting} sort={setSorting} />
                  ))}
                  <th className="not-narrow">Answer for this row</th>
                </tr>
              </thead>
              <tbody>
                {shown.map((row) => (
                  <Fragment key={row.items.join()}>
                    {groupOf.get(row)?.[0] === row && (
                      <ClientHeading
                        rows={groupOf.get(row) ?? []}
                        columns={columns}
                        selected={selected}
                        select={select}
                      />
                    )}
                    <TableRow
                      isGrouped={groupOf.has(row)}
                      card={card}
                      row={row}
                      columns={columns}
                      form={formOf(row)}
                      selector={
                        <label className="check muted">
                          <input
                            type="checkbox"
                            aria-label={`Select ${row.title}`}
                            checked={selected.includes(row)}
                            onChange={({ nativeEvent: click }) =>
                              toggle(row, click instanceof MouseEvent && click.shiftKey)
                            }
                          />
                          {numbers.get(row)}
                        </label>
                      }
                      chosen={chosen}
                      choose={choose && ((answer) => choose(row, answer))}
                      open={() => open(row)}
                      split={() => {
                        setSplit([...split, row])
                        select([])
                      }}
                    />
                  </Fragment>
                ))}
              </tbody>
            </table>
            {more}
          </>
        )}
      </Folded>
    </div>
  )
}

type ClientHeadingProps = Pick<RowTableProps, 'selected' | 'select'> & {
  readonly rows: readonly InboxRow[]
  readonly columns: readonly Column[]
}

function ClientHeading({ rows, columns, selected, select }: ClientHeadingProps): ReactNode {
  const others = selected.filter((row) => !rows.includes(row))
  return (
    <tr className="client-heading">
      <td className="select">
        <input
          type="checkbox"
          aria-label={`Select the rows of ${rows[0]?.client}`}
          checked={rows.every((row) => selected.includes(row))}
          onChange={({ target }) => select(target.checked ? [...others, ...rows] : others)}
        />
      </td>
      <th colSpan={columns.length + 1} scope="rowgroup">
        <b>{rows[0]?.client}</b> ({pluralize(rows.length, 'row')})
      </th>
    </tr>
  )
}

/** True if each word of the search is in the row's names or its owners. */
export function matchesRow({ title, owners, parts }: InboxRow, search: string): boolean {
  const text = [title, ...owners, ...parts.map((part) => part.title)].join(' ').toLowerCase()
  const words = search.toLowerCase().split(/\s+/)
  return words.every((word) => text.includes(word))
}

type HeaderProps = {
  readonly column: Column
  readonly sorting: Sorting | undefined
  readonly sort: (sorting: Sorting) => void
}

function SortHeader({ column, sorting, sort }: HeaderProps): ReactNode {
  const sign = sorting?.column === column ? sorting.sign : undefined
  return (
    <th
      className={wideColumns.has(column) ? 'not-narrow' : undefined}
      aria-sort={sign === undefined ? undefined : sign > 0 ? 'ascending' : 'descending'}
    >
      <button type="button" className="check" onClick={() => sort({ column, sign: sign === 1 ? -1 : 1 })}>
        {column} {sign !== undefined && (sign > 0 ? <ArrowUp /> : <ArrowDown />)}
      </button>
    </th>
  )
}
