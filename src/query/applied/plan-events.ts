/**
 * Chooses the Events that tell owners about blocked or failing connections and forgotten trials. Their names follow from
 * their subjects, so every broker and every controller renews the same ones.
 */

import { groupBy } from '#base/group-by'
import { sha256Hex } from '#base/hash'
import { memoize } from '#base/memoize'
import { shellCommand } from '#base/shell-command'
import { compareText, escapeControlCharacters } from '#base/text'
import { isIgnoredByAnnotation } from '#diagnosis/checks/suppression'
import { totalOf } from '#flows/failure-runs'
import { dependencyKeyOf } from '#flows/group-dependencies'
import { type Instant, microsPerSecond, parseInstant, printInstant } from '#flows/instant'
import { workloadIdOfPod } from '#flows/pod-workload'
import type { Cluster } from '#objects/model/cluster'
import { describeClosedByDefault, isOnlyClusterDefault, printClosingCommand } from '#objects/model/cluster-default'
import type { DenyPurpose } from '#objects/model/deny-marks'
import type { Meta } from '#objects/model/meta'
import { workloadKey } from '#objects/model/workload'
import { type Need, ownersOf, portTitle, subjectOf } from '#policies/needs/need'
import type { Trial } from '#policies/trial/list-trials'
import type { BlockedConnection, WantedEvent } from '#wire/applied-record'
import { describeAppliedTrial } from './applied-trial'
import { printDenyingEnds, printPast } from './blocked-text'
import type { Interruption } from './find-interrupted'
import { takeInTurns } from './take-in-turns'

/** `pods` are those whose own attempts were blocked. With `isIntended`, a denial or a guarantee forbids it. */
type BlockedNeed = {
  readonly need: Need
  readonly connection: BlockedConnection
  readonly pods: readonly Meta[]
  readonly isIntended: boolean
  readonly purpose?: DenyPurpose | undefined
}
type Problems = {
  readonly blocked: readonly BlockedNeed[]
  readonly interrupted: readonly Interruption[]
  readonly trials: readonly Trial[]
}
type Subject = Pick<Meta, 'namespace' | 'kind' | 'name'>
type Notice = Omit<WantedEvent, 'name' | 'object'>

const maxOfWorkload = { pods: 4, expectedConnections: 10, otherEvents: 10 }
const maxOfCluster = { expected: 400, trials: 50, others: 100 }
const recentMicros = 600 * microsPerSecond
const maxMessageLength = 1000
const maxCount = 2 ** 31 - 1

/** `blocked` has the most urgent connections first. */
export function planEvents(cluster: Cluster, { blocked, interrupted, trials }: Problems, now: Instant): WantedEvent[] {
  const expected: WantedEvent[][] = []
  const others: WantedEvent[][] = []
  for (const [owner, own] of groupBy(blocked, ({ need }) => ownersOf(need)[0])) {
    if (owner === undefined) continue
    const workload = workloadObjectsOf(cluster, owner)
    const objects = [...workload, ...own.flatMap(({ pods }) => pods)]
    if (objects.some((meta) => isIgnoredByAnnotation(cluster, meta, 'flow.failing'))) continue
    const eventsOf = (one: BlockedNeed, key = one.connection.id): WantedEvent[] =>
      eventsOn(
        [...workload, ...one.pods.slice(0, maxOfWorkload.pods)],
        key,
        noticeOfBlocked(cluster, one, owner.namespace),
      )
    expected.push(
      own
        .filter(({ connection, isIntended }) => connection.isExpected && !isIntended)
        .slice(0, maxOfWorkload.expectedConnections)
        .flatMap((one) => eventsOf(one)),
    )
    const recent = own.filter(
      ({ connection: { isExpected, lastAttempt }, isIntended }) =>
        (!isExpected || isIntended) && now - (parseInstant(lastAttempt) ?? 0) < recentMicros,
    )
    others.push(eventsOfUnexpected(recent, eventsOf))
  }
  for (const own of groupBy(interrupted, ({ client }) => workloadIdOfPod(client.meta)).values())
    expected.push(eventsOfInterrupted(cluster, own))
  const ofTrials = trials.map((trial) => eventsOfTrial(cluster, trial, now))
  return [
    ...takeInTurns(expected, maxOfCluster.expected),
    ...takeInTurns(others, maxOfCluster.others),
    ...takeInTurns(ofTrials, maxOfCluster.trials),
  ]
}

