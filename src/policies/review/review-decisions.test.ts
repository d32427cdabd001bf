import { describe, expect, test } from 'vitest'
import { emptyDirectory } from '#flows/directory'
import { observed } from '../../../test/support/observed'
import { call, outside, payObjects, podOf, policy, reviewer, workload } from '../../../test/support/review'

const day = (number: number) => ({ time: `2026-12-${String(number).padStart(2, '0')}T06:00:00` })
const daily = (flowsOf: (words: object, day: number) => unknown) =>
  Array.from({ length: 14 }, (_, at) => flowsOf(day(at + 10), at + 10)).flat()
const routine = [...daily((words) => call('web', 'db', 5432, words)), ...call('settle', 'db', 5432, day(12))]
const denied = (result) => result.items.filter(({ kind }) => kind === 'denied').map(({ title }) => title)

describe('--allow usual', () => {
  const objects = payObjects + workload('api', '{name: DB_ADDR, value: "db:5432"}')

  test('takes what recurs, each run of a job, and what is declared and recorded', () => {
    const review = reviewer({ flows: [...routine, ...call('api', 'db', 5432, day(23))], objects })
    expect(denied(review.run())).toHaveLength(3)
    expect(denied(review.run({ allow: ['usual'] }))).toEqual([])
  })

  test.each([
    ['one day', call('web', 'db', 22, day(15)), 'one-day'],
    ['the last days', [21, 22, 23].flatMap((at) => call('web', 'db', 22, day(at))), 'new'],
    ['each day since the fifth', daily((words, at) => (at > 13 ? call('web', 'db', 22, words) : [])), 'new'],
    ['two days', [10, 23].flatMap((at) => call('web', 'db', 22, day(at))), 'rare'],
    [
      'every day, mostly failing',
      daily((words) => [
        ...call('web', 'db', 22, words),
        ...call('web', 'db', 22, { ...words, decision: 'DROP', hits: 9 }),
      ]),
      'failing',
    ],
  ])('leaves a connection of %s, first and with the reason', (_, flows, why) => {
    const review = reviewer({ flows: [...routine, ...flows] })
    expect(review.run().items[0]).toMatchObject({
      title: 'pay/web → pay/db:22',
      takenBy: expect.not.stringMatching(/^usual$/),
      section: 'suspicious',
      facts: expect.arrayContaining([expect.objectContaining({ kind: 'unusual', why })]),
    })
    expect(denied(review.run({ allow: ['usual'] }))).toEqual(['pay/web → pay/db:22'])
  })

  test('leaves a new client in another namespace, although it declares the connection', () => {
    const guest = payObjects + workload('preview/app', '{name: DB_ADDR, value: "db.pay:5432"}')
    const flows = [...routine, ...daily((words, at) => (at > 15 ? call('preview/app', 'db', 5432, words) : []))]
    expect(denied(reviewer({ flows, objects: guest }).run({ allow: ['usual'] }))).toEqual(['preview/app → pay/db:5432'])
  })

  test('knows the days of a row that adds up several', () => {
    const [row] = call('web', 'db', 22, { ...day(23), hits: 500 })
    const flows = [...routine, { ...row, firstSeen: routine[0].firstSeen, days: ['2026-12-10', '2026-12-23'] }]
    expect(denied(reviewer({ flows }).run({ allow: ['usual'] }))).toEqual(['pay/web → pay/db:22'])
  })

  test('is not all: that names the unusual items it takes', () => {
    const { findings } = reviewer({ flows: [...routine, ...call('web', 'db', 22, day(15))] }).run({ allow: ['all'] })
    expect(findings).toContainEqual(
      expect.objectContaining({ code: 'review.unusual-allowed', message: expect.stringContaining('pay/db:22') }),
    )
  })
})

