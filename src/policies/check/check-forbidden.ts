/** Asks whether a denial or a guarantee is closed. If the objects have both ends, the policy engine decides. */

import { isGlob, matchesGlob } from '#base/glob'
import { once } from '#base/memoize'
import type { Access } from '#policies/access/access'
import { namespaceOfEnd } from '#policies/access/access'
import { accessSides } from '#policies/access/access-line'
import { isOfPortolan } from '#policies/access/access-of'
import { nameOfPolicy } from '#policies/files/deployed-state'
import type { Pattern, PatternEnd } from '#policies/patterns/pattern'
import { isPods, podEndsOf } from '#policies/patterns/pattern'
import { workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { policiesInFiles, storeOf } from '#policies/store/workspace'
import { stillWorks } from './check-ways'
import { rivalsOfForbidden, unevaluated } from './find-rivals'
import type { CheckedFiles, ExampleCall, ExceptedPattern, ObjectFacts, Reached } from './known-ends'
import { otherPoliciesIn } from './other-policies'
import { addressOf } from './resolve-ends'
import { isTypedDenial, rowsByPlace } from './unchecked-lines'
import type { CheckResults, ConnectionConflict, LineDoubt, TypedConnection } from './verdict'

/** The connections of one denial or guarantee. */
export type ForbiddenSet = {
  readonly connection: TypedConnection
  /** Those of its `deny` lines. */
  readonly places: readonly string[]
  /** Its selectors. */
  readonly access: readonly Access[]
  /** Undefined if no pattern has its ends. */
  readonly question: ExceptedPattern | undefined
  /** What the selectors of the files show. */
  readonly found: readonly FoundConflict[]
  /** True if the user has accepted that a policy admits it. */
  readonly isAccepted: boolean
}

export type FoundConflict = {
  readonly conflict: ConnectionConflict
  /** False if the selectors only make it possible. */
  readonly isCertain: boolean
  /** The part of the set that the rule has, if that is known. */
  readonly part?: Pattern | undefined
  /** Set if the two lines contradict each other, whatever the policies do. */
  readonly isContradiction?: boolean
  /** Set if only lines are involved, so that nothing is unknown but the labels of a workload. */
  readonly isOfLines?: boolean
}

type Settled = Pick<CheckResults, 'doubts' | 'unverified'> & { readonly conflicts: readonly ConnectionConflict[] }

/** With `namespaces`, the claim has only the connections that have an end in one of them. */
export function checkForbidden(files: CheckedFiles, set: ForbiddenSet, namespaces?: readonly string[]): Settled {
  const { objects } = files
  const { connection, question } = set
  const settled = settleFound(files, set)
  if (set.isAccepted) return settled
  if (question === undefined || !objects?.knowsEnds(question.pattern)) {
    const rivals = objects?.isRunning() ? [] : set.access.flatMap((access) => rivalsOfForbidden(files, access))
    return { ...settled, doubts: [...settled.doubts, ...unevaluated(connection, rivals)] }
  }
  if (settled.conflicts.length > 0) return settled
  const { exceptions } = withAbsentExceptions(files, question)
  const parts = namespaces === undefined ? [question.pattern] : partsInNamespaces(question.pattern, namespaces)
  const calls = parts.map((pattern) => findUnruledCall(files, objects, { pattern, exceptions }))
  const working = calls.find((call) => call.kind === 'allowed')
  if (working !== undefined) {
    const conflict = stillWorks(connection, working.example)
    if (mayBeOfFormerHolder(files.workspace, set, working.example))
      return { ...settled, unverified: [{ doubt: { kind: 'possible', conflict }, places: set.places }] }
    const isElsewhere = isAdmittedElsewhere(files.workspace, working.example)
    return { conflicts: [isElsewhere ? { ...conflict, isElsewhere } : conflict], doubts: [], unverified: [] }
  }
  const doubts = calls
    .flatMap((call) => (call.kind === 'unknown' && call.example?.way !== undefined ? call.example : []))
    .slice(0, 1)
    .map((example): LineDoubt => ({ kind: 'possible', conflict: stillWorks(connection, example) }))
  return { ...settled, doubts: [...settled.doubts, ...doubts] }
}

/** Lets the engine confirm or refute what the selectors have found. */
export function settleFound(files: CheckedFiles, { found, question, places }: ForbiddenSet): Settled {
  const { objects } = files
  const evaluate = (pattern: Pattern | undefined): Reached['kind'] =>
    question !== undefined && pattern !== undefined && objects?.knowsEnds(pattern)
      ? objects.reach(withAbsentExceptions(files, { ...question, pattern })).kind
      : 'unknown'
  const ofWhole = once(() => evaluate(question?.pattern))
  const results = found
    .map((one) => ({ ...one, result: one.isContradiction ? 'allowed' : one.part ? evaluate(one.part) : ofWhole() }))
    .filter(({ result }) => result !== 'none')
  const certain = results.filter(({ isCertain }) => isCertain)
  const confirmed = results.filter(
    ({ conflict, result }) => result === 'allowed' && (conflict.kind !== 'ends-open' || objects?.isRunning()),
  )
  const conflicts = (certain.length > 0 ? certain : confirmed).map(({ conflict }) =>
    'isCertain' in conflict ? { ...conflict, isCertain: true } : conflict,
  )
  const open = conflicts.length > 0 ? [] : results
  return {
    conflicts,
    doubts: open.flatMap(({ conflict, isOfLines }) => (isOfLines ? [] : { kind: 'possible' as const, conflict })),
    unverified: open.flatMap(({ conflict, isOfLines }) =>
      isOfLines && 'line' in conflict
        ? { doubt: { kind: 'possible' as const, conflict }, places: [...places, conflict.line ?? ''] }
        : [],
    ),
  }
}

/** No rule admits these connections, and no policy denies them. Another directory can have the policies of an end that has none here. */
export function openEndsOf(
  workspace: Workspace,
  access: Access,
  connection: TypedConnection,
  isCertain: boolean,
): FoundConflict {
  const conflict = { kind: 'ends-open', connection, isElsewhere: true } as const
  return { conflict, isCertain: isCertain && hasPoliciesOfEnds(workspace, access) }
}

/** True if the directory has a policy of each namespace that an end names. */
export function hasPoliciesOfEnds(workspace: Workspace, access: Access): boolean {
  return accessSides
    .flatMap((side) => namespaceOfEnd(access[side]) ?? [])
    .every((name) => workspace.has(name) && policiesInFiles(workspace, name).length > 0)
}

/** Returns patterns that together have the connections of `pattern` with an end in these namespaces. */
export function partsInNamespaces(pattern: Pattern, namespaces: readonly string[]): readonly Pattern[] {
  if (podEndsOf(pattern).some(({ namespace }) => namespaces.includes(namespace))) return [pattern]
  return accessSides.flatMap((side) => {
    const end = pattern[side]
    if (!isPods(end) || !isGlob(end.namespace)) return []
    return namespaces
      .filter((name) => matchesGlob(end.namespace, name))
      .map((namespace) => ({ ...pattern, [side]: { ...end, namespace } }))
  })
}

/**
 * Finds a call that works although no rule has the selectors of the set: with other labels, by another policy, or through a node.
 * The selectors have decided for the pods that do not exist yet, wherever a rule of Portolan's admits them outside a mesh.
 */
function findUnruledCall({ workspace }: CheckedFiles, objects: ObjectFacts, question: ExceptedPattern): Reached {
  const reached = objects.reach(question)
  if (reached.kind === 'none') return reached
  const counts = ({ isPresent, policies = [], namespaces }: ExampleCall): boolean =>
    namespaces.every(objects.showsPoliciesOf) &&
    (isPresent ||
      objects.hasMesh() ||
      (policies.length > 0 && !policies.some((name) => isOwnPolicy(workspace, namespaces, name))))
  if (reached.kind === 'allowed' && counts(reached.example)) return reached
  const example = objects.findForwardedCall(question)
  if (example !== undefined) return { kind: 'allowed', example }
  return reached.kind === 'unknown' ? reached : { kind: 'none' }
}

/**
 * True if a pod has the address of a dated denial. A review or a command wrote that line when no pod had it, or else marked
 * it as unchecked. So an unmarked line is about a former holder, and the pod has lines of its own.
 */
function mayBeOfFormerHolder(workspace: Workspace, { question, places }: ForbiddenSet, call: ExampleCall): boolean {
  if (question === undefined || places.length === 0 || places.some((one) => isTypedAt(workspace, one))) return false
  const hasAddress = accessSides.some((side) => addressOf(question.pattern[side]) !== undefined)
  return hasAddress && call.namespaces.length > podEndsOf(question.pattern).length
}

function isTypedAt(workspace: Workspace, place: string): boolean {
  const row = rowsByPlace(workspace).get(place)?.row
  return row !== undefined && isTypedDenial(row)
}

function isOwnPolicy(workspace: Workspace, namespaces: readonly string[], name: string): boolean {
  return policiesOf(workspace, namespaces).some((policy) => isOfPortolan(policy.meta) && nameOfPolicy(policy) === name)
}

function isAdmittedElsewhere(workspace: Workspace, { policies = [], namespaces }: ExampleCall): boolean {
  const ofFiles = new Set([
    ...policiesOf(workspace, namespaces).map(nameOfPolicy),
    ...otherPoliciesIn(workspace, namespaces).map(({ key }) => key),
  ])
  return policies.some((name) => !ofFiles.has(name))
}

function policiesOf(workspace: Workspace, namespaces: readonly string[]): ReturnType<typeof policiesInFiles> {
  return namespaces.flatMap((name) => (workspace.has(name) ? policiesInFiles(workspace, name) : []))
}

/** The objects can lack the workload of an exception, such as a pod that has ended. Its `workload` line has its labels. */
export function withAbsentExceptions({ workspace, objects }: CheckedFiles, question: ExceptedPattern): ExceptedPattern {
  const table = workloadsOfStore(storeOf(workspace))
  const endsOf = (end: PatternEnd): readonly PatternEnd[] => {
    if (end.kind !== 'workload' || objects?.servedPortsOf(end) !== undefined) return [end]
    const { namespace, name, workloadKind } = end
    return (table.get(`${namespace}/${name}`) ?? [])
      .filter(({ kind }) => workloadKind === undefined || kind.toLowerCase() === workloadKind)
      .flatMap(({ selectors }) => selectors)
      .filter(({ pods }) => pods.matchExpressions.length === 0)
      .map(({ pods }) => ({ kind: 'labels', namespace, labels: pods.matchLabels }))
  }
  const exceptions = question.exceptions.flatMap((one) =>
    endsOf(one.client).flatMap((client) => endsOf(one.server).map((server) => ({ ...one, client, server }))),
  )
  return { ...question, exceptions }
}
