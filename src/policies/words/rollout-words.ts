/** The plan of `policy apply` in sentences, and the way forward from each refusal. */

import { groupBy } from '#base/group-by'
import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import { allConnectionsLabel, showConnections } from '#network/policy/connection-text'
import { accessFile } from '#policies/access/access-line'
import type { PairChange, PairChanges } from '#policies/apply/compare-access'
import type { ApplyRefusal } from '#policies/apply/find-refusals'
import type { OpenTrial } from '#policies/apply/list-open-trials'
import type { AdmittedDecision, ReportedChange, RolloutReport } from '#policies/apply/rollout-report'
import { type Block, commandList, field } from './layout'
import { counted, dayOf, firstLines } from './phrases'
import { wordJobDelay } from './trial-words'

export type RolloutLayout = {
  readonly cluster: string
  /** The name of this directory as an owner. */
  readonly owner: string
  /** Returns this command with other flags. Without `namespaces`, it keeps those of `-n`. */
  readonly commandWith: (flags: string, namespaces?: readonly string[]) => string
  /** Returns the review of this directory and cluster with these flags. */
  readonly reviewWith: (flags: string) => string
  /** The options that name the cluster to kubectl. */
  readonly clusterFlags: string
  readonly isWide: boolean
}

const maxListed = 5

export function layOutRollout(report: RolloutReport, layout: RolloutLayout): readonly Block[] {
  const { changes, trial, opens, closes } = report
  const own = changes.filter(({ deployer }) => deployer === undefined)
  const listOf = (
    label: string,
    action: ReportedChange['action'],
    orElse: readonly string[] = [],
  ): readonly Block[] => {
    const names = own.flatMap((change) => (change.action === action ? change.policy : []))
    return field(label, names.length === 0 ? orElse : [listPolicies(names, layout)])
  }
  const hasEffect = changes.length + report.steps.length > 0
  const closing = wordPairs(closes, layout)
  const isDeferred = trial.kind === 'start' && closes.count > 0
  return [
    ...report.trials.flatMap((open) => (open.kind === 'own' ? layOutOwnTrial(open, report, layout) : [])),
    ...field('Cluster', [layout.cluster]),
    ...field('Cuts', wordCutCalls(report, layout)),
    ...field('Opens', hasEffect ? wordPairs(opens, layout) : []),
    ...field(
      'Closes',
      hasEffect ? [...(isDeferred ? ['nothing during the trial, and at its end:'] : []), ...closing] : [],
    ),
    ...listOf('Create', 'create'),
    ...listOf('Update', 'update'),
    ...listOf('Adopt', 'adopt'),
    ...listOf('Delete', 'delete', hasEffect ? ['nothing'] : []),
    ...field('Deployed', wordDeployed(changes, layout)),
    ...field('Bridge', wordBridge(report)),
    ...field('Jobs', wordJobDelay(report.jobDelay ?? undefined)),
    ...layOutStrays(report, layout),
    ...field('Others', wordUnmanaged(report, layout)),
    ...report.trials.flatMap((open) => layOutOtherTrial(open, layout)),
    ...layOutAccess(report, layout),
  ]
}