describe('one item', () => {
  const ports = Array.from({ length: 12 }, (_, at) => 20 + at)
  const scan = [
    ...ports.flatMap((port) => call('dev/scan', 'db', port, { ...day(15), decision: 'DROP' })),
    ...call('dev/scan', 'db', 5432, day(15)),
  ]

  test('has a scan with the attempts that succeeded, and --allow all takes none of them', () => {
    const review = reviewer({ flows: [...routine, ...scan] })
    expect(denied(review.run({ allow: ['all'] }))).toEqual(['dev/scan → 1 server, 13 ports'])
    expect(denied(review.run({ deny: [review.id('scan')] }))).toEqual([])
    expect(review.text()).not.toContain('app: scan')
  })

  test('has a peer of many workloads, and the id of each connection still decides it alone', () => {
    const servers = ['web', 'db', 'api']
    const flows = [...routine, ...daily((words) => servers.flatMap((name) => call('ops/metrics', name, 9102, words)))]
    const alone = reviewer({ flows: [...routine, ...call('ops/metrics', 'db', 9102)] }).id('ops/metrics → pay/db')
    const review = reviewer({ flows, objects: payObjects + workload('api') })
    expect(denied(review.run())).toContain('ops/metrics → 3 workloads:9102')
    expect(review.run({ allow: ['usual'], deny: [alone] }).needs.decided).toBe(1)
    expect(review.files.get('pay.db-statefulset.networkpolicy.yaml')).not.toContain('9102')
  })

  test('has the changing names of a client, lists what else its rule admits, and stays ready at the next name', () => {
    const named = (at: number, words: object) =>
      outside('web', 'EGRESS', `${20 + at}.1.1.1`, { ...words, detail: { dnsName: `n${at}.example.org` } })
    const review = reviewer({ flows: [...routine, ...daily((words, at) => named(at, words))] })
    expect(denied(review.run({ allow: ['all'] }))).toEqual(['pay/web → the internet:443'])
    const { status } = review.run({ allow: [review.id('internet')] })
    review.setting.flows.push(named(40, day(23)))
    expect([review.run().status, review.list().filter((one) => !one.startsWith('unseen'))]).toEqual([status, []])
  })

  test('has cluster DNS as a server, whose rule admits every pod over both protocols', () => {
    const ports = '[{name: a, port: 53, protocol: UDP}, {name: b, port: 53}]'
    const service = `---\napiVersion: v1\nkind: Service\nmetadata: {name: kube-dns, namespace: kube-system}\nspec: {selector: {app: dns}, ports: ${ports}}\n`
    const flows = daily((words) =>
      ['web', 'db'].flatMap((name) => call(name, 'kube-system/dns', 53, { ...words, protocol: 'UDP' })),
    )
    const review = reviewer({ flows, objects: payObjects + workload('kube-system/dns') + service })
    const request = { namespace: 'kube-system' }
    expect(denied(review.run(request))).toEqual(['every pod → cluster DNS:53/UDP and TCP'])
    expect(review.list({ ...request, allow: ['usual'] }).filter((one) => !one.startsWith('unseen'))).toEqual([])
    expect(review.text()).toMatch(
      /- namespaceSelector: \{\}\n +ports: \[\{port: 53, protocol: TCP\}, \{port: 53, protocol: UDP\}\]/,
    )
  })
})

describe('the id of an allowed item', () => {
  const flows = [...routine, ...call('web', 'db', 22, day(15))]

  test.each([
    ['deny', []],
    ['remove', ['pay/web → pay/db:22']],
  ])('works with --%s, which keeps the other port of its rule', (verb, left) => {
    const review = reviewer({ flows })
    const id = review.id(':22')
    review.run({ allow: ['all'] })
    expect(denied(review.run({ [verb]: [id] }))).toEqual(left)
    const { needs } = review.run()
    expect([/port: 22\b/.test(review.text()), needs.denied + needs.decided]).toEqual([false, 1])
  })
})

