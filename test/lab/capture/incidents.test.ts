/** Everyday incidents with real packets, next to healthy traffic that looks like them. All run at once, each on its own port. */
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import type { CheckResult } from '#diagnosis/checks/check-cluster'
import type { TopRecord } from '#wire/top-record'
import { runWords } from '../../support/run-words'
import { describeLab } from '../describe-lab'
import { eventually } from '../eventually'
import type { Host, LabProcess } from '../host'
import { type Lab, startLab } from '../lab'
import { type Recorder, startRecorder } from './recorder'

type Scenario = {
  /** The behavior of the first two servers and of the third. Without one, the server does not listen. */
  readonly servers: readonly [string | undefined, string | undefined]
  readonly call?: object
  readonly host?: string
  readonly isIpv6?: boolean
  readonly expected?: RegExp
}

const scenarios: Readonly<Record<string, Scenario>> = {
  refuses: {
    servers: ['good', undefined],
    expected: /^error .*sometimes fail: .*pod shop\/api-2 listens on 8002, .* not 8000/,
  },
  loopback: { servers: ['good', 'good'], host: '::1', isIpv6: true, expected: /^error .*listens only on \[::1\]:8001/ },
  hung: {
    servers: ['good', 'hung'],
    call: { timeout: 1500 },
    isIpv6: true,
    expected: /^error .*pod shop\/api-2 accepts connections and sends no response/,
  },
  closes: { servers: ['closes', 'closes'], expected: /^error .*close the connection without a response/ },
  slow: { servers: ['good', 'slow'], expected: /^warning .*pod shop\/api-2 is much slower than the other backends/ },
  idle: {
    servers: ['forgets', 'forgets'],
    call: { behavior: 'pauses', every: 1000 },
    expected: /^error .*after [\d.]+ s or more without traffic, the next request gets a reset from pod/,
  },
  stale: {
    servers: ['expires', 'expires'],
    call: { behavior: 'reuses', size: 14, every: 1000 },
    expected: /^error .*closed connections after [\d.]+ s without traffic, and the client then sent requests on them/,
  },
  forgotten: {
    servers: ['good', 'good'],
    call: { behavior: 'pauses', size: 300, every: 1000 },
    expected: /^error .*after [\d.]+ s or more without traffic, a firewall or NAT gateway drops the packets/,
  },
  mtu: {
    servers: ['large', 'large'],
    call: { bytes: 20_000 },
    expected: /^error .*segments of 14\d\d bytes .* between node a and node b/,
  },
  mtu6: {
    servers: ['large', 'large'],
    call: { bytes: 20_000 },
    isIpv6: true,
    expected: /^error .*segments of 14\d\d bytes/,
  },
  lossy: {
    servers: ['good', 'good'],
    call: { every: 50, timeout: 20_000 },
    expected: /^error .*packets are lost between node a and node b/,
  },
  pinned: {
    servers: ['good', 'good'],
    call: { behavior: 'stream', every: 20 },
    expected: /^warning .*over 90% of the traffic to pod .* one of 3 ready/,
  },
  healthy: { servers: ['good', 'good'] },
  resets: { servers: ['good', 'good'], call: { behavior: 'resets' } },
  probes: { servers: ['good', 'good'], call: { behavior: 'probes' } },
  logs: { servers: ['sink', 'sink'], call: { timeout: 1500 } },
  uploads: { servers: ['uploads', 'uploads'], call: { behavior: 'uploads', every: 1000 } },
  polls: { servers: ['poll', 'poll'], call: { timeout: 20_000 } },
  watches: { servers: ['mixed', 'mixed'], call: { behavior: 'mixes' } },
  // The size of a TLS 1.3 close_notify alert.
  discards: { servers: ['expires', 'expires'], call: { behavior: 'reuses', size: 24, every: 1000 } },
  cancels: { servers: ['poll', 'poll'], call: { timeout: 1000 } },
}
/** The behavior of each of two pods behind an ingress controller, which calls them directly and keeps its connections. */
const routed = {
  'kept-hung': ['good', 'hung'],
  'kept-slow': ['good', 'slow'],
  'kept-polls': ['mixed', 'mixed'],
  'kept-healthy': ['good', 'good'],
  unused: [],
}
const portOf = (name: string): number => 8000 + Object.keys({ ...scenarios, ...routed }).indexOf(name)
const service = (name: string, app: string, port: number, protocol = 'TCP', namespace = 'shop') => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name, namespace },
  spec: { ipFamilyPolicy: 'RequireDualStack', selector: { app }, ports: [{ port, protocol }] },
})

