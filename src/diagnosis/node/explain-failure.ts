/** Gives one cause for a recorded failure, from the predicted path and from what each end observed. */
import { type ObjectRef, printOrigin, printRef } from '#base/finding'
import { printEndpoint } from '#base/ip'
import { joinWithLimit, pluralize } from '#base/text'
import type { Context } from '#context/context'
import { QueryError } from '#context/query-error'
import { parseProtocol } from '#context/targets/target-syntax'
import type { RecordedFailure } from '#flows/recorded-failure'
import { keyOf } from '#model/meta'
import type { OneWayPath } from '#model/path'
import type { Reason, VerdictKind } from '#model/trace'
import { type PathReport, type PathRequest, queryPath } from '../path/path'
import { addressedService, endpointAddresses, ipOfEndpoint, readyAddresses } from './failure-service'
import { nodeStateOf } from './node-state'
import { findUnmodeledFault } from './unmodeled-fault'

export type FailureCause =
  | 'policy'
  | 'node'
  | 'no-endpoints'
  | 'not-listening'
  | 'lost-between-nodes'
  | 'reply-lost'
  | 'no-reply'
  | 'outside'
  | 'past'
  | 'unknown'

export type Diagnosis = {
  readonly cause: FailureCause
  readonly message: string
  readonly predicted: string
  readonly observed: string
  /** The prediction allows the connection, although it still fails. */
  readonly disagrees: boolean
  readonly evidence: string[]
  readonly hint: string
  /** The node with the fault, and the code of its finding. There is no code if its Service rules are stale or missing. */
  readonly fault?: { readonly node: string; readonly code: string | undefined }
  /** The policy that denies the connection. */
  readonly policy?: ObjectRef | undefined
}

type Cause = Pick<Diagnosis, 'cause' | 'message' | 'hint' | 'fault' | 'policy'> & { readonly evidence?: string[] }

export function pathOfFailure({ pod, source, destination, port, protocol, backend }: RecordedFailure): PathRequest {
  return {
    source: pod === undefined ? source : pod.replace('/', '/pod/'),
    to: destination,
    port,
    protocol: parseProtocol(protocol),
    backend,
    reply: true,
  }
}

export function explainFailure(context: Context, failure: RecordedFailure): Diagnosis {
  const observed = observationOf(failure)
  let report: PathReport
  try {
    report = queryPath(context, pathOfFailure(failure))
  } catch (error) {
    if (!(error instanceof QueryError)) throw error
    const isGone = failure.pod !== undefined && !context.cluster.pods.has(failure.pod)
    const message = isGone ? `pod ${failure.pod} no longer exists` : error.message
    const hint = 'look at a newer flow of this workload'
    return {
      cause: isGone ? 'past' : 'unknown',
      message,
      predicted: 'unknown',
      observed,
      disagrees: false,
      evidence: [],
      hint,
    }
  }
  const { request, reply } = report.walk
  const leg = [request, reply].find((one) => one !== undefined && one.verdict.kind !== 'allowed')
  const { kind, because } = (leg ?? request).verdict
  const cause =
    recordedDenial(failure) ??
    earlierRefusal(failure, kind) ??
    (leg === undefined || kind === 'unknown'
      ? observedCause(context, failure, report)
      : predictedCause(context, failure, leg))
  const reason = cause.message.includes(because[0].sentence) ? '' : `: ${because[0].sentence}`
  const predicted = `${kind}${leg === reply && leg !== undefined ? ' (reply)' : ''}${reason}`
  const disagrees = leg === undefined && ['lost-between-nodes', 'reply-lost', 'unknown'].includes(cause.cause)
  return { evidence: [], ...cause, predicted, observed, disagrees }
}

function observationOf({ failure, arrival, count, lastSeen, isRecovered, backend }: RecordedFailure): string {
  const arrivals = {
    absent: 'saw no packet',
    answered: 'replied',
    refused: 'refused',
    unanswered: 'did not reply',
    denied: 'denied it',
  }
  const atServer =
    arrival === 'unknown' ? '' : `; the destination${backend === undefined ? '' : ` ${backend}`} ${arrivals[arrival]}`
  return `${failure} ${pluralize(count, 'time')}, last at ${lastSeen.replace(/\.\d+/, '')}${atServer}${isRecovered ? '; it succeeded later' : ''}`
}

const listenHint = 'check the targetPort, and that the program listens on the pod’s IP rather than on 127.0.0.1'
const policyHint = 'if the connection is intended, add a rule that allows it'

/** Describes a denial that an agent recorded. The rule comes from the node that enforced it, which can be the destination's. */
function recordedDenial({ rule, failure, arrival, isRecovered }: RecordedFailure): Cause | undefined {
  if ((failure !== 'denied' && arrival !== 'denied') || rule === undefined || isRecovered) return undefined
  return { cause: 'policy', message: `${rule} denied it`, hint: policyHint }
}

/** Explains a refusal that has ended. A current fault that drops packets cannot have caused it. */
function earlierRefusal({ failure, isRecovered }: RecordedFailure, predicted: VerdictKind): Cause | undefined {
  if (!isRecovered || failure !== 'refused' || predicted !== 'dropped') return undefined
  return {
    cause: 'past',
    message: 'the refusals have ended',
    hint: 'check the predicted drop, which has another cause',
  }
}

function evidenceOf({ rule, object, origin }: Reason): string[] {
  return [
    ...(rule === undefined ? [] : [rule]),
    ...(object && origin ? [`${printRef(object)} (${printOrigin(origin)})`] : []),
  ]
}