describe('a denial', () => {
  const paste = (dnsName?: string) =>
    outside('web', 'EGRESS', '93.184.216.7', { ...day(20), ...(dnsName && { detail: { dnsName } }) })

  test.each([
    ['loses its name', 'paste.example.org', undefined],
    ['gains a name', undefined, 'paste.example.org'],
  ])('holds after its address %s', (_, before, after) => {
    const review = reviewer({ flows: [...routine, paste(before)] })
    review.run({ deny: [review.id(':443')] })
    review.setting.flows = [...routine, paste(after)]
    review.run({ allow: ['all'] })
    expect(review.text()).not.toContain('93.184.216.7/32')
  })

  test('is tested against the files after its flows have expired', () => {
    const review = reviewer({ flows: [...routine, paste()] })
    review.run({ allow: ['usual'], deny: [review.id(':443')] })
    review.setting.flows = routine
    review.files.set(
      'a.yaml',
      policy(
        'a',
        'podSelector: {matchLabels: {app: web}}\npolicyTypes: [Egress]\negress: [{to: [{ipBlock: {cidr: 93.184.216.0/24}}]}]',
      ),
    )
    expect(review.list()).toContain('open pay/web → 93.184.216.7:443')
  })

  test('does not hide a workload of another kind with the same name', () => {
    const job = observed({
      pod: podOf('db'),
      peer: {
        ...podOf('settle'),
        uid: 'x',
        workload: { kind: 'Deployment', name: 'settle' },
        labels: { app: 'other' },
      },
      port: 5432,
      ...day(20),
    })
    const review = reviewer({
      flows: [...routine, job],
      objects:
        payObjects + workload('api').replaceAll('name: api', 'name: settle').replaceAll('app: api', 'app: other'),
    })
    review.run({ deny: [review.id('denied pay/settle')] })
    expect(denied(review.run())).toContain('pay/settle → pay/db:5432')
  })
})

test('accepting a job that declares nothing opens nothing, and its first call is an item', () => {
  const review = reviewer({ flows: daily((words) => call('web', 'db', 5432, words)) })
  review.run({ allow: ['usual'] })
  expect(review.run({ allow: [review.id('CronJob pay/settle')] })).toMatchObject({
    status: 'ready',
    // The namespace is no longer unfinished.
    written: ['portolan-access.txt', 'portolan-decisions.txt', 'zz-pay.default-deny-ingress.networkpolicy.yaml'],
  })
  review.setting.flows.push(...call('settle', 'db', 5432, day(23)))
  expect(review.list()).toEqual(['denied pay/settle → pay/db:5432'])
})

test('a monthly task in pods without an owner is an item', () => {
  const run = (time: string) =>
    observed({
      pod: podOf('db'),
      peer: { ...podOf('debug'), name: `export-${time.replaceAll('-', '')}`, uid: time, labels: { task: 'export' } },
      port: 5432,
      time: `${time}T00:00:00`,
    })
  expect(
    denied(reviewer({ flows: [...routine, run('2026-10-28'), run('2026-11-28')] }).run({ allow: ['all'] })),
  ).toEqual(['Group pay/task=*', 'pay/export → pay/db:5432'])
})

test('a job without labels is selected as a job that lacks the labels of the others, with that side effect', () => {
  const objects = `${payObjects}---\n${payObjects.split('---\n').at(-1).replace('{ labels: { app: settle } }', '{}').replace('name: settle', 'name: purge')}`
  const purge = { ...podOf('purge'), workload: { kind: 'CronJob', name: 'purge' }, labels: {} }
  const review = reviewer({
    flows: [...routine, observed({ pod: podOf('db'), peer: purge, port: 5432, ...day(20) })],
    objects,
  })
  expect(review.run({ allow: ['all'] }).items[0].choices).toContainEqual(
    expect.objectContaining({ risks: [expect.objectContaining({ kind: 'admits-unlabeled-jobs' })] }),
  )
  expect(denied(review.run({ allow: [review.id('denied pay/purge')] }))).toEqual([])
  expect(review.text()).toMatch(/job-name, operator: Exists.*key: app, operator: DoesNotExist/s)
})

test('an operator’s pods are selected by the label with their owner’s name', () => {
  const pod = {
    ...podOf('pg'),
    workload: { kind: 'Cluster', name: 'pg' },
    labels: { 'cnpg.io/cluster': 'pg', role: 'primary' },
  }
  const review = reviewer({ flows: [...routine, observed({ pod, peer: podOf('web'), port: 5432, ...day(20) })] })
  review.run({ allow: ['all'] })
  expect([review.text().includes('cnpg.io/cluster: pg'), review.text().includes('primary')]).toEqual([true, false])
})

