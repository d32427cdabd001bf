/** The current faults that can produce a symptom whose text does not name its destination, or its client. */

import { printRef } from '#base/finding'
import type { Context } from '#diagnosis/context/context'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import { askedBy } from '#diagnosis/dependencies/parse-client'
import { resolutionsOf, resolveDependency } from '#diagnosis/dependencies/resolve-dependency'
import { isLoopback } from '#diagnosis/evidence/locate-error'
import { effectOf, type Fit, fitOf } from '#diagnosis/evidence/what-clients-see'
import { nodeProblems } from '#diagnosis/platform/check-agents'
import { allRoutes } from '#objects/model/cluster-index'
import { componentOf } from '#objects/model/control-plane'
import { keyOf } from '#objects/model/meta'
import type { Service } from '#objects/model/service'
import type { Assessment, Broken } from '../assessment'
import { callsOf, downstreamOf } from '../chain'
import { belongsTo } from '../ends'
import type { PlacedSymptom, SymptomQuestion } from '../question'
import { newCause } from '../route-verdict'
import { causeOf, type Placed, type VerdictCause, verdictOf } from '../verdict'
import { faultsOfClients } from './client-faults'
import { earlyCallOf } from './early-call'
import { searchCaptureOf } from './search-capture'

/** The most likely first. */
export function candidatesOf(assessment: Assessment, question: SymptomQuestion): readonly Placed[] {
  const { asked, url, symptom } = question
  if (url !== undefined || symptom.isOwnerGone || (asked.length > 0 && symptom.client !== 'pod')) return []
  const isLocal = isLoopback(symptom.error.host ?? '') && symptom.client !== 'kubelet'
  const isToComponent = asked.length === 0 && (symptom.isToApiServer || (symptom.error.port ?? 0) in componentOf)
  if (isLocal || symptom.addressFlaw || symptom.error.id === 'at-sign' || isToComponent) return []
  const { context } = assessment
  const call = asked[0] ?? anyLookup(context, symptom)
  const causes = [
    ...(asked.length === 0 ? faultsOfAnyTarget(assessment, symptom) : []),
    ...(call ? faultsOfClients(context, call, symptom) : []),
    ...searchCaptureOf(question),
    ...asked.flatMap((one) => earlyCallOf(context, one, symptom.error)),
  ]
  return causes.map((cause) => ({ cause, role: 'candidate' }))
}

/** Every cluster has this name, so it stands for one that the text does not give. */
function anyLookup(context: Context, { error, located }: PlacedSymptom): Resolution | undefined {
  const mayBeOfLookup = located.client !== undefined && error.problem === 'timeout'
  if (error.problem !== 'lookup' && !mayBeOfLookup) return undefined
  return resolveDependency(context, { ...askedBy(context, { kind: 'any' }), target: 'kubernetes.default.svc' })
}

type Suspect = { readonly cause: VerdictCause } & Partial<Resolution>

function faultsOfAnyTarget(assessment: Assessment, symptom: PlacedSymptom): readonly VerdictCause[] {
  const { context } = assessment
  const { error } = symptom
  const calls = possibleCalls(context, symptom)
  const suspects = calls ? calls.flatMap((call) => suspectsOf(assessment, call)) : anySuspects(assessment, symptom)
  const withFit = (fit: Fit): readonly Suspect[] =>
    suspects.filter(
      (suspect) =>
        fitOf(effectOf(context, suspect.cause.stage, suspect), error) === fit && isProven(suspect.cause, fit),
    )
  const behind = fitOf('downstream', error)
    ? (calls ?? []).flatMap((call) => suspectsBehind(assessment, call, symptom))
    : []
  // Nearly any fault can end in any error, so without a client only the usual ones are worth reading.
  const port = error.port ?? error.usualPort
  const likely = [...withFit('usual'), ...(calls ? withFit('possible') : []), ...behind].filter(
    ({ service, cause }) => port === undefined || (service ? hasPort(service, port) : cause.stage !== 'pods'),
  )
  if (calls === undefined && error.id === 'other') return []
  const ofNodes = fitOf('nodes', error) === 'usual' ? nodeProblems(context.cluster) : []
  return [...likely.map(({ cause }) => cause), ...ofNodes.map(({ finding }) => newCause('nodes', 'warning', finding))]
}

