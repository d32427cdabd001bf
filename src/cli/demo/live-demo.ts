/** The default demo: a broker with a sample cluster and simulated traffic, for the web UI. */

import { mkdirSync, writeFileSync } from 'node:fs'
import { setFlagsFromString } from 'node:v8'
import { systemClock } from '#broker/clock'
import { openStore } from '#broker/store/open-store'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { feedFromFiles } from '#sources/object-feed'
import { join } from '#system/paths'
import type { Io } from '../io'
import { tuneCompilerFor } from '../policy/tune-v8'
import { sampleDirectory } from '../sample-directory'
import { reportAt, runDemoAgents } from './demo-agents'
import { type DemoBrokerOptions, startDemoBrokerOn } from './demo-broker'
import { createDemoCheckout } from './demo-checkout'
import { largeCluster } from './large-cluster'
import { replayLargeCluster } from './play-large'
import { recordMicros, replaySample } from './play-sample'

type LiveOptions = DemoBrokerOptions & { readonly directory: string; readonly isLarge: boolean }

const smallHints = `The sample has two weeks of traffic in 12 namespaces, and an intruder. Open the Review page to write its policies.
The Problems page lists five unrelated faults that you can diagnose.`
const largeHints =
  'The cluster has 200 workloads. Above its map are two failing connections, and three other changes in its traffic.'

export async function runLiveDemo(io: Io, options: LiveOptions, interrupted: Promise<unknown>): Promise<void> {
  const cleanups: (() => unknown)[] = []
  try {
    io.err(
      options.isLarge
        ? 'Building a cluster of 200 workloads…\n'
        : 'Loading the sample traffic, which takes a few seconds…\n',
    )
    const large = options.isLarge ? largeCluster() : undefined
    const source = large === undefined ? sampleDirectory('demo') : join(options.directory, 'objects')
    if (large !== undefined) {
      mkdirSync(source)
      writeFileSync(
        join(source, 'cluster.json'),
        JSON.stringify({ apiVersion: 'v1', kind: 'List', items: large.objects }, undefined, 1),
      )
    }
    const objects = await feedFromFiles(large ? [source] : [source, sampleDirectory('demo-teams')])
    cleanups.push(objects.close)
    limitWasmOptimizer(options.isLarge)
    const store = await openStore({ data: options.data })
    cleanups.push(store.close)
    const { cluster } = objects.read()
    const directory = directoryOfCluster(cluster)
    const now = systemClock.now()
    const agentsStart = large ? undefined : now - recordMicros
    // The broker's jobs must find the whole history, or they would take its end for the start of the capture.
    if (agentsStart !== undefined) await reportAt(store, cluster, agentsStart, agentsStart)
    const traffic = await (large
      ? replayLargeCluster(store, directory, large, (step) => io.err(`${step}…\n`))
      : replaySample(store, directory, now))
    cleanups.push(traffic.stop)
    if (agentsStart !== undefined) await reportAt(store, cluster, systemClock.now(), agentsStart)
    const checkout = createDemoCheckout(io, options.directory, options.isLarge, (): string => broker.url)
    const parts = { store, clock: systemClock, objects, isSample: true, checkout }
    const broker = await startDemoBrokerOn(io, parts, options)
    tuneCompilerFor(cluster)
    // The broker closes the store when it stops, so the traffic must end before.
    cleanups.push(broker.stop, traffic.stop, (await runDemoAgents(broker.url, cluster, agentsStart)).stop)
    io.out(`Portolan is running with sample data until you press Ctrl-C. Open ${broker.url}/
${large ? largeHints : smallHints}
The review writes to ${checkout.directory}, which is deleted when the demo ends.
For a review in a terminal, run: portolan policy review policies -n ${large ? 'orders' : 'marketing'} --broker ${broker.url}
For the problems in a terminal, run: portolan check --broker ${broker.url}
For the command-line tour, run: portolan demo --tour
`)
    await interrupted
  } finally {
    for (const cleanup of cleanups.reverse()) await cleanup()
  }
}

/** With V8's defaults, optimizing PostgreSQL's WebAssembly takes more CPU time than it saves in a sample's queries. */
function limitWasmOptimizer(isLarge: boolean): void {
  // The large sample gains from optimizing the few functions that run for each flow.
  const flags = isLarge ? ['--wasm-tiering-budget=200000000'] : ['--no-wasm-dynamic-tiering', '--no-wasm-tier-up']
  for (const flag of [...flags, '--wasm-lazy-validation']) setFlagsFromString(flag)
}
