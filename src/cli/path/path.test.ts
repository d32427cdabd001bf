import { expect, test } from 'vitest'
import { runWords } from '../../../test/support/run-words'
import { ingress, nginx, node, service, workload } from '../../../test/support/shop-objects'
import type { CapturedOutput } from '../capture'

function path(...words: readonly string[]): Promise<CapturedOutput> {
  return runWords(['path', '--from', 'samples/cilium', ...words])
}

/** The unwrapped value of a labeled field. */
function fieldOf(out: string, label: string) {
  return new RegExp(`^${label} +(.*)`, 'm').exec(out.replaceAll(/\n {9}/g, ' '))?.[1]
}

test('--device can be repeated to describe several devices of a node', async () => {
  const devices = ['--device', 'node-gw:eth1=203.0.113.10', '--device', 'node-gw:eth0=192.168.1.20']
  const { code, out } = await path('business/a', '8.8.8.8:443', ...devices)
  expect([code, fieldOf(out, 'Result')]).toEqual([0, 'it leaves the cluster for 8.8.8.8:443 as 203.0.113.10:43210'])
})

test.each(['cilium', 'iptables', 'nftables'])(
  '--backend with an address that is not a backend of the Service is reported (%s)',
  async (datapath) => {
    const { err } = await path('business/a', 'business/svc/server', '--datapath', datapath, '--backend', '10.9.9.9:80')
    expect(err).toContain('10.244.1.20:8080 and 10.244.2.30:8080')
    expect(err).toContain('[path.backend-unmet]')
    const met = await path('business/a', 'business/svc/server', '--datapath', datapath, '--backend', '10.244.2.30:8080')
    expect(met.err).not.toContain('path.backend-unmet')
  },
)

test.each([
  ['--time', 'garbage'],
  ['--time', '2026-13-02T09:14:05Z'],
  ['--backend', 'garbage'],
  ['--backend', '10.244.1.20'],
  ['--backend', '10.244.1.20:70000'],
])('path rejects the invalid option value %s %s', async (option, value) => {
  const { code, err } = await path('business/a', 'business/b:8080', option, value)
  expect(code).toBe(2)
  expect(err).toContain(value)
})

test.each([
  ['--state', 'node-z=/dev/null'],
  ['--device', 'node-z:eth0=192.0.2.1'],
])('path rejects %s for a node that is not in the input', async (option, value) => {
  const { code, err } = await path('business/a', 'business/b:8080', option, value)
  expect([code, err]).toEqual([2, `portolan: no Node is named "node-z"; did you mean node-a or node-b?\n`])
})

test('a cluster with a kube-proxy DaemonSet uses the iptables datapath', async () => {
  const { out } = await runWords(['path', '--from', 'samples/shop', 'shop/web', 'shop/svc/checkout', '-o', 'json'])
  expect(JSON.parse(out).datapath).toBe('iptables')
})

test.each([
  ['b:8080', 'TCP 10.244.1.10:43210 → 10.244.1.20:8080'],
  ['b:web', 'TCP 10.244.1.10:43210 → 10.244.1.20:8080'],
  ['pod/b:8080', 'TCP 10.244.1.10:43210 → 10.244.1.20:8080'],
  ['svc/server', 'TCP 10.244.1.10:43210 → 10.96.0.50:80'],
])('TARGET %s is looked up in SOURCE’s namespace', async (target, packet) => {
  const { code, out } = await path('business/a', target)
  expect([code, fieldOf(out, 'Packet')]).toEqual([0, packet])
})

test('SOURCE’s namespace is searched before --namespace', async () => {
  const { code, err } = await path('business/a', 'b:8080', '--namespace', 'kube-system')
  expect([code, err]).toEqual([0, ''])
  const other = await path('8.8.8.8', 'b:8080', '--namespace', 'business')
  expect(other.out).toContain('→ 10.244.1.20:8080')
})

