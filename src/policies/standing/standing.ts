/** Gives each need its one standing. The status of a review follows from these, and items only present them. */

import { isDecided } from '#policies/decisions/decided-needs'
import { idOfUnrecordedName, idsOfNeed } from '#policies/decisions/ids'
import { isStatedName } from '#policies/decisions/stated-patterns'
import type { Deciding } from '#policies/decisions/stored-ends'
import { hasOnlyFailed, isDeclared, isGuessed, isRecorded, type Need } from '#policies/needs/need'
import type { NeedVerdict } from './judge-need'
import type { Ledger } from './ledger'

export type Standing = NeedVerdict['kind'] | 'decided' | 'obsolete'

export type StandingSources = Deciding & Pick<Ledger, 'verdictOf'> & { readonly namespaces: Iterable<string> }

export function standingOf(sources: StandingSources, need: Need): Standing {
  const { kind, change, obstacles } = sources.verdictOf(need)
  if (kind === 'allowed' || kind === 'exempt') return kind
  if (isDecided(sources, need)) return 'decided'
  if (isGuessed(need) && !isRecorded(need) && sources.decisions.byId.has(idOfUnrecordedName(need))) return 'decided'
  if (need.obsolete !== undefined || need.isAbandoned) return 'obsolete'
  if (kind === 'denied') return kind
  if (isGuessed(need) && isStatedName(sources, need)) return 'decided'
  if (idsOfNeed(need, 'unseen', change, sources.namespaces).some((id) => sources.decisions.byId.has(id)))
    return 'decided'
  // No policy can break what never worked, and no rule would make it work.
  return !hasOnlyFailed(need) || isDeclared(need) || obstacles.length > 0 ? kind : 'exempt'
}
