/** What a review advises for a workload that the record lacks. */
import { expect, test } from 'vitest'
import { statedCluster } from '../support/stated-cluster'

const sketch = { workloads: ['shop/web', 'shop/db', 'shop/silent'], calls: [['shop/web', 'shop/db', 8080]] } as const

test('a trial is offered only if the cluster has a policy, because kubectl refuses an empty one', async () => {
  const { run, review } = statedCluster(sketch)
  await review('--start', 'all', '--allow', 'usual')
  const textOf = async (...applied: string[]): Promise<string> => {
    const inputs = ['--flows', './flows.jsonl', '--from', './cluster.yaml', ...applied]
    return (await run('policy', 'review', './policies', '-A', ...inputs, '-o', 'wide')).out
  }

  const whileOpen = await textOf()
  expect(whileOpen).toContain('let it run before you apply the policies')
  expect(whileOpen).not.toContain('policy trial shop/deployment/silent')
  expect(await textOf('--from', './policies')).toContain('policy trial shop/deployment/silent')
})
