import { describe, expect, test } from 'vitest'
import { parseConntrackLines } from '#network/netfilter/trace/hooks/conntrack-entry'
import type { Pod } from '#objects/model/pod'
import { networkPolicy, node, pod } from '../../../../test/policy/policy-objects'
import { context, rows, steps, walk, web } from '../../../../test/support/kube-proxy-path'

const sentence = (of: ReturnType<typeof walk>) => of.request.verdict.because[0].sentence

describe.each(['iptables', 'nftables'] as const)('%s mode', (datapath) => {
  const plain = context({ datapath })

  test('a pod on the same node is reached through its interface, and its reply returns', () => {
    const traced = walk(plain, 'shop/a', '10.244.1.20:8080')
    expect(traced.request.verdict.kind).toBe('allowed')
    expect(steps(traced.request).filter((one) => !/(?:ROUTING|FORWARD):/.test(one))).toEqual([
      'n1 shop/a pod: sent',
      'n1 routing: to the pod’s interface',
      'n1 shop/a policy egress: allowed',
      'n1 shop/b policy ingress: allowed',
      'n1 shop/b pod: delivered',
    ])
    expect(traced.reply?.verdict.because[0].code).toBe('path.answered')
    expect(rows(traced)).toEqual([
      'n1 tcp      6 60 SYN_RECV src=10.244.1.10 dst=10.244.1.20 sport=40000 dport=8080 src=10.244.1.20 dst=10.244.1.10 sport=8080 dport=40000 mark=0 use=1',
    ])
  })

  test('a packet to a pod on another node is routed to that node, and both nodes track the connection', () => {
    const traced = walk(plain, 'shop/a', '10.244.2.30:8080')
    expect(steps(traced.request)).toContain('n1 routing: to node n2 (192.168.1.2)')
    expect(steps(traced.request).at(-1)).toBe('n2 shop/c pod: delivered')
    expect(steps(traced.reply)).toContain('n2 routing: to node n1 (192.168.1.1)')
    expect(traced.after.map(({ node }) => node)).toEqual(['n1', 'n2'])
  })

  test('a ClusterIP is translated on the source node, and the reply is translated back there', () => {
    const traced = walk(plain, 'shop/a', '10.96.0.50:80', { backend: '10.244.2.30:8080' })
    expect(steps(traced.request)).toContain('n1 PREROUTING: DNAT to 10.244.2.30:8080 (50 %)')
    expect(traced.request.targets).toEqual([
      { address: '10.244.1.20:8080', share: 0.5 },
      { address: '10.244.2.30:8080', share: 0.5 },
    ])
    expect(steps(traced.reply)).toContain('n1 POSTROUTING: source becomes 10.96.0.50:80')
    expect(traced.reply?.verdict.because[0].code).toBe('path.answered')
    expect(rows(traced)).toEqual([
      'n1 tcp      6 60 SYN_RECV src=10.244.1.10 dst=10.96.0.50 sport=40000 dport=80 src=10.244.2.30 dst=10.244.1.10 sport=8080 dport=40000 mark=0 use=1',
      'n2 tcp      6 60 SYN_RECV src=10.244.1.10 dst=10.244.2.30 sport=40000 dport=8080 src=10.244.2.30 dst=10.244.1.10 sport=8080 dport=40000 mark=0 use=1',
    ])
  })

  test('a hairpin connection is masqueraded to the node IP and is allowed despite a deny-all policy', () => {
    const closed = context({ datapath, objects: [web(), networkPolicy('shop/deny', { podSelector: {}, ingress: [] })] })
    const traced = walk(closed, 'shop/b', '10.96.0.50:80', { backend: '10.244.1.20:8080' })
    const source = traced.request.steps.find(({ at }) => at.hook === 'POSTROUTING')?.packet.source
    expect(source).toMatch(/^192\.168\.1\.1:\d+$/)
    expect(steps(traced.request).at(-1)).toBe('n1 shop/b pod: delivered (50 %)')
    expect(traced.reply?.steps.at(-1)?.packet).toMatchObject({
      source: '10.96.0.50:80',
      destination: '10.244.1.20:40000',
    })
  })

  test('pod traffic to the internet is assumed to be masqueraded, and the assumption is reported', () => {
    const traced = walk(plain, 'shop/a', '8.8.8.8:443')
    expect(traced.request.targets).toEqual([{ address: '8.8.8.8:443', share: 1 }])
    expect(traced.findings.map(({ code }) => code)).toEqual(['path.assumed-masquerade'])
    expect(rows(traced)).toEqual([
      'n1 tcp      6 60 SYN_RECV src=10.244.1.10 dst=8.8.8.8 sport=40000 dport=443 src=8.8.8.8 dst=192.168.1.1 sport=443 dport=40000 mark=0 use=1',
    ])
    expect(traced.reply?.verdict.because[0].code).toBe('path.answered')
  })

  test('destinations that ip-masq-agent excludes keep the pod’s address', () => {
    const config = 'nonMasqueradeCIDRs: [8.8.8.0/24]'
    const meta = { namespace: 'kube-system', name: 'ip-masq-agent' }
    const agent = { apiVersion: 'v1', kind: 'ConfigMap', metadata: meta, data: { config } }
    const own = context({ datapath, objects: [agent] })
    expect(walk(own, 'shop/a', '8.8.8.8:443').request.steps.at(-1)?.packet.source).toBe('10.244.1.10:40000')
    expect(walk(own, 'shop/a', '8.8.4.4:443').request.steps.at(-1)?.packet.source).toBe('192.168.1.1:40000')
    expect(walk(own, 'shop/a', '8.8.4.4:443').findings).toEqual([])
  })

  test('a node port without a local backend is forwarded to another node with SNAT', () => {
    const traced = walk(plain, '198.51.100.7', '192.168.1.3:30080', { backend: '10.244.1.20:8080' })
    expect(traced.request.steps.at(-1)?.packet.source).toMatch(/^192\.168\.1\.3:/)
    expect(steps(traced.reply).filter((one) => one.includes('becomes'))).toEqual([
      'n3 PREROUTING: destination becomes 198.51.100.7:40000',
      'n3 POSTROUTING: source becomes 192.168.1.3:30080',
    ])
    expect(traced.reply?.verdict.because[0].code).toBe('path.answered')
  })

  test('with externalTrafficPolicy Local, the client IP is preserved, and a node without endpoints drops the packet', () => {
    const local = context({ datapath, objects: [web({ externalTrafficPolicy: 'Local' })] })
    const right = walk(local, '198.51.100.7', '192.168.1.1:30080')
    expect(right.request.steps.at(-1)?.packet).toMatchObject({
      source: '198.51.100.7:40000',
      destination: '10.244.1.20:8080',
    })
    expect(right.reply?.steps.at(-1)?.packet.source).toBe('192.168.1.1:30080')
    const wrong = walk(local, '198.51.100.7', '192.168.1.3:30080')
    expect(wrong.request.verdict.kind).toBe('dropped')
    expect(steps(wrong.request).at(-1)).toBe('n3 INPUT: dropped')
    expect(wrong.reply).toBeUndefined()
    expect(wrong.after).toEqual([])
  })

  test('with externalTrafficPolicy Local, load balancer traffic enters at a node with a backend by default', () => {
    const status = { loadBalancer: { ingress: [{ ip: '203.0.113.9' }] } }
    const balanced = {
      ...web({ type: 'LoadBalancer', externalTrafficPolicy: 'Local', selector: { app: 'web' } }),
      status,
    }
    const one = context({ datapath, objects: [balanced, pod('shop/b', { app: 'other' }, { ip: '10.244.1.20' })] })
    const traced = walk(one, '198.51.100.7', '203.0.113.9:80')
    expect(steps(traced.request)[0]).toBe('world wire: to node n2')
    expect(traced.request.targets).toEqual([{ address: '10.244.2.30:8080', share: 1 }])
    expect(traced.reply?.steps.at(-1)?.packet.source).toBe('203.0.113.9:80')
    expect(walk(one, '198.51.100.7', '203.0.113.9:80', { entryNode: 'n3' }).request.verdict.kind).toBe('dropped')
  })

  test('a client with session affinity returns to the same backend', () => {
    const service = web({ sessionAffinity: 'ClientIP' })
    const first = walk(context({ datapath, objects: [service] }), 'shop/a', '10.96.0.50:80', {
      backend: '10.244.2.30:8080',
    })
    const remembered = first.after.filter(({ table }) => table !== 'conntrack')
    expect(remembered).toHaveLength(1)
    const again = walk(context({ datapath, objects: [service], setting: { remembered } }), 'shop/a', '10.96.0.50:80')
    expect(again.request.targets).toEqual([{ address: '10.244.2.30:8080', share: 1 }])
    const other = walk(context({ datapath, objects: [service], setting: { remembered } }), 'shop/b', '10.96.0.50:80')
    expect(other.request.targets).toHaveLength(2)
  })

  test('a Service without endpoints is rejected and creates no conntrack entry', () => {
    const traced = walk(context({ datapath, objects: [web({ selector: { app: 'none' } })] }), 'shop/a', '10.96.0.50:80')
    expect(traced.request.verdict.kind).toBe('rejected')
    expect(steps(traced.request).at(-1)).toBe('n1 FORWARD: rejected')
    expect(traced.after).toEqual([])
  })

  test('a host process’s connection to a ClusterIP gets DNAT in OUTPUT, and its reply is restored in INPUT', () => {
    const traced = walk(plain, 'node/n1', '10.96.0.50:80')
    expect(steps(traced.request)[1]).toBe('n1 OUTPUT: DNAT to 10.244.1.20:8080 (50 %)')
    expect(steps(traced.reply)).toContain('n1 INPUT: source becomes 10.96.0.50:80')
    expect(traced.reply?.verdict.because[0].code).toBe('path.answered')
  })

  test('a policy that denies all or only some backends of a Service makes the path denied', () => {
    const only = networkPolicy('shop/web', {
      podSelector: { matchLabels: { app: 'web' } },
      ingress: [{ from: [{ podSelector: { matchLabels: { app: 'web' } } }] }],
    })
    const denied = walk(context({ datapath, objects: [web(), only] }), 'shop/a', '10.96.0.50:80')
    expect(denied.request.verdict.kind).toBe('denied')
    expect(denied.request.verdict.because[0]).toMatchObject({
      code: 'path.policy-denied',
      object: { kind: 'NetworkPolicy', name: 'web' },
    })
    const shut = networkPolicy('shop/out', { podSelector: { matchLabels: { app: 'client' } }, egress: [] })
    const policyTypes = walk(context({ datapath, objects: [web(), shut] }), 'shop/a', '10.244.2.30:8080')
    expect(policyTypes.request.verdict.kind).toBe('allowed')
    const closed = pod('shop/c', { app: 'web', closed: 'yes' }, { ip: '10.244.2.30', nodeName: 'n2' })
    const some = networkPolicy('shop/some', { podSelector: { matchLabels: { closed: 'yes' } }, ingress: [] })
    const half = walk(context({ datapath, objects: [web(), closed, some] }), 'shop/a', '10.96.0.50:80')
    expect(half.request.verdict.kind).toBe('denied')
    expect(half.request.verdict.because.map((one) => one.sentence.split(':')[0])).toEqual([
      '50 % of connections',
      '50 % of connections',
    ])
    expect(half.request.targets).toEqual([{ address: '10.244.1.20:8080', share: 0.5 }])
  })

  test('a tracked connection keeps its backend even after that pod is deleted', () => {
    const text =
      'tcp 6 431999 ESTABLISHED src=10.244.1.10 dst=10.96.0.50 sport=40000 dport=80 src=10.244.2.99 dst=10.244.1.10 sport=8080 dport=40000 [ASSURED] mark=0 use=1'
    const conntrack = new Map([['n1', parseConntrackLines(text).entries]])
    const traced = walk(context({ datapath, setting: { conntrack } }), 'shop/a', '10.96.0.50:80')
    expect(traced.request.verdict.because[0].code).toBe('path.no-holder')
    expect(traced.before.map(({ isNew }) => isNew)).toEqual([false])
    expect(sentence(traced)).toContain('10.244.2.99')
  })

  test('a pod answers an echo request, and a ClusterIP does not', () => {
    const traced = walk(plain, 'shop/a', '10.244.2.30', { protocol: 'ICMP', sourcePort: 7 })
    expect(traced.reply?.verdict.because[0].code).toBe('path.answered')
    expect(rows(traced)[0]).toBe(
      'n1 icmp     1 30 src=10.244.1.10 dst=10.244.2.30 type=8 code=0 id=7 src=10.244.2.30 dst=10.244.1.10 type=0 code=0 id=7 mark=0 use=1',
    )
    expect(walk(plain, 'shop/a', '10.96.0.50', { protocol: 'ICMP' }).request.verdict.kind).not.toBe('allowed')
  })
})

