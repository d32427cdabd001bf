/** Lays out the result of `policy import`: the new lines, the policies that stay, and how the cluster loses the old ones. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import { accessFile } from '#policies/access/access-line'
import type { StayReason } from '#policies/import/found-policy'
import type { ImportReport } from '#policies/import/import-report'
import type { LineWarning } from '#policies/source/lines-report'
import { layOutEditedFiles } from './apply-words'
import type { LinesLayout } from './lay-out-lines'
import { layOutFindings } from './lay-out-lines'
import type { Block } from './layout'
import { commandList, field } from './layout'
import { counted, firstLines } from './phrases'
import { verdictBlock } from './summary-words'

export type ImportLayout = Omit<LinesLayout, 'action' | 'paths'> & {
  readonly written: readonly string[]
  readonly deleted: readonly string[]
  /** The options with which kubectl reaches the same cluster. */
  readonly kubectlOptions: string
}

const maxListed = 12

export function layOutImport(report: ImportReport, layout: ImportLayout): readonly Block[] {
  const { addedLines, unmatched, warnings } = report
  const { written, deleted } = layout
  const accessFiles = written.filter((path) => path.endsWith(accessFile))
  const lines: Block = {
    kind: 'field',
    label: 'Lines',
    lines: [`${joinWithLimit(accessFiles, 2)}:`],
    code: firstLines(addedLines, maxListed),
  }
  const others = { ...report, warnings: warnings.filter(({ kind }) => kind !== 'half' && kind !== 'end-absent') }
  return [
    verdictOf(report),
    ...(addedLines.length === 0 ? [] : [lines]),
    ...field(
      'Files',
      written.length === 0
        ? []
        : [`Wrote ${counted(written.length, 'file')}${deleted.length === 0 ? '' : `, and deleted ${deleted.length}`}.`],
    ),
    ...field('Stays', wordStaying(report)),
    ...field('Warning', firstLines(warnings.flatMap(wordHalf), maxListed)),
    ...field('Warning', unmatched.length === 0 ? [] : [`No workload has the labels ${joinWithLimit(unmatched, 5)}.`]),
    ...layOutFindings(others, { ...layout, action: { kind: 'compile' }, paths: written }),
    ...(report.imported.length === 0 || report.conflicts.length > 0 ? [] : layOutNextSteps(report, layout)),
  ]
}

function verdictOf({ status, imported, staying, conflicts }: ImportReport): Block {
  const total = counted(imported.length + staying.length, 'policy', 'policies')
  const done = `${staying.length === 0 ? total : `${imported.length} of ${total}`} became lines. Each end admits exactly what it did.`
  if (status === 'not-ready') {
    const text = imported.length === 0 ? 'No file was changed.' : done
    return verdictBlock(status, [text, `The files have ${counted(conflicts.length, 'conflict')}.`])
  }
  if (imported.length > 0)
    return status === 'ready'
      ? { kind: 'verdict', verdict: 'IMPORTED', tone: 'good', text: done }
      : verdictBlock(status, [done, 'Some lines are unchecked.'])
  const text = staying.length === 0 ? 'There is no handwritten policy.' : `No line can replace the ${total}.`
  return { kind: 'verdict', verdict: 'UNCHANGED', text }
}

function wordStaying({ staying }: ImportReport): readonly string[] {
  const byReason = groupBy(staying, ({ reason, policy }) => wordReason(reason, policy.namespace ?? ''))
  const lines = [...byReason].map(([reason, same]) => {
    const names = same.map(({ policy, place }) => printRef(policy) + (same.length === 1 && place ? ` (${place})` : ''))
    return `${joinWithLimit(names, 3)}: ${reason}`
  })
  return firstLines(lines, maxListed)
}

function wordReason(reason: StayReason, namespace: string): string {
  switch (reason.kind) {
    case 'locked':
      return `${reason.cause}.`
    case 'outside':
      return 'the policies of this namespace are outside the directory. Import the directory that has them.'
    case 'owned':
      return `${reason.owner} has applied it. Import the directory that has its file.`
    case 'no-namespace':
      return 'no file names its namespace. Add metadata.namespace, and import again.'
    case 'not-removable':
      return 'Portolan cannot take it out of its file or kustomization. Move it to a listed YAML file of its own.'
    case 'unsupported-kind':
      return 'only a valid NetworkPolicy or CiliumNetworkPolicy becomes lines.'
    case 'other-kind':
      return `the default deny of ${namespace} is a ${reason.usual}, so its lines compile to that kind.`
    case 'no-default-deny':
      return `${namespace} has no default deny for ${reason.direction}, and no line can isolate single pods. Close it with portolan policy review, and import again.`
    case 'field':
      return `no line can express ${reason.path}.`
    case 'denied':
      return 'a deny line has a connection that it admits.'
    default:
      return reason satisfies never
  }
}

function wordHalf(warning: LineWarning): readonly string[] {
  if (warning.kind !== 'half' || warning.conflict.kind !== 'end-denies') return []
  const { connection, direction, namespace } = warning.conflict
  return [`The rule for ${connection.join(' → ')} allows nothing, because the ${direction} of ${namespace} denies it.`]
}

function layOutNextSteps({ imported }: ImportReport, { deployment, kubectlOptions }: ImportLayout): readonly Block[] {
  const remaining = imported.flatMap(({ policy, mayRemain }) => (mayRemain ? policy : []))
  const commands = [...groupBy(remaining, ({ kind, namespace }) => `${kind} ${namespace}`).values()].map((same) => {
    const [{ kind, namespace = '' }] = same
    const resource = kind === 'NetworkPolicy' ? 'networkpolicies.networking.k8s.io' : 'ciliumnetworkpolicies.cilium.io'
    const names = same.map(({ name }) => shellCommand` ${name}`).join('')
    return `${shellCommand`kubectl -n ${namespace} delete ${resource}`}${names} --ignore-not-found${kubectlOptions}`
  })
  const intro =
    'Once the cluster has the new policies, delete the old ones. Until then, policy block has no effect there. policy apply deletes only those that it has applied itself:'
  return [...(deployment === undefined ? [] : layOutEditedFiles(deployment)), ...commandList('Then', intro, commands)]
}
