/** Applies the pod changes of an agent's report to the IP ownership history. */

import { canonicalAddresses } from '#flows/address'
import type { Instant } from '#flows/instant'
import type { PodUpsert } from '#flows/stored-owner'
import type { Engine } from '../engines/engine'
import { lastSeenIntervalMicros, markTerminated } from '../owners/mark-terminated'
import { instantSql } from '../owners/pod-rows'
import { podContentHash, putPod } from '../owners/put-pod'
import type { IncomingAgentReport } from './agent-store'

type RunningPod = {
  readonly pod_id: number
  readonly namespace: string
  readonly name: string
  readonly uid: string
  readonly addresses: readonly string[]
  readonly started_at: Instant | null
  readonly last_seen: Instant
  readonly content_hash: string
}

/** `previousThrough` is the last time at which this node's stored pods were known to be running. */
export async function storePods(
  engine: Engine,
  post: IncomingAgentReport,
  previousThrough: Instant | undefined,
): Promise<void> {
  const { node, report, clockOffset, now } = post
  const through = Math.min(report.through + clockOffset, now)
  const { rows } = await engine.query<RunningPod>({
    text: `select pod_id, namespace, name, uid, addresses, started_at, last_seen, content_hash from pods
      where node_name = $1 and not is_dead and uid is not null`,
    values: [node],
  })
  const unlisted = new Map(rows.filter((pod) => pod.namespace !== '').map((pod) => [pod.uid, pod]))
  for (const { namespace, name, uid, labels, hostNetwork, ...pod } of report.pods) {
    const stored = unlisted.get(uid)
    unlisted.delete(uid)
    const addresses = canonicalAddresses(pod.addresses)
    // Keep the first reported start time, because a restarted agent knows it only to the second.
    const storedStart = stored?.addresses.join() === addresses.join() ? stored.started_at : null
    const endedAt = pod.endedAt === undefined ? undefined : pod.endedAt + clockOffset
    const record = { metadata: { namespace, name, uid, labels }, spec: { hostNetwork } }
    // A start in the future would make this pod replace every later pod with its name.
    const startedAt = Math.min(storedStart ?? pod.startedAt + clockOffset, now)
    const identity = { namespace, name, uid, labels, record, workload: pod.workload ?? null }
    const placement = { addresses, nodeName: node, isHostNetwork: hostNetwork }
    const upsert = { ...identity, ...placement, startedAt, seenAt: endedAt ?? through }
    if (endedAt === undefined && isCurrent(stored, upsert, through)) continue
    if (stored && storedStart === null) await confirmAddresses(engine, stored, previousThrough)
    await putPod(engine, upsert, now)
    if (endedAt !== undefined) await markTerminated(engine, { namespace, name, uid }, endedAt)
  }
  if (report.hasAllPods) {
    for (const { namespace, name, uid } of unlisted.values()) {
      await markTerminated(engine, { namespace, name, uid }, previousThrough ?? through)
    }
  }
  if (report.node === undefined) return
  // The node is stored as a host-network owner without a namespace, so no single pod gets its traffic.
  const { uid, addresses, createdAt } = report.node
  const owner = { namespace: '', name: node, uid, addresses, nodeName: node, isHostNetwork: true, workload: null }
  const upsert = { ...owner, startedAt: Math.min(createdAt, through), seenAt: through }
  const stored = rows.find((pod) => pod.uid === uid)
  if (isCurrent(stored, upsert, through)) return
  if (stored) await confirmAddresses(engine, stored, previousThrough)
  await putPod(engine, upsert, now)
}

/** Agents list every pod once per minute. Most of those reports need no write. */
function isCurrent(stored: RunningPod | undefined, upsert: PodUpsert, through: Instant): boolean {
  if (stored === undefined || through - stored.last_seen >= lastSeenIntervalMicros) return false
  return stored.content_hash === podContentHash(upsert)
}

/** An address that a pod gives up is released as of its last-seen time, so that time must be current first. */
async function confirmAddresses(engine: Engine, { pod_id }: RunningPod, at: Instant | undefined): Promise<void> {
  if (at === undefined) return
  await engine.query({
    text: `update pod_addresses set last_seen = ${instantSql(2)} where pod_id = $1::int8 and not is_dead
      and last_seen between ${instantSql(3)} and ${instantSql(2)}`,
    values: [pod_id, at, at - 2 * lastSeenIntervalMicros],
  })
}
