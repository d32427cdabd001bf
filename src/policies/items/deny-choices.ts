/** The choice that blocks the connections of an item, with what it leaves open and what else it cuts. */

import { distinctValues } from '#base/distinct-values'
import { type Assessed, viewOfPolicy } from '#policies/assessment/namespace-view'
import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import { isAllowedById } from '#policies/decisions/decided-needs'
import { accessOfSet, isInSet, setOfNeed } from '#policies/decisions/denied-sets'
import { overlapsNeed, patternsWith } from '#policies/decisions/stated-patterns'
import { isDnsOfEveryone } from '#policies/needs/dns-needs'
import { hasWorked, isGuessed, isPrediction, keyOfNeed, type Need, needTitle } from '#policies/needs/need'
import type { Blocked } from '#policies/standing/blocked'
import type { DecidedConnection } from '#policies/store/decisions'
import { blocking, type Choice, choice, type Risk } from './choices'
import { closesOneEnd, partsInSet } from './closable-parts'
import type { Grouped } from './group-needs'
import type { RulePart } from './item'
import { risksOfDenial } from './neighbor-servers'
import { accessOfParts } from './part-access'
import { partsAdmitting } from './rule-parts'
import { deniedNamespaceOf } from './sets-of-item'
import { callsMetadataServer, recordedProxiesOf } from './special-peers'

type DenialTraits = { readonly blocked: readonly Blocked[]; readonly isUnexplained: boolean; readonly isWide: boolean }

export function denyChoices(assessed: Assessed, group: Grouped, traits: DenialTraits): readonly Choice[] {
  const { needs, isScan, beganWithScan } = group
  if (isDnsOfEveryone(needs)) return []
  const isBlocked = traits.blocked.length > 0
  // A denial deletes no rule here, and one can admit some of its pods or addresses, or the way past the Service.
  const keepsWorking = (need: Need): boolean =>
    (need.target.owner !== undefined || (need.target.kind === 'name' && !isGuessed(need))) &&
    assessed.verdictOf(need).isPartlyAllowed
  const inside = allowedInsideDenial(assessed, group)
  const hasRule = (need: Need): boolean => allowedLinesOfNeed(assessed, need).some(({ hasNoRule }) => !hasNoRule)
  const staying = inside.filter((need) => isAllowedById(assessed, need)).map(needTitle)
  const others = inside.filter((need) => !isAllowedById(assessed, need))
  const cut = others.filter((need) => hasRule(need) || losesHandwrittenRules(assessed, group, need))
  const ofCut: readonly Risk[] = cut.length === 0 ? [] : [{ kind: 'cuts-others', connections: cut.map(needTitle) }]
  const outlastsDenial = (need: Need): boolean =>
    need.target.kind !== 'name' && !cut.includes(need) && !isOfPattern(assessed, need)
  if (!isScan && (needs.some(keepsWorking) || others.some(outlastsDenial)))
    return [{ ...choice('deny', { kind: 'mark-unwanted' }), risks: ofCut }]
  const risks: readonly Risk[] = [
    ...risksOfDenial(assessed, needs),
    ...(staying.length === 0 ? [] : [{ kind: 'stays-open', connections: staying } as const]),
    ...ofCut,
  ]
  const proxies = needs.length === 1 ? recordedProxiesOf(assessed, needs[0]) : []
  if (proxies.length > 0)
    return [{ ...choice('deny', { kind: 'block-connections', count: 1, isBlocked, proxies }), isSuggested: true }]
  // Only the owner can tell a rare call from an intruder's. So a call that works is blocked by default only if an intruder wants it.
  const isSuspect = beganWithScan === true || !needs.some(hasWorked) || needs.every(callsMetadataServer)
  const isUnwanted = isScan === true || (isSuspect && risks.length === 0)
  const isSuggested = !isBlocked && traits.isUnexplained && isUnwanted
  return [{ ...blocking(traits.isWide ? 1 : needs.length, isBlocked), risks, isSuggested }]
}

function setsOfGroup({ needs, widening }: Grouped): readonly DecidedConnection[] {
  return distinctValues(needs.flatMap((need) => setOfNeed(need, widening) ?? []))
}

/** True if the denial of a group's sets edits every rule that admits a need at one end, because those lie inside a set. */
function losesHandwrittenRules(view: Assessed, group: Grouped, need: Need): boolean {
  const sets = setsOfGroup(group).flatMap((set) => accessOfSet(view, set) ?? [])
  const parts = partsAdmitting(view, [need])
  const isEdited = (part: RulePart): boolean => {
    const rules = accessOfParts(view.workspace, [part])
    return sets.some((set) => partsInSet(viewOfPolicy(view, part.policy), rules, set, []).length > 0)
  }
  return closesOneEnd(parts, parts.filter(isEdited))
}

/** Returns the other allowed needs inside the sets of a group, or inside the namespace that stands for its server. */
function allowedInsideDenial(view: Assessed, group: Grouped): readonly Need[] {
  const { needs } = group
  const sets = setsOfGroup(group)
  const ofNamespaces = needs.filter((need) => deniedNamespaceOf(view, need) !== undefined)
  if (sets.length + ofNamespaces.length === 0) return []
  const isInNamespace = (need: Need, wide: Need): boolean =>
    keyOfNeed({ ...need, target: wide.target }) === wide.key &&
    need.target.owner?.namespace === deniedNamespaceOf(view, wide)
  return view.needs.filter(
    (need) =>
      (sets.some((set) => isInSet(view, set, need)) || ofNamespaces.some((wide) => isInNamespace(need, wide))) &&
      !needs.includes(need) &&
      !isPrediction(need) &&
      view.standingOf(need) === 'allowed',
  )
}

function isOfPattern(view: Assessed, need: Need): boolean {
  return patternsWith(view, 'allow').some(({ pattern }) => overlapsNeed(view, pattern, need))
}
