/** Orders the unexplained connections by facts that their card shows. A wrong order costs attention, and decides nothing. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { microsPerSecond } from '#flows/instant'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { countUse } from '#policies/needs/count-use'
import { type ClusterNeeds, hasWorked, type Need, namespacesOf } from '#policies/needs/need'
import { isAtEachStart } from '#policies/needs/pod-starts'
import type { QuestionItem, QuestionRow, Sign } from './question'

const weights: Readonly<Record<Sign, number>> = {
  scan: 12,
  'other-namespace': 3,
  'bare-address': 3,
  'much-data': 3,
  'keeps-calling': 2,
  'unusual-port': 1,
  'only-caller': 1,
  'began-with-pod': -1,
  'at-each-start': -1,
  'common-server': -2,
  'never-worked': -3,
}

const muchBytes = 50_000_000
const webPorts = [80, 443]
const startMicros = 600 * microsPerSecond

/** Returns how unusual a client is. The most unusual row counts, and each further one adds a little. */
export function weightOf(rows: readonly QuestionRow[]): number {
  const sums = rows.flatMap(({ signs, isNeighbor }) =>
    isNeighbor ? [] : signs.reduce((sum, sign) => sum + weights[sign], 0),
  )
  return sums.reduce((most, sum) => Math.max(most, sum), Number.NEGATIVE_INFINITY) + Math.min(sums.length, 8) / 4
}

export function signsOf(
  assessment: ClusterAssessment,
  { facts, recorded }: QuestionItem,
  needs: readonly Need[],
): readonly Sign[] {
  const worked = needs.filter(hasWorked)
  const isScan = facts.some(({ kind }) => kind === 'scan')
  if (isScan || worked.length === 0) return [isScan ? 'scan' : 'never-worked']
  const outside = worked.filter(({ target }) => target.owner === undefined)
  const others = worked.map((need) => countOtherCallers(assessment.clusterNeeds, need))
  const isNew = facts.some((fact) => fact.kind === 'unusual' && fact.why === 'new')
  const isAtStarts = worked.every((need) => isAtEachStart(assessment.clusterNeeds, need))
  const holds: Partial<Record<Sign, boolean>> = {
    'other-namespace': worked.some((need) => namespacesOf(need).length > 1),
    'bare-address': worked.some(({ source, target }) => source.kind === 'public' || target.kind === 'public'),
    'unusual-port': outside.some(({ port }) => !webPorts.includes(port)),
    'only-caller': others.includes(0),
    'common-server': others.every((count) => count > 1),
    'much-data': (recorded?.bytes ?? 0) >= muchBytes,
    'keeps-calling': isNew && (recorded?.days.length ?? 0) > 2,
    'at-each-start': isAtStarts,
    'began-with-pod': !isAtStarts && worked.every((need) => beganWithPod(assessment, need)),
  }
  return (Object.keys(holds) as Sign[]).filter((sign) => holds[sign])
}

const keyOfServer = ({ target, port }: Need): string => `${target.key} ${port}`

const callsByServer = memoize(({ all }: ClusterNeeds) => groupBy([...all.values()].filter(hasWorked), keyOfServer))

/**
 * Counts the other clients of a need's server.
 * For a call across namespaces, only the other clients from outside the server's namespace count.
 */
function countOtherCallers(needs: ClusterNeeds, need: Need): number {
  const calls = callsByServer(needs).get(keyOfServer(need)) ?? []
  return calls.filter((other) => other !== need && namespacesOf(other).length >= namespacesOf(need).length).length
}

/** True if the first call followed the start of a pod of a lasting workload, as after a release. */
function beganWithPod({ inventory }: ClusterAssessment, need: Need): boolean {
  const { owner } = need.source
  const firstSeen = countUse([need])?.firstSeen ?? 0
  if (owner === undefined || owner.isScheduled || owner.kind === 'Pod') return false
  return inventory.index.pods.some(
    ({ namespace, workload, startedAt }) =>
      namespace === owner.namespace &&
      workload?.name === owner.name &&
      Math.abs(firstSeen - (startedAt ?? 0)) < startMicros,
  )
}
