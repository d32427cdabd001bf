/** The commands that a review prints must change the cluster that it has reviewed. */
import { expect, onTestFinished, test } from 'vitest'
import { readSamples, startApiServer } from '../cluster/api-server'
import { writeConfig } from '../cluster/kubeconfig'
import { objectsOf } from '../support/cluster-sketch'
import { cilium } from '../support/deny-cluster'
import { statedCluster } from '../support/stated-cluster'

const sketch = {
  workloads: ['shop/web', 'shop/db', 'shop/silent', 'shop/hacked'],
  calls: [['shop/web', 'shop/db', 8080]],
  objects: cilium(),
} as const

test('each printed command repeats --kubeconfig and --context', async () => {
  const { run, review, write, path } = statedCluster(sketch)
  await review('--start', 'all', '--allow', 'usual')
  const trial = await run('policy', 'trial', 'shop/web', '--from', './cluster.yaml', '--from', './policies')
  const isolation = await run('policy', 'isolate', 'shop/hacked', '--from', './cluster.yaml')
  write('live.yaml', objectsOf(sketch) + trial.out + isolation.out)
  const server = await startApiServer({ objects: await readSamples(path('live.yaml')) })
  onTestFinished(server.close)
  const kubeconfig = writeConfig(path('.'), { server: server.url, context: 'prod' })

  const { out } = await run(
    ...['policy', 'review', './policies', '-A', '--flows', './flows.jsonl', '-o', 'wide'],
    ...['--kubeconfig', kubeconfig, '--context', 'prod'],
  )

  const commands = out.split(/\n| && | \| /).filter((line) => /^\s*(?:kubectl|portolan) /.test(line))
  for (const purpose of [
    'policy trial shop/deployment/silent',
    'rollout restart',
    'portolan.dev/trial=shop',
    'portolan.dev/isolate',
  ])
    expect(commands.join('\n'), out).toContain(purpose)
  expect(commands.filter((command) => !/--kubeconfig .* --context prod/.test(command))).toEqual([])
})
