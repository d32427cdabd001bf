import { expect, test } from 'vitest'
import { planBatch } from './plan-batch'

test.each<[string, string, string, string, string]>([
  ['the first two pods test across nodes', 'abc', 'abc', '', 'a b a+ b+ c c+'],
  ['a single node is tested only inside', 'a', 'a', '', 'a a+'],
  ['the last node gets a partner', 'c', 'c', 'ab', 'c a c+'],
  ['the first two pods test inside a node if nothing else is left', '', 'ab', 'ab', 'a a+ b b+'],
  ['a node is no partner of its own', 'a', '', 'a', ''],
])('%s', (_, across, inside, partners, expected) => {
  const pods = planBatch({ 'across-nodes': new Set(across), 'inside-node': new Set(inside) }, [...partners])
  expect(pods.map(({ node, role }) => (role === 'server' ? node : `${node}+`)).join(' ')).toBe(expected)
})