/** What keeps the namespaces from having the access of the files, each with its remedy. */
function layOutAccess(report: RolloutReport, layout: RolloutLayout): readonly Block[] {
  const { deferred, admitted, opening, ignored, conflicts, doubts } = report
  const { commandWith, reviewWith, isWide } = layout
  const shown = (lines: readonly string[]): readonly string[] => firstLines(lines, isWide ? lines.length : maxListed)
  const [byOthers, byFirstTrial, byWorkloadTrial] = [undefined, 'first', 'workload'].map((trial) =>
    admitted.filter((one) => one.trial === trial),
  )
  const passing = (found: readonly AdmittedDecision[] = [], cause?: string): readonly string[] =>
    shown(
      found.map(
        ({ example, policies }) =>
          `The files forbid ${example}, and it passes through ${cause ?? listPolicies(policies, layout)}.`,
      ),
    )
  const withRemedy = (lines: readonly string[], intro: string, ...commands: readonly string[]): readonly Block[] =>
    lines.length === 0
      ? []
      : [
          ...field('Still open', lines),
          ...(commands.length === 0 ? field('', [intro]) : commandList('', intro, commands)),
        ]
  const openings = opening.map(
    ({ policy, admits }) => `${listPolicies([policy], layout)} admits ${joinWithLimit(admits, 2)}.`,
  )
  return [
    ...field('Not yet', shown(deferred.map(({ decision }) => `${decision} is blocked only once the trial has ended.`))),
    ...withRemedy(passing(byOthers), 'Delete or narrow those policies, which are not in the files.'),
    ...withRemedy(
      passing(byFirstTrial, 'the first trial'),
      'To block it now, add --end-trial. To leave it open during the trial, renew that:',
      commandWith('--trial 7d'),
    ),
    ...withRemedy(passing(byWorkloadTrial, 'the trial of a workload'), 'End that trial, or delete the denial.'),
    ...withRemedy(
      shown(openings),
      'The files do not open that. Delete or narrow the policy, or accept it:',
      reviewWith([...new Set(opening.map(({ id }) => `--allow ${id}`))].join(' ')),
    ),
    ...field('Ignored', ignored === null ? [] : [`${ignored.reason}.`, `To enforce the policies, ${ignored.fix}.`]),
    ...field('Conflict', conflicts),
    ...field('Unknown', doubts),
  ]
}

function listPolicies(keys: readonly string[], { isWide }: RolloutLayout): string {
  const names = keys.map((key) => key.replace(/^NetworkPolicy /, ''))
  return joinWithLimit(names, isWide ? names.length : maxListed)
}

function wordPairs({ count, listed }: PairChanges, { isWide }: RolloutLayout): readonly string[] {
  const shown = isWide ? listed : listed.slice(0, maxListed)
  const rest = count - shown.length
  const more = `and ${counted(rest, 'more pair')}${isWide ? '' : ' (-o wide lists them)'}`
  return count === 0 ? ['nothing'] : [...shown.map(wordPair), ...(rest > 0 ? [more] : [])]
}

function wordCutCalls({ cutCalls, trial, trials }: RolloutReport, { isWide }: RolloutLayout): readonly string[] {
  if (cutCalls.length === 0) return []
  const isDeferred = trial.kind === 'start' || trials.some(({ kind, fate }) => kind === 'own' && fate !== 'ends')
  const lines = [...cutCalls]
    .sort((a, b) => Number(a.isDecided) - Number(b.isDecided))
    .map(({ call, isDecided }) => (isDecided ? `${call}, as you decided` : call))
  return [
    `These calls work today, and a manifest declares them. They fail ${isDeferred ? 'once the trial has ended' : 'afterward'}:`,
    ...firstLines(lines, isWide ? lines.length : maxListed),
  ]
}

function wordPair({ client, server, ports }: PairChange): string {
  return `${client} → ${server}${ports === allConnectionsLabel ? '' : ` (${showConnections(ports)})`}`
}

function wordDeployed(changes: readonly ReportedChange[], layout: RolloutLayout): readonly string[] {
  return [...groupBy(changes, ({ deployer }) => deployer)].flatMap(([deployer, same]) => {
    const names = listPolicies(
      same.map(({ policy }) => policy),
      layout,
    )
    return deployer === undefined ? [] : `${deployer} has not deployed the present version of ${names}.`
  })
}

function wordBridge({ bridge: { created, leftOver }, trial, inexactNamespaces }: RolloutReport): readonly string[] {
  const period = trial.kind === 'start' ? `until you end the trial, which is due on ${dayOf(trial.until)}` : 'meanwhile'
  return [
    created > 0 && `${counted(created, 'temporary policy keeps', 'temporary policies keep')} today's access ${period}.`,
    leftOver > 0 &&
      `An earlier run has left ${counted(leftOver, 'temporary policy', 'temporary policies')}. This one finishes its work.`,
    inexactNamespaces.length > 0 &&
      `In ${joinWithLimit(inexactNamespaces, 3)}, it covers the present workloads. A later pod with other labels can get the new policies at once.`,
  ].filter((sentence) => sentence !== false)
}

