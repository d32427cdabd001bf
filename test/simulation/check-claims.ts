/** The second invariant: READY cuts nothing, each "blocked" fails, and each "holds" has no counterexample. */

import { isDenyKind } from '../policy/deny-evaluator'
import { statedMatcherOf } from './check-choices'
import { evaluatorOf } from './evaluator'
import { callsOfNextMembers } from './groups'
import { byAnyRoute, packetsOf, proxyConnectionsOf, throughService } from './mesh'
import { matcherOf } from './patterns'
import { lookupsOf, nextPodOf } from './probes'
import { type Guarantee, isNamedBy } from './review-output'
import { refute, type Session, Violation } from './session'
import { type Connection, connectionOf, type End, existsOn, hasNameRules, podOf } from './world'

const printedConnection = /\S+ → \S+:\d+(?:\/UDP)?/

export function checkClaims(session: Session): void {
  // The simulated user never edits a policy of Portolan's.
  const exceeding = session.review.items.find(({ code }) => code === 'rule-exceeds')
  if (exceeding !== undefined) throw new Violation('rule-without-stored-access', exceeding.title)
  const { review, probes, world } = session
  const allows = session.access()
  for (const guarantee of review.summary.patterns.guarantees)
    if (guarantee.status === 'holds')
      refute(
        'guarantee-has-counterexample',
        guarantee.pattern,
        forbiddenBy(session, guarantee).find(byAnyRoute(world, session.reviewedAccess())),
      )
  for (const { client, server, isUncertain } of review.summary.stopping.decided)
    if (!isUncertain) checkBlocked(session, 'stopped-connection-works', `${client} -> ${server}`)
  for (const { title, result } of review.summary.denials ?? []) {
    const [connection] = printedConnection.exec(title) ?? []
    if (connection && result === 'fails') checkBlocked(session, 'failing-denial-works', connection)
  }
  // Either the proposal or the final check is wrong.
  const refuted = review.items.find(({ code }) => code === 'claim-refuted')
  if (refuted) throw new Violation('final-check-disagrees', `${refuted.title} ${JSON.stringify(refuted.facts[0])}`)
  if (review.status !== 'ready') return
  const isCut = (connection: Connection): boolean => !allows(connection) && !isGivenUp(session, connection)
  refute('ready-cuts-recorded', 'READY', recordedConnections(session).find(isCut))
  refute(
    'ready-cuts-declared',
    'READY',
    declaredConnections(session)
      .flatMap((one) => packetsOf(world, one))
      .find(isCut),
  )
  // A group widens no pattern, so a call that a pattern admits promises nothing to a member outside that pattern.
  const isOfPattern = statedMatcherOf(session)
  const isUnshared = (one: Connection): boolean => isGivenUp(session, one) || isOfPattern(one)
  refute('ready-cuts-next-member', 'READY', callsOfNextMembers(session, isUnshared).find(isCut))
  refute('ready-cuts-lookup', 'READY', lookupsOf(session.world, session.day).find(isCut))
  refute('ready-cuts-proxy', 'READY', proxyConnectionsOf(world, session.day).find(isCut))
  // As the manual says, an enforced guarantee about a range also cuts a stated name that resolves into it.
  const passesDenyRules = evaluatorOf(world.platform, session.policies().filter(isDenyKind))
  const inDeniedRanges = new Set(
    review.summary.patterns.guarantees
      .filter(({ pattern }) => /-> [\d.]+(?:[/:]|$)/.test(pattern))
      .flatMap((guarantee) => forbiddenBy(session, guarantee)),
  )
  const stated = probes
    .filter(statedMatcherOf(session, (pattern) => matcherOf(pattern, world.platform)))
    .filter(
      (one) =>
        one.server.kind !== 'outside' ||
        one.server.name === undefined ||
        !inDeniedRanges.has(one) ||
        passesDenyRules(one),
    )
  refute(
    'ready-cuts-stated',
    'READY',
    stated.flatMap((one) => packetsOf(world, throughService(world, one))).find(isCut),
  )
  refute('ready-admits-denied', 'READY', deniedConnections(session).find(allows))
}

/** Checks the table of the Markdown report that approvers read. */
export async function checkReport(session: Session): Promise<void> {
  const { out } = await session.run('policy', 'review', './policies', '-A', ...session.inputs, '-o', 'markdown')
  const [table = ''] = /Blocked on purpose[^|]*(?:\|.*\n)+/.exec(out) ?? []
  for (const row of table.replaceAll(/[`\\]/g, '').split('\n')) {
    const [connection] = printedConnection.exec(row) ?? []
    if (connection && !/gets through|unknown/i.test(row)) checkBlocked(session, 'reported-block-works', connection)
  }
}

/** A name can have several addresses, so a claim is refuted only if every recorded attempt is allowed. */
function checkBlocked(session: Session, kind: string, pattern: string): void {
  const recorded = session.attempts.filter(matcherOf(pattern, session.world.platform))
  if (recorded.every(session.reviewedAccess())) refute(kind, pattern, recorded[0])
}

export function isGivenUp({ givenUp }: Session, connection: Connection): boolean {
  return givenUp.some((has) => has(connection))
}

export function forbiddenBy({ probes, world }: Session, { pattern, exceptions }: Guarantee): Connection[] {
  const [isForbidden, ...excepted] = [pattern, ...exceptions].map((text) => matcherOf(text, world.platform))
  return probes.filter((probe) => isForbidden(probe) && !excepted.some((has) => has(probe)))
}

/** The connections that worked in the last two weeks, for the present and the next pods of their ends. */
export function recordedConnections(session: Session): Connection[] {
  return forComingPods(
    session,
    session.attempts.filter(({ day, failure }) => failure === undefined && day > session.day - 13),
  )
}

/** The recorded connections that the user has blocked. */
export function deniedConnections(session: Session): Connection[] {
  const denials = session.denied.filter(({ source }) => source !== 'any client')
  return forComingPods(
    session,
    session.attempts.filter((attempt) => denials.some((listed) => isNamedBy(listed, attempt))),
  )
}

/** A setting does not give the address of a name, so an outside server counts only where rules can have names. */
function declaredConnections(session: Session): Connection[] {
  const { world, day } = session
  const declared = world.calls.flatMap((call) => (call.setting && connectionOf(world, call, day)) || [])
  return forComingPods(
    session,
    declared.filter(
      ({ server }) =>
        server.kind === 'pod' ||
        (hasNameRules(world.platform) && !session.attempts.some((attempt) => attempt.server.id === server.id)),
    ),
  )
}

function forComingPods({ world, day }: Session, connections: readonly Connection[]): Connection[] {
  const keyOf = ({ workload, id, address }: End): string => (workload ? id : address)
  const distinct = new Map(
    connections.map((one) => [`${keyOf(one.client)} ${keyOf(one.server)} ${one.port}/${one.protocol}`, one]),
  )
  const comingOf = (end: End): End[] => {
    if (end.workload === undefined) return [end]
    return existsOn(end.workload, day) ? [podOf(world, end.workload, day), nextPodOf(world, end.workload, day)] : []
  }
  return [...distinct.values()].flatMap((connection) =>
    comingOf(connection.client).flatMap((client) =>
      comingOf(connection.server).map((server) => ({ ...connection, client, server })),
    ),
  )
}
