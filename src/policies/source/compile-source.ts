/** `policy compile`: makes Portolan's policies follow the lines. It is the only command that acts on hand edits, and the lines win. */

import { distinctValues } from '#base/distinct-values'
import { printRef } from '#base/finding'
import { once } from '#base/memoize'
import { badRequest } from '#diagnosis/context/query-error'
import { directions, peerSideOf, subjectSideOf } from '#policies/access/access'
import { compareClusterDefault } from '#policies/check/check-cluster-default'
import type { ComparedNamespace } from '#policies/check/compare-source'
import { comparisonOf, describeDifferences } from '#policies/check/compare-source'
import { isolates, placeOfRule } from '#policies/check/find-leaks'
import { withInheritedWorkloads } from '#policies/check/inherited-workloads'
import { marksOfPatterns } from '#policies/check/unchecked-lines'
import { editDecisions, editPolicies } from '#policies/reconcile/edit-workspace'
import { editedSince } from '#policies/reconcile/edited-since'
import { hasOwnDefaultDeny } from '#policies/reconcile/namespace-state'
import { knownDecisions, settleLines } from '#policies/reconcile/settle-lines'
import { convertedNamespaceOf } from '#policies/reconcile/target-of-files'
import { clusterDefaultOf } from '#policies/store/cluster-default'
import { accessPathOf, patternWithId } from '#policies/store/decisions'
import { printRemoval } from '#policies/store/decisions-text'
import { deniesByDefault } from '#policies/store/lines/namespace-line'
import { connectionsOfTitle } from '#policies/store/titled-ends'
import type { Workspace } from '#policies/store/workspace'
import { hasStoredLines } from '#policies/store/workspace'
import { withClusterDefault } from './close-cluster'
import { compileClusterDefault } from './compile-cluster-default'
import { completePlatforms, renewPlatforms, warningsOfPlatforms, withUncheckedLines } from './complete-platform'
import { convertAllNamespaces } from './convert-files'
import { warningsOfCopies } from './current-copies'
import { defineWords, renewWorkloads } from './define-words'
import type { LinesOutcome, LineWarning } from './lines-report'
import { reportOf, warningsOfWrite } from './lines-report'
import type { LinesSetting } from './lines-setting'
import { verdictOf } from './lines-setting'
import { type IdsByNamespace, withPlatformRows } from './platform-rows'
import { reportingRefusal } from './reject-conflicts'
import { rejectSharedEnds } from './reject-wider-names'
import { resolveTypedLines } from './resolve-lines'
import { rewriteNamespace } from './rewrite-namespace'
import { writeEdit } from './write-edit'

/**
 * It throws a `QueryError` for a bad line, and for a rule of which it cannot tell whether a person has added it.
 * With `hasOnlyCopies`, each new line repeats the other end of a line that the files had.
 */
export function compileSource(given: Workspace, setting: LinesSetting, options: CompileOptions = {}): LinesOutcome {
  return reportingRefusal(
    given,
    ({ kind }) => kind === 'guarantee',
    () => compileLines(given, setting, options),
  )
}

type CompileOptions = {
  readonly storesRemovals?: boolean
  readonly hasOnlyCopies?: boolean
  /** Set for `--close '*'`. */
  readonly closesCluster?: boolean
}

function compileLines(
  given: Workspace,
  setting: LinesSetting,
  { storesRemovals = true, hasOnlyCopies = false, closesCluster = false }: CompileOptions,
): LinesOutcome {
  const stored = clusterDefaultOf(given)
  // A typed `namespace *` gets its exemptions before it gets a policy.
  const isTyped = stored !== undefined && (stored.api === undefined || stored.dns === undefined)
  const closed = closesCluster || isTyped ? withClusterDefault(given, setting) : { workspace: given, addedLines: [] }
  const completed = compileClusterDefault(renewPlatforms(completePlatforms(closed.workspace, setting), setting))
  const resolved = resolveTypedLines(convertAllNamespaces(completed, setting), setting)
  const typed = defineWords(resolved.workspace, ({ place }) => place, setting)
  const inherited = withInheritedWorkloads({ workspace: typed, objects: setting.objects?.(typed) }, ['allow'])
  const { workspace: defined, addedLines } = renewWorkloads(inherited, setting)
  const names = [...defined.keys()].filter((namespace) => hasStoredLines(defined, namespace))
  const settled = settleLines(defined, names, setting.today)
  const unruled = unruledIdsOf(settled, names, setting)
  const { workspace: edited } = withPlatformRows(settled, unruled, setting, {
    closed: once(() => withDefaultDenies(settled, names)),
  })
  const compared = names.map((name) => comparedNamespaceOf(edited, name))
  for (const one of compared) rejectReopened(one)
  for (const one of compared) rejectIsolatingRules(edited, one)
  const edit = { typed: withRemovals(edited, storesRemovals ? compared : [], setting.today), namespaces: names }
  const written = writeEdit(resolved.workspace, edit, setting)
  const patterns = [...new Set([...unruled.values()].flatMap((ids) => [...ids]))].flatMap(
    (id) => patternWithId(knownDecisions(settled), id)?.pattern ?? [],
  )
  if (!hasOnlyCopies) rejectSharedEnds(written, patterns, setting)
  const verdict = verdictOf(setting, written, { kind: 'directory', fresh: marksOfPatterns(written, patterns) })
  const workspace = withUncheckedLines(written, verdict.unchecked, () => true)
  const warnings = [
    ...resolved.warnings,
    ...warningsOfPlatforms(given, completed),
    ...inexpressibleWarnings(defined, compared),
    ...warningsOfCopies(workspace, names),
    ...warningsOfWrite(given, workspace),
  ]
  const report = {
    ...reportOf(verdict, warnings),
    ...describeDifferences(edited, compared),
    addedLines: [...closed.addedLines, ...addedLines],
    clusterDefault: compareClusterDefault(closed.workspace),
  }
  return { report, edited: editedSince(given, workspace) }
}