test.each([
  [
    'business/a',
    'nobody:80',
    'TARGET business/nobody: no pod or workload has that name: there are business/a, business/b and',
  ],
  ['business/a', 'B:80', 'TARGET business/B: no pod or workload has that name; did you mean business/b?'],
  ['business/a', 'node-a:22', 'no pod or workload has that name; for a node, write node/node-a'],
  ['business/a', 'Node-A:22', 'for a node, write node/node-a'],
  ['business/a', 'node/NODE-A:22', 'TARGET node/NODE-A: no Node has that name; did you mean node-a?'],
  ['business/a:80', 'business/b:8080', 'SOURCE: "business/a:80" has a port; write business/a, and --sport 80'],
  [
    'business/a',
    'srv:8080:1',
    'TARGET: "srv:8080:1" is neither a name nor an address; write NAME:PORT, ADDRESS:PORT or',
  ],
  ['business/a', 'business/b:', 'TARGET business/b: ends in a colon'],
  ['business/a', 'business/b:8080/udp', 'port 8080/udp includes a protocol; write 8080, and --proto udp'],
  ['business/a', 'fd00::1:80', 'put an IPv6 address in brackets: [fd00::1]:80'],
  ['business/a', '', 'TARGET is empty; write one of NS/POD'],
  ['business/a', 'business/b:http', 'business/b has no port "http" over TCP: it has web 8080/TCP'],
])('a path from %s to %s is rejected with a list of the accepted forms', async (source, target, words) => {
  const { code, err } = await path(source, target)
  expect([code, err]).toEqual([2, expect.stringContaining(words)])
})

const error = ['203.0.113.1', '192.168.1.10', '--proto', 'icmp', '--port', '3/3']
const state = ['--state', 'node-a=samples/path/node-a.nat']

test.each([
  'tcp,192.168.1.10:34567,8.8.8.8:443',
  'TCP 192.168.1.10:34567 -> 8.8.8.8:443',
  'TCP OUT 192.168.1.10:34567 -> 8.8.8.8:443',
  'tcp, 192.168.1.10:34567 → 8.8.8.8:443',
])('--about %s parses as a packet', async (about) => {
  const { out } = await path(...error, '--about', about, ...state)
  expect(fieldOf(out, 'Packet')).toBe(
    'ICMP type 3 code 3 203.0.113.1 → 192.168.1.10, about TCP 192.168.1.10:34567 → 8.8.8.8:443',
  )
})

test.each([
  ['icmp,192.168.1.10:7,8.8.8.8', 'ICMP id 7 192.168.1.10 → 8.8.8.8'],
  ['icmp,192.168.1.10,8.8.8.8:7', 'ICMP id 7 192.168.1.10 → 8.8.8.8'],
  ['icmp,192.168.1.10,8.8.8.8', 'ICMP id 43210 192.168.1.10 → 8.8.8.8'],
])('--about %s parses as an echo request', async (about, inside) => {
  const { out } = await path(...error, '--about', about)
  expect(fieldOf(out, 'Packet')).toContain(`about ${inside}`)
})

test('an ICMP error that is not addressed to the quoted packet’s sender is reported', async () => {
  const { out } = await path(...error, '--about', 'tcp,8.8.8.8:443,192.168.1.10:34567')
  expect(out).toContain('an ICMP error goes to the sender of the original packet, which is 8.8.8.8, not 192.168.1.10')
})

test.each(['tcp,192.168.1.10,8.8.8.8:443', 'tcp', 'icmp,8.8.8.8', 'foo,1.1.1.1:1,2.2.2.2:2', 'tcp,a:1,b:2'])(
  '--about %s is rejected',
  async (about) => {
    expect((await path(...error, '--about', about)).code).toBe(2)
  },
)

test('--reply for an ICMP error explains that it gets no reply', async () => {
  const { code, out } = await path('business/a', 'business/c', '--proto', 'icmp', '--port', '3', '--reply')
  expect(code).toBe(0)
  expect(out).toContain('there is no reply to ICMP type 3; omit --reply')
  expect(out).not.toContain('the answer back')
})

test('a packet from a Cilium router IP is attributed to its node and arrives through the tunnel', async () => {
  const { out } = await path('10.244.2.1', 'business/b:8080')
  expect(out).toContain('encapsulated')
  expect(out).toContain('from remote-node (identity 6)')
  expect(out).not.toContain('outside the cluster')
})

