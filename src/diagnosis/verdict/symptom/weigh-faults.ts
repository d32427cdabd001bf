/** Sorts the faults near a symptom by what they prove: a cause, a candidate, or nothing. */

import { isGap } from '#diagnosis/checks/check-cluster'
import type { Context } from '#diagnosis/context/context'
import { parseTime, timeOfInput } from '#diagnosis/context/time-of-input'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import { withPublicAddress } from '#diagnosis/dependencies/resolve-external'
import { loggedFailureLike } from '#diagnosis/evidence/logs'
import { existedThen } from '#diagnosis/evidence/moment'
import { type Effect, effectOf, type Fit, fitOf, mayHaveProxy } from '#diagnosis/evidence/what-clients-see'
import { nodeProblems } from '#diagnosis/platform/check-agents'
import { isHeadless } from '#objects/model/service'
import { stageNames } from '#objects/model/stage'
import { logWindowMs } from '#objects/reports/container-log'
import type { Assessment } from '../assessment'
import { isSeen } from '../chain'
import { belongsTo } from '../ends'
import type { Examined } from '../examine'
import { ageOf, changeFact } from '../facts/recent-facts'
import type { SymptomQuestion } from '../question'
import { httpStatusOf } from '../url-stages'
import type { Placed } from '../verdict'
import { auditedDenial } from './audited-denial'
import { candidatesOf } from './candidates'
import { blockedLookups } from './client-faults'
import { excludesMissingService } from './refused-query'
import { addressOfEndedPod, faultOfAddress, faultOfEnds, staleAddress } from './text-faults'

export type Weighed = {
  /** The faults that explain the symptom, the nearest first. */
  readonly proven: readonly Placed[]
  /** The failures on the path that a probe saw. They name no fault. */
  readonly seen: readonly Placed[]
  /** Doubts, candidates and unrelated faults. */
  readonly others: readonly Placed[]
  /** The client's log has the error, and it continues or keeps ending the client. */
  readonly isLogged: boolean
  /** A certain fault is on the path or behind it, whether or not it explains the symptom. */
  readonly hasProvenFault: boolean
  /** The objects may have differed at the time of the text, and nothing shows that its error continues. */
  readonly isPast: boolean
}

type Weight = 'proven' | 'candidate' | 'unrelated'

