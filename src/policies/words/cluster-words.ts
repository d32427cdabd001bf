/** The words for a directory that has several clusters. */

import { joinWithLimit } from '#base/text'
import type { ChangedCluster, ListedCluster } from '#policies/review/listed-cluster'
import type { ReviewStatus } from '#policies/review/report-namespace'
import { type Block, field, gap } from './layout'
import { verdictBlock, verdicts } from './summary-words'

/** Puts the list of clusters below the verdict of a first look. `shown` is the directory that the rest is about. */
export function withClusterList(
  blocks: readonly Block[],
  clusters: readonly ListedCluster[],
  shown: string | undefined,
): readonly Block[] {
  if (clusters.length === 0) return blocks
  const intro = clusters.some(({ directory }) => directory === shown)
    ? `This is the review of ${shown}, one of ${clusters.length} clusters.`
    : 'Several directories deploy the same objects, and this review reads only one version of each.'
  const commands = clusters.map(
    ({ directory, status, command }): Block => ({
      kind: 'commands',
      label: '',
      intro: status === undefined ? `${directory}:` : `${directory} is ${verdicts[status].verdict}:`,
      commands: [command],
    }),
  )
  return [...blocks.slice(0, 1), ...field('Clusters', [intro]), ...commands, gap, ...blocks.slice(1)]
}

/** The layout of the change in one directory. */
type ClusterSection = { readonly title: string; readonly status: ReviewStatus; readonly blocks: readonly Block[] }

export function layOutChangedClusters(
  status: ReviewStatus,
  clusters: readonly ChangedCluster[],
  sections: readonly ClusterSection[],
): readonly Block[] {
  const touched = clusters.filter(({ change }) => change !== 'none')
  const lines = [...touched.map(wordChangedCluster), ...wordRest(clusters)]
  const list = field('Clusters', lines).map((block) => ({ ...block, isEssential: true }))
  const [only, second] = sections
  if (only?.status === status && second === undefined)
    return [...only.blocks.slice(0, 1), ...list, ...only.blocks.slice(1)]
  return [
    verdictBlock(status, [`The change touches ${namesOf(touched)}.`]),
    ...list,
    ...sections.flatMap(({ title, blocks }): readonly Block[] => [{ kind: 'heading', text: title }, ...blocks]),
  ]
}

function wordChangedCluster({ directory, change, status, record, error }: ChangedCluster): string {
  if (change === 'added') return `${directory} is new, so it has no base. Review it without --base.`
  if (change === 'removed') return `${directory} is removed.`
  if (error !== undefined) return `${directory} changes, and could not be reviewed: ${error}`
  const result = status === undefined ? 'changes' : `is ${verdicts[status].verdict}`
  return `${directory} ${result}${record === 'none' ? ', judged without a record' : ''}.`
}

function wordRest(clusters: readonly ChangedCluster[]): readonly string[] {
  const untouched = clusters.filter(({ change }) => change === 'none')
  const covered = clusters.filter(({ record }) => record === 'covered')
  const possible = clusters.filter(({ record }) => record === 'possible')
  return [
    untouched.length > 0 && `Nothing changes in ${namesOf(untouched)}.`,
    covered.length > 0 && `The record covers ${namesOf(covered)}.`,
    possible.length > 0 &&
      `The record fits ${namesOf(possible)} equally, so it counts for each. To use it for only one, review that directory.`,
  ].filter((line) => line !== false)
}

function namesOf(clusters: readonly ListedCluster[]): string {
  return joinWithLimit(
    clusters.map(({ directory }) => directory),
    5,
  )
}
