/** Flow capture on real traffic, with every pod wiring under both kube-proxy modes. */
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { describeLab } from '../describe-lab'
import { eventually } from '../eventually'
import { type Lab, startLab } from '../lab'
import { withPeer } from './peer'
import { apartMs, echoService, patiently, portolan, type Recorder, startRecorder } from './recorder'

const nodes = (['routed', 'bridge', 'ptp'] as const).flatMap((wiring) =>
  (['iptables', 'nftables'] as const).map((proxy) => ({ name: `${wiring}-${proxy}`, wiring, proxy })),
)

describeLab('flow capture', () => {
  let lab: Lab
  let recorder: Recorder

  /** Each node's pods are in a namespace named after the node. */
  async function sendTraffic(name: string) {
    const node = lab.node(name)
    const addPod = (app: string) => withPeer(lab.addPod({ name: app, namespace: name, node: name, labels: { app } }))
    const [client, server] = [await addPod('client'), await addPod('server')]
    const { spec } = await lab.api('POST', `/api/v1/namespaces/${name}/services`, echoService('echo', 'server', name))
    await lab.waitForProxies(server.ip, server.ipv6)
    await sleep(apartMs)
    // A low client port and a high server port, so that port numbers suggest the wrong direction.
    await client.send('tcp', server.ip, 40000, { localPort: 443, hold: true })
    await recorder.startAgent(name)
    await eventually('the Service report', async () =>
      (await recorder.services()).some(({ namespace }) => namespace === name),
    )
    await client.send('resume')
    // Without the protocols, the rule also drops a ping whose checksum is 9999.
    const rule = 'meta l4proto { tcp, udp } th dport 9999 drop'
    const firewall = `table inet other { chain forward { type filter hook forward priority 0; ${rule}; }; }`
    await node.run(['nft', firewall])
    // More connections than one batch of conntrack lookups, so that both ends share entries.
    for (const address of spec.clusterIPs) {
      expect([await client.send('tcp', address, 80, { count: 50 }), await client.send('udp', address, 80)]).toEqual([
        'ok',
        'ok',
      ])
    }
    for (const [type, address] of [
      ['A', '192.168.77.1'],
      ['AAAA', 'fd00:77::1'],
    ]) {
      for (const host of ['One.example.test', 'two.example.test']) {
        expect(await client.send('resolve', spec.clusterIP, 53, { name: host, type })).toBe('ok')
        expect(await client.send('tcp', address, 8080)).toBe('ok')
      }
    }
    await node.run(['bash', '-c', `exec 3<>/dev/tcp/${server.ip}/8080`])
    await lab.hub.run(['bash', '-c', `exec 3<>/dev/tcp/${node.ip}/${spec.ports[0].nodePort}`])
    for (const address of [server.ip, server.ipv6]) {
      await client.run(['ping', '-c1', address])
      await server.send('tcp', address === server.ip ? client.ip : client.ipv6, 8080, { localPort: 5000, count: 3 })
      await client.send('udp', address, 8125, { oneWay: true })
      expect(await client.send('tcp', address, 81)).toBe('ECONNREFUSED')
      await client.send('udp', address, 81, { oneWay: true, count: 15 })
      expect(await client.send('tcp', address, 9999, { timeoutMs: 1200 })).toBe('timeout')
    }
    for (const address of [server.ip, server.ipv6]) await client.send('udp', address, 9999, { oneWay: true })
  }

  beforeAll(async () => {
    lab = await startLab({ nodes })
    recorder = await startRecorder(lab)
    await withPeer(lab.hub)
    await Promise.all(nodes.map(({ name }) => sendTraffic(name)))
  })
  afterAll(() => lab?.stop())

  describe.each(nodes)('pod network $wiring with $proxy', ({ name }) => {
    const recorded = (filter: string) => expect.poll(() => recorder.counts(`namespace=${name}&${filter}`), patiently)

    test('a flow to a Service names the Service and the backend', () =>
      recorded('port=80').toEqual({ 'client > echo via server 80/TCP': 100, 'client > echo via server 80/UDP': 2 }))

    test('the server sees its real clients: a pod, the node, and a NodePort client before masquerading', () =>
      recorded('port=8080&direction=INGRESS').toEqual({
        'server < client via echo 8080/TCP': 100,
        'server < client via echo 8080/UDP': 2,
        'server < 192.168.77.1 via echo 8080/TCP': 1,
        [`server < ${name} 8080/TCP`]: 1,
        'client < server 8080/TCP': 6,
      }))

    test('an external peer is named by its DNS lookup, and each connection on a reused port is counted', () =>
      recorded('port=8080&direction=EGRESS').toEqual({
        'client > one.example.test 8080/TCP': 2,
        'client > two.example.test 8080/TCP': 2,
        'server > client 8080/TCP': 6,
      }))

    test('a connection that was opened before the agent started is recorded in the right direction', () =>
      recorded('port=40000').toEqual({ 'client > server 40000/TCP': 1, 'server < client 40000/TCP': 1 }))

    test.each(['ICMP', 'ICMPV6'])('a ping is recorded as a flow: %s', (protocol) =>
      recorded(`protocol=${protocol}`).toEqual({
        [`client > server -/${protocol}`]: 1,
        [`server < client -/${protocol}`]: 1,
      }),
    )

    test('UDP traffic without replies is recorded as allowed, with exact packet and byte counts', async () => {
      await recorded('port=8125').toEqual({ 'client > server 8125/UDP': 2, 'server < client 8125/UDP': 2 })
      const flows = await recorder.flows(`namespace=${name}&port=8125`)
      expect(flows.map(({ packets, bytes }) => `${packets} ${bytes}`).sort()).toEqual([
        '1 128',
        '1 128',
        '1 148',
        '1 148',
      ])
    })

    test('a connection to a closed port is recorded as refused, even beyond the ICMP rate limit', () =>
      recorded('port=81').toEqual({
        'client > server 81/TCP refused': 2,
        'server < client 81/TCP refused': 2,
        'client > server 81/UDP refused': 30,
        'server < client 81/UDP refused': 30,
      }))

    test('a connection that another firewall drops is recorded as unanswered', () =>
      recorded('port=9999').toEqual({
        'client > server 9999/TCP unanswered': 2,
        'client > server 9999/UDP unanswered': 2,
      }))
  })

  const run = (...args: string[]) => lab.hub.run([...portolan, ...args, '--broker=http://192.168.77.1:8090'])

  test('portolan status shows every agent, and nothing was lost', async () => {
    const status = await run('status')
    expect(status).toContain('6 of 6 agents healthy')
    for (const { name } of nodes)
      expect(status).toMatch(new RegExp(`^${name} +ok +\\d+ seconds? ago +bpf +disabled +2 +0 +\\d+ seconds?$`, 'm'))
  })

  test('generate --fqdn allows the names that the pod resolved, and has no rule for failed connections', async () => {
    const policy = await run('generate', 'ciliumnetworkpolicy', 'ptp-nftables/client', '--fqdn')
    const rules = policy.replaceAll(/#.*/g, '')
    expect(rules).toContain('matchName: one.example.test')
    expect(rules).toContain('matchPattern:')
    expect(rules).not.toMatch(/toCIDR|\b81\b|9999/)
  })
})
