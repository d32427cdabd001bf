/** Every sequence of three commands, in the clusters whose wide set has addresses. */
import { expect, test } from 'vitest'
import { checkSequences, printFault } from '../simulation/sequences/check-sequences'
import { clustersOfAddresses } from '../simulation/sequences/small-clusters'

test.each(clustersOfAddresses)(
  '$name: the files agree with the rule of precedence',
  { timeout: 1_800_000 },
  async (cluster) => {
    const { sequences, faults } = await checkSequences(cluster, 3)
    expect(faults.map(printFault)).toEqual([])
    expect(sequences).toBeGreaterThan(1000)
  },
)
