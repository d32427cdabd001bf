/** The stages that a request meets, and the connections that a fault or an observation concerns. */
import type { ObjectRef } from '#base/finding'
import type { ServiceName } from './cause'

/** In the order in which a request meets them. */
export const stageNames = [
  'name',
  'load-balancer',
  'controller',
  'route',
  'service',
  'policy',
  'pods',
  'nodes',
  'listener',
  'tls',
  'response',
] as const

export type StageName = (typeof stageNames)[number]

/** One stage of some connections. Each field that is set narrows them. */
export type Connections = {
  readonly stage: StageName
  /** A pod, a workload or a route. A string is the IP address of a client that is not a pod. */
  readonly client?: ObjectRef | string | undefined
  /** The field of the client that declares the connection. */
  readonly path?: string | undefined
  /** Limits them to the clients outside the cluster. */
  readonly isFromOutside?: true | undefined
  /** Limits them to those that go to a ClusterIP from inside the cluster. */
  readonly isToClusterIp?: true | undefined
  /** Leaves out a call that was traced through a node to a backend, for which the trace decides. */
  readonly isUntraced?: true | undefined
  /** For one client: the `ADDRESS:PORT` that it calls, if a node translates that. Otherwise it is null. */
  readonly entrance?: string | null | undefined
  /** They are those of clients that are not named, so only a question about every client includes them. */
  readonly isOfSomeClients?: true | undefined
  /** Limits them to requests for an HTTPS URL. */
  readonly isOfTls?: true | undefined
  /** The destination is this Service, this DNS name or this IP address. If several are set, any one of them must match. */
  readonly service?: ServiceName | undefined
  readonly host?: string | undefined
  readonly address?: string | undefined
  /** A port of `service`. With `address`, it can also be a node port or the port of a backend. */
  readonly port?: number | undefined
  /** The port that the kind of error implies. It narrows nothing. */
  readonly usualPort?: number | undefined
  readonly protocol?: string | undefined
  /** The pod or workload that gets the connections. */
  readonly backend?: ObjectRef | undefined
  /** The node of the client. */
  readonly clientNode?: string | undefined
  /** The node of either end. Some connections of that node can still work. */
  readonly node?: string | undefined
}
