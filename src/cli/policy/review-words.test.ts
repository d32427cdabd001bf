import { expect, test } from 'vitest'
import type { ReviewItem } from '#policies/items/describe-item'
import { nextDecision } from './review-words'

const itemOf = (id: string, source: string, destination: string, more: object = {}) =>
  ({ id, kind: 'denied', decisions: ['allow'], connections: [{ source, destination }], ...more }) as ReviewItem

test('a repair names the declared calls of its server, and those of no other workload', () => {
  const repair = itemOf('1', 'shopper', 'green', { isExpected: true, recorded: {} })
  expect(nextDecision([repair, itemOf('2', 'green', 'api'), itemOf('3', 'report', 'api')])).toBe(
    "--allow 1  # with --allow 2, or the server's own calls fail next",
  )
})

test('accepting a policy that bypasses the default deny is not the only suggestion', () => {
  const command = 'kubectl delete networkpolicy -n pay debug'
  expect(nextDecision([itemOf('1', '', '', { kind: 'open', command })])).toBe(`--allow ID  # or close it: ${command}`)
})
