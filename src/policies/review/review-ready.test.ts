/** Ordinary inputs for which a review must not say that a connection is safe. */
import { describe, expect, test } from 'vitest'
import { call, outside, payObjects, podOf, policy, reviewer, workload } from '../../../test/support/review'

const day = (number: number) => ({ time: `2026-12-${number}T06:00:00` })
const daily = (flowsOf: (words: object) => unknown) =>
  Array.from({ length: 14 }, (_, at) => flowsOf(day(at + 10))).flat()
const routine = [
  ...daily((words) => call('web', 'db', 5432, words)),
  outside('settle', 'EGRESS', '93.184.216.1', day(12)),
]
const webToDb = 'denied pay/web → pay/db:5432'
const ingress = { direction: 'ingress' } as const
const closed = policy('deny', 'podSelector: {}\npolicyTypes: [Ingress]')
const admit = (labels: string) =>
  policy(
    'db',
    `podSelector: {matchLabels: {app: db}}\ningress: [{from: [{podSelector: {matchLabels: {${labels}}}}], ports: [{port: 5432}]}]`,
  )
const marked = (text: string, fields: string) => text.replace('namespace: pay}', `namespace: pay, ${fields}}`)
const withEnv = (env: string) => payObjects.replace('image: web,', `image: web, env: [${env}],`)

describe('an applied policy that the files lack', () => {
  const cilium = (kind: string, place: string, more = '') =>
    `apiVersion: cilium.io/v2\nkind: ${kind}\nmetadata: {name: db${place}}\nspec:\n  endpointSelector: {matchLabels: {app: db}}\n  ingress: [{fromEndpoints: [{matchLabels: {app: web}}]}]\n${more}`
  const team = 'labels: {app.kubernetes.io/managed-by: platform}'

  test.each([
    ['has deny rules', cilium('CiliumNetworkPolicy', ', namespace: pay', '  ingressDeny: [{fromEntities: [world]}]\n')],
    ['was the last cluster-wide one', cilium('CiliumClusterwideNetworkPolicy', '')],
    ['has the manager of the other files', `${marked(admit('app: web'), team)}---\n${marked(closed, team)}`],
  ])('allows nothing if it %s, and --allow replaces it', (_, applied) => {
    const review = reviewer({ flows: routine, objects: `${payObjects}---\n${applied}`, files: { 'deny.yaml': closed } })
    const item = review.run(ingress).items.find(({ kind, title }) => `${kind} ${title}` === webToDb)
    expect(item?.evidence.join()).toMatch(/db allows it, but is not in the files/)
    expect(review.run({ ...ingress, allow: ['all'] })).toMatchObject({ status: 'ready', items: [] })
    expect(review.text()).toContain('app: web')
  })

  test('still denies, if nothing shows that it is deleted', () => {
    const applied = policy('by-hand', 'podSelector: {matchLabels: {app: web}}\npolicyTypes: [Egress]')
    const files = { 'deny.yaml': closed, 'db.yaml': admit('app: web') }
    const { items } = reviewer({ flows: routine, objects: `${payObjects}---\n${applied}`, files }).run(ingress)
    expect(items.find(({ title }) => title.endsWith('db:5432'))?.evidence.join()).toContain('pay/by-hand denies it')
  })
})

test('the next pod lacks a label that its template has lost', () => {
  const pod = `---\napiVersion: v1\nkind: Pod\nmetadata: {name: web-0, namespace: pay, uid: web, labels: {app: web, version: v1, tier: front, pod-template-hash: abc}, ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-abc, uid: r, controller: true}]}\nspec: {containers: [{name: c, image: web}]}\nstatus: {phase: Running, podIP: 10.244.1.122}\n`
  const labeled = (end) => (end?.labels?.app === 'web' ? { ...end, labels: { ...end.labels, tier: 'front' } } : end)
  const flows = routine.map((flow) => ({ ...flow, pod: labeled(flow.pod), peer: labeled(flow.peer) }))
  const review = reviewer({
    flows,
    objects: payObjects + pod,
    files: { 'deny.yaml': closed, 'db.yaml': admit('tier: front') },
  })
  expect(review.list(ingress)).toContain(webToDb)
  expect(review.list({ ...ingress, allow: ['all'] })).not.toContain(webToDb)
})

describe('a host without a port', () => {
  const probe = call('web', 'db', 22, day(15))

  test('does not make another port of its server usual', () => {
    const review = reviewer({ flows: [...routine, ...probe], objects: withEnv('{name: DB_HOST, value: db}') })
    expect(review.list({ allow: ['usual'] })).toContain('denied pay/web → pay/db:22')
  })

  test('is not confirmed by a port that its Service lacks', () => {
    expect(reviewer({ flows: probe, objects: withEnv('{name: DB_HOST, value: db}') }).list()).toContain(webToDb)
  })

  test('declares only the established port of an external name', () => {
    const mail = (words: object) =>
      outside('web', 'EGRESS', '93.184.216.7', { detail: { dnsName: 'mail.corp.io' }, ...words })
    const flows = [...routine, ...daily((words) => mail({ ...words, port: 587 })), mail({ ...day(15), port: 22 })]
    const review = reviewer({ flows, objects: withEnv('{name: MAIL_HOST, value: mail.corp.io}') })
    const declared = review.run().items.filter(({ evidence }) => evidence.join().includes('MAIL_HOST'))
    expect(declared.map(({ title }) => title)).toEqual(['pay/web → mail.corp.io:587'])
  })
})

