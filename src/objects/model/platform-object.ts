/** Objects that only the checks of the network's own health use. All of them are optional input. */
import type { ClientTls, MeshObject } from './mesh'
import type { Labels, Meta } from './meta'
import type { GatewayListener, Middleware, Route } from './route'
import type { LabelSelector } from './selector'

/** A Service port that the API server calls. `isRequired` is false if it ignores a failure. */
export type ApiServerCall = {
  readonly path: string
  readonly namespace: string
  readonly name: string
  readonly port: number
  readonly isRequired: boolean
  readonly webhook?: string | undefined
  /** The requests that depend on the call, such as `CREATE pods`. */
  readonly requests: readonly string[]
}

/** The reason of the Event that the kubelet records if the network plugin cannot set up a pod. */
export const sandboxFailureReason = 'FailedCreatePodSandBox'

/** The reasons of the warning Events for a failed probe, and for a pod that a controller cannot create. */
export const probeFailureReason = 'Unhealthy'
export const creationFailureReason = 'FailedCreate'

export type LoadBalancerProvider = 'MetalLB' | 'Cilium'

/** `port` names a port of the selected object, and `targetPort` is a name or number of a container port. */
export type MonitorEndpoint = {
  readonly path: string
  readonly port: string | undefined
  readonly targetPort: number | string | undefined
}

/** What a Flux Kustomization, a HelmRelease or an Argo CD Application has deployed. */
export type DeployerStatus = {
  /** The directories and value files that it takes from Git, as they are written. */
  readonly paths: readonly string[]
  /** The objects from which it takes variables, values or its chart, each as `Kind name`. */
  readonly references: readonly string[]
  /** The Git commits that it has last deployed. A HelmRelease has none of its own. */
  readonly commits: readonly string[]
  /** Whether its controller reports that the cluster has all of that. */
  readonly isSynced: boolean
  /** Set for a HelmRelease whose chart is in Git, and that Flux upgrades only for a new version of that chart. */
  readonly waitsForVersion?: true
  /** Whether it deploys to another cluster than its own. */
  readonly isRemote: boolean
  /** The name of a HelmRelease's Helm release. */
  readonly release?: string
}

export type PlatformObject = {
  readonly meta: Meta
} /** `problem` is the Available condition of an APIService, if it is not True. */ & (
  | { readonly type: 'api-extension'; readonly calls: readonly ApiServerCall[]; readonly problem?: string | undefined }
  /** A warning Event. `subject` is the kind and key of its object. */
  | {
      readonly type: 'event'
      readonly subject: string
      readonly reason: string
      readonly text: string
      /** Free text, which can hold a credential. */
      readonly message: string
      readonly time: string
      readonly count: number
    }
  /** A Certificate of cert-manager. Its conditions are in `meta`. */
  | {
      readonly type: 'certificate'
      readonly secretName: string
      /** `KIND/NAME` */
      readonly issuer: string
      /** It has a name that an ACME server could validate over HTTP. */
      readonly hasPublicName: boolean
      readonly renewalTime: string | undefined
    }
  /** An Issuer or ClusterIssuer of cert-manager. `solvesHttp` means that it has an HTTP-01 solver. */
  | { readonly type: 'issuer'; readonly solvesHttp: boolean }
  /** An IngressClass or GatewayClass. `problem` is a status condition that is not True, and `parameters` names its settings object. */
  | {
      readonly type: 'class'
      readonly controller: string
      readonly parameters?: string | undefined
      readonly problem?: string | undefined
    }
  /** IngressClassParams of the AWS Load Balancer Controller. Only Ingresses in `namespaces` can use the class. */
  | {
      readonly type: 'class-parameters'
      readonly targetType: string | undefined
      readonly namespaces: LabelSelector | undefined
    }
  | {
      readonly type: 'gateway'
      readonly className: string
      readonly listeners: readonly GatewayListener[]
      /** Those of its status and of its spec. */
      readonly addresses: readonly string[]
      /** The namespaces whose ListenerSets it accepts. Absent if it accepts none. */
      readonly allowedSets?: Pick<GatewayListener, 'isSameNamespaceOnly' | 'namespaces'> | undefined
      readonly problem?: string | undefined
    }
  /** `gateway` is the key of its parent. */
  | { readonly type: 'listener-set'; readonly gateway: string; readonly listeners: readonly GatewayListener[] }
  | ({ readonly type: 'middleware' } & Middleware)
  | MeshObject
  | { readonly type: 'custom-route'; readonly route: Route }
  | { readonly type: 'istio-gateway'; readonly selector: Labels; readonly listeners: readonly GatewayListener[] }
  /** An Istio DestinationRule. `service` is the key of its Service, or empty for another host. */
  | {
      readonly type: 'subsets'
      readonly service: string
      readonly subsets: ReadonlyMap<string, Labels>
      readonly host: string
      readonly tls: ClientTls
      readonly exportTo: readonly string[]
      readonly selector: Labels | undefined
    }
  /** A Prometheus monitor. Without `namespaces`, it selects objects in all namespaces. */
  | {
      readonly type: 'monitor'
      readonly selects: 'Service' | 'Pod'
      readonly selector: LabelSelector
      readonly namespaces: readonly string[] | undefined
      readonly endpoints: readonly MonitorEndpoint[]
    }
  /** An object of an unread kind that attaches to others, as the policies of Gateway API do. `targets` are their `printRef`. */
  | { readonly type: 'attachment'; readonly targets: readonly string[] }
  | ({ readonly type: 'deployer' } & DeployerStatus)
  /** A Calico IPPool. */
  | {
      readonly type: 'pod-pool'
      readonly cidr: string
      readonly isAlwaysTunneled: boolean
      readonly hasNatOutgoing: boolean
    }
  /** A load balancer address pool. Each range is a CIDR or `FIRST-LAST`. */
  | { readonly type: 'pool'; readonly provider: LoadBalancerProvider; readonly ranges: readonly string[] }
  /** An announcement of load balancer addresses. Empty `pools` and `poolSelectors`, `services` or `nodes` mean all of them. */
  | {
      readonly type: 'announcement'
      readonly provider: LoadBalancerProvider
      readonly pools: readonly string[]
      readonly poolSelectors: readonly LabelSelector[]
      /** One selector must match. */
      readonly nodes: readonly LabelSelector[]
      readonly services: readonly LabelSelector[]
    }
)

export type PlatformObjectOf<Type extends PlatformObject['type']> = Extract<PlatformObject, { readonly type: Type }>

export function platformObjectsOf<Type extends PlatformObject['type']>(
  { platformObjects }: { readonly platformObjects: ReadonlyMap<string, PlatformObject> },
  type: Type,
): readonly PlatformObjectOf<Type>[] {
  return [...platformObjects.values()].filter((one): one is PlatformObjectOf<Type> => one.type === type)
}
