/** The lines that the summaries of a review and of a change share. */

import { type Finding, printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import type { AcceptedRisk, RiskKind } from '#policies/review/accepted-risks'
import type { Exposure } from '#policies/review/exposure'
import type { WaitingRow } from '#policies/review/list-waiting'
import type { ReviewStatus } from '#policies/review/report-namespace'
import type { RecordedConnection } from '#policies/review/stopping-traffic'
import type { WideAccess } from '#policies/review/wide-access'
import type { Block } from './layout'
import { counted, printCount } from './phrases'

export const verdicts = {
  ready: { verdict: 'READY', tone: 'good' },
  'not-ready': { verdict: 'NOT READY', tone: 'bad' },
  unknown: { verdict: 'UNKNOWN', tone: 'unsure' },
  'not-started': { verdict: 'OPEN' },
} as const

export function verdictBlock(status: ReviewStatus | 'not-started', sentences: readonly string[]): Block {
  return { kind: 'verdict', ...verdicts[status], text: sentences.join(' ') }
}

/** Returns the table of exposure, with a column for each set of policies. */
export function exposureTable(columns: readonly (readonly [heading: string, exposure: Exposure])[], scope = ''): Block {
  return {
    kind: 'table',
    columns: [scope, ...columns.map(([heading]) => heading)],
    rows: [
      ['Workload pairs that can connect', ...columns.map(([, { pairs }]) => printCount(pairs))],
      ['Workloads with unrestricted egress', ...columns.map(([, { internetClients }]) => printCount(internetClients))],
    ],
  }
}

/** One client with more servers than this, such as a scanner, gets one line. */
const maxServers = 3

export function wordConnections(
  connections: readonly RecordedConnection[],
  suffix: (days: number) => string,
): readonly string[] {
  return [...groupBy(connections, ({ client, reason }) => `${client} ${reason}`).values()].flatMap((same) => {
    const [{ client, reason }] = same
    const servers =
      same.length > maxServers
        ? [
            {
              server: `${same.length} servers, such as ${same[0].server}`,
              days: Math.max(...same.map(({ days }) => days)),
            },
          ]
        : same
    return servers.map(({ server, days }) => withReason(`${client} → ${server}${suffix(days)}`, reason))
  })
}

const minRegularDays = 3

/**
 * Lists blocked connections, those in regular use first.
 * Blocking a connection that was in regular use is more likely a mistake, so its line says that.
 */
export function wordBlocked(connections: readonly RecordedConnection[], how: string): readonly string[] {
  const regularFirst = connections.toSorted(
    (a, b) => Number(b.days >= minRegularDays) - Number(a.days >= minRegularDays),
  )
  const suffix = (days: number): string =>
    `, ${how}${days >= minRegularDays ? `, although it was used on ${days} days` : ''}`
  return [...groupBy(regularFirst, ({ isUncertain }) => isUncertain)].flatMap(([isUncertain, same]) =>
    wordConnections(same, (days) => `${suffix(days)}${isUncertain ? ', but a rule may still allow it' : ''}`),
  )
}

export function withReason(text: string, reason: string | null): string {
  return reason === null ? text : `${text} ("${reason}")`
}

/** Returns a line for each kind of wide access. `maxNames` limits the workloads that one line names. */
export function wordWideAccess(access: readonly WideAccess[], maxNames: number): readonly string[] {
  const byRule = groupBy(
    access,
    ({ direction, peer, ports, breadth }) => `${direction} ${ports} ${breadth === 'address-range' || peer}`,
  )
  return [...byRule.values()].flatMap((same) =>
    [...groupByPeers(same)].map(([peers, own]) => {
      const [{ direction, ports, through }] = own
      const subjects = joinWithLimit([...new Set(own.map(({ subject }) => subject))], maxNames)
      const [client, server] = direction === 'ingress' ? [peers, subjects] : [subjects, peers]
      if (through !== undefined) return `${client} → ${server}, ${meshWords[through]}`
      return `${client} → ${server}, ${ports === null ? 'on every port' : `on port ${ports}`}`
    }),
  )
}

const meshWords = {
  tunnel: 'on every TCP port, through the tunnel port',
  waypoint: 'through each Service behind that waypoint',
} as const

/** Groups the subjects that have the same peers, so that a rule with many address ranges is one line. */
function groupByPeers(access: readonly WideAccess[]): ReadonlyMap<string, readonly [WideAccess, ...WideAccess[]]> {
  const peersBySubject = new Map(
    [...groupBy(access, ({ subject }) => subject)].map(([subject, own]) => [
      subject,
      joinWithLimit([...new Set(own.map(({ peer }) => peer))], 3),
    ]),
  )
  return groupBy(access, ({ subject }) => peersBySubject.get(subject) ?? '')
}

export function wordBaselines(baselines: readonly string[]): readonly string[] {
  return baselines.map((title) => `${title}, also for future pods`)
}

export const riskWords: Readonly<Record<Exclude<RiskKind, 'other'>, (names: string) => string>> = {
  length: (names) => `less than a week was recorded of ${names}`,
  gap: (names) => `the record has a gap for ${names}`,
  traffic: (names) => `the record has only the DNS queries of ${names}`,
  start: (names) => `no pod start was recorded for ${names}`,
  operator: (names) => `no backup, join or restore job of ${names} was recorded`,
  release: (names) => `no Helm release was recorded for ${names}`,
  renewal: (names) => `no renewal was recorded for ${names}`,
  deployed: (names) => `no pod was recorded for ${names}`,
  search: (names) => `DNS lookups can fail for ${names}`,
  service: (names) => `nothing may call ${names}`,
  workload: (names) => `nothing was recorded of ${names}, so an undeclared call will fail`,
  fragile: (names) => `an address or a label that changes will break ${names}`,
  admitted: (names) => `a wider rule lets ${names} through`,
}

/** These are routine for a whole cluster, so a summary counts their workloads. */
const countedRisks: ReadonlySet<RiskKind> = new Set(['length', 'gap', 'traffic', 'start', 'release'])

/** Lists the accepted risks. `maxNames` limits the names in one line. */
export function wordAccepted(accepted: readonly AcceptedRisk[], maxNames: number): readonly string[] {
  return accepted.flatMap(({ kind, subjects, reason }) => {
    if (kind === 'other') return subjects.map((subject) => withReason(subject, reason))
    const isCounted = countedRisks.has(kind) && subjects.length > 3
    const names = isCounted
      ? counted(subjects.length, kind === 'length' ? 'namespace' : 'workload')
      : joinWithLimit(subjects, maxNames)
    return withReason(riskWords[kind](names), reason)
  })
}

/** The message, and the hint on a line of its own. */
export function wordFinding({ object, message, hint }: Finding): readonly string[] {
  return [`${object === undefined ? '' : `${printRef(object)}: `}${message}`, ...(hint === undefined ? [] : [hint])]
}

const maxWritten = 8

export function wordWritten(written: readonly string[]): readonly string[] {
  return written.length > maxWritten ? [...written.slice(0, 3), `and ${written.length - 3} more`] : written
}

export function wordWaiting({ title, owner, daysLeft }: WaitingRow): string {
  return `${title} is allowed until team ${owner} answers (${daysLeft < 0 ? 'overdue' : `${counted(daysLeft, 'day')} left`})`
}
