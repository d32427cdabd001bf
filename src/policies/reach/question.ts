/** What a search looks for: the connections of a pattern, without its exceptions. */

import { matchesAllExpressions, matchesSelector } from '#objects/model/selector'
import type { Pattern, PatternEnd } from '#policies/patterns/pattern'
import { labelSetsOf, ownersOfEnd } from '#policies/patterns/pattern-scope'
import { subtractPorts } from '#policies/patterns/port-sets'
import { portsAtServer } from '#policies/patterns/server-ports'
import { hasRequiredLabels } from '#policies/record/required-labels'
import { selectionOf } from '#policies/record/select-pods'
import { evaluatePair } from './evaluate-pair'
import { demandsOfPolicies } from './grants'
import { includesMember } from './other-names'
import { traitsOf } from './pod-requirements'
import type { Member, Population } from './population'
import type { ForwardedPorts } from './ways'

export type ReachQuestion = {
  readonly pattern: Pattern
  readonly exceptions: readonly Pattern[]
  /** Set if a pod with the selector of a workload is taken to be its pod, and so to have the labels of its manifest. */
  readonly keepsWorkloads?: boolean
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

/**
 * Returns the pods of `end` that a member stands for. A future pod with the selector of a workload, and with labels that this
 * workload lacks, stands for the pods of that workload. It counts itself if the end or a policy names it, as `app=api,track=canary` does.
 */
export function podsInPlaceOf(population: Population, end: PatternEnd, member: Member): readonly Member[] {
  const { inventory, policyIndex } = population
  const { owner, of } = member
  if (owner !== undefined || end.kind !== 'labels') return [member]
  const selecting = (inventory.byLabel.get(of.namespace ?? '') ?? []).flatMap((workload) => {
    const selector = workload.running.size > 0 ? selectionOf(inventory, workload)?.selector : undefined
    return selector !== undefined && matchesSelector(selector, of.labels) ? { workload, selector } : []
  })
  if (selecting.length === 0) return [member]
  const included = ownersOfEnd(inventory, end)
  const named = demandsOfPolicies(policyIndex.policies)
    .filter((demand) => matchesAllExpressions(demand, traitsOf(of)))
    .map((demand) => demand.flatMap(({ key }) => (key in of.labels ? key : [])))
  const isRelabeled = selecting.every(({ workload, selector }) => {
    const isIncluded = included.includes(workload)
    const lacked = Object.entries(isIncluded ? of.labels : end.labels).flatMap(([key, value]) =>
      labelSetsOf(workload).some((labels) => hasRequiredLabels({ [key]: value }, labels)) ? [] : key,
    )
    const namesPod = (keys: readonly string[]): boolean =>
      Object.keys(selector.matchLabels).every((key) => keys.includes(key)) && lacked.some((key) => keys.includes(key))
    // An empty selector, or one that only leaves pods out, does not say whose pod this is.
    if (isIncluded && (lacked.length === 0 || Object.keys(selector.matchLabels).length === 0)) return false
    return ![Object.keys(end.labels), ...named].some(namesPod)
  })
  if (!isRelabeled) return [member]
  return selecting
    .flatMap(({ workload }) => (included.includes(workload) ? population.podsOf(workload) : []))
    .filter((pod) => includesMember(population, end, pod))
}
