/** A pod's call to the node port of another node, which Calico and Flannel can masquerade. */
import { expect, test } from 'vitest'
import { object, stock, till, withScratch } from '../support/cilium-shop'
import { addresses, daemonSet, entranceCluster, networkPolicy, podsOf } from '../support/entrance-cluster'

const calicoObject = (kind: string, name: string, spec: object): object =>
  object('crd.projectcalico.org/v1', kind, name, { spec })
const pool = (natOutgoing: boolean): object => calicoObject('IPPool', 'pods', { cidr: '10.42.0.0/16', natOutgoing })
const flannel = (...args: readonly string[]): readonly object[] =>
  daemonSet('kube-flannel', [{ name: 'kube-flannel', image: 'flannel:v0.27.0', args }])

/** With Calico's agent, Flannel is Canal, which enforces policies. */
const plugins = {
  natOutgoing: [pool(true)],
  'no natOutgoing': [pool(false)],
  'natOutgoing that spares the nodes': [
    pool(true),
    calicoObject('FelixConfiguration', 'default', { natOutgoingExclusions: 'IPPoolsAndHostIPs' }),
  ],
  'a pool for the nodes': [pool(true), calicoObject('IPPool', 'nodes', { cidr: '172.20.0.0/24', disabled: true })],
  'no IPPool': [],
  '--ip-masq': flannel('--ip-masq', '--kube-subnet-mgr'),
  'Flannel without the flag': flannel('--kube-subnet-mgr'),
} as const

const nodes = { ipBlock: { cidr: '172.20.0.0/24' } }
const rules = {
  'the pod': [networkPolicy(stock, { ingress: [{ from: [podsOf(till)] }] })],
  'the nodes': [networkPolicy(stock, { ingress: [{ from: [nodes] }] })],
  both: [networkPolicy(stock, { ingress: [{ from: [podsOf(till), nodes] }] })],
  nobody: [networkPolicy(stock, { policyTypes: ['Ingress'] })],
  everyone: [],
} as const

function commandsFor(
  plugin: keyof typeof plugins,
  rule: keyof typeof rules,
  address: string,
  externalTrafficPolicy = 'Local',
) {
  const cluster = entranceCluster({ platform: 'Calico with iptables', address, service: { externalTrafficPolicy } })
  const { run } = withScratch({ 'cluster.yaml': [...cluster, ...plugins[plugin], ...rules[rule]] })
  return (line: string) => run(`${line} --from @cluster.yaml`)
}

// The client runs on n1, and the only backend on n2.
test.each([
  ['natOutgoing', 'the pod', 'n2', 1],
  ['natOutgoing', 'the nodes', 'n2', 0],
  ['natOutgoing', 'everyone', 'n3', 1],
  ['natOutgoing', 'the pod', 'n1', 0],
  ['--ip-masq', 'the pod', 'n2', 1],
  ['no natOutgoing', 'the pod', 'n2', 0],
  ['no natOutgoing', 'everyone', 'n3', 0],
  ['natOutgoing that spares the nodes', 'the pod', 'n2', 0],
  ['a pool for the nodes', 'the pod', 'n2', 0],
  ['no IPPool', 'the pod', 'n2', 3],
  ['no IPPool', 'the nodes', 'n2', 3],
  ['no IPPool', 'both', 'n2', 0],
  ['no IPPool', 'nobody', 'n2', 1],
  ['no IPPool', 'everyone', 'n3', 3],
  ['Flannel without the flag', 'the pod', 'n2', 3],
] as const)('with %s, a server that allows %s, and the node port of %s, the status is %i', async (...row) => {
  const [plugin, rule, node, status] = row
  const address = addresses[`a node port of ${node}`]
  const run = commandsFor(plugin, rule, address)
  for (const command of ['path', 'policy eval', 'explain']) {
    const { code, text } = await run(`${command} store/till ${address}`)
    expect(code, text).toBe(status)
    if (status === 3) expect(text).toContain('depends on whether the pod’s node masquerades')
  }
  const { text } = await run('check')
  expect(text.includes('STOCK_URL refers to'), text).toBe(status === 1)
  expect(text.includes('depends on whether the pod’s node masquerades'), text).toBe(status === 3)
})

test('path shows the masquerading, and the reply finds its way back', async () => {
  const address = addresses['a node port of n2']
  const { code, text } = await commandsFor(
    'natOutgoing',
    'the nodes',
    address,
  )(`path store/till ${address} --reply -o wide`)
  expect(text).toContain('IPPool pods has natOutgoing')
  expect(code, text).toBe(0)
})

test('with externalTrafficPolicy Cluster, the result does not depend on the IPPool', async () => {
  const address = addresses['a node port of n3']
  const run = commandsFor('no IPPool', 'the nodes', address, 'Cluster')
  for (const command of ['path', 'policy eval', 'explain'])
    expect((await run(`${command} store/till ${address}`)).code).toBe(0)
})
