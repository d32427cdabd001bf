/** The time range: presets, and a histogram of connections whose bars select a range. */
import { keepPreviousData, useQuery } from '@tanstack/react-query'
import { type ReactNode, useRef, useState } from 'react'
import { api, bodyOf } from '../api/client'
import { type TimeRange, useUrl } from '../shell/use-url'
import { plural, printTime, timeZone } from './format'

const presets = new Map([
  ['-15m', 'Last 15 minutes'],
  ['-1h', 'Last hour'],
  ['-6h', 'Last 6 hours'],
  ['-24h', 'Last 24 hours'],
  ['-7d', 'Last 7 days'],
  ['-14d', 'Last 14 days'],
])
const dayMs = 86_400_000

export function RangeSelect(): ReactNode {
  const { range, update } = useUrl()
  const isPreset = range.until === undefined && presets.has(range.since)
  const [isTyping, setTyping] = useState(false)
  if (isTyping) return <RangeForm onClose={() => setTyping(false)} />
  return (
    <select
      aria-label="Time range"
      value={isPreset ? range.since : ''}
      onChange={({ target: { value } }) =>
        value === 'custom' ? setTyping(true) : update({ since: value, until: null })
      }
    >
      {!isPreset && (
        <option value="">
          {printTime(range.since, 'minute')} – {printTime(range.until ?? 'now', 'minute')}
        </option>
      )}
      {[...presets].map(([value, label]) => (
        <option key={value} value={value}>
          {label}
        </option>
      ))}
      <option value="custom">Custom range…</option>
    </select>
  )
}

/** The value of a `datetime-local` input. */
const localTime = (time: number): string =>
  Number.isNaN(time) ? '' : new Date(time - new Date(time).getTimezoneOffset() * 60_000).toISOString().slice(0, 16)

function RangeForm({ onClose }: { readonly onClose: () => void }): ReactNode {
  const { range, update } = useUrl()
  const [since, setSince] = useState(localTime(timeOf(range.since)))
  const [until, setUntil] = useState(localTime(range.until === undefined ? Date.now() : timeOf(range.until)))
  return (
    <form
      className="row"
      aria-label="Custom range"
      onSubmit={(event) => {
        event.preventDefault()
        update({ since: new Date(since).toISOString(), until: new Date(until).toISOString() })
        onClose()
      }}
    >
      <input
        type="datetime-local"
        aria-label="From"
        required
        value={since}
        onChange={(event) => setSince(event.target.value)}
      />
      <input
        type="datetime-local"
        aria-label="To"
        required
        value={until}
        onChange={(event) => setUntil(event.target.value)}
      />
      <small>{Intl.DateTimeFormat().resolvedOptions().timeZone}</small>
      <button type="submit" className="button primary" disabled={since >= until}>
        Apply
      </button>
      <button type="button" className="button" onClick={onClose}>
        Cancel
      </button>
    </form>
  )
}

export function Histogram({ isLive }: { readonly isLive: boolean }): ReactNode {
  const { range, filters, update } = useUrl()
  const query = { ...filters, since: windowOf(range.since) }
  const timeline = useQuery({
    queryKey: ['timeline', query],
    queryFn: ({ signal }) => bodyOf(api.GET('/api/v1/timeline', { params: { query }, signal })),
    placeholderData: keepPreviousData,
    refetchInterval: isLive && 30_000,
  })
  const anchor = useRef<number>(undefined)
  const buckets = timeline.data?.buckets ?? []
  const peak = Math.max(1, ...buckets.map((bucket) => bucket.connections))
  const [start, end] = [timeOf(range.since), range.until === undefined ? Number.POSITIVE_INFINITY : timeOf(range.until)]
  const select = (a: number, b: number): void =>
    update({ since: buckets[Math.min(a, b)]?.since, until: buckets[Math.max(a, b)]?.until })
  return (
    <section className="histogram" aria-label="Connections over time">
      <div>
        <b>Connections</b> <span className="muted">({timeZone})</span>
        <p className="muted">{timeline.error ? 'History is unavailable' : 'Drag to select a range'}</p>
      </div>
      <div className="bars">
        {buckets.map(({ since, until, connections, dropped }, index) => {
          const label = `${printTime(since, 'minute')}: ${plural(connections, 'connection')}, ${dropped} failed`
          return (
            <button
              key={since}
              type="button"
              title={label}
              aria-label={label}
              className={Date.parse(until) > start && Date.parse(since) < end ? '' : 'outside'}
              onClick={() => select(index, index)}
              onPointerDown={() => {
                anchor.current = index
              }}
              onPointerUp={() => {
                if (anchor.current !== undefined && anchor.current !== index) select(anchor.current, index)
                anchor.current = undefined
              }}
            >
              {dropped > 0 && <i className="drops" style={{ height: `${(100 * dropped) / peak}%` }} />}
              <i style={{ height: `${(100 * (connections - dropped)) / peak}%` }} />
              {index % 4 === 0 && index < buckets.length - 2 && <span>{printTime(since, 'minute')}</span>}
            </button>
          )
        })}
      </div>
    </section>
  )
}

/** Draws the number of connections that match a filter, over the histogram's time window. */
export function TrafficSparkline({
  filter,
}: {
  readonly filter: Readonly<Record<string, string | string[]>>
}): ReactNode {
  const query = { ...filter, since: windowOf(useUrl().range.since) }
  const buckets =
    useQuery({
      queryKey: ['timeline', query],
      queryFn: ({ signal }) => bodyOf(api.GET('/api/v1/timeline', { params: { query }, signal })),
    }).data?.buckets ?? []
  const peak = Math.max(1, ...buckets.map((bucket) => bucket.connections))
  return (
    <section>
      <h3>Connections over time</h3>
      <div className="bars small" role="img" aria-label="Connections of this link over time">
        {buckets.map(({ since, connections, dropped }, index) => (
          <div
            key={since}
            title={`${printTime(since, 'minute')}: ${plural(connections, 'connection')}, ${dropped} failed`}
          >
            {dropped > 0 && <i className="drops" style={{ height: `${(100 * dropped) / peak}%` }} />}
            <i style={{ height: `${(100 * (connections - dropped)) / peak}%` }} />
            {(index === 0 || index === buckets.length - 1) && <span>{printTime(since, 'minute')}</span>}
          </div>
        ))}
      </div>
    </section>
  )
}

/** The range with absolute times. */
export function fixedRange({ since, until }: TimeRange): Required<TimeRange> {
  const fix = (text: string): string => {
    const time = text === 'now' ? Date.now() : timeOf(text)
    return Number.isNaN(time) ? text : new Date(time).toISOString()
  }
  return { since: fix(since), until: fix(until ?? 'now') }
}

function timeOf(text: string): number {
  const [, count, unit] = /^-?(\d+)([mhd])$/.exec(text) ?? []
  if (count === undefined) return Date.parse(text)
  return Date.now() - Number(count) * (unit === 'd' ? dayMs : unit === 'h' ? 3_600_000 : 60_000)
}

/** Returns the histogram's time window, which is wider than the selected range so that the user can move the selection. */
function windowOf(since: string): string {
  const days = (Date.now() - timeOf(since)) / dayMs
  if (days < 0.25) return days < 0.05 ? '-2h' : '-6h'
  return days > 7.5 ? '-14d' : days > 1.1 ? '-7d' : '-24h'
}
