/** Cluster DNS is part of a guarantee only if the guarantee names it, or its port. */
import { expect, test } from 'vitest'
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
