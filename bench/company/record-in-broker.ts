/** Records a company as Cilium does: Hubble's events go through the agent's reader into a real broker. */
import { appendFileSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { startCaptureClock } from '#agent/capture/capture-clock'
import { createCaptureHealth } from '#agent/capture/capture-health'
import { createFlowBatch } from '#agent/capture/flow-source'
import { openHubbleSource } from '#agent/capture/hubble/hubble-source'
import type { ReportedFlow, ReportedPod } from '#wire/agent-report'
import { type ClockedBroker, startClockedBroker } from '../../test/broker/clocked-broker'
import { daysBetween, type End, existsOn, idOf, podOf, timeOf } from '../../test/simulation/world'
import { type Attempt, attemptsOn, minutesOf } from '../../test/simulation/world-flows'
import { type Company, lastDay } from './company'

const maxFlowsOfReport = 5000

const millisecondsOf = (day: number): number => Date.parse(timeOf(day))

/** Returns the running broker, whose clock stands at the end of the record. */
export async function recordInBroker(company: Company, directory: string): Promise<ClockedBroker> {
  const path = join(directory, 'hubble.log')
  mkdirSync(directory, { recursive: true })
  appendFileSync(path, '')
  const broker = await startClockedBroker(['--data', join(directory, 'broker')], millisecondsOf(0))
  const clock = { ...startCaptureClock(), fromWall: (instant: number) => instant }
  const source = openHubbleSource({ path, spool: undefined, clock, health: createCaptureHealth(console) })
  try {
    const batch = createFlowBatch()
    await source.collect(batch, false)
    let sequence = 0
    for (const day of daysBetween(0, lastDay)) {
      const events = attemptsOn(company, day).flatMap(eventsOf)
      const lines = events.sort((a, b) => a.time.localeCompare(b.time)).map((flow) => `${JSON.stringify({ flow })}\n`)
      appendFileSync(path, lines.join(''))
      await source.collect(batch, true)
      await broker.setTime(millisecondsOf(day + 1) - 1000)
      const flows = batch.take()
      do
        await broker.send(
          '/api/v1/agents/node-1/reports',
          reportOf(company, day, ++sequence, flows.splice(0, maxFlowsOfReport)),
        )
      while (flows.length > 0)
    }
    return broker
  } catch (error) {
    await broker.stop()
    throw error
  } finally {
    source.close()
  }
}

function reportOf(company: Company, day: number, sequence: number, flows: readonly ReportedFlow[]): object {
  const pods = podsOn(company, day)
  const ended = podsOn(company, day - 1)
    .filter(({ uid }) => day > 0 && !pods.some((pod) => pod.uid === uid))
    .map((pod) => ({ ...pod, endedAt: millisecondsOf(day) * 1000 }))
  const counts = { pods: pods.length, interfaces: 0, queuedReports: 0, lost: {}, problems: [] }
  const through = (millisecondsOf(day + 1) - 1000) * 1000
  return {
    clockOffset: 0,
    state: { version: '0', source: 'hubble', mode: 'disabled', startedAt: millisecondsOf(0) * 1000, ...counts },
    report: {
      stream: 'node-1',
      sequence,
      through,
      pendingAddresses: [],
      hasAllPods: true,
      pods: [...ended, ...pods],
      flows,
    },
  }
}

function podsOn(company: Company, day: number): readonly ReportedPod[] {
  return company.workloads
    .filter((workload) => existsOn(workload, day))
    .flatMap((workload) => {
      const { namespace, kind, replicas = 1, releases = [], firstDay = -60 } = workload
      const hasRun = company.calls.some(({ client, days }) => client === idOf(workload) && days.includes(day))
      if (kind === 'CronJob' && !hasRun) return []
      const startDay = kind === 'CronJob' ? day : Math.max(firstDay, ...releases.filter((release) => release <= day))
      return Array.from({ length: replicas }, (_, replica) => {
        const { name, address, labels } = podOf(company, workload, day, replica)
        return {
          namespace,
          name,
          uid: `pod-${address}`,
          addresses: [address],
          hostNetwork: false,
          labels,
          ...(kind !== 'Pod' && { workload: { kind, name: workload.name } }),
          startedAt: millisecondsOf(startDay) * 1000,
        }
      })
    })
}

/** Returns the first and the last connection of a day, at each end that is a pod. */
function eventsOf(attempt: Attempt): readonly { readonly time: string }[] {
  const { client, server, port, protocol, day, call } = attempt
  const minutes = minutesOf(attempt).slice(0, call.hits === 1 ? 1 : 2)
  const directions = [...(client.kind === 'pod' ? ['EGRESS'] : []), ...(server.kind === 'pod' ? ['INGRESS'] : [])]
  return minutes.flatMap((minute) =>
    directions.map((direction) => ({
      time: timeOf(day, minute),
      verdict: 'FORWARDED',
      traffic_direction: direction,
      IP: { source: client.address, destination: server.address },
      l4: { [protocol]: { source_port: 40_000 + minute, destination_port: port } },
      source: endpointOf(client, direction === 'EGRESS'),
      destination: endpointOf(server, direction === 'INGRESS'),
      ...(server.kind === 'outside' && server.name && { destination_names: [server.name] }),
    })),
  )
}

const reservedLabels = {
  outside: 'reserved:world',
  node: 'reserved:remote-node',
  'api-server': 'reserved:kube-apiserver',
}

/** Only the pod at which Hubble observes a packet has an endpoint ID. */
function endpointOf({ kind, namespace, name, labels }: End, isLocal: boolean): object {
  if (kind !== 'pod') return { labels: [reservedLabels[kind]] }
  const identity = Object.entries({ ...labels, 'io.kubernetes.pod.namespace': namespace })
  return {
    namespace,
    pod_name: name,
    labels: identity.map(([key, value]) => `k8s:${key}=${value}`),
    ...(isLocal && { ID: 7 }),
  }
}
