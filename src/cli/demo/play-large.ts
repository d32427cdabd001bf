/** Fills a store with one day of the large sample's traffic, and keeps adding to it. */

import { runPeriodically, systemClock } from '#broker/clock'
import type { Store } from '#broker/store/store'
import { minRepeats } from '#flows/assess-health'
import type { Directory } from '#flows/directory'
import type { IncomingFlow } from '#flows/flow'
import type { Instant } from '#flows/instant'
import type { DemoConnection, LargeCluster, LargeDemoPod, LargeDemoWorkload } from './large-cluster'
import { putServices, startPods } from './play-sample'
import { type SamplePod, sampleFlowAt } from './sample-traffic'

const hour = 3_600_000_000
const tickSeconds = 10

/** Plays the large cluster's traffic into the store. */
export async function replayLargeCluster(
  store: Store,
  directory: Directory,
  { calls }: LargeCluster,
  report: (step: string) => void,
): Promise<{ readonly stop: () => Promise<void> }> {
  const start = systemClock.now()
  // Skip the history if the database already has it from an earlier run.
  if ((await store.serviceByName('warehouse', 'redis')) === undefined) {
    report(`Storing ${directory.pods.length} pods and their Services`)
    await putServices(store, directory, start - 48 * hour)
    await startPods(store, directory.pods, start - 48 * hour)
    for (let age = 23; age >= 0; age--) {
      if (age % 6 === 5) report(`Storing a day of traffic, from hour ${24 - age} of 24`)
      const time = start - age * hour - 1e6
      const load = 0.85 + 0.3 * Math.cos((age - 3) / 3.8)
      const rows = calls
        .filter((call) => isActive(call, age))
        .flatMap((call) => flowsOf(call, time, Math.ceil(call.perHour * load)))
      await store.ingest({ rows, now: time })
    }
    report('Adding up the connections of the map')
    await store.passes.foldEdges(start)
  }
  // An incident that skipped a tick would count as recovered, so its failures and successes are in every one.
  const failing = calls.filter((call) => call.failure !== undefined && isActive(call, 0))
  const isOfIncident = ({ from, to }: DemoConnection): boolean =>
    failing.some((one) => one.from === from && one.to === to)
  let tick = 0
  const playTick = async (): Promise<void> => {
    const now = systemClock.now()
    tick++
    const rows = calls.flatMap((call, index) => {
      const sentBy = (ticks: number): number => Math.floor((call.perHour * (ticks + index) * tickSeconds) / 3600)
      const hits = isOfIncident(call) ? minRepeats : sentBy(tick) - sentBy(tick - 1)
      return hits > 0 && isActive(call, 0) ? flowsOf(call, now, hits) : []
    })
    await store.ingest({ rows, now })
  }
  await playTick()
  return runPeriodically(systemClock, { firstAfterMs: tickSeconds * 1000, thenEveryMs: tickSeconds * 1000 }, playTick)
}

function isActive({ from, ages: [oldest, newest] = [24, 0] }: DemoConnection, age: number): boolean {
  return age <= oldest && age >= newest && (!('kind' in from) || from.kind !== 'CronJob' || age % 12 === 6)
}

function podOf(end: DemoConnection['from'], time: Instant): (SamplePod & LargeDemoPod) | undefined {
  if (!('pods' in end)) return undefined
  const { namespace, kind, name, pods }: LargeDemoWorkload = end
  const pod = pods[Math.floor(time / hour) % pods.length]
  return (
    pod && { ...pod, namespace, addresses: [pod.address], labels: {}, workload: { kind, name }, nodeName: pod.node }
  )
}

function flowsOf(
  { from, to, failure, podPort, bytesEach }: DemoConnection,
  time: Instant,
  hits: number,
): readonly IncomingFlow[] {
  const [client, server] = [podOf(from, time), podOf(to, time)]
  const sample = { time, hits, port: podPort ?? to.port }
  const detail = failure === undefined ? {} : { failure }
  const flows: IncomingFlow[] = []
  if (client !== undefined && 'address' in to)
    flows.push(
      sampleFlowAt(client, 'EGRESS', { ...sample, peer: to.address, detail: { ...detail, dnsName: to.dnsName ?? '' } }),
    )
  if (server !== undefined && 'clusterIp' in to) {
    const { address, namespace, name, workload } = server
    const backend = { address, port: sample.port, namespace, name, workload }
    const target =
      podPort === undefined ? { peer: to.clusterIp, detail: { ...detail, backend } } : { peer: address, detail }
    if (client !== undefined) flows.push(sampleFlowAt(client, 'EGRESS', { ...sample, ...target }))
    const peer = 'address' in from ? from.address : (client?.address ?? '')
    if (failure !== 'unanswered') flows.push(sampleFlowAt(server, 'INGRESS', { ...sample, peer, detail }))
  }
  return bytesEach === undefined ? flows : flows.map((flow) => ({ ...flow, bytes: hits * bytesEach }))
}
