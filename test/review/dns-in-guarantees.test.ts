/** Cluster DNS is part of a guarantee only if the guarantee names it, or its port. */
import { expect, test } from 'vitest'
import { defaultDenyOf } from '../simulation/session'
import { call, reviewed } from '../simulation/small-shop'

test.each([
  ['*/k8s-app=*', 'holds'],
  ['*/k8s-app=*:53/UDP', 'violated'],
  ['*/k8s-app=kube-dns', 'violated'],
])('with only a rule for DNS, a guarantee about %s has the status %s', async (server, status) => {
  const shop = await reviewed({ calls: [call('shop/web', 'kube-system/kube-dns', 53)] })
  await shop.decide('--allow', 'usual')
  expect(await shop.decide('--never', `shop/web -> ${server}`)).toBeUndefined()
  expect(shop.review.summary.patterns.guarantees).toMatchObject([{ status }])
})

test.each([
  ['*:*', 0],
  ['kube-system/*', 0],
  ['*:53/UDP', 1],
  ['kube-system/kube-dns', 1],
])('with a line for DNS, a guarantee about %s gives policy print the status %i', async (server, code) => {
  const shop = await reviewed({
    calls: [call('shop/web', 'kube-system/kube-dns', 53)],
    policies: [{ ...defaultDenyOf('shop'), spec: { podSelector: {}, policyTypes: ['Egress'] } }],
  })
  await shop.decide('--allow', 'usual')
  expect(shop.read('policies/shop/portolan-access.txt')).toContain('allow shop/web -> kube-system/kube-dns:53')
  shop.write('policies/portolan-decisions.txt', `never shop/web -> ${server}\n`)
  expect(await shop.run('policy', 'print', './policies')).toMatchObject({ code })
})
