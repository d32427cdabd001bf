import { describe, expect, test } from 'vitest'
import { at, directory, observed } from '../../../test/support/observed'
import { call, outside, payObjects, podOf, policy, reviewer, workload } from '../../../test/support/review'

const usual = [...call('web', 'db', 5432), ...call('settle', 'db', 5432, { time: '2026-12-01T03:00:00' })]
const webToDb = 'denied pay/web → pay/db:5432'
const settleToDb = 'denied pay/settle → pay/db:5432'
const settleWithHost = payObjects.replace('image: settle', 'image: settle, env: [{name: DB_ADDR, value: "db:5432"}]')

function ready(setting: Partial<Parameters<typeof reviewer>[0]> = {}) {
  const review = reviewer({ flows: usual, ...setting })
  expect(review.run({ allow: ['all'] }).status).toBe('ready')
  return review
}

describe('a new directory', () => {
  test('has one item for both ends of a connection, and nothing is written before a decision', () => {
    const review = reviewer({ flows: usual })
    expect(review.list({ direction: 'ingress' })).toEqual([
      webToDb,
      settleToDb,
      'open pay has no default deny for ingress',
    ])
    expect(review.run()).toMatchObject({ status: 'not-ready', written: [], period: { from: '2026-12-01T03:00:00Z' } })
    expect(review.files.size).toBe(0)
  })

  test('gets its default deny last, and stays as it is after a second decision', () => {
    const review = ready()
    expect([...review.files.keys()].sort().slice(-2)).toEqual([
      expect.stringMatching(/default-deny-egress/),
      expect.stringMatching(/default-deny-ingress/),
    ])
    expect(review.run({ allow: ['all'] })).toMatchObject({ written: [], items: [], findings: [] })
  })

  test('closes ingress first, remembers that, and closes egress later', () => {
    const review = reviewer({ flows: [...usual, outside('web', 'EGRESS', '203.0.113.9')] })
    expect(review.run({ direction: 'ingress', allow: ['all'] }).status).toBe('ready')
    expect(review.text()).not.toMatch(/egress/i)
    expect(review.run()).toMatchObject({ status: 'ready', directions: ['ingress'] })
    expect(review.list({ direction: 'egress' })).toHaveLength(4)
    expect(review.run({ direction: 'egress', allow: ['all'] }).status).toBe('ready')
    expect(review.run().directions).toEqual(['ingress', 'egress'])
  })

  test('keeps a pure default deny, and gives each client DNS in its own policy', () => {
    const review = ready({ files: { 'deny.yaml': policy('deny', 'podSelector: {}\npolicyTypes: [Ingress, Egress]') } })
    expect([...review.files.keys()].filter((name) => name.startsWith('zz-'))).toEqual([])
    expect(review.files.get('pay.web-deployment.networkpolicy.yaml')).toMatch(/kube-dns.*port: 53.*port: 53/s)
  })

  test.each([
    ['kube-system', 'coredns', 53],
    ['openshift-dns', 'dns-default', 5353],
  ])('allows the DNS Service %s/%s', (namespace, name, targetPort) => {
    const ports = `[{name: a, port: 53, protocol: UDP, targetPort: ${targetPort}}, {name: b, port: 53, targetPort: ${targetPort}}]`
    const service = `---\napiVersion: v1\nkind: Service\nmetadata: {name: ${name}, namespace: ${namespace}}\nspec: {selector: {app: dns}, ports: ${ports}}\n`
    const review = ready({ objects: payObjects + workload(`${namespace}/dns`) + service })
    expect(review.files.get('zz-pay.default-deny-egress.networkpolicy.yaml')).toMatch(
      new RegExp(`app: dns.*port: ${targetPort}`, 's'),
    )
    expect(review.run({ allow: ['all'] }).written).toEqual([])
  })

  test('does not take the name of an applied policy', () => {
    const review = ready({
      objects: `${payObjects}---\n${policy('db-statefulset', 'podSelector: {matchLabels: {app: old}}')}`,
    })
    expect(review.text()).toContain('name: db-statefulset-2')
  })
})

