/** Under a handwritten default deny, DNS has ordinary lines or handwritten rules. A pattern with `*` still leaves it out. */
import { expect, test } from 'vitest'
import { statedCluster } from '../support/stated-cluster'

type Shop = ReturnType<typeof statedCluster>

const access = 'policies/shop/portolan-access.txt'
const objects = ['--from', './cluster.yaml']
const dnsOfWeb = 'allow shop/web -> kube-system/k8s-app=kube-dns:53/UDP'
const ofWeb = 'policies/shop/shop.web-deployment.networkpolicy.yaml'

function writePolicy(shop: Shop, name: string, spec: string): void {
  const head = `apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: ${name}, namespace: shop}`
  shop.write(`policies/shop/${name}.yaml`, `${head}\nspec: ${spec}\n`)
}

async function closedByHand(dnsPeer?: string): Promise<Shop> {
  const shop = statedCluster({ workloads: ['shop/web', 'shop/api'], calls: [['shop/web', 'shop/api', 8080]] })
  writePolicy(shop, 'deny', '{podSelector: {}, policyTypes: [Ingress, Egress]}')
  const egress = `[{to: [${dnsPeer}], ports: [{port: 53, protocol: UDP}, {port: 53}]}]`
  if (dnsPeer)
    writePolicy(shop, 'dns', `{podSelector: {matchLabels: {app: web}}, policyTypes: [Egress], egress: ${egress}}`)
  await shop.review('-n', 'shop', '--allow', 'usual')
  return shop
}

test.for([
  ['block', objects],
  ['block', []],
  ['remove', objects],
] as const)('policy %s %j keeps the lines for DNS', async ([verb, flags]) => {
  const shop = await closedByHand()
  expect(await shop.run('policy', verb, 'shop/web', '*', './policies', ...flags)).toMatchObject({ code: 0 })
  expect(shop.read(access)).toContain(dnsOfWeb)
  expect(shop.read(ofWeb)).toContain('kube-dns')
  expect(shop.read(ofWeb)).not.toContain('8080')
  expect((await shop.run('policy', 'compile', './policies', '--check', ...flags)).code).toBe(0)
  expect((await shop.review('-n', 'shop')).codes).not.toContain('connection-admitted')
})

test('a typed denial keeps the rule for DNS, unless it names that port', async () => {
  const shop = await closedByHand()
  const lines = shop.read(access)
  shop.write(access, `${lines}deny shop/web -> *\n`)
  expect((await shop.run('policy', 'compile', './policies')).code).toBe(0)
  expect(shop.read(ofWeb)).toContain('kube-dns')
  shop.write(access, `${lines}deny shop/web -> *:53/UDP\n`)
  await shop.run('policy', 'compile', './policies')
  expect(shop.read(ofWeb)).not.toContain('UDP')
})

const kubeSystem = 'namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}'

test.for([
  ['its pods', `{${kubeSystem}, podSelector: {matchLabels: {k8s-app: kube-dns}}}`, 0],
  ['its label in any namespace', '{namespaceSelector: {}, podSelector: {matchLabels: {k8s-app: kube-dns}}}', 0],
  ['all of kube-system, which is a conflict', `{${kubeSystem}}`, 1],
] as const)('policy block keeps a handwritten rule for DNS that has %s', async ([, peer, code]) => {
  const shop = await closedByHand(peer)
  const before = shop.read('policies/shop/dns.yaml')
  const result = await shop.run('policy', 'block', 'shop/web', '*', './policies')
  expect([result.code, shop.read('policies/shop/dns.yaml')], result.out + result.err).toEqual([code, before])
})
