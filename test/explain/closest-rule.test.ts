/** A denial names the rule that fails in only one part, and proposes to correct it first. */
import { expect, test } from 'vitest'
import { ciliumPolicy, deployment, ledger, platform, stock, till, withScratch } from '../support/cilium-shop'
import { networkPolicy, podsOf } from '../support/entrance-cluster'

const front = { ...till, labels: { ...till.labels, tier: 'front' } }
const from = (...peers: readonly object[]) => ({ ingress: [{ from: peers }] })
const ciliumFrom = (matchLabels: object) => ({ ingress: [{ fromEndpoints: [{ matchLabels }] }] })
const everywhere = networkPolicy(till, {
  policyTypes: ['Egress'],
  egress: [{ to: [{ ipBlock: { cidr: '0.0.0.0/0' } }] }],
})

async function explain(policy: object, server: string, flags: string, command = 'explain') {
  const apps = [front, stock, ledger].flatMap((one) => deployment(one))
  const { run } = withScratch({ 'cluster.yaml': [...platform({ labels: 'app k8s-app' }), ...apps, policy] })
  return run(`${command} store/till ${server} --from @cluster.yaml${flags}`)
}

const [toStock, toLedger, plain] = ['10.43.2.5:7000', '10.43.2.6:5432', ' --semantics k8s']

test.each([
  [
    'a label that Cilium ignores',
    ciliumPolicy(stock, ciliumFrom({ tier: 'front' })),
    toStock,
    '',
    'Cilium leaves tier out of identities',
  ],
  ['a range under Cilium', everywhere, toStock, '', 'under Cilium an address range matches no pod'],
  [
    'a Cilium selector without a namespace',
    ciliumPolicy(ledger, ciliumFrom(till.labels)),
    toLedger,
    '',
    'only pods of namespace books',
  ],
  [
    'a misspelled label under Cilium',
    ciliumPolicy(stock, ciliumFrom({ app: 'til' })),
    toStock,
    '',
    'it requires app=til, but the pod has app=till',
  ],
  [
    'a podSelector without a namespace',
    networkPolicy(ledger, from(podsOf(till))),
    toLedger,
    plain,
    'without a namespaceSelector',
  ],
  [
    'a namespace label',
    networkPolicy(ledger, from({ ...podsOf(till), namespaceSelector: { matchLabels: { name: 'store' } } })),
    toLedger,
    plain,
    'name=store is required, but it has no label name',
  ],
  [
    'a label that no pod has',
    networkPolicy(stock, from({ podSelector: { matchLabels: { app: 'register' } } })),
    toStock,
    plain,
    'app=register is required',
  ],
  [
    'a port',
    networkPolicy(stock, { ingress: [{ from: [podsOf(till)], ports: [{ port: 80 }] }] }),
    toStock,
    plain,
    'allows only TCP 80',
  ],
])('%s', async (_title, policy, server, flags, why) => {
  for (const command of ['explain', 'policy eval']) {
    const { code, text } = await explain(policy, server, flags, command)
    expect(text).toMatch(
      /he closest rule is \w+ \S+ spec\.(?:in|e)gress\[0\]: .* Fix in \w+ \S+ spec\.(?:in|e)gress\[0\], /,
    )
    expect(text).toContain(why)
    expect(code).toBe(1)
  }
})

test.each([
  ['is for other pods', networkPolicy(stock, from(podsOf(stock)))],
  [
    'fails in two parts',
    networkPolicy(stock, {
      ingress: [{ from: [{ podSelector: { matchLabels: { app: 'til' } } }], ports: [{ port: 80 }] }],
    }),
  ],
  [
    'is for DNS',
    networkPolicy(till, { policyTypes: ['Egress'], egress: [{ ports: [{ port: 53, protocol: 'UDP' }] }] }),
  ],
])('a rule that %s is not the closest one', async (_title, policy) => {
  const { code, text } = await explain(policy, toStock, plain)
  expect(text).not.toContain('closest rule')
  expect(code).toBe(1)
})
