/** The findings of `check` for the connections that succeed now, although the policies deny them. */

import { printEndpoint } from '#base/ip'
import type { Context } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { closureOfPairs } from '#diagnosis/policy/closure-of-pairs'
import { explainFlow } from '#diagnosis/policy/explain-flow'
import type { Passage } from '#diagnosis/policy/find-passages'
import { findPassages } from '#diagnosis/policy/find-passages'
import { indexDirectory } from '#flows/directory'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { parseInstant, printInstant } from '#flows/instant'
import { localEndpointOf, peerEndpointOf } from '#flows/intern-endpoints'
import type { ObservedFlow } from '#flows/observed-flow'
import { podTrafficOf } from '#flows/pod-traffic'
import type { FlowEvaluator } from '#network/policy/audit/evaluate-flow'
import { createFlowEvaluator, endpointPairsOfFlow, evaluateFlow } from '#network/policy/audit/evaluate-flow'
import type { ExplainFinding } from '#objects/model/explanation'
import type { Service } from '#objects/model/service'
import { diagnosisFinding } from '../findings'
import { servicesOfFailure } from './failure-service'

const maxFindings = 20

/** `check` reports the present, so a pod whose call has failed since is left to the review. */
function presentPassageOf({ nodes }: Context, evaluator: FlowEvaluator, flow: ObservedFlow): Passage | undefined {
  const { pod, peerAddress, peerPort, lastSeen } = flow
  const hasFailedSince = nodes?.failures?.some(
    (one) =>
      one.source === pod.address &&
      one.destination === peerAddress &&
      one.port === peerPort &&
      (parseInstant(one.lastSeen) ?? 0) > lastSeen,
  )
  if (hasFailedSince) return undefined
  const { ends, policyIndex } = evaluator
  const traffic = podTrafficOf(flow, localEndpointOf(ends, flow), peerEndpointOf(ends, flow))
  return findPassages([traffic], {
    ...closureOfPairs(policyIndex, endpointPairsOfFlow(evaluator, flow)),
    now: lastSeen,
  })[0]
}

/** A connection that was open before its agent started shows nothing about the network plugin. */
function wordDenial(target: string, wasOpen: boolean): { readonly message: string; readonly hint: string } {
  return wasOpen
    ? {
        message: `an open connection to ${target} will fail when it reconnects, because network policy denies it`,
        hint: 'if this connection is wanted, allow it before its pod restarts',
      }
    : {
        message: `connections to ${target} succeed, although network policy denies them`,
        hint: 'check that the network plugin enforces the policy; a connection that is older than the policy fails when it reconnects',
      }
}

type Unenforced = { readonly finding: ExplainFinding; readonly services: readonly Service[] }

/** Uses only the client's records of TCP connections, because only those prove a reply. */
export function unenforcedDenials(context: Context, flows: readonly ObservedFlow[]): readonly Unenforced[] {
  // A policy that is not evaluated could allow the connection.
  if (flows.length === 0 || context.gaps.some(({ policy }) => policy !== undefined)) return []
  const directory = indexDirectory(directoryOfCluster(context.cluster))
  const evaluator = createFlowEvaluator(preparedPoliciesOf(context).policyIndex, directory)
  const findings = new Map<string, Unenforced>()
  for (const flow of flows) {
    const { pod, peer, peerAddress, peerPort } = flow
    if (flow.direction !== 'EGRESS' || flow.protocol !== 'TCP' || flow.decision !== 'ALLOW') continue
    const client = { kind: 'Pod', name: pod.name, ...pod.workload, namespace: pod.namespace ?? 'default' }
    const target =
      peer === null
        ? printEndpoint(peerAddress ?? '', peerPort ?? 0)
        : `${peer.namespace}/${peer.workload?.name ?? peer.name} port ${peerPort}`
    const key = `${client.namespace}/${client.name} ${target}`
    if (findings.has(key) || findings.size === maxFindings || evaluateFlow(evaluator, flow).kind !== 'denied') continue
    const passage = presentPassageOf(context, evaluator, flow)
    if (passage === undefined) continue
    const conclusion =
      passage.kind === 'already-open'
        ? 'on a connection that may be older than the policy'
        : 'so the policy is not enforced'
    const { verdict, reasons } = explainFlow({ context, directory, manifests: [] }, flow)
    if (verdict !== 'denied') continue
    const wording = wordDenial(target, flow.detail?.wasOpen === true)
    const finding = diagnosisFinding('flow.prediction-differs', { object: client, ...wording })
    const lastSeen = printInstant(flow.lastSeen).replace(/\.\d+/, '')
    const services = servicesOfFailure(context, {
      destination: peerAddress ?? '',
      port: peerPort ?? 0,
      protocol: 'TCP',
    })
    findings.set(key, {
      finding: {
        ...finding,
        severity: 'warning',
        evidence: [`Predicted: denied: ${reasons[0]?.text}`, `Observed: answered, last at ${lastSeen}`],
        observation: `${client.namespace}/${client.name} to ${target}: answered, last at ${lastSeen}, ${conclusion}`,
        causeId: 'unenforced policy',
      },
      services,
    })
  }
  return [...findings.values()]
}
