/** Applied policies that select a pod without labels, but not every pod. */
import { expect, test } from 'vitest'
import { defaultDenyOf } from '../simulation/session'
import { call, reviewed } from '../simulation/small-shop'

test.each([
  ['web', []],
  ['absent', ['ingress', 'egress']],
])('a policy for every app but %s enforces the directions %j', async (app, enforced) => {
  const policy = defaultDenyOf('shop')
  policy.spec.podSelector = { matchExpressions: [{ key: 'app', operator: 'NotIn', values: [app] }] }
  const shop = await reviewed({ calls: [call('shop/web', 'shop/db', 5432)], policies: [policy] })
  shop.applied = shop.policies()
  shop.pass(0)
  await shop.refresh()
  expect(shop.review.namespaces.find(({ namespace }) => namespace === 'shop').enforced).toEqual(enforced)
})
