/** What is failing, what changed and who sends the most: as a part of the Problems page, and as a strip above the map. */

import { type ReactNode, useState } from 'react'
import { Link } from 'wouter'
import { printRef } from '#base/finding'
import { printShare } from '#flows/health-text'
import type { MapEdge } from '#query/map/network-map'
import { hasKnownStart, printBytes, printCause, printMapNode, printRate } from '#query/map/traffic-text'
import type { ProblemRecord } from '#wire/dependency-record'
import type { TopConnection, TopRecord } from '#wire/top-record'
import { useProblems } from '../api/use-checks'
import { useTop } from '../api/use-top'
import { SegmentedControl } from '../parts/controls'
import { explainParams } from '../parts/explain-link'
import { printAgo as ago, plural, printTime, timeZone } from '../parts/format'
import { Notice, QueryResultView } from '../parts/states'
import { RangeSelect } from '../parts/time-range'
import { useUrl } from '../shell/use-url'
import { problemOf } from './problem-of'

type Item = {
  readonly one: TopConnection
  readonly status: string
  readonly tone: string
  readonly text: string
  readonly summary?: string
  readonly time: string
}

const volume = ({ connections, bytes }: TopConnection): string =>
  `${bytes === null ? '' : `${printBytes(bytes)}, `}${plural(connections, 'connection')}`
const periodOf = ({ firstSeen, lastSeen }: TopConnection): string =>
  [...new Set([firstSeen, lastSeen].map((time) => printTime(time, 'minute')))].join(' – ')
const keyOf = ({ one, status }: Item): string => `${status} ${one.from.id} ${one.to.id} ${one.port}`
const mapView = ({ from, to }: TopConnection) => ({ focus: to.id, select: `${from.id}>${to.id}` })

/** Many namespaces have a `postgres`, so the namespace is left out only if the name contains it. */
const shortName = (end: TopConnection['to']): string =>
  end.name.includes(end.namespace ?? '') ? end.name : printMapNode(end)

function statusOfFailure({ cause, policies, isCurrent }: TopRecord['failing']['items'][number]): string {
  if (cause === 'denied' || policies.length > 0) return isCurrent ? 'Blocked now' : 'Blocked earlier'
  return isCurrent ? 'Failing now' : 'Failed earlier'
}

function listsOf(top: TopRecord): Readonly<Record<'failing' | 'new' | 'gone' | 'largest', readonly Item[]>> {
  return {
    failing: top.failing.items.map((one) => ({
      one,
      status: one.state === 'intermittent' ? 'Intermittent' : statusOfFailure(one),
      tone: one.isCurrent ? 'bad' : 'plain',
      text:
        one.health && one.policies.length === 0
          ? printShare(one.health)
          : `${printCause(one.failure ?? one.cause, one.policies)}, ${one.perHour === null ? plural(one.connections, 'time') : printRate(one.perHour)}`,
      ...(one.policies.length > 0 && {
        summary: `${printCause(one.failure ?? one.cause)} ${one.policies.map((name) => name.split(' ').at(-1)).join(', ')}`,
      }),
      time: !one.isCurrent ? ago(one.lastSeen) : hasKnownStart(one) ? `began ${ago(one.firstSeen)}` : '',
    })),
    new: top.new.items.map((one) => ({
      one,
      status: 'New',
      tone: 'warn',
      text: volume(one),
      time: `first seen ${ago(one.firstSeen)}`,
    })),
    gone: top.gone.items.map((one) => ({
      one,
      status: 'Stopped',
      tone: 'warn',
      text: volume(one),
      time: ago(one.lastSeen),
    })),
    largest: top.largest.items.map((one) => ({
      one,
      status: 'Largest',
      tone: 'plain',
      text: volume(one),
      time: `last seen ${ago(one.lastSeen)}`,
    })),
  }
}

/** The problems that break traffic. They describe the present, so a time range in the past has none. */
function useIncidentProblems(): readonly ProblemRecord[] {
  const [problems, { range }] = [useProblems(), useUrl()]
  return problems.filter(
    ({ severity, dependencies }) =>
      range.until === undefined && (severity === 'error' || dependencies.some(({ observed }) => observed)),
  )
}

type Card = Pick<Item, 'status' | 'tone' | 'text' | 'time'> & { readonly title: string; readonly href: string }

/**
 * One line with each cause: the problems that `check` finds, then the failures that none of them explains, then changes.
 * It unfolds into a card for each.
 */
