/** The review of the sums equals that of the flows, for random histories with releases, denials and gaps. */

import { test } from 'vitest'
import { expectEqualReviews } from './compare-sums'
import { describeStores } from './describe-stores'

const firstSeed = Number(process.env.PORTOLAN_SEED ?? 1)
const count = Math.ceil(12 * Number(process.env.PORTOLAN_FUZZ_FACTOR ?? 1))

describeStores('sums', (opened) => {
  test.each(Array.from({ length: count }, (_, at) => firstSeed + at))(
    'the review of the sums equals that of the flows, with PORTOLAN_SEED=%i',
    (seed) => expectEqualReviews(opened(), seed),
  )
})