export function weighFaults(assessment: Assessment, question: SymptomQuestion, examined: Examined): Weighed {
  const { context } = assessment
  const { symptom } = question
  const logged = loggedFailureLike(context, symptom.located)
  const isGuessed = symptom.basis.destination === 'guessed'
  const isFault = (placed: Placed): boolean =>
    !placed.cause.observed?.shows && !placed.cause.isEffect && !isEffectOfProbe(question, placed)
  const onPath = examined.onPath.filter((placed) => isFault(placed) && !isGap(placed.cause.finding))
  const hasCrashed = examined.asked.some(({ causes }) =>
    causes.some(({ isEffect, status }) => isEffect && status !== 'ok'),
  )
  const ofText = auditedDenial(context, question) ?? faultOfAddress(context, symptom)
  const isPast = isOfPast(context, question, onPath) && !(logged?.continues && !symptom.isOwnerGone)
  const ofRecord = addressOfEndedPod(symptom)
  const weights = new Map<Placed, Weight>()
  const weigh = (all: readonly (Placed | undefined)[], weightOf: (placed: Placed) => Weight): void => {
    for (const placed of all.filter((one) => one !== undefined)) {
      const weight = weightOf(placed)
      weights.set(placed, weight === 'proven' && isPast && placed !== ofRecord ? 'candidate' : weight)
    }
  }
  const withWeight = (weight: Weight): Placed[] => [...weights.keys()].filter((one) => weights.get(one) === weight)
  // The connection does not get to its destination, or the destination is a guess.
  const atMost = ofText || isGuessed || goesToProxy(question) ? 'candidate' : 'proven'
  const unlessExplained = (): Weight => (withWeight('proven').length > 0 ? 'candidate' : atMost)
  weigh([ofText, ofRecord, ...blockedLookups(context, question)], () => 'proven')
  weigh(causesOfPod(assessment, question).filter(isFault), () => atMost)
  // The text has already proven that refusal.
  const further = ofText?.cause.stage === 'name' ? onPath.filter((placed) => !isRefusedLookup(context, placed)) : onPath
  weigh(further, (placed) => weightOnPath(context, question, examined, placed, atMost))
  // A later fault is one of the wrong pods, and its fix would send the traffic to another application.
  if (withWeight('proven').some(selectsWrongPods))
    for (const placed of onPath)
      if (stageNames.indexOf(placed.cause.stage) > stageNames.indexOf('pods')) weights.delete(placed)
  if (withWeight('proven').length === 0)
    weigh([faultOfEnds(context, { ...symptom.located, ...logged?.located }, symptom)], () => atMost)
  weigh([causeOfNodes(context, question, examined)], unlessExplained)
  weigh([staleAddress(symptom)], () => (logged?.continues ? unlessExplained() : 'candidate'))
  const behind = fitOf('downstream', symptom.error)
  const ifLinked = unlessExplained()
  weigh(examined.downstream.failures, (placed) =>
    behind === undefined
      ? 'unrelated'
      : behind === 'usual' && isFault(placed) && isSeen(placed)
        ? ifLinked
        : 'candidate',
  )
  const proven = withWeight('proven')
  const suspects = proven.length === 0 || question.asked.length === 0 ? candidatesOf(assessment, question) : []
  // The pod that is not ready is why its own name does not resolve.
  const isPartOfLead = ({ cause, verdict }: Placed): boolean =>
    proven[0]?.cause.stage === 'name' && cause.stage === 'pods' && verdict?.ends.resolution.pod !== undefined
  const failures = examined.onPath.filter(({ cause }) => cause.observed?.shows && cause.status !== 'ok')
  const seen =
    isGuessed || symptom.isOwnerGone ? [] : failures.filter(({ cause }) => cause.observed?.source === 'probe')
  const isCertain = (placed: Placed): boolean =>
    placed.way ? behind === 'usual' : placed.cause.status === 'failed' && !isOfUnknownClient(question, placed)
  return {
    proven,
    seen,
    isPast,
    others: [
      ...(proven.length === 0
        ? examined.onPath.filter(({ cause }) => cause.status === 'unknown' && isGap(cause.finding))
        : []),
      ...[
        ...withWeight('candidate').filter((placed) => !isPartOfLead(placed)),
        ...suspects,
        ...failures.filter((one) => !seen.includes(one) && isAttempt(one)),
      ].map(asCandidate),
      ...withWeight('unrelated').flatMap((placed): Placed[] =>
        isPartOfLead(placed) ? [] : [{ ...placed, role: 'unrelated' }],
      ),
    ],
    isLogged: (logged?.continues === true && !isPast) || (!isGuessed && hasCrashed),
    hasProvenFault: !isGuessed && [...onPath, ...examined.downstream.failures].some(isCertain),
  }
}

const maxAgeMs = 900_000

/** Whether the objects may have differed at the time of the text. Today's faults then prove nothing about it. */
function isOfPast(context: Context, question: SymptomQuestion, faults: readonly Placed[]): boolean {
  const { symptom, asked } = question
  if (symptom.time === undefined) return false
  if (symptom.isOwnerGone || ageOf(context, symptom) > maxAgeMs) return true
  const hasNewPod = asked.some(({ backends = [] }) => backends.some((pod) => !existedThen(symptom, pod)))
  return hasNewPod || (changeFact(context, question, faults)?.time ?? 0) > symptom.time
}

/** Whether the fault is that the DNS proxy refuses the name, which `check` reports for the client's declared call. */
function isRefusedLookup(context: Context, { cause, verdict }: Placed): boolean {
  const { dependency } = verdict?.ends.resolution ?? {}
  if (cause.stage !== 'policy' || dependency === undefined) return false
  // A dropped query has no port, and the proxy refuses the name for any port.
  const { outcome } = withPublicAddress(context, { ...dependency, port: dependency.port ?? 443 })
  return outcome.kind === 'denied' && outcome.isOfLookup === true
}

const selectsWrongPods = ({ cause }: Placed): boolean => cause.root.code === 'check.wrong-workload'

const isAttempt = ({ cause }: Placed): boolean => cause.observed?.source === 'probe'

/** A note becomes worth reading beside an error that it can produce. */
function asCandidate(placed: Placed): Placed {
  const { cause } = placed
  const isGuess = cause.status === 'ok' && !cause.finding.observation && ['listener', 'tls'].includes(cause.stage)
  return { ...placed, role: 'candidate', cause: isGuess ? { ...cause, status: 'warning' } : cause }
}

