/** Builds the observations of `--probe`. */

import type { Severity } from '#base/finding'
import { observedCause } from '#diagnosis/evidence/word-error'
import type { Cause } from '#objects/model/cause'
import { locationOf, type Meta } from '#objects/model/meta'
import type { Connections } from '#objects/model/stage'
import type { Observation } from '#objects/reports/observation'
import { type AttemptStage, describeCertificate, type Judgement } from './judge-attempt'
import type { ProbePlan } from './probe-plan'

export type Failure = {
  readonly title: string
  readonly object: Meta
  readonly message: string
  readonly evidence?: readonly string[]
  readonly fix: string
  readonly cause: Cause
  readonly explains?: readonly Cause[] | undefined
  readonly severity?: Severity
  /** It names what is wrong, and not only where. By default, only a name, a listener or a certificate does. */
  readonly isCause?: boolean | undefined
}

export function failed(
  connections: Connections,
  { title, object, message, evidence = [], fix, cause, explains, severity = 'error', isCause }: Failure,
): Observation {
  const finding = {
    code: 'check.attempt-failed',
    title,
    subject: '',
    severity,
    ...locationOf(object),
    message,
    evidence,
    hint: fix,
  }
  const isFault = isCause ?? ['name', 'listener', 'tls'].includes(connections.stage)
  const seen = { source: 'probe', outcome: 'failed', text: message, shows: isFault ? undefined : 'hop' } as const
  return { ...connections, ...seen, finding, cause, explains }
}

export function titleOfJudgement({ stage, certificate, status, isStalled }: Judgement): string {
  if (isStalled) return 'The response stalls'
  if (stage === 'listener') return 'Wrong listen address or port'
  if (stage === 'tls') return certificate ? 'Invalid certificate' : 'The protocols differ'
  return status === undefined ? 'No HTTP response' : `HTTP ${status} responses`
}

const stages: readonly AttemptStage[] = ['listener', 'tls', 'response']

/** An attempt proves each stage before the one that fails. */
export function passed(
  connections: Omit<Connections, 'stage'>,
  subject: string,
  { stage, clause, fix, certificate }: Judgement,
): readonly Observation[] {
  const texts = {
    listener: `${subject} ${stage === 'listener' ? clause : 'accepts connections'}`,
    tls: certificate && describeCertificate(certificate),
    response: `${subject} ${clause}`,
  }
  return stages.slice(0, stages.indexOf(stage) + (fix === undefined ? 1 : 0)).flatMap((proven) => {
    const text = texts[proven]
    return text === undefined ? [] : { ...connections, stage: proven, source: 'probe', outcome: 'passed', text }
  })
}

export function destinationOf({ service, servicePort, request }: ProbePlan): Omit<Connections, 'stage'> {
  if (service === undefined) return { host: request.host, address: request.host }
  return { service: { namespace: service.meta.namespace, name: service.meta.name }, port: servicePort?.port }
}

/** The errors that clients log about a destination are consequences of what an attempt finds there. */
export function loggedCauses(place: string | undefined): readonly Cause[] {
  const problems = ['refused', 'unreachable', 'timeout', 'reset', 'certificate', 'protocol', 'status'] as const
  return problems.map((problem) => observedCause(problem, place))
}
