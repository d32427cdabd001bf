/** Joins the stored lines of access with new ones, and drops what no decision and no rule has any more. */

import { groupBy } from '#base/group-by'
import { printDay } from '#flows/instant'
import { accessIn } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import type { RuleAccess } from '#policies/access/access-of'
import { printAccessSet } from '#policies/access/access-text'
import { beyond, within } from '#policies/access/beyond'
import { indexServingRules, trimAccess } from '#policies/access/join-access'
import { withMembers } from '#policies/access/with-members'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { isStillDecided } from '#policies/assessment/written-rules'
import { linesWithId } from '#policies/decisions/stored-ends'
import { presentTimeOf } from '#policies/decisions/waits'
import { needOfId } from './find-item'

/** `rules` are those after the command, in the namespaces whose access one file stores. */
type MergeSetting = {
  readonly given: ClusterAssessment
  readonly after: ClusterAssessment
  readonly rules: readonly RuleAccess[]
}

export function mergeLines(
  { given, after, rules }: MergeSetting,
  earlier: readonly AccessLine[],
  added: readonly AccessLine[],
): readonly AccessLine[] {
  const { decisions } = after
  const servingRules = indexServingRules(rules)
  const hasOwnRule = (line: AccessLine): boolean =>
    within(accessIn(line).flatMap(servingRules), accessIn(line)).length > 0
  const today = printDay(presentTimeOf(after))
  const waiting = new Set(decisions.waits.map(({ id }) => id))
  const isOld = new Set(earlier)
  const byId = groupBy([...earlier, ...added], ({ verb, id }) => `${verb === 'deny'} ${id}`)
  return [...byId.values()].flatMap((all) => {
    const [first] = all
    const current = all.filter((line) => isStillDecided(decisions, line))
    const isNew = !isOld.has(first) && first.by !== 'platform' && !given.decisions.byId.has(first.id)
    if (first.verb === 'deny') return current.map((line) => (isNew ? { ...line, date: today } : line))
    const decision = decisionAbout(all, waiting)
    if (decision.verb !== 'wait' && isTakenAway(given, after, first.id)) return []
    // A wait keeps its ends without a rule, so that the review can tell that it has ended.
    const served = current.flatMap((line) => trimAccess(line, (access) => servingRules(access).length > 0) ?? [])
    const kept = withoutContained(served.length === 0 && decision.verb === 'wait' ? current : served)
    const withOwnRule = kept.length > 1 ? kept.filter(hasOwnRule) : kept
    const date = decision.date ?? (isNew ? today : undefined)
    const ofWait = decision.verb === 'wait' ? current.filter(({ verb }) => verb === 'wait') : []
    const lines = (withOwnRule.length > 0 ? withOwnRule : kept).map((line) => withMembers(line, ofWait))
    return lines.map(({ clients, servers, ports, direction, groups }) => ({
      ...decision,
      date,
      clients,
      servers,
      ports,
      direction,
      groups,
    }))
  })
}

/**
 * Returns the line that says how a connection was decided. A wait counts first, and then its answer.
 * Otherwise the first decision stays, also if a group has since changed the rules.
 */
function decisionAbout(lines: readonly [AccessLine, ...AccessLine[]], waiting: ReadonlySet<string>): AccessLine {
  const wait = lines.findLast(({ verb, id, waitId = id }) => verb === 'wait' && waiting.has(waitId))
  if (wait !== undefined) return wait
  const answer = lines.findLast(({ by }) => by === 'answer')
  const reason = lines.findLast((line) => line.reason !== undefined)?.reason
  return { ...(answer ?? lines[0]), verb: 'allow', reason, hasSharedLabels: false }
}

/** True if the user has denied the connection with this id, or this command has closed it. A rule can remain at one end. */
function isTakenAway(given: ClusterAssessment, after: ClusterAssessment, id: string): boolean {
  if (after.decisions.byId.get(id)?.verb === 'deny') return true
  const need = needOfId(after, id)
  if (need === undefined || after.verdictOf(need).kind !== 'denied' || after.verdictOf(need).isPartlyAllowed)
    return false
  const former = needOfId(given, id)
  return (
    former !== undefined && linesWithId(given.decisions, id).length > 0 && given.verdictOf(former).kind === 'allowed'
  )
}

/** Returns the lines of one decision without those that another of them contains. */
function withoutContained(lines: readonly AccessLine[]): readonly AccessLine[] {
  if (lines.length < 2) return lines
  let kept = [...new Map(lines.map((line) => [`${line.direction} ${printAccessSet(line)}`, line])).values()]
  for (const line of kept) {
    const others = kept.filter((other) => other !== line)
    if (others.length > 0 && beyond(accessIn(line), others.flatMap(accessIn)).length === 0) kept = others
  }
  return kept
}
