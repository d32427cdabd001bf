/** The seeds of the simulation that have found a fault, and further ones. `npm run fuzz:review` runs any number. */
import { expect, test } from 'vitest'
import { closedClusterScenarioOf, orderScenarioOf, scenarioOf } from '../simulation/scenario'
import { printFailure, simulate } from '../simulation/simulate'

const first = Number(process.env.PORTOLAN_SEED ?? 16)
/** Each of these has found a fault that no other test covers. */
const regressions = [382, 516, 883, 938]
const regressionsWithVariations = [
  131, 171, 192, 354, 387, 471, 510, 596, 652, 742, 853, 955, 1132, 1152, 1186, 1331, 2089, 2100, 2245, 2251, 2291,
  3184, 3207, 3209, 5001, 5029, 20031, 20050, 41002, 41031, 41126, 42073, 43007, 43408, 43529, 70079, 70111, 70117,
  70271, 70278, 81020, 81061, 81124, 81225, 81262, 81291, 81479, 100097, 130012, 130427, 140102, 210305, 210412, 210414,
  220008, 220275, 230002, 230147, 310007, 310262, 320296, 330134, 330238, 770070, 880015, 990021, 1100007, 1100047,
  1200113, 1300121, 1300210, 1400124, 9600079, 9600091,
]
const seeds = [...Array.from({ length: 25 }, (_, at) => first + at), ...regressionsWithVariations]

test.each(seeds)('every claim of the review is true of its files (npm run fuzz:review -- %i)', async (seed) => {
  const failure = await simulate(scenarioOf(seed))
  expect(failure && printFailure(failure)).toBeUndefined()
})

test.each(regressions)('the claims hold in the plain scenario of seed %i', async (seed) => {
  const failure = await simulate(scenarioOf(seed, []))
  expect(failure && printFailure(failure)).toBeUndefined()
})

test.each([91009, 91012, 91015, 91025, 91035, 110009, 110097, 120009, 120193])(
  'every order of the same decisions gives the same policies (npm run fuzz:review -- --orders %i)',
  async (seed) => {
    const failure = await simulate(orderScenarioOf(seed))
    expect(failure && printFailure(failure)).toBeUndefined()
  },
)

test.each([3, 5, 9, 10, 17, 30, 9700054])(
  'the claims hold while new namespaces are closed (npm run fuzz:review -- --close-cluster %i)',
  async (seed) => {
    const failure = await simulate(closedClusterScenarioOf(seed))
    expect(failure && printFailure(failure)).toBeUndefined()
  },
)
