/** Every sequence of two steps that type, delete or copy a line. `npm run fuzz:sequences -- 3 --lines` runs longer ones. */
import { expect, test } from 'vitest'
import { checkSequences, printFault } from '../simulation/sequences/check-sequences'
import { lineCommandsOf } from '../simulation/sequences/line-commands'
import { smallClusters } from '../simulation/sequences/small-clusters'

test.each(smallClusters)('$name: an edit of the lines equals its command', { timeout: 600_000 }, async (cluster) => {
  const { sequences, faults } = await checkSequences(cluster, 2, lineCommandsOf)
  expect(faults.map(printFault)).toEqual([])
  expect(sequences).toBeGreaterThan(100)
})
