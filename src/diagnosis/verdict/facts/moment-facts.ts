/** The facts of the record at the time of an error: the owners of its addresses, the connections and the pod changes. */

import { groupBy } from '#base/group-by'
import { printDuration } from '#base/print-duration'
import { joinWithLimit, pluralize } from '#base/text'
import { parseTime } from '#diagnosis/context/time-of-input'
import { type Moment, momentMs, type OwnerThen, ownerThen, printTime } from '#diagnosis/evidence/moment'
import { failuresOfSignals } from '#flows/flow-history'
import type { FlowRecord } from '#wire/flow-record'
import { ownerName } from '#wire/owner-record'
import type { PlacedSymptom } from '../question'
import type { Fact } from './fact'

const limits = { failures: 3, successes: 2, workloads: 2 }
const recorded = (text: string, time?: number): Fact => ({ source: 'flow', text, time })

export function momentFacts(symptom: PlacedSymptom): readonly Fact[] {
  const { moment, time } = symptom
  if (moment === undefined || time === undefined) return []
  const connections = connectionsOf(symptom, moment, time)
  const failures = connections.filter(({ isFailure }) => isFailure)
  const successes = connections.filter(({ isFailure, isToTarget }) => !isFailure && (isToTarget || !failures[0]))
  const near = `within ${printDuration(momentMs)} of ${printTime(time)}`
  // The pod that has the address says that it ran then.
  const isGap = ({ address, holder }: OwnerThen): boolean =>
    !holder && address === symptom.error.host && !symptom.isOwnerGone
  const unlisted = failures.length - limits.failures
  return [
    ...moment.owners.flatMap((owner) => (isNews(owner) && !isGap(owner) ? ownerFact(owner, time) : [])),
    ...failures.slice(0, limits.failures).map(({ fact }) => fact),
    ...podFacts(moment, time),
    ...successes.slice(0, limits.successes).map(({ fact }) => fact),
    ...(failures.length > 0
      ? []
      : [recorded(`no ${successes[0] ? 'failed ' : ''}connection of these ends is recorded ${near}`)]),
    ...(unlisted > 0 || moment.isCut ? [recorded(`the record has more ${near}; portolan flows lists it`)] : []),
  ]
}

/** The stages name a Service that still has its address, and a node keeps its own. */
const isNews = ({ holder }: OwnerThen): boolean => !holder || holder.kind === 'pod' || holder.dead

type Holder = Pick<NonNullable<OwnerThen['holder']>, 'kind' | 'namespace' | 'name' | 'workload'>

export function describeHolder(holder: Holder): string {
  const { kind, workload } = holder
  const owner = kind === 'pod' && workload ? ` of ${workload.kind} ${workload.name}` : ''
  return `${kind === 'service' ? 'Service' : kind} ${ownerName(holder)}${owner}`
}

function ownerFact({ address, holder, previous }: OwnerThen, time: number): readonly Fact[] {
  const start = `at ${printTime(time)}, ${address}`
  const span = (from: string | null, until: string | null): string =>
    `${from ? `, from ${printTime(from, time)}` : ''}${until ? ` until ${printTime(until, time)}` : ''}`
  if (holder) return [recorded(`${start} was ${describeHolder(holder)}${span(holder.since, holder.until)}`, time)]
  if (previous === undefined) return []
  const before = `${describeHolder(previous)}${span(previous.heldFrom, previous.heldUntil)}`
  return [recorded(`${start} had no recorded owner; the last one was ${before}`, time)]
}

const outcomes: Readonly<Record<string, string>> = {
  refused: 'refused',
  unanswered: 'unanswered',
  denied: 'denied by policy',
  closed: 'closed without a response',
  timeout: 'given up while waiting for a response',
  reset: 'reset after a pause',
  stalled: 'stalled',
  unresolved: 'for a name that does not exist',
}

