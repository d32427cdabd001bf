/**
 * Finds the allowed calls that fail at the start of each new pod, and are not repeated. The review and the broker share it.
 * A network plugin admits a new client only after it has seen the pod, and some plugins refuse its calls until then.
 */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { policySupportOf } from '#diagnosis/context/platform/plugin-view'
import { programmingMicros } from '#diagnosis/policy/find-passages'
import { type Instant, microsPerSecond, parseInstant } from '#flows/instant'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Direction } from '#network/policy/rules/policy-rule'
import { labelsMatchSelector } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'
import { decisionsAnnotation } from '#objects/model/policy-kinds'
import { matchesSelector } from '#objects/model/selector'
import { idOfNeed } from '#policies/decisions/ids'
import { policiesByName } from '#policies/files/deployed-state'
import { countSuccesses, countUse } from '#policies/needs/count-use'
import { keyOfServerPort, type Need } from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'
import { dayMicros, type Traffic } from '#policies/record/traffic'
import type { ClusterAssessment } from './assess-cluster'
import { isAtStart, isJob, startOfPod } from './pod-start-times'

/** `pod` is the name of a pod of the client. */
type PodAttempt = { readonly pod: string; readonly time: Instant }

export type StartFailure = {
  readonly need: Need
  /** The last attempt of each pod since the call last worked, the latest first. */
  readonly attempts: readonly [PodAttempt, ...PodAttempt[]]
}

/** One or two failed runs can be a short outage of the server that left no other trace. */
export const minFailedPods = 3
/** A pod that keeps running gets this long to repeat its call. */
const retryMicros = 300 * microsPerSecond
/** A workload with more connections for each pod also calls after its start. */
const maxCallsAtStart = 3

export const idOfStartFailure = (need: Need): string => idOfNeed(need, 'unseen', ' start-refused')

export const startFailuresOf = memoize((assessment: ClusterAssessment): readonly StartFailure[] => {
  if (assessment.record.failedAttempts.size === 0) return []
  const needs = [...assessment.clusterNeeds.all.values()]
  const found = needs.flatMap((need) => failureOf(assessment, need) ?? [])
  if (found.length === 0) return []
  const failing = new Set(found.map(({ need }) => need))
  const byServer = groupBy(needs, keyOfServerPort)
  return found.filter(({ need, attempts }) => {
    const callers = byServer.get(keyOfServerPort(need)) ?? []
    const others = callers.filter((one) => !failing.has(one) && assessment.today.verdictOf(one).kind === 'allowed')
    if (others.some((other) => failsWith(assessment, other, attempts))) return false
    return attempts.filter(({ time }) => wasServerUp(assessment, need, others, time)).length >= minFailedPods
  })
})

function failureOf(assessment: ClusterAssessment, need: Need): StartFailure | undefined {
  const { record, today, now, clusterNeeds, context } = assessment
  const [client, server] = [need.source.owner, need.target.owner]
  if (client === undefined || server === undefined || need.obsolete !== undefined) return undefined
  if (need.standIn !== undefined || need.inheritedFrom !== undefined) return undefined
  const failed = need.uses.flatMap(({ fact }) => [...((fact && record.failedAttempts.get(fact)) ?? [])])
  if (failed.length < minFailedPods || today.verdictOf(need).kind !== 'allowed') return undefined
  const [ofClient, ofServer] = [
    isolatingSince(assessment, client, 'egress'),
    isolatingSince(assessment, server, 'ingress'),
  ]
  if (ofServer === undefined && policySupportOf(context).newPod !== 'rejected') return undefined

  // An earlier attempt can have been denied by the policies of its time.
  const since = Math.max(countSuccesses([need])?.lastSeen ?? 0, ofClient ?? 0, ofServer ?? 0)
  const latestByPod = new Map(failed.filter(([, time]) => time > since).sort(([, a], [, b]) => a - b))
  const [latest, ...earlier] = [...latestByPod].map(([pod, time]) => ({ pod, time })).sort((a, b) => b.time - a.time)
  if (latest === undefined) return undefined
  const attempts = [latest, ...earlier] as const
  const isEarly = ({ pod, time }: PodAttempt): boolean =>
    isAtStart(startOfPod(assessment, `${client.namespace}/${pod}`), time)
  if (attempts.length < minFailedPods || !attempts.every(isEarly)) return undefined
  if (isJob(client)) return { need, attempts }
  const pods = Math.max(clusterNeeds.podStartsOf(client).length, attempts.length)
  const isOnlyAtStart = (countUse([need])?.count ?? 0) <= maxCallsAtStart * pods
  return isOnlyAtStart && now - latest.time > retryMicros ? { need, attempts } : undefined
}

