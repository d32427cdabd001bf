/** The connections that are open before an agent starts, from the conntrack tables of real nodes. */
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { describeLab } from '../describe-lab'
import { type Lab, startLab } from '../lab'
import { withPeer } from './peer'
import { apartMs, echoService, patiently, type Recorder, startRecorder } from './recorder'

const held = { hold: true }

describeLab('an agent that starts after its pods have connected', () => {
  let lab: Lab
  let recorder: Recorder
  let agents: Awaited<ReturnType<Recorder['startAgent']>>[]
  let resumeBusy: () => Promise<string>
  let settings: string
  let backends: string[]
  const addPeer = (name: string, node: string, ip?: string) =>
    withPeer(lab.addPod({ name, node, labels: { app: name }, ...(ip && { ip }) }))
  const readSettings = () => lab.node('a').run(['sh', '-c', 'grep . /proc/sys/net/netfilter/nf_conntrack_tcp_*'])
  const hasRead = async () => (await recorder.agents()).map(({ openConnections }) => openConnections)
  /** A backend has no name in a flow that precedes the first report of its node. */
  async function counts() {
    const sums: Record<string, number> = {}
    for (const [flow, count] of Object.entries(await recorder.counts('namespace=default'))) {
      const key = flow.replace(' via api', '')
      sums[key] = (sums[key] ?? 0) + count
    }
    return sums
  }
  const expected = {
    'pooled > api 80/TCP': 4,
    'api < pooled 8080/TCP': 4,
    'busy > api 40000/TCP': 1,
    'api < busy 40000/TCP': 1,
    'pooled > 192.168.77.1 8080/TCP': 1,
    'reversed > api 8080/TCP': 1,
    'api < reversed 8080/TCP': 1,
  }

  beforeAll(async () => {
    lab = await startLab({ nodes: [{ name: 'a' }, { name: 'b', proxy: 'nftables', wiring: 'ptp' }] })
    const [api, oldServer] = [await addPeer('api', 'b'), await addPeer('old-server', 'b')]
    const [pooled, busy, reversed] = [
      await addPeer('pooled', 'a'),
      await addPeer('busy', 'a'),
      await addPeer('reversed', 'a'),
    ]
    const [oldClient, vanished] = [await addPeer('old-client', 'a'), await addPeer('vanished', 'a')]
    const { spec } = await lab.api('POST', '/api/v1/namespaces/default/services', echoService('api', 'api'))
    await withPeer(lab.hub)
    backends = [api.ip, api.ipv6]
    await lab.waitForProxies(api.ip, api.ipv6)
    recorder = await startRecorder(lab, undefined, ['--watch-cluster', '--late-resolve-interval=1'])
    await sleep(apartMs)
    for (const address of spec.clusterIPs)
      expect(await pooled.send('tcp', address, 80, { ...held, count: 2 })).toBe('ok')
    await pooled.send('tcp', '192.168.77.1', 8080, held)
    await pooled.send('tcp', oldServer.ip, 8080, held)
    await busy.send('tcp', api.ip, 40_000, held)
    resumeBusy = () => busy.send('resume')
    await reversed.send('tcp', api.ip, 8080, { ...held, localPort: 5000 })
    for (const client of [oldClient, vanished]) await client.send('tcp', api.ip, 8080, held)
    // These pods lose their interfaces first, so their entries stay established.
    for (const pod of [oldServer, oldClient, vanished]) await pod.delete()
    await addPeer('new-server', 'b', oldServer.ip)
    await addPeer('new-client', 'a', oldClient.ip)
    const full = await lab.node('a').run(['cat', '/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_established'])
    const established = ['--state', 'ESTABLISHED', '-t', full.trim()]
    // conntrack has picked this connection up at a packet of its server.
    for (const node of lab.nodes) {
      await node.run(['conntrack', '-D', '-p', 'tcp', '--sport', '5000'])
      const tuple = ['-p', 'tcp', '-s', api.ip, '-d', reversed.ip, '--sport', '8080', '--dport', '5000']
      await node.run(['conntrack', '-I', ...tuple, ...established, '-u', 'SEEN_REPLY,ASSURED'])
    }
    const stray = ['-p', 'tcp', '-s', pooled.ip, '-d', api.ip, '--sport', '5001', '--dport', '9999']
    await lab.node('a').run(['conntrack', '-I', ...stray, ...established])
    await pooled.send('tcp', api.ip, 8080)
    settings = await readSettings()
    agents = [await recorder.startAgent('a'), await recorder.startAgent('b')]
  })
  afterAll(() => lab?.stop())

  test('it has both IP families, the Service and the backend, and neither a stale nor an unanswered entry', async () => {
    await expect.poll(hasRead, patiently).toEqual(['read', 'read'])
    await resumeBusy()
    const sent = async () => (await recorder.flows('port=40000')).map(({ packets }) => Boolean(packets))
    await expect.poll(sent, patiently).toEqual([true, true])
    await expect.poll(counts, patiently).toEqual(expected)
    const flows = await recorder.flows('namespace=default')
    expect(flows.filter(({ wasOpen }) => !wasOpen)).toEqual([])
    expect(flows.filter(({ pod }) => pod.address?.includes(':'))).toHaveLength(2)
    const throughService = flows.filter(({ direction, service }) => direction === 'EGRESS' && service?.name === 'api')
    expect(throughService.map(({ backend }) => backend?.address).sort()).toEqual(backends)
    expect(await readSettings()).toBe(settings)
  })

  test('after its restart, it counts none of them again', async () => {
    for (const agent of agents) await agent.stop()
    const restartedAt = new Date().toISOString()
    await Promise.all(['a', 'b'].map((node) => recorder.startAgent(node)))
    const seenAgain = async () =>
      (await recorder.flows('namespace=default')).filter(({ lastSeen }) => lastSeen > restartedAt).length
    // Seven flows, of which two exist for both IP families.
    await expect.poll(seenAgain, patiently).toBe(9)
    await expect.poll(counts, patiently).toEqual(expected)
  })
})

describeLab('an agent that finds a connection from the first seconds of its server', () => {
  let lab: Lab
  afterAll(() => lab?.stop())

  test('the server counts it, and the client has the flow from its next packet on', async () => {
    lab = await startLab({ nodes: [{ name: 'a' }] })
    const recorder = await startRecorder(lab)
    const client = await withPeer(lab.addPod({ name: 'client' }))
    await sleep(apartMs)
    const server = await withPeer(lab.addPod({ name: 'server' }))
    await client.send('tcp', server.ip, 40_000, held)
    await recorder.startAgent('a')
    await expect.poll(async () => (await recorder.agents())[0]?.openConnections, patiently).toBe('read')
    await client.send('resume')
    // The client's end is counted only if the server was slow to start, so that the entry is clearly its own.
    await expect
      .poll(() => recorder.counts('port=40000'), patiently)
      .toEqual({ 'client > server 40000/TCP': expect.toBeOneOf([0, 1]), 'server < client 40000/TCP': 1 })
  })
})
