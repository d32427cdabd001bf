/** Describes one line to the person who has just named it. */

import { isGlob } from '#base/glob'
import type { Access } from '#policies/access/access'
import { directions, subjectSideOf } from '#policies/access/access'
import { accessSides } from '#policies/access/access-line'
import { containsEnd, containsPorts } from '#policies/access/beyond'
import { sharesAddresses, sharesPorts } from '#policies/access/overlap'
import type { Pattern } from '#policies/patterns/pattern'
import { isPods } from '#policies/patterns/pattern'
import { compiledNamespacesOf } from '#policies/reconcile/target-of-files'
import { wordsOfAccess, workloadsOfStore } from '#policies/store/relate-ends'
import { policiesInFiles, storeOf } from '#policies/store/workspace'
import { absentEndsOf, sharedLabelsOf } from './check-ends'
import { notesOfWays } from './check-ways'
import { accessOfDenial, accessOfPattern, denialsOf } from './denials'
import type { CheckedFiles } from './known-ends'
import { relateKnownEnds } from './relate-known-ends'
import type { LineNote, TypedConnection } from './verdict'

export function notesOfLine(files: CheckedFiles, verb: 'allow' | 'block', pattern: Pattern): readonly LineNote[] {
  const absent = absentEndsOf(files, verb, pattern)
  if (verb === 'block') return absent
  return [
    ...absent,
    ...sharedLabelsOf(files, pattern),
    ...notesOfWays(files, pattern),
    ...subtractedDenialsOf(files, pattern),
  ]
}

/** Returns the denials that have some, but not all, of the addresses of a line. */
function subtractedDenialsOf(files: CheckedFiles, pattern: Pattern): readonly LineNote[] {
  const { workspace } = files
  const side = accessSides.find((one) => ['range', 'internet'].includes(pattern[one].kind))
  if (side === undefined) return []
  const allowed = accessOfPattern(workspace, pattern)
  const isSubtracted = (denied: Access): boolean =>
    allowed.some(
      (access) =>
        sharesAddresses(denied[side], access[side]) &&
        !containsEnd(denied[side], access[side]) &&
        sharesConnections(files, access, denied),
    )
  return denialsOf(workspace)
    .flatMap((denial) => accessOfDenial(workspace, denial) ?? [])
    .filter(isSubtracted)
    .map((denied) => {
      const ports = containsPorts(
        denied.ports,
        allowed.flatMap((one) => one.ports),
      )
        ? allowed[0]?.ports
        : undefined
      return { kind: 'subtracted', denial: wordsOf(files, { ...denied, ports: ports ?? denied.ports }) }
    })
}

/** Returns the lines that can have some of the clients or servers of a pattern, and do not have all of them. */
export function linesForPartsOf(
  files: CheckedFiles,
  namespaces: readonly string[],
  pattern: Pattern,
): readonly Extract<LineNote, { readonly kind: 'part-stays' }>[] {
  const removed = accessOfPattern(files.workspace, pattern)
  const sets = accessSides.filter((side) => pattern[side].kind !== 'workload')
  const hasPart = (permit: Access): boolean =>
    removed.some((access) => sharesConnections(files, permit, access)) &&
    removed.every((access) => sets.some((side) => !containsEnd(permit[side], access[side])))
  return compiledNamespacesOf(files.workspace, (name) => namespaces.includes(name))
    .flatMap(({ lines }) => lines.permits)
    .filter((permit) => permit.facts.by !== 'platform' && permit.facts.lookups === undefined && hasPart(permit))
    .map((permit) => ({ kind: 'part-stays', allowed: wordsOf(files, permit), place: permit.facts.place ?? '' }))
}

function sharesConnections(files: CheckedFiles, first: Access, second: Access): boolean {
  return (
    sharesPorts(first.ports, second.ports) &&
    accessSides.every((side) => relateKnownEnds(files, first[side], second[side]) !== 'apart')
  )
}

function wordsOf({ workspace }: CheckedFiles, access: Access): TypedConnection {
  return wordsOfAccess(workloadsOfStore(storeOf(workspace)), access)
}

/** Returns a note for each end whose policies the directory lacks. */
export function notesOfUnreadEnds({ workspace }: CheckedFiles, pattern: Pattern): readonly LineNote[] {
  return directions.flatMap((direction) => {
    const end = pattern[subjectSideOf({ direction })]
    const isUnread = isPods(end) && !isGlob(end.namespace) && policiesInFiles(workspace, end.namespace).length === 0
    return isUnread ? { kind: 'end-unread', namespace: end.namespace, direction } : []
  })
}