/**
 * Returns when the rules of a workload's own applied policies were last written, or zero. It is undefined if no policy isolates it.
 * The default deny is left out, because each decision changes its annotation.
 */
function isolatingSince({ today }: ClusterAssessment, owner: PodOwner, direction: Direction): Instant | undefined {
  const { policyIndex } = today
  const policies = policiesSelecting(policyIndex, direction, today.endpointOf(owner).of).policies
  if (!policies.some(({ isolates }) => isolates)) return undefined
  const times = policies.map(({ source }) => {
    const { meta } = policiesByName(policyIndex.cluster).get(printRef(source.object)) ?? {}
    const isCarrier = meta !== undefined && decisionsAnnotation in meta.annotations
    return parseInstant((isCarrier ? undefined : meta?.latestWrite?.time) ?? meta?.creationTimestamp ?? '') ?? 0
  })
  return Math.max(...times)
}

/**
 * A server that is down refuses these calls too, so it takes a ready pod or the success of another client to rule that out.
 * `others` are the allowed needs with the same server and port that do not fail at the start.
 */
function wasServerUp(assessment: ClusterAssessment, need: Need, others: readonly Need[], time: Instant): boolean {
  const isThen = ({ firstSeen, lastSeen, days }: Traffic): boolean =>
    firstSeen - programmingMicros <= time &&
    time <= lastSeen + programmingMicros &&
    days.has(Math.floor(time / dayMicros))
  // The server's node records a refusal only if the attempt got past the policies.
  const isOwnRefusal = (fact: Traffic): boolean => !fact.isEgress && !fact.isAllowed && !fact.mayBeDenied
  if (need.facts.some((fact) => isOwnRefusal(fact) && isThen(fact))) return false
  // A failure that ended before the attempt can be that of a rollout, and a broker does not read the successes that follow it.
  const failingThen = others.filter(({ facts }) =>
    facts.some((fact) => !fact.isAllowed && isThen(fact) && fact.lastSeen >= time),
  )
  const worksLater = (other: Need): boolean => (countSuccesses([other])?.lastSeen ?? 0) > time
  if (serverPodsOf(assessment, need).some((pod) => (parseInstant(pod.readySince ?? '') ?? 0) <= time))
    return failingThen.every(worksLater)
  return failingThen.length === 0 && others.some(({ facts }) => facts.some((fact) => fact.isAllowed && isThen(fact)))
}

/** A server that is down at each run, as for a nightly restart, fails its other clients for about this long before and after. */
const outageMicros = 900 * microsPerSecond

/** True if a running client has begun to fail just before an early one of these attempts, and has last failed just after the latest. */
function failsWith(assessment: ClusterAssessment, other: Need, attempts: StartFailure['attempts']): boolean {
  const isShortlyBefore = (time: Instant, later: Instant): boolean => time <= later && later - time <= outageMicros
  const failed = other.facts.filter(({ isAllowed }) => !isAllowed)
  const hasRunningPod = other.uses.some(({ fact }) =>
    [...((fact && assessment.record.failedAttempts.get(fact)) ?? [])].some(
      ([pod, time]) => !isAtStart(startOfPod(assessment, `${other.source.owner?.namespace}/${pod}`), time),
    ),
  )
  const [latest] = attempts
  return (
    hasRunningPod &&
    failed.some(({ lastSeen }) => isShortlyBefore(latest.time, lastSeen)) &&
    failed.some(({ firstSeen }) =>
      attempts.slice(minFailedPods - 1).some(({ time }) => isShortlyBefore(firstSeen, time)),
    )
  )
}

function serverPodsOf({ today }: ClusterAssessment, { target: { owner } }: Need): readonly Pod[] {
  const labelSets = [...(owner?.running.values() ?? [])]
  return [...today.policyIndex.cluster.pods.values()].filter(
    ({ meta, isReady }) =>
      isReady &&
      meta.namespace === owner?.namespace &&
      (owner.selector === undefined
        ? labelSets.some((labels) => labelsMatchSelector(labels, meta.labels))
        : matchesSelector(owner.selector, meta.labels)),
  )
}
