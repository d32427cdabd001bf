/** Refuses a write that would undo a hand edit, or that would compile one without being asked. */

import { undefinedOnError } from '#base/failure'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { QueryError } from '#diagnosis/context/query-error'
import type { Direction } from '#network/policy/rules/policy-rule'
import { refOf } from '#objects/model/meta'
import type { Access } from '#policies/access/access'
import { accessFile } from '#policies/access/access-line'
import { beyond } from '#policies/access/beyond'
import { mayOverlap } from '#policies/access/overlap'
import { compile } from '#policies/compile/compile'
import type { CompiledRule } from '#policies/compile/compiled-rule'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { accessPathOf, decisionsFile } from '#policies/store/decisions'
import { printWithFields } from '#policies/store/line-fields'
import type { WorkloadTable } from '#policies/store/lines/workload-line'
import type { Permit } from '#policies/store/permits'
import { keyOfPermit, type NamespaceLines } from '#policies/store/permits'
import { wordsOfAccess, workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { accessFileOf, storeOf } from '#policies/store/workspace'
import { compareRules } from './compare-lines'
import { findInexpressibleField, generatedPoliciesOf, placeOfField } from './generated-policies'
import type { WrittenRule } from './own-policies'
import { isNarrowedDefaultDeny, rulesOfPolicy, writtenRulesOf } from './own-policies'
import type { ReconcileTarget } from './target'
import { policiesOfFolder } from './target'

/** The access that a command names. It may differ between the lines and the rules, because the command settles it. */
export type NamedAccess = {
  readonly allowed: readonly Permit[]
  readonly withdrawn: readonly Access[]
}

/** Its message ends with `portolan policy compile`, to which a front end can add the directory. */
export class CompileNeeded extends QueryError {
  readonly problems: readonly string[]

  constructor(problems: readonly string[]) {
    super('usage.bad-argument', [...problems, 'Then run: portolan policy compile'].join('\n'))
    this.problems = problems
  }
}

/** Returns the error for a write that is not `policy compile`, unless the policies follow the lines `before` apart from what it names. */
export function refusalOfWrite(
  workspace: Workspace,
  target: ReconcileTarget,
  change: Readonly<Record<'before' | 'after', NamespaceLines>> & {
    readonly closes: readonly Direction[]
  } & NamedAccess,
): QueryError | undefined {
  const { missing, stale, unlisted } = compareRules(target, change.before)
  if (missing.length + stale.length + unlisted.length === 0) return refusalOfOverwrite(workspace, target, [])
  const next = [...compile(change.after, target.platform).rules.values()]
  const added = refusalOfOverwrite(workspace, target, beyond(unlisted, [...next, ...change.withdrawn]))
  if (added !== undefined) return added
  const uncompiled = new Set(missing.flatMap(({ permits }) => permits.map((permit) => keyOfPermit(permit))))
  const allowed = new Set(change.allowed.map((permit) => keyOfPermit(permit)))
  const isUnasked = ({ permits, home, direction }: CompiledRule): boolean =>
    permits.some((permit) => uncompiled.has(keyOfPermit(permit))) &&
    !permits.some((permit) => allowed.has(keyOfPermit(permit))) &&
    !(home.kind === 'namespace' && change.closes.includes(direction))
  const own = writtenRulesOf(target).filter(({ home }) => home.kind !== 'host')
  const opened = beyond(next.filter(isUnasked), own)
  const closed = beyond(
    inGenerated(
      target,
      stale.map(({ rule }) => rule),
    ),
    next,
  ).filter((rule) => !change.withdrawn.some((access) => mayOverlap(rule, access)))
  if (opened.length + closed.length === 0) return undefined
  const table = workloadsOfStore(storeOf(workspace))
  const list = (problem: string, rules: readonly Access[]): readonly string[] => {
    const connections = [...new Set(rules.map((rule) => wordsOfAccess(table, rule).join(' -> ')))]
    return connections.length === 0 ? [] : [`  ${problem} ${joinWithLimit(connections, 3)}`]
  }
  return new CompileNeeded([
    `no file was changed, because the policies of ${target.namespace} do not follow its lines:`,
    ...list('A rule still admits', closed),
    ...list('No rule has', opened),
    `Check that ${accessFile} has the access that you want.`,
  ])
}

/** Returns the error for printing a namespace with these rules without a line, or with a field that no line can express. */
export function refusalOfOverwrite(
  workspace: Workspace,
  target: ReconcileTarget,
  unlisted: readonly WrittenRule[],
): QueryError | undefined {
  const fields = generatedPoliciesOf(target).flatMap((policy) => {
    const path = findInexpressibleField(target, policy)
    if (path === undefined) return []
    return [
      `${placeOfField(target, refOf(policy.meta), path)}: no line can express ${path}`,
      '  To keep it, move its rule to a policy of your own.',
      '  To discard it, delete it.',
    ]
  })
  const selectors = policiesOfFolder(target)
    .filter((policy) => isNarrowedDefaultDeny(policy, target.namespace))
    .flatMap(({ meta }) => [
      `${placeOfField(target, refOf(meta), 'spec')}: the default deny no longer selects every pod of ${target.namespace}`,
      '  To restore it, write {} as its selector, or delete the policy.',
    ])
  const problems = [...describeUnlisted(workspace, target, inGenerated(target, unlisted)), ...fields, ...selectors]
  return problems.length === 0
    ? undefined
    : new CompileNeeded(['no file was changed, because a person may have added or changed these rules:', ...problems])
}

function describeUnlisted(
  workspace: Workspace,
  target: ReconcileTarget,
  rules: readonly WrittenRule[],
): readonly string[] {
  if (rules.length === 0) return []
  const table = workloadsOfStore(storeOf(workspace))
  const path = accessPathOf(accessFileOf(workspace, target.namespace)?.path ?? decisionsFile)
  return [...groupBy(rules, (rule) => wordsOfAccess(table, rule).join(' -> '))].flatMap(([connection, [rule]]) => [
    `${placeOfField(target, rule.source.policy, rule.source.peerPath)}: no line has the ${rule.direction} rule for ${connection}`,
    `  To keep it, add this line to ${path}, in place of any line whose rule it has replaced:`,
    `    ${lineOfRule(table, rule)}`,
    '  To discard it, delete it from the policy.',
  ])
}

/** No write changes a policy in a shared base, so its rules are never at risk. */
function inGenerated(target: ReconcileTarget, rules: readonly WrittenRule[]): readonly WrittenRule[] {
  if (rules.length === 0) return rules
  const generated = new Set(generatedPoliciesOf(target).flatMap(rulesOfPolicy))
  return rules.filter((rule) => generated.has(rule))
}

/** Returns the line that would keep a rule which a person has added. */
export function lineOfRule(table: WorkloadTable, rule: WrittenRule): string {
  const line = `allow ${wordsOfAccess(table, rule).join(' -> ')}`
  return isOfPattern(table, rule)
    ? line
    : printWithFields(line, { by: 'adopted', only: rule.direction, for: 'none', lookups: rule.lookup })
}

function isOfPattern(table: WorkloadTable, rule: WrittenRule): boolean {
  return (
    rule.lookup === undefined &&
    undefinedOnError(() => parsePattern(wordsOfAccess(table, rule).join(' -> '), '')) !== undefined
  )
}
