/** The capture loop of an agent: collects flows twice a second, and reports them with the pod changes every one to three seconds. */
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Native } from '#agent/kernel/native'
import { errorMessageOf, Failure } from '#base/failure'
import { type Instant, microsPerSecond } from '#flows/instant'
import type { NodeSnapshot, SnapshotRequest } from '#objects/model/node-snapshot'
import type { PostJson } from '#sources/broker-post'
import type { ClusterReader } from '#sources/cluster/client'
import type { AgentState, ReportedFlow } from '#wire/agent-report'
import { startCaptureClock } from './capture-clock'
import { type CaptureHealth, createCaptureHealth } from './capture-health'
import { printCaptureMetrics, printDnsMetrics } from './capture-metrics'
import { paceReports } from './delivery/pace-reports'
import { startReportSender } from './delivery/send-reports'
import { serveNodeStateRequests } from './delivery/serve-node-state-requests'
import { openSpool, type SpoolOptions } from './delivery/spool'
import { createFlowBatch, type FlowSource, type SourceContext } from './flow-source'
import { createDnsCounter } from './packets/dns-counter'
import { type DenialSource, openPacketSource } from './packets/packet-source'
import { createPodTable } from './pods/pod-table'
import { type ReportedNode, readNode, withGatewayAddresses } from './pods/read-node'
import { createSocketReader } from './pods/socket-reader'
import { mayShapeTraffic, podWatchOfNode, type StartPodWatch, watchPods } from './pods/watch-pods'

export type CaptureOptions = {
  readonly node: string
  readonly version: string
  readonly client: ClusterReader
  readonly post: PostJson
  readonly spool: SpoolOptions
  /** Without it, the agent captures packets. */
  readonly openHubble: ((context: SourceContext) => FlowSource) | undefined
  /** Set if the agent does not run on the node. */
  readonly remote?: { readonly watchPods: StartPodWatch; readonly readAddresses: () => Promise<readonly string[]> }
  readonly mapEntries: number
  readonly native: () => Native
  /** Undefined if the agent does not enforce TrafficPolicy. */
  readonly enforcement?: (DenialSource & { readonly mode: () => string }) | undefined
  readonly log: CaptureHealth['log']
  /** Reads the state of this node. Without it, the agent answers no requests. */
  readonly collect?: ((request: SnapshotRequest) => Promise<NodeSnapshot>) | undefined
}

export type RunningCapture = {
  readonly metrics: () => string
  /** Describes a problem that stops recording until an operator fixes it. A broker outage is not such a problem. */
  readonly problem: () => string | undefined
  readonly stop: () => Promise<void>
}

export type NodeCapture = RunningCapture & { readonly state: () => AgentState; readonly sentFlows: () => number }

const collectIntervalMs = 500
const resyncMicros = 60 * microsPerSecond
const retryMicros = 5 * microsPerSecond
const maxFlowsPerReport = 1000
/** An overloaded broker gets fewer and larger reports, within these limits. */
const maxMerge = { micros: 20 * microsPerSecond, observations: 5000 }

