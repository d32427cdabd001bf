/** Tests the lines and the handwritten rules of some namespaces against the guarantees. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import type { Access, AccessEnd } from '#policies/access/access'
import { namespaceOfEnd, podsIn } from '#policies/access/access'
import type { LineSide } from '#policies/access/access-line'
import { accessOf } from '#policies/access/access-of'
import { containsEnd, containsPorts } from '#policies/access/beyond'
import { hasDnsQueries } from '#policies/access/dns-queries'
import { sharesPorts } from '#policies/access/overlap'
import type { Pattern } from '#policies/patterns/pattern'
import { isPods } from '#policies/patterns/pattern'
import { leavesOutDns } from '#policies/patterns/server-ports'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import { compiledNamespaceOf } from '#policies/reconcile/target-of-files'
import { wordOfPattern } from '#policies/store/lines/end-word'
import type { LineContext } from '#policies/store/lines/resolve-word'
import { resolveWord } from '#policies/store/lines/resolve-word'
import { rowPortsOfPattern } from '#policies/store/lines/row'
import type { Permit } from '#policies/store/permits'
import { contextOfStore, wordsOfAccess } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { policiesInFiles, storeOf } from '#policies/store/workspace'
import { stillWorks } from './check-ways'
import { findLeaks, mayBeDenied, placeOfRule } from './find-leaks'
import type { ExceptedGuarantee } from './find-violations'
import { findViolations, guaranteesOf, relateToGuarantee } from './find-violations'
import type { CheckedFiles } from './known-ends'
import { patternOfConnection } from './known-ends'
import type { Settled } from './settle-conflicts'
import { settleConflicts } from './settle-conflicts'
import type { CheckResults, ConnectionConflict } from './verdict'
import { typedConnectionOf } from './verdict'

export function checkGuarantees(files: CheckedFiles, namespaces: readonly string[]): Partial<CheckResults> {
  const { workspace } = files
  const decisions = knownDecisions(workspace)
  if (!decisions.patterns.some(({ verb }) => verb === 'deny')) return {}
  const results = namespaces.flatMap((namespace) => {
    const compiled = compiledNamespaceOf(workspace, namespace)
    if (compiled === undefined) return []
    const context = contextOfStore(storeOf(workspace), compiled.target.platform)
    const guarantees = guaranteesOf(context, decisions)
    const violations = findViolations(context, decisions, compiled.lines.permits)
    const ofLines = violations
      .filter(({ isCertain }) => isCertain)
      .map(({ permit, guarantee }): Settled => {
        const isCertain = !mayBeDenied(workspace, permit)
        const [connection, line] = [wordsOfAccess(context.workloads, permit), permit.facts.place ?? '']
        const conflict = { kind: 'guarantee', connection, guarantee: guarantee.text, line, isCertain } as const
        if (isCertain) return { conflicts: [conflict], doubts: [] }
        const exceptions = guarantees.find((one) => one.guarantee === guarantee)?.exceptions ?? []
        const question = { pattern: guarantee.pattern, exceptions: exceptions.map(({ pattern }) => pattern) }
        return settleConflicts(files, [{ conflict, isCertain }], question)
      })
    const wider = violations.flatMap(({ permit, isCertain }) => (isCertain ? [] : permit))
    const ofOverlaps = guarantees.flatMap((one) => [
      ...checkWiderLines(files, wider, context, one),
      ...checkHandwritten(files, namespace, context, one),
    ])
    return [...ofLines, ...ofOverlaps]
  })
  const conflicts = results.flatMap((one) => one.conflicts)
  return {
    conflicts: [
      ...groupBy([...conflicts, ...forwardedViolationsOf(files, namespaces)], ({ connection }) =>
        connection.join(),
      ).values(),
    ].map(([first]) => first),
    doubts: results.flatMap(({ doubts }) => doubts),
  }
}

function forwardedViolationsOf(files: CheckedFiles, namespaces: readonly string[]): readonly ConnectionConflict[] {
  const { workspace } = files
  return guaranteesOf(contextOfStore(storeOf(workspace)), knownDecisions(workspace)).flatMap(
    ({ guarantee, exceptions }) => {
      const { pattern } = guarantee
      const example = files.objects?.findForwardedCall({ pattern, exceptions: exceptions.map((one) => one.pattern) })
      const isInScope = example?.namespaces.some((name) => namespaces.includes(name))
      return example !== undefined && isInScope ? stillWorks(typedConnectionOf(pattern), example) : []
    },
  )
}

/** A review writes a line that is wider than a guarantee, such as one for any client, if the other end keeps it. */
function checkWiderLines(
  files: CheckedFiles,
  permits: readonly Permit[],
  context: LineContext,
  excepted: ExceptedGuarantee,
): readonly Settled[] {
  const { guarantee, exceptions } = excepted
  // The command that wrote a line has tested the labels that its selectors leave open.
  return permits
    .filter((permit) => relateToGuarantee(context, permit, guarantee.pattern, exceptions) === 'overlaps')
    .flatMap((permit) => checkOverlap(files, context, excepted, permit, { line: permit.facts.place ?? '' }))
}

