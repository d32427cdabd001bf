/** A flow record as source and destination, whichever side reported it. */
import { addressRange } from '#flows/address'
import type { FlowRecord } from '#wire/flow-record'

export type FlowEnd = {
  readonly name: string
  readonly namespace: string | null
  readonly address: string | null
  readonly kind: 'pod' | 'service' | 'node' | 'external' | 'unattributed'
  /** `namespace/Kind/name`. */
  readonly workload: string | null
}

export type FlowEnds = { readonly source: FlowEnd; readonly destination: FlowEnd; readonly port: number | null }

const networks = { internet: 'Internet', private: 'Private network', 'not-an-address': 'Unknown' }

export function endsOf({ pod, peer, direction }: FlowRecord): FlowEnds {
  const workloadOf = ({ namespace, workload }: typeof pod | typeof peer): string | null =>
    workload && `${namespace}/${workload.kind}/${workload.name}`
  const own: FlowEnd = { ...pod, kind: 'pod', workload: workloadOf(pod) }
  const kind = peer.kind ?? (peer.outcome?.kind === 'rejected' ? 'unattributed' : 'external')
  const name =
    peer.name ?? (kind === 'unattributed' ? 'Unattributed' : (peer.dnsName ?? networks[addressRange(peer.address)]))
  const other: FlowEnd = { ...peer, kind, name, workload: workloadOf(peer) }
  return direction === 'EGRESS'
    ? { source: own, destination: other, port: peer.port }
    : { source: other, destination: own, port: pod.port }
}

export function verdictOf({ decision }: FlowRecord): string {
  return decision === 'ALLOW' ? 'allowed' : decision === 'DROP' ? 'dropped' : decision.toLowerCase()
}
