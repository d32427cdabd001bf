/** What a search looks for: the connections of a pattern, without its exceptions. */

import type { Pattern } from '#policies/patterns/pattern'
import { subtractPorts } from '#policies/patterns/port-sets'
import { portsAtServer } from '#policies/patterns/server-ports'
import { evaluatePair } from './evaluate-pair'
import { includesMember } from './other-names'
import type { Member, Population } from './population'
import type { ForwardedPorts } from './ways'

export type ReachQuestion = {
  readonly pattern: Pattern
  readonly exceptions: readonly Pattern[]
  /** The state before a change. The connections that the question had then do not count. */
  readonly earlier?: { readonly population: Population; readonly exceptions: readonly Pattern[] }
}

/** Returns the ports of the pattern, without its exceptions, that the policies allow or may allow between two endpoints. */
export function portsOfQuestion(
  population: Population,
  { pattern, exceptions }: ReachQuestion,
  client: Member,
  server: Member,
): ForwardedPorts {
  const { allowed, unknown, way } = evaluatePair(
    population,
    client,
    server,
    portsAtServer(population, pattern, server.endpoint),
  )
  if (allowed.size + unknown.size === 0) return { allowed, unknown }
  const excepted = exceptions
    .filter((one) => includesMember(population, one.client, client) && includesMember(population, one.server, server))
    .map((one) => portsAtServer(population, one, server.endpoint))
  return { allowed: excepted.reduce(subtractPorts, allowed), unknown: excepted.reduce(subtractPorts, unknown), way }
}
