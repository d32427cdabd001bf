/** The URLs that get another backend, another way to it, or none, after a change. The two sides can use different kinds of routes. */
import { coversHost } from '#base/covers-host'
import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { isOneEditApart } from '#base/one-edit-apart'
import { joinWithLimit, pluralize } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import type { Candidate, EntryPoint } from '#network/routes/entry-point'
import { entryPointsOf } from '#network/routes/entry-points'
import { type HttpRequest, printRequest } from '#network/routes/http-request'
import { matchAtEntry, printBackends, type RequestMatch } from '#network/routes/match-entry'
import { matchRequest } from '#network/routes/match-request'
import { sampleRequest } from '#network/routes/sample-request'
import { type Taken, type UrlRecord, unreadAnnotations, urlRecordOf } from '#network/routes/url-record'
import type { Cluster } from '#objects/model/cluster'
import { allRoutes } from '#objects/model/cluster-index'
import { keyOf, type Meta, refOf } from '#objects/model/meta'
import { type Fault, placeOf } from '../fault'
import { type Clusters, changedAnnotations, changedWay, isMove, isOtherKind, refusalOf } from './changed-way'
import { comparableRecord } from './comparable-record'

/**
 * `after` is null if no route takes the request any more, and `unknown` if the input does not decide that. `unverified` says
 * what else changes on the way to the backend.
 */
export type UrlChange = {
  readonly url: string
  readonly before: string
  readonly after: string | null
  readonly unverified?: string
}

/** The path itself, a path below it, and a longer word, which only some controllers treat as below it. */
const suffixes = ['', '/x', 'x']

/** `move` is set if another entry point or kind of route takes the URL, and `former` is then the old route. */
type Found = UrlChange & {
  readonly route: Meta
  readonly isMain: boolean
  readonly move?: { readonly former: Meta; readonly entry: string }
}

/** The path of a rule without the pattern syntax, which differs between controllers. */
const wordsOf = ({ rule }: Candidate): string => rule.value.replaceAll(/\W/g, '')

const isEqual = (one: Found): boolean => one.before === one.after && one.unverified === undefined

/** `units` are those of both trees. A URL that one of them takes over is not lost. */
export function changedUrls(
  { cluster: before }: Context,
  { cluster: after }: Context,
  units?: Readonly<Record<'before' | 'after', readonly Context[]>>,
): { readonly urls: readonly UrlChange[]; readonly faults: readonly Fault[]; readonly notChecked: readonly string[] } {
  const notChecked = new Set<string>()
  const found = new Map<string, Found>()
  const [formerRules, rules] = [candidatesOf(before), candidatesOf(after)]
  const isOld = new Set(formerRules)
  const trees = { before, after, gains: gainedHosts({ before, after }) }
  const servers = (some: readonly Context[] = [], request: HttpRequest): number =>
    some.filter(({ cluster }) => matchRequest(cluster, request).winner !== undefined).length
  for (const candidate of [...formerRules, ...rules]) {
    const seen = new Map<string, Found>()
    for (const suffix of suffixes) {
      const request = sampleRequest(candidate, suffix)
      if (request === undefined) continue
      for (const [old, next] of pairRecords({ before, after }, request)) {
        const { winner } = old.match
        const heirs = next ? [next.match.winner] : rules.filter(({ host }) => host === winner.host)
        const isConverted = heirs.some((heir) => isOtherKind(winner, heir))
        const isMain = suffix !== 'x' && (isOld.has(candidate) || isConverted)
        const unread = isConverted && unreadAnnotations(old.match).length > 0
        const { known, unknown } = comparableRecord(after, old, next, isConverted)
        for (const text of unknown) notChecked.add(text)
        // An unread annotation can explain a redirect or a narrower match, but not a path without any backend.
        const isExplained = next
          ? !next.backends && (unread || (isConverted && next.match.winner.rule.extension))
          : unread && heirs.some((heir) => heir.rule.backends.length > 0 && wordsOf(heir) === wordsOf(winner))
        const change = compareUrl(trees, known, next, request, isMain && !isExplained)
        if (change === undefined || (unknown.length > 0 && isEqual(change))) continue
        if (
          change.after === null &&
          !change.unverified &&
          units &&
          servers(units.after, request) >= servers(units.before, request)
        )
          continue
        const key = `${change.before} ${change.after} ${change.move?.entry}`
        // A path below the prefix shows a rewrite best.
        if (!seen.has(key) || (isMain && next?.backends && old.path !== next.path)) seen.set(key, change)
      }
    }
    for (const change of seen.values()) {
      const key = `${change.url} ${change.move?.entry}`
      if (!found.has(key) || (change.unverified && !found.get(key)?.unverified)) found.set(key, change)
    }
  }
  // No request can be built for a pattern, so only the same pattern is known to take the same URLs.
  const patternOf = ({ host, rule }: Candidate): string => `${host || 'any-host'}${rule.value}`
  const patterns = groupBy(rules, patternOf)
  for (const one of formerRules) {
    const [url, was] = [patternOf(one), printBackends(one.rule.backends)]
    if (was === '' || sampleRequest(one, '') !== undefined) continue
    const edits = patterns
      .get(url)
      ?.map(
        (heir) =>
          changedAnnotations(one, heir).join('; ') ||
          (!isOtherKind(one, heir) && one.rule.rewrite !== heir.rule.rewrite && 'the rewrite changes'),
      )
    const unverified = edits ? edits.every(Boolean) && edits[0] : 'the rule with this pattern is changed or removed'
    const { meta } = (patterns.get(url)?.[0] ?? one).route
    if (unverified) found.set(url, { url, before: was, after: 'unknown', unverified, route: meta, isMain: true })
  }
  const all = [...found.values()]
  const doubtful = all.filter((one) => one.isMain && (one.after === null || one.unverified))
  return {
    notChecked: [...notChecked],
    urls: all.filter((one) => !isEqual(one)).map(({ route, isMain, move, ...change }) => change),
    faults: [
      ...[...groupBy(doubtful, ({ route, unverified }) => `${printRef(refOf(route))} ${unverified}`).values()].map(
        faultOfUrls,
      ),
      ...[...groupBy(all.filter(isEqual), ({ move }) => move?.entry)].map(
        ([entry, same]): Fault => ({
          code: 'change.url-moved',
          ...placeOf(same[0].route),
          message: `${pluralize(same.length, 'URL keeps its', 'URLs keep their')} backend at ${entry}, which can have another address`,
          proof: 'possible',
        }),
      ),
    ],
  }
}

