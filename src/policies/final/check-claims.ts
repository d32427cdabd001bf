/**
 * The final check compares what a review claims about each recorded connection with what the policies do to it.
 * It knows nothing of how the review came to a claim, so a wrong guess there cannot hide itself here.
 */

import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import type { Instant } from '#flows/instant'
import type { Mesh } from '#network/istio/enrollment'
import type { EndpointPair } from '#network/policy/audit/denials'
import type { Pattern } from '#policies/patterns/pattern'
import type { Denial } from '#policies/store/decisions'
import { indexDenials } from './match-denial'
import { matchesPattern, type Naming } from './match-pattern'
import { openTunnels } from './open-tunnels'
import { isLocal, type Replayed, stillRuns } from './replay-record'

export type Claim =
  | 'works'
  /** The user denied it, and the policies stop it. */
  | 'fails'
  /** The user denied it, and the review shows that it can get through. */
  | 'admitted'
  /** An end is gone, or the calls stopped long ago. */
  | 'ended'
  /** The review lists it as a problem, or the user has accepted that it can fail. */
  | 'at-risk'
  /** No policy filters it, such as a probe of the kubelet. */
  | 'exempt'

export type Checking = Omit<Naming, 'namesByAddress'> & {
  readonly replayed: readonly Replayed[]
  readonly claimOf: (connection: Replayed) => Claim
  /** The start of the recent part of the record. */
  readonly since: Instant
  readonly mesh?: Mesh | undefined
}

/** A `cut` connection should work, and fails. An `open` one was denied, and passes. */
export type Disagreement = { readonly kind: 'cut' | 'open'; readonly connection: Replayed }

/**
 * Returns the recorded connections whose result contradicts the review's claim.
 * A result that is unknown contradicts no claim.
 */
export function findDisagreements(checking: Checking, denials: readonly Denial[]): readonly Disagreement[] {
  const denialsOf = indexDenials(checking.evaluator.index, denials)
  const found: Disagreement[] = []
  for (const connection of checking.replayed) {
    const { result, pair } = connection
    const claim = checking.claimOf(connection)
    if (result === 'fails' && mustWork(checking, connection, claim)) found.push({ kind: 'cut', connection })
    const mustFail = claim === 'fails' || (claim === 'works' && denialsOf(pair).length > 0)
    if (result === 'passes' && mustFail && !isLocal(pair)) found.push({ kind: 'open', connection })
  }
  return found
}

/**
 * True if the connection is claimed to work, or is wrongly claimed to have ended.
 * A connection has not ended if it has worked recently, directly between two pods that still run.
 */
function mustWork({ evaluator, since }: Checking, { recorded, pair }: Replayed, claim: Claim): boolean {
  if (claim !== 'ended') return claim === 'works'
  const { isAllowed, lastSeen, own, peer } = recorded
  const pods = [own.pod, peer.identity.kind === 'pod' ? peer.identity.pod : undefined]
  return (
    isAllowed &&
    lastSeen >= since &&
    pods.every((pod) => pod?.isDead === false) &&
    [pair.source, pair.target].every((end) => stillRuns(evaluator.index, end))
  )
}

/** The recorded connections that a guarantee forbids, and that the policies allow. */
export function findCounterexamples(
  checking: Checking,
  guarantee: Pattern,
  exceptions: readonly Pattern[],
): readonly Replayed[] {
  const naming = { ...checking, namesByAddress: recordedNames(checking.replayed) }
  const passing = checking.replayed.filter(({ result }) => result === 'passes')
  // A port that only the guarantee has starts one of its ranges, or follows a range of an exception.
  const edges = [guarantee, ...exceptions]
    .flatMap(({ ports }) => (ports === undefined || ports.ranges === 'any' ? [] : ports.ranges))
    .flatMap(({ from, to }) => [from, to + 1])
  const isWanted = (pair: EndpointPair): boolean => matchesPattern(naming, { ...guarantee, ports: undefined }, pair)
  return (checking.mesh ? passing.flatMap(openTunnels(checking.mesh, passing, edges, isWanted)) : passing).filter(
    (connection) =>
      matchesPattern(naming, guarantee, connection.pair) &&
      !exceptions.some((exception) => matchesPattern(naming, exception, connection.pair)) &&
      canBeForbidden(checking, connection),
  )
}

/** Whether a policy can stop a connection, and its pods can make it again. */
function canBeForbidden({ evaluator, claimOf }: Checking, connection: Replayed): boolean {
  const { pair } = connection
  const claim = claimOf(connection)
  if (claim === 'exempt' || isLocal(pair)) return false
  const pods = [pair.source, pair.target].filter(({ endpoint }) => endpoint.kind === 'pod')
  // The backend of a Service without pods belongs to no known workload, so no exception could name it.
  if (pods.some(({ workload }) => workload === undefined)) return false
  return claim !== 'ended' || pods.every((end) => stillRuns(evaluator.index, end))
}

const recordedNames = memoize((replayed: readonly Replayed[]): Naming['namesByAddress'] => {
  const names = new Map<string, Set<string>>()
  for (const { recorded } of replayed) {
    const { identity } = recorded.peer
    if (identity.kind === 'address' && identity.dnsName !== undefined)
      getOrAdd(names, identity.address, () => new Set<string>()).add(identity.dnsName)
  }
  return names
})
