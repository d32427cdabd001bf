/** The main job under a plugin that takes time: containers start at once, and their rules follow. */
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import type { Json } from './control-plane'
import { describeLab } from './describe-lab'
import { eventually } from './eventually'
import { checkout } from './lab'
import { printedCommands } from './shop/printed-commands'
import { type ShopLab, shopFile, startShopLab } from './shop/shop-lab'
import { type QueryPrometheus, startPrometheus } from './start-prometheus'

const backupCall = 'data/backup → data/redis:6379'
const intrusion = 'sandbox/intruder → data/redis:6379'
const patienceMs = 180_000

let shop: ShopLab
let queryPrometheus: QueryPrometheus

const shell = (line: string): Promise<string> =>
  shop.lab.hub.run(['bash', '-o', 'pipefail', '-c', line], { env: shop.env, cwd: shop.lab.directory })

const scriptStep = (step: string): Promise<string> =>
  shell(`CLIENT_LOGS=${shop.runner.logDirectory} ${join(checkout, 'scripts/kind/close-shop.sh')} ${step}`)

/** The statuses 1 and 3 are verdicts. */
const reviewText = (flags = ''): Promise<string> =>
  shell(`portolan policy review policies -A --broker "$PORTOLAN_BROKER" ${flags} || [[ $? == [13] ]]`)

const unwrapped = (text: string): string => text.replaceAll(/\s+/g, ' ')

async function review(flags = ''): Promise<{ status: string; items: Json[] }> {
  const { status, namespaces } = JSON.parse(await reviewText(`${flags} -o json`))
  const started = namespaces.filter((one: Json) => one.status !== 'not-started')
  const items = new Map(started.flatMap(({ items }: Json) => items.map((item: Json) => [item.id, item])))
  return { status, items: [...items.values()] }
}

/** Resolves to whether the job has succeeded. */
async function runJob(namespace: string, cronJob: string, name: string): Promise<boolean> {
  await shell(`kubectl -n ${namespace} create job ${name} --from=cronjob/${cronJob}`)
  const readStatus = async () => {
    const { status } = await shop.lab.api('GET', `/apis/batch/v1/namespaces/${namespace}/jobs/${name}`)
    return (status.succeeded ?? status.failed) !== undefined && status
  }
  return (await eventually(`job ${name}`, readStatus, patienceMs)).succeeded === 1
}

/** The Events of Portolan, apart from those of the intruder. */
async function events(): Promise<Json[]> {
  const { items } = await shop.lab.api('GET', '/api/v1/events?fieldSelector=source=portolan')
  return items.filter(({ message }: Json) => !message.includes(intrusion))
}

/** Waits until the broker has reviewed the applied policies with a record that reaches to the present. */
async function waitForBroker(): Promise<void> {
  const from = Date.now()
  const hasLaterFlow = async () => {
    const lines = await shell('portolan flows --limit 50 -o json')
    return [...lines.matchAll(/"lastSeen": ?"([^"]+)"/g)].some(([, time]) => Date.parse(time) > from + 5000)
  }
  await eventually('later flows', hasLaterFlow, patienceMs)
  const recorded = Date.now()
  const request = 'curl -fsS -H "Authorization: Bearer $PORTOLAN_TOKEN" "$PORTOLAN_BROKER/api/v1/applied-review"'
  await eventually(
    'a later review',
    async () => Date.parse(JSON.parse(await shell(request)).time) > recorded,
    patienceMs,
  )
}

