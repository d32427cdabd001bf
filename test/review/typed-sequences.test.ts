/** Random typed lines beside other people's policies. `PORTOLAN_FUZZ_FACTOR=100` runs 1,200 sequences. */
import { expect, test } from 'vitest'
import { fuzzFactor, seedOfRun } from '../random/random'
import { checkSequence } from '../simulation/typed/check-sequence'
import { variants } from '../support/variants'

const seedsOf = (count: number, offset: number): readonly number[] =>
  Array.from({ length: Math.ceil(count * fuzzFactor) }, (_, at) => seedOfRun() + offset + at)

/** Each of these has found a fault. */
const regressions = [1012, 1968, 5037, 8_100_015]

test.each([...variants(3, seedsOf(9, 0)), ...regressions])(
  'seed %i has no false OK and no false alarm',
  async (seed) => {
    expect(await checkSequence(seed, false)).toBeUndefined()
  },
)

test.each(variants(1, seedsOf(3, 100_000)))('no two commands disagree with seed %i', async (seed) => {
  expect(await checkSequence(seed, true)).toBeUndefined()
})
