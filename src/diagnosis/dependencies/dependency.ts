/** A connection that someone needs, and how far it gets. */

import type { ObjectRef } from '#base/finding'
import type { Endpoint, EndpointConnection, Entrance } from '#network/policy/evaluate/endpoint'
import type { ClosestRule } from '#network/policy/evaluate/result'
import type { EntryPoint } from '#network/routes/entry-point'
import type { HttpRequest } from '#network/routes/http-request'
import type { ServiceName } from '#objects/model/cause'
import type { Labels, Meta } from '#objects/model/meta'
import type { ApiServerCall } from '#objects/model/platform-object'
import type { Pod } from '#objects/model/pod'
import type { Route, RouteBackend } from '#objects/model/route'
import type { Protocol, Service, ServicePort } from '#objects/model/service'
import type { StageName } from '#objects/model/stage'
import type { PodSet } from './pod-sets'

export type Client =
  | { readonly kind: 'workload'; readonly workload: PodSet }
  /** The ingress controller, gateway or mesh proxy that serves a route. `entries` limits it to those that take one request. */
  | {
      readonly kind: 'proxy'
      readonly route: Route
      readonly backend: RouteBackend
      readonly entries?: readonly EntryPoint[] | undefined
    }
  | { readonly kind: 'api-server'; readonly call: ApiServerCall }
  /** Any client of an ExternalName Service. */
  | { readonly kind: 'alias' }
  | { readonly kind: 'scraper' }
  /** Addresses or nodes. Without endpoints, it is any client of a load balancer, a node port or an external IP. */
  | { readonly kind: 'outside'; readonly name: string; readonly endpoints: readonly Endpoint[] }
  /** Every client, for a question without a source. */
  | { readonly kind: 'any' }

export type Dependency = {
  readonly client: Client
  /** The object that declares the dependency, and its field or setting. */
  readonly from: Meta
  readonly path: string
  /** The setting that has the port, if it is not `path`. */
  readonly portPath?: string | undefined
  /** A host name, which the client resolves, or a Service that an object refers to. */
  readonly target: string | ServiceName
  readonly port?: number | undefined
  /** The scheme of the URL, which shows the protocol. */
  readonly scheme?: string | undefined
  readonly protocol?: Protocol | undefined
  /** A variable in the host that is defined too late to be expanded. */
  readonly laterVariable?: string
  /** The variable that makes most clients send the request to a proxy. */
  readonly proxyVariable?: string
  /** The pods, nodes or addresses that the client connects to without a Service. */
  readonly direct?: readonly Endpoint[] | undefined
  /** Set if the client calls a node port, an external IP, a load balancer or a host port. */
  readonly entrance?: Entrance | undefined
  /** The address that the client got for an external name, if the user's text has it. */
  readonly address?: string | undefined
  /** Several workloads import or mount the whole ConfigMap or Secret, so the address does not show which of them calls it. */
  readonly isOfSeveral?: true
  /** The setting is one for an address that a program passes on, such as `PUBLIC_URL` or an issuer. */
  readonly isPublished?: true
  /** The request, if the user gave a URL. */
  readonly http?: HttpRequest
  /**
   * Why the client may not connect: the address is in a file or a script, is in a ConfigMap or Secret that the pod imports
   * whole, or is a Service for discovery and not a destination. Or the client is scaled to zero.
   */
  readonly doubt?: 'in-text' | 'shared' | 'discovery' | 'idle' | undefined
}

export type Denial = {
  readonly kind: 'denied'
  readonly direction: 'ingress' | 'egress'
  readonly policy: ObjectRef | undefined
  readonly reason: string
  /** Set if the mesh denies it, and not the network plugin. */
  readonly mesh?: true
  /** One connection that is denied, if the input shows both of its ends. */
  readonly connection?: EndpointConnection
  /** Set if the connection opens, and Cilium's proxy responds to the request with 403. */
  readonly isOfRequest?: true
  readonly closestRule?: ClosestRule | undefined
  /** A rule that has the ClusterIP of the Service, which the policies do not see. */
  readonly clusterIpRule?: { readonly object: ObjectRef; readonly path: string }
  /** A rule is meant for the name, and Cilium stores its addresses under a longer one. */
  readonly isOfAutopath?: true
  /** Set if a DNS proxy refuses the name. */
  readonly isOfLookup?: true
  /** The policy whose toFQDNs rule would allow it, if a DNS rule sent the client's lookups through the proxy. */
  readonly lacksDnsRule?: ObjectRef
  readonly fix?: string | undefined
}

