/** Tests that a stated connection works at both ends. */

import { isGlob, matchesGlob } from '#base/glob'
import { groupBy } from '#base/group-by'
import type { Direction } from '#network/policy/rules/policy-rule'
import { directions, podsIn, subjectSideOf } from '#policies/access/access'
import type { EditablePolicy } from '#policies/access/access-of'
import { subjectOfPolicy } from '#policies/access/access-of'
import { containsPorts } from '#policies/access/beyond'
import type { Pattern } from '#policies/patterns/pattern'
import { isPods, podEndsOf, printPattern } from '#policies/patterns/pattern'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import { compiledNamespaceOf, compiledNamespacesOf, isolatedDirectionsOf } from '#policies/reconcile/target-of-files'
import { patternWithId } from '#policies/store/decisions'
import { deniesByDefault } from '#policies/store/lines/namespace-line'
import { rowPortsOfPattern } from '#policies/store/lines/row'
import { statePattern } from '#policies/store/pattern-decisions'
import { contextOfStore, relateToPattern } from '#policies/store/relate-ends'
import { connectionsOfTitle } from '#policies/store/titled-ends'
import type { Workspace } from '#policies/store/workspace'
import { policiesInFiles, storeOf } from '#policies/store/workspace'
import { accessOfPattern } from './check-denials'
import { findWrongEnd, mayBeOfCluster, otherPortsOf, showsPorts } from './check-ends'
import { findOutsideDenials } from './check-outside-ends'
import { conflictsOfCuts } from './check-stated'
import { findDenyingEnds } from './compare-ends'
import { portsOfTunnels } from './find-leaks'
import type { CheckedFiles, CutEnd } from './known-ends'
import { hasReviewedLine, reviewedLinesTo, statedLinesOf } from './reviewed-lines'
import type { CheckResults, ConnectionConflict, LineDoubt } from './verdict'
import { typedConnectionOf } from './verdict'

type UncheckedDoubt = Extract<LineDoubt, { readonly kind: 'unchecked' }>

type Unchecked = UncheckedDoubt['subject']

export function checkAllowed(files: CheckedFiles, pattern: Pattern): CheckResults {
  const wrong = findWrongEnd(files, 'allow', pattern)
  const outside = files.objects?.knowsEnds(pattern)
    ? []
    : accessOfPattern(files.workspace, pattern).flatMap((access) => findOutsideDenials(files, access))
  const certain = outside.filter(({ isCertain }) => isCertain)
  const denials = [...denyingEndsOf(files, pattern), ...conflictsOfCuts(pattern, certain)]
  const isEvaluated = (end: CutEnd): boolean =>
    [...denials, ...outside].some((one) => 'direction' in one && one.direction === end.direction)
  return {
    conflicts: [...denials, ...(wrong === undefined ? [] : [wrong])],
    doubts: [...doubtsOfAllowed(files, pattern), ...outside.filter(({ isCertain }) => !isCertain)],
    notes: unreadEndsOf(files.workspace, pattern).flatMap((end) =>
      isEvaluated(end) ? [] : { kind: 'end-unread', ...end },
    ),
  }
}

/** The objects decide if they have both ends, because they also show a policy that denies. */
function denyingEndsOf({ workspace, objects }: CheckedFiles, pattern: Pattern): readonly ConnectionConflict[] {
  const ends = objects?.knowsEnds(pattern)
    ? objects.cutsOf(pattern)
    : directions.flatMap((direction) => {
        const end = pattern[subjectSideOf({ direction })]
        return isPods(end) && mayDeny(workspace, pattern, direction) ? { namespace: end.namespace, direction } : []
      })
  const relays = denyingRelaysOf(workspace, pattern)
  const showsRelays = relays.length > 0 && objects?.knowsEnds(pattern) && objects.hasMesh()
  return conflictsOfCuts(pattern, showsRelays ? ends : [...ends, ...relays])
}

/** The rules of a connection can lead to a waypoint in a third namespace, whose policies must admit it too. */
function denyingRelaysOf(workspace: Workspace, pattern: Pattern): readonly CutEnd[] {
  const isOfEnd = (name: string): boolean => podEndsOf(pattern).some(({ namespace }) => matchesGlob(namespace, name))
  const titles = [printPattern(pattern), ...connectionsOfTitle(printPattern(pattern))]
  return compiledNamespacesOf(workspace, isOfEnd)
    .flatMap(({ lines }) => lines.permits)
    .filter(({ facts }) => titles.includes(facts.title ?? '') && facts.lookups === undefined)
    .flatMap((permit) => findDenyingEnds(workspace, permit, permit.facts))
    .filter(({ namespace }) => !isOfEnd(namespace))
}

