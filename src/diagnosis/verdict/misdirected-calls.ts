/** The calls that a client keeps making to a destination that does not exist. They may be meant for the asked one. */

import { mostSimilarService } from '#diagnosis/context/names/similar-service'
import { isLoopback } from '#diagnosis/evidence/locate-error'
import { servicesByNamespace } from '#objects/model/cluster-index'
import { keyOf } from '#objects/model/meta'
import type { Assessment, Broken } from './assessment'
import { belongsTo } from './ends'
import { targetNameOf } from './stages'
import { byGravity, causeOf, type Verdict, type VerdictCause, worstOf } from './verdict'

const loggedCodes = ['check.logged-error', 'check.container-exits', 'check.pods-not-ready']

export function withMisdirectedCalls(assessment: Assessment, verdict: Verdict): Verdict {
  const { ends, causes: known } = verdict
  if (ends.resolution.dependency.client.kind !== 'workload') return verdict
  const isOfClient = ({ connections: { client }, member: { finding } }: Broken): boolean =>
    loggedCodes.includes(finding.code) &&
    finding.severity !== 'info' &&
    typeof client === 'object' &&
    ends.clients.some((pod) => belongsTo(assessment.context.cluster, pod, client)) &&
    !known.some((cause) => cause.finding === finding)
  const added = assessment.broken
    .filter(isOfClient)
    .flatMap((fault) => causeOfCall(assessment, verdict, fault) ?? [])
    .filter(({ status }) => status === 'failed' || verdict.status === 'ok')
  const causes = [...known, ...added].sort(byGravity)
  return { ...verdict, causes, status: worstOf(causes.map(({ status }) => status)) }
}

function causeOfCall({ context: { cluster } }: Assessment, { ends }: Verdict, fault: Broken): VerdictCause | undefined {
  const { stage, client, service, host = '', usualPort, port = usualPort } = fault.connections
  const cause = causeOf(fault, false)
  const isOtherPort = port !== undefined && port !== (ends.port ?? port)
  const warnIf = (isAlike: boolean) => (isAlike ? ({ ...cause, status: 'warning' } as const) : undefined)
  // The question can be about the address of a Service whose name the client fails to resolve.
  if (service !== undefined && cluster.services.has(keyOf(service)))
    return warnIf(stage === 'name' && ends.services.includes(keyOf(service)))
  // An error without a destination has its client's key as the host. That of a running client is already in the verdict.
  if (typeof client === 'object' && host === `${client.namespace}/${client.name}`)
    return warnIf(!isOtherPort && cause.finding.code !== 'check.logged-error')
  // An address, such as a pod's former one, is alike only in its port. Nearly every external server has one of the web's.
  if (stage !== 'name' || isLoopback(host)) return warnIf(port === ends.port && ![undefined, 80, 443].includes(port))
  const target = ends.resolution.service
  const neighbors = servicesByNamespace(cluster).get(target?.meta.namespace ?? '') ?? []
  const isMeant = service && target && !isOtherPort && mostSimilarService(neighbors, service.name) === target
  const name = targetNameOf(ends.resolution)
  const finding = {
    ...cause.finding,
    title: 'The client calls another name',
    message: `${cause.finding.message}; ${isMeant ? 'it probably means' : 'this may not be about'} ${name}`,
  }
  return { ...cause, status: isMeant ? 'failed' : 'warning', finding, root: finding }
}
