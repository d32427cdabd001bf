/** A short record of a cluster whose clients have connected beforehand, with real servers and real packets. */

import { existsSync, readdirSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { launchChromium, visit } from '../browser/chromium'
import { answer } from '../browser/review-steps'
import { link } from '../browser/steps'
import { expandLines } from '../support/stored-lines'
import { brokerReader } from './capture/recorder'
import { installChart } from './chart'
import type { Json } from './control-plane'
import { describeLab } from './describe-lab'
import { eventually } from './eventually'
import type { LabProcess } from './host'
import { printedCommands } from './shop/printed-commands'
import { type BareShop, shopFile, startBareShop } from './shop/shop-lab'
import { startPrometheus } from './start-prometheus'

const patienceMs = 180_000
const patiently = { timeout: patienceMs, interval: 1000 }
const clients = ['audit', 'billing', 'export', 'teller']
const idleCall = 'bank/billing → bank/store:6379'
/** A gap begins at the last report of an agent, which can precede its stop. */
const lastReportMicros = 10_000_000

let shop: BareShop

const start = (line: string): LabProcess =>
  shop.lab.hub.spawn(['bash', '-o', 'pipefail', '-c', line], {
    env: { ...shop.env, TMPDIR: shop.lab.directory, XDG_STATE_HOME: join(shop.lab.directory, 'state') },
    cwd: shop.lab.directory,
    input: '',
  })

const flat = (text: string): string => text.replace(/\s+/g, ' ')

async function run(line: string) {
  const running = start(line)
  return {
    status: await running.ended,
    stdout: running.stdout(),
    text: running.output(),
    output: flat(running.output()),
  }
}

async function mustRun(line: string): Promise<string> {
  const { status, stdout, output } = await run(line)
  expect(status, output).toBe(0)
  return stdout
}

async function startRecording(line: string): Promise<LabProcess> {
  const running = start(line)
  onTestFailed(async () => {
    await running.stop('SIGTERM')
  })
  await expect.poll(() => flat(running.output()), patiently).toContain('Recording 2 nodes')
  return running
}

async function expectClientsToWork(): Promise<void> {
  for (const pod of clients.flatMap((name) => shop.runner.pods(name))) {
    await eventually(`a request of ${pod.name}`, () => pod.log() !== '', patienceMs)
    expect(pod.log(), pod.name).not.toContain('failed')
  }
}

/** A client keeps its connection, so it fails with its server. The servers therefore go first. */
async function restartEveryPod(): Promise<void> {
  await mustRun(`kubectl -n bank scale deployment ${clients.join(' ')} --replicas=0`)
  await mustRun('kubectl -n bank rollout restart deployment cache store database')
  await shop.waitForRollout('bank')
  await mustRun(`kubectl -n bank scale deployment ${clients.join(' ')} --replicas=1`)
  await shop.waitForRollout('bank')
  await expectClientsToWork()
}

async function apply(review: string): Promise<void> {
  await mustRun(printedCommands(review, 'change'))
  await shop.enforcer.settle()
}

const savedIn = (output: string): string => /Saved \S+ flows? in (\S+)/.exec(output)?.[1] ?? ''
const leftJobs = (): Promise<string> => mustRun('kubectl -n default get jobs -o name')

describeLab('portolan record in a cluster that is already running', () => {
  let first = { stdout: '', output: '' }
  let idleId = ''
  beforeAll(async () => {
    shop = await startBareShop()
    for (const file of ['pools.yaml', 'pool-clients.yaml']) {
      await mustRun(`kubectl apply -f ${shopFile(file)}`)
      await shop.waitForRollout('bank')
    }
    await expectClientsToWork()
  })
  afterAll(() => shop?.stop())

  test('only the command can write to its broker, and an answer in the browser is kept', async () => {
    const running = await startRecording('exec portolan record browsed -n shop --yes')
    const [, port, token] = /Live map +http:\S+:(\d+)\/map#token=(\S+)/.exec(running.output()) ?? []
    const url = `http://127.0.0.1:${await shop.lab.hub.forward(Number(port))}`
    const post = async (headers: object) =>
      (await fetch(`${url}/api/v1/agents/forged/reports`, { method: 'POST', headers: { ...headers } })).status
    expect([await post({}), await post({ Authorization: `Bearer ${token}` })]).toEqual([401, 403])
    expect((await fetch(`${url}/api/v1/flows`)).status).toBe(401)
    await expect.poll(() => brokerReader(url, token).counts('namespace=shop&port=6379'), patiently).not.toEqual({})
    await sleep(5000)
    const browser = await launchChromium()
    try {
      const { page } = await visit(browser, `${url}/map#token=${token}`)
      await link(page, 'Review').click()
      const saved = page.waitForResponse(/session\/change/)
      await answer(page, /Allow/).first().click()
      expect((await saved).status()).toBe(200)
    } finally {
      await browser.close()
    }
    await running.stop('SIGINT')
    const [, command] = /Answers from the browser are saved.*\n +(.*)/.exec(running.output()) ?? []
    expect(command, running.output()).toMatch(/^portolan policy review browsed .* -i$/)
    const terminal = await run(`(sleep 5; echo; sleep 2; echo q; sleep 1) | script -qec '${command}' /dev/null`)
    expect(terminal.output).toContain('unwritten')
    expect(terminal.output).not.toContain('Not resumed')
  })

  test('every open connection gets a rule, and what the tests did not run fails nothing', async () => {
    const result = await run('portolan record policies -n bank --yes --for 30s --allow tested')
    first = result
    expect([result.status, result.stdout], result.output).toEqual([0, expect.stringMatching(/^READY/)])
    const access = await mustRun('cat policies/portolan-access.txt')
    expect(
      expandLines(access)
        .match(/(?<=^allow \w+ )[^|]*(?= \|)/gm)
        ?.sort(),
    ).toEqual([
      'bank/* -> kube-system/k8s-app=kube-dns on 53,53/UDP',
      'bank/app=audit -> bank/app=database on 5432',
      'bank/app=billing -> bank/app=cache on 6379',
      'bank/app=billing -> bank/app=store on 6379',
      'bank/app=export -> 198.51.100.20/32 on 80',
      'bank/app=export -> bank/app=cache on 6379',
      'bank/app=teller -> bank/app=store on 6379',
    ])
    idleId = /^allow (\w+) bank\/app=billing -> bank\/app=store/m.exec(expandLines(access))?.[1] ?? ''
    expect(result.output).toContain('bank/export → payments.example.net:80 is declared, and was not recorded')
    expect(result.output).toContain('Deployment bank/legacy did not run')
  })

  test('the advice is to apply, record again and verify, without a trial', () => {
    expect(flat(first.stdout)).toMatch(
      /Apply portolan policy apply policies -n bank .* portolan record policies -n bank .* portolan policy verify/,
    )
    expect(first.stdout).not.toContain('trial')
  })

  test('under policies that lack an idle connection, a second record names it and asks nothing else', async () => {
    const review = `portolan policy review policies -n bank --context lab --flows ${savedIn(first.output)}`
    await run(`${review} --remove ${idleId}`)
    await mustRun('kubectl apply -n bank -f policies')
    await shop.enforcer.settle()
    const second = await run('portolan record policies -n bank --yes --for 30s -o json')
    const items = JSON.parse(second.stdout).items.filter(({ kind }: Json) => kind !== 'fragile')
    expect([second.status, items], second.output).toMatchObject([
      1,
      [{ title: idleCall, section: expect.not.stringMatching(/^blocked$/) }],
    ])
    expect(items[0].evidence.join()).toContain('it will fail when it reconnects')
    const again = `portolan policy review policies -n bank --context lab --flows ${savedIn(second.output)}`
    expect((await run(`${again} --allow tested`)).status).toBe(1)
    await mustRun('cp -r policies denied')
    await mustRun(`${again.replace('policies', 'denied')} --deny ${idleId}`)
    await apply(await mustRun(`${again} --allow ${idleId}`))
  })

  test('after a restart of every pod, no wanted request fails', restartEveryPod)

  test('a closed terminal deletes the Jobs and saves the record, which the next run offers once', async () => {
    const terminal = await startRecording("sleep 600 | script -qec 'portolan record hung-up -n bank --yes' /dev/null")
    const script = await mustRun(`pgrep -P ${terminal.child.pid} -x script`)
    process.kill(Number(script), 'SIGKILL')
    await expect.poll(leftJobs, patiently).toBe('')
    const offer = async () => (await run('portolan record')).text
    const found = await eventually('the offer', async () => /Found.*interrupted.*/s.exec(await offer())?.[0] ?? false)
    expect((await run(printedCommands(found, 'review'))).output).toContain(idleCall)
    expect([await offer(), existsSync(join(shop.lab.directory, 'hung-up'))]).toEqual([
      expect.not.stringContaining('Found'),
      false,
    ])
    await terminal.stop('SIGKILL')
  })

  test('SIGTERM saves the record, prints its review, and exits with status 3', async () => {
    const running = await startRecording('exec portolan record ended -n bank --yes --allow tested')
    expect([await running.stop('SIGTERM'), await leftJobs()]).toEqual([3, ''])
    expect((await run(printedCommands(running.output(), 'review'))).output).toContain(idleCall)
    expect(existsSync(join(shop.lab.directory, 'ended'))).toBe(false)
    await run('portolan record')
  })

  test('a later run offers what kill -9 left behind, and deletes it after a week', async () => {
    const running = await startRecording('exec portolan record killed -n bank --yes')
    await sleep(8000)
    await running.stop('SIGKILL')
    const { text, output } = await run('portolan record')
    const directory = /To keep it, move (\S+)\./.exec(output)?.[1] ?? ''
    expect(readdirSync(directory), output).not.toContain('database')
    const review = await run(printedCommands(text, 'review'))
    expect(review.output).toContain(idleCall)
    expect(review.output).not.toContain('a gap in the record')
    const lastWeek = new Date(Date.now() - 7.1 * 86_400_000)
    utimesSync(join(directory, 'portolan-record.pending'), lastWeek, lastWeek)
    await run('portolan record')
    expect(existsSync(directory)).toBe(false)
    await expect.poll(leftJobs, patiently).toBe('')
  })

  test("reused addresses and a restart of the chart's agents cause no Event or alert, and no item but the gap", async () => {
    const release = await installChart(shop.lab)
    const token = await release.token('read')
    const broker = brokerReader(release.brokerUrl, token)
    const query = startPrometheus(shop.lab, `http://${release.broker.pod.ip}:8090`, token)
    const review = async (): Promise<{ status: unknown; items: Json[] }> => {
      const { status, stdout } = await run('portolan policy review policies -n bank --broker -o json')
      return { status, items: JSON.parse(stdout).items }
    }
    await expect.poll(() => broker.counts('namespace=bank&port=5432'), patiently).not.toEqual({})
    await expect.poll(review, patiently).toMatchObject({ status: 0 })
    const before = await review()
    await expect.poll(() => query('portolan_traffic_review_up == 1'), patiently).toHaveLength(1)
    expect(await mustRun('portolan flows -n bank --context lab')).toContain('5432')
    expect((await run('portolan status --context other')).output).toContain('other')
    // Without its interface, a pod cannot close its connections, and their entries stay established.
    const old = ['billing', 'audit'].flatMap((name) => shop.runner.pods(name))
    for (const pod of old) await pod.delete()
    await shop.lab.addNamespace('portolan')
    for (const { ip, node } of old)
      await shop.lab.addPod({ namespace: 'portolan', name: `next-${node.name}`, node: node.name, ip })
    const isReplaced = (name: string) => shop.runner.pods(name).some((pod) => !old.includes(pod) && pod.log() !== '')
    await expect.poll(() => ['billing', 'audit'].every(isReplaced), patiently).toBe(true)
    const restartedAt = Date.now() * 1000
    for (const { name } of shop.lab.nodes) {
      await release.agent(name).stop()
      await release.agent(name).start()
    }
    const runningAt = Date.now() * 1000
    const reread = async () =>
      (await broker.agents()).map(({ startedAt = 0, openConnections }) => startedAt > restartedAt && openConnections)
    await expect.poll(reread, patiently).toEqual(['read', 'read'])
    const get = (path: string) => fetch(release.brokerUrl + path, { headers: { Authorization: `Bearer ${token}` } })
    const applied = async () => (await get('/api/v1/applied-review')).json() as Promise<Json>
    const reviewedAt = new Date(Date.now() + 5000).toISOString()
    await expect.poll(async () => (await applied()).time > reviewedAt, patiently).toBe(true)
    expect(await applied()).toMatchObject({ blocked: [], notEnforced: [], breaches: [] })
    expect(JSON.stringify(await broker.flows('namespace=bank'))).not.toContain('next-node')

    // Nothing is captured while an agent is down. That is a real gap, and more than the tolerated 1% of so short a record.
    const after = await review()
    const isGap = ({ facts }: Json): boolean => facts[0].lack === 'gap'
    const titlesOf = (items: readonly Json[]) => items.map(({ title }) => title)
    expect(titlesOf(after.items.filter((item) => !isGap(item)))).toEqual(titlesOf(before.items))
    for (const { facts } of after.items.filter(isGap))
      for (const { reason } of facts[0].details) expect(reason).toContain('an agent was down')
    const { history } = (await (await get('/api/v1/memory?namespace=bank')).json()) as Json
    const gaps = history.workloads
      .filter(({ namespace }: Json) => namespace === 'bank')
      .flatMap(({ gaps = [] }: Json) => gaps)
    expect(gaps).not.toEqual([])
    for (const { from, until } of gaps) {
      expect(from).toBeGreaterThan(restartedAt - lastReportMicros)
      expect(until).toBeLessThan(runningAt)
    }

    // The controller writes Events every five seconds, and Prometheus scrapes and evaluates as often.
    const counted = 'portolan_traffic_connections_total{source_namespace="bank",source="billing"}'
    await expect.poll(() => query(counted), patiently).not.toEqual([])
    await sleep(11_000)
    expect(await (await get('/api/v1/policy-events')).json()).toEqual({ isOn: true })
    const { items } = await shop.lab.api('GET', '/api/v1/events')
    expect(items.filter(({ source }: Json) => source?.component === 'portolan')).toEqual([])
    expect(await query('portolan_traffic_node_observed == 1')).toHaveLength(2)
    expect(await query('portolan_traffic_namespace_enforced{object_namespace="bank"} == 1')).toHaveLength(2)
    // ALERTS also has the alerts that still wait for their `for` period.
    expect(await query('max_over_time(ALERTS[1h])')).toEqual([])

    // A recorded start of each workload makes up for the gap, as its item advises.
    await restartEveryPod()
    await expect.poll(review, patiently).toMatchObject({ status: 0 })
    expect((await review()).items.filter(isGap)).toEqual([])
  })
})
