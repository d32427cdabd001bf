/** How the cluster differs from the files, and the two ways to apply them. */

import { joinWithLimit } from '#base/text'
import type { LeftOutPolicy } from '#policies/files/deployed-state'
import type { ApplyPlan, Deployment } from '#policies/review/apply-plan'
import { layOutDenyApply } from './deny-words'
import { type Block, field } from './layout'

/** A trial shows nothing unless something records it, so it is not offered `afterRecording`. */
export function layOutApplyPlan(given: ApplyPlan, afterRecording = false): readonly Block[] {
  const plan = afterRecording ? withoutTrial(given) : given
  const { due, endTrial } = plan
  const state = field('Cluster', [...wordDifferences(plan), ...wordDeployers(plan)])
  const drafts = due.flatMap(layOutDeployer)
  const steps = endTrial === undefined ? layOutCommands(plan) : layOutGitSteps(plan, endTrial)
  return [
    ...state,
    ...layOutDenyApply(plan.denyPolicies),
    ...drafts,
    ...steps,
    ...field('', wordShiftedRules(plan)),
    ...field('Delete', wordDeletions(plan)),
  ]
}

/** A trial stays if the policies cannot be deployed in a safe order without one. */
function withoutTrial(given: ApplyPlan): ApplyPlan {
  if (given.due.some(({ apply, trial }) => apply.length === 0 && trial)) return given
  const { endTrial: _, ...plan } = given
  const hasShortTrial = plan.enforce.length > 0 && plan.due.some(({ trial }) => trial)
  return { ...plan, watch: [], opens: hasShortTrial ? plan.opens : [] }
}

function wordShiftedRules({ due }: ApplyPlan): readonly string[] {
  const [first, ...others] = due.flatMap(({ shiftedRules }) => shiftedRules ?? [])
  if (first === undefined) return []
  const policies = [first, ...others].flatMap((one) => one.policies)
  return [
    `${first.isAssumed ? 'If the earlier files are applied, this' : 'This'} moves rules within ${joinWithLimit(policies, 3)}, so ${first.plugin} can refuse their allowed calls for a moment.`,
    'Apply it at a quiet time, unless the clients retry. Open connections are not affected.',
  ]
}

/** This comes last, because a connection can need such a policy until the cluster has the files. */
function wordDeletions({ due, leftOut, waiting, others }: ApplyPlan): readonly string[] {
  const names = leftOut.flatMap(({ policy, isDropped, isPruned }) => (isDropped && !isPruned ? policy : []))
  if (names.length === 0) return []
  const isPending = due.length + waiting.length + others.length > 0
  return [
    ...listed('No longer in the files, and nothing prunes it:', names),
    ...(isPending
      ? ['Keep it until the files of its namespace are applied, because connections can still need it.']
      : []),
    `Unless it is in an excluded path or another directory, ${isPending ? 'then ' : ''}delete it from the cluster.`,
  ]
}

function layOutDeployer({ deployer, separate }: Deployment): readonly Block[] {
  if (deployer === undefined) return []
  const { kind, file, kustomization, text, obstacle } = deployer
  const action = file === undefined ? `Add this ${kind} to the others` : `Save this ${kind} as ${file}`
  const listing = kustomization === undefined ? '' : `, and list it in ${kustomization}`
  const condition =
    obstacle === undefined
      ? []
      : [`First change ${obstacle.setting} of ${obstacle.owner}, which does not permit this ${kind} to deploy it.`]
  const lines = [`Nothing deploys ${separate} yet.`, ...condition, `${action}${listing}:`]
  return [{ kind: 'field', label: 'Add', lines, code: text.trimEnd().split('\n') }]
}

function layOutGitSteps(plan: ApplyPlan, endTrial: string): readonly Block[] {
  const { due, watch, enforce } = plan
  const added = due.flatMap(({ deployer }) => (deployer ? `the new ${deployer.kind}` : []))
  const owners = [...new Set([...due.flatMap(({ by }) => by), ...added])]
  const start = enforce.length === 0 ? 'Start a trial' : 'Start a trial, and apply what Git does not deploy'
  return [
    { kind: 'commands', label: 'Apply', intro: `1. ${start}. Nothing is dropped while it lasts:`, commands: watch },
    ...field('', [
      `2. Merge the files into Git, for ${joinWithLimit(owners, 3)} to deploy them.`,
      '3. Repeat this review for a week. It lists what would be dropped.',
    ]),
    {
      kind: 'commands',
      label: '',
      intro: '4. When it is READY and the cluster has the policies, end the trial to enforce them:',
      commands: [endTrial],
    },
    ...field('', [...wordOpened(plan), ...wordOthers(plan)]),
  ]
}

