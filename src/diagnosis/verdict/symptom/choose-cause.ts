/** Orders the causes for a symptom. Only one that can produce the symptom leads, and the others are listed apart. */

import { printRef } from '#base/finding'
import type { Context } from '#diagnosis/context/context'
import { parseTime, timeOfInput } from '#diagnosis/context/time-of-input'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import { withLoggedFacts } from '#diagnosis/evidence/logs'
import { similarServiceFix, wordError } from '#diagnosis/evidence/word-error'
import { nodeProblems } from '#diagnosis/platform/check-agents'
import { idOfCause } from '#objects/model/cause'
import { refOf } from '#objects/model/meta'
import { logWindowMs } from '#objects/reports/container-log'
import type { Assessment } from '../assessment'
import { belongsTo } from '../ends'
import type { Examined } from '../examine'
import type { SymptomQuestion } from '../question'
import { httpStatusOf } from '../url-stages'
import { asFailure, type Placed } from '../verdict'
import { candidatesOf } from './candidates'
import { remainingHop } from './remaining-hop'
import { statedCause } from './stated-cause'
import { effectOf, type Fit, fitOf } from './what-clients-see'

export function causesOfSymptom(
  assessment: Assessment,
  question: SymptomQuestion,
  examined: Examined,
): readonly Placed[] {
  const { context } = assessment
  const worded = wordError(context, withLoggedFacts(context, question.symptom.located))
  // A log that has the same error confirms the symptom, and does not explain it.
  const isEcho = ({ cause }: Placed): boolean =>
    cause.root.code === 'check.logged-error' && !worded.isPredicted && cause.root.causeId === idOfCause(worded.cause)
  const seen = [...new Set(examined.onPath.filter(isEcho).flatMap(({ cause }) => cause.finding.evidence))]
  const onPath = examined.onPath.filter((placed) => !isEcho(placed) && !isEffectOfProbe(question, placed))
  const fitting = onPath.filter((placed) => explains(placed, fitOnPath(assessment, question, examined, placed)))
  const behind = fitOf('downstream', question.symptom.error) ? examined.downstream.failures : []
  const [lead, ...further] = [
    ...causesOfPod(assessment, question).filter((placed) => !isEffectOfProbe(question, placed)),
    ...fitting.filter(({ cause }) => cause.status === 'failed' && cause.stage !== 'response'),
    ...behind,
    ...fitting,
  ]
  // The pod that is not ready is why its own name does not resolve.
  const isPartOfLead = ({ cause, verdict }: Placed): boolean =>
    lead?.cause.stage === 'name' && cause.stage === 'pods' && verdict?.ends.resolution.pod !== undefined
  const apart = [...onPath.filter((placed) => !isPartOfLead(placed)), ...examined.downstream.failures].map(
    (placed): Placed => ({ ...placed, role: 'unrelated' }),
  )
  const stated = statedCause(context, question, worded, seen)
  if (stated?.isDecisive) return [stated, ...apart]
  const found = lead ?? stated ?? causeOfNodes(assessment, question, examined)
  // The pod that had an address may have ended because of the fault, or before it.
  const beside = question.symptom.formerPodNode === undefined ? [] : [stated ?? []].flat()
  // The words can show what fails and leave open where.
  const suspects = found === undefined || question.asked.length === 0 ? candidatesOf(assessment, question) : []
  if (found !== undefined)
    return [asFailure(withAdvice(assessment, question, found)), ...further, ...beside, ...suspects, ...apart]
  const doubts = onPath.filter(({ cause }) => cause.status === 'unknown')
  const hop = remainingHop(context, question, examined, seen)
  // The hop fails only if nothing else explains the error.
  const status = doubts.length + suspects.length > 0 ? 'unknown' : hop.cause.status
  return [{ ...hop, cause: { ...hop.cause, status } }, ...doubts, ...suspects, ...apart]
}

const effectsOfReadiness = ['explain.no-endpoints', 'explain.pod-not-ready', 'platform.api-backend-unreachable']

