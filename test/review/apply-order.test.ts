/** The next step for files whose policies have no safe order: `policy apply` has a bridge, and a merge gets a trial. */
import { expect, test } from 'vitest'
import { finishReview } from '../simulation/finish-review'
import { runPrintedCommands } from '../simulation/run-printed-commands'
import { call, hosts, reviewed } from '../simulation/small-shop'
import type { Host } from '../simulation/world'
import { shop as statedShop } from '../support/stated-cases'
import { statedCluster } from '../support/stated-cluster'

const unwrapped = (text: string): string => text.replaceAll(/\s+/g, ' ')

/** A closed shop whose policies are applied. With `isOfFlux`, they have the label of a Kustomization. */
async function appliedShop(isOfFlux: boolean) {
  const cluster = statedCluster(statedShop)
  await cluster.close()
  const { out } = await cluster.run('policy', 'print', './policies')
  const label = isOfFlux ? '    kustomize.toolkit.fluxcd.io/name: apps\n' : ''
  cluster.write('applied.yaml', out.replaceAll(/^ {2}labels:\n/gm, `$&${label}`))
  return cluster
}

test('a merge that moves a rule is offered a trial first, and one that only adds a rule is not', async () => {
  const { print, path } = await appliedShop(true)
  const added = await print('--from', './applied.yaml', '--allow', 'shop/web -> 198.51.100.20:443')
  expect(unwrapped(added.out)).toContain('Merge the files into Git, for Kustomization apps')
  expect(added.out).not.toContain('--trial')
  const moved = unwrapped((await print('--from', './applied.yaml', '--allow', 'shop/* -> shop/*:*')).out)
  expect(moved).toMatch(/can cut an allowed call for a moment.* deploy the baseline in a commit of its own/)
  expect(moved).toContain(`portolan policy apply ${path('policies')} -n shop --trial 1d End the trial`)
})

test('the same change needs no trial if policy apply deploys it', async () => {
  const { print } = await appliedShop(false)
  const { out } = await print('--from', './applied.yaml', '--allow', 'shop/* -> shop/*:*')
  expect(out).toMatch(/^Apply +portolan policy apply \S+ -n shop$/m)
  expect(out).not.toContain('--trial')
})

test('policy allow prints that command for the changed namespaces', async () => {
  const { run, path } = await appliedShop(false)
  const { out } = await run('policy', 'allow', 'shop/web', '198.51.100.20:443', './policies')
  expect(out).toContain(`portolan policy apply ${path('policies')} -n shop\n`)
})

test('a review without a record names an applied policy that the files have lost', async () => {
  const { run, read, write } = await appliedShop(false)
  write(
    'left.yaml',
    read('applied.yaml')
      .split('---\n')[1]
      .replace(/^ {2}name: .*/m, '  name: left'),
  )
  const inputs = ['cluster', 'applied', 'left'].flatMap((name) => ['--from', `./${name}.yaml`])
  expect(unwrapped((await run('policy', 'review', './policies', '-A', ...inputs)).out)).toMatch(
    /no longer in the files: NetworkPolicy \w+\/left/,
  )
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

    expect(out).toContain('portolan policy apply')
  },
)