test('a removed rule is missed once a setting declares its connection', () => {
  const flows = [...routine, ...call('api', 'db', 5432, { time: '2026-10-01T06:00:00' }), ...call('api', 'web', 8080)]
  const review = reviewer({ flows, objects: payObjects + workload('api'), files: { 'db.yaml': admit('app: api') } })
  review.run({ remove: [review.id('unused')] })
  expect(review.list()).not.toContain('denied pay/api → pay/db:5432')
  review.setting.objects = payObjects + workload('api', '{name: DB_ADDR, value: "db:5432"}')
  expect(review.list()).toContain('denied pay/api → pay/db:5432')
})

test('a denied address does not hide a name that also has others', () => {
  const review = reviewer({ flows: [...routine, outside('web', 'EGRESS', '104.16.1.1')] })
  review.run({ deny: [review.id(':443')] })
  for (const address of ['104.16.1.1', '104.16.2.2'])
    review.setting.flows.push(outside('web', 'EGRESS', address, { ...day(22), detail: { dnsName: 'api.bank.io' } }))
  expect(review.list()).toContain('denied pay/web → api.bank.io:443')
})

test('a workload whose last lookup is older than --since needs DNS', () => {
  const lookup = (name: string, time: string) => call(name, 'kube-system/dns', 53, { time, protocol: 'UDP' })
  const flows = [...routine, ...lookup('web', '2026-10-01T06:00:00'), ...lookup('db', day(22).time)]
  const files = { 'deny.yaml': policy('deny', 'podSelector: {}\npolicyTypes: [Ingress, Egress]') }
  const { items } = reviewer({ flows, files }).run({ since: routine[0].firstSeen })
  const sources = items.flatMap(({ connections }) =>
    connections.flatMap(({ source, port }) => (port === 53 ? source : [])),
  )
  expect(sources.join()).toContain('web')
})

test('a denied address does not hide the others that the memory merged with it', () => {
  const review = reviewer({ flows: [...routine, outside('web', 'EGRESS', '10.9.0.7')] })
  review.run({ deny: [review.id(':443')] })
  const merged = { count: 40, range: '10.9.0.0/24', ports: [443, 443] }
  review.setting.flows = [...routine, outside('web', 'EGRESS', '10.9.0.7', { detail: { merged } })]
  expect(review.list()).toContain('denied pay/web → 10.9.0.0/24:443')
})

test('recent probes do not hide an older client on another node', () => {
  const fromNode = (entity: string, address: string, time: string) => ({
    ...outside('web', 'INGRESS', address, { port: 8080, time }),
    peer: { kind: 'node', entity, namespace: '', name: '', labels: null, workload: null },
    isFromCilium: true,
  })
  const flows = [...routine, fromNode('host', '10.0.0.1', day(22).time)]
  const objects = payObjects.replace('image: web,', 'image: web, readinessProbe: {tcpSocket: {port: 8080}},')
  const list = () =>
    reviewer({ flows, objects })
      .list(ingress)
      .filter((one) => one.endsWith('web:8080'))
  expect(list()).toEqual([])
  flows.push(fromNode('remote-node', '10.0.0.2', '2026-12-01T06:00:00'))
  expect(list()).toEqual([expect.stringMatching(/^denied/)])
})

describe('a job whose runs have a commit in their names', () => {
  const run = (name: string, number: number) => {
    const pod = { ...podOf('migrate'), name: `${name}-x4k2p`, uid: name, workload: { kind: 'Job', name } }
    return call('migrate', 'db', 5432, { ...day(number), pod })[0]
  }
  const runs = [10, 14, 18, 22].map((number) => run(`migrate-3fa9c${number}`, number))
  const deniedWith = (last: string) =>
    reviewer({ flows: [...routine, ...runs, run(last, 21)] })
      .list({ allow: ['usual'] })
      .filter((one) => /^denied.*db/.test(one))

  test('includes the run whose commit has only digits', () => {
    expect(deniedWith('migrate-4058702')).toEqual([])
  })

  test("is left out alone if its rule admits an unusual job, and the server's other clients are allowed", () => {
    expect(deniedWith('dump')).toEqual(['denied pay/dump → pay/db:5432', 'denied pay/migrate → pay/db:5432'])
  })
})

test('a summary of the long memory needs a rule for its range only if the known addresses do not span it', () => {
  const toHost = (host: number, words: object, more = {}) =>
    outside('web', 'EGRESS', `93.184.216.${host}`, { ...words, detail: { dnsName: 'packages.example', ...more } })
  const deniedWith = (range: string) => {
    const review = reviewer({ flows: [...routine, ...daily((words) => [toHost(17, words), toHost(21, words)])] })
    review.run({ allow: ['all'] })
    review.setting.flows.push(toHost(17, day(10), { merged: { count: 9, ports: [443, 443], range } }))
    return review.list().filter((one) => one.startsWith('denied'))
  }
  expect(deniedWith('93.184.216.16/29')).toEqual([])
  expect(deniedWith('93.184.216.0/24')).toEqual(['denied pay/web → 93.184.216.0/24:443'])
})
