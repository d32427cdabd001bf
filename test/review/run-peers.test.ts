/** A run can have a server, a Service, a port or a namespace of its own. Its rule must hold for those of the next run. */

import { expect, test } from 'vitest'
import { itemId } from '#policies/store/item-id'
import { changingPods, endOfDeployment, suffixOf, twoWeeks } from '../support/changing-pods'

function endOfRun(kind: string, role: string, day: number, port = 0) {
  const name = `${role}-${400 + day}`
  const address = `10.244.${port === 0 ? 3 : 4}.${day}`
  const labels = { app: role, 'example.org/run': `${400 + day}` }
  return { namespace: 'jobs', name: `${name}-${suffixOf(day)}`, address, port, workload: { kind, name }, labels }
}

/** The client calls a Service that the objects no longer have. */
function callThroughService(day: number, client: object, server: ReturnType<typeof endOfRun>, selector: object) {
  const service = { kind: 'service', namespace: 'jobs', name: server.workload.name, labels: selector }
  return [
    {
      day,
      direction: 'EGRESS',
      pod: client,
      peer: { ...service, address: `10.96.1.${day}`, port: 80 },
      node: 'a',
      backend: server,
    },
    { day, direction: 'INGRESS', pod: server, peer: { kind: 'pod', ...client } },
  ]
}

function callsOfDatabase(address: string, days: readonly number[]) {
  const peer = { kind: null, address, port: 5432, dnsName: 'db.example.org' }
  return ['export', 'report'].flatMap((role) =>
    days.map((day) => ({ day, direction: 'EGRESS', node: 'a', pod: endOfRun('Job', role, day), peer })),
  )
}

const patternOfRuns = ['--allow', 'jobs/example.org/run=* -> 10.50.3.7:5432', '--allow', 'usual']

const titlesOf = (items) => items.map(({ title }) => title)

test('a Deployment for each run keeps its connection while none exists', async () => {
  const { addFlows, itemsOfPods } = changingPods([])
  for (const day of [1, 3, 6, 10]) {
    const server = endOfRun('Deployment', 'receiver', day, 22)
    addFlows(callThroughService(day, endOfRun('Job', 'sender', day), server, server.labels))
  }
  expect(titlesOf(await itemsOfPods('--group', 'jobs/app=receiver'))).toEqual(['jobs/sender → jobs/app=receiver:22'])
})

test('the summary names the connection of a single Deployment that was deleted', async () => {
  const { print } = changingPods([{ name: 'old-1', owner: 'Deployment/old', labels: { app: 'old' }, days: [1, 2, 3] }])
  expect((await print('--start', 'all')).out).toContain('nothing makes any more: jobs/old → jobs/store:8080')
})

test('a Service for the Job of each run is one connection to those Jobs', async () => {
  const { addFlows, itemsOfPods, review } = changingPods([])
  for (const day of twoWeeks) {
    const server = endOfRun('Job', 'runner', day, 6565)
    addFlows(callThroughService(day, endOfDeployment('web'), server, { 'job-name': server.workload.name }))
  }
  expect(titlesOf(await itemsOfPods())).toEqual(['jobs/web → jobs/runner:6565'])
  const { items } = await review('--start', 'all')
  expect(titlesOf(items.filter(({ code }) => code === 'connection-unknown')).join()).not.toContain('runner-')
})

function withVisitors(portOf: (day: number, visitor: number) => number) {
  const cluster = changingPods([])
  for (const day of twoWeeks)
    cluster.addFlows(
      [1, 2, 3, 4, 5].map((visitor) => ({
        day,
        direction: 'INGRESS',
        pod: endOfRun('Job', 'match', day, portOf(day, visitor)),
        peer: { kind: null, address: `93.4.${day}.${visitor}`, port: 0 },
      })),
    )
  return cluster
}

test('the visitors of a port for each run are one item, for the range', async () => {
  const { itemsOfPods, allowEach } = withVisitors((day) => 7000 + day * 37)
  expect(await itemsOfPods()).toMatchObject([{ section: 'question', title: 'public clients → jobs/match:1024-65535' }])
  expect((await allowEach()).status).toBe('ready')
})