function comparedNamespaceOf(workspace: Workspace, namespace: string): ComparedNamespace {
  const compiled = convertedNamespaceOf(workspace, namespace)
  return { ...compiled, comparison: comparisonOf(compiled) }
}

/** Returns, for each namespace, the ids of the lines that lack a rule, and of those that the platform has come to deny. */
function unruledIdsOf(workspace: Workspace, namespaces: readonly string[], setting: LinesSetting): IdsByNamespace {
  const objects = setting.objects?.(workspace)
  // The rules of a stated line can have every selector and still miss its packets, as those of a tunnel.
  const stated = objects?.translatesCalls() ? knownDecisions(workspace).patterns : []
  return new Map(
    namespaces.map((namespace) => {
      const { lines, comparison } = comparedNamespaceOf(workspace, namespace)
      const ids = new Set(lines.permits.flatMap(({ facts }) => (facts.by === 'pattern' ? facts.id : [])))
      const denied = stated.filter(
        ({ id, pattern }) =>
          ids.has(id) &&
          objects?.knowsEnds(pattern) &&
          objects.cutsOf(pattern).some((cut) => cut.namespace === namespace),
      )
      const missing = comparison.missing.flatMap(({ permits }) => permits.map(({ facts }) => facts))
      return [namespace, new Set([...missing, ...denied].map(({ id }) => id))]
    }),
  )
}

/** Only an end that denies a call shows which packets its rule needs, so the objects are asked about the closed namespaces. */
function withDefaultDenies(workspace: Workspace, namespaces: readonly string[]): Workspace {
  const closing = namespaces.filter((name) => comparedNamespaceOf(workspace, name).comparison.unclosed.length > 0)
  if (closing.length === 0) return workspace
  return editPolicies(workspace, closing, ({ namespace }, edits) => {
    const { target, lines, comparison } = comparedNamespaceOf(workspace, namespace)
    rewriteNamespace(target, { before: lines, after: lines, closes: comparison.unclosed, parts: [] }, edits)
  })
}

/** Throws if `only` gives a pod its first policy in a direction that is open, because that cuts off all of its other peers. */
function rejectIsolatingRules(workspace: Workspace, { line, comparison }: ComparedNamespace): void {
  for (const rule of comparison.missing) {
    const { direction } = rule
    const stated = rule.permits.find(({ facts }) => facts.by === 'pattern')
    if (stated === undefined || deniesByDefault(line, direction)) continue
    if (!isolates(workspace, line.name, direction, rule[subjectSideOf(rule)]))
      throw badRequest(
        `${stated.facts.place}: the ${direction} of ${line.name} is open, so a rule there would cut off every other ${peerSideOf(rule)}; delete the field only`,
      )
  }
}

/** `kubectl apply` deletes nothing, so no command deletes a default deny. */
function rejectReopened({ line, target, file }: ComparedNamespace): void {
  const direction = directions.find((one) => line[one] === 'open' && hasOwnDefaultDeny(target, one))
  if (direction !== undefined)
    throw badRequest(
      `${accessPathOf(file.path)}: the namespace ${line.name} has ${direction}=open, but its policies still deny that by default\nTo allow everything, delete that field and add a line for it. To remove the default deny, delete its file and every ${direction} rule, in the cluster too.`,
    )
}

/** Stores an `ask` line for each deleted connection, so that no choice in bulk restores it. */
function withRemovals(workspace: Workspace, compared: readonly ComparedNamespace[], today: string): Workspace {
  const lines = compared.flatMap(({ line, lines: { permits, notes }, comparison }) => {
    const facts = [...permits.map((permit) => permit.facts), ...notes]
    const decided = new Set(
      comparison.stale.length === 0 ? [] : facts.flatMap(({ id, title = '' }) => [id, ...connectionsOfTitle(title)]),
    )
    return comparison.stale
      .flatMap(({ marks }) => marks)
      .filter(({ id, by }) => by !== 'baseline' && !decided.has(id))
      .flatMap(({ id, title = '' }) => connectionsOfTitle(title).map((own) => ({ id, title: own })))
      .filter(({ title }) => !decided.has(title))
      .map((removal) => ({ namespace: line.name, line: printRemoval(removal, today, undefined) }))
  })
  return editDecisions(workspace, lines)
}

function inexpressibleWarnings(workspace: Workspace, compared: readonly ComparedNamespace[]): readonly LineWarning[] {
  const rules = compared.flatMap(({ comparison }) => comparison.inexpressible)
  return distinctValues(
    rules.map(
      ({ source }): LineWarning => ({
        kind: 'inexpressible',
        policy: printRef(source.policy),
        place: placeOfRule(workspace, source),
      }),
    ),
  )
}