describe('a denied item', () => {
  test('keeps its id through new traffic and a new release', () => {
    const next = observed({
      pod: podOf('db'),
      peer: { ...podOf('web', { version: 'v2' }), uid: 'new' },
      port: 5432,
      time: '2026-12-25T00:00:00',
    })
    const later = reviewer({ flows: [next], objects: payObjects.replace('version: v1', 'version: v2') })
    expect(later.id(webToDb)).toBe(reviewer({ flows: usual }).id(webToDb))
  })

  test('is not made of the kubelet’s probes, but of other traffic from a node', () => {
    const fromNode = (name: string, decision = 'ALLOW') =>
      observed({
        decision,
        pod: podOf('web'),
        peer: { kind: 'node', namespace: '', name, uid: null, workload: null, labels: null },
        peerAddress: '172.18.0.2',
        port: 8080,
        detail: { node: 'a' },
        time: '2026-12-20T06:00:00',
      })
    const objects = payObjects.replace('image: web', 'image: web, readinessProbe: {tcpSocket: {port: 8080}}')
    const probed = ready({ flows: [...usual, fromNode('a')], objects })
    expect([probed.text().includes('8080'), probed.run().needs.exempt]).toEqual([false, 1])
    expect(ready({ flows: [...usual, fromNode('a', 'DROP')] }).run().needs.exempt).toBe(1)
    for (const setting of [{ flows: [...usual, fromNode('b')], objects }, { flows: [...usual, fromNode('a')] }])
      expect(reviewer(setting).list()).toContain('denied the nodes → pay/web:8080')
  })

  test('is left out of --allow all if it was dropped, has no owner, or has an unknown peer', () => {
    const nearest = { kind: 'pod', namespace: 'pay', name: 'gone' } as const
    const unknown = outside('db', 'INGRESS', '10.244.9.9', {
      outcome: { kind: 'rejected', reason: 'ended-before', nearest },
    })
    const review = reviewer({
      flows: [...usual, ...call('dev/debug', 'db', 5432), ...call('web', 'db', 22, { decision: 'DROP' }), unknown],
    })
    expect(review.list({ allow: ['all'] })).toEqual([
      'denied 10.244.9.9 → pay/db:443',
      'denied dev/debug-0 → pay/db:5432',
      'denied pay/web → pay/db:22',
    ])
    expect(review.run({ allow: [review.id(':22')], deny: [review.id('debug'), review.id('10.244')] }).status).toBe(
      'ready',
    )
    expect(review.text()).not.toContain('app: debug')
  })

  test('gets a rule at its other end too if the files have that, and closes nothing more there', () => {
    const other = policy('closed', 'podSelector: {}\npolicyTypes: [Ingress]', 'ops')
    const review = reviewer({ flows: [...usual, ...call('web', 'ops/logs', 514)], files: { 'ops.yaml': other } })
    const { status, written } = review.run({ allow: ['all'] })
    expect([status, written.filter((path) => path.includes('ops'))]).toEqual([
      'ready',
      ['ops.logs-deployment.networkpolicy.yaml'],
    ])
    expect(review.files.get('ops.logs-deployment.networkpolicy.yaml')).toContain('policyTypes: [Ingress]')
  })

  test('names an applied policy of another namespace that still denies it', () => {
    const other = policy('closed', 'podSelector: {}\npolicyTypes: [Ingress]', 'ops')
    const review = reviewer({
      flows: [...usual, ...call('web', 'ops/logs', 514)],
      objects: `${payObjects}---\n${other}`,
    })
    const id = review.id('ops/logs')
    expect(review.run({ allow: ['all', id] })).toMatchObject({
      status: 'not-ready',
      items: [{ id, choices: [{ verb: 'deny' }] }],
    })
    expect(review.run().findings).toMatchObject([
      { message: 'NetworkPolicy ops/closed still denies pay/web → ops/logs:514' },
    ])
  })

  test('stands for all public clients of a busy port, and gets one rule', () => {
    const visitors = [1, 2, 3, 4, 5, 6].map((host) => outside('web', 'INGRESS', `93.184.216.${host}`))
    const review = reviewer({ flows: [...usual, ...visitors] })
    const id = review.id('public clients → pay/web:443')
    expect(review.run({ allow: ['all', id] }).status).toBe('ready')
    review.setting.flows.push(outside('web', 'INGRESS', '93.184.1.1'))
    expect(review.list()).toEqual([])
  })

  test('for a declared host opens its port only after the user has seen that rule', () => {
    const review = reviewer({
      flows: [...usual, ...call('api', 'db', 5432)],
      objects: payObjects + workload('api', '{name: URL, value: "https://cards.example.net"}'),
    })
    expect(review.list({ allow: ['all'] })).toEqual(['denied pay/api → cards.example.net:443'])
    expect(review.run({ allow: [review.id('cards')] }).status).toBe('ready')
    expect(review.run().findings).toMatchObject([{ message: 'an accepted rule admits pay/api → the internet:443' }])
  })

  test('needs its id if its rule would admit a workload with the same labels', () => {
    const twin = workload('twin').replaceAll('{app: twin}', '{app: db}')
    const review = reviewer({ flows: usual, objects: payObjects + twin })
    const risks = review.run({ allow: ['all'] }).items.flatMap(({ choices }) => choices.flatMap((one) => one.risks))
    expect(risks).toContainEqual({ kind: 'admits-same-labels', workload: 'db', others: ['Deployment pay/twin'] })
    const toService = 'denied pay/web → pay/svc/db:5432'
    expect(review.list({ allow: [review.id(toService)] })).not.toContain(toService)
  })
})

