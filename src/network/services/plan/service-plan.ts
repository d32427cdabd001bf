/** The plan that both kube-proxy modes render: what each Service port needs on one node. */
import type { ObjectRef } from '#base/finding'
import type { Family } from '#base/ip'
import type { Endpoint } from '#objects/model/endpoint-slice'
import type { Labels } from '#objects/model/meta'
import type { Service, ServicePort } from '#objects/model/service'
import type { LocalTrafficDetector } from './local-traffic'
import type { ProxySettings } from './proxy-settings'

/** An endpoint of one Service port, with kube-proxy's defaults applied to its conditions. */
export type PlannedEndpoint = {
  /** `ip:port`, used as the key and for sorting. */
  readonly text: string
  readonly ip: string
  readonly port: number
  readonly isLocal: boolean
  readonly isReady: boolean
  readonly isServing: boolean
  readonly isTerminating: boolean
  readonly endpoint: Endpoint
}

export type TopologyMode = 'PreferSameNode' | 'PreferSameZone'

/** The endpoints that kube-proxy uses for one Service port. Each list is sorted by `ip:port` as text. */
export type ChosenEndpoints = {
  /** The endpoints for traffic policy Cluster. */
  readonly cluster: readonly PlannedEndpoint[]
  /** The endpoints for traffic policy Local. */
  readonly local: readonly PlannedEndpoint[]
  /** Every endpoint that this node can send to. */
  readonly reachable: readonly PlannedEndpoint[]
  /** The cluster has a usable endpoint, even if this node cannot use it. */
  readonly hasAny: boolean
  readonly topologyMode?: TopologyMode
}

export type ServicePortPlan = {
  /** `namespace/name` or `namespace/name:port`. */
  readonly name: string
  readonly service: Service
  readonly servicePort: ServicePort
  /** Lowercase. */
  readonly protocol: 'tcp' | 'udp' | 'sctp'
  readonly clusterIP: string
  readonly port: number
  /** Zero when the port has no node port. */
  readonly nodePort: number
  readonly externalIPs: readonly string[]
  readonly loadBalancerVIPs: readonly string[]
  readonly loadBalancerSourceRanges: readonly string[]
  /** Whether `loadBalancerSourceRanges` contains this node's address. */
  readonly allowsNode: boolean
  /** Zero when there is no health check port or it has no effect. */
  readonly healthCheckNodePort: number
  readonly affinitySeconds?: number
  readonly isInternalLocal: boolean
  readonly isExternalLocal: boolean
  readonly isExternallyAccessible: boolean
  readonly usesClusterEndpoints: boolean
  readonly usesLocalEndpoints: boolean
  /** Every endpoint in a slice, usable or not. */
  readonly endpoints: readonly PlannedEndpoint[]
  readonly chosen: ChosenEndpoints
  /** There is an endpoint for traffic to the cluster IP. */
  readonly hasInternal: boolean
  /** There is an endpoint for traffic from outside to the other addresses. */
  readonly hasExternal: boolean
}

export type SkipReason =
  'other-proxy' | 'headless-label' | 'external-name' | 'headless' | 'no-cluster-ip' | 'no-cluster-ip-in-family'

export type SkippedService = { readonly service: ObjectRef; readonly why: SkipReason }

/** What kube-proxy knows about its node. */
export type ProxyNode = {
  /** Absent when no node was named, in which case no endpoint is local. */
  readonly name?: string
  /** Both IP families, primary first. */
  readonly ips: readonly string[]
  readonly labels: Labels
  readonly podCIDRs: readonly string[]
}

export type ServicePlan = {
  readonly family: Family
  readonly node: ProxyNode
  readonly settings: ProxySettings
  /** Absent if kube-proxy cannot detect local traffic. */
  readonly localTraffic?: LocalTrafficDetector
  /** Sorted by Service, then in the Service's port order. */
  readonly ports: readonly ServicePortPlan[]
  readonly skipped: readonly SkippedService[]
  /** The total number of endpoints over all ports, usable or not. */
  readonly endpointCount: number
}
