/** The routes of the cluster's review on a broker. */
import { Compile } from 'typebox/compile'
import { expect, onTestFinished, test } from 'vitest'
import { feedFromFiles } from '../../src/sources/object-feed'
import { AccessRecord, ReviewFilesRecord, ReviewScreenRecord } from '../../src/wire/cluster-review-record'
import { recordBlockedReport } from './blocked-report'
import { flowPost } from './messages'
import { openBroker } from './running-broker'

const path = '/api/v1/cluster-review'

async function start(...samples: string[]) {
  const objects = await feedFromFiles(samples)
  objects.close()
  const broker = await openBroker({ objects })
  onTestFinished(() => broker.stop())
  const callDatabase = (port: string) =>
    broker.send('/pod/traffic/batch', [
      flowPost({
        pod: 'gateway-7b8f9d5c66-q2p7s',
        namespace: 'payments',
        ip: '10.244.2.13',
        type: 'EGRESS',
        peer: '10.99.0.5',
        peerPort: port,
        time: '2026-09-10T11:00:00',
      }),
    ])
  await callDatabase('5432')
  return { broker, callDatabase }
}

const usual = { verb: 'allow', id: 'usual' }

test('each response matches its schema, and an open cluster starts with all namespaces', async () => {
  const { broker } = await start('samples/demo')
  const body = { rounds: [[usual]], listsUsual: true }
  const result = await broker.send(path, body)
  expect(Compile(ReviewScreenRecord).Errors(result)).toEqual([])
  expect(result).toMatchObject({ screen: { hasFiles: true, start: ['all'] } })
  const files = await broker.send(`${path}/files`, body)
  expect(Compile(ReviewFilesRecord).Errors(files)).toEqual([])
  expect(files.commands).toEqual([
    `portolan policy review policies -A --broker ${broker.url} --start all --allow usual`,
  ])
  const access = await broker.send(`${path}/access?workload=shop/StatefulSet/db&hops=2&under=applied`, body)
  expect(Compile(AccessRecord).Errors(access)).toEqual([])
  expect(access.callers.edges).toContainEqual(expect.objectContaining({ peer: 'shop/web', through: null }))
  expect(access.callers.edges).toContainEqual(
    expect.objectContaining({ peer: 'analytics/report', through: 'shop/catalog' }),
  )
  expect((await broker.post(`${path}/write`, body)).status).toBe(404)
  expect((await broker.post(`${path}/access?workload=a/b/c&hops=1&under=files`, body)).status).toBe(404)
})

test('the response names the decision that is refused', async () => {
  const { broker } = await start('samples/demo')
  const pattern = (id: string) => ({ verb: 'allow', id })
  const rounds = [[usual], [pattern('shop/web -> shop/db:1'), pattern('shop/wbe -> shop/db:2')]]
  expect(await broker.send(path, { rounds })).toMatchObject({
    refusal: { round: 1, index: 1, message: expect.stringContaining('shop/wbe') },
  })
})

test('a refusal gives its advice without the flags of the command line', async () => {
  const { broker } = await start('samples/demo')
  const { refusal } = await broker.send(path, { rounds: [[{ verb: 'allow', id: '0123abcd' }]] })
  expect(refusal.message).toMatch(/; (?:reload the page|select its namespace)/)
  expect(refusal.message).not.toContain('--')
})

test('the hint of a warning names no flag', async () => {
  const { broker } = await start('samples/demo')
  const { screen } = await broker.send(path, { rounds: [[{ verb: 'allow', id: 'shop/web -> shop/db:1' }]] })
  expect(screen.warnings.flatMap(({ lines }) => lines)).toContain(
    'if that is a mistake, remove it on the page of its workload',
  )
})

test('a decision covers only the connections that the user saw', async () => {
  const { broker } = await start('samples/demo')
  const questionOf = async (body: object) =>
    (await broker.send(path, { rounds: [], ...body })).screen.questions.find(({ id }) => id === 'usual')
  const { digest } = await questionOf({ start: ['payments'] })
  const rounds = [[{ ...usual, saw: { id: 'usual', digest } }]]
  expect(await broker.send(path, { rounds, start: ['payments'] })).toHaveProperty('screen')
  expect(await broker.send(path, { rounds, start: ['all'] })).toMatchObject({
    refusal: { round: 0, index: 0, message: expect.stringContaining('changed since you decided') },
  })
})

