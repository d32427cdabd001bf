/** Finds what was allowed under an id, and the rules that were written for it. */

import { memoize } from '#base/memoize'
import { printPrefix } from '#base/prefix'
import { subtractPrefixes } from '#base/subtract-prefixes'
import type { AccessEnd } from '#policies/access/access'
import { type Access, accessIn, rangeEnds } from '#policies/access/access'
import type { LineFacts } from '#policies/access/access-line'
import { type AccessLine, allowedBy, groupsOfLine, namespacesOfLine, withGroupEnds } from '#policies/access/access-line'
import { accessOf, type EditablePolicy, type RuleAccess } from '#policies/access/access-of'
import { compareWith, containsEnd, within } from '#policies/access/beyond'
import { indexServingRules } from '#policies/access/join-access'
import { idsOfNeed } from '#policies/decisions/ids'
import { idsOfAccess } from '#policies/decisions/range-lines'
import { linesWithId } from '#policies/decisions/stored-ends'
import { type HasWrittenRule, homeOf, type Need } from '#policies/needs/need'
import type { Decisions } from '#policies/store/decisions'
import { decisionsOfWorkspace } from '#policies/store/join-decisions'
import { endOfLabeledPods } from '#policies/store/labeled-ends'
import type { Workspace } from '#policies/store/workspace'
import { policiesInFiles } from '#policies/store/workspace'

function allowedLinesOf(decisions: Decisions, ids: readonly string[]): readonly AccessLine[] {
  return ids.flatMap((id) => linesWithId(decisions, id)).filter(({ verb }) => verb !== 'deny')
}

/** Returns the access that the user has allowed for a need. A need that only passes through the rule of another has none. */
export function allowedLinesOfNeed(
  { decisions }: { readonly decisions: Decisions },
  need: Need,
): readonly AccessLine[] {
  return allowedLinesOf(decisions, idsOfAccess(decisions, need))
}

/** Returns a test for the connections that were allowed, which also holds after their server has moved. */
export function findWrittenRules(workspace: Workspace): HasWrittenRule {
  const decisionsOnce = memoize(decisionsOfWorkspace)
  return (need, address) => {
    const namespace = homeOf(need)
    const lines = allowedLinesOf(decisionsOnce(workspace), idsOfNeed(need))
    if (lines.length === 0) return false
    const [wanted] = rangeEnds([address ?? ''])
    const hasAddress = ({ server }: Access): boolean => wanted === undefined || containsEnd(wanted, server)
    const ownDirection = need.source.owner === undefined ? 'ingress' : 'egress'
    return rulesWrittenFor(workspace, namespace, allowedBy(lines).filter(hasAddress)).some(
      ({ direction }) => direction === ownDirection,
    )
  }
}

const servingRulesIn = memoize((policies: readonly EditablePolicy[]) => indexServingRules(accessOf(policies)))

/** Returns the rules of a namespace that allow this access, or some of its addresses or ports. */
export function rulesServingIn(
  workspace: Workspace,
  namespace: string,
  access: readonly Access[],
): readonly RuleAccess[] {
  const servingRules = servingRulesIn(policiesInFiles(workspace, namespace))
  return [...new Set(access.flatMap(servingRules))]
}

/** Returns the rules of a namespace that serve this access, and allow nothing else. */
export function rulesWrittenFor(
  workspace: Workspace,
  namespace: string,
  access: readonly Access[],
): readonly RuleAccess[] {
  return within(rulesServingIn(workspace, namespace, access), access)
}

/** Returns the access of the policies that Portolan has created in a namespace. */
export function accessOfOwnPolicies(workspace: Workspace, namespace: string): readonly RuleAccess[] {
  return accessOf(policiesInFiles(workspace, namespace)).filter(({ isHandwritten }) => !isHandwritten)
}

/** True if a stated group has these pods. A wider group replaces the line of a narrower one. */
export function isStatedEnd({ groups }: Decisions, pods: AccessEnd): boolean {
  return groups.some((group) => containsEnd(endOfLabeledPods(group), pods))
}

/** Returns the facts without the groups whose line a person has deleted. Until `policy compile`, a `workload` line still names them. */
export function withoutDeletedGroups<Facts extends LineFacts>(decisions: Decisions, facts: Facts): Facts {
  const entries = Object.entries(facts.memberOf ?? {})
  const stated = entries.filter(([, pods]) => pods === undefined || isStatedEnd(decisions, pods))
  return stated.length === entries.length ? facts : { ...facts, memberOf: Object.fromEntries(stated) }
}

/** Returns a function that leaves out the access which the user has allowed. A line ends with the pattern, baseline or group that it is for. */
export const beyondStored = memoize((decisions: Decisions) => {
  const { access, patterns, byId } = decisions
  const hasSource = (line: AccessLine): boolean => {
    if (line.by === 'pattern') return patterns.some(({ id }) => id === line.id)
    if (line.by === 'baseline') return byId.get(line.id)?.verb === 'accept'
    const groups = line.scope === 'group' ? groupsOfLine(line) : (line.groups ?? [])
    return groups.every((pods) => isStatedEnd(decisions, pods))
  }
  const allowing = access.lines.filter((line) => !line.isUnaccepted && hasSource(line))
  return compareWith(allowedBy(allowing.map((line) => withoutDeletedGroups(decisions, line))))
})

/** Returns the CIDRs that make up each allowed range with exceptions. */
export const blocksOfStoredRanges = memoize(({ access }: Decisions): readonly ReadonlySet<string>[] =>
  allowedBy(access.lines)
    .flatMap(({ client, server }) => [client, server])
    .flatMap((end) =>
      end.kind === 'range' && end.except.length > 0
        ? new Set(subtractPrefixes(end.cidr, end.except).map(printPrefix))
        : [],
    ),
)

/** True if the files have a rule for any of this access, at either end. */
export function hasServingRule(workspace: Workspace, lines: readonly AccessLine[]): boolean {
  return lines.some((line) =>
    namespacesOfLine(line).some((name) => rulesServingIn(workspace, name, accessIn(withGroupEnds(line))).length > 0),
  )
}
