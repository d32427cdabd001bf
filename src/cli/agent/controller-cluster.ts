/** Runs the controller in a cluster: the elected leader writes conditions and Events, and reports Services and workloads. */

import { randomUUID } from 'node:crypto'
import { hostname } from 'node:os'
import { Gauge, Registry } from 'prom-client'
import { openClusterStore } from '#agent/controller/cluster-store'
import { type Election, electLeader } from '#agent/controller/elect-leader'
import { reportNamespaces } from '#agent/controller/report-namespaces'
import { type BrokerTarget, reportServices } from '#agent/controller/report-services'
import { reportWorkloads } from '#agent/controller/report-workloads'
import { startController } from '#agent/controller/start-controller'
import { watchReplicas } from '#agent/controller/watch-replicas'
import { writeEvents } from '#agent/controller/write-events'
import { systemClock } from '#agent/enforcement/agent-clock'
import { serveMetricsRegistry } from '#agent/enforcement/metrics-server'
import { type LogLevel, openLog } from '#broker/log'
import type { ClusterClient } from '#sources/cluster/client'
import { addProcessMetrics } from '#sources/process-metrics'
import { brokerToken, parseBrokerUrl } from '../broker/broker-address'
import type { ExitCode } from '../command'
import type { Io } from '../io'
import { version } from '../version'
import { type ListenAddress, waitForInterrupt } from './cluster-options'

export type LeaderFlags = {
  readonly broker?: string
  readonly tokenFile?: string
  readonly metricsListen?: ListenAddress
  readonly trafficPolicy: boolean
  readonly events: boolean
  readonly logLevel: LogLevel
}

export async function runInCluster(io: Io, client: ClusterClient, flags: LeaderFlags): Promise<ExitCode> {
  const log = openLog(io.err, flags.logLevel)
  const broker = brokerOf(flags)
  const interrupted = waitForInterrupt()
  const election = electLeader({
    client,
    namespace: client.namespace,
    identity: `${hostname()}_${randomUUID()}`,
    log,
    lead() {
      const store = openClusterStore(client, log)
      const controller = startController({
        store,
        clock: systemClock,
        log,
        trafficPolicy: flags.trafficPolicy,
        watchReplicas: flags.trafficPolicy
          ? (changed) => watchReplicas(client, changed, (text) => log.warn(text))
          : undefined,
      })
      const services = broker && reportServices({ client, broker, log })
      const workloads = broker && reportWorkloads({ client, broker, log })
      const namespaces = broker && reportNamespaces({ client, broker, log })
      const events = broker && flags.events ? writeEvents({ client, broker, log }) : undefined
      return () => {
        events?.stop()
        namespaces?.stop()
        services?.stop()
        workloads?.stop()
        return controller.stop()
      }
    },
  })
  try {
    const stopMetrics = await serveMetrics(flags.metricsListen ?? 'none', election)
    io.out(`portolan controller ${version}: context ${client.context}, Lease in namespace ${client.namespace}\n`)
    log.info({ signal: await interrupted }, 'shutting down')
    await stopMetrics?.()
    return 0
  } finally {
    await election.stop()
  }
}

/** The token file is read for each request, so it can be rotated. */
function brokerOf({ broker, ...flags }: LeaderFlags): BrokerTarget | undefined {
  if (broker === undefined) return undefined
  // Read the token once now, so that an unreadable file fails the start.
  brokerToken(flags)
  return { url: parseBrokerUrl(broker), token: () => brokerToken(flags) }
}

async function serveMetrics(listen: ListenAddress, election: Election): Promise<(() => Promise<void>) | undefined> {
  if (listen === 'none') return undefined
  const register = new Registry()
  addProcessMetrics(register)
  const help = '1 while this controller holds the Lease, otherwise 0.'
  const leader = new Gauge({ name: 'portolan_controller_leader', help, registers: [register] })
  const scrape = (): Promise<string> => {
    leader.set(Number(election.isLeader()))
    return register.metrics()
  }
  const registry = { contentType: register.contentType, scrape }
  return (await serveMetricsRegistry({ registry, problem: election.error }, listen)).stop
}
