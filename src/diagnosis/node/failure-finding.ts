/** Turns a recorded failure into a finding. */

import { type ObjectRef, printRef } from '#base/finding'
import { printEndpoint } from '#base/ip'
import type { Context } from '#diagnosis/context/context'
import { isHandshakeFailure, minRepeats } from '#flows/assess-health'
import { severityOfHealth } from '#flows/dependency-health'
import { workloadOfPod } from '#flows/pod-workload'
import type { RecordedFailure } from '#flows/recorded-failure'
import { idOfCause } from '#objects/model/cause'
import type { ExplainFinding } from '#objects/model/explanation'
import { keyOf, refOf } from '#objects/model/meta'
import { nodeIps } from '#objects/model/node'
import { diagnosisFinding } from '../findings'
import { countsOf, type Diagnosis, explainFailure, notPredicted } from './explain-failure'
import { addressedService, ipOfEndpoint, servicesOfFailure } from './failure-service'
import { causeOnNode } from './findings'
import { nodeStateOf } from './node-state'

export function failureFinding(
  context: Context,
  failure: RecordedFailure,
): { readonly finding: ExplainFinding; readonly diagnosis: Diagnosis } {
  const diagnosis = explainFailure(context, failure)
  const { cause, message, observed, disagrees, hint } = diagnosis
  const server = nodeStateOf(context).network.podsByIp.get(failure.destination)
  const [namespace, name = ''] = (failure.pod ?? server?.name)?.split('/') ?? []
  const service = addressedService(context, failure)
  const address = printEndpoint(failure.destination, failure.port)
  const services = servicesOfFailure(context, failure).map(({ meta }) => refOf(meta))
  const [only] = services.length === 1 ? services : []
  const endpoint = only === undefined ? address : `Service ${only.namespace}/${only.name} at ${address}`
  const named = failure.name === undefined ? endpoint : `${failure.name} (${failure.destination}) port ${failure.port}`
  const isLookup = failure.failure === 'unresolved'
  const target = isLookup
    ? `${failure.name}`
    : `${service === undefined ? named : `Service ${keyOf(service.meta)} port ${failure.port}`}/${failure.protocol}`
  const client = clientName(context, failure)
  const symptom = isLookup
    ? `${client} ${cause === 'past' ? 'could not' : 'cannot'} resolve ${target}`
    : `connections from ${client} to ${target} ${verbOf(failure, cause)}`
  const finding: ExplainFinding = {
    ...diagnosisFinding(disagrees ? 'flow.prediction-differs' : (codes[cause] ?? 'flow.failing'), {
      ...(namespace !== undefined && { object: { kind: 'Pod', namespace, name } }),
      message: `${symptom}: ${message}`,
      hint,
    }),
    severity: severityOf(failure, cause),
    evidence: evidenceOf(diagnosis),
    observation: `${failure.pod === undefined ? failure.source : client} to ${target}: ${observed}`,
    connection: {
      client,
      source: failure.pod ?? failure.source,
      target:
        service === undefined || isLookup
          ? (failure.name ?? failure.destination)
          : `${service.meta.namespace}/svc/${service.meta.name}`,
      port: failure.port,
      protocol: failure.protocol,
      ...countsOf(failure),
      ...(failure.health?.state === 'intermittent' && { isIntermittent: true }),
    },
    causeId: causeIdOf(context, { failure, diagnosis, services }),
  }
  return { finding, diagnosis }
}

const codes: Partial<Record<Diagnosis['cause'], Parameters<typeof diagnosisFinding>[0]>> = {
  'slow-backend': 'flow.degraded',
  'packet-loss': 'flow.degraded',
  'loss-at-pod': 'flow.degraded',
  'pinned-load': 'flow.degraded',
  rollout: 'flow.rollout',
  unresolved: 'flow.name-unresolved',
  'unknown-name': 'flow.name-unresolved',
}

/** A path that should work is not a cause, so it follows the observation, and has details only if nothing else explains. */
function evidenceOf({ predicted, isPredictedToWork, observed, disagrees, evidence }: Diagnosis): readonly string[] {
  const observation = `Observed: ${observed}`
  if (predicted === notPredicted) return [observation, ...evidence]
  if (!isPredictedToWork) return [`Predicted: ${predicted}`, observation, ...evidence]
  return [observation, `Predicted: ${disagrees ? predicted : 'allowed by the rules and policies'}`, ...evidence]
}