describe.each(['iptables', 'nftables'] as const)('IPv6, %s mode', (datapath) => {
  const six = (name: string, ip: string, range: string) => ({
    ...node(name, ip),
    spec: { podCIDRs: [range] },
  })
  const objects = [
    six('n1', 'fd00:192::1', 'fd00:10:1::/64'),
    six('n2', 'fd00:192::2', 'fd00:10:2::/64'),
    pod('shop/a', { app: 'client' }, { ip: 'fd00:10:1::a' }),
    pod('shop/b', { app: 'other' }, { ip: 'fd00:10:1::b' }),
    pod('shop/c', { app: 'web' }, { ip: 'fd00:10:2::c', nodeName: 'n2' }),
    web({ clusterIP: 'fd00:96::50', ipFamilies: ['IPv6'] }),
  ]
  const settings = { detectLocal: { kind: 'ClusterCIDR', cidrs: ['fd00:10::/32'] } } as const
  const one = context({ datapath, objects, setting: { settings } })

  test('a ClusterIP and a node port work in both directions', () => {
    const inside = walk(one, 'shop/a', '[fd00:96::50]:80')
    expect(inside.request.targets).toEqual([{ address: '[fd00:10:2::c]:8080', share: 1 }])
    expect(inside.reply?.verdict.because[0].code).toBe('path.answered')
    expect(rows(inside)[0]).toBe(
      'n1 tcp      6 60 SYN_RECV src=fd00:10:1::a dst=fd00:96::50 sport=40000 dport=80 src=fd00:10:2::c dst=fd00:10:1::a sport=8080 dport=40000 mark=0 use=1',
    )
    const outside = walk(one, '2001:db8::7', '[fd00:192::1]:30080')
    expect(outside.request.steps.at(-1)?.packet.source).toMatch(/^\[fd00:192::1\]:\d+$/)
    expect(outside.reply?.verdict.because[0].code).toBe('path.answered')
  })
})