/** The error arose at the client's HTTP proxy, and that is not the destination that was examined. */
function goesToProxy({ symptom: { isThroughProxy, subject, error, text } }: SymptomQuestion): boolean {
  return isThroughProxy && !(subject !== undefined && error.problem !== 'status' && text.includes('proxyconnect'))
}

/** A symptom confirms a warning that usually produces it. */
function weightOnPath(
  context: Context,
  question: SymptomQuestion,
  examined: Examined,
  placed: Placed,
  atMost: Weight,
): Weight {
  const { cause, verdict } = placed
  const { error, isThroughProxy } = question.symptom
  // A request that goes to a proxy by mistake can end in any error.
  const isDiverted = cause.stage === 'name' && (isThroughProxy || verdict?.ends.resolution.dependency.proxyVariable)
  if (isDiverted && cause.isOfOneClient && cause.status !== 'ok')
    return isOfUnknownClient(question, placed) || !(isThroughProxy || cause.status === 'failed')
      ? 'candidate'
      : 'proven'
  const fit = fitOnPath(context, question, examined, placed)
  if (fit === undefined) return 'unrelated'
  const lacksService = cause.stage === 'name' && verdict?.ends.resolution.outcome.kind === 'no-service'
  if (lacksService && excludesMissingService(context, question.symptom)) return 'unrelated'
  // The agents show that the denial is enforced, whichever way its agent reports it.
  const isRecordedDenial =
    cause.stage === 'policy' &&
    verdict?.causes.some(
      ({ stage, group }) => stage === 'policy' && group?.members.some(({ finding }) => finding.connection),
    )
  // The other pods take the traffic of one that is not ready.
  if (
    (fit === 'rare' && !(isRecordedDenial && error.stage === 'connect')) ||
    (cause.stage === 'pods' && cause.isAvoidable) ||
    isOfUnknownClient(question, placed)
  )
    return 'candidate'
  // The input can lack a Service that exists, but DNS cannot.
  const isAbsent = error.id === 'no-such-host' && lacksService
  const isConfirmed = isAbsent || (cause.status === 'warning' && fit === 'usual' && error.id !== 'other')
  return cause.status === 'failed' || isConfirmed ? atMost : 'candidate'
}

/** The fault concerns some clients, and nothing shows that the text is from one of them. */
function isOfUnknownClient({ asked, url, symptom }: SymptomQuestion, placed: Placed): boolean {
  const { cause, verdict } = placed
  if (verdict === undefined || url !== undefined) return false
  const { resolution } = verdict.ends
  const { kind } = resolution.dependency.client
  if (asked.includes(resolution) && (kind !== 'any' || !cause.isOfOneClient)) return false
  if (kind === 'proxy' && (symptom.isOfReverseProxy || symptom.error.isAccessLog)) return false
  const failsForAll = asked.some(({ outcome }) => !['ok', 'external', 'unknown', 'denied'].includes(outcome.kind))
  return !(failsForAll && cause.stage !== 'policy') && !(kind !== 'any' && isSeen(placed))
}

const effectsOfReadiness = ['explain.no-endpoints', 'explain.pod-not-ready', 'platform.api-backend-unreachable']

/** A failed probe makes a running pod unready, so that state does not explain it. */
function isEffectOfProbe({ symptom: { client, located } }: SymptomQuestion, { cause: { root } }: Placed): boolean {
  const isRunning = located.backend !== undefined && located.backend.waitingReason === undefined
  return client === 'kubelet' && isRunning && effectsOfReadiness.includes(root.code)
}

/** A wrong probe makes its pod unready for other clients. The kubelet sees the mistake itself. */
const effectsOnProbe: Readonly<Record<string, Effect>> = {
  'check.probe-protocol': 'tls',
  'check.probe-port-undeclared': 'listener',
}

