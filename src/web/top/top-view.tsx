/** What is failing, what changed and who sends the most: as a page, and as a strip above the map. */
import { type UseQueryResult, useQuery } from '@tanstack/react-query'
import type { ReactNode } from 'react'
import { Link } from 'wouter'
import { printAge, printBytes, printCause, printEnd, printRate } from '#query/map/traffic-text'
import type { TopConnection, TopRecord } from '#wire/top-record'
import { api, bodyOf } from '../api/client'
import { useServer } from '../api/use-server'
import { plural } from '../parts/format'
import { Loaded, NoFlows, Notice } from '../parts/states'
import { RangeSelect } from '../parts/time-range'
import { useUrl } from '../shell/use-url'

type Item = {
  readonly one: TopConnection
  readonly status: string
  readonly tone: string
  readonly text: string
  readonly time: string
}

const age = (time: string): string => printAge((Date.now() - Date.parse(time)) / 1000)
const ago = (time: string): string => `${age(time)} ago`
const volume = ({ connections, bytes }: TopConnection): string =>
  `${bytes === null ? '' : `${printBytes(bytes)}, `}${plural(connections, 'connection')}`
const keyOf = ({ one, status }: Item): string => `${status} ${one.from.id} ${one.to.id} ${one.port}`
const mapView = ({ from, to }: TopConnection) => ({ focus: to.id, select: `${from.id}>${to.id}` })

function useTop(): UseQueryResult<TopRecord> {
  const query = useUrl().range
  return useQuery({
    queryKey: ['top', query],
    queryFn: () => bodyOf(api.GET('/api/v1/top', { params: { query } })),
    refetchInterval: 15_000,
  })
}

function listsOf(top: TopRecord): Readonly<Record<'failing' | 'new' | 'gone' | 'largest', readonly Item[]>> {
  return {
    failing: top.failing.items.map((one) => ({
      one,
      status: one.isCurrent ? 'Failing now' : 'Failed earlier',
      tone: one.isCurrent ? 'bad' : 'plain',
      text: `${printCause(one.cause, one.policies)}, ${one.perHour === null ? plural(one.connections, 'time') : printRate(one.perHour)}`,
      time: one.isCurrent ? `for ${age(one.firstSeen)}` : ago(one.lastSeen),
    })),
    new: top.new.items.map((one) => ({
      one,
      status: 'New',
      tone: 'warn',
      text: volume(one),
      time: `first ${ago(one.firstSeen)}`,
    })),
    gone: top.gone.items.map((one) => ({
      one,
      status: 'Stopped',
      tone: 'warn',
      text: volume(one),
      time: `last ${ago(one.lastSeen)}`,
    })),
    largest: top.largest.items.map((one) => ({
      one,
      status: 'Largest',
      tone: 'plain',
      text: volume(one),
      time: `last ${ago(one.lastSeen)}`,
    })),
  }
}

export function IncidentStrip(): ReactNode {
  const { link } = useUrl()
  const { data, error } = useTop()
  const lists = data && listsOf(data)
  const items = lists
    ? [...lists.failing, ...lists.new.slice(0, 1), ...lists.gone.slice(0, 1)].sort(
        (a, b) => Number(a.tone === 'plain') - Number(b.tone === 'plain'),
      )
    : []
  return (
    <section className="incidents" aria-label="Incidents">
      {items.slice(0, 5).map((item) => (
        <Link
          key={keyOf(item)}
          className="box"
          href={link('/', mapView(item.one))}
          title={`${printEnd(item.one.from)} → ${printEnd(item.one.to)}: ${item.text}`}
        >
          <small className="clip">
            <span className={`badge ${item.tone}`}>{item.status}</span> {item.time}
          </small>
          <b className="clip">
            {item.one.from.name} → {item.one.to.name}
          </b>
          <small className="clip summary-line">{item.text}</small>
        </Link>
      ))}
      {items.length === 0 && (
        <p className="muted">{error?.message ?? (data && 'No failures or changes were recorded in this range.')}</p>
      )}
      <Link className="link" href={link('/top')}>
        All
      </Link>
    </section>
  )
}

const titles = [
  ['failing', 'Failing connections'],
  ['new', 'New connections'],
  ['gone', 'Stopped connections'],
  ['largest', 'Largest by bytes'],
] as const

export function TopView(): ReactNode {
  const { link } = useUrl()
  const top = useTop()
  if (useServer().data?.hasFlows !== true) return <NoFlows />
  return (
    <div className="page stack">
      <div className="row">
        <h2 className="spacer">Failures and changes</h2>
        <RangeSelect />
      </div>
      <Loaded query={top}>
        {(loaded) => (
          <>
            {titles.map(([name, title]) => (
              <section key={name} className="box section">
                <header>
                  <h2>
                    {title} ({loaded[name].items.length < loaded[name].total && `${loaded[name].items.length} of `}
                    {loaded[name].total})
                  </h2>
                </header>
                <table className="activity">
                  <tbody>
                    {listsOf(loaded)[name].map((item) => (
                      <tr key={keyOf(item)}>
                        <td>
                          <Link className="link" href={link('/', mapView(item.one))}>
                            {printEnd(item.one.from)} → {printEnd(item.one.to)}
                          </Link>{' '}
                          <span className="muted">{item.one.port}</span>
                        </td>
                        <td>{item.text}</td>
                        <td>
                          {name === 'failing' && <span className={`badge ${item.tone}`}>{item.status}</span>}{' '}
                          {item.time}
                        </td>
                      </tr>
                    ))}
                  </tbody>
                </table>
              </section>
            ))}
            {loaded.notes.map((note) => (
              <Notice key={note} tone="info">
                {note}
              </Notice>
            ))}
          </>
        )}
      </Loaded>
    </div>
  )
}
