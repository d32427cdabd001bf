/** The Events for the allowed calls that fail at the start of each new pod. */

import { groupBy } from '#base/group-by'
import { isIgnoredByAnnotation } from '#diagnosis/checks/suppression'
import { newClientRemedy } from '#diagnosis/context/platform/new-pods'
import { failedPodsOf, type WithFailedPods } from '#flows/failed-pods'
import type { StoredFlow } from '#flows/flow'
import { dependencyKeyOf } from '#flows/group-dependencies'
import { printInstant } from '#flows/instant'
import { connectedPort } from '#flows/intern-endpoints'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { idOfStartFailure, minFailedPods, startFailuresOf } from '#policies/assessment/find-start-failures'
import { namespacesOf, needTitle } from '#policies/needs/need'
import { copiedDecisionsAt } from '#policies/store/copied-decisions'
import type { WantedEvent } from '#wire/applied-record'
import { eventsOn, objectsOf, printLastAttempt, reviewCommand } from './plan-events'

const maxConnections = 20

/**
 * Returns the part of the recent failures that can show such a call, together with the other calls on its port.
 * It is empty in most reviews, which then need no further assessment.
 */
export function flowsOfFailingStarts(history: readonly WithFailedPods<StoredFlow>[]): readonly StoredFlow[] {
  const calls = history.filter(({ direction, protocol, peer }) => direction === 'EGRESS' && protocol === 'TCP' && peer)
  const ports = new Set(
    [...groupBy(calls, dependencyKeyOf).values()].flatMap((same) => {
      const lastSuccess = Math.max(
        0,
        ...same.flatMap(({ decision, lastSeen }) => (decision === 'DROP' ? [] : lastSeen)),
      )
      const failed = same.flatMap((flow) => (flow.decision === 'DROP' ? failedPodsOf(flow) : []))
      const pods = new Set(failed.flatMap(({ pod, lastSeen }) => (lastSeen > lastSuccess ? pod.name : [])))
      return pods.size >= minFailedPods ? same.map(connectedPort) : []
    }),
  )
  // A server records the port behind its Service.
  return history.filter((flow) => ports.has(connectedPort(flow)) || (ports.size > 0 && flow.direction === 'INGRESS'))
}

export function planStartEvents(assessment: ClusterAssessment): readonly WantedEvent[] {
  const { cluster } = assessment.today.policyIndex
  return startFailuresOf(assessment)
    .slice(0, maxConnections)
    .flatMap(({ need, attempts }) => {
      const [{ owner }, id, [latest]] = [need.source, idOfStartFailure(need), attempts]
      if (owner === undefined || copiedDecisionsAt(cluster, namespacesOf(need)).some(({ byId }) => byId.has(id)))
        return []
      const objects = objectsOf(cluster, owner).filter(
        ({ kind, name }) => kind !== 'Pod' || attempts.some(({ pod }) => pod === name),
      )
      if (objects.some((meta) => isIgnoredByAnnotation(cluster, meta, 'flow.failing'))) return []
      const sentences = [
        `${needTitle(need)} has failed at the start of ${attempts.length} pods in a row, although the network policies allow it.`,
        `The network plugin probably admits a new pod only after a delay, so ${newClientRemedy}.`,
        printLastAttempt(printInstant(latest.time)),
        `Its id is ${id}. To examine it, run: ${reviewCommand(owner.namespace)}`,
      ]
      return eventsOn(objects, id, {
        reason: 'AllowedConnectionFailing',
        message: sentences.join(' '),
        count: attempts.length,
        firstTime: printInstant((attempts.at(-1) ?? latest).time),
        lastTime: printInstant(latest.time),
      })
    })
}
