/** The URLs that get another backend, or none, after a change. The two sides can use different kinds of routes. */
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import type { Cluster } from '#model/cluster'
import type { Meta } from '#model/meta'
import { entryPointsOf } from '#routes/entry-points'
import { printRequest } from '#routes/http-request'
import { matchRequest, printBackends } from '#routes/match-request'
import { sampleRequest } from '#routes/sample-request'
import { type Fault, placeOf } from '../fault'

/** `after` is null if no route takes the request any more, and `unknown` if the input does not decide that. */
export type UrlChange = { readonly url: string; readonly before: string; readonly after: string | null }

/** The path itself, a path below it, and a longer word, which only some controllers treat as below it. */
const suffixes = ['', '/x', 'x']

export function changedUrls(
  before: Cluster,
  after: Cluster,
): { readonly urls: readonly UrlChange[]; readonly faults: readonly Fault[] } {
  const found = new Map<string, UrlChange & { readonly route: Meta; readonly isMain: boolean }>()
  const candidates = [before, after].flatMap((side) =>
    entryPointsOf(side).flatMap(({ candidates }) => [...candidates.values()].flat()),
  )
  for (const candidate of candidates) {
    const seen = new Set<string>()
    for (const suffix of suffixes) {
      const request = sampleRequest(candidate, suffix)
      const old = request && matchRequest(before, request)
      if (request === undefined || old?.winner === undefined || old.doubt !== undefined) continue
      // An Ingress serves both schemes, so one that a Gateway keeps is enough.
      const flipped = { ...request, isTls: !request.isTls, port: request.isTls ? 80 : 443 }
      const own = matchRequest(after, request)
      const next =
        own.backends.length === 0 && old.winner.route.ingress && !request.isTls ? matchRequest(after, flipped) : own
      const [was, is] = [
        printBackends(old.backends),
        next.doubt === undefined ? printBackends(next.backends) : 'unknown',
      ]
      if (was === '' || was === is || seen.has(`${was} ${is}`)) continue
      seen.add(`${was} ${is}`)
      const conditions = [
        ...(request.method === 'GET' ? [] : [request.method]),
        ...request.headers.keys(),
        ...request.query.keys(),
      ]
      const url = `${printRequest(request)}${conditions.length === 0 ? '' : ` (${conditions.join(', ')})`}`
      const outcome = is || (next.redirect === undefined ? null : `redirect ${next.redirect}`)
      if (!found.has(url))
        found.set(url, { url, before: was, after: outcome, route: old.winner.route.meta, isMain: suffix !== 'x' })
    }
  }
  const lost = [...found.values()].filter(({ after, isMain }) => after === null && isMain)
  return {
    urls: [...found.values()].map(({ route, isMain, ...change }) => change),
    faults: [...groupBy(lost, ({ route }) => route)].map(([route, own]) => ({
      code: 'change.url-lost',
      ...placeOf(route),
      message: `no route would take ${joinWithLimit(
        own.map(({ url }) => url),
        3,
      )}`,
      proof: 'likely',
    })),
  }
}