test('the visitors of several fixed ports get no range', async () => {
  const titles = titlesOf(await withVisitors((_, visitor) => 7000 + visitor * 10).itemsOfPods())
  expect(titles).toEqual([7010, 7020, 7030, 7040, 7050].map((port) => `public clients → jobs/match:${port}`))
})

const sessions = ['north', 'south', 'west'].map((user) => ({
  namespace: user,
  name: `${user}-0`,
  owner: `Session/${user}`,
  labels: { 'example.org/session': user },
  days: twoWeeks,
  isRunning: true,
}))

test.each([true, false])(
  'a rule for the labels in any namespace ends the offer of a baseline (declined in the same command: %s)',
  async (isDeclined) => {
    const { review } = changingPods(sessions)
    const { items } = await review('--start', 'all', '--allow', 'jobs/web -> jobs/store:8080')
    const baseline = items.find(({ code }) => code === 'baseline-offered')
    const { err, codes } = await review(
      '--start',
      'all',
      '--allow',
      '*/example.org/session=* -> jobs/store:8080',
      ...(isDeclined ? ['--deny', baseline.id] : []),
    )
    expect(err).toBe('')
    expect(codes).not.toContain('baseline-offered')
  },
)

test('a namespace for each user is one group, which is not proposed, and which admits the next namespace', async () => {
  const { review, admits } = changingPods(sessions)
  const { choices } = (await review('--start', 'all')).items.find(({ code }) => code === 'group-offered')
  expect(choices[1]).toMatchObject({ isSuggested: false, risks: [{ kind: 'admits-any-namespace' }] })
  await review('--start', 'all', ...choices[1].args, '--allow', 'usual')
  expect(await admits({ 'example.org/session': 'next' }, 'store', 'east')).toBe(true)
  expect(await admits({ app: 'other' }, 'store', 'east')).toBe(false)
})

test('a job that shares its labels with another, which is not running, is not usual', async () => {
  const job = (name: string, server: 'store' | 'vault') => ({
    name: `${name}-x7bkq`,
    owner: `CronJob/${name}`,
    labels: { app: 'task' },
    days: twoWeeks,
    calls: [server],
  })
  const [item] = await changingPods([job('export', 'store'), job('rotate', 'vault')]).itemsOfPods()
  expect(item.section).toBe('question')
  expect(item.choices[0].risks).toMatchObject([{ kind: 'admits-same-labels', others: ['CronJob jobs/rotate'] }])
})

test('the rule that lasts for the private server of a pattern is for its future pods too', async () => {
  const { addFlows, review, read } = changingPods([])
  addFlows(callsOfDatabase('10.50.3.7', twoWeeks))
  const { items } = await review('--start', 'all', ...patternOfRuns)
  const { codes } = await review(...items.find(({ code }) => code === 'rule-fragile').choices[1].args)
  expect(codes).not.toContain('rule-fragile')
  expect(read('policies/jobs/portolan-access.txt')).toContain('allow jobs/example.org/run=* -> 10.50.0.0/16:5432')
})

test.each([undefined, 'Deployment/vault'])(
  'pods that were taken out of a pool get their own rule, with the owner %s',
  async (owner) => {
    const labels = { app: 'taken', function: 'resize' }
    const pods = twoWeeks.map((day) => ({ name: `vault-5d8f6b94c7-${suffixOf(day)}`, owner, labels, days: [day] }))
    const { allowEach, admits } = changingPods(pods)
    expect((await allowEach()).status).toBe('ready')
    expect([await admits(labels), await admits({ app: 'vault' })]).toEqual([true, false])
  },
)

test('the list of usual connections shows a selector that lacks the name of its job', async () => {
  const runs = twoWeeks.map((day) => ({
    name: `nightly-${suffixOf(day)}-0`,
    owner: `Job/nightly-${suffixOf(day)}`,
    labels: { app: 'batch' },
    days: [day],
  }))
  expect((await changingPods(runs).print('--start', 'all')).out).toContain(
    'nightly stands for every pod with app=batch',
  )
})

test.each(['denial', 'stated range'])('a %s settles the item of the visitors of changing ports', async (decision) => {
  const { itemsOfPods } = withVisitors((day) => 7000 + day * 37)
  const [{ id }] = await itemsOfPods()
  const words = decision === 'denial' ? ['--deny', id] : ['--allow', 'internet -> jobs/match:7000-8000']
  expect(await itemsOfPods(...words)).toEqual([])
})

