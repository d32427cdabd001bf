/** A broker, a controller and agents as plain processes in a lab, and a way to read what they recorded. */
import { join } from 'node:path'
import type { AgentRecord } from '../../../src/wire/agent-report'
import type { FlowRecord } from '../../../src/wire/flow-record'
import { eventually } from '../eventually'
import type { Env } from '../host'
import { checkout, type Lab } from '../lab'

export const portolan = [process.execPath, join(checkout, 'bin/portolan.js')]
const brokerUrl = 'http://192.168.77.1:8090'

export type Recorder = Awaited<ReturnType<typeof startRecorder>>

export async function startRecorder(
  lab: Lab,
  data = join(lab.directory, 'flows'),
  brokerFlags: readonly string[] = [],
) {
  const url = `http://127.0.0.1:${await lab.hub.forward(8090, '192.168.77.1')}`
  const reader = brokerReader(url)
  async function startBroker(healthStatus = 200) {
    const started = lab.hub.spawn([
      ...portolan,
      'broker',
      '--listen=192.168.77.1:8090',
      '--insecure',
      '--data',
      data,
      ...brokerFlags,
    ])
    await eventually('the broker', async () => (await fetch(`${url}/health`)).status === healthStatus).catch(
      (cause) => {
        throw new Error(started.output(), { cause })
      },
    )
    return started
  }
  await lab.installCrds()
  const broker = await startBroker()
  lab.hub.spawn([...portolan, 'controller', '--broker', brokerUrl])
  return {
    ...reader,
    url,
    broker,
    startBroker,
    /** Resolves when the agent has reported its node. The agent of an `other` checkout can run next to this one's. */
    async startAgent(node: string, flags: readonly string[] = [], env: Env = {}, other?: string) {
      const command = other === undefined ? portolan : [process.execPath, join(other, 'bin/portolan.js')]
      const metricsPort = other === undefined ? 9179 : 9180
      const common = [
        '--node',
        node,
        '--broker',
        brokerUrl,
        '--traffic-policy=false',
        '--spool',
        join(lab.directory, other === undefined ? node : `${node}-other`),
        ...(other === undefined ? [] : [`--metrics-listen=127.0.0.1:${metricsPort}`]),
      ]
      const agent = lab.node(node).spawn([...command, 'agent', ...common, ...flags], { env })
      const port = await lab.node(node).forward(metricsPort)
      async function metric(series: string) {
        const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text()
        return Number(
          text
            .split('\n')
            .find((line) => line.startsWith(`${series} `))
            ?.split(' ')[1],
        )
      }
      await eventually('the agent', async () => (await metric('portolan_capture_pods')) > 0).catch((cause) => {
        throw new Error(agent.output(), { cause })
      })
      // Flows do not wait for a node that has never reported, so they would get their peers only a minute later.
      await eventually(
        `the first report of ${node}`,
        async () => (await fetch(`${url}/pod/ip/${lab.node(node).ip}`)).ok,
      )
      async function readiness() {
        const response = await fetch(`http://127.0.0.1:${port}/healthz`)
        return `${response.status} ${await response.text()}`
      }
      return { ...agent, metric, readiness }
    },
  }
}

export function brokerReader(url: string, token?: string) {
  async function items<Item>(path: string): Promise<Item[]> {
    const response = await fetch(`${url}/api/v1/${path}`, {
      headers: token ? { Authorization: `Bearer ${token}` } : {},
    })
    if (!response.ok) throw new Error(await response.text())
    return ((await response.json()) as { items: Item[] }).items
  }
  const flows = (query: string) => items<FlowRecord>(`flows?limit=1000&${query}`)
  return {
    flows,
    agents: () => items<AgentRecord>('agents'),
    services: () => items<{ namespace: string; name: string }>('services'),
    /** Connections by description, such as `web > api via api-0 80/TCP` for EGRESS and `api-0 < web 8080/TCP`. */
    async counts(query: string) {
      const counts: Record<string, number> = {}
      for (const flow of await flows(query)) counts[describeFlow(flow)] = (counts[describeFlow(flow)] ?? 0) + flow.hits
      return counts
    },
  }
}

function describeFlow({ pod, peer, direction, protocol, backend, service, failure }: FlowRecord): string {
  const isEgress = direction === 'EGRESS'
  const via = isEgress ? (backend?.workload ?? backend)?.name : service?.name
  const target = `${(isEgress ? peer : pod).port ?? '-'}/${protocol}`
  const other = peer.workload?.name ?? peer.name ?? peer.dnsName ?? peer.address
  return [(pod.workload ?? pod).name, isEgress ? '>' : '<', other, via && `via ${via}`, target, failure]
    .filter(Boolean)
    .join(' ')
}

/** A dual-stack Service for the peers labeled `app`: port 80 over TCP and UDP, and DNS. */
export function echoService(name: string, app: string, namespace = 'default') {
  const ports = [
    { name: 'tcp', port: 80, targetPort: 8080 },
    { name: 'udp', port: 80, targetPort: 8080, protocol: 'UDP' },
    { name: 'dns', port: 53, protocol: 'UDP' },
  ]
  const spec = { type: 'NodePort', ipFamilyPolicy: 'RequireDualStack', selector: { app }, ports }
  return { apiVersion: 'v1', kind: 'Service', metadata: { name, namespace }, spec }
}

export const patiently = { timeout: 45_000, interval: 400 }

/** Longer than the rounding of a pod's start and of a conntrack entry's timeout, so that an agent knows which came first. */
export const apartMs = 4500
