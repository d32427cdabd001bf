/** Prints the review of a change for one cluster or several, and returns the worst exit status. */

import { groupBy } from '#base/group-by'
import { noChange } from '#policies/change/review-change'
import { type ChangedCluster, worstStatus } from '#policies/review/listed-cluster'
import { layOutChangedClusters } from '#policies/words/cluster-words'
import { layOutChange } from '#policies/words/lay-out-change'
import { layOutAbout } from '#policies/words/lay-out-repairs'
import type { Block } from '#policies/words/layout'
import type { ChangeOutput } from '#query/review/printed-result'
import { resultOfChange } from '#query/review/review-result'
import type { ExitCode } from '../command'
import type { Io } from '../io'
import { isDataFormat } from '../output'
import { printReport } from '../print-report'
import { version } from '../version'
import type { JudgedChange } from './judge-change'
import { screenWriterOf, statuses, writerOf } from './print-review'

/** `clusters` is empty unless the change touches one of several. */
export function printChange(
  io: Io,
  changes: readonly JudgedChange[],
  clusters: readonly ChangedCluster[],
  output: string,
): ExitCode {
  const status = worstStatus([...changes.map(({ review }) => review), ...clusters].map((one) => one.status))
  const result = isDataFormat(output) && { ...outputOf(changes, clusters), status }
  const findings = distinct(changes.flatMap(({ warnings }) => warnings))
  const layOut = (): readonly Block[] => {
    const sections = changes.map(({ review, directory, ...layout }) => ({
      title: clusters.some((one) => one.directory === directory) ? directory : 'The directory as a whole',
      status: review.status,
      blocks: layOutChange(review, {
        ...layout,
        directory,
        isWide: output === 'wide',
        isBrief: output === 'text',
        isPullRequest: output === 'markdown',
        about: layOutAbout(version, process.env.PORTOLAN_HOMEPAGE || undefined),
      }),
    }))
    if (clusters.length === 0) return sections.flatMap(({ blocks }) => blocks)
    return layOutChangedClusters(status, clusters, sections)
  }
  const write = output === 'text' ? screenWriterOf(io) : writerOf(io, output)
  return printReport(io, { result, findings, status: statuses[status] }, output, () => write(layOut()))
}

/** The items, policies, account and findings are those of all clusters. The other fields are those of the first with a record. */
function outputOf(changes: readonly JudgedChange[], clusters: readonly ChangedCluster[]): ChangeOutput {
  const reviews = changes.map(({ review }) => review)
  const main = reviews.find(({ isUnrecorded }) => !isUnrecorded) ?? reviews[0] ?? noChange
  const written = changes.flatMap((change) => change.written)
  if (clusters.length === 0) return { ...resultOfChange(main), written }
  const all = [...new Set([main, ...reviews])]
  return {
    ...resultOfChange({
      ...main,
      items: distinct(
        all.flatMap(({ items }) => items),
        ({ id }) => id,
      ),
      policies: distinct(all.flatMap(({ policies }) => policies)),
      account: distinct(all.flatMap(({ account }) => account)),
      findings: distinct(all.flatMap(({ findings }) => findings)),
    }),
    written,
    clusters: clusters.map((cluster) => {
      const own = changes.find(({ directory }) => directory === cluster.directory)
      return { ...cluster, ...(own && { review: resultOfChange(own.review) }) }
    }),
  }
}

function distinct<Value>(
  values: readonly Value[],
  keyOf = (value: Value): string => JSON.stringify(value),
): readonly Value[] {
  return [...groupBy(values, keyOf).values()].map(([first]) => first)
}
