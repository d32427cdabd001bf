/** The review under kube-router, which needs a moment for a new pod and for a rule that moves. */
import { readdirSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import {
  backupCall,
  closedData,
  later,
  remedy,
  success,
  unwrapped,
  withFlag,
  withoutPlugin,
  withPlugin,
  withRun,
} from '../support/delayed-namespace'

describe('before the apply', () => {
  const warning = `${backupCall} can fail on every run`

  test('the review names the job that calls at once, with the remedy', async () => {
    const { first } = await closedData()
    expect(first).toMatch(/^READY/)
    for (const text of [warning, remedy, 'A trial cannot show this']) expect(first).toContain(text)
  })

  test.each([
    ['a job that waits before its call', withRun('backup-1', '2027-01-01T02:59:50Z')],
    ['a plugin that drops the first packet', withPlugin('calico-node', 'calico/node:v3.32.1')],
  ])('it does not name %s', async (_, edit) => {
    expect((await closedData(edit)).first).not.toContain(warning)
  })

  test('a run whose pod is gone does not count against a job that is known to wait', async () => {
    const { read, write, run } = await closedData(withRun('backup-1', '2027-01-01T02:59:50Z'))
    const flows = read('before.jsonl')
    const call = JSON.parse(flows.trim().split('\n')[1])
    const nextRun = later(call, 3600, { pod: { ...call.pod, name: 'backup-2', address: '10.244.1.22' } })
    write('two-runs.jsonl', `${flows}${JSON.stringify(nextRun)}\n`)
    const { out } = await run('policy review ./policies -n data --from ./cluster.yaml --flows ./two-runs.jsonl')
    expect(out).toMatch(/^READY/)
    expect(unwrapped(out)).not.toContain(warning)
  })

  test.each([
    ['data/cronjob/backup', 'This trial does not help with that'],
    ['-n data', 'A trial cannot show that'],
  ])('the trial of %s states its limit', async (subject, limit) => {
    const { run } = await closedData()
    const { err } = await run(`policy trial ${subject} --from ./cluster.yaml --from ./applied`)
    expect(unwrapped(err)).toContain(`${limit}, so ${remedy}`)
  })
})

describe('a new pod', () => {
  test('is listed as open, with the flag and its cost', async () => {
    expect((await closedData()).first).toMatch(
      /Permissive a new pod → anything, until kube-router .* --netpol-default-deny .* allowed first calls .* fail too/,
    )
  })

  test.each([
    ['with that flag', withFlag('--netpol-default-deny')],
    ['under Calico', withPlugin('calico-node', 'calico/node:v3.32.1')],
    ['under an unknown plugin', withoutPlugin],
  ])('is not listed as open %s', async (_, edit) => {
    expect((await (await closedData(edit)).daily()).summary.openStart).toBeUndefined()
  })

  test('is named as the cause if a denied call succeeds only at its start', async () => {
    const { daily, print, record, refused } = await closedData()
    const outside = { ...success, peer: { kind: 'external', address: '198.51.100.20', port: 80 } }
    const early = refused.map((flow) => later(flow, 0, outside))
    record(early)
    const { items } = await daily()
    const text = await print('--deny', items.find(({ title }) => title.includes('198.51.100.20')).id)
    expect(text).toMatch(/198\.51\.100\.20:80 succeeded only at the start of its pods.* --netpol-default-deny/)
    expect(text).not.toContain('may be stuck')
    record([...early, later(early[2], 60)])
    expect(await print()).not.toContain('only at the start')
  })
})

describe('an apply', () => {
  const warning = /moves rules within NetworkPolicy data\/backup-cronjob, so kube-router can refuse/

  /** The review of a new rule, if Flux has applied the policies. */
  async function printForFlux(pattern: string, edit?: (objects: string) => string): Promise<string> {
    const { print, record, refused, path, read, write } = await closedData(edit)
    const names = readdirSync(path('applied'), { recursive: true, encoding: 'utf8' })
    for (const name of names.filter((one) => one.endsWith('.yaml')).map((one) => `applied/${one}`))
      write(name, read(name).replace('labels: {', '$&kustomize.toolkit.fluxcd.io/name: apps, '))
    record(refused.map((flow) => later(flow, 0, success)))
    return print('--allow', pattern)
  }

  test('by a merge is offered a trial if a new rule comes before an applied one', async () => {
    const text = await printForFlux('data/backup -> 198.51.100.20:80')
    expect(text).toMatch(warning)
    expect(text).toContain('--trial 1d')
  })

  test('by policy apply bridges that rule', async () => {
    const { print, record, refused, run } = await closedData()
    record(refused.map((flow) => later(flow, 0, success)))
    expect(await print('--allow', 'data/backup -> 198.51.100.20:80')).not.toMatch(warning)
    const { out } = await run('policy apply ./policies --dry-run --from ./cluster.yaml --from ./applied')
    expect(out).toContain("1 temporary policy keeps today's access")
  })

  test.each([
    ['if no rule moves', undefined, 'data/backup -> data/redis:6380'],
    ['under another plugin', withoutPlugin, 'data/backup -> 198.51.100.20:80'],
  ])('does not say so %s', async (_, edit, pattern) => {
    const text = await printForFlux(pattern, edit)
    expect(text).toContain('Merge the files')
    expect(text).not.toContain('moves rules')
  })
})

test.each([
  ['node/node-a:30000', '', 0],
  ['node/node-a:32767', '', 0],
  ['node/node-a:29999', '', 1],
  ['node/node-a:32768', '', 1],
  ['node/node-b:31000', '', 1],
  ['node/node-a:31000', '--service-node-port-range=20000-21000', 1],
  ['node/node-a:20500', '--service-node-port-range=20000-21000', 0],
])("only the NodePort range of a pod's own node is open: %s %s", async (target, flag, code) => {
  const otherNode =
    '  - {apiVersion: v1, kind: Node, metadata: {name: node-b}, status: {addresses: [{type: InternalIP, address: 192.168.77.12}]}}\n'
  const { run } = await closedData((objects) => (flag ? withFlag(flag)(objects) : objects) + otherNode)
  expect((await run(`policy eval data/redis-0 ${target} --from ./cluster.yaml --from ./applied`)).code).toBe(code)
})
