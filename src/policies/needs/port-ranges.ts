/** Ports that change are one need for the range of their source. The recorded ports are only a sample of that range. */

import { groupBy } from '#base/group-by'
import type { PortRange } from '#base/port-range'
import { pluralize } from '#base/text'
import { labelsMatchSelector } from '#objects/model/meta'
import { resolvePort } from '#objects/model/pod'
import { isPing } from '#policies/access/access'
import { kernelPorts, serverAddressOf } from '#policies/record/gather-flows'
import { isCreatedAnew } from '#policies/record/label-meanings'
import { groupOf, type PodGroup, printGroup, statedGroupOf } from '#policies/record/pod-groups'
import type { PodInventory } from '#policies/record/select-pods'
import { dayNumberOf } from '#policies/record/traffic'
import { minPublicClients } from '#policies/rules/public-clients'
import { publicClients } from '#policies/store/end-titles'
import { everyPublicClient } from './address-ranges'
import { countUse } from './count-use'
import { keepsChanging, periodOf } from './keeps-changing'
import {
  addNeed,
  anyAddress,
  type End,
  hasOnlyFailed,
  isRecorded,
  keyOfNeed,
  type NeedBundle,
  type NeedDraft,
  namedEnd,
  type PortSource,
  type Side,
  type Use,
} from './need'
import { usesAt } from './other-peers'
import type { NeedSources } from './recorded-needs'
import { liveServicesOf } from './service-needs'

const unprivilegedPorts: PortRange = { from: 1024, to: 65_535 }

/** Fewer consecutive ports of a Service usually have a purpose each. */
const minPoolPorts = 5

/** Fewer ports do not show that they keep changing or rising. */
const minChangingPorts = 5

/** The needs between one client, or all public ones, and one server, with one protocol. */
type Pair = readonly [NeedDraft, ...NeedDraft[]]
type PortRangeOffer = { readonly ports: PortRange; readonly source: PortSource; readonly members: readonly NeedDraft[] }

/**
 * Groups the needs whose ports keep changing, and adds the next ports of each range.
 * The ports of a stated group are counted over all of its members.
 */
export function addPortRanges(needs: Map<string, NeedDraft>, inventory: PodInventory): void {
  const keyOf = (need: NeedDraft, find: typeof groupOf): string => {
    const ends = [need.source, need.target].map((end) => endInGroup(end, find(inventory, end.owner)).key)
    return [...ends, need.protocol].join(' ')
  }
  const kernelRanges = new Map<string, NeedBundle | undefined>()
  const candidates = candidatesOf(needs)
  // The members of an offered group count too, or stating it would take back a range that the user has just chosen.
  const atKernelPorts = groupBy(
    candidates.filter((need) => isIn(kernelPorts, need) && !hasOnlyFailed(need)),
    (need) => `${keyOf(need, groupOf)} ${need.port}`,
  )
  const fixed = new Set([...atKernelPorts.values()].filter(hasSeveralServers).flat())
  for (const [key, pair] of groupBy(candidates, (need) => keyOf(need, statedGroupOf)))
    for (const offer of offersOf(inventory, pair, fixed)) {
      addOffer(needs, key, offer)
      if (offer.source === 'kernel') kernelRanges.set(keyOf(pair[0], groupOf), offer.members[0]?.bundle)
    }
  // The blocked port of a new member is the next one of the range, which no single rule would repair for long.
  for (const need of kernelRanges.size === 0 ? [] : candidatesOf(needs)) {
    const range = hasOnlyFailed(need) && isIn(kernelPorts, need) && kernelRanges.get(keyOf(need, groupOf))
    if (range) need.bundle = range
  }
}

function endInGroup(end: End, group: PodGroup | undefined): End {
  return group === undefined ? end : namedEnd(printGroup(group), 'guess')
}

/**
 * Adds the ranges of ports that public clients use.
 * Each visitor of a game or media server uses one port, so only all visitors together show that the ports change.
 */
export function addPortRangesOfVisitors(needs: Map<string, NeedDraft>, sources: NeedSources): void {
  const visits = candidatesOf(needs).filter((need) => need.source.kind === 'public' && !hasOnlyFailed(need))
  for (const [key, same] of groupBy(visits, ({ target, protocol }) => `public ${target.key} ${protocol}`))
    for (const offer of offersOf(sources.inventory, same)) {
      const visitors = new Set(offer.members.map(({ source }) => source.key))
      if (visitors.size < minPublicClients || factsByPort(offer.members).size < 2) continue
      addOffer(needs, key, offer, (need) => usesAt(sources, need, { kind: 'address', address: anyAddress }))
    }
}

