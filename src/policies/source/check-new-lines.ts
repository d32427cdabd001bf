/** Tests the lines whose rules are about to be written, and adds what the platform needs for them. */

import { groupBy } from '#base/group-by'
import { badRequest } from '#diagnosis/context/query-error'
import { meshOf } from '#network/istio/enrollment'
import type { Access } from '#policies/access/access'
import { accessIn } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { accessSides, deniesSet } from '#policies/access/access-line'
import { containsEnd, containsPorts, isSameEnd, isStrictlyWithin } from '#policies/access/beyond'
import { sharesPorts } from '#policies/access/overlap'
import { showsPlatform } from '#policies/assessment/cluster-platform'
import { findAddedViolation } from '#policies/assessment/judge-guarantees'
import type { CompiledRule } from '#policies/compile/compiled-rule'
import type { Pattern } from '#policies/patterns/pattern'
import { isPods, printEnd, printPorts } from '#policies/patterns/pattern'
import { whyUnwritable } from '#policies/plans/choose-patterns'
import { permitsOfPattern } from '#policies/plans/write-pattern'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import { compiledNamespaceOf } from '#policies/reconcile/target-of-files'
import { parseAccessOf } from '#policies/store/decision-store'
import type { LineContext } from '#policies/store/lines/resolve-word'
import { rowPortsOfPattern } from '#policies/store/lines/row'
import { workloadsAt } from '#policies/store/lines/workload-line'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import { namespaceOfPermit } from '#policies/store/permits'
import { contextOfStore, wordsOfAccess, workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { storeOf } from '#policies/store/workspace'
import { rejectUnwritable } from './define-words'
import type { LineViolation } from './find-violations'
import { findViolations } from './find-violations'
import type { ConnectionConflict, LineWarning, TypedConnection } from './lines-report'
import type { LinesSetting } from './lines-setting'
import { assessmentOf, knowsEnds } from './lines-setting'
import { convertedNamespaceOf } from './write-lines'

export type CheckedLines = {
  /** The further rules that the objects show to be needed, such as those for a mesh. */
  readonly permits: readonly Permit[]
  readonly warnings: readonly LineWarning[]
}

/** It reads objects only if no other line has the pattern's server and port, or if the platform needs more than the lines have. */
export function checkStatedLine(
  workspace: Workspace,
  stated: StatedPattern,
  namespaces: readonly string[],
  setting: LinesSetting,
): CheckedLines {
  const {
    pattern,
    places: [place = stated.text],
  } = stated
  const contexts = namespaces.map((namespace) => parseAccessOf(convertedNamespaceOf(workspace, namespace).file).context)
  for (const context of contexts) rejectUnwritable(context, pattern, place, undefined)
  const subjects = doubtsOf(workspace, stated, contexts)
  if (subjects.length === 0 && setting.objects === undefined) return { permits: [], warnings: [] }
  const assessment = assessmentOf(setting, workspace)
  for (const context of contexts) rejectUnwritable(context, pattern, place, assessment)
  const isKnown = knowsEnds(assessment, pattern)
  const isChecked = (subject: (typeof subjects)[number]): boolean => {
    if (subject === 'port') return knowsEnds(assessment, { ...pattern, client: pattern.server })
    // Manifests show neither the plugin nor which pods are enrolled.
    return (
      isKnown && (subject === 'mesh' ? meshOf(assessment.context.cluster) !== undefined : showsPlatform(assessment))
    )
  }
  const canDraft = isKnown && whyUnwritable(assessment, pattern) === undefined
  const permits = canDraft ? permitsOfPattern(assessment, stated, namespaces) : []
  const connection = typedConnectionOf(pattern)
  return {
    permits,
    warnings: subjects
      .filter((subject) => !isChecked(subject))
      .map((subject) => ({ kind: 'unchecked', subject, connection })),
  }
}

export function typedConnectionOf({ client, server, ports }: Pattern): TypedConnection {
  return [printEnd(client), ports === undefined ? printEnd(server) : `${printEnd(server)}:${printPorts(ports)}`]
}

function doubtsOf(
  workspace: Workspace,
  { id, pattern }: StatedPattern,
  contexts: readonly LineContext[],
): readonly ('port' | 'mesh' | 'service')[] {
  const { server } = pattern
  if (!isPods(server)) return []
  const platforms = contexts.map(({ platform }) => platform)
  const ports = pattern.ports === undefined ? [] : rowPortsOfPattern(pattern.ports).list
  const selectors =
    server.kind === 'workload'
      ? workloadsAt(workloadsOfStore(storeOf(workspace)), server).flatMap((one) => one.selectors)
      : []
  const others = knownDecisions(workspace).access.lines.filter(
    (line) =>
      line.id !== id &&
      line.by !== 'pattern' &&
      line.servers.some((end) => selectors.some((own) => isSameEnd(own, end))),
  )
  const hasPorts = (lines: readonly AccessLine[]): boolean =>
    containsPorts(
      lines.flatMap((line) => line.ports),
      ports,
    )
  const isPortKnown = server.kind !== 'workload' || pattern.ports?.ranges === 'any' || hasPorts(others)
  const isServiceKnown = hasPorts(others.filter(({ direction, hasNoRule }) => direction !== 'ingress' && !hasNoRule))
  return [
    ...(isPortKnown ? [] : ['port' as const]),
    ...(platforms.some(({ hasMesh }) => hasMesh) ? ['mesh' as const] : []),
    ...(platforms.some(({ seesClusterIps }) => seesClusterIps) && !isServiceKnown ? ['service' as const] : []),
  ]
}

/**
 * Returns the guarantees that these permits violate. `before` and `after` are the files without and with their rules.
 * A possible violation counts for a stated line, unless the objects refute it. A review has tested the other lines.
 */
export function conflictsOfGuarantees(
  before: Workspace,
  after: Workspace,
  permits: readonly Permit[],
  setting: LinesSetting,
): readonly ConnectionConflict[] {
  const decisions = knownDecisions(after)
  const violations = [...groupBy(permits, (permit) => namespaceOfPermit(permit) ?? '')].flatMap(([namespace, own]) =>
    findViolations(
      contextOfStore(storeOf(after), compiledNamespaceOf(after, namespace)?.target.platform),
      decisions,
      own,
    ),
  )
  const isRefuted = ({ guarantee, permit }: LineViolation): boolean => {
    const stated = decisions.patterns.find(({ id }) => id === permit.facts.id)
    if (stated === undefined || before === after) return true
    const [old, next] = [assessmentOf(setting, before), assessmentOf(setting, after)]
    if (![stated, guarantee].every(({ pattern }) => knowsEnds(next, pattern))) return false
    return findAddedViolation(old, next, guarantee).kind === 'none'
  }
  const table = workloadsOfStore(storeOf(after))
  const conflicts = violations
    .filter((violation) => violation.isCertain || !isRefuted(violation))
    .map(
      ({ permit, guarantee, isCertain }): ConnectionConflict => ({
        kind: 'guarantee',
        connection: wordsOfAccess(table, permit),
        guarantee: guarantee.text,
        line: permit.facts.place ?? '',
        isCertain,
      }),
    )
  return [...groupBy(conflicts, ({ connection }) => connection.join()).values()].map(([first]) => first)
}

/** Throws if a new rule of a stated line would admit a connection that a `deny` line has, and does not spare. */
export function rejectContradictions({ notes }: NamespaceLines, added: readonly CompiledRule[]): void {
  for (const rule of added) {
    const permit = rule.permits.find(({ facts }) => facts.by === 'pattern' && facts.lookups === undefined)
    if (permit === undefined) continue
    const isAdmitted = (access: Access): boolean =>
      sharesPorts(rule.ports, access.ports) &&
      accessSides.every((side) => containsEnd(rule[side], access[side]) || containsEnd(access[side], rule[side]))
    const denial = notes.find(
      (note) =>
        note.verb === 'deny' &&
        !(deniesSet(note) && isStrictlyWithin(rule, accessIn(note))) &&
        accessIn(note).some(isAdmitted),
    )
    if (denial !== undefined)
      throw badRequest(
        `${permit.facts.place} would admit ${denial.title}, which ${denial.place} denies; allow less, or delete that denial`,
      )
  }
}
