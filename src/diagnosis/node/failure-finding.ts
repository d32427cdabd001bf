/** Turns a recorded failure into a finding, and finds the other finding that has the same cause. */

import { causeOnNode } from '#analysis/node/findings'
import type { ExplainFinding } from '#analysis/service/explanation'
import { type ObjectRef, printRef } from '#base/finding'
import { printEndpoint } from '#base/ip'
import type { Context } from '#context/context'
import type { RecordedFailure } from '#flows/recorded-failure'
import { idOfCause } from '#model/cause'
import { keyOf, refOf } from '#model/meta'
import { diagnosisFinding } from '../findings'
import { type Diagnosis, explainFailure } from './explain-failure'
import { addressedService, ipOfEndpoint, servicesOfFailure } from './failure-service'
import { nodeStateOf } from './node-state'

/** A finding for a recorded failure. `cause` is another finding that explains it, if there is one. */
export type CausedFinding<Cause> = { readonly finding: ExplainFinding; readonly cause: Cause | undefined }

type Candidate = ExplainFinding & { readonly related?: readonly ExplainFinding[] }

/**
 * A failure is reported as a problem only after this many attempts, because a single one can come from a pod that was starting or
 * stopping.
 */
const minRepeats = 3

export function failureFinding<Cause extends Candidate>(
  context: Context,
  failure: RecordedFailure,
  others: readonly Cause[] = [],
): CausedFinding<Cause> {
  const diagnosis = explainFailure(context, failure)
  const { cause, message, predicted, observed, disagrees, evidence, hint } = diagnosis
  const [namespace = '', name = ''] = failure.pod?.split('/') ?? []
  const service = addressedService(context, failure)
  const address = printEndpoint(failure.destination, failure.port)
  const target = `${service === undefined ? address : `Service ${keyOf(service.meta)} port ${failure.port}`}/${failure.protocol}`
  const services = servicesOfFailure(context, failure).map(({ meta }) => refOf(meta))
  const isCertain = cause === 'node' || cause === 'no-endpoints'
  const isRepeated = failure.count >= minRepeats && cause !== 'past'
  const mayBeIntended = cause === 'policy' || cause === 'outside' || cause === 'unknown'
  const finding: ExplainFinding = {
    ...diagnosisFinding(disagrees ? 'flow.prediction-differs' : 'flow.failing', {
      ...(failure.pod !== undefined && { object: { kind: 'Pod', namespace, name } }),
      message: `connections${failure.pod === undefined ? ` from ${failure.source}` : ''} to ${target} ${cause === 'past' ? 'failed' : 'fail'}: ${message}`,
      hint,
    }),
    severity: isCertain || (isRepeated && !mayBeIntended) ? 'error' : isRepeated ? 'warning' : 'info',
    evidence: [`Predicted: ${predicted}`, `Observed: ${observed}`, ...evidence],
    observation: `${failure.pod ?? failure.source} to ${target}: ${observed}`,
    causeId: causeIdOf(context, { failure, diagnosis, services }),
  }
  const problems = others.filter(({ severity }) => severity !== 'info')
  for (const explains of causeTests({ failure, diagnosis, services })) {
    const found = problems.find((one) => [one, ...(one.related ?? [])].some(explains))
    if (found !== undefined) return { finding, cause: found }
  }
  return { finding, cause: undefined }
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
  const server = failure.backend ?? printEndpoint(failure.destination, failure.port)
  if (cause === 'lost-between-nodes' || cause === 'reply-lost') {
    const { podsByIp } = nodeStateOf(context).network
    const nodes = [failure.source, ipOfEndpoint(server) ?? ''].map((ip) => podsByIp.get(ip)?.node ?? ip)
    return `flow between ${nodes.sort().join(' and ')}`
  }
  return `flow ${cause} ${cause === 'node' ? message : service === undefined ? server : printRef(service)}`
}

const endpointCodes = ['explain.no-endpoints', 'explain.empty-slice', 'explain.target-port-in-no-pod']
const portCodes = ['explain.target-port-undeclared', 'explain.target-port-in-some-pods']

/** Returns predicates that recognize a finding with the same cause as the failure, the most specific first. */
function causeTests({ failure, diagnosis, services }: Explained): readonly ((finding: ExplainFinding) => boolean)[] {
  const { cause, fault, policy } = diagnosis
  const ofService = (codes: readonly string[]) => (one: ExplainFinding) =>
    codes.includes(one.code) && isAbout(one, services)
  if (fault !== undefined) {
    const { node, code } = fault
    const hasCause = (own: string) => (one: ExplainFinding) => one.causeId === causeOnNode(node, own)
    const isStale = (one: ExplainFinding): boolean => one.staleNode === node
    if (code === undefined) return [isStale, hasCause('node.no-service-rules')]
    return [hasCause(code), (one) => code === 'node.rule-blocks' && isStale(one) && isAbout(one, services)]
  }
  if (cause === 'no-endpoints') return [ofService(endpointCodes)]
  if (cause === 'not-listening') return [ofService(portCodes)]
  if (cause !== 'policy') return []
  return [
    (one) => isDenialOf(services, one),
    (one) =>
      isAbout(one, policy === undefined ? [] : [policy]) &&
      (one.code === 'policy.dns-blocked' ? failure.port === 53 : one.severity === 'error'),
  ]
}

/** Whether the finding says that network policy denies connections to one of the Services. */
export function isDenialOf(services: readonly ObjectRef[], finding: ExplainFinding): boolean {
  if (finding.code === 'explain.policy-denies-all') return isAbout(finding, services)
  return services.some(
    ({ namespace = '', name }) => finding.causeId === idOfCause({ kind: 'denied', service: { namespace, name } }),
  )
}

function isAbout({ object }: ExplainFinding, refs: readonly ObjectRef[]): boolean {
  return object !== undefined && refs.some((ref) => printRef(ref) === printRef(object))
}
