/** Lays out the result of `policy compile`, `policy allow` and `policy block`: the result, the files and the next step. */

import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import { accessFile } from '#policies/access/access-line'
import type { LineConflict, LineLeftOpen, LookupFails, TypedConnection, WrongEnd } from '#policies/check/verdict'
import { lacksOwnRule } from '#policies/check/verdict'
import { withPlainArrows } from '#policies/patterns/typed-text'
import type { LinesReport, LineWarning } from '#policies/source/lines-report'
import type { LinesSetting } from '#policies/source/lines-setting'
import { decisionsFile } from '#policies/store/decisions'
import { layOutEditedFiles, layOutUndeployed } from './apply-words'
import {
  settlingAdvice,
  wordAdmittingRule,
  wordConflict,
  wordFailingWay,
  wordLabels,
  wordReasonOfDoubt,
  wordSettling,
} from './conflict-words'
import type { Block } from './layout'
import { field } from './layout'
import {
  hasStayingLines,
  layOutLackedLine,
  layOutLaterRemovals,
  layOutStayingLine,
  layOutTrialStep,
  type TrialCommands,
  wordRemoval,
  wordUncheckedSelector,
} from './lifecycle-words'
import { counted } from './phrases'
import { verdicts } from './summary-words'

export type LinesAction =
  | { readonly kind: 'allow' | 'block'; readonly connection: TypedConnection }
  | { readonly kind: 'remove'; readonly connection: TypedConnection }
  | { readonly kind: 'remove-workload'; readonly workload: string; readonly oldLabels?: string | undefined }
  /** Each is `OLD=NEW`. */
  | { readonly kind: 'rename'; readonly renamings: readonly string[]; readonly oldLabels?: string | undefined }
  | { readonly kind: 'close'; readonly namespaces: readonly string[] }
  | { readonly kind: 'compile' | 'check' | 'close-cluster' }

export type LinesLayout = Pick<LinesSetting, 'commandOf'> & {
  readonly action: LinesAction
  /** As the user named it. */
  readonly directory: string
  /** The files that were written, or that `--check` would write. */
  readonly paths: readonly string[]
  readonly editedNamespaces?: readonly string[]
  /** Those of `paths` that were deleted. */
  readonly deletedPaths?: readonly string[]
  readonly compileCommand: string
  /** Set if `namespace *` has closed the namespaces of `--close` already. */
  readonly wasClosed?: boolean
  /** How the changed policies are deployed. */
  readonly deployment: Parameters<typeof layOutEditedFiles>[0] | undefined
  /** Set if CODEOWNERS names the decisions file, and not the access file. */
  readonly lacksCodeOwner?: boolean | undefined
}

const warningLabels: Partial<Record<LineWarning['kind'], string>> = {
  'inside-denial': 'Note',
  subtracted: 'Note',
  'part-stays': 'Note',
  'policies-deleted': 'Note',
  resolved: 'Resolved',
  unchecked: 'Unchecked',
  unevaluated: 'Unchecked',
  possible: 'Unchecked',
  unread: 'Unchecked',
  'selector-unchecked': 'Unchecked',
  'selector-unmatched': 'Unchecked',
}

export function layOutLines(
  report: LinesReport,
  layout: LinesLayout & { readonly trialCommands: TrialCommands },
): readonly Block[] {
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
    ...field('Cluster', report.clusterDefault ? [wordClusterDefault(report.clusterDefault, isCheck)] : []),
    ...field(
      isCheck ? 'Outdated' : 'Wrote',
      layout.paths.filter((path) => !layout.deletedPaths?.includes(path)),
    ),
    ...field('Deleted', layout.deletedPaths ?? []),
    ...layOutFindings(report, layout),
    ...(layout.action.kind === 'close'
      ? layOutTrialStep(report, layout.action.namespaces, layout)
      : layOutNextStep(report, layout)),
    ...layOutLaterRemovals(report, layout.directory, layout.action.kind === 'rename' ? layout.action : undefined),
  ]
}

function wordClusterDefault(cause: NonNullable<LinesReport['clusterDefault']>, isCheck: boolean): string {
  if (isCheck) return wordConflict({ kind: 'default-differs', namespace: '*', cause }).join(' ')
  return cause === 'left'
    ? 'The namespaces without a line will be open again, and so will each future one.'
    : 'Every namespace that is not exempt denies all traffic without a line, except DNS. So does each future one.'
}