function recordsOf(cluster: Cluster, request: HttpRequest): readonly UrlRecord[] {
  const isTaken = (match: RequestMatch): match is Taken => match.winner !== undefined && match.entry !== undefined
  return (matchRequest(cluster, request).takers ?? []).filter(isTaken).map((one) => urlRecordOf(cluster, one, request))
}

/** Pairs each old record with that of the same entry point, and with those of the entry points that the URL gains. */
function pairRecords({ before, after }: Clusters, request: HttpRequest): readonly (readonly [UrlRecord, UrlRecord?])[] {
  const at = (some: readonly UrlRecord[], { match }: UrlRecord): UrlRecord | undefined =>
    some.find((one) => one.match.entry.name === match.entry.name)
  const [former, current] = [recordsOf(before, request), recordsOf(after, request)]
  return former.flatMap((old): readonly (readonly [UrlRecord, UrlRecord?])[] => {
    const { winner, location } = old.match
    // An Ingress serves both schemes, so one that a Gateway keeps is enough.
    const isEither = winner.route.ingress && !request.isTls && old.backends !== ''
    const others = [...(isEither ? [{ ...request, isTls: true, port: 443 }] : []), ...atOtherPorts(after, old, request)]
    const elsewhere = (cluster: Cluster): readonly UrlRecord[] => others.flatMap((one) => recordsOf(cluster, one))
    const secure = elsewhere(after).filter((one) => !at(current, one)?.backends)
    const all = [...current.filter((one) => !at(secure, one)), ...secure]
    // The record of the HTTPS URL covers its upgrade.
    if (isEither && location && old.certificate !== undefined) return []
    const known = secure.length > 0 ? [...former, ...elsewhere(before)] : former
    const [same, gained] = [at(all, old), all.filter((one) => !at(known, one))]
    const beside = gained.filter(({ match }) => takesOver(winner, match.winner))
    if (same !== undefined) return [same, ...beside].map((next) => [old, next])
    return all.length === 0 ? [[old]] : (gained.length > 0 ? gained : all).map((next) => [old, next])
  })
}

const unusualListeners = memoize((cluster: Cluster) => {
  const listeners = entryPointsOf(cluster).flatMap((entry) => entry.listeners ?? [])
  const all = listeners.map(({ port = 80, protocol }) => ({ port, isTls: protocol !== 'HTTP' }))
  return [...groupBy(all, ({ port }) => port).values()].flatMap(([one]) => ([80, 443].includes(one.port) ? [] : one))
})

/** An annotation that is not read can make the old proxy listen on any port. */
function atOtherPorts(after: Cluster, { match }: UrlRecord, request: HttpRequest): readonly HttpRequest[] {
  return unreadAnnotations(match).length === 0 ? [] : unusualListeners(after).map((one) => ({ ...request, ...one }))
}