function wordTrial({ subjects, until, isOverdue }: OpenTrial): string {
  const date = until === null ? 'without a date' : `${isOverdue ? 'overdue since' : 'until'} ${dayOf(until)}`
  return `${joinWithLimit(subjects, maxListed)}, ${date}.`
}

function layOutOwnTrial(open: OpenTrial, { trial }: RolloutReport, { commandWith }: RolloutLayout): readonly Block[] {
  if (trial.kind === 'start' || open.fate === 'ends')
    return field('On trial', [
      `${wordTrial(open)} ${trial.kind === 'start' ? `This renews it until ${dayOf(trial.until)}.` : 'This ends it.'}`,
    ])
  const intro = `${wordTrial(open)} The trial stays, so what it allows is not blocked yet. To end it:`
  return [{ kind: 'commands', label: 'On trial', intro, commands: [commandWith('--end-trial')] }]
}

function layOutOtherTrial(open: OpenTrial, { clusterFlags, owner, commandWith }: RolloutLayout): readonly Block[] {
  if (open.kind === 'own') return []
  if (open.fate === 'ends') return field('On trial', [`${wordTrial(open)} This ends it.`])
  if (open.kind === 'other-directory' && open.fate === 'open' && open.until !== null) {
    const intro = `${wordTrial(open)} It belongs to ${open.owner}, and keeps these namespaces open. To end it there:`
    return [{ kind: 'commands', label: 'On trial', intro, commands: [commandWith('--end-trial')] }]
  }
  if (open.kind === 'other-directory') {
    const reason = open.owner === owner ? 'This command leaves out its namespaces' : `It belongs to ${open.owner}`
    return field('On trial', [`${wordTrial(open)} ${reason}, so it stays.`])
  }
  const effect = open.fate === 'outside' ? 'It is outside these namespaces' : 'What it allows is not blocked'
  const intro = `${wordTrial(open)} ${effect}, and it stays. To end it:`
  return [{ kind: 'commands', label: 'On trial', intro, commands: [open.endCommand + clusterFlags] }]
}

function layOutStrays({ strays }: RolloutReport, layout: RolloutLayout): readonly Block[] {
  if (strays.length === 0) return []
  const intro = `Portolan wrote or applied ${listPolicies(strays, layout)}, which the files lack and this directory does not own. Unless another directory still has the same, delete what is left:`
  return [{ kind: 'commands', label: 'Left', intro, commands: [layout.commandWith('--adopt')] }]
}

function wordUnmanaged(report: RolloutReport, layout: RolloutLayout): readonly string[] {
  const unmanaged = report.unmanaged.filter((key) => !report.opening.some(({ policy }) => policy === key))
  if (unmanaged.length === 0) return []
  return [
    `The cluster also keeps ${listPolicies(unmanaged, layout)}, which no directory has.`,
    'Such a policy can open or close calls, and portolan policy review shows which.',
  ]
}

/** The refusal of files that something else must deploy. */
export function layOutDeployedFiles(
  { trial, changes }: RolloutReport,
  { commandWith }: RolloutLayout,
): readonly Block[] {
  if (changes.every(({ deployer, isAdoptable }) => deployer === undefined || isAdoptable)) {
    const intro =
      'Another program has written these policies. If it still deploys them, change them there. Otherwise take them over:'
    return [{ kind: 'commands', label: 'Cause', intro, commands: [commandWith('--adopt')] }]
  }
  if (trial.kind === 'end') {
    const intro =
      'The trial stays until the cluster has the files, so merge or upgrade first. If your deployment is complete, and only differs from what Portolan renders:'
    return [{ kind: 'commands', label: 'Cause', intro, commands: [commandWith('--no-bridge')] }]
  }
  const intro =
    "Something else deploys these files, so merge them or upgrade the release. To keep today's access meanwhile, first run:"
  return [{ kind: 'commands', label: 'Cause', intro, commands: [commandWith('--trial 1d')] }]
}

