/** Lays out the result of `policy compile`, `policy allow` and `policy block`: the result, the files and the next step. */

import { joinWithLimit } from '#base/text'
import { accessFile } from '#policies/access/access-line'
import type { LineLeftOpen } from '#policies/source/check-denials'
import type {
  LabelsDiffer,
  LineConflict,
  LinesReport,
  LineWarning,
  TypedConnection,
} from '#policies/source/lines-report'
import type { LinesSetting } from '#policies/source/lines-setting'
import { decisionsFile } from '#policies/store/decisions'
import type { Block } from './layout'
import { field } from './layout'
import { counted } from './phrases'

export type LinesLayout = Pick<LinesSetting, 'commandOf'> & {
  readonly action:
    | { readonly kind: 'allow' | 'block'; readonly connection: TypedConnection }
    | { readonly kind: 'compile' | 'check' }
  /** The files that were written, or that `--check` would write. */
  readonly paths: readonly string[]
  readonly compileCommand: string
  readonly printCommand: string
  /** Set if CODEOWNERS names the decisions file, and not the access file. */
  readonly lacksCodeOwner?: boolean | undefined
}

export function layOutLines(report: LinesReport, layout: LinesLayout): readonly Block[] {
  const isCheck = layout.action.kind === 'check'
  const lines = [...report.removedLines.map((line) => `- ${line}`), ...report.addedLines.map((line) => `+ ${line}`)]
  const codeBlocks: readonly Block[] =
    lines.length === 0 ? [] : [{ kind: 'field', label: 'Lines', lines: [`${accessFile} changes:`], code: lines }]
  return [
    verdictOf(report, layout),
    ...codeBlocks,
    ...field(isCheck ? 'Would open' : 'Opens', report.opened),
    ...field(isCheck ? 'Would end' : 'Closes', report.closed),
    ...field(
      isCheck ? 'Would deny' : 'Denies',
      report.defaultDenies.map((one) => `all other ${one}`),
    ),
    ...field(isCheck ? 'Outdated' : 'Wrote', layout.paths),
    ...report.conflicts.flatMap((conflict) => layOutConflict(conflict, layout)),
    ...report.warnings.flatMap((warning) =>
      field(warning.kind === 'inside-denial' ? 'Note' : 'Warning', wordWarning(warning, layout)),
    ),
    ...layOutNextStep(report, layout),
  ]
}

function verdictOf({ status, conflicts }: LinesReport, { action, paths }: LinesLayout): Block {
  const block = (verdict: string, text: string): Block => ({
    kind: 'verdict',
    verdict,
    tone: status === 'ready' ? 'good' : 'bad',
    text,
  })
  if (action.kind === 'allow' || action.kind === 'block') {
    const title = action.connection.join(' → ')
    const already = paths.length === 0 ? ' already' : ''
    if (status === 'ready')
      return action.kind === 'allow'
        ? block('ALLOWED', `The files allow ${title}${already}.`)
        : block('BLOCKED', `The files block ${title}${already}.`)
    const isCertain = conflicts.every((conflict) => conflict.kind !== 'rule-admits' || conflict.isCertain)
    return action.kind === 'allow'
      ? block('NOT READY', `The line is stored, but ${title} still fails.`)
      : block('NOT READY', `The denial is stored, but ${title} ${isCertain ? 'still works' : 'may still work'}.`)
  }
  if (conflicts.some(({ kind }) => kind === 'guarantee') && paths.length === 0)
    return block('NOT READY', 'A line conflicts with a guarantee, so no file was changed.')
  if (conflicts.length > 0) return block('NOT READY', `The lines have ${counted(conflicts.length, 'conflict')}.`)
  if (action.kind === 'check' && status !== 'ready') return block('NOT READY', 'The policies do not follow the lines.')
  return block(
    'OK',
    paths.length === 0 || action.kind === 'check'
      ? 'The policies follow the lines.'
      : 'The policies now follow the lines.',
  )
}

function wordLabels({ workload, path, lines }: LabelsDiffer): readonly string[] {
  return [
    `The pods of ${workload} have labels that ${path} lacks, so its rules miss them.`,
    'Add to that file:',
    ...lines,
  ]
}