function candidatesOf(needs: ReadonlyMap<string, NeedDraft>): readonly NeedDraft[] {
  return [...needs.values()].filter(
    (need) =>
      need.port >= unprivilegedPorts.from &&
      need.bundle === undefined &&
      isRecorded(need) &&
      need.uses.some(({ isProbe }) => !isProbe) &&
      !isPing(need),
  )
}

/** Returns the ranges to offer for a pair. `fixed` are the needs whose port another pod is known to serve too. */
function offersOf(
  inventory: PodInventory,
  pair: Pair,
  fixed: ReadonlySet<NeedDraft> = new Set(),
): readonly PortRangeOffer[] {
  const byServer = [...groupBy(pair, ({ target }) => target.key).values()].map((same) => ({
    same,
    served: servicePortsOf(inventory, same[0]),
  }))
  const pools = byServer.filter(({ served }) => served.size >= minPoolPorts)
  if (pools.length === 0 && byServer.every(({ same, served }) => same.every(({ port }) => served.has(port)))) return []
  const unserved = byServer.flatMap(({ same, served }) => same.filter((need) => !served.has(need.port)))
  // The pod of one run can declare the port that it was given, which says nothing about the next run.
  const ofRuns = new Set(
    pair[0].target.owner?.hasRuns ? changingOf(unserved.filter((need) => !hasOnlyFailed(need))) : [],
  )
  const undeclared = unserved.filter((need) => ofRuns.has(need) || !isDeclaredPort(need))
  const offer = undeclaredOffer(undeclared, fixed) ?? risingOffer(undeclared)
  return [...pools.flatMap(({ same, served }) => poolOffers(same, served)), ...(offer === undefined ? [] : [offer])]
}

/** The ports of the server to which its Services lead. */
function servicePortsOf(
  { index }: PodInventory,
  { target: { owner }, protocol, uses }: NeedDraft,
): ReadonlySet<number> {
  const endpoint = uses[0]?.pair.target.endpoint
  if (owner === undefined || endpoint?.kind !== 'pod') return new Set()
  return new Set(
    liveServicesOf(index, owner.namespace)
      .filter(({ selector }) => labelsMatchSelector(selector ?? {}, endpoint.pod.meta.labels))
      .flatMap(({ ports }) => ports.filter((port) => port.protocol === protocol))
      .flatMap(({ targetPort }) => resolvePort(endpoint.pod, targetPort) ?? []),
  )
}

/**
 * Offers each run of a Service's ports that the client uses as a pool.
 * A Service can list a pool, such as the passive ports of FTP, of which a client gets any.
 */
function poolOffers(pair: Pair, served: ReadonlySet<number>): readonly PortRangeOffer[] {
  return [...served].flatMap((from): readonly PortRangeOffer[] => {
    if (served.has(from - 1)) return []
    let to = from
    while (served.has(to + 1)) to += 1
    const size = to - from + 1
    const members = pair.filter((need) => isIn({ from, to }, need))
    // A record of one day cannot show that a port of the run is the client's fixed one.
    const isSample = pair.length > 1 && members.every(({ facts }) => facts.every(({ days }) => days.size === 1))
    const used = factsByPort(members)
    const isPool = isSample || keepsChanging(used, 2) || used.size * 2 >= size
    const isOffered = size >= minPoolPorts && used.size < size && isPool && !members.every(hasOnlyFailed)
    return isOffered ? [{ ports: { from, to }, source: 'service', members }] : []
  })
}

/**
 * Offers a range for ports that keep changing, or that the kernel has chosen.
 * `needs` have ports that no setting, container or Service declares. A blocked one joins the range of those that worked.
 */
