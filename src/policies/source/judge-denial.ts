/** Tests whether the policies in the files close what a `deny` line has. It compares selectors, so it can be uncertain. */

import { undefinedOnError } from '#base/failure'
import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { tunnelPorts } from '#network/istio/membership'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Access, AccessEnd } from '#policies/access/access'
import { accessIn, accessPort, directions, namespaceOfEnd, subjectSideOf } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { accessSides, allowedBy, deniesSet, isNamedByPerson } from '#policies/access/access-line'
import type { RuleAccess } from '#policies/access/access-of'
import { accessOf, subjectOfPolicy } from '#policies/access/access-of'
import { beyond, containsEnd, isStrictlyWithin, within } from '#policies/access/beyond'
import { sharesPorts } from '#policies/access/overlap'
import { patternsWith } from '#policies/decisions/stated-patterns'
import { findPolicyPlace, lineOfField } from '#policies/files/policy-files'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { isNarrower } from '#policies/patterns/pattern-scope'
import { findExample } from '#policies/reach/find-example'
import { populationOf } from '#policies/reach/population'
import { folderOf } from '#policies/reconcile/target'
import { compiledNamespaceOf, isolatedDirectionsOf } from '#policies/reconcile/target-of-files'
import type { Permit } from '#policies/store/permits'
import { linesOfPermits } from '#policies/store/permits'
import {
  farthestRelation,
  relateEnds,
  wordsOfAccess,
  workloadOfEnd,
  workloadsOfStore,
} from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { policiesInFiles, storeOf } from '#policies/store/workspace'
import type { ConnectionConflict } from './lines-report'
import type { LinesSetting } from './lines-setting'
import { assessmentOf, knowsEnds } from './lines-setting'

/** Returns nothing if one end is certain to close all of the line, apart from what it spares. */
export function conflictsOfDenial(workspace: Workspace, denial: AccessLine): readonly ConnectionConflict[] {
  const table = workloadsOfStore(storeOf(workspace))
  // A denial of one connection has its ends under each of their names. The first is its own.
  const [client, server] = [denial.clients, denial.servers].map(
    (ends) => ends.find((end) => end.kind === 'name' || workloadOfEnd(table, end)) ?? ends[0],
  )
  if (client === undefined || server === undefined) return []
  const access = { client, server, ports: denial.ports }
  const connection = wordsOfAccess(table, access)
  const closedEnds = directions.flatMap((direction) => {
    const subject = access[subjectSideOf({ direction })]
    const namespace = namespaceOfEnd(subject) ?? ''
    return workspace.has(namespace) && isolates(workspace, namespace, direction, subject)
      ? [admittingRulesOf(workspace, namespace, { ...access, direction }, denial)]
      : []
  })
  if (closedEnds.length === 0) return [{ kind: 'ends-open', connection }]
  if (closedEnds.some(({ length }) => length === 0)) return []
  const isCertain = closedEnds.every((rules) => rules.some((one) => one.isCertain))
  const distinct = [
    ...groupBy(closedEnds.flat(), ({ rule, line }) => line ?? `${printRef(rule.policy)} ${rule.rulePath}`).values(),
  ]
  return distinct
    .map(([first]) => first)
    .filter((one) => one.isCertain || !isCertain)
    .map(({ rule, line }) => ({
      kind: 'rule-admits',
      connection,
      policy: printRef(rule.policy),
      place: placeOfRule(workspace, rule),
      line,
      isCertain,
    }))
}

/** True if a policy is certain to isolate all of these pods. */
export function isolates(workspace: Workspace, namespace: string, direction: Direction, pods: AccessEnd): boolean {
  if (compiledNamespaceOf(workspace, namespace)?.line[direction] === 'handwritten') return true
  return policiesInFiles(workspace, namespace).some((policy) => {
    const subject = subjectOfPolicy(policy)
    return subject !== undefined && containsEnd(subject, pods) && isolatedDirectionsOf(policy).includes(direction)
  })
}

type AdmittingRule = { readonly rule: RuleAccess; readonly line: string | undefined; readonly isCertain: boolean }

function admittingRulesOf(
  workspace: Workspace,
  namespace: string,
  denied: Access,
  denial: AccessLine,
): readonly AdmittingRule[] {
  const table = workloadsOfStore(storeOf(workspace))
  const { lines, target } = compiledNamespaceOf(workspace, namespace) ?? {}
  const permits = lines?.permits ?? []
  const isSpared = (permit: Permit): boolean =>
    permit.facts.by === 'platform' ||
    permit.facts.lookups !== undefined ||
    (deniesSet(denial) && isNamedByPerson(permit.facts) && isStrictlyWithin(permit, accessIn(denial)))
  // A tunnel of a mesh leads to every port of its server.
  const tunnels =
    target?.platform.hasMesh && denied.server.kind === 'pods'
      ? Object.values(tunnelPorts).map((port) => accessPort('TCP', port))
      : []
  const rules = accessOf(policiesInFiles(workspace, namespace)).flatMap((rule) => {
    if (rule.direction !== denied.direction) return []
    const isAtPort = sharesPorts(rule.ports, denied.ports)
    const mayBeAtPort =
      sharesPorts(rule.ports, tunnels) || (rule.isHandwritten && rule.ports.some(({ kind }) => kind === 'named'))
    if (!isAtPort && !mayBeAtPort) return []
    const relation = farthestRelation(accessSides.map((side) => relateEnds(table, rule[side], denied[side])))
    return relation === 'apart' ? [] : { ...rule, rule, isCertain: isAtPort && relation !== 'may-overlap' }
  })
  return beyond(rules, permits.filter(isSpared)).map(({ rule, isCertain }) => ({
    rule,
    isCertain,
    line: rule.isHandwritten
      ? undefined
      : permits.find((permit) => within([rule], allowedBy(linesOfPermits([permit]))).length > 0)?.facts.place,
  }))
}

/** Returns the file and the line of a rule. */
export function placeOfRule(workspace: Workspace, { policy, peerPath }: RuleAccess): string {
  const { files, parsed, root } = folderOf(workspace, policy.namespace ?? '')
  const place = findPolicyPlace(files, parsed, policy)
  return place === undefined
    ? (parsed.manifests.get(printRef(policy))?.origin.file ?? '')
    : `${root}${place.file}:${lineOfField(files, place, peerPath)}`
}

/** Returns the conflicts that the objects leave, if they have both ends. They show the labels that no selector has. */
export function withoutRefuted(
  workspace: Workspace,
  conflicts: readonly ConnectionConflict[],
  setting: LinesSetting,
): readonly ConnectionConflict[] {
  const doubted = conflicts.filter(
    (conflict) => conflict.kind === 'ends-open' || (conflict.kind === 'rule-admits' && !conflict.isCertain),
  )
  if (doubted.length === 0) return conflicts
  const assessment = assessmentOf(setting, workspace)
  const isClosed = ({ connection }: ConnectionConflict): boolean => {
    const pattern = undefinedOnError(() => parsePattern(connection.join(' -> '), ''))
    if (pattern === undefined || !knowsEnds(assessment, pattern)) return false
    const exceptions = patternsWith(assessment, 'allow').flatMap((stated) =>
      isNarrower(assessment.inventory, stated.pattern, pattern) ? stated.pattern : [],
    )
    return findExample(populationOf(assessment), { pattern, exceptions }).kind === 'none'
  }
  return conflicts.filter((conflict) => !doubted.includes(conflict) || !isClosed(conflict))
}