export function wordConflict(conflict: LineConflict): string {
  if (conflict.kind === 'labels-differ') return wordLabels(conflict).join('\n')
  const title = conflict.connection.join(' → ')
  switch (conflict.kind) {
    case 'end-denies':
      return conflict.line === undefined
        ? `The ${conflict.direction} of ${conflict.namespace} denies ${title}.`
        : `The ${conflict.direction} of ${conflict.namespace} denies ${title}, which ${conflict.line} allows at the other end. If you are removing the connection, delete that line too.`
    case 'ends-open':
      return `No policy isolates the client's egress or the server's ingress of ${title}. Enforce default deny there with portolan policy review.`
    case 'rule-admits':
      return conflict.line === undefined
        ? `${conflict.policy} ${conflict.isCertain ? 'admits' : 'may admit'} ${title}. Narrow its rule at ${conflict.place}.`
        : `The line at ${conflict.line} ${conflict.isCertain ? 'admits' : 'may admit'} ${title}. Delete it, or replace it with narrower lines.`
    default:
      return `The guarantee '${conflict.guarantee}' ${conflict.isCertain ? 'forbids' : 'may forbid'} ${title}, which ${conflict.line} allows. Only an except line in ${decisionsFile} makes an exception.`
  }
}

function layOutConflict(conflict: LineConflict, { action, commandOf }: LinesLayout): readonly Block[] {
  if (conflict.kind === 'labels-differ') return field('Cause', wordLabels(conflict))
  const cause = field('Cause', [wordConflict(conflict)])
  const fix = (intro: string, verb: 'allow' | 'block', label = 'Fix'): Block => ({
    kind: 'commands',
    label,
    intro,
    commands: [commandOf(verb, conflict.connection)],
  })
  if (action.kind === 'allow' || action.kind === 'block') return cause
  if (conflict.kind === 'end-denies')
    return [...cause, fix('Allow it at both ends:', 'allow'), fix('Or block it at both:', 'block', '')]
  return conflict.kind === 'guarantee' ? [...cause, fix('Delete the line, or block the connection:', 'block')] : cause
}

function wordWarning(warning: LineWarning, { compileCommand, lacksCodeOwner }: LinesLayout): readonly string[] {
  switch (warning.kind) {
    case 'labels-differ':
      return wordLabels(warning)
    case 'denial-admitted':
      return [`A line denies ${warning.conflict.connection.join(' → ')}. ${wordConflict(warning.conflict)}`]
    case 'spared':
      return [wordSpared(warning)]
    case 'other-lines':
      return [
        `Other lines of ${warning.namespace} disagree with its policies. To see them, run: ${compileCommand} --check`,
      ]
    case 'end-unread':
      return [`This directory has no policy for ${warning.namespace}, so its ${warning.direction} was not checked.`]
    case 'unchecked':
      return [`${wordUnchecked(warning)} To check that, add the cluster's objects with --from or --context.`]
    case 'inexpressible':
      return [`No line can express the rule of ${warning.policy} at ${warning.place}, so it stays.`]
    case 'inside-denial':
      return [`The wider denial of ${warning.denial} stays, and blocks everything else inside it.`]
    default:
      return wordConversion(warning.paths, lacksCodeOwner === true)
  }
}

function wordUnchecked({
  subject,
  connection: [, server],
}: Extract<LineWarning, { readonly kind: 'unchecked' }>): string {
  if (subject === 'port')
    return `The port of ${server} was not checked. It must be that of the pods, and not that of their Service.`
  return subject === 'mesh'
    ? `The cluster has a service mesh, so ${server} may also need a rule for its tunnel port.`
    : `This network plugin needs the selector of the Service in front of ${server}, which may be another.`
}

export function wordConversion(paths: readonly string[], lacksCodeOwner: boolean): readonly string[] {
  return [
    `${joinWithLimit(paths, 2)} now ${paths.length === 1 ? 'has' : 'have'} format 3. Upgrade Portolan in CI to 0.13.0 before you merge.`,
    ...(lacksCodeOwner
      ? [`CODEOWNERS names only ${decisionsFile}. Denials are now in ${accessFile}, so make that portolan-*.txt.`]
      : []),
  ]
}

function layOutNextStep(
  { status, conflicts, defaultDenies }: LinesReport,
  { action, paths, compileCommand, printCommand }: LinesLayout,
): readonly Block[] {
  if (action.kind === 'check')
    return status === 'ready' || paths.length === 0
      ? []
      : [{ kind: 'commands', label: 'Next', intro: 'Make the policies follow the lines:', commands: [compileCommand] }]
  if (paths.length === 0 || conflicts.length > 0) return []
  if (defaultDenies.length > 0)
    return field('Next', [
      'Commit the files. A new default deny blocks every connection without a line, so check recorded traffic with portolan policy review first.',
    ])
  return [
    {
      kind: 'commands',
      label: 'Next',
      intro: 'Commit the files. To apply them by hand:',
      commands: [`${printCommand} | kubectl apply -f -`],
    },
  ]
}

export function wordSpared({ denial, allowed, place }: LineLeftOpen): string {
  return `The denial of ${denial} leaves ${allowed} open, because ${place} allows that by name. To close it too, delete that line.`
}