export function clientName({ cluster }: Context, { pod, source, health }: RecordedFailure): string {
  if (pod !== undefined) {
    const meta = cluster.pods.get(pod)?.meta
    const isOfWorkload = health !== undefined && (health.outlier?.kind ?? 'backend') === 'backend'
    return meta && isOfWorkload ? `${meta.namespace}/${workloadOfPod(meta).name}` : pod
  }
  const node = [...cluster.nodes.values()].find((one) => nodeIps(one).includes(source))
  return node === undefined ? source : `node ${node.meta.name} or clients behind it`
}

function verbOf({ health, isRecovered, failure }: RecordedFailure, cause: Diagnosis['cause']): string {
  if (cause === 'past' || (cause === 'rollout' && isRecovered)) return 'failed'
  if (codes[cause] === 'flow.degraded' && !isHandshakeFailure(failure))
    return cause === 'pinned-load' ? 'are unbalanced' : 'are degraded'
  return health?.state === 'intermittent' && health.failed > 0 ? 'sometimes fail' : 'fail'
}

/** Starts from the broker's grade. A cause in the objects or on a node is proof of its own, or shows that the failure is intended. */
function severityOf({ health, count }: RecordedFailure, cause: Diagnosis['cause']): ExplainFinding['severity'] {
  if (cause === 'node' || cause === 'no-endpoints') return 'error'
  if (cause === 'rollout' || cause === 'pinned-load') return 'warning'
  if (cause === 'past') return 'info'
  const isUnexplained = cause === 'outside' || cause === 'unknown'
  const ofCount = count < minRepeats ? 'info' : isUnexplained ? 'warning' : 'error'
  const graded = health === undefined ? ofCount : (health.severity ?? severityOfHealth(health))
  // A broker without objects cannot tell that a Service has nearly that name.
  if (cause === 'unresolved' && graded === 'warning') return 'error'
  // A denial can be intended, and programs look up optional names.
  const mayBeIntended = cause === 'policy' || (cause === 'unknown-name' && health?.basis !== 'change')
  return graded === 'error' && mayBeIntended ? 'warning' : graded
}

/** `check` only warns about a repeated failure without a known cause. It is an error when the user names its target. */
export function raiseUnexplained(finding: ExplainFinding): ExplainFinding {
  const isUnexplained = finding.code === 'flow.prediction-differs' && finding.severity === 'warning'
  return isUnexplained ? { ...finding, severity: 'error' } : finding
}

/** Returns the cause ID that links a Service without endpoints to the failed connections to it. */
export function noEndpointsCause({ namespace = '', name }: ObjectRef): string {
  return idOfCause({ kind: 'no-backends', service: { namespace, name } })
}

type Explained = {
  readonly failure: RecordedFailure
  readonly diagnosis: Diagnosis
  readonly services: readonly ObjectRef[]
}

/** Returns a cause ID that names only the broken component, so that failures of different clients are grouped together. */
function causeIdOf(context: Context, { failure, diagnosis, services: [service] }: Explained): string {
  const { cause, fault, policy, message } = diagnosis
  if (fault !== undefined) return causeOnNode(fault.node, fault.code ?? 'Service rules')
  if (cause === 'no-endpoints' && service !== undefined) return noEndpointsCause(service)
  if (cause === 'policy') return `flow policy ${policy === undefined ? message : printRef(policy)}`
  if (failure.failure === 'unresolved') return `flow name ${failure.name} in ${failure.pod?.split('/')[0]}`
  const server = failure.backend ?? printEndpoint(failure.destination, failure.port)
  if (['lost-between-nodes', 'reply-lost', 'packet-loss', 'mtu'].includes(cause)) {
    const { podsByIp } = nodeStateOf(context).network
    const nodes = [failure.source, ipOfEndpoint(server) ?? ''].map((ip) => podsByIp.get(ip)?.node ?? ip)
    return `flow ${cause === 'mtu' ? 'MTU ' : ''}between ${nodes.sort().join(' and ')}`
  }
  return `flow ${cause} ${cause === 'node' ? message : service === undefined ? server : printRef(service)}`
}
