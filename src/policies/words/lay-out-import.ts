/** Lays out the result of `policy import`: the new lines, the changed files, the policies that stay, and the next step. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import { accessFile } from '#policies/access/access-line'
import type { ClusterImport, ImportResult } from '#policies/review/import-result'
import type { LineWarning } from '#policies/source/lines-report'
import { layOutEditedFiles } from './apply-words'
import type { LinesLayout } from './lay-out-lines'
import { layOutFindings } from './lay-out-lines'
import type { Block } from './layout'
import { commandList, field, gap } from './layout'
import { counted, firstLines } from './phrases'
import { wordStayReason } from './stay-words'
import { verdictBlock } from './summary-words'

export type ImportLayout = {
  readonly isDryRun: boolean
  readonly settingOf: (directory: string) => Pick<LinesLayout, 'commandOf' | 'compileCommand'>
}

const maxListed = 12

export function layOutImport(result: ImportResult, layout: ImportLayout): readonly Block[] {
  const { clusters, undeployed } = result
  const separator = clusters.length > 1 ? [gap] : []
  const commands = clusters.flatMap(({ staying }) =>
    staying.flatMap(({ reason }) => (reason.kind === 'shared' ? reason.command : [])),
  )
  const isDone = !layout.isDryRun && clusters.every(({ conflicts }) => conflicts.length === 0)
  return [
    verdictOf(result, layout),
    ...clusters.flatMap((cluster) => [...separator, ...layOutCluster(cluster, result, layout)]),
    ...separator,
    ...layOutFiles(result, layout),
    ...field('Later', wordLaterEffects(result)),
    ...field(
      'Left out',
      undeployed.length === 0
        ? []
        : [
            `Nothing in the manifests of the cluster is known to deploy ${joinWithLimit(undeployed, 3)}.`,
            'If the cluster runs such a directory, add it with policy init --manifests, and import again.',
          ],
    ),
    ...(isDone ? layOutNextSteps(clusters.filter(({ imported }) => imported.length > 0)) : []),
    ...commandList('Finish', 'To import the shared files, name every cluster that deploys them:', [
      ...new Set(commands),
    ]),
  ]
}

function verdictOf({ status, clusters }: ImportResult, { isDryRun }: ImportLayout): Block {
  const [imported, staying, conflicts] = [
    clusters.flatMap((one) => one.imported).length,
    clusters.flatMap((one) => one.staying).length,
    clusters.flatMap((one) => one.conflicts).length,
  ]
  const total = counted(imported + staying, 'policy', 'policies')
  const done = `${staying === 0 ? total : `${imported} of ${total}`} ${isDryRun ? 'would become' : 'became'} lines. Each end admits exactly what it did.`
  const sentences = imported === 0 ? ['No file was changed.'] : [done, ...(isDryRun ? ['Nothing was written.'] : [])]
  if (conflicts > 0) return verdictBlock(status, [...sentences, `The files have ${counted(conflicts, 'conflict')}.`])
  if (imported === 0) {
    const text =
      staying === 0 ? 'There is no handwritten policy.' : `${staying === 1 ? 'The policy stays' : `All ${total} stay`}.`
    return { kind: 'verdict', verdict: 'UNCHANGED', text: `Nothing was imported. ${text}` }
  }
  if (status !== 'ready') return verdictBlock(status, [...sentences, 'Some lines are unchecked.'])
  return { kind: 'verdict', verdict: isDryRun ? 'DRY RUN' : 'IMPORTED', tone: 'good', text: sentences.join(' ') }
}

function layOutCluster(
  cluster: ClusterImport,
  result: ImportResult,
  { isDryRun, settingOf }: ImportLayout,
): readonly Block[] {
  const { directory, addedLines, accessFiles, unmatched, warnings, imported, moved, absentFiles, unreadFiles } = cluster
  const limit = isDryRun ? Number.POSITIVE_INFINITY : maxListed
  const lines: Block = {
    kind: 'field',
    label: 'Lines',
    lines: [
      accessFiles.length > 2 ? `${accessFiles.length} files named ${accessFile}:` : `${accessFiles.join(' and ')}:`,
    ],
    code: firstLines(addedLines, limit),
  }
  const others = { ...cluster, warnings: warnings.filter(({ kind }) => kind !== 'half' && kind !== 'end-absent') }
  const paths = [...result.created, ...result.edited]
  return [
    ...field('Cluster', imported.length > 0 || result.clusters.length > 1 ? [wordCluster(cluster)] : []),
    ...(addedLines.length === 0 ? [] : [lines]),
    ...field('Stays', firstLines(wordStaying(cluster), limit)),
    ...field(
      'Moves',
      firstLines(
        moved.map(({ from, to }) => `${to} gets the rules that ${from} had, because a namespace has one folder.`),
        limit,
      ),
    ),
    ...field(
      'Unproved',
      absentFiles.length === 0
        ? []
        : [
            `The repository lacks ${joinWithLimit(absentFiles, 3)}, so the proof covers only the other files. Other commands need it to render the cluster.`,
          ],
    ),
    ...field(
      'Unread',
      firstLines(
        unreadFiles.map(({ file, reason }) => `${file}: ${reason}`),
        limit,
      ),
    ),
    ...field('Warning', firstLines(warnings.flatMap(wordHalf), limit)),
    ...field('Warning', unmatched.length === 0 ? [] : [`No workload has the labels ${joinWithLimit(unmatched, 5)}.`]),
    ...layOutFindings(others, {
      ...settingOf(directory),
      directory,
      action: { kind: 'compile' },
      paths,
      deployment: undefined,
    }),
  ]
}

function wordCluster({ directory, manifests, imported }: ClusterImport): string {
  const name = directory === '.' ? 'This directory' : directory
  if (manifests === undefined || imported.length === 0) return name
  return `${name} is marked as the directory of the cluster${manifests.length === 0 ? '' : ` that runs ${joinWithLimit(manifests, 3)}`}.`
}

function wordStaying({ staying }: ClusterImport): readonly string[] {
  const byReason = groupBy(staying, ({ reason, policy }) => wordStayReason(reason, policy.namespace ?? ''))
  return [...byReason].map(([reason, same]) => {
    const names = same.map(({ policy, place }) => printRef(policy) + (same.length === 1 && place ? ` (${place})` : ''))
    return `${joinWithLimit(names, 3)}: ${reason}`
  })
}

function wordHalf(warning: LineWarning): readonly string[] {
  if (warning.kind !== 'half' || warning.conflict.kind !== 'end-denies') return []
  const { connection, direction, namespace } = warning.conflict
  return [`The rule for ${connection.join(' → ')} allows nothing, because the ${direction} of ${namespace} denies it.`]
}

/** The new files are many, and are Portolan's. The user's own files are named. */
function layOutFiles({ created, edited, deleted }: ImportResult, { isDryRun }: ImportLayout): readonly Block[] {
  if (isDryRun) return [...field('Create', created), ...field('Edit', edited), ...field('Delete', deleted)]
  return [
    ...field('Created', created.length === 0 ? [] : [counted(created.length, 'file')]),
    ...field('Edited', firstLines(edited, 5)),
    ...field('Deleted', firstLines(deleted, 5)),
  ]
}

