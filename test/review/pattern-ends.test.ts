import { expect, test } from 'vitest'
import { copyOfCase } from '../support/review-copy'

const inputs = '--flows ./flows.jsonl --from ./objects.yaml'
const objects = '--from ./objects.yaml --from ./policies'

function open(name: string) {
  const copy = copyOfCase(name, 'test/review-files/pattern-ends')
  return { ...copy, decide: (...words: string[]) => copy.review(`./policies -n shop ${inputs}`, ...words) }
}

const violationOf = ({ items }) => items.find(({ code }) => code === 'guarantee-violated')?.facts[0]

test.each([
  ['a name at the address of a rule', 'other-name', 'shop/web -> orders.db.example.com', /at 10\./],
  ['the address of an allowed pod', 'other-name', 'shop/api -> 10.244.0.0/16:5432', /shop\/db/],
  ['the address of an allowed name', 'other-name-cilium', 'shop/* -> 10.20.0.0/16', /at 10\.20\.1\.15/],
  ['the subnet of the allowed nodes', 'other-name-cilium', 'shop/* -> 192.168.10.0/24', /^node /],
  ['the port of cluster DNS', 'other-name', 'shop/* -> kube-system/*:53/UDP', /kube-system/],
  ['a workload whose next replica a rule admits', 'next-replica', 'dev/* -> shop/db', /role=replica/],
])('a guarantee about %s is violated', async (_, name, pattern, server) => {
  expect(violationOf(await open(name).decide('--never', pattern)).example.server).toMatch(server)
})

test.each([
  ['other-name', 'shop/api -> orders.db.example.com', 'holds'],
  ['other-name', 'shop/web -> 10.244.0.0/16:5432', 'holds'],
  ['other-name-cilium', 'shop/* -> 10.99.0.0/16', 'holds'],
  ['other-name', 'shop/web -> unrecorded.example.com', 'unknown'],
])('in %s, the status of the guarantee %s is "%s"', async (name, pattern, status) => {
  expect((await open(name).decide('--never', pattern)).summary.patterns.guarantees).toMatchObject([{ status }])
})

test('without a record, a rule for a name may reach any range', async () => {
  expect((await open('other-name-cilium').run(`policy reach ${objects}`, 'shop/* -> 10.20.0.0/16')).code).toBe(3)
})

test.each([
  ['db-1', true],
  ['cache-1', false],
])('a rule for the pod %s admits a replica of db: %s', async (pod, isViolated) => {
  const { decide, read, write } = open('next-replica')
  write(
    'policies/shop.yaml',
    read('policies/shop.yaml').replace('app: db, role: replica', `statefulset.kubernetes.io/pod-name: ${pod}`),
  )
  expect(violationOf(await decide('--never', 'dev/* -> shop/db')) !== undefined).toBe(isViolated)
})

test.each([
  ['renumbers a named port', './port --base ./policies'],
  ['labels a namespace', './label -n shop'],
])('a repository that %s violates a guarantee', async (_, directory) => {
  const { review, decide } = open('next-objects')
  expect(violationOf(await decide())).toBeUndefined()
  expect(violationOf(await review(`${directory} ${inputs}`)).example).toMatchObject({
    server: 'shop/db',
    ports: 'TCP 5432',
  })
})

const stranger = (labels: string, namespace = 'shop'): string =>
  `{apiVersion: v1, kind: Pod, metadata: {name: stranger, namespace: ${namespace}, labels: {${labels}}}, spec: {containers: [{name: c, image: x}]}}`

test.each([
  ['next-label', 'shop/role=notebook', 'shop/db:5432', 'role: notebook, tier: public', 0],
  ['shared-policy', 'shop/api', '10.30.0.5:8200', 'app: later, tier: backend', 1],
  ['other-name-cilium', '*/role=lab,notebook=*', 'shop/db:8888', 'role: lab', 1],
  ['other-name-cilium', '*/notebook=*', 'shop/db:8888', 'notebook: a', 0],
])(
  'in %s, after allowing %s -> %s, policy eval gives a pod with {%s} the status %i',
  async (name, client, server, labels, code) => {
    const { decide, write, run } = open(name)
    expect((await decide('--allow', `${client} -> ${server}`)).code).toBe(0)
    write('stranger.yaml', stranger(labels, client.startsWith('*') ? 'team' : 'shop'))
    expect(
      (
        await run(
          `policy eval ${client.startsWith('*') ? 'team' : 'shop'}/stranger ${server.replace('db', 'db-0')} ${objects} --from ./stranger.yaml`,
        )
      ).code,
    ).toBe(code)
  },
)

test('an exception does not cover another workload with the same labels', async () => {
  expect(violationOf(await open('same-labels').decide())).toMatchObject({
    example: { client: 'shop/debug' },
    sameLabels: [['shop/debug', 'shop/api']],
  })
})

test.each([
  ['deny', 'shop/web -> front.shop:80', 'is the Service shop/front'],
  ['deny', 'shop/web -> 10.96.7.7', 'is the Service shop/front'],
  ['deny', 'shop/web -> shop/api:80', 'write 8080'],
  ['deny', 'shop/api -> shop/app=DB', 'did you mean app=db'],
  ['allow', 'shop/db -> front.shop:80', 'is the Service shop/front'],
])('"%s %s" is refused as a flag, and unknown as a typed line', async (verb, pattern, problem) => {
  const { decide, read, write } = open('other-name')
  const spec = '{clusterIP: 10.96.7.7, selector: {app: api}, ports: [{port: 80, targetPort: 8080}]}'
  write(
    'objects.yaml',
    `${read('objects.yaml')}\n---\n{apiVersion: v1, kind: Service, metadata: {name: front, namespace: shop}, spec: ${spec}}`,
  )
  expect(await decide(verb === 'deny' ? '--never' : '--allow', pattern)).toMatchObject({
    code: 2,
    err: expect.stringContaining(problem),
  })
  write('policies/portolan-decisions.txt', `${verb} ${pattern}\n`)
  const { code, items } = await decide()
  expect([code, items.find((item) => item.code === 'pattern-unmatched').facts[0].problem]).toEqual([
    3,
    expect.stringContaining(problem),
  ])
})

test('a range has the workload whose recorded pod was in it', async () => {
  const { decide, read, write } = open('other-name')
  write('objects.yaml', read('objects.yaml').replaceAll('10.244.2.90', '10.244.7.90'))
  expect(violationOf(await decide('--never', 'shop/api -> 10.244.2.0/24:5432')).example.server).toBe('shop/db')
})
