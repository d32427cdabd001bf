import { expect, test } from 'vitest'
import { verbsOf } from '../../../../test/support/item-choices'
import { open } from '../../../../test/support/review-cases'
import { withCode } from '../../../../test/support/routine-review'

test('a Pass rule of Calico leaves the namespace open, and cannot be accepted', async () => {
  const result = await open('code/calico-pass').review('--semantics', 'calico', '--allow', 'all')
  const [item] = withCode(result, 'default-deny-bypassed')
  expect(result.status).toBe('not-ready')
  expect(verbsOf(item)).not.toContain('allow')
  expect(item.rules).not.toEqual([])
})
