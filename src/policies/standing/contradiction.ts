/** Observation beats prediction: finds the needs that fail although the applied policies allow them. */

import { memoize } from '#base/memoize'
import type { Period } from '#flows/directory'
import { type Instant, microsPerSecond, parseInstant } from '#flows/instant'
import type { Cluster } from '#objects/model/cluster'
import { policyMapsOf } from '#objects/model/policy-kinds'
import { attachmentAnnotation } from '#objects/model/traffic-policy/pod-attachment'
import { countUse } from '#policies/needs/count-use'
import { periodOf } from '#policies/needs/keeps-changing'
import { type Need, namespacesOf } from '#policies/needs/need'
import { dayMicros } from '#policies/record/traffic'
import type { Ledger } from './ledger'

/** A plugin needs some time to program a policy or a new pod. */
const graceMicros = 120 * microsPerSecond
const minAttempts = 3

/** Only Hubble says who dropped a packet, so this is no proof against the plugin: the server can be down. */
export function failsAlthoughAllowed(applied: Ledger, need: Need, now: Instant): boolean {
  const failures = countUse([{ facts: need.facts.filter(({ isAllowed }) => !isAllowed) }])
  if (failures === undefined || failures.count < minAttempts || now - failures.lastSeen > graceMicros) return false
  const lastSuccess = periodOf(need.facts.filter(({ isAllowed }) => isAllowed)).until
  const from = Math.max(lastSuccess, failures.firstSeen, lastChangeOf(applied, need))
  return lastSuccess > 0 && failures.lastSeen - from > graceMicros && applied.verdictOf(need).kind === 'allowed'
}

/** Returns the period in which the plugin reported an allowed need as denied. `applied` includes the trials. */
export function droppedPeriodOf(applied: Ledger, need: Need, now: Instant): Period | undefined {
  if (applied.policyIndex.policies.length === 0 || need.lastSeen < now - dayMicros) return undefined
  // Its flows are those of another backend of the Service.
  if (need.standIn !== undefined && need.service !== undefined) return undefined
  const audited = auditedPeriodOf(applied, need)
  if (audited !== undefined) return applied.verdictOf(need).kind === 'allowed' ? audited : undefined
  const denied = need.facts.filter(({ isAllowed, lastDenied }) => !isAllowed && lastDenied > 0)
  if (denied.length === 0 || (countUse([{ facts: denied }])?.count ?? 0) < minAttempts) return undefined
  const lastSuccess = periodOf(need.facts.filter(({ isAllowed }) => isAllowed)).until
  const from = Math.max(periodOf(denied).from, lastSuccess, lastChangeOf(applied, need))
  const until = denied.reduce((time, { lastDenied }) => Math.max(time, lastDenied), 0)
  return until - from > graceMicros && applied.verdictOf(need).kind === 'allowed' ? { from, until } : undefined
}

/**
 * Returns the period in which Cilium's audit mode reported that it would deny a need, if the need's latest flows say so and
 * are newer than the policies. TrafficPolicy has the verdict AUDIT too, but no network policy causes that.
 */
export function auditedPeriodOf(applied: Ledger, need: Need): Period | undefined {
  const audited = need.facts.filter(({ lastAudited }) => lastAudited !== undefined)
  if (
    audited.length === 0 ||
    !applied.policyIndex.semantics.hasEntities ||
    hasTrafficPolicy(applied.policyIndex.cluster, need)
  )
    return undefined
  const until = audited.reduce((time, { lastAudited = 0 }) => Math.max(time, lastAudited), 0)
  const changedAt = lastChangeOf(applied, need)
  if (until < need.lastSeen - graceMicros || until < changedAt + graceMicros) return undefined
  return { from: Math.max(periodOf(audited).from, changedAt), until }
}

function hasTrafficPolicy(cluster: Cluster, need: Need): boolean {
  return namespacesOf(need).some((namespace) => attachedNamespaces(cluster).has(namespace))
}

const attachedNamespaces = memoize(
  ({ pods }: Cluster): ReadonlySet<string> =>
    new Set([...pods.values()].flatMap(({ meta }) => (attachmentAnnotation in meta.annotations ? meta.namespace : []))),
)

/** When a policy of either end was last written. It is zero if the objects do not say. */
function lastChangeOf(applied: Ledger, need: Need): Instant {
  return Math.max(...['', ...namespacesOf(need)].map((namespace) => lastChangeIn(applied, namespace)))
}

export function lastChangeIn({ policyIndex }: Ledger, namespace: string): Instant {
  return lastChanges(policyIndex.cluster).get(namespace) ?? 0
}

const lastChanges = memoize((cluster: Cluster): ReadonlyMap<string, Instant> => {
  const times = new Map<string, Instant>()
  for (const policies of policyMapsOf(cluster))
    for (const { meta } of policies.values()) {
      const time = parseInstant(meta.latestWrite?.time ?? meta.creationTimestamp ?? '') ?? 0
      times.set(meta.namespace, Math.max(times.get(meta.namespace) ?? 0, time))
    }
  return times
})