type Connection = {
  readonly fact: Fact
  readonly isFailure: boolean
  readonly isToTarget: boolean
  readonly gap: number
}

/** Those to the error's destination come first, and then those that began or ended nearest to its time. */
function connectionsOf(symptom: PlacedSymptom, { flows }: Moment, time: number): readonly Connection[] {
  const { error, located } = symptom
  const senders = new Set(flows.flatMap(({ direction, pod }) => (direction === 'EGRESS' ? pod.address : [])))
  const rows = flows
    // The client's row describes a connection between pods, but only the server's has the rule that denied it there.
    .filter(({ direction, peer, rule }) => direction === 'EGRESS' || rule || !senders.has(peer.address))
    .filter((flow) => [flow.pod, flow.peer].every((end) => isOwnerThen(symptom, end)))
    .flatMap((flow) => talliesOf(flow, time).map((tally) => ({ flow, ...tally, ends: describeEnds(flow) })))
  return [...groupBy(rows, ({ ends, outcome }) => `${ends} ${outcome}`).values()]
    .flatMap((same): readonly Connection[] => {
      const [{ flow, ends, outcome }] = same
      const { direction, pod, peer, service, backend, lookup } = flow
      const server = direction === 'EGRESS' ? peer : pod
      const isToTarget =
        (error.host !== undefined && [server.address, backend?.address, peer.dnsName, lookup].includes(error.host)) ||
        (service?.name === located.service?.meta.name &&
          service?.namespace === located.service?.meta.namespace &&
          Boolean(service))
      // Every pod gets the kubelet's probes and asks DNS.
      if (outcome === undefined && (direction === 'INGRESS' ? peer.kind === 'node' : peer.port === 53)) return []
      const first = Math.min(...same.map((row) => row.first ?? row.last))
      const last = Math.max(...same.map((row) => row.last))
      const count = pluralize(
        same.reduce((sum, row) => sum + row.count, 0),
        lookup ? 'lookup' : 'connection',
      )
      const [start, end] = [printTime(first, time), printTime(last, time)]
      const period =
        same[0].first === undefined ? `the last at ${end}` : start === end ? `at ${end}` : `from ${start} to ${end}`
      const fact = recorded(`${ends}: ${count} ${outcome ?? 'opened'}, ${period}${arrivalOf(flow, flows)}`, last)
      const gap = Math.min(Math.abs(first - time), Math.abs(last - time))
      return [{ fact, isFailure: outcome !== undefined, isToTarget, gap }]
    })
    .sort((a, b) => Number(b.isToTarget) - Number(a.isToTarget) || a.gap - b.gap)
}

/** The server's own record tells a closed port from a rule on the way. Its silence counts only if it recorded other flows. */
function arrivalOf(sent: FlowRecord, flows: readonly FlowRecord[]): string {
  if (sent.direction !== 'EGRESS' || sent.decision !== 'DROP') return ''
  const server = sent.backend ?? (sent.peer.kind === 'pod' ? sent.peer : undefined)
  const isServer = ({ pod }: FlowRecord): boolean => pod.name === server?.name && pod.address === server.address
  const isNear = (a: string, b: string): boolean => Math.abs(parseTime(a) - parseTime(b)) < 2000
  const received = flows.filter(
    ({ direction, decision, peer }) =>
      direction === 'INGRESS' && decision === 'DROP' && peer.address === sent.pod.address,
  )
  const own = received.find((flow) =>
    server
      ? isServer(flow) && flow.pod.port === server.port
      : flow.hits === sent.hits && isNear(flow.firstSeen, sent.firstSeen) && isNear(flow.lastSeen, sent.lastSeen),
  )
  if (own !== undefined) return own.failure === 'refused' ? `; pod ${own.pod.name} itself refused` : ''
  return flows.some(isServer) ? '; that pod recorded other connections, but none of these' : ''
}

