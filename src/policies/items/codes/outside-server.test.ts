import { expect, test } from 'vitest'
import { outside, payObjects, workload } from '../../../../test/support/review'
import { choicesOf, closedReviewer, daily, withCode } from '../../../../test/support/routine-review'

test('three clients of one name with changing addresses are one item, whose id allows them all', () => {
  const flows = ['web', 'db', 'api'].flatMap((client) =>
    daily((words, number) =>
      outside(client, 'EGRESS', `10.20.1.${number}`, { ...words, detail: { dnsName: 'objects.example' } }),
    ),
  )
  const review = closedReviewer(flows, { objects: payObjects + workload('api') })
  const items = withCode(review.run(), 'outside-server')
  expect(items.map(choicesOf)).toEqual([['allow allow-range', 'allow allow-addresses', 'deny block-connections']])
  expect(review.run({ allow: [items[0].id] }).items.filter(({ kind }) => kind === 'denied')).toEqual([])
})