describe('an unseen workload', () => {
  const flows = call('web', 'db', 5432)

  test('makes the status unknown until --allow admits its declared connections', () => {
    const review = reviewer({ flows, objects: settleWithHost })
    expect(review.run({ allow: ['all'] })).toMatchObject({
      status: 'unknown',
      items: [{ kind: 'unseen', title: 'CronJob pay/settle' }],
    })
    expect(review.run({ allow: [review.id('settle')] })).toMatchObject({ status: 'ready', items: [] })
    review.setting.flows = usual
    expect(review.list()).toEqual([])
  })

  test('is not waited for after --deny, and its first connection is an item', () => {
    const review = reviewer({ flows, objects: settleWithHost })
    expect(review.run({ allow: ['all'], deny: [review.id('settle')] }).status).toBe('ready')
    review.setting.flows = usual
    expect(review.list()).toEqual(['denied pay/settle → pay/db:5432'])
  })

  test('is seen if it ran and was captured, and a gap in its capture keeps the status unknown', () => {
    const run = [{ from: at('2026-12-19T00:00:00'), until: at('2026-12-19T01:00:00') }]
    const history = (gaps: typeof run) =>
      directory({
        history: {
          since: 0,
          workloads: [{ kind: 'CronJob', name: 'settle', namespace: 'pay', captured: run, gaps }],
        },
      })
    ready({ flows, directory: history([]) })
    expect(reviewer({ flows, directory: history(run) }).run({ allow: ['all'] })).toMatchObject({
      status: 'unknown',
      items: [{ title: 'a gap in the record of pay/settle' }],
    })
  })

  test('keeps its rules from being unused', () => {
    const review = ready()
    review.setting.flows = flows
    expect(review.list()).toEqual(['unseen CronJob pay/settle'])
  })
})