function predictedCause(context: Context, failure: RecordedFailure, { verdict, steps }: OneWayPath): Cause {
  const [reason] = verdict.because
  const service = addressedService(context, failure)
  if (service !== undefined && readyAddresses(context, service).length === 0) {
    const name = keyOf(service.meta)
    return {
      cause: 'no-endpoints',
      message: `Service ${name} has no ready endpoints`,
      hint: `run portolan explain ${name}`,
    }
  }
  const evidence = [
    ...verdict.because.slice(1, 3).map(({ sentence }) => sentence),
    ...verdict.because.flatMap(evidenceOf),
  ]
  if (steps.some(({ policy }) => policy?.decision === 'denied'))
    return { cause: 'policy', message: reason.sentence, evidence, hint: policyHint, policy: reason.object }
  if (service === undefined && reason.code === 'path.no-holder')
    return {
      cause: 'past',
      message: `no pod has ${failure.destination} any more`,
      hint: 'make the client resolve the name again',
    }
  const isHostFault = reason.object?.kind === 'Node'
  const isStale = reason.code === 'path.no-holder' || reason.code === 'path.no-rule'
  const nodes = steps.flatMap(({ at }) => at.node ?? [])
  const node = isHostFault ? reason.object?.name : isStale ? nodes[0] : nodes.at(-1)
  const hint = `to list each step, run portolan path ${pathOfFailure(failure).source} ${printEndpoint(failure.destination, failure.port)} --broker URL`
  if (node === undefined || !nodeStateOf(context).withRules.has(node))
    return { cause: 'node', message: reason.sentence, evidence, hint }
  const code = isHostFault ? reason.code : isStale ? undefined : 'node.rule-blocks'
  return {
    cause: 'node',
    message: isHostFault ? reason.sentence : `on node ${node}, ${reason.sentence}`,
    evidence,
    hint,
    fault: { node, code },
  }
}

/** `IP:PORT`, followed by the pod that has the IP. */
function listenerOf(context: Context, endpoint: string): string {
  const pod = nodeStateOf(context).network.podsByIp.get(ipOfEndpoint(endpoint) ?? '')
  return pod === undefined ? endpoint : `${endpoint} in pod ${pod.name}`
}

function observedCause(context: Context, failure: RecordedFailure, { walk }: PathReport): Cause {
  const { arrival, backend, destination, port } = failure
  const target = backend ?? printEndpoint(destination, port)
  const ip = ipOfEndpoint(target) ?? ''
  const server = nodeStateOf(context).network.podsByIp.get(ip)
  const from = walk.request.steps.find(({ at }) => at.node !== undefined)?.at.node
  const fault = failure.isRecovered ? undefined : findUnmodeledFault(context, failure, { clientNode: from, server })
  if (fault?.object !== undefined) {
    const node = fault.object.name
    return {
      cause: 'node',
      message: `on node ${node}, ${fault.message}`,
      hint: fault.hint,
      fault: { node, code: fault.code },
    }
  }
  const service = addressedService(context, failure)
  const isStillInRules =
    service !== undefined &&
    !endpointAddresses(context, service).includes(ip) &&
    walk.request.targets.some(({ address }) => address === backend) &&
    context.nodes?.changing?.services.has(keyOf(service.meta)) !== true
  if (isStillInRules && from !== undefined && !failure.isRecovered)
    return {
      cause: 'node',
      message: `the rules of node ${from} still send it to ${target}, which is not an endpoint`,
      hint: 'read the log of kube-proxy on that node, and restart it if it does not sync',
      fault: { node: from, code: undefined },
    }
  const isFormerEndpoint = service !== undefined && !readyAddresses(context, service).includes(ip)
  if (failure.isRecovered || (isFormerEndpoint && backend !== undefined))
    return {
      cause: 'past',
      message: failure.isRecovered ? 'it works again' : `${target} is no longer an endpoint`,
      hint: 'no action is needed unless it fails again',
    }
  const name = server === undefined ? target : `pod ${server.name} (${target})`
  if (arrival === 'refused' || (failure.failure === 'refused' && server !== undefined && arrival !== 'absent'))
    return {
      cause: 'not-listening',
      message: `nothing listens on ${listenerOf(context, target)}`,
      hint: listenHint,
    }
  // A reset removes the conntrack entry, so the backend of a refused connection is often not recorded.
  const backends = walk.request.targets.map(({ address }) => address)
  if (failure.failure === 'refused' && service !== undefined && backend === undefined && backends.length > 0)
    return {
      cause: 'not-listening',
      message: `nothing listens on ${backends.length > 1 ? 'at least one of ' : ''}${joinWithLimit(
        backends.map((one) => listenerOf(context, one)),
        3,
      )}`,
      hint: listenHint,
    }
  if (arrival === 'unanswered')
    return {
      cause: 'no-reply',
      message: `the packets reached ${name}, which did not reply`,
      hint: 'check the pod’s own firewall, its sidecar, and whether its accept queue is full',
    }
  if (arrival === 'answered')
    return {
      cause: 'reply-lost',
      message: `${name} replied, and the reply never reached the client on node ${from}`,
      hint: 'check the network from that pod’s node back to the client’s node',
    }
  if (arrival === 'absent' && server !== undefined && from !== server.node)
    return {
      cause: 'lost-between-nodes',
      message: `the packets left the client on node ${from} and never reached ${name} on node ${server.node}`,
      hint: 'check the network between the nodes: security groups, source and destination checks, and the tunnel’s port',
    }
  if (walk.request.verdict.because[0].code === 'path.left-cluster')
    return {
      cause: 'outside',
      message: `the packets left the cluster from node ${from}, and ${target} ${failure.failure === 'refused' ? 'refused them' : 'did not reply'}`,
      hint: 'check the server, and the firewalls and NAT gateways on the way',
    }
  return {
    cause: 'unknown',
    message: 'neither the objects nor the state of the nodes explain it',
    hint: 'repeat the connection with portolan path --probe',
  }
}
