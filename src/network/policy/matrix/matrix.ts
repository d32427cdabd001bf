/** The types of the connectivity matrix. */
import type { Family } from '#base/ip'
import type { Endpoint } from '#network/policy/evaluate/endpoint'

/** The equivalent pods of one owner, or a single pod if the owner's pods differ. */
export type WorkloadEndpoint = {
  readonly kind: 'workload'
  /** For example `shop/web[Deployment]`. */
  readonly name: string
  readonly namespace: string
  readonly members: readonly [Endpoint, ...Endpoint[]]
}

/** An inclusive range of external addresses. */
export type ExternalEndpoint = {
  readonly kind: 'outside'
  /** For example `0.0.0.0-255.255.255.255[External]`. */
  readonly name: string
  readonly family: Family
  readonly from: bigint
  readonly to: bigint
  /** One address of the range. Policies treat all of them alike. */
  readonly example: Endpoint
}

/** A Service port is `partly` open if only some of its backends are reachable. */
export type ServiceEndpoint = { readonly kind: 'service'; readonly name: string; readonly namespace: string }

/** A pod that does not exist yet, with the labels that a rule selects or with none. */
export type HypotheticalEndpoint = { readonly kind: 'imagined'; readonly name: string; readonly example: Endpoint }

/** An Ingress or a Gateway API route, as the source of a connection. */
export type RouteEndpoint = { readonly kind: 'route'; readonly name: string; readonly namespace: string }

export type MatrixEndpoint =
  RouteEndpoint | WorkloadEndpoint | ExternalEndpoint | ServiceEndpoint | HypotheticalEndpoint

/** The allowed connections from a source to a destination. A pair with no allowed connection has no row. */
export type MatrixRow = { readonly src: MatrixEndpoint; readonly dst: MatrixEndpoint; readonly conn: string }

export type ConnectivityMatrix = {
  readonly rows: readonly MatrixRow[]
  /** All workloads, including those without connections, sorted by name. */
  readonly workloads: readonly WorkloadEndpoint[]
}
