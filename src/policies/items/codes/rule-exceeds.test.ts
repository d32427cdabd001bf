import { expect, test } from 'vitest'
import { choicesOf, closedReviewer, withCode } from '../../../../test/support/routine-review'

test('a selector that was widened by hand is listed with what it admits, and does not block READY', () => {
  const review = closedReviewer()
  const [name, text] = [...review.files].find(([path]) => path.includes('pay.db-'))
  review.files.set(name, text.replace(/- podSelector: .*app: web.*/, '- podSelector: {}'))
  const [item, ...others] = withCode(review.run(), 'rule-exceeds')
  expect([item.kind, item.title, others]).toEqual(['fragile', 'pay/* -> pay/app=db on 5432', []])
  expect(choicesOf(item)).toEqual(['allow accept', 'remove remove-rule'])
})