test('--state gives a specific error for a misspelled node name and for a kernel conntrack table', async () => {
  const wrong = await path('business/a', 'business/b:8080', '--state', 'NODE-A=samples/path/node-a.nat')
  expect([wrong.code, wrong.err]).toEqual([2, expect.stringContaining('no Node is named "NODE-A"')])
  const kernel = await path('business/a', 'business/b:8080', '--state', 'node-a=samples/path/node-a.conntrack')
  expect(kernel.code).toBe(2)
  expect(kernel.err).toContain('expected the output of cilium-dbg bpf ct list global and bpf nat list')
})

test('-o hubble includes an ICMP error’s code and name', async () => {
  const { out } = await path(...error, '--about', 'tcp,192.168.1.10:34567,8.8.8.8:443', ...state, '-o', 'hubble')
  const rows = out
    .trim()
    .split('\n')
    .map((row) => JSON.parse(row).flow)
  expect(rows.map(({ l4 }) => l4.ICMPv4)).toEqual(rows.map(() => ({ type: 3, code: 3 })))
  expect(rows[0].Summary).toBe('ICMPv4 DestinationUnreachable(Port)')
})

test('--proto icmp with IPv6 addresses is rejected with a hint, and an IPv4 ping to a node is answered', async () => {
  const wrong = await path('2001:db8::9', 'fc00::1', '--proto', 'icmp')
  expect([wrong.code, wrong.err]).toEqual([2, expect.stringMatching(/no addresses of IPv4.*; add --proto icmpv6/)])
  const ping = await path('business/a', 'node/node-b', '--proto', 'icmp')
  expect(ping.out).toContain('it reaches the node node-b itself as 192.168.1.11, whose kernel replies')
})

function fromInternet(target: string, objects: readonly unknown[], ...words: readonly string[]) {
  const items = [workload('api'), service('api'), ingress('shop', 'api'), ...objects].flat()
  const stdin = (async function* () {
    yield Buffer.from(JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
  })()
  return runWords(['path', 'internet', target, '-f', '-', ...words], { stdin })
}
const url = 'http://shop.example.com/'
const front = (type: string, ...addresses: object[]) => [
  nginx(),
  {
    ...service('edge/proxy', { type, selector: nginx().spec.selector.matchLabels, ports: [{ port: 80 }] }),
    status: { loadBalancer: { ingress: addresses } },
  },
]
const noIp = 'Not traced: Service edge/proxy has no load balancer IP in the input.'

test.each([
  ['a load balancer in a manifest', url, front('LoadBalancer'), noIp],
  [
    'a load balancer with only a name',
    url,
    [...front('LoadBalancer', { hostname: 'lb.test' }), node('a', '192.0.2.1')],
    noIp,
  ],
  ['a proxy behind a node port', url, front('NodePort'), noIp],
  ['the name of a LoadBalancer Service', 'edge/svc/proxy', front('LoadBalancer'), noIp],
  ['a proxy that is not in the input', url, [], 'Not traced: the Service of ingress class nginx is not in the input.'],
])('an external client gets the verdict instead of a trace for %s', async (_title, target, objects, footer) => {
  const { code, out } = await fromInternet(target, objects)
  expect([code, out.split(' ')[0], out.trim().split('\n').at(-1)]).toEqual([0, 'OK', footer])
  expect((await fromInternet(target, objects, '-o', 'json')).code).toBe(0)
})

test('a diagram of the way to an assumed address is unknown', async () => {
  expect((await fromInternet(url, front('LoadBalancer'), '-o', 'mermaid')).code).toBe(3)
})

test.each([
  ['a load balancer with an IP', url, front('LoadBalancer', { ip: '203.0.113.5' }), 'ALLOWED'],
  ['a Service that is not exposed', 'shop/svc/api', [], 'DROPPED'],
])('an external client is traced to %s', async (_title, target, objects, verdict) => {
  expect((await fromInternet(target, objects, '-o', 'wide')).out.split(' ')[0]).toBe(verdict)
})
