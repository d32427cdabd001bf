/** Chooses the Events for a policy that admits a forbidden connection, and for a denied connection that got through. */

import type { ObjectRef } from '#base/finding'
import { printRef } from '#base/finding'
import { joinWithLimit } from '#base/text'
import type { Breach } from '#flows/breach'
import { keyOfBreach } from '#flows/breach'
import type { Instant } from '#flows/instant'
import { microsPerSecond, printInstant } from '#flows/instant'
import type { Cluster } from '#objects/model/cluster'
import type { Meta } from '#objects/model/meta'
import { policiesByName } from '#policies/files/deployed-state'
import { describeBreach } from '#policies/items/codes/record-contradicts'
import { copiesOf } from '#policies/store/copied-decisions'
import { wordBreach } from '#policies/words/breach-words'
import type { ForbiddenAccess, WantedEvent } from '#wire/applied-record'
import { eventsOn, reviewCommand } from './plan-events'
import { takeInTurns } from './take-in-turns'

type Violations = { readonly breaches: readonly Breach[]; readonly forbiddenAccess: readonly ForbiddenAccess[] }

const maxOfReason = 50
const recentMicros = 3600 * microsPerSecond

export function planViolationEvents(
  cluster: Cluster,
  { breaches, forbiddenAccess }: Violations,
  now: Instant,
): WantedEvent[] {
  const recent = breaches.filter(({ until }) => now - until < recentMicros)
  return [
    ...takeInTurns(
      forbiddenAccess.map((access) => eventsOfAccess(cluster, access, now)),
      maxOfReason,
    ),
    ...takeInTurns(
      recent.map((breach) => eventsOfBreach(cluster, breach)),
      maxOfReason,
    ),
  ]
}

/** Each admitting policy gets an Event. In a namespace without one, the default deny that carries the decision gets it. */
function eventsOfAccess(
  cluster: Cluster,
  { id, decision, example, policies, namespaces }: ForbiddenAccess,
  now: Instant,
): WantedEvent[] {
  const admitting = policies.flatMap((policy) =>
    policy.namespace ? (policiesByName(cluster).get(printRef(policy))?.meta ?? []) : [],
  )
  const others = namespaces.filter((name) => !admitting.some(({ namespace }) => namespace === name))
  return [...admitting, ...carriersOf(cluster, others)].flatMap((meta) => {
    const named = readableIn(meta, policies).map(printRef)
    const cause =
      policies.length === 0
        ? 'No policy isolates its ends.'
        : `It is admitted by ${joinWithLimit(named, 3) || 'a policy of another namespace'}.`
    return eventsOn([meta], id, {
      reason: 'ForbiddenAccess',
      message: `${example} is possible, against the decision to deny ${decision}. ${cause} To examine it, run: ${reviewCommand(meta.namespace)}`,
      count: 1,
      firstTime: printInstant(now),
      lastTime: printInstant(now),
    })
  })
}

/** The client's pod gets the Event, and so does the default deny of the other end. */
function eventsOfBreach(cluster: Cluster, breach: Breach): WantedEvent[] {
  const pod = cluster.pods.get(breach.client)?.meta
  const others = breach.namespaces.filter((name) => name !== pod?.namespace)
  const reason = breach.policies ? 'a denial or a guarantee forbids it' : 'the network policies deny it'
  return [...(pod ? [pod] : []), ...carriersOf(cluster, others)].flatMap((meta) => {
    const readable = breach.policies ? { ...breach, policies: readableIn(meta, breach.policies) } : breach
    return eventsOn([meta], keyOfBreach(breach), {
      reason: 'ForbiddenConnection',
      message: `${breach.title} got through, although ${reason}: ${wordBreach(describeBreach(readable))}. To examine it, run: ${reviewCommand(meta.namespace)}`,
      count: Math.min(2 ** 31 - 1, Math.max(1, breach.connections)),
      firstTime: printInstant(breach.from),
      lastTime: printInstant(breach.until),
    })
  })
}

/** Everyone in the namespace can read an Event, so it names no policy of another namespace. */
function readableIn(meta: Meta, policies: readonly ObjectRef[]): readonly ObjectRef[] {
  return policies.filter(({ namespace }) => !namespace || namespace === meta.namespace)
}

function carriersOf(cluster: Cluster, namespaces: readonly string[]): readonly Meta[] {
  return namespaces.flatMap((name) => copiesOf(cluster).get(name)?.carrier ?? [])
}