function checkHandwritten(
  files: CheckedFiles,
  namespace: string,
  context: LineContext,
  excepted: ExceptedGuarantee,
): readonly Settled[] {
  const { workspace } = files
  // A rule without peers also has the servers outside the cluster.
  const isLeftOut = (rule: Access): boolean =>
    leavesOutDns(excepted.guarantee.pattern) && rule.server.kind === 'pods' && hasDnsQueries(rule, context.platform.dns)
  return accessOf(policiesInFiles(workspace, namespace))
    .filter((rule) => rule.isHandwritten && !isLeftOut(rule))
    .flatMap((rule) =>
      checkOverlap(files, context, excepted, rule, {
        line: placeOfRule(workspace, rule),
        policy: printRef(rule.policy),
      }),
    )
}

/** Some access violates a guarantee if both ends let a part of what they share through. */
function checkOverlap(
  files: CheckedFiles,
  context: LineContext,
  { guarantee, exceptions }: ExceptedGuarantee,
  access: Access,
  origin: { readonly line: string; readonly policy?: string },
): readonly Settled[] {
  const { workspace } = files
  const { pattern } = guarantee
  const relation = relateToGuarantee(context, access, pattern, exceptions)
  if (relation === 'apart') return []
  const shared = sharedAccessOf(context, access, pattern)
  const isExcepted = (other: Access): boolean => relateToGuarantee(context, other, pattern, exceptions) === 'apart'
  const leaks = findLeaks(workspace, shared, isExcepted)
  if (leaks.length === 0) return []
  const isCertain = relation !== 'may-overlap' && hasKnownEnds(workspace, shared) && leaks.some((one) => one.isCertain)
  const connection = wordsOfAccess(context.workloads, shared)
  const conflict = { kind: 'guarantee', connection, guarantee: guarantee.text, ...origin, isCertain } as const
  const own = patternOfConnection(connection)
  const question = {
    pattern: own !== undefined && relation === 'inside' ? own : pattern,
    exceptions: exceptions.map((one) => one.pattern),
  }
  return [settleConflicts(files, [{ conflict, isCertain }], question)]
}

/** Returns the narrower of each end, and of the ports. */
function sharedAccessOf(context: LineContext, rule: Access, pattern: Pattern): Access {
  const endAt = (side: LineSide): AccessEnd => {
    const [given, end] = [pattern[side], rule[side]]
    const own = isPods(given) ? { ...given, namespace: namespaceOfEnd(end) ?? given.namespace } : given
    const [guarded] = resolveWord(context, wordOfPattern(own), side, 'deny').flatMap(({ ends }) => ends)
    if (guarded === undefined || containsEnd(guarded, end)) return end
    const namespace = namespaceOfEnd(guarded)
    const isAnyNamespace = end.kind === 'pods' && namespace !== undefined && !containsEnd(end, guarded)
    return isAnyNamespace && own.kind === 'labels' ? podsIn(namespace, end.pods) : guarded
  }
  const ports = pattern.ports === undefined ? rule.ports : rowPortsOfPattern(pattern.ports).list
  return {
    client: endAt('client'),
    server: endAt('server'),
    ports: containsPorts(ports, rule.ports) ? rule.ports : ports.filter((port) => sharesPorts([port], rule.ports)),
  }
}

/** False if another directory can have the policies that close one end. */
function hasKnownEnds(workspace: Workspace, { client, server }: Access): boolean {
  return [client, server].every((end) => {
    const namespace = namespaceOfEnd(end)
    return namespace === undefined || workspace.has(namespace)
  })
}
