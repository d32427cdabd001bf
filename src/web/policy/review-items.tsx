/** The items of a review, the unusual first, each with its evidence and its decisions. */
import { type ReactNode, useState } from 'react'
import { Link } from 'wouter'
import { parseIp } from '#base/ip'
import type { NamespaceReview } from '#wire/review-record'
import { reviewSections, sectionOf } from '#wire/review-sections'
import { CommandLine } from '../parts/command-line'
import { type UrlChanges, useUrl } from '../shell/use-url'
import type { Choices } from './use-review'

type Item = NamespaceReview['items'][number]
type Props = Pick<NamespaceReview, 'items' | 'period'> & { readonly decide: (choices: Choices) => void }

const verbs = { allow: 'Allow', deny: 'Deny', remove: 'Remove' } as const
/** More usual items than this start folded. */
const maxUsual = 8

export function ReviewItems({ items, period, decide }: Props): ReactNode {
  const [search, setSearch] = useState('')
  const isFound = ({ id, title, evidence, connections }: Item): boolean =>
    [id, title, ...evidence, ...connections.flatMap(({ source, destination }) => [source, destination])].some((text) =>
      text.toLowerCase().includes(search.trim().toLowerCase()),
    )
  const found = items.filter(isFound)
  return (
    <>
      {(items.length > maxUsual || search !== '') && (
        <input
          type="search"
          aria-label="Search items"
          placeholder="Search: workload, name, port or id"
          value={search}
          onChange={({ target }) => setSearch(target.value)}
        />
      )}
      {found.length === 0 && search !== '' && <small>No item matches.</small>}
      {reviewSections.map(({ name, heading, help }) => {
        const own = found.filter((item) => sectionOf(item) === name)
        return (
          own.length > 0 && (
            <section key={name} className="box review-items" aria-label={heading}>
              <details open={name !== 'usual' || own.length <= maxUsual || search !== ''}>
                <summary>
                  <h2>
                    {heading} ({own.length})
                  </h2>
                  <small>{help.replaceAll(/--(\w)/g, (_, letter: string) => letter.toUpperCase())}.</small>
                </summary>
                <ul className="lines">
                  {own.map((item) => (
                    <ItemRow key={item.id} item={item} period={period} decide={decide} />
                  ))}
                </ul>
              </details>
            </section>
          )
        )
      })}
    </>
  )
}

function ItemRow({ item, period, decide }: Omit<Props, 'items'> & { readonly item: Item }): ReactNode {
  const { link } = useUrl()
  const { id, title, connections, recorded, internetId } = item
  const buttons = (own: string, name: string, choices: Item['decisions']): ReactNode =>
    choices.map((verb) => (
      <button
        key={verb}
        type="button"
        className="button"
        aria-label={`${verbs[verb]} ${name}`}
        onClick={() => decide({ [verb]: [own] })}
      >
        {verbs[verb]}
      </button>
    ))
  return (
    <li className="row wrap">
      <div>
        <b>{title}</b>
        {recorded && <DayStrip days={recorded.days} period={period} />}
        <small>{[...item.rules.map(placeOf), ...evidenceOf(item)].join('; ')}</small>
        {item.command !== undefined && <CommandLine command={item.command} />}
        {item.kind === 'denied' && connections.length > 1 && (
          <details>
            <summary>Decide its {connections.length} connections one by one</summary>
            {connections.map(({ id: own, source, destination, port, protocol }) => (
              <div key={own} className="row">
                <small className="spacer">{`${source} → ${destination}:${port}/${protocol}`}</small>
                {buttons(own, `${source} → ${destination}:${port}/${protocol}`, ['allow', 'deny'])}
              </div>
            ))}
          </details>
        )}
      </div>
      {recorded && (
        <Link className="link" aria-label={`Flows of ${title}`} href={link('/flows', flowFilterOf(item))}>
          Flows
        </Link>
      )}
      <span className="row">
        {internetId !== undefined && (
          <button
            type="button"
            className="button"
            aria-label={`Allow the internet for ${title}`}
            onClick={() => decide({ allow: [internetId] })}
          >
            Allow the internet
          </button>
        )}
        {buttons(id, title, item.decisions)}
      </span>
    </li>
  )
}

const [dayMillis, maxDays] = [86_400_000, 31]

/** One cell for each of the last days of the period, filled if the connection was seen. */
function DayStrip({ days, period }: { readonly days: readonly string[]; readonly period: Props['period'] }): ReactNode {
  const [first = 0, last = 0] = [period.from, period.until].map((time) =>
    Math.floor(Date.parse(time ?? '') / dayMillis),
  )
  const length = Math.min(maxDays, last - first + 1) || 0
  const all = Array.from({ length }, (_, at) =>
    new Date((last - length + 1 + at) * dayMillis).toISOString().slice(0, 10),
  )
  return (
    <span
      className="day-strip"
      role="img"
      aria-label={`Seen on ${all.filter((day) => days.includes(day)).length} of the last ${length} days`}
    >
      {all.map((day) => (
        <i key={day} title={day} className={days.includes(day) ? 'seen' : undefined} />
      ))}
    </span>
  )
}

/** The page has buttons where the CLI has ids. */
function evidenceOf({ id, internetId, evidence }: Item): readonly string[] {
  if (internetId === undefined) return evidence
  return evidence.map((text) =>
    text.replace(`--allow ${internetId}`, '"Allow the internet"').replace(`--allow ${id}`, '"Allow"'),
  )
}

function placeOf({ policy, path, file, line }: Item['rules'][number]): string {
  return file === undefined ? `${path} of the applied ${policy}` : `${file}:${line}`
}

/** An end that no single filter describes, such as "the nodes", stays open. */
function flowFilterOf({ connections, recorded }: Item): UrlChanges {
  const endFilter = (side: string, ends: readonly string[]): UrlChanges => {
    if (ends.every((end) => parseIp(end) !== undefined)) return { [`${side}.ip`]: ends }
    if (ends.every((end) => end.includes('/Pod/')))
      return { [`${side}.pod`]: ends.map((end) => end.replace('/Pod/', '/')) }
    if (ends.every((end) => end.split('/').length === 3)) return { [`${side}.workload`]: ends }
    return side === 'to' && ends.every((end) => /^[\w-]+(?:\.[\w-]+)+$/.test(end)) ? { name: ends } : {}
  }
  return {
    ...endFilter(
      'from',
      connections.map(({ source }) => source),
    ),
    ...endFilter(
      'to',
      connections.map(({ destination }) => destination),
    ),
    port: connections.map(({ port }) => String(port)),
    view: 'records',
    since: recorded?.firstSeen,
    until: null,
  }
}
