/** Exports the review of the applied policies for the chart's alerts. The series of connections are bounded. */

import { Gauge, type Registry } from 'prom-client'
import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { takeInTurns } from '#query/applied/take-in-turns'
import type { AppliedConnection, AppliedReview, BlockedConnection } from '#wire/applied-record'
import type { AppliedFollower } from './follow-applied'

const connectionLabels = ['id', 'source_namespace', 'source', 'destination_namespace', 'destination', 'port']
const maxOfClient = 10
const maxOfCluster = 200
const newMs = 3_600_000
const dayMs = 86_400_000

/** Returns the function that updates the series before a scrape. */
export function addAppliedMetrics(registry: Registry, applied: AppliedFollower): () => Promise<void> {
  const gauge = (name: string, help: string, labelNames: readonly string[] = []): Gauge =>
    new Gauge({ name: `portolan_traffic_${name}`, help, labelNames, registers: [registry] })
  const gauges = {
    isUp: gauge('review_up', '1 if the broker has a current review of the applied policies.'),
    blocked: gauge('blocked', '1 for each usual or declared connection that is blocked.', connectionLabels),
    unexpected: gauge(
      'blocked_unexpected',
      "1 for one of each client's other blocked connections, in the first hour after it began to fail.",
      connectionLabels,
    ),
    intended: gauge(
      'blocked_on_purpose',
      '1 for each blocked connection that a denial or a guarantee forbids.',
      connectionLabels,
    ),
    notEnforced: gauge('not_enforced', '1 for each denied connection that keeps succeeding.', connectionLabels),
    forbiddenAccess: gauge('forbidden_access', '1 for each denial or guarantee that the applied policies break.', [
      'id',
      'decision',
      'policy',
    ]),
    breach: gauge(
      'forbidden_connection',
      '1 for each denied or forbidden connection that got through in the last day, unless it is accepted.',
      ['id', 'connection', 'node', 'policy'],
    ),
    open: gauge('namespace_open', '1 for each namespace that is open and not accepted, after --start all.', [
      'object_namespace',
    ]),
    invalid: gauge('decisions_invalid', '1 for each namespace whose copy of the decisions is ignored.', [
      'object_namespace',
    ]),
    enforced: gauge(
      'namespace_enforced',
      '1 if a namespace has a default deny that the network plugin does not ignore. Absent during its trial.',
      ['object_namespace', 'direction'],
    ),
    forgotten: gauge('trial_forgotten', '1 for each trial that is overdue, has no date or is too wide.', [
      'object_namespace',
      'trial',
    ]),
  }

  let announced = new Map<string, BlockedConnection>()

  /** A client keeps its first series, so that a scan is one alert however many ports it tries. */
  function chooseUnexpected(blocked: readonly BlockedConnection[], time: string): readonly BlockedConnection[] {
    const isNew = ({ since }: BlockedConnection): boolean => Date.parse(time) - Date.parse(since) < newMs
    const byClient = groupBy(
      blocked.filter((connection) => !connection.isExpected && isNew(connection)),
      clientOf,
    )
    announced = new Map(
      [...byClient].slice(0, maxOfCluster).map(([client, [first]]) => [client, announced.get(client) ?? first]),
    )
    return [...announced.values()]
  }

  function fill({ time, blocked, blockedOnPurpose = [], notEnforced, namespaces, trials }: AppliedReview): void {
    gauges.isUp.set(1)
    const expected = blocked.filter(({ isExpected }) => isExpected)
    for (const connection of bounded(expected)) gauges.blocked.set(labelsOf(connection), 1)
    for (const connection of chooseUnexpected(blocked, time)) gauges.unexpected.set(labelsOf(connection), 1)
    for (const connection of bounded(blockedOnPurpose)) gauges.intended.set(labelsOf(connection), 1)
    for (const connection of bounded(notEnforced)) gauges.notEnforced.set(labelsOf(connection), 1)
    for (const { name, enforced } of namespaces.filter(({ isOnTrial }) => !isOnTrial))
      for (const direction of ['ingress', 'egress'] as const)
        gauges.enforced.labels(name, direction).set(Number(enforced.includes(direction)))
    for (const { id, namespace } of trials.filter(({ faults }) => faults.length > 0).slice(0, maxOfCluster))
      gauges.forgotten.labels(namespace ?? '', id).set(1)
  }

  function fillViolations({ time, forbiddenAccess = [], breaches = [], namespaces }: AppliedReview): void {
    for (const { id, decision, policies } of forbiddenAccess.slice(0, maxOfCluster))
      gauges.forbiddenAccess.labels(id, decision, joinWithLimit(policies.map(printRef), 3)).set(1)
    const recent = breaches.filter(({ until }) => Date.parse(time) - until / 1000 < dayMs)
    for (const { id, title, nodes, policies = [] } of recent.slice(0, maxOfCluster))
      for (const node of nodes.length === 0 ? [''] : nodes)
        gauges.breach.labels(id, title, node, joinWithLimit(policies.map(printRef), 3)).set(1)
    for (const { name, isUnexpectedlyOpen, isOnTrial, hasInvalidDecisions } of namespaces) {
      if (isUnexpectedlyOpen && !isOnTrial) gauges.open.labels(name).set(1)
      if (hasInvalidDecisions) gauges.invalid.labels(name).set(1)
    }
  }

  return async () => {
    const result = await applied.peek()
    for (const one of Object.values(gauges)) one.reset()
    if (result === undefined) return
    fill(result.review)
    fillViolations(result.review)
  }
}

function bounded(connections: readonly AppliedConnection[]): readonly AppliedConnection[] {
  const ofClients = [...groupBy(connections, clientOf).values()].map((own) => own.slice(0, maxOfClient))
  return takeInTurns(ofClients, maxOfCluster)
}

function clientOf({ source }: AppliedConnection): string {
  return `${source.namespace}/${source.name}`
}

function labelsOf({ id, source, destination, port, protocol }: AppliedConnection): Readonly<Record<string, string>> {
  return {
    id,
    source_namespace: source.namespace ?? '',
    source: source.name,
    destination_namespace: destination.namespace ?? '',
    destination: destination.name,
    port: `${port}/${protocol}`,
  }
}