/**
 * Exporters report only the creation of an Event, so each connection has its own name. Too many connections share a few
 * names, so that a scan that keeps finding new ports creates no further Events.
 */
function eventsOfUnexpected(
  blocked: readonly BlockedNeed[],
  eventsOf: (blocked: BlockedNeed, key?: string) => WantedEvent[],
): WantedEvent[] {
  const limit = maxOfWorkload.otherEvents
  const first = blocked.slice(0, limit + 1)
  const named = first.flatMap((one) => eventsOf(one))
  if (named.length <= limit) return named
  return first.flatMap((one, place) => eventsOf(one, `other ${place}`)).slice(0, limit)
}

const podsByWorkload = memoize(({ pods }: Cluster) => {
  const newestFirst = [...pods.values()]
    .map(({ meta }) => meta)
    .sort((a, b) => compareText(b.creationTimestamp ?? '', a.creationTimestamp ?? ''))
  return groupBy(newestFirst, workloadIdOfPod)
})

/** Empty for a bare pod, and for a workload whose kind Portolan does not read. */
function workloadObjectsOf(cluster: Cluster, subject: Subject): readonly Meta[] {
  const workload = cluster.workloads.get(workloadKey(subject.kind, subject))
  return workload ? [workload.meta] : []
}

/** kubectl describe does not show the Events of a workload on its pods, so both get them. */
export function objectsOf(cluster: Cluster, subject: Subject): readonly Meta[] {
  const pods = podsByWorkload(cluster).get(`${subject.namespace}/${subject.kind}/${subject.name}`) ?? []
  return [...workloadObjectsOf(cluster, subject), ...pods.slice(0, maxOfWorkload.pods)]
}

const apiVersions: Readonly<Record<string, string>> = {
  Pod: 'v1',
  Deployment: 'apps/v1',
  StatefulSet: 'apps/v1',
  DaemonSet: 'apps/v1',
  ReplicaSet: 'apps/v1',
  Job: 'batch/v1',
  CronJob: 'batch/v1',
  NetworkPolicy: 'networking.k8s.io/v1',
  CiliumNetworkPolicy: 'cilium.io/v2',
}

export function eventsOn(objects: readonly Meta[], key: string, notice: Notice): WantedEvent[] {
  const message = escapeControlCharacters(notice.message).slice(0, maxMessageLength)
  return objects.flatMap(({ kind, namespace, name, uid }) => {
    const apiVersion = apiVersions[kind]
    if (apiVersion === undefined || uid === undefined) return []
    const digest = sha256Hex(`${uid} ${notice.reason} ${key}`, 20).toLowerCase()
    return { ...notice, message, name: `portolan.${digest}`, object: { apiVersion, kind, namespace, name, uid } }
  })
}

/** Everyone in the namespace can read an Event, so it names only that namespace's policies. */
function noticeOfBlocked(cluster: Cluster, blocked: BlockedNeed, namespace: string): Notice {
  const { connection, isIntended, purpose } = blocked
  const { id, title, isExpected } = connection
  // The cluster can lack the latest decisions, so the user may have denied even a connection that used to work.
  const advice = isExpected
    ? 'To repair it, unless the block is intended'
    : 'It can be a new call or an intruder, so the block may be intended. To examine it'
  const denials = connection.denials.map(({ direction, policies }) => ({
    direction,
    policies: policies.filter((policy) => policy.namespace === namespace),
  }))
  const sentences = [
    `Network policy blocks ${title} at ${printDenyingEnds(denials)}.`,
    printPast(connection),
    printLastAttempt(connection.lastAttempt),
    ...(isIntended ? [] : adviseClosedByDefault(cluster, blocked)),
    isIntended
      ? `It is blocked on purpose, by ${printPurpose(purpose)}.`
      : `Its id is ${id}. ${advice}, run: ${reviewCommand(namespace)}`,
  ]
  return {
    reason: 'ConnectionBlocked',
    message: sentences.join(' '),
    count: Math.min(maxCount, Math.max(1, connection.attempts)),
    firstTime: connection.since,
    lastTime: connection.lastAttempt,
  }
}