export function layOutFindings(
  { conflicts, warnings }: Pick<LinesReport, 'conflicts' | 'warnings'>,
  layout: LinesLayout,
): readonly Block[] {
  return [
    ...conflicts.flatMap((conflict) => layOutConflict(conflict, layout)),
    ...warnings.flatMap((warning) => layOutWarning(warning, layout)),
    ...field('Note', wordAbsentEnds(warnings.flatMap((warning) => (warning.kind === 'end-absent' ? warning.end : [])))),
  ]
}

function wordAbsentEnds(ends: readonly string[]): readonly string[] {
  if (ends.length === 0) return []
  const applying = ends.length === 1 ? 'The line applies' : 'The lines apply'
  return [`The input has no pod of ${joinWithLimit(ends, 8)}. ${applying} to any that appears.`]
}

function verdictOf(report: LinesReport, { action, paths }: LinesLayout): Block {
  const { status, conflicts, warnings } = report
  const block = (verdict: string, text: string): Block => ({
    kind: 'verdict',
    verdict,
    tone: verdicts[status].tone,
    text,
  })
  if (action.kind === 'allow' || action.kind === 'block') {
    const meant = warnings.find((warning) => warning.kind === 'resolved')?.meant
    const title = meant === undefined ? action.connection.join(' → ') : withPlainArrows(meant)
    const already = paths.length === 0 ? ' already' : ''
    const apart = warnings.some(({ kind }) => kind === 'subtracted') ? ', apart from the denied addresses' : ''
    if (status === 'ready' && warnings.some(({ kind }) => kind === 'end-absent'))
      return block('STORED', `The ${action.kind === 'allow' ? 'line' : 'denial'} for ${title} matches no known pod.`)
    if (report.isRefused)
      return block(
        'NOT READY',
        `No file was changed, because ${title} would still ${action.kind === 'allow' ? 'fail' : 'work'}.`,
      )
    const blocks =
      action.kind === 'allow'
        ? {
            ready: block('ALLOWED', `The files allow ${title}${already}${apart}.`),
            'not-ready': block('NOT READY', `The line is stored, but ${title} still fails.`),
            unknown: block('UNKNOWN', `The line is stored, but ${title} may still fail.`),
          }
        : {
            ready: block('BLOCKED', `The files block ${title}${already}.`),
            'not-ready': block('NOT READY', `The denial is stored, but ${title} still works.`),
            unknown: block('UNKNOWN', `The denial is stored, but ${title} may still work.`),
          }
    return blocks[status]
  }
  if (action.kind === 'remove') return block(...wordRemoval(action.connection, report, paths.length > 0))
  if (report.isRefused) return block('NOT READY', 'The files conflict with a guarantee, and no file was changed.')
  if (conflicts.length > 0) return block('NOT READY', `The lines have ${counted(conflicts.length, 'conflict')}.`)
  if (action.kind === 'remove-workload' && hasStayingLines(warnings))
    return block('NOT READY', `A line still selects the labels of ${action.workload}.`)
  if (status === 'not-ready') return block('NOT READY', 'The policies do not follow the lines.')
  if (status === 'ready' && action.kind === 'remove-workload')
    return block('REMOVED', `The files have no line or rule for ${action.workload} any more.`)
  if (warnings.some(({ kind }) => kind === 'selector-unmatched') && action.kind === 'remove-workload')
    return block('UNKNOWN', `No line names ${action.workload} any more, but one may still select its labels.`)
  const follows = `The policies ${paths.length === 0 || action.kind === 'check' ? '' : 'now '}follow the lines`
  return status === 'ready'
    ? block('OK', `${follows}.`)
    : block('UNKNOWN', `${follows}, but the files do not show that every line has its effect.`)
}