function undeclaredOffer(needs: readonly NeedDraft[], fixed: ReadonlySet<NeedDraft>): PortRangeOffer | undefined {
  const passed = needs.filter((need) => !hasOnlyFailed(need))
  const changing = new Set(changingOf(passed))
  if (![...changing].every((need) => isIn(kernelPorts, need))) {
    const members = needs.filter((need) => changing.has(need) || hasOnlyFailed(need))
    return { ports: unprivilegedPorts, source: 'unknown', members }
  }
  const byPort = groupBy(passed, ({ port }) => port)
  const isChosenByKernel = (need: NeedDraft): boolean =>
    isIn(kernelPorts, need) &&
    showsNoDeclaration(need) &&
    !fixed.has(need) &&
    !hasSeveralServers(byPort.get(need.port) ?? [need])
  if (changing.size === 0 && !passed.some(isChosenByKernel)) return undefined
  const members = needs.filter(
    (need) => changing.has(need) || isChosenByKernel(need) || (hasOnlyFailed(need) && isIn(kernelPorts, need)),
  )
  return { ports: kernelPorts, source: 'kernel', members }
}

/** True if the objects of the server lack the port. The pod of a run has no object once it has ended, which must not matter. */
function showsNoDeclaration({ target: { owner }, uses }: NeedDraft): boolean {
  return owner !== undefined && (isCreatedAnew(owner) || uses.some(({ pair: { target } }) => target.hasPorts))
}

/** True if several pods have served one port, which the kernel has therefore not chosen. */
function hasSeveralServers(needs: readonly NeedDraft[]): boolean {
  const facts = needs.flatMap(({ uses }) => uses).flatMap(({ fact }) => fact ?? [])
  return (
    facts.some((fact) => fact.hasSeveralServers) ||
    new Set(facts.flatMap((fact) => serverAddressOf(fact) ?? [])).size > 1
  )
}

/** A program that counts its ports upward leaves no larger gap. */
const maxStep = 100

/** Returns the range for ports that lie close together, and that have gained higher ones on at least two later days. */
function risingOffer(needs: readonly NeedDraft[]): PortRangeOffer | undefined {
  const byPort = [...factsByPort(needs.filter((need) => !hasOnlyFailed(need)))].sort(([a], [b]) => a - b)
  const runs: { port: number; firstDay: number }[][] = []
  for (const [port, facts] of byPort) {
    if (port - (runs.at(-1)?.at(-1)?.port ?? 0) > maxStep) runs.push([])
    runs.at(-1)?.push({ port, firstDay: dayNumberOf(periodOf(facts).from) })
  }
  const rising = runs.find((run) => {
    const days = run.map(({ firstDay }) => firstDay)
    return (
      run.length >= minChangingPorts && new Set(days).size > 2 && days.every((day, at) => day >= (days[at - 1] ?? day))
    )
  })
  const [from, highest] = [rising?.[0]?.port, rising?.at(-1)?.port]
  if (from === undefined || highest === undefined) return undefined
  // The range has room for at least as many ports again, and ends before a round number so that it seldom changes.
  const ports = { from, to: Math.min(Math.floor((2 * highest - from) / 1000) * 1000 + 999, unprivilegedPorts.to) }
  return { ports, source: 'rising', members: needs.filter((need) => isIn(ports, need)) }
}

/** The needs whose ports replace each other. A port with far more traffic than the others, or on several days, is a fixed one. */
function changingOf(needs: readonly NeedDraft[]): readonly NeedDraft[] {
  if (needs.length < minChangingPorts) return []
  const byPort = [...factsByPort(needs)]
  const hitsOf = (facts: NeedDraft['facts']): number => facts.reduce((sum, { hits }) => sum + hits, 0)
  const daysOf = (facts: NeedDraft['facts']): number => countUse([{ facts }])?.days.size ?? 0
  const typical = byPort.map(([, facts]) => hitsOf(facts)).sort((a, b) => a - b)[byPort.length >> 1] ?? 0
  // Among many runs, a few get the same port by chance.
  const maxDays = Math.max(2, daysOf(needs.flatMap(({ facts }) => facts)) / 4)
  const brief = new Map(byPort.filter(([, facts]) => hitsOf(facts) <= typical * 4 && daysOf(facts) <= maxDays))
  if (!keepsChanging(brief, minChangingPorts)) return []
  const span = spanWithoutOutliers([...brief.keys()])
  // A busy port in the midst of a small pool was only handed out more often.
  const isSmallPool = span.to - span.from < brief.size * 10
  return needs.filter((need) => isIn(span, need) && (isSmallPool || brief.has(need.port)))
}

const minPortsForOutliers = 10

/**
 * Returns the range from the lowest to the highest port, without outliers.
 * A port far from all others has another source, which can be an intruder. The limits are Tukey's outer fences.
 */
