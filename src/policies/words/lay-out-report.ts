/** What the Markdown report adds for an auditor: what was reviewed, and the attempts that were blocked. */

import { printDay } from '#flows/instant'
import type { BlockedAttempts } from '#policies/review/blocked-attempts'
import type { Review } from '#policies/review/summarize-review'
import { type Block, field } from './layout'
import { printCount } from './phrases'

export type ReportFacts = {
  /** Where the cluster's objects came from, in words. */
  readonly cluster: string
  readonly commit: string | undefined
  readonly attempts: readonly BlockedAttempts[]
}

export function layOutReportHead({ reports, hasFiles }: Review, { cluster, commit }: ReportFacts): readonly Block[] {
  const days = reports.flatMap(({ period }) => (period ? [printDay(period.from), printDay(period.until)] : [])).sort()
  const files =
    commit === undefined
      ? 'unknown, because no Git commit was found for the directory'
      : `${commit}, with any changes that are not committed`
  return [
    ...field('Cluster', [cluster]),
    ...field('Commit', hasFiles ? [files] : []),
    ...field('Period', [days.length === 0 ? 'no flows are recorded' : `${days[0]} to ${days.at(-1)} (UTC)`]),
  ]
}

const maxRows = 100

export function layOutAttempts({ attempts }: ReportFacts): readonly Block[] {
  if (attempts.length === 0) return []
  const rows = attempts
    .slice(0, maxRows)
    .map((one) => [one.title, printCount(one.attempts), one.firstDay, one.lastDay, one.isOnPurpose ? 'yes' : 'no'])
  const share = attempts.length > maxRows ? `; the ${maxRows} most frequent of ${printCount(attempts.length)}` : ''
  return [
    { kind: 'heading', text: 'Blocked attempts', hint: `they failed, and the applied policies deny them${share}` },
    { kind: 'table', columns: ['Connection', 'Attempts', 'First', 'Last', 'On purpose'], rows, isOptional: true },
  ]
}