function layOutConflict(conflict: LineConflict, layout: LinesLayout): readonly Block[] {
  const { action, commandOf, directory, compileCommand } = layout
  if (action.kind === 'remove' && conflict.kind === 'rule-admits')
    return field('Cause', [wordAdmittingRule(conflict, false)])
  const cause = field('Cause', wordConflict(conflict))
  if (!('connection' in conflict)) return cause
  const fix = (intro: string, verb: 'allow' | 'block', label = 'Fix'): Block => ({
    kind: 'commands',
    label,
    intro,
    commands: [commandOf(verb, conflict.connection)],
  })
  if (conflict.kind === 'successor-lacks') return [...cause, ...layOutLackedLine(conflict, directory)]
  if (conflict.kind === 'end-denies' && conflict.isClosedByDefault) {
    const commands = [
      compileCommand + shellCommand` --close ${conflict.namespace}`,
      commandOf('allow', conflict.connection),
    ]
    return [...cause, { kind: 'commands', label: 'Fix', intro: 'Give it lines, and allow the call there:', commands }]
  }
  if (conflict.kind === 'wrong-end') return [...cause, ...layOutMeant(conflict, commandOf)]
  if (conflict.kind === 'lookup-fails') return [...cause, ...layOutQueries(conflict, commandOf)]
  if (action.kind === 'block' && conflict.kind === 'rule-admits' && conflict.line !== undefined && conflict.admitted) {
    const intro = 'Remove that line, with the lines inside it. Then allow what must still work, and block again:'
    return [...cause, { kind: 'commands', label: 'Fix', intro, commands: [commandOf('remove', conflict.admitted)] }]
  }
  if ('connection' in action) return cause
  if (lacksOwnRule(conflict))
    return [...cause, fix('Allow it at both ends:', 'allow'), fix('Or block it at both:', 'block', '')]
  return conflict.kind === 'guarantee' && conflict.policy === undefined
    ? [...cause, fix('Delete the line, or block the connection:', 'block')]
    : cause
}

function layOutQueries({ queries }: LookupFails, commandOf: LinesLayout['commandOf']): readonly Block[] {
  const commands = queries.map((query) => commandOf('allow', query))
  return commands.length === 0 ? [] : [{ kind: 'commands', label: 'Fix', intro: 'Allow its DNS queries:', commands }]
}

function layOutMeant({ verb, meant }: WrongEnd, commandOf: LinesLayout['commandOf']): readonly Block[] {
  if (verb === 'never') return []
  return [{ kind: 'commands', label: 'Fix', intro: `To ${verb} that call:`, commands: [commandOf(verb, meant)] }]
}

function layOutWarning(warning: LineWarning, layout: LinesLayout): readonly Block[] {
  if (warning.kind === 'former-stays' || warning.kind === 'end-absent') return []
  if (warning.kind === 'line-stays') return layOutStayingLine(warning.connection, layout.directory)
  if (layout.action.kind === 'remove' && warning.kind === 'possible' && warning.conflict.kind === 'rule-admits')
    return field('Unchecked', [wordAdmittingRule(warning.conflict, false), settlingAdvice])
  const found = warning.kind === 'possible' ? warning.conflict : undefined
  const settling = 'settledBy' in warning ? (warning.settledBy ?? []) : []
  return [
    ...field(warningLabels[warning.kind] ?? 'Warning', wordWarning(warning, layout)),
    ...settling.map((one): Block => ({ kind: 'field', label: '', lines: [wordSettling(one)], code: [one.line] })),
    ...(found?.kind === 'wrong-end' ? layOutMeant(found, layout.commandOf) : []),
    ...(found?.kind === 'lookup-fails' ? layOutQueries(found, layout.commandOf) : []),
  ]
}