function spanWithoutOutliers(ports: readonly number[]): PortRange {
  const sorted = ports.toSorted((a, b) => a - b)
  const [lower = 0, upper = 0] = [0.25, 0.75].map((share) => sorted[Math.floor(sorted.length * share)])
  const margin = sorted.length < minPortsForOutliers ? Number.POSITIVE_INFINITY : 3 * (upper - lower)
  const near = sorted.filter((port) => port >= lower - margin && port <= upper + margin)
  return { from: near[0] ?? 0, to: near.at(-1) ?? 0 }
}

export function isDeclaredPort({ reasons, uses, port, protocol }: NeedDraft): boolean {
  const isListed = ({ pair: { target } }: NeedDraft['uses'][number]): boolean =>
    target.via !== undefined ||
    (target.endpoint.kind === 'pod' &&
      [...target.endpoint.pod.containers, ...target.endpoint.pod.initContainers].some(({ ports }) =>
        ports.some((one) => one.containerPort === port && one.protocol === protocol),
      ))
  return reasons.size > 0 || uses.some(isListed)
}

const isIn = ({ from, to }: PortRange, { port }: NeedDraft): boolean => port >= from && port <= to

const factsByPort = (needs: readonly NeedDraft[]): ReadonlyMap<number, NeedDraft['facts']> =>
  new Map([...groupBy(needs, ({ port }) => port)].map(([port, same]) => [port, same.flatMap(({ facts }) => facts)]))

const maxNamedPorts = 6

const explanations: Readonly<Record<PortSource, string>> = {
  service: 'from a pool that the Service lists',
  kernel: 'that nothing declares, so the kernel may choose another for the next pod',
  rising: 'that nothing declares, and that keep rising',
  unknown: 'that keep changing, from a range that nothing declares',
}

/**
 * Puts the members of an offer into one group, and adds needs for its next ports.
 * The lowest and the highest unrecorded port stand for the next ones, so a rule for a part of the range does not suffice.
 * With `usesOfNextVisitor`, the rule is for every public client.
 */
function addOffer(
  needs: Map<string, NeedDraft>,
  key: string,
  { ports, source, members }: PortRangeOffer,
  usesOfNextVisitor?: (need: NeedDraft) => readonly Use[],
): void {
  const [latest] = members.filter((need) => !hasOnlyFailed(need)).sort((a, b) => b.lastSeen - a.lastSeen)
  if (latest === undefined) return
  const { from, to } = ports
  const client = usesOfNextVisitor ? namedEnd(publicClients, 'guess') : latest.source
  const text = `the ports ${from} to ${to}`
  const peers = usesOfNextVisitor && { ...everyPublicClient, text: `${everyPublicClient.text} on ${text}` }
  const used = [...factsByPort(members).keys()].sort((a, b) => a - b)
  const span = used.length > maxNamedPorts ? ` between ${used[0]} and ${used.at(-1)}` : ` (${used.join(', ')})`
  // The user can have decided the range of some members of a group, so only its item knows which of them to name.
  const titleAt = (side: Side): string | null =>
    members.every((need) => need[side].key === latest[side].key) ? latest[side].title : null
  const group: NeedBundle = {
    key: source === 'kernel' ? key : `${key} ${from}`,
    name: {
      client: usesOfNextVisitor ? client.title : titleAt('source'),
      server: titleAt('target'),
      ports: `:${from}-${to}${latest.protocol === 'TCP' ? '' : `/${latest.protocol}`}`,
    },
    evidence: `${pluralize(used.length, 'port')}${span} ${explanations[source]}`,
    widening: { text, ...peers, ports, portSource: source },
  }
  for (const need of members) need.bundle = group
  const isKnown = (port: number): boolean => needs.has(keyOfNeed({ ...latest, source: client, port }))
  let [lowest, highest] = [from, to]
  while (lowest <= to && isKnown(lowest)) lowest += 1
  while (highest > lowest && isKnown(highest)) highest -= 1
  for (const port of lowest > to ? [] : new Set([lowest, highest])) {
    const next = addNeed(needs, { ...latest, source: client, port })
    next.bundle = group
    next.follows = latest
    for (const { pair, peer, lastSeen, isProbe } of usesOfNextVisitor?.(latest) ?? latest.uses)
      if (!isProbe) next.uses.push({ pair: { ...pair, port }, peer, lastSeen })
  }
}
