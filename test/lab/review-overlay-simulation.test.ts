/** The simulation of the review, in a repository with two overlays. It is here because it needs kubectl. */
import { expect, test } from 'vitest'
import { scenarioOf } from '../simulation/scenario'
import { simulateTwoOverlays } from '../simulation/two-overlays'
import { describeLab } from './describe-lab'
import { useRenderTools, writeTree } from './repository-fixtures'

const first = Number(process.env.PORTOLAN_SEED ?? 1)
const seeds = Array.from({ length: 6 }, (_, at) => first + at)

describeLab('two overlays of one base', () => {
  useRenderTools()

  test.each(seeds)('no decision in staging changes production (seed %i)', async (seed) => {
    expect(await simulateTwoOverlays(scenarioOf(seed), writeTree({}))).toBeGreaterThan(0)
  })
})