test.each([
  ['a pod that only an ipBlock admits', 'ipBlock: {cidr: 0.0.0.0/0}', '', 'pay/web → k8s-app=kube-dns'],
  [
    'a name without a known address, which may be private',
    'ipBlock: {cidr: 0.0.0.0/0, except: [10.0.0.0/8]}',
    '{name: URL, value: "https://s3.corp.example"}',
    's3.corp.example:443',
  ],
])('%s is not shown to be allowed', (_, peer, env, title) => {
  const files = { 'a.yaml': policy('a', `podSelector: {}\npolicyTypes: [Egress]\negress: [{to: [{${peer}}]}]`) }
  const review = reviewer({
    flows: [...routine, ...call('api', 'db', 5432)],
    files,
    objects: payObjects + workload('api', env),
  })
  review.run({ allow: ['all'] })
  expect(
    review
      .run()
      .items.filter(({ kind }) => kind === 'unseen')
      .flatMap(({ connections }) =>
        connections.map(({ source, destination, port }) =>
          `${source} → ${destination}:${port}`.replaceAll(/\/(?:Deployment|StatefulSet)/g, ''),
        ),
      ),
  ).toContainEqual(expect.stringContaining(title))
})

test('a call to the metadata server is unknown if a proxy on the node redirects it', () => {
  const flows = [...routine, outside('web', 'EGRESS', '169.254.169.254', { port: 80 })]
  const proxy = workload('kube-system/nmi').replace('spec: {containers', 'spec: {hostNetwork: true, containers')
  const left = (objects: string) => reviewer({ flows, objects }).list({ allow: ['all'] })
  expect(left(payObjects)).not.toContain('unseen pay/web → 169.254.169.254:80')
  expect(left(payObjects + proxy)).toContain('unseen pay/web → 169.254.169.254:80')
})

test('the addresses of the nodes are not unused while a client outside the pods calls that port', () => {
  const directory = {
    ...emptyDirectory,
    nodes: [{ name: 'a', addresses: ['10.0.0.1'], podNetworks: ['10.244.9.0/24'] }],
  }
  const blocks = ['192.168.0.9', '10.0.0.1', '10.244.9.1', '192.168.0.7'].map((ip) => `{ipBlock: {cidr: ${ip}/32}}`)
  const files = {
    'a.yaml': policy(
      'a',
      `podSelector: {matchLabels: {app: web}}\ningress: [{from: [${blocks}], ports: [{port: 443}]}]`,
    ),
  }
  const flows = [...routine, ...daily((words) => outside('web', 'INGRESS', '192.168.0.9', words))]
  const unused = reviewer({ flows, files, directory })
    .list()
    .filter((one) => one.startsWith('unused'))
  expect(unused).toEqual(['unused 192.168.0.7/32 → pay/web:443'])
})