function adviseClosedByDefault(cluster: Cluster, { need, connection }: BlockedNeed): readonly string[] {
  const namespaces = connection.denials.flatMap(({ direction, policies }) =>
    isOnlyClusterDefault(cluster, policies) ? (subjectOf(need, direction).owner?.namespace ?? []) : [],
  )
  return [...new Set(namespaces)].map(
    (name) => `The namespace ${describeClosedByDefault(name)}. "${printClosingCommand(name)}" gives it lines.`,
  )
}

function printPurpose(purpose: DenyPurpose | undefined): string {
  if (purpose === undefined) return 'a denial or a guarantee'
  return purpose.kind === 'guarantee' ? `the guarantee never ${purpose.subject}` : `the isolation of ${purpose.subject}`
}

/** The interruptions are those of one workload. Its replicas that still get through have no Event. */
function eventsOfInterrupted(cluster: Cluster, interrupted: readonly Interruption[]): WantedEvent[] {
  // A steady order keeps the messages the same from one review to the next.
  const byPodName = interrupted.toSorted((a, b) => compareText(a.client.meta.name, b.client.meta.name))
  const connections = [...groupBy(byPodName, ({ flow }) => dependencyKeyOf(flow))].sort(([a], [b]) => compareText(a, b))
  return connections.slice(0, maxOfWorkload.expectedConnections).flatMap(([key, ofPods]) => {
    const [first] = ofPods
    const { namespace } = first.client.meta
    const owner = first.flow.pod.workload
    const workload = owner && cluster.workloads.get(workloadKey(owner.kind, { namespace, name: owner.name }))
    const ofWorkload = workload ? [workload.meta] : []
    if ([...ofWorkload, first.client.meta].some((meta) => isIgnoredByAnnotation(cluster, meta, 'flow.failing')))
      return []
    const failures = totalOf(ofPods.map((one) => one.failures))
    return [
      ...eventsOn(ofWorkload, key, noticeOfInterruption({ ...first, failures })),
      ...ofPods
        .slice(0, maxOfWorkload.pods)
        .flatMap((one) => eventsOn([one.client.meta], key, noticeOfInterruption(one))),
    ]
  })
}

function noticeOfInterruption({ client: { meta }, server, flow, failures }: Interruption): Notice {
  const source = `${meta.namespace}/pod/${meta.name}`
  const port = portTitle({ port: flow.peerPort ?? 0, protocol: flow.protocol })
  const target = `${server.namespace}/${server.kind === 'service' ? 'svc' : 'pod'}/${server.name}${port}`
  const command = shellCommand`portolan explain ${source} ${target} --broker`
  const sentences = [
    `Every new connection from ${source} to ${target} fails, although the network policies allow it.`,
    'The server is ready, and no attempt was seen to reach it.',
    printLastAttempt(printInstant(failures.last)),
    `To check the network plugin and the path, run: ${command}`,
  ]
  return {
    reason: 'AllowedConnectionFailing',
    message: sentences.join(' '),
    count: Math.min(maxCount, failures.count),
    firstTime: printInstant(failures.first),
    lastTime: printInstant(failures.last),
  }
}

/** A trial without a workload has its Event on its policy, where kubectl get events shows it. */
function eventsOfTrial(cluster: Cluster, trial: Trial, now: Instant): WantedEvent[] {
  const { id, title, namespace, faults, until } = describeAppliedTrial(trial)
  if (faults.length === 0 || namespace === null) return []
  const workload = trial.subject?.workload
  const ofWorkload = workload === undefined ? [] : objectsOf(cluster, { ...workload, namespace })
  const ownPolicies = trial.policies.filter((policy) => policy.namespace === namespace)
  return eventsOn(ofWorkload.length > 0 ? ofWorkload : ownPolicies.slice(0, 1), id, {
    reason: 'TrialForgotten',
    message: `The network policy trial of ${title} ${faults.join(', and ')}. To see what still depends on it, run: ${reviewCommand(namespace)}`,
    count: 1,
    firstTime: trial.isOverdue && until !== null ? until : printInstant(now),
    lastTime: printInstant(now),
  })
}

/** The timestamp of a new Event is the time of its writing, so the message has that of the attempt. */
export function printLastAttempt(time: string): string {
  return `The last attempt was at ${time.slice(0, 10)} ${time.slice(11, 19)} UTC.`
}

export function reviewCommand(namespace: string): string {
  return shellCommand`portolan policy review -n ${namespace} --broker`
}