test('the record stays as it was read, until the user asks for it again', async () => {
  const { broker, callDatabase } = await start('samples/demo')
  const review = async (isFresh: boolean) => JSON.stringify(await broker.send(path, { rounds: [], isFresh }))
  expect(await review(false)).toContain('10.99.0.5:5432')
  await callDatabase('6379')
  expect(await review(false)).not.toContain('10.99.0.5:6379')
  expect(await review(true)).toContain('10.99.0.5:6379')
})

test('a cluster with a closed namespace is reviewed as it is, and takes only the answers to its questions', async () => {
  const { broker } = await start('samples/demo', 'samples/demo-teams')
  await recordBlockedReport(broker, '2026-09-10T11:50:00')
  const { screen } = await broker.send(path, { rounds: [] })
  expect(screen).toMatchObject({ hasFiles: false, changedFiles: 0 })
  const card = screen.cards.find(({ title }) => title === 'analytics/report → shop/db:5432')
  for (const [letter, verb] of Object.entries({ a: 'allow', b: 'deny' })) {
    const { decisions } = card.answers.find((answer) => answer.letter === letter)
    expect((await broker.send(path, { rounds: [decisions] })).screen.cards).toHaveLength(screen.cards.length - 1)
    expect(await broker.send(`${path}/files`, { rounds: [decisions] })).toMatchObject({
      lines: [`${verb} analytics/report -> shop/db:5432`],
      commands: [`portolan policy review policies -A --broker ${broker.url} --${verb} ${decisions[0].id}`],
    })
  }
  expect(await broker.send(path, { rounds: [[{ verb: 'allow', id: 'shop/web -> shop/db:1' }]] })).toMatchObject({
    refusal: { message: expect.stringContaining('needs the files') },
  })
  expect((await broker.post(path, { rounds: [], files: [] })).status).toBe(422)
})

test('rounds that fit into one command give one', async () => {
  const { broker } = await start('samples/demo')
  const never = { verb: 'never', id: 'analytics/* -> shop/cache' }
  const { commands } = await broker.send(`${path}/files`, { rounds: [[usual], [never]] })
  expect(commands).toEqual([expect.stringMatching(/--allow usual --never 'analytics\/\* -> shop\/cache'$/)])
})

test('a guarantee needs never, because deny with a pattern would block nothing', async () => {
  const { broker } = await start('samples/demo')
  const filesOf = (verb: string, id: string) => broker.post(`${path}/files`, { rounds: [[{ verb, id }]] })
  const pattern = 'analytics/* -> shop/cache'
  const refused = await filesOf('deny', pattern)
  expect([refused.status, (await refused.json()).detail]).toEqual([400, expect.stringContaining('use never')])
  expect((await filesOf('never', '0123abcd')).status).toBe(400)
  expect(await (await filesOf('never', pattern)).text()).toMatch(/\\nnever .*analytics/)
})

test('the preview of a change names its traffic, and a mistake in its connection is an error', async () => {
  const { broker } = await start('samples/demo')
  const pattern = 'shop/web -> shop/cache:6379'
  const body = { rounds: [[{ verb: 'allow', id: pattern }]] }
  const previewOf = (text: string) => `${path}/preview?action=allow&pattern=${encodeURIComponent(text)}`
  expect(await broker.send(previewOf(pattern), body)).toMatchObject({
    traffic: ['No recorded traffic has used this connection.'],
    refusal: null,
  })
  expect((await broker.post(previewOf('shop/web'), body)).status).toBe(400)
  const access = await broker.send(`${path}/access?workload=shop/cache&hops=1&under=files`, body)
  expect(access).toMatchObject({ title: 'shop/cache', workload: 'shop/StatefulSet/cache' })
})

test('a peer counts as used only if it had traffic in the period', async () => {
  const { broker } = await start('samples/demo')
  const call = { pod: 'gateway-7b8f9d5c66-q2p7s', namespace: 'payments', ip: '10.244.2.13', type: 'EGRESS' } as const
  await broker.send('/pod/traffic/batch', [
    flowPost({ ...call, peer: '198.51.100.80', peerPort: '443', time: '2026-09-10T11:00:00' }),
  ])
  const access = `${path}/access?workload=payments/Deployment/gateway&hops=1&under=applied`
  const stateIn = async (period: string) => {
    const { servers } = await broker.send(access + period, { rounds: [] })
    return servers.edges.find(({ peer }) => peer === '198.51.100.80').use
  }
  expect(await stateIn('')).toBe('used')
  expect(await stateIn('&since=-24h')).toBe('used')
  expect(await stateIn('&since=2026-09-10T11:30:00Z')).toBe('unused')
  expect(await stateIn('&until=2026-09-10T10:00:00Z')).toBe('unused')
  expect((await broker.post(`${access}&since=soon`, { rounds: [] })).status).toBe(400)
})
