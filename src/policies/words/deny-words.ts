/** The words for the deny policies of guarantees, and for isolations. */

import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import type { DenyPolicyRemoved } from '#policies/change/codes/deny-policy-removed'
import type { Isolation } from '#policies/deny/list-isolations'
import type { DenyApply } from '#policies/review/apply-plan'
import type { DenyLimit, DenyPolicySummary } from '#policies/review/summarize-deny-policies'
import { type Block, type CodeWords, commandList, field, fix, why } from './layout'
import { counted } from './phrases'

/**
 * The limits are listed when the policies are written, and with `isWide`.
 * With `command`, which repeats the review, a fix is a whole command and not a flag.
 */
export function layOutDenyPolicies(
  all: readonly DenyPolicySummary[],
  isWide: boolean,
  command?: string,
): readonly Block[] {
  const add = (flag: string): string => (command === undefined ? `add ${flag}` : `run ${command} ${flag}`)
  return field(
    'Deny rules',
    all.flatMap((one) => [
      wordDenyPolicies(one, add),
      ...wordDeniedNodes(one, add),
      ...(isWide || one.isWritten ? one.limits.map(wordLimit) : []),
    ]),
  )
}

type AddFlag = (flag: string) => string

function wordDenyPolicies({ pattern, policies, match, isApplied }: DenyPolicySummary, add: AddFlag): string {
  const start = `never ${pattern} has ${counted(policies.length, 'cluster-wide policy', 'cluster-wide policies')}`
  if (match === 'orphaned')
    return `${start}, but is no longer a guarantee. To lift the denial, ${add(shellCommand`--remove ${pattern}`)}`
  if (match === 'outdated')
    return `${start}, out of date. To update the rules, ${add(shellCommand`--enforce ${pattern}`)}`
  return isApplied === false ? `${start}, not applied yet` : start
}

function wordDeniedNodes(
  { pattern, policies, deniedHostPods = [] }: DenyPolicySummary,
  add: AddFlag,
): readonly string[] {
  if (deniedHostPods.length === 0) return []
  return [
    `${joinWithLimit(policies, 3)} also denies the nodes, and the calls that they forward from a load balancer.`,
    `Its clients include pods on the host network: ${joinWithLimit(deniedHostPods, 5)}.`,
    `To print the exceptions that leave them out, ${add(shellCommand`--enforce ${pattern}`)}`,
  ]
}

function wordLimit(limit: DenyLimit): string {
  switch (limit.kind) {
    case 'relabeling': {
      const names = limit.namespaces.includes('*') ? 'any namespace' : joinWithLimit(limit.namespaces, 5)
      return `a team that can relabel the pods of ${names} can escape the denial`
    }
    case 'glob':
      return `${joinWithLimit(limit.globs, 3)} covers only today's namespaces, so repeat --enforce for a new one`
    case 'metadata':
      return `Workload Identity and CSI drivers can need this address, and some clouds also answer on ${joinWithLimit(limit.others)}`
    default:
      return limit satisfies never
  }
}

export function layOutIsolations(isolations: readonly Isolation[]): readonly Block[] {
  return isolations.map(({ workload, endCommand }) => ({
    kind: 'commands',
    label: 'Isolated',
    intro: `${workload} is cut off. The review proposes no rule because of that. To end the isolation:`,
    commands: [endCommand],
  }))
}

export function layOutDenyApply(apply: DenyApply | undefined): readonly Block[] {
  if (apply === undefined) return []
  const { commands, deployers, kinds, deletions, isDue } = apply
  const isAtOnce = 'They take effect at once, and a trial does not lift them'
  const names = joinWithLimit(kinds)
  const needs = deployers.map(({ mark, tool }) =>
    tool === 'Argo CD'
      ? `The project of ${mark} must list ${names} in its clusterResourceWhitelist.`
      : `If ${mark} has a service account, that needs a ClusterRole for ${names}.`,
  )
  const deploying = isDue ? [`Deploy the deny policies with the files beside them. ${isAtOnce}.`, ...needs] : []
  return [
    ...commandList('Enforce', `Apply the deny policies. ${isAtOnce}:`, commands),
    ...field('Enforce', commands.length === 0 ? deploying : []),
    ...commandList(
      isDue ? '' : 'Enforce',
      'The cluster has deny policies that the files no longer have. Unless another directory has them, delete them:',
      deletions,
    ),
  ]
}

export function wordRemovedDenyPolicies({
  policies,
  guarantee,
  isOutdated,
  outrankedBy,
  reopened,
}: DenyPolicyRemoved): CodeWords {
  if (reopened !== undefined) {
    const lines = reopened.includes('*') ? 'deletes the line "namespace *"' : `exempts ${joinWithLimit(reopened, 3)}`
    return {
      facts: [why(`the change ${lines}`)],
      accepting: 'Go on. No policy then limits what those pods call, or who calls them.',
    }
  }
  const names = joinWithLimit(policies, 3)
  if (guarantee === null)
    return {
      facts: [why(`no other cluster-wide policy denies what ${names} did, in the same tier or an earlier one`)],
      accepting: 'Go on. The policies of each namespace then decide about those connections.',
    }
  const enforce = `review without --base, and add ${shellCommand`--enforce ${guarantee}`}`
  const accepting = 'Go on. Nothing then keeps a NetworkPolicy from allowing those connections.'
  if (isOutdated) {
    const cause = 'the guarantee now covers connections that its rules do not deny, such as those of a new namespace'
    return { facts: [why(cause), fix(`to update the rules, ${enforce}`)], accepting }
  }
  if (outrankedBy !== undefined) {
    const cause = `${joinWithLimit(outrankedBy, 3)} can allow or pass those connections first`
    return { facts: [why(cause), fix(`narrow those rules, or order them after ${names}`)], accepting }
  }
  const cause = `the change deletes or weakens ${names}, so another policy can then open those connections`
  return { facts: [why(cause), fix(`to restore the rules, ${enforce}`)], accepting }
}