test('a visitor of a port far from the changing ones is suspicious, and the range names it', async () => {
  const items = await withVisitors((day, visitor) =>
    day === 9 && visitor === 1 ? 19_100 : 7000 + day * 37,
  ).itemsOfPods()
  const title = '93.4.9.1 → jobs/match:19100'
  expect(items).toMatchObject([{ section: 'suspicious', title }, { section: 'question' }])
  expect(items[1].choices[0].risks).toContainEqual({ kind: 'admits-unusual', connections: [title] })
})

test('the repair of a moved server is for the future pods of a pattern too', async () => {
  const { addFlows, itemsOfPods, review, read } = changingPods([])
  addFlows(callsOfDatabase('10.50.3.7', twoWeeks))
  await review('--start', 'all', ...patternOfRuns)
  addFlows(callsOfDatabase('10.50.9.9', [15]))
  const [moved] = await itemsOfPods()
  expect(moved.code).toBe('server-moved')
  expect(await itemsOfPods('--allow', moved.id)).toEqual([])
  expect(read('policies/jobs/portolan-access.txt')).toContain('allow jobs/example.org/run=* -> 10.50.9.9:5432')
})

test.each([
  ['pods', (name: string) => ({ name })],
  ['Deployments', (name: string) => ({ name: `${name}-0`, owner: `Deployment/${name}` })],
])('%s whose labels have only a generated suffix are one item, also if one has no digit', async (_, namesOf) => {
  const visits = twoWeeks.map((day) => {
    const suffix = day === 9 ? 'mfcsg' : suffixOf(day)
    return { ...namesOf(`session-${suffix}`), labels: { 'session-id': suffix }, days: [day] }
  })
  const { itemsOfPods, allowEach, admits } = changingPods(visits)
  expect(await itemsOfPods()).toHaveLength(1)
  await allowEach('wide')
  expect(await admits({ 'session-id': 'next' })).toBe(true)
})

test('the rule for the primary of a database still holds after a failover', async () => {
  const instances = (primary: number) =>
    [1, 2].map((number) => ({
      name: `pg-${number}`,
      owner: 'Cluster/pg',
      labels: { cluster: 'pg', instance: `pg-${number}`, role: number === primary ? 'primary' : 'replica' },
      days: twoWeeks,
      isRunning: true,
    }))
  const { addFlows, recordPods, read, write, allowEach, review } = changingPods(instances(1))
  const selector = { cluster: 'pg', role: 'primary' }
  const service = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { namespace: 'jobs', name: 'pg' },
    spec: { clusterIP: '10.96.1.1', selector, ports: [{ port: 80, targetPort: 5432 }] },
  }
  const addService = (): void => write('cluster.yaml', `${read('cluster.yaml')}\n---\n${JSON.stringify(service)}`)
  const [{ name, labels }] = instances(1)
  const primary = {
    namespace: 'jobs',
    name,
    labels,
    address: '10.244.1.1',
    port: 5432,
    workload: { kind: 'Cluster', name: 'pg' },
  }
  addFlows(twoWeeks.flatMap((day) => callThroughService(day, endOfDeployment('web'), primary, selector)))
  addService()
  await allowEach()
  expect(read('policies/jobs/jobs.web-deployment.networkpolicy.yaml')).toContain('role: primary')
  const flows = read('flows.jsonl')
  recordPods(instances(2))
  write('flows.jsonl', flows)
  addService()
  expect((await review()).status).toBe('ready')
})

test('the id that 0.8.0 gave the workloads with one peer still decides the members of a group', async () => {
  const { review, admits } = changingPods(sessions.map((session) => ({ ...session, namespace: 'lab' })))
  const id = itemId('denied', 'lab', 'to jobs/Deployment/store:8080')
  expect((await review('--start', 'all')).codes).toContain('members-denied')
  for (const _ of ['decided', 'repeated']) expect((await review('--start', 'all', '--allow', id)).code).toBe(1)
  expect(await admits(sessions[0].labels, 'store', 'lab')).toBe(true)
  expect(await admits({ 'example.org/session': 'next' }, 'store', 'lab')).toBe(false)
  await review('--remove', id)
  expect(await admits(sessions[0].labels, 'store', 'lab')).toBe(false)
})