describe('after the first ready', () => {
  const since = at('2026-12-24T00:00:00')
  const recent = { time: '2026-12-28T00:00:00' }

  test('a new and a retired dependency are one denied and one unused item, and the monthly job keeps its rules', () => {
    const objects = payObjects + workload('legacy')
    const review = ready({ flows: [...usual, ...call('legacy', 'db', 5432)], objects })
    review.setting.flows.push(...call('web', 'db', 5432, recent), ...call('legacy', 'web', 8080, recent))
    expect(review.list({ since })).toEqual(['denied pay/legacy → pay/web:8080', 'unused pay/legacy → pay/db:5432'])
    expect(review.run({ since, allow: ['all'], remove: [review.id('unused', { since })] })).toMatchObject({
      status: 'ready',
      items: [],
    })
    expect(review.text()).not.toContain('# pay/legacy → pay/db')
    expect(review.list()).toEqual([])
    review.setting.flows.push(...call('legacy', 'db', 5432, recent))
    expect(review.list()).toEqual(['denied pay/legacy → pay/db:5432'])
  })

  test('a record that ended weeks ago is not ready', () => {
    expect(ready().run({ now: at('2027-02-01T00:00:00') })).toMatchObject({ status: 'unknown', period: { from: null } })
  })

  test('a rule for one release is fragile, and --allow adds one that lasts', () => {
    const pinned = policy(
      'db',
      'podSelector: {matchLabels: {app: db}}\ningress:\n- from: [{podSelector: {matchLabels: {app: web, version: v1}}}]\n  ports: [{port: 5432}]',
    )
    const review = ready({ files: { 'db.yaml': pinned } })
    expect(review.run().items).toMatchObject([
      { kind: 'fragile', evidence: [expect.stringContaining('version of web')], rules: [{ file: 'db.yaml', line: 7 }] },
    ])
    expect(review.list({ allow: [review.id('fragile')] })).toEqual([])
    review.setting.objects = payObjects.replace('version: v1', 'version: v2')
    expect(review.run().status).toBe('ready')
  })
})