function fitOnPath(context: Context, question: SymptomQuestion, { entry }: Examined, placed: Placed): Fit | undefined {
  const { url, symptom } = question
  const { error } = symptom
  const { cause, verdict } = placed
  if (cause.stage === 'route' && entry?.httpStatus !== undefined && error.status !== undefined)
    return entry.httpStatus === error.status ? 'usual' : undefined
  // The API server reports that its call failed, in whatever words.
  if (error.id === 'other' && symptom.subject?.kind === 'webhook' && !symptom.text.includes('denied the'))
    return 'usual'
  if (selectsWrongPods(placed) && fitOf('listener', error) === 'usual') return 'usual'
  const resolution = verdict?.ends.resolution
  if (cause.stage === 'policy' && resolution?.outcome.kind === 'denied' && resolution.outcome.isOfRequest)
    return error.status === 403 ? 'usual' : undefined
  const hasProxy = !resolution || symptom.isOfReverseProxy || mayHaveProxy(resolution)
  const ofProbe = symptom.client === 'kubelet' ? effectsOnProbe[cause.root.code] : undefined
  if (ofProbe !== undefined) return fitOf(ofProbe, error)
  const fit = fitOf(effectOf(context, cause.stage, resolution ?? {}), error, hasProxy)
  // A proxy that reports on its upstream has received the request.
  if (verdict === undefined) return symptom.isOfUpstream ? undefined : fit
  if (cause.stage === 'pods' && isToSteadyPod(context, question, verdict.ends.resolution)) return undefined
  if (url === undefined) return fit
  const predicted = entry?.httpStatus ?? httpStatusOf(url.match, verdict, cause)
  if (predicted !== undefined && predicted === error.status) return 'usual'
  return isHiddenByProxy(question, placed) ? undefined : fit
}

/** Whether the client calls one pod that has stayed ready, so that the faults of its siblings do not concern it. */
function isToSteadyPod(context: Context, { symptom }: SymptomQuestion, { pod: name, backends }: Resolution): boolean {
  const named = backends?.find(({ hostname, meta }) => (hostname ?? meta.name) === name)
  const pod = symptom.located.backend ?? named
  if (pod === undefined || !pod.isReady) return false
  return pod.readySince === undefined || timeOfInput(context) - parseTime(pod.readySince) > logWindowMs
}

/** A client connects to the proxy, so a fault behind that gives it only a status or a delay. */
function isHiddenByProxy({ url, symptom: { error, isOfUpstream } }: SymptomQuestion, { cause }: Placed): boolean {
  const isOfConnection = error.stage === 'dns' || error.stage === 'connect'
  const isBehind = !['load-balancer', 'controller', 'route'].includes(cause.stage)
  return isOfConnection && isBehind && !isOfUpstream && url?.match.winner?.rule.stream === undefined
}

/** A connection to the address of one pod does not fall back to its siblings. */
function causesOfPod(
  { context, groups }: Assessment,
  { symptom: { located, error, client } }: SymptomQuestion,
): readonly Placed[] {
  const pod = located.backend
  if (pod === undefined || pod.isReady || fitOf('pods', error) === undefined) return []
  // A status that the kubelet reports comes from the pod itself, so the probe reaches the program.
  if (client === 'kubelet' && error.problem === 'status') return []
  return groups.flatMap((group) => {
    const member = group.members.find(
      ({ finding: { object, severity }, breaks }) =>
        object !== undefined &&
        severity !== 'info' &&
        belongsTo(context.cluster, pod, object) &&
        breaks.every(({ client }) => client === undefined),
    )
    return member
      ? { cause: { stage: 'pods', status: 'failed', finding: member.finding, root: group.finding, group } }
      : []
  })
}

/** The fault of a node counts if the error names that node, or if an end runs only on failing nodes. */
function causeOfNodes(
  context: Context,
  { symptom: { subject, error, located } }: SymptomQuestion,
  { asked }: Examined,
): Placed | undefined {
  const named = subject !== undefined && 'node' in subject ? subject.node?.meta.name : undefined
  const fit = fitOf('nodes', error)
  if (fit === undefined || (fit !== 'usual' && named === undefined)) return undefined
  const clients = asked.map(({ ends }) => ends.clients)
  const servers = asked.map(({ ends }) => (located.backend ? [located.backend] : ends.servers))
  const isToService = subject?.kind === 'service' && !isHeadless(subject.service)
  const problem = nodeProblems(context.cluster).find(({ nodes, finding, isOfServices }) => {
    // Only the node that gets the first packet translates the address of a Service.
    if (isOfServices && !isToService) return false
    const ends = isOfServices ? clients : [...clients, ...servers]
    // A port of the node itself needs neither the network plugin nor kube-proxy.
    if (nodes.includes(named ?? '')) return subject?.kind !== 'node' || finding.code === 'platform.node-condition'
    return ends.some((pods) => pods.length > 0 && pods.every(({ nodeName = '' }) => nodes.includes(nodeName)))
  })
  return problem && { cause: { stage: 'nodes', status: 'failed', finding: problem.finding, root: problem.finding } }
}
