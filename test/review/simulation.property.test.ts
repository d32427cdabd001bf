/** A sample of the simulation in test/simulation. The long suites have more seeds, and those that have found a fault. */
import { expect, test } from 'vitest'
import { orderScenarioOf, scenarioOf } from '../simulation/scenario'
import { printFailure, simulate } from '../simulation/simulate'
import { variants } from '../support/variants'

const seeds = Array.from({ length: 15 }, (_, at) => at + 1)

test.each(variants(6, seeds))(
  'every claim of the review is true of its files (npm run fuzz:review -- %i)',
  async (seed) => {
    const failure = await simulate(scenarioOf(seed))
    expect(failure && printFailure(failure)).toBeUndefined()
  },
)

test('every order of the same decisions gives the same policies (npm run fuzz:review -- --orders 91001)', async () => {
  const failure = await simulate(orderScenarioOf(91001))
  expect(failure && printFailure(failure)).toBeUndefined()
})