function compareUrl(
  clusters: Trees,
  old: UrlRecord,
  next: UrlRecord | undefined,
  request: HttpRequest,
  isMain: boolean,
): Found | undefined {
  const { before, after } = clusters
  const match = next?.match ?? matchRequest(after, request)
  const outcomeOf = (backends: string | undefined, { redirect }: RequestMatch): string | null =>
    backends || (redirect === undefined ? null : `redirect ${redirect}`)
  const was = outcomeOf(old.backends, old.match)
  const is = match.doubt !== undefined && old.match.doubt === undefined ? 'unknown' : outcomeOf(next?.backends, match)
  const refusal = refusalOf(before, old.match, request) === undefined ? refusalOf(after, match, request) : undefined
  const former = old.match.winner.route.meta
  const move = next && isMove(old.match, next.match) && { former, entry: next.match.entry.name }
  const differences = next
    ? [...changedWay(clusters, old, next, request), ...(move ? [] : lackingEntries(clusters, old, request))]
    : []
  const unverified = isMain && (refusal ?? differences.join('; '))
  if (was === null || (!unverified && was === is && !(move && isMain && old.backends))) return undefined
  const conditions = [
    ...(request.method === 'GET' ? [] : [request.method]),
    ...request.headers.keys(),
    ...request.query.keys(),
  ]
  const url = `${printRequest(request)}${conditions.length === 0 ? '' : ` (${conditions.join(', ')})`}`
  const route = (match.winner?.route ?? allRoutes(after).get(printRef(refOf(former))))?.meta ?? former
  return { url, before: was, after: is, ...(unverified && { unverified }), route, isMain, ...(move && { move }) }
}

/** A rule for any host does not show that a host is moving. A wildcard or a misspelling does if the routes share a Service. */
function takesOver(old: Candidate, next: Candidate, isNewHost = false): boolean {
  if (old.host === '' || old.host === next.host) return old.host !== ''
  const servicesOf = ({ route }: Candidate) => (route.rules ?? []).flatMap(({ backends }) => backends.map(keyOf))
  const isNear = coversHost(next.host, old.host) || (isNewHost && isOneEditApart(next.host, old.host))
  return isNear && isOtherKind(old, next) && servicesOf(old).some((key) => servicesOf(next).includes(key))
}

type Gain = {
  readonly entry: EntryPoint
  readonly host: string
  readonly rules: readonly Candidate[]
  readonly isNewHost: boolean
}

type Trees = Clusters & { readonly gains: readonly Gain[] }

/** The hosts that get their first rule, or their first backend, at an entry point. */
function gainedHosts({ before, after }: Clusters): readonly Gain[] {
  const hasBackend = ({ rule }: Candidate): boolean => rule.backends.length > 0
  return entryPointsOf(after).flatMap((entry) =>
    [...entry.candidates].flatMap(([host, rules]) => {
      const serving = entryPointsOf(before).filter(({ candidates }) => candidates.has(host))
      const former = serving.find(({ name }) => name === entry.name)?.candidates.get(host)
      const isGained = former === undefined || (rules.some(hasBackend) && !former.some(hasBackend))
      return isGained ? { entry, host, rules, isNewHost: serving.length === 0 } : []
    }),
  )
}

/** A route of another kind that gains the host is the start of a move, so it needs every URL. */
function lackingEntries({ after, gains }: Trees, old: UrlRecord, request: HttpRequest): readonly string[] {
  const { winner } = old.match
  const requests = [request, { ...request, isTls: true, port: 443 }, ...atOtherPorts(after, old, request)]
  return gains
    .filter(({ rules }) => rules.every((one) => isOtherKind(winner, one)))
    .filter(({ rules, isNewHost }) => rules.some((one) => takesOver(winner, one, isNewHost)))
    .filter(({ entry }) => requests.every((one) => matchAtEntry(entry, one).winner === undefined))
    .map(
      ({ entry, host }) =>
        `${entry.name} now serves ${host === winner.host ? 'the host too' : host}, and has no rule for the request`,
    )
}

function faultOfUrls(same: readonly [Found, ...Found[]]): Fault {
  const [{ route, unverified, move }] = same
  const urls = joinWithLimit(
    same.map(({ url }) => url),
    3,
  )
  const common = { ...placeOf(route), proof: 'likely' } as const
  if (unverified === undefined) return { ...common, code: 'change.url-lost', message: `no route would take ${urls}` }
  const hint = 'confirm that the URL works this way, or restore the route'
  const former = printRef(refOf(move?.former ?? route))
  const source = former === printRef(refOf(route)) ? '' : ` of ${former}`
  return { ...common, code: 'change.not-verified', message: `for ${urls}${source}, ${unverified}`, hint }
}

function candidatesOf(cluster: Cluster): readonly Candidate[] {
  return entryPointsOf(cluster).flatMap(({ candidates }) => [...candidates.values()].flat())
}
