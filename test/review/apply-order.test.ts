/** In which order a review applies two policies that each allow a part of one connection, or may allow it. */
import { expect, test } from 'vitest'
import { finishReview } from '../simulation/finish-review'
import { runPrintedCommands } from '../simulation/run-printed-commands'
import { call, hosts, reviewed } from '../simulation/small-shop'
import type { Host } from '../simulation/world'
import { outside, policy, reviewer, workload } from '../support/review'

const node = (name: string, address: string): string =>
  `---\napiVersion: v1\nkind: Node\nmetadata: {name: ${name}}\nstatus: {addresses: [{type: InternalIP, address: ${address}}]}\n`
const addresses = ['192.168.10.11', '192.168.10.12']

/** The review of `pay/web`, which both nodes call. Each argument is the pod selector and the blocks of one policy. */
function orderOf(...policies: [selector: string, blocks: string[]][]): string {
  const files = policies.map(([selector, blocks], at) => {
    const peers = blocks.map((block) => `{ipBlock: {cidr: ${block}/32}}`).join(', ')
    const spec = `podSelector: ${selector}\npolicyTypes: [Ingress]\ningress: [{from: [${peers}], ports: [{port: 443}]}]`
    return [`nodes-${at}.yaml`, policy(`nodes-${at}`, spec)]
  })
  const { run } = reviewer({
    flows: addresses.map((address) => outside('web', 'INGRESS', address)),
    objects: workload('web') + addresses.map((address, at) => node(`node-${at}`, address)).join(''),
    files: Object.fromEntries(files),
  })
  const result = run({ allow: run().items.map(({ id }) => id) })
  expect(result.status).toBe('ready')
  return result.everyPod
}

const web = '{matchLabels: {app: web}}'

test('two policies that each allow every address need no trial', () => {
  expect(orderOf([web, addresses], [web, addresses])).toBe('last')
})

test('two policies that each allow one address are applied under a trial', () => {
  expect(orderOf([web, [addresses[0]]], [web, [addresses[1]]])).toBe('on-trial')
})

test('a policy that leaves one address to a rule for every pod is applied under a trial', () => {
  expect(orderOf([web, [addresses[0]]], ['{}', [addresses[1]]])).toBe('on-trial')
})

test.each(['eks-auto', 'cilium'] as const)(
  'on %s, a rule for a name does not replace the rule for an address that moves to the default deny',
  async (platform) => {
    const pay: Host = { id: 'pay', kind: 'outside', name: 'api.pay.example.com', addresses: ['52.10.4.9'] }
    const shop = await reviewed({
      platform,
      hosts: [...hosts, pay],
      calls: [call('shop/web', 'office', 443), call('shop/web', 'pay', 443)],
    })
    await finishReview(shop, 'items')
    shop.applied = shop.policies()
    shop.pass(1)
    await shop.refresh()
    expect(await shop.decide('--allow', 'shop/* -> 10.30.0.0/24:*')).toBeUndefined()

    await runPrintedCommands(shop)
    const { out } = await shop.run('policy', 'review', './policies', '-A', ...shop.inputs)

    expect(out).toContain('kubectl apply -l portolan.dev/default-deny')
  },
)
