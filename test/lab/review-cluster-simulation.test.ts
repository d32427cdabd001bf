/** The simulation's pull requests against a cluster. It is here because it needs kubectl. PORTOLAN_SEEDS=40 runs 400 of them. */
import { expect, test } from 'vitest'
import { simulateClusterPullRequests } from '../simulation/cluster-pull-requests'
import { scenarioOf } from '../simulation/scenario'
import { describeLab } from './describe-lab'
import { useRenderTools, writeTree } from './repository-fixtures'

const first = Number(process.env.PORTOLAN_SEED ?? 3)
const seeds = Array.from({ length: Number(process.env.PORTOLAN_SEEDS ?? 2) }, (_, at) => first + at)

describeLab('a review that renders only what a change feeds', () => {
  useRenderTools()

  test.each(seeds)('has the status of the whole evaluation (seed %i)', async (seed) => {
    const plan = { seed, count: 10, isBehind: seed % 4 === 0 }
    const statuses = await simulateClusterPullRequests(scenarioOf(seed), writeTree({}), plan)
    console.info(`seed ${seed}, cluster ${plan.isBehind ? 'behind' : 'at'} the base: statuses ${statuses.join(' ')}`)
    expect(statuses.filter((status) => status !== 2)).toHaveLength(plan.count)
  })
})
