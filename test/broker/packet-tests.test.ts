/** The broker hides a run of `policy verify` in an existing namespace, and nothing else that wears its label. */
import { expect, test } from 'vitest'
import { renderTestPod, renderTestPolicies, renderTestService } from '#sources/verify/test-objects'
import type { ReportedFlow } from '#wire/agent-report'
import type { AppliedReview } from '#wire/applied-record'
import { allFlows, day } from '../store/fixtures'
import { failed, policyOf, shopObjects, skipToNextReview } from './closed-shop'
import { describeBroker } from './engines'
import { fixedFeed } from './fixed-feed'

const labels = { 'app.kubernetes.io/name': 'portolan-verify' }
const owned = { run: '1', owner: { apiVersion: 'batch/v1', kind: 'Job', name: 'portolan-verify-1', uid: 'job' } }
const creationTimestamp = '2020-01-01T00:00:00Z'

const inNamespace = (namespace: string, object: object): object => ({
  ...object,
  metadata: { ...(object as { metadata: object }).metadata, namespace, creationTimestamp },
})

const carrier = (namespace: string, line: string): object =>
  policyOf(namespace, 'deny', {}, { creationTimestamp, annotations: { 'portolan.dev/decisions': line } })

let feed = fixedFeed([])

describeBroker({ objects: { ...feed, read: () => feed.read() } }, (broker) => {
  function apply(...objects: readonly object[]): Promise<AppliedReview> {
    feed = fixedFeed([...shopObjects, ...objects])
    skipToNextReview(broker())
    return broker().read('/api/v1/applied-review')
  }

  test('it stores every flow but those on the test ports between two test pods of one namespace', async () => {
    const now = broker().clock.now()
    const pods = Object.entries({
      'shop/client': labels,
      'shop/server': labels,
      'shop/web': {},
      'data/far': labels,
    }).map(([id, own], at) => {
      const [namespace = '', name = ''] = id.split('/')
      const addresses = [`10.244.0.${at + 1}`]
      return { namespace, name, uid: id, addresses, hostNetwork: false, labels: own, startedAt: now - day }
    })
    const [client, server, web, far] = pods.map(({ namespace, name, uid, addresses: [address = ''] }) => ({
      namespace,
      name,
      uid,
      address,
    }))
    const ofTest = renderTestService('server', owned) as { spec: object }
    const services = {
      '10.96.0.1': ofTest,
      '10.96.0.2': { ...ofTest, metadata: { name: 'web' }, spec: { selector: { app: 'web' } } },
    }
    for (const [clusterIP, service] of Object.entries(services)) {
      const object = inNamespace('shop', { ...service, spec: { ...service.spec, clusterIP } })
      await broker().send('/svc/spec', { svc_ip: clusterIP, time_stamp: creationTimestamp, service_spec: object })
    }
    const call = (pod: typeof client, peer: string, port: number, more: Partial<ReportedFlow> = {}): ReportedFlow => ({
      ...{ pod, peer, port, time: now - 1000, starts: [0] },
      ...{ direction: 'EGRESS', protocol: 'TCP', decision: 'ALLOW', ...more },
    })
    const via = (address: string, port: number) => ({
      service: { address: '10.96.0.1', port: 18_471 },
      backend: { address, port },
    })
    const hidden = [
      call(client, server.address, 18_471),
      call(client, server.address, 18_472, failed),
      call(server, client.address, 18_473, { ...failed, direction: 'INGRESS' }),
      call(client, '10.96.0.1', 18_472, failed),
      call(client, '10.96.0.1', 18_471, via(server.address, 18_471)),
    ]
    const stored = [
      call(client, server.address, 22),
      call(client, server.address, 18_471, { protocol: 'UDP' }),
      call(client, web.address, 18_471),
      call(web, server.address, 18_471),
      call(client, far.address, 18_471),
      call(client, '203.0.113.7', 18_471),
      call(client, '10.96.0.2', 18_471, failed),
      call(client, '10.96.0.1', 18_471, via(web.address, 18_471)),
      call(client, '10.96.0.1', 18_471, via(server.address, 22)),
    ]
    let sequence = 0
    const countAfter = async (flows: readonly ReportedFlow[]): Promise<number> => {
      const counts = { pods: 4, interfaces: 4, queuedReports: 0, lost: {}, problems: [] }
      await broker().send('/api/v1/agents/a/reports', {
        clockOffset: 0,
        state: { version: '0.12.0', source: 'bpf', mode: 'disabled', ...counts },
        report: {
          stream: 'a',
          sequence: ++sequence,
          through: now,
          pendingAddresses: [],
          hasAllPods: true,
          pods,
          flows,
        },
      })
      return (await allFlows(broker().store)).length
    }
    expect(await countAfter(hidden)).toBe(0)
    expect(await countAfter(stored)).toBe(stored.length)
  })

  const guarantee = carrier('data', 'deny * -> data/*')
  const peer = { podSelector: { matchLabels: labels } }
  const ports = [{ port: 18_471 }]

  test('the policies of a test break no guarantee', async () => {
    const policies = Object.values(renderTestPolicies('portolan-verify-1', owned)).map((policy) =>
      inNamespace('data', policy),
    )
    expect((await apply(guarantee, ...policies)).forbiddenAccess).toEqual([])
  })

  test.each<[string, object]>([
    ['another port', { ingress: [{ from: [peer], ports: [...ports, { port: 5432 }] }] }],
    ['a range of ports', { ingress: [{ from: [peer], ports: [{ port: 18_471, endPort: 20_000 }] }] }],
    ['every port', { ingress: [{ from: [peer] }] }],
    ['every client', { ingress: [{ ports }] }],
    ['a client without the label', { ingress: [{ from: [peer, { podSelector: {} }], ports }] }],
    ['clients of other namespaces', { ingress: [{ from: [{ ...peer, namespaceSelector: {} }], ports }] }],
    ['every server', { podSelector: {}, ingress: [{ from: [peer], ports }] }],
  ])('a policy with the label of a test breaks it if it admits %s', async (_title, spec) => {
    const forged = policyOf('data', 'forged', { ...peer, ...spec }, { creationTimestamp, labels })
    expect((await apply(guarantee, forged)).forbiddenAccess).toMatchObject([{ policies: [{ name: 'forged' }] }])
  })

  test('its pods do not make an empty namespace an open one', async () => {
    const pod = renderTestPod('portolan-verify-1-0', { ...owned, image: 'node', resources: {}, node: 'a' })
    const running = { ...inNamespace('spare', pod), status: { phase: 'Running', podIP: '10.244.0.99' } }
    const { namespaces } = await apply(carrier('data', 'accept 22cb3614 --start all'), running)
    expect(namespaces.filter(({ isUnexpectedlyOpen }) => isUnexpectedlyOpen).map(({ name }) => name)).toEqual([
      'open',
      'shop',
    ])
  })
})
