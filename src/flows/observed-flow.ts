/** The flow fields that generation and audits need, from any source. A stored flow has this shape. */
import type { Peer, StoredFlow } from './flow'
import type { FlowSum } from './flow-sum'
import type { Labels } from './ip-owner'

/** Cilium entities that are not pods. */
export type PeerEntity = 'host' | 'remote-node' | 'kube-apiserver' | 'ingress'

/** A peer without its resolution time, which files may lack. `entity` is set for Cilium's node entities. */
export type ObservedPeer = Omit<Peer, 'resolvedAt'> & {
  readonly entity?: PeerEntity
  /** Only the pod's namespace and labels were recorded. `name` is a placeholder. */
  readonly isUnnamed?: boolean
  /** Set if Hubble saw it on the node that recorded the flow. */
  readonly isLocal?: boolean
  /** Set for a pod in another cluster of a Cilium cluster mesh. */
  readonly cluster?: string
  /** The labels of its namespace, if Hubble recorded them. */
  readonly namespaceLabels?: Labels | undefined
}

export type ObservedPod = StoredFlow['pod'] & {
  /** Absent if the flow does not say. The known pod's spec is used then. */
  readonly isHostNetwork?: boolean
  /** The labels of its namespace, if Hubble recorded them. */
  readonly namespaceLabels?: Labels | undefined
}

export type ObservedFlow = Pick<
  StoredFlow,
  | 'firstSeen'
  | 'lastSeen'
  | 'hits'
  | 'bytes'
  | 'days'
  | 'dailyBytes'
  | 'direction'
  | 'protocol'
  | 'ownPort'
  | 'peerAddress'
  | 'peerPort'
  | 'decision'
  | 'outcome'
  | 'detail'
  | 'signals'
  | 'inferredPeer'
> & {
  readonly pod: ObservedPod
  readonly peer: ObservedPeer | null
  /** The source IP of an inbound packet with Cilium's world identity. It is the client's, or that of a forwarding node. */
  readonly worldSource?: string
  /** Set if Hubble recorded the flow, which shows that Cilium enforces the policies. */
  readonly isFromCilium?: true
  /** `requestFlows` is set if the source can send the flows of the sum afterwards. */
  readonly sum?: FlowSum & { readonly requestFlows?: () => void }
  /** The counts of such a flow. Its own are zero, because the sum has them. */
  readonly inSum?: Pick<StoredFlow, 'hits' | 'bytes'>
}

/** Returns the flow, or for a sum one flow for each pod that it lists. Only their pods and times are meaningful. */
export function timesOfPods(flow: ObservedFlow): readonly ObservedFlow[] {
  if (flow.sum === undefined) return [flow]
  return flow.sum.pods.map(({ firstSeen, lastSeen, ...pod }) => ({
    ...flow,
    firstSeen,
    lastSeen,
    pod: { ...flow.pod, ...pod },
  }))
}
