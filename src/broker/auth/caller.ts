/** The sender of a request, and what it may do. */
import type { FastifyRequest } from 'fastify'
import type { FlowFilter } from '#flows/filter'
import type { Scope } from './tokens'

export type Caller = {
  readonly scopes: readonly Scope[]
  /** Set if the caller is an agent: the node that it may report for, or null if its token names no node. */
  readonly node?: string | null
  /** Set for an agent that reads Hubble Relay. It may report for any node, and do nothing else. */
  readonly reportsAllNodes?: true
  /** Set if the caller may read only these namespaces. */
  readonly namespaces?: readonly string[]
}

/** Resolves a token to its caller, or to undefined if the token is invalid. */
export type IdentifyCaller = (token: string) => Promise<Caller | undefined>

declare module 'fastify' {
  interface FastifyRequest {
    /** Absent if the route or the broker needs no token. */
    caller?: Caller
  }
}

/** Narrows a filter to the flows whose source or destination is in one of the caller's namespaces. */
export function restrictFilterToCaller({ caller }: Pick<FastifyRequest, 'caller'>, filter: FlowFilter): FlowFilter {
  const anyOf = caller?.namespaces?.map((namespace) => ({ field: 'namespace', side: 'either', namespace }) as const)
  return anyOf === undefined ? filter : { ...filter, terms: [...filter.terms, { anyOf }] }
}

/**
 * Callers with the ingest token may not read node state, because every agent has that token and one node must not read the
 * others.
 */
export function mayReadNodeState({ caller }: Pick<FastifyRequest, 'caller'>): boolean {
  if (caller === undefined) return true
  return caller.namespaces === undefined && (caller.scopes.includes('admin') || !caller.scopes.includes('ingest'))
}