function wordWarning(
  warning: Exclude<LineWarning, { readonly kind: 'former-stays' | 'end-absent' | 'line-stays' }>,
  { compileCommand, lacksCodeOwner }: LinesLayout,
): readonly string[] {
  switch (warning.kind) {
    case 'labels-differ':
      return wordLabels(warning)
    case 'resolved':
      return [
        `Policies see ${withPlainArrows(warning.typed)} as ${withPlainArrows(warning.meant)}, so the line has that.`,
      ]
    case 'way-fails':
      return [wordFailingWay(warning)]
    case 'unfinished':
      return wordConflict(warning)
    case 'half':
      return wordConflict(warning.conflict)
    case 'labels-shared':
      return [
        `The rules for ${warning.end} also apply to ${joinWithLimit(warning.others, 5)}, because no label tells their pods apart. To separate them, give the pods of ${warning.end} a label of their own.`,
      ]
    case 'port-unnamed':
      return [
        `No pod of ${warning.server} has a port named ${warning.port}, so the rule for that port admits nothing.`,
        ...(warning.names.length === 0 ? [] : [`Its named ports: ${joinWithLimit(warning.names, 8)}.`]),
      ]
    case 'spared':
      return [wordSpared(warning)]
    case 'subtracted':
      return [`The denial of ${warning.denial.join(' → ')} stays, so the rule leaves out its addresses.`]
    case 'part-stays':
      return [`The line at ${warning.place} stays, and allows ${warning.allowed.join(' → ')}.`]
    case 'other-lines':
      return [
        `Other lines of ${warning.namespace} disagree with its policies. To see them, run: ${compileCommand} --check`,
      ]
    case 'end-unread':
      return [`This directory has no policy for ${warning.namespace}, so its ${warning.direction} was not checked.`]
    case 'unchecked':
    case 'unevaluated':
    case 'possible':
      return wordReasonOfDoubt(warning)
    case 'unread':
      return [`${warning.message}. The result depends on it, so ${warning.hint}, and repeat the command.`]
    case 'inexpressible':
      return [`No line can express the rule of ${warning.policy} at ${warning.place}, so it stays.`]
    case 'inside-denial':
      return [`The wider denial of ${warning.denial} stays, and blocks everything else inside it.`]
    case 'dns-assumed':
      return [
        `No cluster was read, so ${joinWithLimit(warning.paths, 2)} assumes that cluster DNS is kube-system/k8s-app=kube-dns.`,
        'If it is elsewhere, as with OpenShift or a cache on each node, delete the platform line, and compile with --context.',
      ]
    case 'selector-unchecked':
      return wordUncheckedSelector(warning)
    case 'selector-unmatched':
      return [
        `A line selects ${warning.selector}, which matches no pod. The input does not show whether it matched ${warning.former}.`,
        'Repeat the command with --old-labels and the labels of its pods.',
      ]
    case 'call-refused':
      return [`A setting declares ${withPlainArrows(warning.call)}, which got no line: ${warning.problem}`]
    case 'policies-deleted':
      return [
        `${joinWithLimit(warning.policies, 3)} had no rule left. policy apply deletes such a policy from the cluster, and kubectl apply does not.`,
      ]
    case 'copy-shared':
      return [
        `Another cluster shares the default deny of ${warning.namespace}, so it does not carry this cluster's decisions, and they raise no alert.`,
        "For the alerts, move the default deny into each cluster's directory.",
      ]
    case 'comments-dropped':
      return [wordLostComments(warning.paths)]
    default:
      return wordConversion(warning.paths, lacksCodeOwner === true)
  }
}

export function wordLostComments(paths: readonly string[]): string {
  return `Your comments inside the spec of ${joinWithLimit(paths, 2)} are gone, because Portolan prints that part whole. A comment above the policy stays.`
}

export function wordConversion(paths: readonly string[], lacksCodeOwner: boolean): readonly string[] {
  return [
    `${joinWithLimit(paths, 2)} now ${paths.length === 1 ? 'has' : 'have'} format 3. Upgrade Portolan in CI to 0.15.0 before you merge.`,
    ...(lacksCodeOwner
      ? [`CODEOWNERS names only ${decisionsFile}. Denials are now in ${accessFile}, so make that portolan-*.txt.`]
      : []),
  ]
}

function layOutNextStep(
  { status, conflicts, warnings, defaultDenies, clusterDefault }: LinesReport,
  { action, paths, compileCommand, deployment }: LinesLayout,
): readonly Block[] {
  if (action.kind === 'check')
    return status === 'ready' || paths.length === 0
      ? []
      : [{ kind: 'commands', label: 'Next', intro: 'Make the policies follow the lines:', commands: [compileCommand] }]
  if (paths.length === 0 || conflicts.length > 0 || warnings.some(({ kind }) => kind === 'unfinished')) return []
  if (defaultDenies.length > 0)
    return [
      ...layOutUndeployed(deployment),
      ...field('Next', [
        'Commit the files. A new default deny blocks every connection without a line, so check recorded traffic with portolan policy review first.',
      ]),
    ]
  if (deployment === undefined) return []
  const permit = (command: string): string =>
    clusterDefault === 'left' && command.startsWith('portolan ') ? `${command} --open '*'` : command
  return layOutEditedFiles({ ...deployment, enforce: deployment.enforce.map(permit) })
}

export function wordSpared({ denial, allowed, place }: LineLeftOpen): string {
  return `The denial of ${denial} leaves ${allowed} open, because ${place} allows that by name. To close it too, delete that line.`
}