test('the clients of one port share a rule, and each leaves it with its comment', () => {
  const flows = [...routine, ...daily((words) => call('api', 'db', 5432, words))]
  const review = reviewer({ flows, objects: payObjects + workload('api') })
  const id = review.id('denied pay/api')
  review.run({ allow: ['usual'] })
  const server = () => [...review.files].find(([path]) => path.includes('db-'))[1]
  expect([server().match(/- from:/g).length, server().match(/# pay\/\w+ → pay\/db/g).length]).toEqual([1, 3])
  review.run({ deny: [id] })
  expect(server()).not.toMatch(/app: api|pay\/api/)
  expect(denied(review.run())).toEqual([])
})

test('the id of the default deny still works after it was written', () => {
  const review = reviewer({ flows: routine })
  const id = review.id('no default deny')
  review.run({ allow: [id] })
  expect(review.run({ allow: [id] }).written).toEqual([])
})

test('a rule without the private ranges is titled as the internet', () => {
  const rule = 'to: [{ipBlock: {cidr: 0.0.0.0/0, except: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]}}]'
  const files = { 'web.yaml': policy('web', `podSelector: {matchLabels: {app: web}}\negress: [{${rule}}]`) }
  expect(reviewer({ flows: routine, files }).list()).toContainEqual(
    expect.stringMatching(/^open pay\/web → the internet/),
  )
})

describe('a declared name in a record without names', () => {
  const setting = (port: number) => `{name: URL, value: "https://files.corp.example:${port}"}`
  const open = (port: number, callers: string[]) =>
    reviewer({
      objects: payObjects + ['api', 'mail', 'idle'].map((name) => workload(name, setting(port))).join(''),
      flows: [
        ...routine,
        ...call('idle', 'db', 5432, day(12)),
        ...callers.flatMap((name) => daily((words) => outside(name, 'EGRESS', '10.60.1.25', { port, ...words }))),
      ],
    })

  test('gets a rule for the peer that its clients call, and stays unknown until the user accepts that', () => {
    const review = open(443, ['api', 'mail'])
    const { items } = review.run({ allow: ['all', review.id('3 workloads → files.corp.example')] })
    expect(review.text()).not.toContain('0.0.0.0/0')
    expect([...review.files].find(([path]) => path.includes('idle'))[1]).toContain('10.60.1.25/32')
    expect(items.filter(({ kind }) => kind !== 'fragile')).toMatchObject([
      { kind: 'unseen', title: expect.stringContaining('files.corp.example') },
    ])
    expect(review.run({ allow: [review.id('unseen')] }).status).toBe('ready')
  })

  test('gives one of its clients the same rule, and takes it back', () => {
    const review = open(443, ['api', 'mail'])
    const { connections } = review.run().items.find(({ title }) => title.includes('files.corp.example'))
    const { id } = connections.find(({ source }) => source.includes('idle'))
    const idle = () => [...review.files].find(([path]) => path.includes('idle'))?.[1] ?? ''
    review.run({ allow: [id] })
    expect(idle()).toContain('10.60.1.25')
    review.run({ allow: [review.id('unseen pay/idle')] })
    review.run({ remove: [id] })
    expect(idle()).not.toContain('10.60.1.25')
  })

  test.each([
    [443, false],
    [587, true],
  ])('with one client on port %i is assumed to be that peer: %s', (port, isAssumed) => {
    const { items } = open(port, ['api']).run()
    expect(JSON.stringify(items).includes('Allow 10.60.1.25')).toBe(isAssumed)
  })
})

test.each([
  ['[10.81.0.0/24]', '10.80.4.0/24, 10.81.0.0/24'],
  ['[]', 'any client'],
])('a second load balancer with the ranges %s widens the item to %s', (ranges, title) => {
  const service = (name: string, own: string) =>
    `---\napiVersion: v1\nkind: Service\nmetadata: {name: ${name}, namespace: pay}\nspec: {type: LoadBalancer, externalTrafficPolicy: Local, loadBalancerSourceRanges: ${own}, selector: {app: web}, ports: [{port: 8080}]}\n`
  const review = reviewer({
    objects: payObjects + service('a', '[10.80.4.0/24]') + service('b', ranges),
    flows: [...routine, outside('web', 'INGRESS', '10.80.4.21', { port: 8080 })],
  })
  expect(denied(review.run({ allow: ['all'] }))).toEqual([`${title} → pay/web:8080`])
})

test.each([
  ['Local', '10.80.4.21', '10.80.4.0/24'],
  ['Cluster', '10.80.4.21', 'any client'],
  ['Local', '10.25.0.7', 'any client'],
])('a load balancer with source ranges, the traffic policy %s and the client %s needs %s', (mode, client, title) => {
  const spec = `{type: LoadBalancer, externalTrafficPolicy: ${mode}, loadBalancerSourceRanges: [10.80.4.0/24], selector: {app: web}, ports: [{port: 8080}]}`
  const review = reviewer({
    objects: `${payObjects}---\napiVersion: v1\nkind: Service\nmetadata: {name: web, namespace: pay}\nspec: ${spec}\n`,
    flows: [...routine, outside('web', 'INGRESS', client, { port: 8080 })],
  })
  expect(denied(review.run({ allow: ['all'] }))).toEqual([`${title} → pay/web:8080`])
  expect(review.run({ allow: [review.id(`denied ${title}`)] }).status).toBe('ready')
})