function listed(start: string, names: readonly string[], limit = 3): readonly string[] {
  return names.length === 0 ? [] : [`${start} ${joinWithLimit([...new Set(names)], limit)}.`]
}

function wordDifferences({ due, leftOut, isApplied, waiting, unreviewed }: ApplyPlan): readonly string[] {
  const notReady = waiting.filter((namespace) => !unreviewed.includes(namespace))
  const namesOf = (isWanted: (policy: LeftOutPolicy) => boolean): readonly string[] =>
    leftOut.filter(isWanted).map(({ policy }) => policy)
  const differences = [
    ...listed(
      'Not applied yet:',
      due.flatMap(({ unapplied }) => unapplied ?? []),
      2,
    ),
    ...listed(
      'Applied, but no longer in the files:',
      namesOf(({ isPruned }) => isPruned),
    ),
    ...listed(
      'Applied by an unknown owner, so each connection must work with and without it:',
      namesOf(({ isDropped }) => !isDropped),
    ),
    ...(notReady.length === 0
      ? []
      : [`Do not apply the files of ${joinWithLimit(notReady, 3)} until the review is READY.`]),
    ...unreviewed.map(
      (namespace) =>
        `The files of ${namespace} have other changes too. Review them with -n ${namespace} before you apply them.`,
    ),
  ]
  return isApplied && leftOut.length + differences.length === 0 ? ['It has the policies of the files.'] : differences
}

function wordDeployers({ due, endTrial }: ApplyPlan): readonly string[] {
  const all = <Value>(pick: (deployment: Deployment) => Value | readonly Value[]): readonly Value[] => [
    ...new Set(due.flatMap(pick)),
  ]
  const separate = all(({ separate: directory }) => directory ?? [])
  const withoutDraft = all(({ separate: directory, deployer }) => (deployer ? [] : (directory ?? [])))
  // The steps for Git name the owners.
  const owners = endTrial === undefined ? all(({ by }) => by) : []
  const withoutCommands = due.filter(({ apply }) => apply.length === 0)
  const merged = separate.length === 0 ? 'the files' : `any change outside ${joinWithLimit(separate, 3)}`
  const pipelines = all(({ pipeline }) => pipeline?.join(', then ') ?? [])
  const sentences = [
    owners.length > 0 &&
      `Merge ${merged} into Git, for ${joinWithLimit(owners, 3)} to deploy ${separate.length === 0 ? 'them' : 'it'}.`,
    pipelines.length > 0 && `Deploy ${joinWithLimit(pipelines, 3)} with your pipeline, which has all the values.`,
    due.some(({ isRender }) => isRender) &&
      'Helm has applied these policies, so copy the changes into its chart or its values.',
    withoutCommands.some(({ trial }) => trial) && 'The policies work only together, so start the trial below first.',
    withoutCommands.some(({ isBaselineFirst }) => isBaselineFirst) &&
      'Deploy the baseline in a commit of its own, before the other changes.',
    withoutDraft.length > 0 &&
      `Nothing deploys ${joinWithLimit(withoutDraft, 3)} yet: apply it last, or add it to the deployment of this cluster.`,
    due.some(({ closesEarly }) => closesEarly) &&
      'Helm may not apply the default deny last. If it is new, upgrade without it first.',
  ]
  return sentences.filter((sentence) => sentence !== false)
}

function wordOthers({ others }: ApplyPlan): readonly string[] {
  if (others.length === 0) return []
  return [
    `The files of ${joinWithLimit(others, 3)} are ready by themselves. -n NAMESPACE or -o wide prints their commands.`,
  ]
}

function wordOpened({ opens }: ApplyPlan): readonly string[] {
  if (opens.length === 0) return []
  return [`While a trial lasts, it opens ${joinWithLimit(opens, 5)}, which policies protect today.`]
}

function layOutCommands(plan: ApplyPlan): readonly Block[] {
  const { watch, enforce } = plan
  const more = wordOthers(plan)
  const opened = wordOpened(plan)
  if (watch.length === 0 && enforce.length === 0) return field('Cluster', more)
  if (watch.length === 0)
    return [{ kind: 'commands', label: 'Apply', commands: enforce }, ...field('', [...opened, ...more])]
  const watching: Block = {
    kind: 'commands',
    label: 'Apply',
    intro:
      enforce.length === 0
        ? 'To watch for a week before anything is dropped, start this trial before you deploy:'
        : 'Watch for a week while you record. Nothing is dropped, and a review lists what would be:',
    commands: watch,
  }
  const enforcing: readonly Block[] =
    enforce.length === 0 ? [] : [{ kind: 'commands', label: '', intro: 'Or enforce now:', commands: enforce }]
  return [watching, ...enforcing, ...field('', [...opened, ...more])]
}
