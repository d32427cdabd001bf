/** The `deny` lines of the stored access. Each has what the user denied: one connection, or a whole set. */

import { parseIp } from '#base/ip'
import { normalizeName } from '#objects/model/name-policy'
import type { AccessEnd } from '#policies/access/access'
import { rangeEnds } from '#policies/access/access'
import type { AccessLine, LineFacts } from '#policies/access/access-line'
import { deniesSet } from '#policies/access/access-line'
import { distinctEnds, printAccessEnd } from '#policies/access/access-text'
import { isOneAddress } from '#policies/access/index-access'
import type { Assessed } from '#policies/assessment/namespace-view'
import { targetOfView } from '#policies/assessment/target-of-view'
import { compile } from '#policies/compile/compile'
import { denialsOf } from '#policies/decisions/decided-needs'
import { accessOfSet, portRangeOfDenial, setDenialsOf, setOfLine } from '#policies/decisions/denied-sets'
import { namespaceAt } from '#policies/decisions/stored-ends'
import { needsOfDenial } from '#policies/items/codes/connection-admitted'
import type { SetOfItem } from '#policies/items/sets-of-item'
import { deniedNamespaceOf } from '#policies/items/sets-of-item'
import { isGone } from '#policies/needs/lifetime'
import type { End, Need } from '#policies/needs/need'
import { anyAddress, ownersOf, sides } from '#policies/needs/need'
import { selectionOf } from '#policies/record/select-pods'
import type { Denial } from '#policies/store/decisions'
import { titleOfDecision } from '#policies/store/decisions'
import type { NamespaceLines } from '#policies/store/permits'
import { isSet } from '#policies/store/titled-ends'
import { withGroupsOfDenial } from './line-groups'
import { notesOfNeed } from './unruled-lines'

type DenialFacts = Pick<LineFacts, 'id' | 'reason' | 'date'>

/** Returns the line of one denied connection, under each name that a rule can have for its ends. */
export function linesOfDeniedNeed(view: Assessed, need: Need, facts: DenialFacts): readonly AccessLine[] {
  // The compiler cuts a bare address out of a range. A name can move, so its addresses stay inside.
  const endsAt = ({ owner, key, kind, title }: End, ends: readonly AccessEnd[]): readonly AccessEnd[] => {
    if (owner === undefined && parseIp(key) !== undefined) return rangeEnds([key])
    return kind === 'name' ? distinctEnds([...ends, { kind: 'name', name: normalizeName(title) }]) : ends
  }
  return notesOfNeed(view, need)
    .slice(0, 1)
    .map((line) =>
      withGroupsOfDenial(view.assessment, {
        ...line,
        ...facts,
        verb: 'deny',
        by: deniedNamespaceOf(view, need) === undefined ? 'id' : 'pattern',
        hasNoRule: false,
        clients: endsAt(need.source, line.clients),
        servers: endsAt(need.target, line.servers),
        hasSharedLabels: hasSharedLabels(view, need),
      }),
    )
    .map(withoutPlaceholder)
}

/** Returns the line of a denied set. `need` supplies the addresses of an end whose title has none, such as a name or the nodes. */
export function linesOfDeniedSet(
  view: Assessed,
  { denial, need }: SetOfItem,
  facts: Omit<DenialFacts, 'id'>,
): readonly AccessLine[] {
  const { id, protocol } = denial
  const isPeer = (end: AccessEnd): boolean =>
    end.kind === 'pods' || end.kind === 'name' || isOneAddress(end) || (end.kind === 'entity' && end.name !== 'world')
  const [ofNeed] = need === undefined ? [] : linesOfDeniedNeed(view, need, { id })
  const set =
    accessOfSet(view, denial) ??
    (ofNeed && {
      clients: ofNeed.clients.filter(isPeer),
      servers: ofNeed.servers.filter(isPeer),
      ports: [{ kind: 'numbers', protocol, ...portRangeOfDenial(denial) } as const],
    })
  if (set === undefined) return []
  const title = titleOfDecision({ subject: denial })
  const line = {
    ...set,
    ...facts,
    verb: 'deny',
    by: 'pattern',
    id,
    title,
    hasSharedLabels: ofNeed?.hasSharedLabels,
  } as const
  return [withGroupsOfDenial(view.assessment, line)]
}

/** Returns the line that denies what these lines allow. It needs neither flows nor objects. */
export function lineWithDenial(
  view: Assessed,
  allowed: readonly AccessLine[],
  facts: DenialFacts,
): readonly AccessLine[] {
  return allowed
    .filter(({ lookups, scope }) => lookups === undefined && scope !== 'group')
    .map(({ clients, servers, ports, ...line }) => {
      const { title, memberOf, hasSharedLabels } = line
      const by = setOfLine(line) === undefined ? 'id' : 'pattern'
      return withGroupsOfDenial(view.assessment, {
        clients,
        servers,
        ports,
        title,
        memberOf,
        hasSharedLabels,
        ...facts,
        verb: 'deny',
        by,
      })
    })
}

/** Returns the lines of a namespace's denials that have none, as after a person has typed one. */
export function missingDenialLines(view: Assessed, stored: NamespaceLines): readonly AccessLine[] {
  const { denials, byId } = view.decisions
  const known = new Set(stored.notes.flatMap(({ verb, id }) => (verb === 'deny' ? id : [])))
  const missing = denials.filter((denial) => !isSet(denial) && !known.has(denial.id) && hasEndHere(view, denial))
  const recorded = new Map<string, Need>()
  // The denial of the failed public clients has no single address.
  for (const need of missing.length === 0 ? [] : view.needs)
    for (const { id, source } of denialsOf(view, need))
      if (source === need.source.title && !recorded.has(id)) recorded.set(id, need)
  const ofConnections = [...new Map(missing.map((denial) => [denial.id, denial])).values()].flatMap((denial) => {
    const { id } = denial
    const need = recorded.get(id) ?? needsOfDenial(view, denial)[0]
    return need === undefined ? [] : linesOfDeniedNeed(view, need, { id, reason: byId.get(id)?.reason })
  })
  return [...ofConnections, ...missingSetLines(view, stored)]
}

/** Leaves out a set that would take access away. Its item says so first, and has the choice that stores it. */
function missingSetLines(view: Assessed, stored: NamespaceLines): readonly AccessLine[] {
  const known = new Set(stored.notes.filter(deniesSet).map(({ id }) => id))
  return setDenialsOf(view.decisions)
    .filter((denial) => !known.has(denial.id) && hasEndHere(view, denial))
    .flatMap((denial) =>
      linesOfDeniedSet(view, { denial, need: undefined }, { reason: view.decisions.byId.get(denial.id)?.reason }),
    )
    .filter(
      (line) => compile({ permits: stored.permits, notes: [line] }, targetOfView(view).platform).denied.size === 0,
    )
}

function hasEndHere({ decisions, namespace }: Assessed, denial: Denial): boolean {
  return sides.some((side) => namespaceAt(decisions, denial, side) === namespace)
}

/** The address that stands for any server of a prediction is no end of a denial. */
export function withoutPlaceholder(line: AccessLine): AccessLine {
  const isRecorded = (end: AccessEnd): boolean => printAccessEnd(end) !== `${anyAddress}/32`
  return { ...line, clients: line.clients.filter(isRecorded), servers: line.servers.filter(isRecorded) }
}

export function hasSharedLabels(view: Assessed, need: Need): boolean {
  return ownersOf(need).some((owner) =>
    selectionOf(view.inventory, owner)?.others.some((other) => !isGone(view, other)),
  )
}
