/** Applies edits to the lines of one namespace. It takes access away before it adds any, so one list can replace a line. */

import { groupBy } from '#base/group-by'
import type { Access, AccessEnd } from '#policies/access/access'
import { accessIn, blocksOf, peerSideOf } from '#policies/access/access'
import type { AccessLine, LineFacts } from '#policies/access/access-line'
import { allowedBy, deniesSet, isNote } from '#policies/access/access-line'
import { containsEnd, containsPorts, within } from '#policies/access/beyond'
import { addressesWithout, portsWithout } from '#policies/access/subtract-access'
import type { Decisions } from '#policies/store/decisions'
import { isUndoneDenial } from '#policies/store/decisions'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import { keyOfPermit, linesOfPermits, withChangedFacts, withFacts } from '#policies/store/permits'
import type { CompilePlatform } from '#policies/store/platform'
import { fitPublicBlocks } from '#policies/store/platform'
import type { LineEdit } from './line-edit'
import { editsOfKind, factsOfLines } from './line-edit'

export type EditSetting = {
  /** The UTC date of a new decision. */
  readonly today: string
  readonly platform: CompilePlatform
  readonly decisions: Decisions
}

export function applyEdits(lines: NamespaceLines, edits: readonly LineEdit[], setting: EditSetting): NamespaceLines {
  const added = editsOfKind(edits, 'add').map(({ line }) => line)
  const reduced = withoutWithdrawn(withReplaced(lines, edits), edits, setting.platform)
  const noted = withNotes(
    withFields(reduced, edits),
    added.filter(({ verb }) => verb !== 'allow'),
  )
  const permits = editsOfKind(edits, 'allow').map(({ permit }) => permit)
  return withAllowed(noted, { permits, notes: added.filter(({ verb }) => verb === 'allow') }, setting)
}

/** Returns the access that the edits deny or take from these lines. */
export function accessWithdrawnBy({ permits }: NamespaceLines, edits: readonly LineEdit[]): readonly Access[] {
  const deleted = new Set(editsOfKind(edits, 'delete').map(({ id }) => id))
  const ended = [
    ...permits.filter(({ facts }) => deleted.has(facts.id)),
    ...editsOfKind(edits, 'replace').map(({ permit }) => permit),
  ]
  return [
    ...allowedBy(linesOfPermits(ended)),
    ...editsOfKind(edits, 'subtract').flatMap(({ holes }) => holes),
    ...editsOfKind(edits, 'add').flatMap(({ line }) => (line.verb === 'deny' ? accessIn(line) : [])),
  ]
}

function withReplaced(lines: NamespaceLines, edits: readonly LineEdit[]): NamespaceLines {
  const replacing = new Map(editsOfKind(edits, 'replace').map(({ permit, by }) => [keyOfPermit(permit), by]))
  if (replacing.size === 0) return lines
  return { ...lines, permits: lines.permits.flatMap((permit) => replacing.get(keyOfPermit(permit)) ?? permit) }
}

function withoutWithdrawn(
  lines: NamespaceLines,
  edits: readonly LineEdit[],
  platform: CompilePlatform,
): NamespaceLines {
  const deleted = new Set(editsOfKind(edits, 'delete').map(({ id }) => id))
  const subtracted = groupBy(editsOfKind(edits, 'subtract'), ({ permit }) => keyOfPermit(permit))
  if (deleted.size + subtracted.size === 0) return lines
  const kept = lines.permits.flatMap((permit) => {
    const holes = subtracted.get(keyOfPermit(permit))?.flatMap((edit) => edit.holes)
    return holes === undefined ? permit : remainsOf(permit, holes, platform)
  })
  // A name that loses its last rule needs no lookup either.
  const idsOf = (permits: readonly Permit[]): ReadonlySet<string> =>
    new Set(permits.flatMap(({ facts }) => (facts.lookups === undefined ? facts.id : [])))
  const [had, has] = [idsOf(lines.permits), idsOf(kept)]
  const isEnded = (id: string): boolean => deleted.has(id) || (had.has(id) && !has.has(id))
  return {
    permits: kept.filter(({ facts }) => !isEnded(facts.id)),
    notes: lines.notes.filter(({ verb, id, waitId = id }) => verb === 'deny' || !(isEnded(id) || deleted.has(waitId))),
  }
}

/** A hole with all addresses of the peer takes its ports away, and one with all ports takes its addresses. */
function remainsOf(permit: Permit, holes: readonly Access[], platform: CompilePlatform): readonly Permit[] {
  const side = peerSideOf(permit)
  const peer = permit[side]
  const blocks = peer.kind === 'internet' ? fitPublicBlocks(blocksOf(peer), platform) : [peer]
  const hasPeer = (hole: Access): boolean => blocks.every((end) => end.kind !== 'range' || containsEnd(hole[side], end))
  const ports = portsWithout(
    permit.ports,
    holes.filter(hasPeer).flatMap((hole) => hole.ports),
  )
  const taken = holes.flatMap((hole) => (containsPorts(hole.ports, permit.ports) ? blocksOf(hole[side]) : []))
  const without = (end: AccessEnd): readonly AccessEnd[] =>
    end.kind === 'range' ? addressesWithout(end, taken).map((block) => ({ ...block, kind: 'range' })) : [end]
  const peers = taken.length === 0 ? [peer] : blocks.flatMap(without)
  return ports.flatMap((port) => peers.map((end): Permit => ({ ...permit, [side]: end, ports: [port] })))
}

