import { cpSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import {
  backupCall,
  closedData,
  later,
  remedy,
  success,
  unwrapped,
  withoutPlugin,
  withRun,
} from '../../../../test/support/delayed-namespace'

describe('a call that fails at the start of each pod', () => {
  test('is an item with status 3, until it is accepted', async () => {
    const { daily, print } = await closedData()
    const { code, items } = await daily()
    expect([code, items]).toMatchObject([3, [{ code: 'start-refused', title: backupCall }]])
    expect(await print()).toMatch(/^UNKNOWN .*the likely cause is the network plugin.* Fix retry the call/)
    expect((await daily('--allow', items[0].id)).code).toBe(0)
    expect((await daily()).items.map(({ code }) => code)).not.toContain('start-refused')
  })

  test.each(['usual', 'all', 'tested'])('is not accepted by --allow %s', async (bulk) => {
    expect((await (await closedData()).daily('--allow', bulk)).code).toBe(3)
  })

  test('is an item under an unknown plugin too', async () => {
    expect((await (await closedData(withoutPlugin)).daily()).titles).toEqual([`unseen ${backupCall}`])
  })

  const atServer = (flow) => ({
    ...flow,
    direction: 'INGRESS',
    pod: {
      namespace: 'data',
      name: 'redis-0',
      address: '10.244.1.3',
      workload: { kind: 'StatefulSet', name: 'redis' },
      labels: { app: 'redis' },
      port: 6379,
    },
    peer: { kind: 'pod', ...flow.pod },
  })

  test.each<[string, (refused: object[]) => object[]]>([
    ['each pod succeeds afterwards', (refused) => refused.flatMap((flow) => [flow, later(flow, 1, success)])],
    ['the latest run has a retry', (refused) => [...refused, later(refused[2], 1, success)]],
    ['only two runs have failed', (refused) => refused.slice(1)],
    ['the pods keep failing', (refused) => refused.flatMap((flow) => [flow, later(flow, 60)])],
    ['the server itself refuses', (refused) => [...refused, ...refused.map(atServer)]],
  ])('is no item if %s', async (_, flowsOf) => {
    const { daily, record, refused } = await closedData()
    record(flowsOf(refused))
    expect(await daily()).toMatchObject({ code: 0, err: '' })
  })

  const redisReady = '10.244.1.3, conditions: [{ type: Ready, status: "True"'

  test.each([
    ['the server is not ready', (objects) => objects.replace(redisReady, redisReady.replace('True', 'False'))],
    [
      'the server became ready afterwards',
      (objects) => objects.replace(redisReady, '$&, lastTransitionTime: "2027-01-04T04:00:00Z"'),
    ],
    ['the call comes long after the start', withRun('backup-4', '2027-01-04T02:50:00Z')],
  ])('is no item if %s', async (_, edit) => {
    expect((await (await closedData(edit)).daily()).code).toBe(0)
  })

  test('is no item if the server is down for its other clients too', async () => {
    const withWeb = (objects: string) =>
      `${objects}  - {apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: data}, spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}]}}}}\n`
    const { daily, record, refused, path } = await closedData(withWeb)
    const pod = {
      namespace: 'data',
      name: 'web-1',
      address: '10.244.1.9',
      workload: { kind: 'Deployment', name: 'web' },
      labels: { app: 'web' },
    }
    const codesWith = async (changes: object) => {
      record([
        ...refused,
        ...refused.flatMap((flow) => [-300, 0, 300].map((after) => later(flow, after, { pod, ...changes }))),
      ])
      return (await daily()).items.map(({ code }) => code)
    }
    await daily('--allow', 'data/web -> data/redis:6379')
    cpSync(path('policies'), path('applied'), { recursive: true })
    expect(await codesWith(success)).toContain('start-refused')
    expect(await codesWith({})).not.toContain('start-refused')

    // The server is back an hour after each run, as after a nightly restart.
    const failures = refused.flatMap((flow) => [-300, 0, 300].map((after) => later(flow, after, { pod })))
    record([...refused, ...failures, ...refused.map((flow) => later(flow, 3600, { pod, ...success }))])
    expect((await daily()).items.map(({ code }) => code)).not.toContain('start-refused')
  })

  test('is no item if the rule was written after those runs', async () => {
    const { daily, read, write } = await closedData()
    const file = 'applied/data.redis-statefulset.networkpolicy.yaml'
    write(file, read(file).replace('metadata:\n', "$&  creationTimestamp: '2027-01-04T05:00:00Z'\n"))
    expect((await daily()).code).toBe(0)
  })

  test('is a candidate of explain for the error of the job', async () => {
    const { run } = await closedData()
    const error = 'Could not connect to Redis at redis:6379: Connection refused'
    const explain = async (...from: string[]) =>
      unwrapped((await run(['explain data/cronjob/backup', ...from].join(' --from '), error)).out)
    const answer = await explain('./cluster.yaml', './applied')
    expect(answer).toMatch(/Candidates.* kube-router refuses a new pod .* Fix: retry the call/)
    expect(answer).not.toContain('runs on ,')
    expect(await explain('./cluster.yaml')).not.toContain('new pod')
  })

  test('is a candidate of explain without an error only if the latest run has failed', async () => {
    const explain = async (edit?: (objects: string) => string) => {
      const { run } = await closedData(edit)
      return unwrapped(
        (await run('explain data/cronjob/backup data/svc/redis --from ./cluster.yaml --from ./applied')).out,
      )
    }
    expect(await explain(withRun('backup-4', '2027-01-04T03:00:00Z'))).toContain(remedy)
    expect(await explain()).not.toContain(remedy)
  })
})
