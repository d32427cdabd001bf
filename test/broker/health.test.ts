/** The health of a dependency, from agents' reports: `top`, the map, the diagnosis and the metrics agree on it. */

import { beforeAll, expect, test } from 'vitest'
import type { RecordedFailure } from '#flows/recorded-failure'
import type { NetworkMap } from '#query/map/network-map'
import type { ReportedFlow } from '#wire/agent-report'
import type { FlowRecord } from '#wire/flow-record'
import type { TopRecord } from '#wire/top-record'
import { parseExposition } from '../support/exposition'
import { describeBroker } from './engines'
import { fixedFeed } from './fixed-feed'

const now = Date.parse('2026-09-10T12:00:00Z') * 1000
const ago = (seconds: number): number => now - seconds * 1e6
/** Each case has its own port. `api-3` has been deleted. */
const ports = {
  rare: 81,
  half: 82,
  onePod: 83,
  rollout: 84,
  repaired: 85,
  external: 86,
  probes: 87,
  hung: 88,
  oneClient: 89,
  cached: 90,
  polls: 91,
  allHung: 92,
  lossyPod: 93,
  backlog: 94,
}
const podOf = (name: string, host: number) => ({ namespace: 'shop', name, uid: name, address: `10.244.0.${host}` })
const [web, otherWeb] = [podOf('web-0', 2), podOf('web-1', 3)]
const servers = [0, 1, 2, 3].map((index) => podOf(`api-${index}`, 10 + index))
const [nodeIp, otherNodeIp, clusterIp] = ['172.18.0.2', '172.18.0.3', '10.96.0.20']
type Pod = typeof web

const appOf = ({ name }: Pod): string => name.slice(0, -2)
const service = {
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { namespace: 'shop', name: 'api' },
  spec: {
    clusterIP: clusterIp,
    selector: { app: 'api' },
    ports: Object.values(ports).map((port) => ({ name: `p${port}`, port })),
  },
}
const items = [
  service,
  ...[nodeIp, otherNodeIp].map((address, index) => ({
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name: `n${index}` },
    spec: { podCIDR: `10.244.${index}.0/24` },
    status: { addresses: [{ type: 'InternalIP', address }], conditions: [{ type: 'Ready', status: 'True' }] },
  })),
  ...[web, otherWeb, ...servers.slice(0, 3)].map((pod) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace: 'shop', name: pod.name, labels: { app: appOf(pod) } },
    spec: { nodeName: 'n0', containers: [{ name: 'main', image: 'none' }] },
    status: { phase: 'Running', podIP: pod.address, conditions: [{ type: 'Ready', status: 'True' }] },
  })),
]
const feed = fixedFeed(items)

type Call = {
  readonly server?: number
  readonly client?: Pod
  readonly isRefused?: boolean
  readonly isIgnored?: boolean
  readonly signals?: object
}
const refused = { decision: 'DROP', failure: 'refused' } as const
const unanswered = { decision: 'DROP', failure: 'unanswered' } as const

/** One connection every `step` seconds until now, as both ends report it. A refused call names no backend. */
function calls(
  port: number,
  seconds: number,
  step: number,
  callAt: (index: number, age: number) => Call,
): ReportedFlow[] {
  return Array.from({ length: seconds / step }, (_, index): ReportedFlow[] => {
    const age = seconds - index * step
    const { server = 0, client = web, isRefused, isIgnored, signals } = callAt(index, age)
    const pod = servers[server] as Pod
    const both = {
      protocol: 'TCP',
      port,
      time: ago(age),
      starts: [0],
      ...(isRefused ? refused : isIgnored ? unanswered : { decision: 'ALLOW' as const }),
    }
    const backend = isRefused ? {} : { backend: { address: pod.address, port } }
    return [
      { ...both, pod: client, direction: 'EGRESS', peer: clusterIp, ...backend, ...(signals && { signals }) },
      { ...both, pod, direction: 'INGRESS', peer: client.address },
    ]
  }).flat()
}
const repeated = (
  flow: Pick<ReportedFlow, 'pod' | 'direction' | 'peer' | 'port'>,
  ages: readonly number[],
  outcome: object = refused,
) => ages.map((age) => ({ ...flow, protocol: 'TCP', time: ago(age), starts: [0], ...outcome }) as ReportedFlow)
const timedOut = { timeouts: 1, slowResponses: 1 }
const answered = { responses: 1, responseMicros: 20_000, handshakes: 1, handshakeMicros: 500 }

