/** Asks whether an allowed connection works: at both ends, with its lookup, and by each way to its server. */

import { isGlob } from '#base/glob'
import { groupBy } from '#base/group-by'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Access, AccessEnd } from '#policies/access/access'
import { directions, namespaceOfEnd, subjectSideOf } from '#policies/access/access'
import type { Pattern } from '#policies/patterns/pattern'
import { isPods, podEndsOf } from '#policies/patterns/pattern'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import { compiledNamespaceOf } from '#policies/reconcile/target-of-files'
import { dependsOnDefault } from '#policies/store/cluster-default'
import { deniesByDefault } from '#policies/store/lines/namespace-line'
import { unfinishedNamespacesOf } from '#policies/store/namespace-fields'
import { printWordOfEnd, wordsOfAccess, workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { policiesInFiles, storeOf } from '#policies/store/workspace'
import type { AllowedConnection } from './allowed-connections'
import { findWrongEnd } from './check-ends'
import { checkLookups } from './check-lookups'
import { findFailingWays } from './check-ways'
import { conflictsOfEnds, hasLineOf } from './compare-ends'
import { accessOfPattern } from './denials'
import { rivalsOfAllowed, unevaluated } from './find-rivals'
import { doubtsOfAllowed } from './find-unchecked'
import type { CheckedFiles, CutEnd, ObjectFacts } from './known-ends'
import { patternOfConnection } from './known-ends'
import type { CheckResults, EndDenies, LineConflict, LineDoubt, LineNote } from './verdict'

/** `address` is the one that the user has typed for the server. */
export function checkAllowed(
  files: CheckedFiles,
  allowed: AllowedConnection,
  address?: string,
): readonly Partial<CheckResults>[] {
  const { pattern, origin, places } = allowed
  const results: readonly Partial<CheckResults>[] = [
    checkEnds(files, allowed),
    ...(pattern === undefined ? [] : [{ conflicts: findFailingWays(files, pattern, address) }]),
    ...(pattern === undefined || address !== undefined ? [] : checkLookups(files, pattern)),
  ]
  if (origin === 'imported') return results.map((one) => asHalf(files, one))
  // The packets of a recorded line have shown that its server has this address and this port.
  if (origin === 'recorded' || pattern === undefined) return results
  const wrong = findWrongEnd(files, 'allow', pattern)
  const conflicts = wrong === undefined ? [] : [{ ...wrong, line: places[0] }]
  const doubts = places.length === 0 ? [] : doubtsOfAllowed(files, pattern)
  return [
    ...results,
    { conflicts, unverified: doubts.map((doubt) => ({ doubt: { ...doubt, line: places[0] }, places })) },
  ]
}

/** An import keeps the access as it was, and the other half of a rule may never have existed. A deny rule is a fault all the same. */
function asHalf(files: CheckedFiles, { conflicts = [], doubts = [] }: Partial<CheckResults>): Partial<CheckResults> {
  const halves = conflicts.filter((conflict) => 'connection' in conflict && !('deniedBy' in conflict))
  return {
    conflicts: conflicts.filter((conflict) => !halves.includes(conflict)),
    doubts: doubts.filter(({ kind }) => kind === 'unevaluated'),
    notes: halves.filter((one) => !mayWorkInPart(files, one)).map((conflict): LineNote => ({ kind: 'half', conflict })),
  }
}

/** A half can have more ports or pods than the other end admits, and still be the only rule for those that it does admit. */
function mayWorkInPart({ objects }: CheckedFiles, conflict: LineConflict): boolean {
  const pattern = conflict.kind === 'end-denies' ? patternOfConnection(conflict.connection) : undefined
  if (pattern === undefined || !objects?.knowsEnds(pattern)) return false
  return objects.reach({ pattern, exceptions: [] }).kind !== 'none'
}

function checkEnds(files: CheckedFiles, allowed: AllowedConnection): Partial<CheckResults> {
  const { workspace, objects } = files
  const { connection, pattern, permits, origin } = allowed
  const access = origin === 'stated' && pattern !== undefined ? accessOfPattern(workspace, pattern) : permits
  // The review of an unfinished namespace still asks about the connections that it denies.
  const counts = ({ namespace }: CutEnd): boolean =>
    origin === 'stated' || !unfinishedNamespacesOf(workspace).includes(namespace)
  const denying = conflictsOfEnds(files, allowed, access).filter(counts)
  const rivals = access.flatMap((one) => rivalsOfAllowed(files, one))
  if (objects === undefined || pattern === undefined || !objects.knowsEnds(pattern)) {
    const ofOutside = objects === undefined ? [] : access.flatMap((one) => checkOutsideEnds(files, objects, one))
    const ofRivals = objects?.isRunning() ? [] : unevaluated(connection, rivals)
    return settle([...denying.map((conflict) => asFound(files, allowed, conflict)), ...ofOutside], ofRivals)
  }

  const isOpen = (direction: Direction): boolean =>
    denying.some((one) => one.direction === direction) || !isSettledByRule(workspace, objects, allowed, direction)
  const open = directions.filter(isOpen)
  const cuts = (open.length === 0 ? [] : objects.cutsOf(pattern)).filter((cut) => open.includes(cut.direction))
  const ends = groupBy(cuts.filter(counts), ({ namespace, direction }) => `${namespace} ${direction}`)
  const found = [...ends.values()].map((same): Found => {
    const { isCertain, ...cut } = same.find((one) => one.isCertain) ?? same[0]
    const ofSelectors = denying.find((one) => one.namespace === cut.namespace && one.direction === cut.direction)
    // The selectors name the namespace that `*` stands for. Otherwise a conflict has the words of its line.
    const named = podEndsOf(pattern).some(({ namespace }) => isGlob(namespace)) ? ofSelectors?.connection : undefined
    const conflict = { ...ofSelectors, ...cut, kind: 'end-denies', connection: named ?? connection } as const
    if (ofSelectors !== undefined) return asFound(files, allowed, conflict)
    if (cut.deniedBy === undefined && dependsOnDefault(workspace, cut.namespace))
      return { conflict: { ...conflict, isClosedByDefault: true }, isCertain }
    const isOfFiles = rivals.some(({ direction }) => direction === cut.direction) || hasOnlyOwnRules(files, cut)
    return { conflict: isOfFiles ? conflict : { ...conflict, isElsewhere: true }, isCertain }
  })
  // Manifests do not show the waypoint of a mesh, which a rule of the line can have.
  const ofRelays = denying.filter((one) => isOfRelay(one, access) && !objects.hasMesh())
  return settle([...found, ...ofRelays.map((conflict) => ({ conflict, isCertain: true }))], [])
}

type Found = { readonly conflict: EndDenies; readonly isCertain: boolean }

function settle(found: readonly Found[], doubts: readonly LineDoubt[]): Partial<CheckResults> {
  const possible = found.flatMap(({ conflict, isCertain }) =>
    isCertain ? [] : { kind: 'possible' as const, conflict },
  )
  return {
    conflicts: found.flatMap(({ conflict, isCertain }) => (isCertain ? conflict : [])),
    doubts: [...possible, ...doubts],
  }
}

/**
 * A rule that was written from the packets or from another rule admits them, unless a policy can outrank it.
 * This only spares the engine most lines of a large cluster.
 */
function isSettledByRule(
  workspace: Workspace,
  objects: ObjectFacts,
  allowed: AllowedConnection,
  direction: Direction,
): boolean {
  const { permits, origin, pattern } = allowed
  const side = subjectSideOf({ direction })
  const end = pattern?.[side]
  if (origin === 'stated' || end === undefined) return false
  if (!isPods(end) || isGlob(end.namespace)) return true
  const hasOwnRule = permits.some((permit) => permit.direction === direction)
  // The rule at this end can have other words, such as the selector of a Service. It is then a connection of its own.
  if (!hasOwnRule && permits.some(({ facts }) => hasLineOf(workspace, end.namespace, direction, facts))) return true
  // A rule for a set of peers does not claim that each of them may call.
  return (hasOwnRule || end.kind === 'labels') && objects.isAdditive(end.namespace, direction)
}

/** True if only the rules of the files can admit a connection at this end, and nothing outranks them. */
function hasOnlyOwnRules({ workspace, objects }: CheckedFiles, { namespace, direction }: CutEnd): boolean {
  const line = workspace.has(namespace) ? compiledNamespaceOf(workspace, namespace)?.line : undefined
  return line !== undefined && deniesByDefault(line, direction) && objects?.isAdditive(namespace, direction) === true
}

function isOfRelay({ namespace }: CutEnd, access: readonly Access[]): boolean {
  const namespaces = access.flatMap(({ client, server }) => [client, server].filter(({ kind }) => kind === 'pods'))
  return namespaces.every((end) => (namespaceOfEnd(end) ?? namespace) !== namespace)
}

/**
 * A policy that only the cluster has, such as that of a chart, can admit what the files deny.
 * A review has seen such a policy if a rule is accepted, and the line is stored at that end without its rule.
 */
function asFound({ workspace, objects }: CheckedFiles, allowed: AllowedConnection, conflict: EndDenies): Found {
  const { origin, pattern, permits } = allowed
  if (origin !== 'recorded' || (pattern !== undefined && objects?.isRunning() && objects.knowsEnds(pattern)))
    return { conflict, isCertain: true }
  const lines = compiledNamespaceOf(workspace, conflict.namespace)?.lines ?? { permits: [], notes: [] }
  const stored = [...lines.permits.map(({ facts }) => facts), ...lines.notes].filter(({ id }) =>
    permits.some(({ facts }) => facts.id === id),
  )
  const isSeen =
    knownDecisions(workspace).all.some(({ verb, digest }) => verb === 'accept' && digest !== undefined) &&
    stored.length > 0 &&
    stored.every(({ verb }) => verb !== 'deny')
  return { conflict, isCertain: !isSeen }
}

/** The objects can have the policies of an end outside this directory, and lack a workload. The selector of its line then stands for it. */
function checkOutsideEnds({ workspace }: CheckedFiles, objects: ObjectFacts, access: Access): readonly Found[] {
  return directions.flatMap((direction) => {
    const namespace = namespaceOfEnd(access[subjectSideOf({ direction })])
    if (namespace === undefined || policiesInFiles(workspace, namespace).length > 0) return []
    if (!objects.showsPoliciesOf(namespace)) return []
    const table = workloadsOfStore(storeOf(workspace))
    const tableFor = (end: AccessEnd): typeof table => {
      const word = printWordOfEnd(table, end)
      const own = patternOfConnection([word, word])
      return own !== undefined && objects.knowsEnds(own) ? table : new Map()
    }
    const connection = wordsOfAccess(table, access)
    const [client] = wordsOfAccess(tableFor(access.client), access)
    const [, server] = wordsOfAccess(tableFor(access.server), access)
    const pattern: Pattern | undefined = patternOfConnection([client, server])
    const cuts = (pattern === undefined ? [] : objects.cutsOf(pattern)).filter(
      (cut) => cut.namespace === namespace && cut.direction === direction,
    )
    if (pattern === undefined || cuts.length === 0) return []
    // Its pods can have further labels, which a rule admits.
    const hasAllLabels = connection.join() === [client, server].join()
    const isCertain =
      cuts.some((cut) => cut.isCertain) && (hasAllLabels || objects.reach({ pattern, exceptions: [] }).kind === 'none')
    return { conflict: { kind: 'end-denies', connection, namespace, direction, isElsewhere: true }, isCertain }
  })
}