/** A failed probe makes a running pod unready, so that state does not explain it. */
function isEffectOfProbe({ symptom: { client, located } }: SymptomQuestion, { cause: { root } }: Placed): boolean {
  const isRunning = located.backend !== undefined && located.backend.waitingReason === undefined
  return client === 'kubelet' && isRunning && effectsOfReadiness.includes(root.code)
}

/** A finding's fix is for any client. The symptom shows which one fails, and by what name. */
function withAdvice({ context }: Assessment, { asked: [call], symptom }: SymptomQuestion, placed: Placed): Placed {
  const { cause } = placed
  if (call?.name === undefined || placed.way !== undefined) return placed
  const { client } = call.dependency
  if (
    call.outcome.kind === 'no-service' &&
    cause.stage === 'name' &&
    symptom.error.problem === 'lookup' &&
    !call.aliases
  )
    return { ...placed, hint: similarServiceFix(context.cluster, call.name) }
  const isLeftOver = client.kind === 'api-server' && call.dependency.path !== '' && call.backends?.length === 0
  return isLeftOver
    ? {
        ...placed,
        hint: `${cause.root.hint}; if its application was removed, delete ${printRef(refOf(call.dependency.from))}`,
      }
    : placed
}

/** A symptom confirms a warning that usually produces it. So it does a note about the port or its protocol, which is a guess. */
function explains({ cause: { status, stage, finding } }: Placed, fit: Fit | undefined): boolean {
  if (status === 'failed') return fit !== undefined
  const isGuess = status === 'ok' && (stage === 'listener' || stage === 'tls') && finding.observation === undefined
  return fit === 'usual' && (status === 'warning' || isGuess)
}

function fitOnPath(
  { context }: Assessment,
  question: SymptomQuestion,
  { entry }: Examined,
  placed: Placed,
): Fit | undefined {
  const { url, symptom } = question
  const { error } = symptom
  const { cause, verdict } = placed
  if (error.id === 'other' && cause.status === 'ok') return undefined
  if (cause.stage === 'route' && entry?.httpStatus !== undefined && error.status !== undefined)
    return entry.httpStatus === error.status ? 'usual' : undefined
  const fit = fitOf(effectOf(context, cause.stage, verdict?.ends.resolution ?? {}), error)
  // A proxy that reports on its upstream has received the request.
  if (verdict === undefined) return symptom.isOfUpstream ? undefined : fit
  const { resolution } = verdict.ends
  // The other pods take the traffic of one that is not ready.
  if (cause.stage === 'pods' && (cause.isAvoidable || isToSteadyPod(context, question, resolution))) return undefined
  if (url !== undefined) {
    const predicted = entry?.httpStatus ?? httpStatusOf(url.match, verdict, cause)
    if (predicted !== undefined && predicted === error.status) return 'usual'
    return isHiddenByProxy(question, placed) ? undefined : fit
  }
  const { client } = resolution.dependency
  const isOfSomeClient = !question.asked.includes(resolution) || (client.kind === 'any' && cause.isOfOneClient)
  return isOfSomeClient && fit !== 'usual' ? undefined : fit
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
  { context }: Assessment,
  { symptom: { subject, error, located } }: SymptomQuestion,
  { asked }: Examined,
): Placed | undefined {
  const named = subject !== undefined && 'node' in subject ? subject.node?.meta.name : undefined
  const fit = fitOf('nodes', error)
  if (fit === undefined || (fit !== 'usual' && named === undefined)) return undefined
  const ends = asked.flatMap(({ ends: { clients, servers } }) => [
    clients,
    located.backend ? [located.backend] : servers,
  ])
  const problem = nodeProblems(context.cluster).find(({ nodes, finding }) => {
    // A port of the node itself needs neither the network plugin nor kube-proxy.
    if (nodes.includes(named ?? '')) return subject?.kind !== 'node' || finding.code === 'platform.node-condition'
    return ends.some((pods) => pods.length > 0 && pods.every(({ nodeName = '' }) => nodes.includes(nodeName)))
  })
  return problem && { cause: { stage: 'nodes', status: 'failed', finding: problem.finding, root: problem.finding } }
}
