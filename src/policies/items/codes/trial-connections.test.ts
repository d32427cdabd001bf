import { expect, test } from 'vitest'
import { at } from '../../../../test/support/observed'
import { call } from '../../../../test/support/review'
import { day, reviewerWithTrial, withCode } from '../../../../test/support/routine-review'

test('the calls of a workload on trial are one item, whose id writes their rules', () => {
  const review = reviewerWithTrial([...call('billing', 'db', 5432, day(23)), ...call('billing', 'web', 8080, day(23))])
  const clock = at('2026-12-24T00:00:00')
  const [item] = withCode(review.run({ clock }), 'trial-connections')
  expect(item.facts[0].connections.toSorted()).toEqual(['pay/billing → pay/db:5432', 'pay/billing → pay/web:8080'])
  expect(review.run({ clock, allow: [item.id] }).trials).toMatchObject([{ dependents: 0 }])
})

test('a call that a guarantee forbids is an item of its own, so that the id of the others works', () => {
  const review = reviewerWithTrial([...call('billing', 'db', 5432, day(23)), ...call('billing', 'web', 8080, day(23))])
  const clock = at('2026-12-24T00:00:00')
  const [item] = withCode(review.run({ clock, deny: ['pay/billing -> pay/db'] }), 'trial-connections')
  expect(item.facts[0].connections).toEqual(['pay/billing → pay/web:8080'])
  const [forbidden] = withCode(review.run({ clock, allow: [item.choices[0].id] }), 'connection-denied')
  expect(forbidden.facts).toContainEqual(expect.objectContaining({ kind: 'against-guarantee' }))
})
