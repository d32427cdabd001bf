/** The recorded traffic of one dependency: failure share and latency over time, and for each backend. */
import type { ReactNode } from 'react'
import { printMicros } from '#flows/health-text'
import type { DependencyRecord } from '#wire/dependency-record'
import { printTime } from '../parts/format'
import { RangeSelect } from '../parts/time-range'

type Traffic = NonNullable<DependencyRecord['traffic']>
type Bucket = Traffic['buckets'][number]

const percent = (share: number): string => `${Number((share * 100).toPrecision(2))}%`
const millis = (value: number): string => printMicros(value * 1000)

export function DependencyTraffic({ traffic }: { readonly traffic: Traffic }): ReactNode {
  const { state, summary, counted, buckets, backends } = traffic
  return (
    <section className="box section" aria-label="Recorded traffic">
      <header>
        <h2>Recorded traffic</h2>
        <RangeSelect />
      </header>
      <p>
        {state === 'recovered' ? `The failures have ended: ${summary}.` : `${summary}.`}
        {buckets.length === 0 &&
          ' Failure share and latency are charted from the first sign of trouble, for three hours.'}
      </p>
      {(state === 'failing' || state === 'intermittent') && (
        <p className="muted">
          These counts cover the latest run of failures, at most 15 minutes. Flows has the totals of the time range.
        </p>
      )}
      {buckets.length > 0 && (
        <div className="dependency-columns charts">
          <Chart
            title="Share of failed connections"
            tone="bad"
            buckets={buckets}
            valueOf={({ attempts, failed }) => (attempts === 0 ? undefined : failed / attempts)}
            print={percent}
          />
          <Chart
            title="Mean time to the first response"
            tone="accent"
            buckets={buckets}
            valueOf={(one) => one.responseMillis}
            print={millis}
          />
        </div>
      )}
      {backends.length > 0 && (
        <table>
          <thead>
            <tr>
              <th>Backend</th>
              <th>Address</th>
              <th>{counted === 'retransmitted' ? 'Segments' : 'Connections'}</th>
              <th className="capitalized">{counted}</th>
              <th>First response</th>
            </tr>
          </thead>
          <tbody>
            {backends.map(({ address, port, pod, node, phase, attempts, failed, responseMillis }) => (
              <tr key={address}>
                <td>
                  <b>{pod ?? 'Not a known pod'}</b>{' '}
                  <span className="muted">{[node, phase].filter(Boolean).join(', ')}</span>
                </td>
                <td className="mono">{address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`}</td>
                <td>{attempts.toLocaleString('en-US')}</td>
                <td>
                  {failed === 0 ? (
                    0
                  ) : (
                    <span
                      className={`badge ${state === 'recovered' ? 'plain' : 'bad'}`}
                    >{`${failed} (${percent(failed / Math.max(failed, attempts))})`}</span>
                  )}
                </td>
                <td>{responseMillis === undefined ? '–' : millis(responseMillis)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  )
}

type ChartProps = {
  readonly title: string
  readonly tone: string
  readonly buckets: readonly Bucket[]
  /** Undefined if the bucket has no measurement. */
  readonly valueOf: (bucket: Bucket) => number | undefined
  readonly print: (value: number) => string
}

function Chart({ title, tone, buckets, valueOf: read, print }: ChartProps): ReactNode {
  const values = buckets.flatMap((one) => read(one) ?? [])
  const highest = Math.max(0, ...values)
  // A share of a few percent must not look like a total failure.
  const top = tone === 'bad' ? Math.min(1, 3 * highest) : highest
  const peak = values.length === 0 ? 'not measured' : `up to ${print(highest)}`
  return (
    <figure className="chart" data-tone={tone}>
      <figcaption>
        <b>{title}</b> <span className="muted">{peak}</span>
      </figcaption>
      <div role="img" aria-label={`${title} over time: ${peak}`}>
        {buckets.map((bucket) => {
          const value = read(bucket)
          return (
            <span
              key={bucket.since}
              title={`${printTime(bucket.since)}: ${value === undefined ? 'not measured' : print(value)}`}
            >
              {value !== undefined && <i style={{ height: `${top === 0 ? 0 : (100 * value) / top}%` }} />}
            </span>
          )
        })}
      </div>
      <small className="row">
        <span className="spacer">{printTime(buckets[0]?.since ?? '', 'minute')}</span>
        {printTime(buckets.at(-1)?.since ?? '', 'minute')}
      </small>
    </figure>
  )
}
