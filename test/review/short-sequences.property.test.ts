/** Every sequence of two commands, in the clusters whose connections are between pods. The long suites run three. */
import { expect, test } from 'vitest'
import { checkSequences, printFault } from '../simulation/sequences/check-sequences'
import { clustersOfPods } from '../simulation/sequences/small-clusters'
import { variants } from '../support/variants'

test.each(variants(1, clustersOfPods))('$name: the files agree with the rule of precedence', async (cluster) => {
  const { sequences, faults } = await checkSequences(cluster, 2)
  expect(faults.map(printFault)).toEqual([])
  expect(sequences).toBeGreaterThan(100)
})
