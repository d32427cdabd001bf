/** Sequences of four commands that the exhaustive check of three does not reach. */
import { expect, test } from 'vitest'
import { checkSequence, printFault } from '../simulation/sequences/check-sequences'
import { furtherClusters } from '../simulation/sequences/small-clusters'

const blocks = furtherClusters.find(({ name }) => name === 'address blocks')

test.each([
  [
    'a denied block stays closed when the grown one is allowed',
    ['allow the wide set', 'deny the wide set', 'let the wide set grow', 'allow the wide set'],
  ],
  [
    'a wait inside a merged denial never becomes an allowed line',
    ['ask the inner one', 'merge a denial of the wide set', 'let the wide set grow', 'ask the wide set'],
  ],
])('%s', async (_, steps) => {
  expect((await checkSequence(blocks, steps)).map(printFault)).toEqual([])
})