export function IncidentStrip(): ReactNode {
  const { link } = useUrl()
  const { data, error } = useTop()
  const [isUnfolded, setUnfolded] = useState(false)
  const problems = useIncidentProblems()
  const lists = data && listsOf(data)
  const failing = lists?.failing ?? []
  const ofProblem = (problem: ProblemRecord): Card => {
    const { severity, object, summary, dependencies } = problem
    const [first] = dependencies
    const item = failing.find(({ one, tone }) => tone !== 'plain' && problemOf(problems, one) === problem)
    const more = dependencies.length > 1 ? ` and ${dependencies.length - 1} more` : ''
    return {
      status: item?.status ?? (severity === 'error' ? 'Error' : 'Warning'),
      tone: severity === 'error' ? 'bad' : 'warn',
      time: item?.time ?? '',
      title: first ? `${first.title.replace(/^https?:\/\//, '')}${more}` : object ? printRef(object) : problem.code,
      text: item?.summary ?? summary,
      href: first ? link('/path', explainParams(first.question)) : link('/checks'),
    }
  }
  const ofItem = ({ one, summary, ...item }: Item): Card => ({
    ...item,
    title: `${shortName(one.from)} → ${shortName(one.to)}`,
    text: summary ?? item.text,
    href: link('/map', mapView(one)),
  })
  const others = [
    ...failing.filter(({ one }) => !problemOf(problems, one)),
    ...(lists?.new.slice(0, 1) ?? []),
    ...(lists?.gone.slice(0, 1) ?? []),
  ]
  const cards = [...problems.map(ofProblem), ...others.map(ofItem)].sort(
    (a, b) => Number(a.tone === 'plain') - Number(b.tone === 'plain'),
  )
  return (
    <section className={`incidents ${isUnfolded ? '' : 'folded'}`} aria-label="Incidents">
      {cards.slice(0, isUnfolded ? 5 : 3).map(({ href, title, text, tone, status, time }) => (
        <Link
          key={`${title} ${status} ${href} ${text.slice(0, 20)}`}
          className="box"
          href={href}
          title={`${title}: ${text}`}
        >
          <small className="clip status">
            <span className={`badge ${tone}`}>{status}</span> {isUnfolded && time}
          </small>
          <b className="clip">{title}</b>
          {isUnfolded && <small className="summary-line">{text}</small>}
        </Link>
      ))}
      {cards.length === 0 && (
        <p className="muted">{error?.message ?? (data && 'No failures or changes were recorded in this range.')}</p>
      )}
      {cards.length > 0 && (
        <button type="button" className="link" aria-expanded={isUnfolded} onClick={() => setUnfolded(!isUnfolded)}>
          {isUnfolded ? 'Less' : cards.length > 3 ? `${Math.min(cards.length, 5) - 3} more` : 'Details'}
        </button>
      )}
      <Link className="link" href={link('/checks')}>
        All
      </Link>
    </section>
  )
}

/** Shows the entries of the Problems page that concern these edges. */
export function LinkIncidents({ edges }: { readonly edges: readonly MapEdge[] }): ReactNode {
  const { data } = useTop()
  if (data === undefined) return null
  const lists = listsOf(data)
  return [...lists.failing, ...lists.new, ...lists.gone]
    .filter(({ one }) =>
      edges.some(({ from, to, port }) => from === one.from.id && to === one.to.id && port === one.port),
    )
    .slice(0, 3)
    .map((item) => (
      <p key={keyOf(item)} className={`summary ${item.tone}`}>
        <b>{item.status}</b>
        {item.time && `, ${item.time}`}
        <br />
        {item.text}
      </p>
    ))
}

const titles = [
  ['failing', 'Failed connections'],
  ['new', 'New connections'],
  ['gone', 'Stopped connections'],
  ['largest', 'Largest connections'],
] as const

/** The failures that no problem explains, and the changes. */
export function RecordedConnections(): ReactNode {
  const { link, params, update } = useUrl()
  const problems = useIncidentProblems()
  const by = params.get('by') === 'connections' ? 'connections' : 'bytes'
  const top = useTop(by)
  return (
    <>
      <div className="row">
        <h2 className="spacer">Failures and changes</h2>
        <span className="muted">Times in {timeZone}</span>
        <RangeSelect />
      </div>
      <QueryResultView query={top}>
        {(all) => {
          const items = all.failing.items.filter((one) => !problemOf(problems, one))
          const total = all.failing.total - (all.failing.items.length - items.length)
          const loaded = { ...all, failing: { ...all.failing, items, total } }
          return (
            <>
              {titles.map(([name, title]) => (
                <section key={name} className="box section">
                  <header>
                    <h2>
                      {name === 'failing' && problems.length > 0 ? 'Other failed connections' : title} (
                      {loaded[name].items.length < loaded[name].total && `${loaded[name].items.length} of `}
                      {loaded[name].total})
                    </h2>
                    {name === 'largest' && (
                      <SegmentedControl
                        label="Order"
                        value={by}
                        onChange={(value) => update({ by: value })}
                        options={[
                          { value: 'bytes', label: 'By bytes' },
                          { value: 'connections', label: 'By connections' },
                        ]}
                      />
                    )}
                  </header>
                  <table className="activity">
                    {loaded[name].items.length > 0 && (
                      <thead>
                        <tr>
                          <th>Connection</th>
                          <th>{name === 'failing' ? 'Cause' : 'Traffic in both directions'}</th>
                          <th>{name === 'gone' ? 'Stopped' : 'When'}</th>
                          <th>Recorded</th>
                        </tr>
                      </thead>
                    )}
                    <tbody>
                      {listsOf(loaded)[name].map((item) => (
                        <tr key={keyOf(item)}>
                          <td>
                            <Link className="link" href={link('/map', mapView(item.one))}>
                              {printMapNode(item.one.from)} → {printMapNode(item.one.to)}
                            </Link>{' '}
                            <span className="muted">{item.one.port}</span>
                          </td>
                          <td>{item.text}</td>
                          <td>
                            {name === 'failing' && <span className={`badge ${item.tone}`}>{item.status}</span>}{' '}
                            {item.time}
                          </td>
                          <td className="muted">{periodOf(item.one)}</td>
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
          )
        }}
      </QueryResultView>
    </>
  )
}