describeLab('a shop under a plugin that takes time', () => {
  let hasFailed = false
  beforeAll(async () => {
    shop = await startShopLab({}, { podDelayMs: 2000 })
    queryPrometheus = startPrometheus(shop.lab, shop.env.PORTOLAN_BROKER, shop.env.PORTOLAN_TOKEN)
  })
  beforeEach(({ onTestFailed }) => {
    if (hasFailed) throw new Error('This step depends on an earlier one, which has failed.')
    onTestFailed(async () => {
      hasFailed = true
      console.error(await reviewText('-o wide'), await shell(`tail -n 4 ${shop.runner.logDirectory}/*`))
    })
  })
  afterAll(() => shop?.stop())

  test('the first review names the job that calls at once', async () => {
    await scriptStep('record')
    const text = unwrapped(await scriptStep('decide'))
    expect(text).toMatch(/^READY/)
    expect(text).toContain(`${backupCall} can fail on every run`)
  })

  test('the job works under the trial, which says that it cannot show the failure', async () => {
    const output = await shell(`{ ${printedCommands(await reviewText(), 'watch')}; } 2>&1`)
    expect(unwrapped(output)).toContain('A trial cannot show that')
    await shop.enforcer.settle()
    expect(await runJob('data', 'backup', 'on-trial')).toBe(true)
  })

  test('the end of the trial shuts out only the intruder', async () => {
    await shell(printedCommands(await reviewText(), 'endTrial'))
    expect(await scriptStep('verify')).toContain('The intruder is blocked')
    expect(await review()).toEqual({ status: 'ready', items: [] })
  })

  test('restarting every Deployment causes no item, Event or alert', async () => {
    const namespaces = ['data', 'shop', 'edge']
    const before = new Set(shop.runner.pods().map(({ name }) => name))
    for (const namespace of namespaces) await shell(`kubectl -n ${namespace} rollout restart deployment`)
    for (const namespace of namespaces) await shop.waitForRollout(namespace)
    const [worker] = shop.runner.pods('worker').filter(({ name }) => !before.has(name))
    await eventually('a refused and then a working call', () => /failed.*ok\nok\nok/s.test(worker.log()), patienceMs)
    await waitForBroker()
    expect(await review()).toEqual({ status: 'ready', items: [] })
    expect(await events()).toEqual([])
    expect(await queryPrometheus('max_over_time(ALERTS{alertstate="firing",source!="intruder"}[1d])')).toEqual([])
  })

  test('three failed runs of the job are an item, and explain and the Event name the same cause', async () => {
    for (const name of ['first', 'second', 'third']) expect(await runJob('data', 'backup', name)).toBe(false)
    const expectItem = async () =>
      expect(await review()).toMatchObject({ status: 'unknown', items: [{ code: 'start-refused', title: backupCall }] })
    await eventually('the item', expectItem, patienceMs)
    const remedy = 'retry the call, or wait a few seconds before the first one'
    const expectEvent = async () =>
      expect(await events()).toContainEqual(
        expect.objectContaining({
          reason: 'AllowedConnectionFailing',
          involvedObject: expect.objectContaining({ kind: 'CronJob', name: 'backup' }),
          message: expect.stringContaining(remedy),
        }),
      )
    await eventually('the Event', expectEvent, patienceMs)
    for (const target of ["'Could not connect to Redis at redis:6379: Connection refused'", 'data/svc/redis:6379']) {
      const answer = await shell(`portolan explain data/cronjob/backup ${target} --broker "$PORTOLAN_BROKER" || true`)
      expect(unwrapped(answer), answer).toContain(remedy)
    }
  })

  test('with a retry in the job, the review is READY again', async () => {
    const command = ['sh', '-c', 'until redis-cli -e -t 20 -h "$REDIS_HOST" get visits; do sleep 1; done']
    const patch = [{ op: 'replace', path: '/spec/jobTemplate/spec/template/spec/containers/0/command', value: command }]
    await shop.lab.kubectl(['-n', 'data', 'patch', 'cronjob', 'backup', '--type=json', '-p', JSON.stringify(patch)])
    expect(await runJob('data', 'backup', 'retrying')).toBe(true)
    await eventually('READY', async () => expect(await review()).toEqual({ status: 'ready', items: [] }), patienceMs)
  })

  test('a new pod is open at first, and the review names that as the cause of its success', async () => {
    await shell(`kubectl apply -f ${shopFile('early.yaml')}`)
    await runJob('shop', 'early', 'early-1')
    expect(shop.runner.pods('early')[0].log()).toMatch(/ok\n.*failed\n/s)
    const expectNote = async () =>
      expect(unwrapped(await reviewText())).toMatch(/shop\/early → \S+ succeeded only at the start of its pods/)
    await eventually('the warning', expectNote, patienceMs)
  })
})