test('an unused ClusterIP port is dropped in iptables mode and rejected in nftables mode', () => {
  const of = (datapath: 'iptables' | 'nftables') =>
    walk(context({ datapath }), 'shop/a', '10.96.0.50:81').request.verdict
  expect(of('iptables')).toMatchObject({ kind: 'dropped', because: [{ code: 'path.no-rule' }] })
  expect(of('nftables').kind).toBe('rejected')
})

test('the path is unknown for a pod whose node is not in the input', () => {
  const { cluster } = context().setting
  const { nodeName: _, ...lost } = cluster.pods.get('shop/c') as Pod
  const one = context({ setting: { cluster: { ...cluster, pods: new Map(cluster.pods).set('shop/c', lost) } } })
  expect(walk(one, 'shop/a', '10.244.2.30:80').request.verdict).toMatchObject({
    kind: 'unknown',
    because: [{ code: 'path.unknown-node' }],
  })
  expect(walk(one, 'shop/c', '10.244.1.10:80').request.verdict.kind).toBe('unknown')
})

test('a packet to an unused IP of a pod CIDR is dropped because no pod owns it', () => {
  const { verdict } = walk(context(), 'shop/a', '10.244.2.99:80').request
  expect(verdict).toMatchObject({ kind: 'dropped', because: [{ code: 'path.no-holder' }] })
})