/** The edits of one line apply in their order. */
function withFields(lines: NamespaceLines, edits: readonly LineEdit[]): NamespaceLines {
  const byId = groupBy(editsOfKind(edits, 'set-fields'), ({ line }) => line.id)
  if (byId.size === 0) return lines
  const keyOf = (line: LineFacts): string => `${line.verb} ${line.title} ${line.scope === 'group'} ${isNote(line)}`
  return withChangedFacts(lines, (facts) => {
    const changed = { ...facts }
    const own = byId.get(facts.id) ?? []
    for (const { line, fields } of own) if (keyOf(line) === keyOf(changed)) Object.assign(changed, fields)
    return own.length === 0 ? undefined : changed
  })
}

function withNotes(lines: NamespaceLines, added: readonly AccessLine[]): NamespaceLines {
  if (added.length === 0) return lines
  const isSameDenial = (first: AccessLine, second: AccessLine): boolean =>
    first.verb === 'deny' && second.verb === 'deny' && first.id === second.id
  // The line that replaces that of a denial still stores its decision.
  const subjectsOf = (line: AccessLine): AccessLine['subjects'] =>
    line.subjects ?? lines.notes.find((note) => isSameDenial(note, line) && note.title === line.title)?.subjects
  const kept = lines.notes.filter((note) => !added.some((line) => isSameDenial(note, line)))
  return { ...lines, notes: [...kept, ...added.map((line) => ({ ...line, subjects: subjectsOf(line) }))] }
}

/** Returns the lines with the added ones. A decision keeps its date and its evidence, and a connection that waits goes on waiting. */
function withAllowed(lines: NamespaceLines, added: NamespaceLines, { today, decisions }: EditSetting): NamespaceLines {
  const news = new Map(factsOfLines(added).map((facts) => [facts.id, facts]))
  if (news.size === 0) return lines
  const ended = waitsInDeniedSets(lines)
  const olds = new Map(
    factsOfLines(lines).flatMap((facts) =>
      facts.verb === 'deny' || ended.has(facts) ? [] : [[facts.id, facts] as const],
    ),
  )
  const decided = <Facts extends LineFacts>(facts: Facts): Facts => {
    const next = news.get(facts.id)
    return next === undefined ? facts : { ...facts, ...joinDecision(olds.get(facts.id), next, today) }
  }
  const permits = new Map([...lines.permits, ...added.permits].map((permit) => [keyOfPermit(permit), permit]))
  // The id is allowed again after its denial was deleted, or its connection now needs a rule.
  const isLifted = (note: AccessLine): boolean => isUndoneDenial(decisions, note) && isAllowedAgain(note, added.permits)
  const notes = lines.notes.filter((note) => note.verb === 'wait' || !(news.has(note.id) || isLifted(note)))
  return { permits: withFacts([...permits.values()], decided), notes: [...notes, ...added.notes].map(decided) }
}

/** A denial ends the waits inside it. A merge can still keep both. */
function waitsInDeniedSets({ permits, notes }: NamespaceLines): ReadonlySet<LineFacts> {
  const waiting = permits.filter(({ facts }) => facts.verb === 'wait')
  return new Set(within(waiting, notes.filter(deniesSet).flatMap(accessIn)).map(({ facts }) => facts))
}

/** True if these permits have all of a denial's set, under one of the names that it has for its ends. */
function isAllowedAgain(denial: AccessLine, permits: readonly Permit[]): boolean {
  const allowed = permits.map((permit) => ({ ...permit, direction: undefined }))
  return within(accessIn(denial), allowed).length > 0
}

function joinDecision(old: LineFacts | undefined, next: LineFacts, today: string): Omit<LineFacts, 'id'> {
  const { verb, by, seen, reason, waitId, owner, hasSharedLabels, date = today } = next
  if (old === undefined)
    return { verb, by, seen, reason, waitId, owner, hasSharedLabels, date: by === 'platform' ? undefined : date }
  const isConfirmed = by === 'id' && (old.by === 'bulk' || old.by === 'adopted')
  return {
    verb: old.verb,
    by: isConfirmed ? by : old.by,
    date: isConfirmed ? today : old.date,
    seen: old.seen ?? seen,
    reason: old.verb === 'wait' ? old.reason : (reason ?? old.reason),
    waitId: old.waitId,
    owner: old.owner,
    hasSharedLabels: old.hasSharedLabels,
  }
}