describeBroker({ objects: feed, now: '2026-09-10T12:00:00Z' }, (broker) => {
  let sequence = 0
  async function report(flows: readonly ReportedFlow[], more: object = {}, node = 'n0'): Promise<void> {
    const state = {
      version: '0',
      source: 'bpf',
      mode: 'disabled',
      pods: 0,
      interfaces: 0,
      queuedReports: 0,
      lost: {},
      problems: [],
    }
    const body = {
      stream: 's',
      sequence: ++sequence,
      through: now,
      pendingAddresses: [],
      hasAllPods: false,
      pods: [],
      flows,
      ...more,
    }
    const signals = node === 'n0' ? { signals: true } : {}
    const receipt = await broker().send(`/api/v1/agents/${node}/reports`, {
      clockOffset: 0,
      state: { ...state, ...signals },
      report: body,
    })
    expect(receipt).toMatchObject({ rejected: 0 })
  }

  beforeAll(async () => {
    const pods = [web, otherWeb, ...servers].map(({ address, ...pod }) => ({
      ...pod,
      addresses: [address],
      hostNetwork: false,
      labels: { app: pod.name.slice(0, -2) },
      workload: { kind: 'StatefulSet', name: pod.name.slice(0, -2) },
      startedAt: ago(3600),
      ...(pod.name === 'api-3' && { endedAt: ago(295) }),
    }))
    const nodeOf = (uid: string, address: string) => ({
      node: { uid, createdAt: ago(3600), addresses: [address], podCidrs: [] },
    })
    await report([], { pods, ...nodeOf('n0', nodeIp) })
    await report([], nodeOf('n1', otherNodeIp), 'n1')
    await broker().store.putService(
      {
        ...service.metadata,
        addresses: [{ address: clusterIp, kind: 'cluster-ip' }],
        isComplete: true,
        selector: service.spec.selector,
        createdAt: ago(3600),
      },
      now,
    )
    await broker().get('/metrics/traffic')
    const atServer = { pod: servers[0] as Pod, direction: 'INGRESS' } as const
    for (const flows of [
      calls(ports.rare, 880, 5, (index) => ({ isRefused: index % 20 === 0 })),
      calls(ports.half, 100, 5, (index) => ({ isRefused: index % 2 === 0 })),
      calls(ports.onePod, 60, 1, (index) => ({ server: (index + 2) % 3, isRefused: index % 3 === 0 })),
      calls(ports.rollout, 305, 1, (index, age) =>
        age > 296 && index % 2 === 0 ? { server: 3, isRefused: true } : {},
      ),
      calls(ports.repaired, 120, 1, (_, age) => ({ isRefused: age > 60 })),
      calls(ports.oneClient, 60, 1, (index) =>
        index % 2 === 0 ? { client: otherWeb, signals: { idleResets: 1, idleMicros: 9e6 - index } } : {},
      ),
      calls(ports.hung, 60, 1, (index) =>
        index % 3 === 0
          ? { server: 2, signals: { timeouts: 1 } }
          : { server: index % 3 === 1 ? 0 : 1, signals: answered },
      ),
      calls(ports.polls, 60, 1, (index) => ({ server: index % 3, signals: index % 2 === 0 ? timedOut : answered })),
      calls(ports.allHung, 300, 1, (index, age) => ({
        server: index % 3,
        signals: age <= 60 || index % 10 === 0 ? timedOut : answered,
      })),
      calls(ports.lossyPod, 30, 1, (index) => ({
        server: index % 3,
        signals: { ...answered, segments: 10, ...(index % 3 === 2 && { retransmits: 3 }) },
      })),
      calls(ports.backlog, 60, 1, (index) =>
        index % 2 === 1 ? { isIgnored: true } : { signals: { responses: 1, responseMicros: 2e6, slowResponses: 1 } },
      ),
      repeated({ ...atServer, peer: otherNodeIp, port: ports.external }, [9, 6, 3]),
      repeated({ ...atServer, peer: nodeIp, port: ports.probes }, [90, 80, 70]),
      repeated({ ...atServer, peer: nodeIp, port: ports.probes }, [60], { decision: 'ALLOW' }),
      repeated(
        { pod: web, direction: 'EGRESS', peer: servers[3]?.address ?? '', port: ports.cached },
        [12, 9, 6],
        unanswered,
      ),
    ]) {
      // Two reports, so that the store also merges the slots and signals of a flow.
      await report(flows.slice(0, 14))
      await report(flows.slice(14))
    }
    await broker().store.passes.foldEdges(now)
  })

  const failuresOn = async (port: number) => {
    const { items, signals } = await broker().read<Record<'items' | 'signals', RecordedFailure[]>>('/api/v1/failures')
    return [...items, ...signals].filter((one) => one.port === port)
  }
  const clientFlow = async (port: number, verdict: string) =>
    (
      await broker().read<{ items: FlowRecord[] }>(
        `/api/v1/flows?port=${port}&verdict=${verdict}${port === ports.external ? '' : '&direction=EGRESS'}`,
      )
    ).items

  test.each<[keyof typeof ports, string, string, RegExp]>([
    ['rare', 'intermittent', '9 of 176 refused,', /^refuses-some: pod shop\/api-0 refuses \d+% of its connections/],
    ['half', 'intermittent', '10 of 20 refused,', /^refuses-some/],
    [
      'onePod',
      'intermittent',
      '20 of 60 refused, all by pod shop/api-2,',
      /^not-listening: nothing listens on 10.244.0.12:83 in pod shop\/api-2$/,
    ],
    ['rollout', 'recovered', '5 of ', /^rollout: pod shop\/api-3 stopped serving while terminating/],
    ['repaired', 'recovered', '60 of 60 refused,', /^past: the failures have ended/],
    ['external', 'failing', '3 of 3 refused,', /^not-listening/],
    [
      'cached',
      'failing',
      '3 of 3 unanswered,',
      /^deleted-pod: the client still uses the address of the deleted pod shop\/api-3/,
    ],
    [
      'hung',
      'intermittent',
      '20 of 60 got no response, all at pod shop/api-2,',
      /^no-response: pod shop\/api-2 accepts connections/,
    ],
    [
      'oneClient',
      'intermittent',
      '30 of 60 reset after a pause, nearly all from pod shop/web-1,',
      /^idle-reset: after 9 s or more/,
    ],
    ['allHung', 'failing', '60 of 60 got no response,', /^no-response: pods .* accept connections/],
    ['backlog', 'intermittent', ' unanswered,', /^no-reply: .* takes 2 s to respond .* accept queue is probably full/],
  ])('top, the map, the failure list and the diagnosis agree that "%s" is %s', async (name, state, share, cause) => {
    const port = ports[name]
    const isCurrent = state !== 'recovered'
    const top = await broker().read<TopRecord>(`/api/v1/top?port=${port}`)
    expect(top.failing.items).toMatchObject([{ state, isCurrent }])
    expect(['denied', 'refused', 'unanswered', 'dropped']).toContain(top.failing.items[0]?.cause)
    const { edges } = await broker().read<NetworkMap>(`/api/v1/map?port=${port}`)
    expect(edges.filter(({ dropped }) => dropped > 0)).toMatchObject([{ isFailing: isCurrent }])
    expect(await failuresOn(port)).toMatchObject([{ isRecovered: !isCurrent, health: { state } }])
    const [{ id = '', firstSeen = '' } = {}] = await clientFlow(
      port,
      ['hung', 'allHung', 'oneClient'].includes(name) ? 'ALLOW' : 'DROP',
    )
    const diagnosis = await broker().read<Record<string, string>>(
      `/api/v1/flows/diagnosis?${new URLSearchParams({ id, firstSeen })}`,
    )
    expect([`${diagnosis.cause}: ${diagnosis.message}`, diagnosis.observed]).toEqual([
      expect.stringMatching(cause),
      expect.stringContaining(share),
    ])
  })

  test('canceled long polls are not listed while every backend responds quickly to other requests', async () => {
    expect(await failuresOn(ports.polls)).toEqual([])
    expect((await broker().read<TopRecord>(`/api/v1/top?port=${ports.polls}`)).failing.items).toEqual([])
  })

  test('packet loss is placed at a pod if other backends on its node have none', async () => {
    const [{ id = '', firstSeen = '' } = {}] = await clientFlow(ports.lossyPod, 'ALLOW')
    expect(await broker().read(`/api/v1/flows/diagnosis?${new URLSearchParams({ id, firstSeen })}`)).toMatchObject({
      cause: 'loss-at-pod',
      message: expect.stringContaining('lost at pod shop/api-2,'),
    })
  })

  test('probes that failed while a pod was starting are not listed', async () => {
    expect(await failuresOn(ports.probes)).toEqual([])
    expect((await broker().read<TopRecord>(`/api/v1/top?port=${ports.probes}`)).failing.items).toEqual([])
  })

  test('a flow merges each signal by its own rule, and has no signals if its agent sent none', async () => {
    const flows = await clientFlow(ports.oneClient, 'ALLOW')
    expect(Object.fromEntries(flows.map(({ pod, signals }) => [pod.name, signals]))).toEqual({
      'web-0': undefined,
      'web-1': { idleResets: 30, idleMicros: 9e6 - 58, failedAt: ago(2) },
    })
  })

  test('top names the nodes whose flows have no signals', async () => {
    const { notes } = await broker().read<TopRecord>('/api/v1/top')
    expect(notes).toContainEqual(expect.stringMatching(/^Only handshakes are recorded on 1 node \(n1\)/))
  })

  test('the traffic metrics count failures after the handshake, and the latency', async () => {
    const valuesOf = async (name: string) =>
      parseExposition(await (await broker().get('/metrics/traffic')).text())
        .find((family) => family.name === `portolan_traffic_${name}_total`)
        ?.samples.map(({ labels, value }) => `${labels.cause ?? labels.reporter} ${Number(value.toFixed(3))}`)
    await expect.poll(() => valuesOf('failures')).toEqual(expect.arrayContaining(['timeout 134', 'reset 30']))
    expect([await valuesOf('first_responses'), await valuesOf('first_response_seconds')]).toEqual([
      ['source 346'],
      ['source 66.32'],
    ])
  })

  test('after its time slots have expired, a failure is still listed from its flow', async () => {
    await broker().store.passes.retain(now + 4 * 3600e6, { flowDays: 7, podDays: 7 })
    const [failure] = await failuresOn(ports.half)
    expect([failure?.count, failure?.health]).toEqual([10, undefined])
  })
})