/** Today's deployers render what they did, but a later manifest or application can fare differently. */
function wordLaterEffects({ newListings, basesWithoutDeny }: ImportResult): readonly string[] {
  return [
    ...firstLines(
      newListings.map(
        (path) => `${path} is new. A manifest that you add beside it is deployed only if you list it there.`,
      ),
      maxListed,
    ),
    ...firstLines(
      basesWithoutDeny.map(
        (path) =>
          `${path} loses its default deny. A new application or overlay that includes it is open until you close it with portolan policy review.`,
      ),
      maxListed,
    ),
  ]
}

/** Each cluster needs its own context, so their commands are never chained. */
function layOutNextSteps(clusters: readonly ClusterImport[]): readonly Block[] {
  const [only, second] = clusters
  const isByHand = clusters.some(({ deployment }) => deployment.enforce.length > 0)
  const remaining = clusters.flatMap(({ imported }) => imported.filter(({ mayRemain }) => mayRemain))
  const old = counted(remaining.length, 'old policy', 'old policies')
  const deleting = isByHand
    ? `policy apply deletes the ${old} from the cluster, after the new ones exist.`
    : `Nothing prunes ${old}. Run policy apply once the cluster has the new ones, and it deletes them.`
  const note = field('Note', remaining.length === 0 ? [] : [deleting])
  if (only === undefined || second === undefined) return only ? [...layOutEditedFiles(only.deployment), ...note] : []
  const steps = clusters.flatMap(({ directory, deployment: { due, enforce, bridge } }) => {
    const owners = joinWithLimit([...new Set(due.flatMap(({ by }) => by))], 3)
    const intro =
      enforce.length > 0
        ? `Apply ${directory} with the context of its cluster:`
        : `${owners} deploys ${directory} after the merge. So that no call is cut meanwhile, start a trial first, and end it afterwards with --end-trial:`
    const commands = [
      shellCommand`portolan policy init ${directory}`,
      ...(enforce.length > 0 ? enforce : (bridge?.start ?? [])),
    ]
    return commandList(
      '',
      intro,
      commands.map((command) => `${command} --context CONTEXT`),
    )
  })
  return [...field('Next', ['Commit the files.']), ...steps, ...note]
}
