/** Evaluates a flow filter against one row. */
import { isAddressInCidrs } from '#base/prefix'
import { matchesAllExpressions } from '#objects/model/selector'
import { canonicalAddress } from './address'
import type { FlowCondition, FlowFilter, FlowSide } from './filter'
import type { StoredFlow } from './flow'
import type { Labels, Workload } from './ip-owner'

/** The fields of one connection end that filters can match. */
type End = {
  readonly namespace: string | null
  /** Null when this end is a Service. */
  readonly podName: string | null
  readonly workload: Workload | null
  readonly labels: Labels | null
  readonly address: string | null
}

export function matchesFlow(filter: FlowFilter, flow: StoredFlow): boolean {
  if (filter.since !== undefined && flow.lastSeen < filter.since) return false
  if (filter.until !== undefined && flow.firstSeen >= filter.until) return false
  return filter.terms.every(
    ({ anyOf, isNegated }) => anyOf.some((condition) => fits(condition, flow)) !== (isNegated ?? false),
  )
}

/** The connection's destination port. */
export function targetPort(flow: Pick<StoredFlow, 'direction' | 'ownPort' | 'peerPort'>): number | null {
  return flow.direction === 'INGRESS' ? flow.ownPort : flow.peerPort
}

function fits(condition: FlowCondition, flow: StoredFlow): boolean {
  switch (condition.field) {
    case 'reporter':
      return flow.pod.name === condition.name && (condition.namespace ?? flow.pod.namespace) === flow.pod.namespace
    case 'port':
      return (
        targetPort(flow) === condition.port &&
        fits({ field: 'protocol', protocol: condition.protocol ?? flow.protocol }, flow)
      )
    case 'protocol':
      return flow.protocol.toUpperCase() === condition.protocol.toUpperCase()
    case 'decision':
      return flow.decision.toUpperCase() === condition.decision.toUpperCase()
    case 'direction':
      return flow.direction === condition.direction
    case 'dns-name':
      return (flow.detail?.lookup ?? flow.detail?.dnsName) === condition.name
    case 'peer-kind':
      return (flow.peer?.kind ?? 'none') === condition.peerKind
    case 'workload': {
      // A client's flow has the Service as its peer, and the backend workload in its `detail` field.
      const backend = condition.side !== 'from' && flow.direction === 'EGRESS' ? flow.detail?.backend : undefined
      const behind = backend === undefined ? [] : [{ ...backend, podName: backend.name, labels: null }]
      return [...ends(flow, condition.side), ...behind].some((end) => fitsEnd(condition, end))
    }
    default:
      return ends(flow, condition.side).some((end) => fitsEnd(condition, end))
  }
}

type EndCondition = Extract<FlowCondition, { readonly side: FlowSide }>

function fitsEnd(condition: EndCondition, end: End): boolean {
  switch (condition.field) {
    case 'pod':
      return isNamespace(condition.namespace, end) && (end.podName?.startsWith(condition.namePrefix) ?? false)
    case 'namespace':
      return end.namespace === condition.namespace
    case 'workload': {
      const { namespace, namespaceOrKind: either } = condition
      const fitsEither =
        isNamespace(either, end) || (either !== undefined && isWorkload({ ...condition, kind: either }, end.workload))
      return fitsEither && isNamespace(namespace, end) && isWorkload(condition, end.workload)
    }
    case 'labels':
      return end.labels !== null && matchesAllExpressions(condition.requirements, end.labels)
    case 'ip':
      return end.address === canonicalAddress(condition.address)
    case 'cidr':
      return isInside(end.address, condition.cidr)
    default:
      return condition satisfies never
  }
}

function ends(flow: StoredFlow, side: FlowSide): readonly End[] {
  const own: End = { ...flow.pod, podName: flow.pod.name }
  const owner = flow.peer ?? flow.inferredPeer
  const peer: End = {
    namespace: owner?.namespace ?? null,
    podName: owner === undefined || owner.kind === 'service' ? null : owner.name,
    workload: owner?.workload ?? null,
    labels: owner?.labels ?? null,
    address: flow.peerAddress,
  }
  if (side === 'either') return [own, peer]
  return (side === 'from') === (flow.direction === 'EGRESS') ? [own] : [peer]
}

function isNamespace(wanted: string | undefined, end: End): boolean {
  return wanted === undefined || end.namespace === wanted
}

function isWorkload(wanted: { readonly kind?: string; readonly name: string }, workload: Workload | null): boolean {
  if (workload === null || workload.name !== wanted.name) return false
  return wanted.kind === undefined || workload.kind.toLowerCase() === wanted.kind.toLowerCase()
}

function isInside(address: string | null, cidr: string): boolean {
  return address !== null && isAddressInCidrs(address, [cidr])
}
