/** What `explain`, `check`, `policy eval` and `path` say about a call to an address that a node translates. */
import { expect, test } from 'vitest'
import { stock, till, withScratch } from '../support/cilium-shop'
import {
  addresses,
  type EntranceCluster,
  entranceCluster,
  networkPolicy,
  outsideClient,
  podsOf,
} from '../support/entrance-cluster'

const balancer = addresses['a load balancer']
const besideProxy = 'Cilium with a tunnel beside kube-proxy'
const narrow = networkPolicy(stock, {
  ingress: [{ from: [podsOf(till), { ipBlock: { cidr: '198.51.100.0/24' } }], ports: [{ port: stock.port }] }],
})

const toPods = networkPolicy(till, { policyTypes: ['Egress'], egress: [{ to: [{ namespaceSelector: {} }] }] })

function commandsFor(cluster: EntranceCluster, ...policies: readonly object[]) {
  const { run } = withScratch({ 'cluster.yaml': [...entranceCluster(cluster), ...policies] })
  return (line: string) => run(`${line} --from @cluster.yaml`)
}

test.each([
  `explain store/till ${balancer}`,
  `policy eval store/till ${balancer}`,
  'check',
  `path store/till ${balancer}`,
])('%s names the policy, and the node as the source of a call to the own load balancer', async (line) => {
  const { code, text } = await commandsFor({ platform: 'Calico with iptables', address: balancer }, narrow)(line)
  expect(text).toMatch(/NetworkPolicy store\/stock isolates .* no rule allows TCP 7000 from node n1/)
  expect(code).toBe(1)
})

test('the denial of a declared call to the load balancer is not that of the ClusterIP', async () => {
  const run = commandsFor({ platform: 'Calico with iptables', address: balancer }, narrow)
  expect((await run('explain store/till store/svc/stock')).text).toMatch(/^OK /)
})

test.each(['explain', 'policy eval', 'path'])('%s says at which nodes an external call fails', async (command) => {
  const { code, text } = await commandsFor(
    { platform: besideProxy },
    narrow,
  )(`${command} ${outsideClient} store/svc/stock`)
  expect(text).toMatch(/t fails if it enters at n1 and n3, and works if it enters at n2/)
  expect(code).toBe(1)
})

test('path follows only the node that the user names', async () => {
  const { code, text } = await commandsFor(
    { platform: besideProxy },
    narrow,
  )(`path ${outsideClient} ${balancer} --node n2`)
  expect(text).toContain('kube-proxy masquerades it')
  expect(code).toBe(0)
})

test('with externalTrafficPolicy Local, the policy sees the external client', async () => {
  const run = commandsFor({ platform: besideProxy, service: { externalTrafficPolicy: 'Local' } }, narrow)
  expect((await run(`explain ${outsideClient} ${balancer}`)).code).toBe(0)
  expect((await run(`explain 203.0.113.9 ${balancer}`)).text).toMatch(/^FAIL .* no rule allows .*203\.0\.113\.9/)
})

test.each([
  [besideProxy, 1],
  ['Cilium with a tunnel', 0],
] as const)('with %s, a client that may call every pod exits with %i for a node port', async (platform, status) => {
  const { code, text } = await commandsFor({ platform }, toPods)('explain store/till 172.20.0.1:31000')
  expect(text).toMatch(status === 0 ? /^OK / : /NetworkPolicy store\/till isolates .* TCP 31000 to node n1/)
  expect(code).toBe(status)
})

test.each([
  ['the AWS VPC CNI', 1],
  ['Calico with iptables', 0],
] as const)(
  'with %s, a client that may call every pod exits with %i for the load balancer',
  async (platform, status) => {
    const { code, text } = await commandsFor({ platform }, toPods)(`explain store/till ${balancer}`)
    expect(text).toMatch(status === 0 ? /^OK / : /NetworkPolicy store\/till isolates .* 203\.0\.113\.200/)
    expect(code).toBe(status)
  },
)

test('internalTrafficPolicy is not the cause for an external client', async () => {
  const run = commandsFor({ platform: 'Calico with iptables', service: { internalTrafficPolicy: 'Local' } }, narrow)
  const { causes } = JSON.parse((await run(`explain ${outsideClient} 192.0.2.37:7000 -o json`)).out).verdict
  expect(causes).toMatchObject([
    { status: 'failed', finding: { code: 'check.dependency-blocked' } },
    { status: 'ok', title: 'A fault of other clients', finding: { code: 'explain.no-local-endpoint' } },
  ])
})

test('a host port keeps the address of an external client', async () => {
  const run = commandsFor({ platform: 'Calico with iptables' }, narrow)
  const target = addresses['a host port']
  expect((await run(`path ${outsideClient} ${target} --reply`)).text).toMatch(
    /^ALLOWED .* the portmap plugin is assumed/,
  )
  expect((await run(`policy eval 203.0.113.9 ${target}`)).code).toBe(1)
  expect((await run(`explain store/till ${target}`)).code).toBe(3)
})

test('without a known datapath, a result that depends on it is unknown', async () => {
  const objects = entranceCluster({ platform: 'Calico with iptables' }).filter(
    (object) => !/"(?:calico-node|kube-proxy)"/.test(JSON.stringify(object)),
  )
  const { run } = withScratch({ 'cluster.yaml': [...objects, narrow] })
  const { code, text } = await run(`policy eval store/till ${balancer} --from @cluster.yaml`)
  expect(text).toContain('other addresses under kube-proxy than under Cilium')
  expect(code).toBe(3)
})