describeLab('incidents after the handshake', () => {
  let lab: Lab
  let recorder: Recorder
  let findings: readonly string[] = []

  async function start(host: Host, mode: string, plan: readonly object[]): Promise<LabProcess> {
    const script = fileURLToPath(new URL('incident-process.mjs', import.meta.url))
    const started = host.spawn([process.execPath, script, mode, JSON.stringify(plan)])
    await eventually(`the ${mode} process`, () => started.stdout() !== '')
    return started
  }
  const live = (...words: string[]) => runWords([...words, '--kubeconfig', lab.kubeconfig, '--broker', recorder.url])
  /** Waits until the findings that mention the text are exactly one that matches. */
  async function expectFinding(text: string, expected: RegExp): Promise<void> {
    const own = () => findings.filter((line) => line.includes(text))
    async function refreshed(): Promise<readonly string[]> {
      if (own().length === 1 && expected.test(own()[0] ?? '')) return own()
      const result: CheckResult = JSON.parse((await live('check', '-o', 'json')).out)
      findings = result.findings
        .flatMap((one) => [one, ...one.related])
        .flatMap(({ code, severity, message }) =>
          code.startsWith('flow.') && severity !== 'info' ? `${severity} ${message}` : [],
        )
      return own()
    }
    await expect.poll(refreshed, { timeout: 90_000, interval: 3000 }).toEqual([expect.stringMatching(expected)])
  }

  /** The API server emits this Event for some new Services. Having it in every run keeps the result from depending on that. */
  async function addRepairEvent(name: string): Promise<void> {
    const { metadata } = await lab.api('GET', `/api/v1/namespaces/shop/services/${name}`)
    await lab.api('POST', '/api/v1/namespaces/shop/events', {
      metadata: { name: `${name}.repair` },
      involvedObject: { apiVersion: 'v1', kind: 'Service', namespace: 'shop', name, uid: metadata.uid },
      type: 'Warning',
      reason: 'ClusterIPNotAllocated',
      message: 'Cluster IP [IPv6]: fd00:96::6674 is not allocated; repairing',
      lastTimestamp: metadata.creationTimestamp,
    })
  }

  async function startSite(servers: LabProcess[]): Promise<{ readonly proxy: Host; readonly hosts: string[] }> {
    const labels = { app: 'site' }
    const template = { metadata: { labels }, spec: { containers: [{ name: 'main', image: 'none' }] } }
    const paths = Object.keys(routed).map((name) => ({
      path: `/${name}`,
      pathType: 'Prefix',
      backend: { service: { name, port: { number: portOf(name) } } },
    }))
    const [apiVersion, metadata] = ['networking.k8s.io/v1', { name: 'site', namespace: 'shop' }]
    await lab.apply([
      {
        apiVersion: 'apps/v1',
        kind: 'Deployment',
        metadata,
        spec: { replicas: 2, selector: { matchLabels: labels }, template },
      },
      { apiVersion, kind: 'IngressClass', metadata: { name: 'nginx' }, spec: { controller: 'k8s.io/ingress-nginx' } },
      {
        apiVersion,
        kind: 'Ingress',
        metadata,
        spec: { ingressClassName: 'nginx', rules: [{ host: 'shop.example', http: { paths } }] },
      },
      ...Object.keys(routed).map((name) => service(name, 'site', portOf(name))),
    ])
    await addRepairEvent('kept-healthy')
    const hosts: string[] = []
    for (const index of [0, 1]) {
      const pod = await lab.startPod({ namespace: 'shop', selector: 'app=site', node: 'b' })
      const plan = Object.entries(routed).flatMap(([name, behaviors]) =>
        behaviors[index] === undefined ? [] : { port: portOf(name), behavior: behaviors[index] },
      )
      servers.push(await start(pod, 'serve', plan))
      hosts.push(pod.ip)
    }
    const spec = { containers: [{ name: 'main', image: 'none', args: ['/nginx-ingress-controller'] }] }
    return { hosts, proxy: await lab.addPod({ namespace: 'shop', name: 'proxy', node: 'a', spec }) }
  }

  beforeAll(async () => {
    lab = await startLab({ nodes: [{ name: 'a' }, { name: 'b', proxy: 'nftables', wiring: 'bridge' }] })
    recorder = await startRecorder(lab)
    for (const namespace of ['shop', 'data']) await lab.addNamespace(namespace)
    const labels = { app: 'api' }
    const template = { metadata: { labels }, spec: { containers: [{ name: 'main', image: 'none' }] } }
    const spec = {
      replicas: 3,
      podManagementPolicy: 'Parallel',
      serviceName: 'healthy',
      selector: { matchLabels: labels },
      template,
    }
    await lab.apply([
      { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: 'api', namespace: 'shop' }, spec },
      ...Object.keys(scenarios).map((name) => service(name, 'api', portOf(name))),
      service('cache', 'cache', 6379),
      service('dns', 'api', 53, 'UDP'),
      service('orders', 'orders', 80, 'TCP', 'data'),
    ])
    const add = (name: string, node: string) => lab.addPod({ namespace: 'shop', name, node, labels: { app: name } })
    const [client, cache] = [await add('client', 'a'), await add('cache', 'b')]
    const servers: LabProcess[] = []
    for (const index of [0, 1, 2]) {
      const selector = `statefulset.kubernetes.io/pod-name=api-${index}`
      const pod = await lab.startPod({ namespace: 'shop', selector, node: 'b' })
      const plan = Object.entries(scenarios).flatMap(([name, { servers: behaviors, host }]) => {
        const behavior = behaviors[index === 2 ? 1 : 0]
        return behavior === undefined ? [] : { port: portOf(name), behavior, host }
      })
      servers.push(await start(pod, 'serve', [...plan, { port: 53, behavior: 'dns' }]))
      await lab.waitForProxies(pod.ip, pod.ipv6)
    }
    const site = await startSite(servers)
    await start(cache, 'serve', [{ port: 6379, behavior: 'good' }])
    await start(lab.hub, 'serve', [{ port: 9000, behavior: 'poll' }])
    await Promise.all(['a', 'b'].map((node) => recorder.startAgent(node)))
    await eventually('the Services', async () => (await recorder.services()).some(({ name }) => name === 'orders'))
    await lab.hub.run([
      'nft',
      `table bridge wire { chain forward { type filter hook forward priority 0;
        tcp sport { ${portOf('mtu')}, ${portOf('mtu6')} } meta length > 1400 drop
        tcp dport ${portOf('forgotten')} meta length > 300 drop
        tcp sport ${portOf('lossy')} tcp flags & syn == 0 numgen inc mod 10 0 drop
      }; }`,
    ])
    const masquerade = 'POSTROUTING -t nat -p tcp --dport 9000 -j MASQUERADE --to-ports 40000-40001'
    await lab.node('a').run(['iptables', '-I', ...masquerade.split(' ')])
    const { items } = await lab.api('GET', '/api/v1/namespaces/shop/services')
    const ip = (name: string, isIpv6 = false) =>
      items.find(({ metadata }) => metadata.name === name).spec.clusterIPs[Number(isIpv6)]
    await start(client, 'call', [
      ...Object.entries(scenarios).map(([name, { call, isIpv6 }]) => ({
        behavior: 'request',
        host: ip(name, isIpv6),
        port: portOf(name),
        ...call,
      })),
      { behavior: 'stream', host: ip('cache'), port: 6379, every: 1000 },
      { behavior: 'request', host: '192.168.77.1', port: 9000, timeout: 6000 },
      ...['orders', 'api.data'].map((name) => ({ behavior: 'resolves', host: ip('dns'), name, every: 1000 })),
    ])
    await start(site.proxy, 'call', [
      ...['kept-hung', 'kept-slow', 'kept-polls', 'kept-healthy'].map((name) => ({
        behavior: 'keepsAlive',
        hosts: site.hosts,
        port: portOf(name),
        timeout: name === 'kept-hung' ? 1500 : 20_000,
        size: name === 'kept-polls' ? 1 : 100,
        every: 500,
      })),
      ...site.hosts.map((host) => ({ behavior: 'cancelsPoll', host, port: portOf('kept-polls'), every: 2000 })),
    ])
    await eventually('later responses on the connections of the proxy', async () => {
      const flows = await recorder.flows(`direction=EGRESS&from.pod=shop/proxy&port=${portOf('kept-hung')}`)
      return flows.filter(({ signals }) => signals?.laterResponses).length === 2
    })
    await eventually('responses on every port that breaks', async () => {
      const flows = await recorder.flows('direction=EGRESS&from.pod=shop/client')
      const responses = (port: number) =>
        flows.reduce((sum, one) => sum + (one.peer.port === port ? (one.signals?.responses ?? 0) : 0), 0)
      return responses(6379) > 0 && ['hung', 'slow'].every((name) => responses(portOf(name)) > 5)
    })
    for (const { child } of servers) child.kill('SIGUSR2')
    await cache.delete()
    // Most causes need some seconds of traffic, and each check counts against the agents' rate limit.
    await sleep(10_000)
  }, 300_000)
  afterAll(() => lab?.stop())

  test.each(Object.entries(scenarios).filter(([, { expected }]) => expected))(
    'check names the cause of the incident "%s"',
    (name, { expected = /^$/ }) => expectFinding(`Service shop/${name} `, expected),
  )

  test('check reports an open connection to a deleted pod', () =>
    expectFinding('Service shop/cache ', /^error .*an open connection still goes to the deleted pod shop\/cache/))

  test('check reports that a node has no SNAT port left', () =>
    expectFinding('192.168.77.1:9000', /^error .*node a dropped the packets, because it has no free source port/))

  test('check reports a name that never resolves, and not one that resolves through the search path', () =>
    expectFinding(
      'resolve',
      /^error shop\/client cannot resolve orders: a Service with that name is in namespace data/,
    ))

  test.each([
    [
      'kept-hung',
      1,
      /^FAIL [^✓]* pod shop\/site-\S+ accepts connections and sends no response.* \d+ of \d+ got no response, all at pod/,
    ],
    ['kept-slow', 0, /^WARN [^✓]*pod shop\/site-\S+ is much slower than the other backends/i],
    ['unused', 1, /^FAIL [^✓]* pod shop\/site-\S+ listens on 80\d\d, .* not 80\d\d .* ✗ listener .* – response/],
    [
      'kept-healthy',
      0,
      /^OK [^,]*(?: Event ClusterIPNotAllocated of Service \S+,[^,]*)? ✓ controller .* ✓ nodes .* ✓ listener .* – response the agents recorded no failure/,
    ],
  ])('explain follows the URL /%s to the listeners and the responses of the pods', async (name, code, expected) => {
    async function explain() {
      const result = await live('explain', `http://shop.example/${name}`)
      const text = (result.out + result.err).replace(/\s+/g, ' ')
      // The summary of a run has only the message of a failure, and not its diff.
      expect([result.code, text], text).toEqual([code, expect.stringMatching(expected)])
    }
    await vi.waitFor(explain, { timeout: 150_000, interval: 3000 })
  })

  test('top lists the same incidents, and none of the healthy traffic', async () => {
    const broken = Object.keys(scenarios).filter((name) => scenarios[name]?.expected && name !== 'pinned')
    const ports = [...[...broken, 'kept-hung', 'kept-slow'].map(portOf), 6379, 9000].map((port) => `${port}/TCP`)
    const failing = async () => {
      const { items } = (
        (await (await fetch(`${recorder.url}/api/v1/top?namespace=shop&limit=100`)).json()) as TopRecord
      ).failing
      return [...new Set(items.map(({ port }) => port))].sort()
    }
    await expect.poll(failing, { timeout: 60_000, interval: 2000 }).toEqual([...ports, 'DNS'].sort())
    const healthy = Object.keys(scenarios).filter((name) => scenarios[name]?.expected === undefined)
    expect(findings.filter((line) => healthy.some((name) => line.includes(`shop/${name} `)))).toEqual([])
  })

  test('explain prints the listeners of a Service’s pods', async () => {
    const { code, out, err } = await live('explain', 'shop/healthy')
    expect([code, out.replace(/\s+/g, ' ')], err).toEqual([
      0,
      expect.stringMatching(/pod shop\/api-\d listens on 800\d, /),
    ])
  })
})