test('a pod’s traffic to itself stays local, but leaves the pod when sent through its Service', () => {
  const denyAll = networkPolicy('shop/deny', { podSelector: {}, policyTypes: ['Ingress', 'Egress'] })
  const one = context({ objects: [web(), denyAll] })
  for (const target of ['10.244.1.20:8080', '127.0.0.1:8080']) {
    const traced = walk(one, 'shop/b', target)
    expect(traced.request.verdict).toMatchObject({ kind: 'allowed', because: [{ code: 'path.kept-in-pod' }] })
    expect([steps(traced.request), steps(traced.reply), rows(traced)]).toEqual([
      ['n1 shop/b loopback: stayed in the pod'],
      ['n1 shop/b loopback: stayed in the pod'],
      [],
    ])
  }
  const hairpin = walk(one, 'shop/b', '10.96.0.50:80', { backend: '10.244.1.20:8080' })
  expect(steps(hairpin.request)).toContain('n1 shop/b pod: delivered (50 %)')
})

test('multicast and broadcast paths are unknown', () => {
  const { verdict } = walk(context(), 'shop/a', '224.0.0.251:5353', { protocol: 'UDP' }).request
  expect(verdict).toMatchObject({ kind: 'unknown', because: [{ code: 'path.many-receivers' }] })
})

test('Cilium policies are not evaluated on kube-proxy paths, and that is reported', () => {
  const policy = {
    apiVersion: 'cilium.io/v2',
    kind: 'CiliumNetworkPolicy',
    metadata: { namespace: 'shop', name: 'deny' },
    spec: { endpointSelector: {}, ingress: [{}] },
  }
  const { request, findings } = walk(context({ objects: [web(), policy] }), 'shop/a', '10.244.1.20:8080')
  expect([request.verdict.kind, findings.map(({ code }) => code)]).toEqual(['allowed', ['path.cilium-policies']])
})

test('a hostPort leads to its pod, and is unknown for a pod of another node, which the plugin may masquerade', () => {
  const one = pod('shop/h', { app: 'h' }, { ip: '10.244.1.40' })
  const containers = [{ name: 'main', image: 'h', ports: [{ containerPort: 80, hostPort: 8088 }] }]
  const held = { ...one, spec: { ...(one.spec as object), containers } }
  const far = pod('shop/far', { app: 'far' }, { ip: '10.244.2.40', node: 'node-b' })
  const request = context({ objects: [web(), held, far] })
  expect(walk(request, '198.51.100.7', '192.168.1.1:8088').request.targets).toEqual([
    { address: '10.244.1.40:80', share: 1 },
  ])
  expect(walk(request, '10.244.2.40', '192.168.1.1:8088').request.verdict).toMatchObject({
    kind: 'unknown',
    because: [{ code: 'path.host-port' }],
  })
  expect(walk(request, '198.51.100.7', '192.168.1.2:8088').request.verdict.kind).toBe('allowed')
})
