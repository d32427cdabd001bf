/** The default demo: a broker with a sample cluster and simulated traffic, for the web UI. */
import { systemClock } from '#broker/clock'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { feedFromFiles } from '#sources/object-feed'
import { openStore } from '#store/open-store'
import type { Store } from '#store/store'
import type { AgentState } from '#wire/agent-report'
import type { Io } from '../io'
import { sampleDirectory } from '../sample-directory'
import { version } from '../version'
import { type DemoBrokerOptions, startOn } from './demo-broker'
import { playSample } from './play-sample'

export async function runLiveDemo(io: Io, options: DemoBrokerOptions, interrupted: Promise<unknown>): Promise<void> {
  const cleanups: (() => unknown)[] = []
  try {
    const objects = await feedFromFiles([sampleDirectory('demo')])
    cleanups.push(objects.close)
    const store = await openStore({ data: options.data })
    cleanups.push(store.close)
    const broker = await startOn(io, { store, clock: systemClock, objects, isSample: true }, options)
    cleanups.push(broker.stop)
    const directory = directoryOfCluster(objects.read().cluster)
    const traffic = await playSample(store, directory, async () => {
      for (const { name } of directory.nodes)
        await reportAgent(store, name, directory.pods.filter(({ nodeName }) => nodeName === name).length)
    })
    cleanups.push(traffic.stop)
    io.out(`Portolan is running with sample data. Open the network map:

  ${broker.url}/

Select "db" to see its callers and build its policy.
Select the red edge to see why it is dropped.
For the command-line tour, run: portolan demo --tour
Press Ctrl-C to stop.
`)
    await interrupted
  } finally {
    for (const cleanup of cleanups.reverse()) await cleanup()
  }
}

async function reportAgent(store: Store, node: string, pods: number): Promise<void> {
  const state: AgentState = {
    version,
    source: 'bpf',
    mode: 'enforce',
    pods,
    interfaces: pods,
    queuedReports: 0,
    lost: {},
    problems: [],
  }
  const now = systemClock.now()
  const report = {
    stream: 'demo',
    sequence: now,
    through: now,
    pendingAddresses: [],
    pods: [],
    hasAllPods: false,
    flows: [],
  }
  await store.agents.report({ node, report, state, clockOffset: 0, now, limits: { futureSeconds: 0, pastSeconds: 0 } })
}
