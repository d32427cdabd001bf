/** Limits the comparison of a URL that moves to the fields that both routes show. */
import { printRef } from '#base/finding'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import { type Taken, type UrlRecord, unreadAnnotations } from '#network/routes/url-record'
import type { Cluster } from '#objects/model/cluster'
import { keyOf, refOf } from '#objects/model/meta'
import { platformObjectsOf } from '#objects/model/platform-object'
import { isMove } from './changed-way'

const fields = [
  ['protocol', 'protocol'],
  ['unmodeled', 'other settings'],
  ['restrictions', 'access restrictions'],
  ['admitted', 'access restrictions'],
  ['path', 'rewritten path'],
] as const

/** How many of `fields` a policy can set. One for a Service admits no clients, and one for a Gateway rewrites no single path. */
const reach = { service: 2, gateway: 4, route: 5 }

/** `known` is the old record, with the new value in each field that cannot be compared. `unknown` describes those fields. */
export function comparableRecord(
  after: Cluster,
  old: UrlRecord,
  next: UrlRecord | undefined,
  isConverted: boolean,
): { readonly known: UrlRecord; readonly unknown: readonly string[] } {
  const move = `the move of ${printRef(refOf(old.match.winner.route.meta))}`
  const because = (names: readonly string[]): string => `because Portolan does not model ${joinWithLimit(names, 3)}`
  const unread = isConverted ? unreadAnnotations(old.match) : []
  if (unread.length > 0) {
    const known = { ...(next ?? old), match: old.match, backends: old.backends, restrictions: old.restrictions }
    return { known, unknown: [`${move} apart from its backends, ${because(unread)}`] }
  }
  if (next === undefined || !isMove(old.match, next.match)) return { known: old, unknown: [] }
  const extensions = isConverted ? extensionsOf(after, next.match) : []
  const hidden = fields
    .slice(0, Math.max(0, ...extensions.map(({ place }) => reach[place])))
    .filter(([field]) => String(old[field]) !== String(next[field]))
  const titles = joinWithLimit([...new Set(hidden.map(([, title]) => title))])
  const doubt = old.match.doubt !== next.match.doubt && (next.match.doubt ?? old.match.doubt)
  return {
    known: { ...old, ...Object.fromEntries(hidden.map(([field]) => [field, next[field]])) },
    unknown: [
      ...(hidden.length > 0 ? [`the ${titles} in ${move}, ${because(extensions.map(({ name }) => name))}`] : []),
      ...(doubt ? [`the backend in ${move}, because ${doubt}`] : []),
    ],
  }
}

const attachmentsOf = memoize((cluster: Cluster) => platformObjectsOf(cluster, 'attachment'))

/** The filters and attached policies of an implementation that act on a request. */
function extensionsOf(cluster: Cluster, { entry, winner: { route, rule }, backends }: Taken) {
  const attached = (place: keyof typeof reach, ...keys: readonly string[]) =>
    attachmentsOf(cluster)
      .filter(({ targets }) => targets.some((target) => keys.includes(target)))
      .map(({ meta }) => ({ place, name: printRef(refOf(meta)) }))
  return [
    ...(rule.filters ?? []).map((filter) => ({ place: 'route' as const, name: `the filter ${filter}` })),
    ...attached('route', printRef(refOf(route.meta))),
    ...attached('gateway', entry.name),
    ...attached('service', ...backends.map((backend) => `Service ${keyOf(backend)}`)),
  ]
}
