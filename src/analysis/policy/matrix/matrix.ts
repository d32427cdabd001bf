/** The matrix of connections: who may reach whom, over which ports. */
import type { Family } from '#base/ip'
import type { Endpoint } from '#policy/evaluate/endpoint'

/** Pods of one owner that nothing tells apart, or one pod of an owner whose pods differ. */
export type WorkloadEndpoint = {
  readonly kind: 'workload'
  /** `shop/web[Deployment]`. */
  readonly name: string
  readonly namespace: string
  readonly members: readonly [Endpoint, ...Endpoint[]]
}

/** Addresses outside, from the first to the last. */
export type ExternalEndpoint = {
  readonly kind: 'outside'
  /** `0.0.0.0-255.255.255.255[External]`. */
  readonly name: string
  readonly family: Family
  readonly from: bigint
  readonly to: bigint
  /** One of the range; all of it are alike. */
  readonly example: Endpoint
}

/** `partly` are ports that lead to backends of which some can be reached and others cannot. */
export type ServiceEndpoint = { readonly kind: 'service'; readonly name: string; readonly namespace: string }

/** Pods that do not exist yet, with the labels that a rule asks for, or with none at all. */
export type HypotheticalEndpoint = { readonly kind: 'imagined'; readonly name: string; readonly example: Endpoint }

/** An Ingress or a Gateway API route. */
export type RouteEndpoint = { readonly kind: 'route'; readonly name: string; readonly namespace: string }

export type MatrixEndpoint =
  | RouteEndpoint
  | WorkloadEndpoint
  | ExternalEndpoint
  | ServiceEndpoint
  | HypotheticalEndpoint

/** A pair without any connection has no row. */
export type MatrixRow = { readonly src: MatrixEndpoint; readonly dst: MatrixEndpoint; readonly conn: string }

export type Matrix = {
  readonly rows: readonly MatrixRow[]
  /** Every workload, connected or not, by name. */
  readonly workloads: readonly WorkloadEndpoint[]
}
