import { expect, test } from 'vitest'
import { closedSource } from '../../../../test/support/closed-source'

const policy = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: ours, namespace: shop}
spec:
  podSelector: {}
  ingress: [{from: [{podSelector: {matchLabels: {tier: front}}}]}]
  egress: [{to: [{podSelector: {matchLabels: {app: db}}}]}]
`

test('a rule that may admit a denial makes the review unknown, unless the input has the labels of its client', async () => {
  const shop = await closedSource()
  await shop.block('shop/web', 'shop/db')
  shop.write('policies/shop/ours.yaml', policy)
  expect((await shop.review()).codes).not.toContain('files-unchecked')
  shop.write('few.jsonl', shop.read('flows.jsonl').replaceAll(/^.*"web".*\n/gm, ''))
  const { code, out } = await shop.run('policy', 'review', './policies', '-A', '--flows', './few.jsonl')
  expect([code, out]).toEqual([3, expect.stringContaining('may contradict each other')])
})