describe('handwritten files', () => {
  const db = `# The database\n${policy('db', 'podSelector:\n  matchLabels: {app: db}  # all replicas\npolicyTypes:\n- Ingress\ningress:\n# the shop\n- from:\n  - podSelector: {matchLabels: {app: web}}\n  - podSelector: {matchLabels: {app: old}}\n  ports:\n  - port: 5432\n  - port: 9187')}---\n# trailing\n`

  test('get no new rule, which goes with its reason into a policy of Portolan', () => {
    const review = ready({ flows: [...usual, outside('db', 'EGRESS', '203.0.113.9')], files: { 'db.yaml': db } })
    expect(review.files.get('db.yaml')).toBe(db)
    expect(review.text()).toMatch(/# pay\/settle → pay\/db:5432: 1 connection on 2026-12-01 \[review/)
  })

  test('lose only an unused peer or port', () => {
    const review = ready({ files: { 'db.yaml': db } })
    const before = review.files.get('db.yaml')
    review.run({ remove: [review.id('app=old in namespace pay → pay/db:5432,9187'), review.id('pay/db:9187')] })
    expect(review.files.get('db.yaml')).toBe(before.replace(/.*app: old.*\n/, '').replace(/.*port: 9187\n/, ''))
  })

  test('lose the whole rule with its last peer, because an empty list allows everything', () => {
    const files = {
      'web.yaml': policy(
        'web',
        'podSelector: {matchLabels: {app: web}}\ningress:\n- from: [{podSelector: {matchLabels: {app: a}}}, {podSelector: {matchLabels: {app: b}}}]',
      ),
    }
    const review = ready({ files })
    expect(review.list({ remove: [review.id('app=a'), review.id('app=b')] })).toEqual([])
    expect(review.files.get('web.yaml')).not.toContain('ingress:')
  })

  test('have an open item for a rule that admits everyone, whose removal shows who needed it', () => {
    const review = reviewer({ flows: usual, files: { 'all.yaml': policy('all', 'podSelector: {}\ningress: [{}]') } })
    expect(review.list({ direction: 'ingress' })).toEqual(['open everyone → every pod of pay, every port'])
    expect(review.list({ direction: 'ingress', remove: [review.id('open')] })).toEqual([webToDb, settleToDb])
  })

  test('have an open item for a rule that admits a denied connection, and keep that rule while others need it', () => {
    const review = reviewer({ flows: [...usual, ...call('debug', 'db', 5432)] })
    review.run({ direction: 'ingress', deny: [review.id('debug')] })
    review.files.set(
      'wide.yaml',
      policy('wide', 'podSelector: {matchLabels: {app: db}}\ningress: [{from: [{podSelector: {}}]}]'),
    )
    expect(review.list()).toEqual(['open pay/debug-0 → pay/db:5432'])
    expect(() => review.run({ remove: [review.id('open')] })).toThrow(/is open, so it takes --allow/)
  })

  test('are listed in the kustomization, which also decides what counts', () => {
    const files = {
      'kustomization.yaml': 'namespace: pay\nresources:\n- db.yaml # ours\n',
      'db.yaml': db.replace(', namespace: pay', ''),
      'all.yaml': policy('all', 'podSelector: {}\ningress: [{}]'),
    }
    const review = reviewer({ flows: usual, files })
    expect(review.run({ allow: ['all'] })).toMatchObject({
      status: 'unknown',
      findings: [{ message: expect.stringContaining('does not list all.yaml') }, {}],
    })
    const listed = [...review.files.keys()].filter((name) => name.includes('networkpolicy'))
    expect(review.files.get('kustomization.yaml').split('\n').slice(3, -1).sort()).toEqual(
      listed.map((name) => `- ${name}`).sort(),
    )
  })

  test('have no default deny if it leaves out a workload', () => {
    const most = policy('most', 'podSelector: {matchExpressions: [{key: app, operator: NotIn, values: [db]}]}')
    expect(reviewer({ flows: usual, files: { 'most.yaml': most } }).list({ direction: 'ingress' })).toContain(webToDb)
  })

  test.each([
    [
      'the internet with exceptions',
      policy(
        'a',
        'podSelector: {}\npolicyTypes: [Egress]\negress: [{to: [{ipBlock: {cidr: 0.0.0.0/0, except: [192.88.99.0/24]}}]}]',
      ),
    ],
    [
      'the quarters of the internet',
      policy(
        'a',
        `podSelector: {}\npolicyTypes: [Egress]\negress: [{to: [${[0, 64, 128, 192].map((first) => `{ipBlock: {cidr: ${first}.0.0.0/2}}`)}]}]`,
      ),
    ],
    [
      'every name',
      'apiVersion: cilium.io/v2\nkind: CiliumNetworkPolicy\nmetadata: {name: a}\nspec: {endpointSelector: {}, egress: [{toFQDNs: [{matchPattern: "*"}]}]}\n',
    ],
  ])('have an open item for a rule for %s', (_, text) => {
    expect(reviewer({ flows: usual, files: { 'a.yaml': text } }).list()).toContain(
      'open every pod of pay → any address, every port',
    )
  })

  test.each([
    ['selects other pods', 'app: web', 'app: db'],
    ['admits more peers', '{namespaceSelector: {}}', '{namespaceSelector: {}}, {ipBlock: {cidr: 0.0.0.0/0}}'],
  ])('have an accepted rule as an item again if it %s', (_, old, next) => {
    const text = policy('a', 'podSelector: {matchLabels: {app: web}}\ningress: [{from: [{namespaceSelector: {}}]}]')
    const review = reviewer({ flows: usual, files: { 'a.yaml': text } })
    expect(review.run({ allow: ['all', review.id('open')] }).status).toBe('ready')
    review.files.set('a.yaml', review.files.get('a.yaml').replace(old, next))
    expect(review.list()).toContainEqual(expect.stringMatching(/^open/))
  })

  test.each([
    ['a base outside the directory', { 'kustomization.yaml': 'resources: [../base]\n' }, 'must be rendered'],
    [
      'a file that a nested kustomization omits',
      { 'kustomization.yaml': 'resources: [sub]\n', 'sub/kustomization.yaml': 'resources: []\n', 'sub/db.yaml': db },
      'does not list sub/db.yaml',
    ],
  ])('are not ready with %s', (_, files, message) => {
    expect(reviewer({ flows: usual, files }).run({ allow: ['all'] })).toMatchObject({
      status: 'unknown',
      findings: expect.arrayContaining([expect.objectContaining({ message: expect.stringContaining(message) })]),
    })
  })

  test('are no template because of a script in another object, and a template gets only decisions', () => {
    const script =
      'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n  run: |\n    echo $' + '{HOST} {{x}}\n---\n'
    expect(ready({ files: { 'db.yaml': script + db } }).text()).toContain('app: settle')
    const chart = reviewer({ flows: usual, files: { 'a.yaml': `{{- if .Values.on }}\n${db}{{- end }}\n` } })
    expect(chart.run({ deny: [chart.id(webToDb)] }).written).toEqual(['portolan-access.txt', 'portolan-decisions.txt'])
  })

  test('of Cilium lose rules too', () => {
    const cnp =
      'apiVersion: cilium.io/v2\nkind: CiliumNetworkPolicy\nmetadata: {name: web}\nspec:\n  endpointSelector: {matchLabels: {app: web}}\n  ingress:\n    - fromEndpoints: [{matchLabels: {app: old}}]\n'
    const review = ready({
      flows: [...usual, outside('web', 'EGRESS', '203.0.113.9', { detail: { dnsName: 'cards.example.net' } })],
      files: { 'web.yaml': cnp },
    })
    expect([review.files.get('web.yaml'), review.text()]).toEqual([
      cnp,
      expect.stringContaining('matchName: cards.example.net'),
    ])
    expect(review.list({ remove: [review.id('unused')] })).toEqual([expect.stringContaining('DNS proxy')])
    expect(review.files.get('web.yaml')).toContain('  ingress: [{}]\n')
  })
})

describe('an error changes nothing and names its place', () => {
  test.each([
    ['broken YAML', { 'a.yaml': 'kind: NetworkPolicy\nspec: [\n' }, /^a\.yaml: line \d/],
    ['an invalid field', { 'a.yaml': policy('a', 'podSelector: {}\npolicyTypes: [Sideways]') }, /^a\.yaml:1.*Sideways/],
    ['a misspelled field', { 'a.yaml': policy('a', 'podSelector: {}\ningress: [{form: []}]') }, /^a\.yaml:1.*form/],
    [
      'a policy in two files',
      { 'a.yaml': policy('a', 'podSelector: {}'), 'b.yaml': policy('a', 'podSelector: {}') },
      /^b\.yaml:1: .* also in a\.yaml:1/,
    ],
    [
      'a broken decision',
      { 'portolan-decisions.txt': '# mine\nalow 12345678\n' },
      /^portolan-decisions\.txt:2: expected/,
    ],
    ['a template', { 'a.yaml': policy('a', 'podSelector: {{ .Values.x }}') }, /^a\.yaml is a template.*app: settle/s],
  ])('for %s', (_, files, message) => {
    const review = reviewer({ flows: usual, files })
    expect(() => review.run({ allow: ['all'] })).toThrow(message)
    expect(Object.fromEntries(review.files)).toEqual(files)
  })

  test('for an unknown id, the wrong verb, and conflicting decisions', () => {
    const review = reviewer({ flows: usual })
    const id = review.id(webToDb)
    expect(() => review.run({ allow: ['all', '00000000'] })).toThrow('--allow 00000000: no item has this id')
    expect(() => review.run({ remove: [id] })).toThrow('is denied, so it takes --allow or --deny')
    expect(() => review.run({ allow: [id], deny: [id] })).toThrow(`--allow ${id} conflicts with --deny ${id}`)
    expect(review.files.size).toBe(0)
    review.run({ deny: [id] })
    expect(review.run({ deny: [id] }).written).toEqual([])
    expect(() => review.run({ allow: [id] })).toThrow(/^portolan-access\.txt:\d+: .* conflicts/)
  })

  test('for a namespace without workloads', () => {
    expect(() => reviewer({ flows: usual }).run({ namespace: 'pai' })).toThrow(/namespace pai.*pay/)
  })
})