export type DependencyFault =
  /** ExternalName Services name each other. */
  | { readonly kind: 'alias-loop' }
  | { readonly kind: 'no-service' }
  /** The client does not query cluster DNS, because of `setting`. */
  | { readonly kind: 'no-cluster-dns'; readonly setting: string; readonly resolver: string; readonly fix: string }
  /** The name ends in another domain than the cluster's. */
  | { readonly kind: 'wrong-domain'; readonly domain: string }
  /** The name of a StatefulSet's pod is below another Service than its `serviceName`. */
  | { readonly kind: 'no-pod-name'; readonly owner: PodSet }
  /** The DNS server has names for pods only under a headless Service. */
  | { readonly kind: 'not-headless'; readonly reason: string }
  /** The Service has no pod of that name. */
  | { readonly kind: 'no-replica' }
  /** The lookup fails for any other reason. */
  | { readonly kind: 'unresolved'; readonly reason: string; readonly fix: string }
  | { readonly kind: 'not-permitted' }
  | { readonly kind: 'no-port' }
  /** The node that gets a call to `entrance` sends it to no backend. */
  | { readonly kind: 'not-forwarded'; readonly reason: string }
  /** The client has no address in the IP family of its target. */
  | { readonly kind: 'no-family'; readonly reason: string; readonly fix: string }
  /** The client's sidecar answers with `status`, because of a VirtualService. */
  | { readonly kind: 'not-routed'; readonly route: Meta; readonly status: number; readonly reason: string }
  /** The client uses the port of a headless Service, and the pods listen on `targetPort`. */
  | { readonly kind: 'untranslated-port'; readonly targetPort: number }
  | Denial
  /** A hosted control plane has no route to the pods. */
  | { readonly kind: 'no-route'; readonly platform: string }
  | { readonly kind: 'no-backends' }

export type Outcome =
  | DependencyFault
  | { readonly kind: 'ok' }
  | { readonly kind: 'external' }
  | { readonly kind: 'unknown'; readonly reason: string }

/** What the policies do with the connections to one backend. `connection` is one that they allow, and `policy` allows any proxy. */
export type Access =
  | Denial
  | { readonly kind: 'ok'; readonly connection?: EndpointConnection; readonly policy?: ObjectRef }
  /** `fix` is set if more input would not decide it. */
  | { readonly kind: 'unknown'; readonly reason: string; readonly fix?: string }

/** One port of an address, or of the pods of one workload that are equally ready and that no policy distinguishes. */
export type Backend = {
  readonly endpoint: Endpoint
  readonly pods: readonly Pod[]
  readonly servicePort?: ServicePort | undefined
  readonly protocol: Protocol
  /** Absent if the pods lack a named targetPort, or if the dependency has no port. */
  readonly port: number | undefined
  readonly isReady: boolean
  /** Absent if the input does not show the client. */
  readonly access?: Access | undefined
}

/** What the stages have found so far. A stage that sets `outcome` ends the resolution. */
export type Progress = {
  readonly dependency: Dependency
  /** The Service that the target means, even if it does not exist. */
  readonly name?: ServiceName | undefined
  /** The ExternalName Services that lead to `name`. */
  readonly aliases?: readonly Service[] | undefined
  /** Set if a policy blocks the client's DNS query. The later stages still run, because they can need a fix too. */
  readonly blockedQuery?: Denial & { readonly isOnlyOmitted: boolean; readonly refusedName?: string }
  /** Set if the target is the name of one pod of the Service. */
  readonly pod?: string | undefined
  readonly service?: Service | undefined
  /** The rule by which the client's sidecar chose `service`, and the labels of its subset. */
  readonly via?: string | undefined
  readonly subset?: Labels | undefined
  /** The Service ports that the dependency can mean. */
  readonly ports?: readonly ServicePort[]
  /** The selected pods, and the result for each backend. */
  readonly backends?: readonly Pod[]
  readonly results?: readonly Backend[]
  /** Why the policy stage could not decide. The later stages still run. */
  readonly policyDoubt?: string
  readonly policyDoubtFix?: string
  /** The doubt is that the address of an external name is not known. */
  readonly dependsOnAddress?: true
  readonly outcome?: Outcome
}

/** `stage` is the stage that decided. All earlier stages passed. */
export type Resolution = Progress & { readonly outcome: Outcome; readonly stage: StageName }
