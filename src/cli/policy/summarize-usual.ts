/** Summarizes a long list of usual items. A server outside the cluster is always named, because an intruder would call one. */

import { groupBy } from '#base/group-by'
import { joinWithLimit, pluralize } from '#base/text'
import type { ReviewItem } from '#policies/items/describe-item'

/** With more clients than this, the servers make the shorter list. */
const maxClients = 40

export function summarizeUsual(items: readonly ReviewItem[]): readonly string[] {
  const byClient = groupBy(items, ({ title }) => (/→ \S+\//.test(title) ? (title.split(' → ')[0] ?? '') : title))
  if (byClient.size > maxClients) return summarizeByServer(items)
  return [
    [...byClient]
      .map(([client, own]) => (own.length === 1 ? own[0].title : `${client} → ${own.length} servers`))
      .join(', '),
  ]
}

type Connection = ReviewItem['connections'][number]

function namespaceOf(end: string): string | undefined {
  return /^([a-z0-9-]+)\/[A-Za-z]/.exec(end)?.[1]
}

function summarizeByServer(items: readonly ReviewItem[]): readonly string[] {
  const connections = items.flatMap((item) => item.connections)
  const isLocal = ({ source, destination }: Connection): boolean =>
    namespaceOf(source) !== undefined && namespaceOf(source) === namespaceOf(destination)
  const crossing = connections.filter((connection) => !isLocal(connection))
  const fanOuts = [
    ...groupBy(
      crossing.filter(({ destination }) => namespaceOf(destination) !== undefined),
      ({ source, port }) => `${source} ${port}`,
    ).values(),
  ].filter((same) => same.length >= 10)
  const named = new Set(fanOuts.flat())
  const byServer = groupBy(
    crossing.filter((connection) => !named.has(connection)),
    ({ destination, port }) => `${destination}:${port}`,
  )
  const lacking = items.filter(({ kind }) => kind === 'open').length
  return [
    ...fanOuts.map((same) => `${same[0].source} → ${same.length} servers:${same[0].port}`),
    ...[...byServer].map(
      ([server, same]) =>
        `${joinWithLimit(
          same.map(({ source }) => source),
          3,
        )} → ${server}`,
    ),
    `${pluralize(connections.length - crossing.length, 'connection')} inside a namespace`,
    ...(lacking === 0 ? [] : [`the default deny of ${pluralize(lacking, 'namespace')}`]),
  ]
}
