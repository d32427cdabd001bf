import { expect, test } from 'vitest'
import { selects } from '../../../test/support/plain-network-policy'
import { selectFreePods } from './free-pods'

const requirementsOf = (key: string) => [
  [],
  [{ key, operator: 'In', values: ['x'] }],
  [{ key, operator: 'In', values: ['x', 'y'] }],
  [{ key, operator: 'NotIn', values: ['y'] }],
  [{ key, operator: 'Exists', values: [] }],
  [{ key, operator: 'DoesNotExist', values: [] }],
]
const selectors = requirementsOf('a').flatMap((first) =>
  requirementsOf('b').map((second) => ({ matchLabels: {}, matchExpressions: [...first, ...second] })),
)
const labelsOf = (key: string) => [{}, ...['x', 'y', 'z'].map((value) => ({ [key]: value }))]
const pods = labelsOf('a').flatMap((first) => labelsOf('b').map((second) => ({ ...first, ...second })))

test('the result has exactly the pods that neither of two selectors has', () => {
  for (const isolating of selectors.flatMap((first) => selectors.map((second) => [first, second]))) {
    const free = selectFreePods(isolating, () => [])
    const wrong = pods.filter(
      (pod) => free.selectors.some((one) => selects(one, pod)) === isolating.some((one) => selects(one, pod)),
    )
    expect({ isolating, wrong, isExact: free.isExact }).toEqual({ isolating, wrong: [], isExact: true })
  }
})

test('the policies of many workloads with one key need one selector', () => {
  const isolating = ['web', 'api', 'db'].map((app) => ({ matchLabels: { app }, matchExpressions: [] }))
  expect(selectFreePods(isolating, () => []).selectors).toEqual([
    { matchLabels: {}, matchExpressions: [{ key: 'app', operator: 'NotIn', values: ['api', 'db', 'web'] }] },
  ])
})

test('beside 40 policies of 3 labels, it selects each known free pod and no protected one', () => {
  const guarded = Array.from({ length: 40 }, (_, at) => ({ name: `n${at}`, instance: `i${at}`, component: `c${at}` }))
  const known = [{ name: 'n1' }, { name: 'n2', instance: 'i2', component: 'other' }, { app: 'web' }]
  const isolating = guarded.map((matchLabels) => ({ matchLabels, matchExpressions: [] }))
  const { selectors: free, isExact } = selectFreePods(isolating, () => [...guarded, ...known])
  expect(isExact).toBe(false)
  expect([...guarded, ...known].filter((pod) => free.some((one) => selects(one, pod)))).toEqual(known)
})