export function layOutRefusal(refusal: ApplyRefusal, layout: RolloutLayout): readonly Block[] {
  const { commandWith } = layout
  const withCommands = (intro: string, ...commands: readonly string[]): readonly Block[] =>
    commandList('Cause', intro, commands)
  const withoutBridge = (cause: string): readonly Block[] =>
    withCommands(`${cause} To apply the files although calls can fail or pass meanwhile:`, commandWith('--no-bridge'))
  switch (refusal.kind) {
    case 'other-owner':
      return withCommands(
        `${refusal.owner} has applied ${listPolicies(refusal.policies, layout)}. This directory is ${layout.owner}. If only its name has changed, take over its policies:`,
        commandWith('--adopt'),
      )
    case 'default-deny':
    case 'emptied': {
      const names = joinWithLimit(refusal.namespaces.map((name) => (name === '*' ? 'the cluster' : name)))
      const lost =
        refusal.kind === 'emptied' ? "the default deny, or all of this directory's policies, in" : 'the default deny of'
      return withCommands(
        `This would remove ${lost} ${names}. If you mean that:`,
        commandWith(refusal.namespaces.map((namespace) => shellCommand`--open ${namespace}`).join(' ')),
      )
    }
    case 'not-exempt':
      return field('Cause', [
        `This would not open ${joinWithLimit(refusal.namespaces)}, because "namespace *" would then deny every connection there.`,
        `To open a namespace, add the line "exempt ${refusal.namespaces[0]}" to the cluster's ${accessFile}, compile, and apply with --open.`,
      ])
    case 'other-namespaces':
      return withCommands(
        `${listPolicies(refusal.policies, layout)} would also close connections of ${joinWithLimit(refusal.namespaces)}, which -n does not name. Review those namespaces, and then apply the whole directory:`,
        commandWith('', []),
      )
    case 'crossed': {
      const pairs = joinWithLimit([...new Set(refusal.connections.map(wordPair))], 3)
      const cause = `Today one end denies ${pairs}, and the files deny that only at the other end. It would be open in between.`
      return refusal.first.length > 0
        ? withCommands(`${cause} Apply the closing end first:`, commandWith('', refusal.first), commandWith(''))
        : withoutBridge(`${cause} Make two changes, and first apply the one that denies it at both ends.`)
    }
    case 'declared-calls':
      return [
        ...field('Cause', [
          `This first closing would cut ${counted(refusal.calls.length, 'declared call')} that no line has decided: ${joinWithLimit(
            refusal.calls.map(({ call }) => call),
            3,
          )}.`,
        ]),
        ...commandList(
          'Next',
          'Allow or block each with portolan policy allow or block. Or keep them working on trial:',
          [commandWith('--trial 7d')],
        ),
      ]
    case 'ordered-policy':
      return withoutBridge(
        `No bridge can stand in for ${listPolicies(refusal.policies, layout)}, because its effect depends on an order or on other policies.`,
      )
    case 'unsafe-bridge': {
      const { client, server, effect } = refusal.connection
      return withoutBridge(
        `A bridge would ${effect === 'opens' ? 'open' : 'cut'} ${client} → ${server}, because a NetworkPolicy overrides what decides it today, such as the Baseline tier or a policy of Calico.`,
      )
    }
    case 'unread-policy':
      return withoutBridge(
        `A bridge could open the pods of a policy that was not evaluated: ${joinWithLimit(refusal.reasons, 3)}.`,
      )
    case 'deletion-drops-egress':
      return field('Cause', [
        `When a policy is deleted, this release of ${refusal.plugin} drops all egress of a pod whose other policies cover only ingress.`,
        `That would cut off ${joinWithLimit(refusal.workloads, maxListed)}.`,
        `Upgrade the agent to ${refusal.fixedIn}, or close the egress of these pods too.`,
      ])
    default:
      return refusal satisfies never
  }
}
