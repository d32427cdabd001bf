/** The default demo: a broker with a sample cluster and simulated traffic, for the web UI. */

import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { systemClock } from '#broker/clock'
import { openStore } from '#broker/store/open-store'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { feedFromFiles } from '#sources/object-feed'
import type { Io } from '../io'
import { sampleDirectory } from '../sample-directory'
import { runDemoAgents } from './demo-agents'
import { type DemoBrokerOptions, startDemoBrokerOn } from './demo-broker'
import { largeCluster } from './large-cluster'
import { replayLargeCluster } from './play-large'
import { replaySample } from './play-sample'

type LiveOptions = DemoBrokerOptions & { readonly directory: string; readonly isLarge: boolean }

const smallHints = 'The shop has five problems. Select one above the map to see its cause.'
const largeHints =
  'The cluster has 200 workloads. Above the map are two failing connections, and three other changes in its traffic.'

export async function runLiveDemo(io: Io, options: LiveOptions, interrupted: Promise<unknown>): Promise<void> {
  const cleanups: (() => unknown)[] = []
  try {
    io.err('Loading the sample traffic, which takes a few seconds…\n')
    const large = options.isLarge ? largeCluster() : undefined
    const source = large === undefined ? sampleDirectory('demo') : join(options.directory, 'objects')
    if (large !== undefined) {
      mkdirSync(source)
      writeFileSync(
        join(source, 'cluster.json'),
        JSON.stringify({ apiVersion: 'v1', kind: 'List', items: large.objects }, undefined, 1),
      )
    }
    const objects = await feedFromFiles(large ? [source] : [source, sampleDirectory('billing')])
    cleanups.push(objects.close)
    const store = await openStore({ data: options.data })
    cleanups.push(store.close)
    const broker = await startDemoBrokerOn(io, { store, clock: systemClock, objects, isSample: true }, options)
    cleanups.push(broker.stop)
    const directory = directoryOfCluster(objects.read().cluster)
    const traffic = await (large ? replayLargeCluster(store, directory, large) : replaySample(store, directory))
    cleanups.push(traffic.stop, (await runDemoAgents(broker.url, objects.read().cluster)).stop)
    const practice = large ? 'orders' : 'billing'
    io.out(`Portolan is running with sample data until you press Ctrl-C. Open the map: ${broker.url}/
${large ? largeHints : smallHints}
For the problems in a terminal, run: portolan check --broker ${broker.url}
For a blocked connection and its repair, open ${broker.url}/policy
To take a namespace to default deny, open ${broker.url}/policy?review=${practice}
  or run: portolan policy review policies -n ${practice} --broker ${broker.url}
For the command-line tour, run: portolan demo --tour
`)
    await interrupted
  } finally {
    for (const cleanup of cleanups.reverse()) await cleanup()
  }
}
