/** `portolan record` in the shop, with real BPF capture through the exec of a real API server, and the chart that takes over. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { installChart } from './chart'
import type { Json } from './control-plane'
import { describeLab } from './describe-lab'
import { eventually } from './eventually'
import type { Env, LabProcess } from './host'
import { printedCommands } from './shop/printed-commands'
import { type BareShop, shopFile, startBareShop } from './shop/shop-lab'

const tests = shopFile('bin/shop-tests')
const patienceMs = 180_000

let shop: BareShop

const start = (line: string, env: Env = {}): LabProcess =>
  shop.lab.hub.spawn(['bash', '-o', 'pipefail', '-c', line], {
    env: { ...shop.env, TMPDIR: shop.lab.directory, ...env },
    cwd: shop.lab.directory,
    input: '',
  })

const flat = (text: string): string => text.replace(/\s+/g, ' ')

async function finish(running: LabProcess) {
  return { status: await running.ended, stdout: running.stdout(), output: flat(running.output()) }
}

const run = (line: string, env: Env = {}) => finish(start(line, env))

async function mustRun(line: string): Promise<string> {
  const { status, stdout, output } = await run(line)
  expect(status, output).toBe(0)
  return stdout
}

const printed = (running: LabProcess, text: string): Promise<boolean> =>
  eventually(text, () => expect(flat(running.output())).toContain(text) ?? true, patienceMs)

const checksums = (): Promise<string> => mustRun('find policies -type f | sort | xargs sha256sum')
const leftovers = (): Promise<string> => mustRun('kubectl -n default get jobs,pods -o name')
const blockingItems = (json: string): Json[] =>
  JSON.parse(json)
    .namespaces.filter(({ status }: Json) => status !== 'not-started')
    .flatMap(({ items }: Json) => items)
    .filter(({ kind }: Json) => kind !== 'fragile')
const resultsOf = (log: string): string[] => log.split('\n').filter((line) => line === 'ok' || line === 'failed')

async function expectWantedRequestsToWork(): Promise<void> {
  for (const log of [shop.visitor.stdout, ...shop.runner.pods('worker').map((pod) => pod.log)]) {
    const before = resultsOf(log()).length
    await eventually('two requests', () => resultsOf(log()).length >= before + 2, patienceMs)
    expect(resultsOf(log())).not.toContain('failed')
  }
}

/** The lines of the stored access of each namespace, without comments and notes. */
function accessOf(directory: string): string[] {
  return ['data', 'edge', 'sandbox', 'shop']
    .flatMap((name) =>
      readFileSync(join(shop.lab.directory, directory, name, 'portolan-access.txt'), 'utf8').split('\n'),
    )
    .map((line) => line.replace(/\s*[#|].*/, ''))
    .filter((line) => line !== '')
}

describeLab('portolan record in the shop', () => {
  let firstReview = ''
  beforeAll(async () => {
    shop = await startBareShop()
  })
  afterAll(() => shop?.stop())

  test('one command takes the shop to READY files, and leaves nothing behind', async () => {
    const { status, stdout, output } = await run(`portolan record --yes --allow tested -- ${tests}`)
    firstReview = stdout
    expect([status, flat(stdout)], output).toEqual([0, expect.stringContaining('READY 4 namespaces can be closed')])
    expect(output).toContain('Creates 2 Jobs in namespace default')
    expect(accessOf('policies').join('\n')).toContain('allow shop/web -> shop/api:8080')
    expect(existsSync(join(shop.lab.directory, 'policies/default'))).toBe(false)
    expect(await leftovers()).toBe('')
  })

  test('the same tests again change no file, while the live map has their flows with the Services', async () => {
    const before = await checksums()
    const running = start(
      `exec portolan record --yes -o json -- sh -c '${tests}; until [ -e go-on ]; do sleep 0.2; done'`,
    )
    await printed(running, 'Recording 2 nodes')
    const [, url, token] = /Live map +(\S+)\/map#token=(\S+)/.exec(running.output()) ?? []
    const flows = () => mustRun(`PORTOLAN_TOKEN=${token} portolan flows --broker ${url} --from-workload worker -o json`)
    await expect.poll(flows).toMatch(/"service":\s*{[^}]*"name":\s*"redis"/)
    await mustRun('touch go-on')
    const { status, stdout, output } = await finish(running)
    expect([status, blockingItems(stdout)], output).toEqual([0, []])
    expect(await checksums()).toBe(before)
  })

  test('a new call is named, and a failed command writes nothing', async () => {
    const before = await checksums()
    const [web] = shop.runner.pods('web')
    const cart = `ip netns exec ${web.node.netns} curl -fsS http://${web.ip}:8080/cart`
    const { status, output } = await run(`portolan record --yes --allow tested -- sh -c '${tests}; ${cart}; exit 7'`)
    expect([status, output]).toEqual([1, expect.stringContaining('exited with status 7')])
    expect(await checksums()).toBe(before)
    const record = /Saved \S+ flows in (\S+)/.exec(output)?.[1]
    const again = await run(`portolan policy review policies -A --flows ${record} --context lab -o json`)
    expect([again.status, blockingItems(again.stdout).map(({ title }) => title)]).toEqual([
      1,
      ['shop/web → data/redis:6379'],
    ])
  })

  test('it replaces a Job, outlasts a restart of the API server and reports the gap, which --allow tested does not accept', async () => {
    const running = start('exec portolan record interrupted --yes --allow tested')
    await printed(running, 'Recording 2 nodes')
    const { items } = await shop.lab.api('GET', '/apis/batch/v1/namespaces/default/jobs')
    const job = items.find(({ spec }: Json) => spec.template.spec.nodeName === 'node-a')
    await mustRun(`kubectl -n default delete job ${job.metadata.name}`)
    await printed(running, 'node node-a is recorded again, after a gap of')
    await shop.lab.restartApiServer()
    await printed(running, 'node node-b is recorded again, after a gap of')
    running.child.kill('SIGINT')
    const { status, output } = await finish(running)
    expect([status, output]).toEqual([expect.toBeOneOf([1, 3]), expect.stringContaining('a gap in the record of')])
    expect(await leftovers()).toBe('')
  })

  test('a node that is not recorded is a gap for its pods', async () => {
    const line = 'portolan record partial --yes --nodes kubernetes.io/hostname=node-a --for 1s --allow tested -o json'
    const { status, stdout, output } = await run(line)
    expect(status, output).not.toBe(0)
    expect(JSON.stringify(blockingItems(stdout))).toContain('node node-b has no agent')
  })

  test('a second Ctrl-C deletes the Jobs, saves the record, and writes no policy', async () => {
    const running = start('exec portolan record discarded --yes --allow tested')
    await printed(running, 'Recording 2 nodes')
    running.child.kill('SIGINT')
    await printed(running, 'Waiting for the last flows')
    // Two signals in quick succession count as one.
    await sleep(500)
    expect(await running.stop('SIGINT')).toBe(3)
    expect([await leftovers(), existsSync(join(shop.lab.directory, 'discarded'))]).toEqual(['', false])
    const review = await run(printedCommands(running.output(), 'review'))
    expect(review.output).toContain('shop/worker → data/redis:6379')
  })

  test('after kill -9, the Jobs and their pods end by themselves', async () => {
    const running = start('exec portolan record killed --yes')
    await printed(running, 'Recording 2 nodes')
    await running.stop('SIGKILL')
    expect(await leftovers()).toContain('job.batch/portolan-record-')
    await expect.poll(leftovers, { timeout: patienceMs, interval: 2000 }).toBe('')
  })

  test('no wanted request fails under the policies, also after restarts', async () => {
    await mustRun(printedCommands(firstReview, 'change'))
    await shop.enforcer.settle()
    await mustRun('kubectl -n shop rollout restart deployment')
    await shop.waitForRollout('shop')
    await mustRun(tests)
    await expectWantedRequestsToWork()
  })

  test('policy verify is the third command, and finds the nodes enforcing', async () => {
    expect(await mustRun('portolan policy verify --yes')).toMatch(/^OK +2 of 2 nodes blocked every denied connection/m)
  })

  test('the chart takes over without an item, and the CLI finds its broker', async () => {
    const none = await run('portolan status')
    expect([none.status, none.output]).toEqual([2, expect.stringContaining('context lab has none installed')])
    await installChart(shop.lab)
    await mustRun(tests)
    // The broker would refuse this token if it were sent.
    const status = () => run('portolan status', { PORTOLAN_TOKEN: 'for-another-broker' })
    await expect.poll(status, { timeout: patienceMs }).toMatchObject({
      status: 0,
      output: expect.stringContaining('using the broker portolan/portolan-broker of context lab'),
    })
    const review = async () => {
      const { status, stdout } = await run('portolan policy review policies -A --broker -o json')
      return [status, blockingItems(stdout).map(({ title }) => title)]
    }
    await expect.poll(review, { timeout: patienceMs }).toEqual([0, []])
    expect((await run('portolan record --yes')).output).toContain('the Helm chart already records context lab')
  })

  test("the chart's record gives the same access", async () => {
    await mustRun('kubectl delete networkpolicies -A --all')
    const next = await run('portolan policy review of-chart -A --start all --broker')
    expect(next.output).toContain('portolan policy review of-chart -A --start all --broker -i')
    await mustRun('portolan policy review of-chart -A --start all --broker --allow tested')
    expect(accessOf('of-chart')).toEqual(accessOf('policies'))
  })

  test('ui --broker leads to the pages of that broker, with its token', async () => {
    const running = start('exec portolan ui --broker')
    await printed(running, 'Press Ctrl-C')
    const [, url, token] = /(http:\S+)\/#token=(\S+)/.exec(running.stdout()) ?? []
    expect(await mustRun(`curl -fsS ${url}/`)).toContain('<title>')
    expect(await mustRun(`curl -fsS -H 'Authorization: Bearer ${token}' ${url}/api/v1/agents`)).toContain('node-a')
    expect(await running.stop('SIGINT')).toBe(0)
  })
})