export function startCapture(options: CaptureOptions): NodeCapture {
  const { node, client, openHubble, remote, enforcement } = options
  const [clock, health, pods, batch] = [
    startCaptureClock(),
    createCaptureHealth(options.log),
    createPodTable(),
    createFlowBatch(),
  ]
  const spool = openSpool(options.spool, health)
  const startedAt = clock.now()
  const pace = paceReports(startedAt)
  const stream = randomUUID()
  const dns = createDnsCounter()
  const sockets = createSocketReader(options.native)
  const { post, log, collect: collectState } = options
  const answerer =
    collectState &&
    serveNodeStateRequests({
      node,
      post,
      log,
      async collect(request) {
        pace.noteActivity(clock.now())
        const snapshot = await collectState(request)
        const parts = { ...snapshot.parts, dns: JSON.stringify(dns.recent(clock.now())) }
        try {
          const listeners = JSON.stringify(await sockets.listeners(request.addresses ?? []))
          return { ...snapshot, parts: { ...parts, listeners } }
        } catch (error) {
          if (!(error instanceof Failure)) throw error
          return { ...snapshot, parts, errors: { ...snapshot.errors, listeners: error.message.split('\n')[0] ?? '' } }
        }
      },
    })
  const sender = startReportSender({ node, stream, post, spool, clock, health, state, take: answerer?.take })
  const startWatch = remote?.watchPods ?? podWatchOfNode(client, node)
  const informer = watchPods({ startWatch, client, pods, clock, beforeNewAddress: () => source?.refresh?.() })
  const due = { source: 0, node: 0, allPods: 0, report: 0 }
  let source: FlowSource | undefined
  let nodeFacts: ReportedNode | undefined
  let reportedAddressCount = 0
  let sequence = 0
  let isStopping = false

  function state(): AgentState {
    const kind = openHubble === undefined ? 'bpf' : 'hubble'
    return {
      version: options.version,
      source: source === undefined ? 'none' : kind,
      mode: enforcement?.mode() ?? 'disabled',
      pods: pods.runningCount(),
      interfaces: source?.interfaceCount() ?? 0,
      queuedReports: sender.queuedReports(),
      lost: health.lost,
      problems: health.problems(),
      startedAt,
      nodeState: answerer !== undefined,
      ...(openHubble !== undefined && { openConnections: 'missing' }),
      ...source?.coverage?.(),
    }
  }

  function openSource(): FlowSource {
    const nodeAddresses = (): readonly string[] => nodeFacts?.addresses ?? []
    if (openHubble !== undefined) return openHubble({ batch, clock, health, addressesOfNode: nodeAddresses })
    return openPacketSource({
      native: options.native(),
      mapEntries: options.mapEntries,
      pods,
      clock,
      health,
      nodeAddresses,
      mayShapeTraffic: () => mayShapeTraffic(informer),
      denials: enforcement,
      dns,
      sockets,
      hasAllPods: informer.hasSynced,
    })
  }

  /** Does not throw on a kernel error, so that pod reporting and enforcement continue. */
  async function collect(now: Instant): Promise<void> {
    if (now < due.source) return
    try {
      source ??= openSource()
      await source.collect(batch, isStopping)
      if (openHubble === undefined) health.setProblem('source', undefined)
    } catch (error) {
      if (!(error instanceof Failure)) throw error
      health.setProblem('source', `cannot capture flows: ${error.message}`)
      due.source = now + retryMicros
    }
  }

  async function refreshNode(): Promise<void> {
    due.node = Infinity
    const read = await readNode(client, node).catch(errorMessageOf)
    const isRead = typeof read === 'object'
    health.setProblem('node', isRead ? undefined : (read ?? `the cluster has no Node ${node}; check --node`))
    due.node = clock.now() + (isRead ? resyncMicros : retryMicros)
    if (!isRead) return
    const routers = (await remote?.readAddresses()) ?? []
    if (nodeFacts === undefined) due.allPods = 0
    nodeFacts = { ...read, addresses: [...read.addresses, ...routers] }
  }

  function withAllAddresses(facts: ReportedNode): ReportedNode {
    const { addresses } = remote === undefined ? withGatewayAddresses(facts) : facts
    return { ...facts, addresses: [...new Set([...addresses, ...(source?.nodeAddresses?.() ?? [])])] }
  }

  function report(through: Instant): void {
    const isSynced = informer.hasSynced()
    const addressCount = source?.nodeAddresses?.().length ?? 0
    if (addressCount > reportedAddressCount) due.allPods = 0
    reportedAddressCount = addressCount
    const gaps = source?.gaps?.() ?? []
    const { commit, ...changes } = pods.changes(through, isSynced && through >= due.allPods)
    const hasPodChanges = changes.pods.length > 0 || changes.hasAllPods
    const canMerge = !isStopping && through < due.report && batch.size() < maxMerge.observations
    const isBacklogged = batch.size() === 0 ? spool.length() > 0 : canMerge && sender.isBehind()
    // The list of all pods is sent every minute, whether or not one has changed.
    const hasNews = (hasPodChanges && !changes.hasAllPods) || changes.pendingAddresses.length > 0 || batch.hasFailure()
    if (hasNews) pace.noteActivity(through)
    const canWait = isBacklogged || (!isStopping && pace.mayWait(through, batch.size()))
    if (canWait && !hasPodChanges && gaps.length === 0) return
    pace.noteReport(through)
    due.report = through + maxMerge.micros
    const flows = batch.take()
    const common = { stream, through: isSynced ? through : 0, pendingAddresses: changes.pendingAddresses }
    const enqueue = (part: ReportedFlow[], podChanges: object): boolean =>
      sender.enqueue({ ...common, sequence: ++sequence, pods: [], hasAllPods: false, flows: part, ...podChanges })
    const podChanges = {
      ...changes,
      ...(hasPodChanges && nodeFacts && { node: withAllAddresses(nodeFacts) }),
      ...(gaps.length > 0 && { gaps }),
    }
    // If the spool is full, the pod changes stay uncommitted and go into a later report.
    for (let first = 0; first === 0 || first < flows.length; first += maxFlowsPerReport) {
      if (!enqueue(flows.slice(first, first + maxFlowsPerReport), first === 0 ? podChanges : {})) {
        health.lost.spool_full += flows.length - first
        return
      }
    }
    commit()
    source?.commit?.()
    if (changes.hasAllPods) due.allPods = through + resyncMicros
  }

  async function run(): Promise<void> {
    for (let tick = 0; ; tick++) {
      const [now, isLast] = [clock.now(), isStopping]
      if (now >= due.node) void refreshNode()
      health.setProblem('api', informer.error())
      if (informer.error() !== undefined) pods.markStale(now)
      await collect(now)
      if (tick % 2 === 1 || isLast) report(now)
      if (isLast) return
      await sleep(Math.max(10, collectIntervalMs - (clock.now() - now) / 1000))
    }
  }

  const running = run()
  return {
    state,
    sentFlows: sender.sentFlows,
    metrics: () => printCaptureMetrics(state(), sender.sentFlows()) + printDnsMetrics(dns.totals()),
    problem: () => sender.rejection() ?? health.problemOf('source'),
    async stop() {
      isStopping = true
      await running
      informer.close()
      await answerer?.stop()
      await sender.stop()
      source?.close()
      sockets.close()
    },
  }
}
