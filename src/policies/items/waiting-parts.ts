/** Finds the rules that must go to block a connection that waits for its owner. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { parseIp } from '#base/ip'
import { allowedBy, namespacesOfLine } from '#policies/access/access-line'
import { within } from '#policies/access/beyond'
import { beforeAnyDecision } from '#policies/assessment/assess-cluster'
import { type Assessed, hasDefaultDeny, isHeld, viewOf, viewOfPolicy } from '#policies/assessment/namespace-view'
import { rulesServingIn } from '#policies/assessment/written-rules'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { overlapsNeed, patternsWith } from '#policies/decisions/stated-patterns'
import { linesOfWait } from '#policies/decisions/stored-ends'
import { type End, homeOf, isCurrent, isPrediction, keyOfNeed, type Need, workloadEnd } from '#policies/needs/need'
import { selectionOf } from '#policies/record/select-pods'
import { closableParts, closesOneEnd } from './closable-parts'
import type { Item, RulePart } from './item'
import { accessOfParts, partsOfAccess } from './part-access'
import { keyOfPart, partsAdmitting, partsOf, rulesToClose } from './rule-parts'
import { teamOf } from './teams'

/** Returns the rules that only these connections use. They are not enough if a pattern or the rule for another server admits one. */
export function partsToBlock(
  view: Assessed,
  item: Pick<Item, 'connections' | 'widening'>,
): { readonly parts: readonly RulePart[]; readonly isEnough: boolean } {
  const isStated = patternsWith(view, 'allow').some(({ pattern }) =>
    item.connections.some((need) => overlapsNeed(view, pattern, need)),
  )
  if (isStated || callsOfTwins(view, item.connections).length > 0) return { parts: [], isEnough: false }
  const all = partsAdmitting(view, item.connections)
  const refused = refusedParts(view, { ...item, parts: all })
  // A range can leave out an address.
  const outside = item.connections.filter(
    ({ target }) => target.owner === undefined && (item.widening !== undefined || parseIp(target.key) === undefined),
  )
  const neighbors = view.needs.filter(
    (need) =>
      outside.some(({ source, port }) => source.key === need.source.key && port === need.port) &&
      !item.connections.includes(need) &&
      !isPrediction(need) &&
      !isDeniedByUser(view, need),
  )
  const shared = new Set(
    neighbors
      .flatMap((need) => [...partsOf(rulesToClose(view, need, ['egress'])), ...partsAdmitting(view, [need])])
      .map(keyOfPart),
  )
  const parts = all.filter((part) => !shared.has(keyOfPart(part)) && !refused.includes(part) && !isLocked(view, part))
  const isWhole = parts.length > 0 && parts.length === all.length
  return { parts, isEnough: isWhole && !staysOpenByHand(view, item.connections, parts) }
}

/** True if handwritten rules admit a connection too, and none of them is among the parts to delete. */
export function staysOpenByHand(view: Assessed, connections: readonly Need[], parts: readonly RulePart[]): boolean {
  if (accessOfParts(view.workspace, parts).some(({ isHandwritten }) => isHandwritten)) return false
  const { verdictOf } = beforeAnyDecision(view.assessment)
  return connections.some((need) => verdictOf(need).kind === 'allowed')
}

/** True if the ranges that admit an address can leave it out, and lose nothing else. */
export function canLeaveOut(view: Assessed, need: Need): boolean {
  const item = { connections: [need] }
  return refusedParts(view, { ...item, parts: partsAdmitting(view, [need]) }).length === 0
}

/** With `--owner`, returns the parts at the client's end, if those block the call and the others are another team's. */
export function partsOfTeam(
  view: Assessed,
  connections: readonly Need[],
  parts: readonly RulePart[],
): readonly RulePart[] | undefined {
  if (view.owner === undefined) return undefined
  const own = parts.filter(({ policy }) => {
    const { namespace = '' } = policy.source.object
    return connections.some((need) => homeOf(need) === namespace) || teamOf(view, namespace) === view.owner
  })
  return own.length > 0 && own.length < parts.length ? own : undefined
}

/** Returns the rules of a wait whose connections are not in the input. A rule that another decision needs stays. */
export function storedPartsToBlock(
  { assessment, workspace, decisions }: Assessed,
  id: string,
): ReturnType<typeof partsToBlock> {
  const lines = linesOfWait(decisions, id)
  const [access, ownIds] = [allowedBy(lines), new Set(lines.map((line) => line.id))]
  const ends = [...new Set(lines.flatMap(namespacesOfLine))]
    .filter((namespace) => isHeld(assessment, namespace))
    .flatMap((namespace) => {
      const view = viewOf(assessment, namespace)
      const others = decisions.access.lines.filter((line) => !ownIds.has(line.id))
      const needed = new Set(rulesServingIn(workspace, namespace, allowedBy(others)))
      return [...groupBy(rulesServingIn(workspace, namespace, access), ({ direction }) => direction)].map(
        ([direction, serving]) => {
          const parts = partsOfAccess(
            view,
            within(serving, access).filter((rule) => !needed.has(rule)),
          ).filter((part) => !isLocked(view, part))
          return {
            parts,
            isClosed: hasDefaultDeny(view, direction) && accessOfParts(workspace, parts).length === serving.length,
          }
        },
      )
    })
  const isEnough = ends.some(({ isClosed }) => isClosed)
  return { parts: isEnough ? ends.flatMap(({ parts }) => parts) : [], isEnough }
}

/** Returns the other current connections that no selector can tell from these. */
export function callsOfTwins(view: Assessed, connections: readonly Need[]): readonly Need[] {
  const alike = (end: End): readonly End[] => [
    end,
    ...((end.owner && selectionOf(view.inventory, end.owner)?.others) ?? []).map(workloadEnd),
  ]
  return connections
    .flatMap((need) =>
      alike(need.source).flatMap((source) =>
        alike(need.target).map((target) => keyOfNeed({ ...need, source, target })),
      ),
    )
    .flatMap((key) => view.clusterNeeds.all.get(key) ?? [])
    .filter((need) => !connections.includes(need) && isCurrent(need) && !isDeniedByUser(view, need))
}

function isLocked(view: Assessed, { policy }: RulePart): boolean {
  return viewOfPolicy(view, policy).parsed.locks.has(printRef(policy.source.object))
}

/** Returns the parts that a denial would leave, because they allow more. None counts if one end can block the calls. */
function refusedParts(view: Assessed, item: Pick<Item, 'connections' | 'widening' | 'parts'>): readonly RulePart[] {
  const closable = closableParts(view, item)
  const keys = new Set(closable.map(keyOfPart))
  return closesOneEnd(item.parts, closable) ? [] : item.parts.filter((part) => !keys.has(keyOfPart(part)))
}