/** True if a policy can isolate an end that has got no rule. */
function mayDeny(workspace: Workspace, pattern: Pattern, direction: Direction): boolean {
  const side = subjectSideOf({ direction })
  const end = pattern[side]
  const context = contextOfStore(storeOf(workspace))
  const namespaces = isPods(end) ? [...workspace.keys()].filter((name) => matchesGlob(end.namespace, name)) : []
  return namespaces.some((namespace) => {
    const { line, lines } = compiledNamespaceOf(workspace, namespace) ?? {}
    const hasRule =
      (line && deniesByDefault(line, direction)) ||
      lines?.permits.some((permit) => permit.direction === direction && permit.facts.title === printPattern(pattern))
    const selects = (policy: EditablePolicy): boolean =>
      relateToPattern(context, subjectOfPolicy(policy) ?? podsIn(namespace), end, side) !== 'apart'
    return (
      !hasRule &&
      policiesInFiles(workspace, namespace).some(
        (policy) => isolatedDirectionsOf(policy).includes(direction) && selects(policy),
      )
    )
  })
}

function unreadEndsOf(workspace: Workspace, pattern: Pattern): readonly CutEnd[] {
  return directions.flatMap((direction) => {
    const end = pattern[subjectSideOf({ direction })]
    const isUnread = isPods(end) && !isGlob(end.namespace) && policiesInFiles(workspace, end.namespace).length === 0
    return isUnread ? { namespace: end.namespace, direction } : []
  })
}

/** A line with several clients or servers gets one doubt of each kind, which counts its further connections. */
export function doubtsOfLines(files: CheckedFiles, patterns: readonly Pattern[]): readonly LineDoubt[] {
  const decisions = knownDecisions(files.workspace)
  const found = patterns.flatMap((pattern) => {
    const { id } = statePattern({ verb: 'allow', pattern })
    const [place = id] = patternWithId(decisions, id)?.places ?? []
    return doubtsOfAllowed(files, pattern).map((doubt) => ({ doubt, key: `${place} ${doubt.subject}` }))
  })
  return [...groupBy(found, ({ key }) => key).values()].map(([{ doubt }, ...others]) =>
    others.length === 0 ? doubt : { ...doubt, further: others.length },
  )
}

function doubtsOfAllowed(files: CheckedFiles, pattern: Pattern): readonly UncheckedDoubt[] {
  const { workspace, objects } = files
  const declared = otherPortsOf(files, pattern)
  const isChecked = (subject: Unchecked): boolean => {
    if (objects === undefined) return false
    if (subject === 'address') return objects.showsAddresses()
    if (subject === 'port') return declared.length === 0 && objects.knowsEnds({ ...pattern, client: pattern.server })
    // Manifests show neither the plugin nor which pods are enrolled.
    const showsSubject = subject === 'mesh' ? objects.hasMesh() : objects.showsPlatform()
    return showsSubject && objects.knowsEnds(pattern)
  }
  return uncheckedOf(workspace, pattern)
    .filter((subject) => !isChecked(subject))
    .map((subject) => ({
      kind: 'unchecked',
      subject,
      connection: typedConnectionOf(pattern),
      ...(subject === 'port' && declared.length > 0 && { declared }),
    }))
}

/** Returns what the rules of a stated line depend on, and no other line shows. */
export function uncheckedOf(workspace: Workspace, pattern: Pattern): readonly Unchecked[] {
  const { server } = pattern
  if (!isPods(server)) return mayBeOfCluster({ workspace, objects: undefined }, workspace, server) ? ['address'] : []
  const platforms = [...workspace.keys()]
    .filter((name) => podEndsOf(pattern).some(({ namespace }) => matchesGlob(namespace, name)))
    .flatMap((name) => compiledNamespaceOf(workspace, name)?.target.platform ?? [])
  const ports = pattern.ports === undefined ? [] : rowPortsOfPattern(pattern.ports).list

  // Only objects give a stated line a rule for another port, such as that of a tunnel.
  const { id } = statePattern({ verb: 'allow', pattern })
  if (statedLinesOf(workspace, id).some((line) => !containsPorts(ports, line.ports))) return []

  // A review has written the rules of these very connections. A set of pods or a range of ports has no such title.
  const reviewed = connectionsOfTitle(printPattern(pattern)).filter((own) => hasReviewedLine(workspace, server, own))
  if (reviewed.length > 0 && reviewed.length === ports.length) return []
  const atClient = reviewedLinesTo(workspace, server).filter(
    ({ direction, hasNoRule }) => direction !== 'ingress' && !hasNoRule,
  )
  const isServiceKnown = containsPorts(
    atClient.flatMap((line) => line.ports),
    ports,
  )
  return [
    ...(showsPorts(workspace, pattern) ? [] : ['port' as const]),
    ...(platforms.some(({ hasMesh }) => hasMesh) && !containsPorts(ports, portsOfTunnels) ? ['mesh' as const] : []),
    ...(platforms.some(({ seesClusterIps }) => seesClusterIps) && !isServiceKnown ? ['service' as const] : []),
  ]
}