/** An address can pass to another pod within the minutes that were read. */
function isOwnerThen(symptom: PlacedSymptom, { address, name }: FlowRecord['pod' | 'peer']): boolean {
  const { holder, previous } = ownerThen(symptom, address ?? undefined) ?? {}
  const owner = holder ?? previous
  return owner?.kind !== 'pod' || name === null || name === owner.name
}

type Tally = {
  readonly outcome: string | undefined
  readonly count: number
  readonly first: number | undefined
  readonly last: number
}

/** A flow has only the time of its last failure after the handshake, so those that ended earlier are left out. */
function talliesOf(
  { decision, failure, rule, hits, firstSeen, lastSeen, signals = {} }: FlowRecord,
  time: number,
): readonly Tally[] {
  const [first, last] = [parseTime(firstSeen), parseTime(lastSeen)]
  const why = `${outcomes[failure ?? ''] ?? 'dropped'}${rule ? ` (${rule})` : ''}`
  if (decision === 'DROP') return [{ outcome: why, count: hits, first, last }]
  const failedAt = signals.failedAt === undefined ? last : signals.failedAt / 1000
  const later = failedAt < time - momentMs ? [] : failuresOfSignals(signals)
  return [
    ...later.map(([kind, count]) => ({
      outcome: outcomes[kind],
      count: count || 1,
      first: undefined,
      last: failedAt,
    })),
    ...(hits > 0 ? [{ outcome: undefined, count: hits, first, last }] : []),
  ]
}

function describeEnds({ direction, pod, peer, backend, lookup }: FlowRecord): string {
  const nameOf = ({ namespace, name, workload, address }: FlowRecord['pod' | 'peer']): string =>
    name === null
      ? (address ?? 'an unknown address')
      : ownerName({ namespace: namespace ?? '', name: workload?.name ?? name })
  if (lookup !== undefined) return `${nameOf(pod)} → ${lookup}`
  if (direction === 'INGRESS') return `${nameOf(peer)} → ${nameOf(pod)}:${pod.port}`
  const own = peer.kind === 'pod' ? `pod ${peer.name}, ${peer.address}` : undefined
  const instance = backend ? (backend.name ? `pod ${backend.name}` : backend.address) : own
  const behind = instance ? ` (${instance})` : ''
  const server = peer.name === null && peer.dnsName ? peer.dnsName : nameOf(peer)
  return `${nameOf(pod)} → ${peer.kind === 'service' ? 'Service ' : ''}${server}:${peer.port}${behind}`
}

function podFacts({ pods, owners }: Moment, time: number): readonly Fact[] {
  const described = owners.map(({ holder, previous }) => (holder ?? previous)?.name)
  const changes = pods
    .filter(({ name }) => !described.includes(name))
    .flatMap((pod) => [
      { pod, verb: 'started', at: parseTime(pod.startedAt ?? undefined) },
      {
        pod,
        verb: pod.deathReason === 'stale' ? 'was last reported' : 'ended',
        at: parseTime((pod.deathReason === 'stale' ? pod.lastSeen : pod.diedAt) ?? undefined),
      },
    ])
    .filter(({ at }) => Math.abs(at - time) <= momentMs)
    .sort((a, b) => Math.abs(a.at - time) - Math.abs(b.at - time))
  const byWorkload = groupBy(changes, ({ pod: { namespace, name, workload } }) =>
    workload ? `${workload.kind} ${namespace}/${workload.name}` : `Pod ${namespace}/${name}`,
  )
  return [...byWorkload].slice(0, limits.workloads).map(([workload, own]) => {
    const nearest = own.slice(0, 4).sort((a, b) => a.at - b.at)
    const texts = [...nearest, ...own.slice(4)].map(
      ({ pod, verb, at }) => `${pod.name} ${verb} at ${printTime(at, time)}`,
    )
    return recorded(`pods of ${workload}: ${joinWithLimit(texts, 4)}`, own[0].at)
  })
}
