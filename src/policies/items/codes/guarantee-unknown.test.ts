import { expect, test } from 'vitest'
import { guarded } from '../../../../test/support/stated-cases'

test('a guarantee that cannot be evaluated is unknown', async () => {
  const { review } = await guarded()
  expect(await review('--never', 'dev/* -> api-server')).toMatchObject({ code: 3, codes: ['guarantee-unknown'] })
})