/** A proxy has words of its own for a Service without endpoints, and does not try to connect to it. */
function anySuspects(assessment: Assessment, symptom: PlacedSymptom): readonly Suspect[] {
  const { context, broken } = assessment
  const inMesh = resolutionsOf(context).filter(({ outcome }) => outcome.kind === 'denied' && outcome.mesh)
  return [
    ...(symptom.located.client ? [] : inMesh.flatMap((call) => suspectsOf(assessment, call))),
    ...broken.filter((fault) => !isOfOtherClient(context, fault, symptom)).map((fault) => suspectOf(context, fault)),
  ].filter(({ cause }) => (cause.stage === 'pods' ? !isUpstreamError(symptom) : true) && mayStopKubelet(symptom, cause))
}

/** The kubelet connects to a pod's own address, and only to a container that runs. */
function mayStopKubelet({ client }: PlacedSymptom, { stage, root }: VerdictCause): boolean {
  return client !== 'kubelet' || stage === 'listener' || root.code === 'check.probe-failing'
}

function isUpstreamError({ isOfReverseProxy, error }: PlacedSymptom): boolean {
  return isOfReverseProxy && error.problem !== 'status'
}

/** A route with a wrong backend gives its clients only a status. */
function isOfOtherClient(
  { cluster }: Context,
  { connections: { client, stage } }: Broken,
  symptom: PlacedSymptom,
): boolean {
  const { error, located } = symptom
  if (typeof client !== 'object') return false
  if (located.client !== undefined) return !located.client.pods.some((pod) => belongsTo(cluster, pod, client))
  if (isUpstreamError(symptom)) return false
  return stage === 'service' && allRoutes(cluster).has(printRef(client)) && !['status', 'other'].includes(error.problem)
}

/** The other pods take the traffic of one that is not ready. */
function isProven({ status, isAvoidable }: VerdictCause, fit: Fit): boolean {
  return status === 'failed' || (status === 'warning' && fit === 'usual' && !isAvoidable)
}

function suspectsBehind(assessment: Assessment, call: Resolution, symptom: PlacedSymptom): readonly Suspect[] {
  const { failures } = downstreamOf(assessment, { title: '', asked: [call], callers: [], symptom })
  return failures.map(({ cause }) => ({ cause, service: call.service }))
}

/** The connections that the client can have made. Undefined if that can be any. */
function possibleCalls(context: Context, { client, located, error }: PlacedSymptom): readonly Resolution[] | undefined {
  const declaredBy = (kind: string): readonly Resolution[] =>
    resolutionsOf(context).filter(({ dependency }) => dependency.client.kind === kind)
  if (client === 'api-server') return declaredBy('api-server')
  if (client === 'kubelet') return undefined
  const calls = located.client ? callsOf(context, located.client) : error.status ? declaredBy('proxy') : []
  return calls.length > 0 ? calls : undefined
}

function suspectsOf(assessment: Assessment, call: Resolution): readonly Suspect[] {
  const { causes } = verdictOf(assessment, call, call.dependency.doubt === undefined)
  return causes.map((cause) => ({ ...call, cause }))
}

function suspectOf({ cluster }: Context, broken: Broken): Suspect {
  const { service } = broken.connections
  return { cause: causeOf(broken, true), service: service && cluster.services.get(keyOf(service)) }
}

function hasPort({ ports }: Service, wanted: number): boolean {
  return ports.some(({ port, targetPort }) => port === wanted || targetPort === wanted)
}
