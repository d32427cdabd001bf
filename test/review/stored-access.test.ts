/** `portolan-access.txt`: what a write stores, and what the review does with rules that differ from it. */

import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { accessCase, titlesOf } from '../support/access-cases'
import type { ClusterSketch } from '../support/cluster-sketch'
import { shareSetup } from '../support/shared-setup'
import { statedCluster } from '../support/stated-cluster'
import { expandLines } from '../support/stored-lines'

const sketch: ClusterSketch = {
  workloads: ['shop/web', 'shop/api', 'shop/db', 'shop/mail'],
  calls: [
    ['shop/web', 'shop/api', 8080],
    ['shop/api', 'shop/db', 5432],
    ['shop/mail', 'shop/api', 8080],
  ],
}
const access = 'policies/portolan-access.txt'
const ofDb = 'policies/shop.db-deployment.networkpolicy.yaml'

async function closedShop(given = sketch) {
  const cluster = statedCluster(given)
  const review = (...words: string[]) => cluster.review('-n', 'shop', ...words)
  await shareSetup(cluster.path('.'), [], async () => {
    const { items } = await review('--allow', 'usual', '--reason', 'first "rollout"')
    await review(...items.filter(({ kind }) => kind === 'unseen').flatMap(({ id }) => ['--allow', id]))
  })
  const edit = (file: string, change: (text: string) => string) => cluster.write(file, change(cluster.read(file)))
  const policies = () =>
    readdirSync(cluster.path('policies'))
      .filter((name) => name.endsWith('.yaml'))
      .map((name) => `policies/${name}`)
  return { ...cluster, review, edit, policies }
}

test('each allowed connection has one line with its date and its reason', async () => {
  const { read } = await closedShop()
  const lines = read(access)
    .replaceAll(/date=\d{4}-\d\d-\d\d/g, 'date=DATE')
    .match(/^\w.*/gm)
  const decided = String.raw`by=bulk date=DATE reason="first \"rollout\""`
  expect(lines).toEqual([
    'format 3',
    'platform | kind=NetworkPolicy dns=kube-system/k8s-app=kube-dns',
    'namespace shop',
    `allow shop/api -> shop/db:5432 | ${decided}`,
    `allow shop/mail -> shop/api:8080 | ${decided}`,
    `allow shop/web -> shop/api:8080 | ${decided}`,
    ...['api', 'db', 'mail', 'web'].map((name) => `workload shop/${name} Deployment app=${name} | ports=8080`),
  ])
})

test('a command that decides nothing writes nothing, and the first write adopts the rules', async () => {
  const { review, path, read } = accessCase('two-waits-shop')
  await review()
  await review('--allow', 'usual')
  expect(existsSync(path(access))).toBe(false)
  const policy = read('shop.db-deployment.networkpolicy.yaml')
  await review('--never', 'shop/db -> internet')
  expect(read('portolan-access.txt')).toMatch(/^wait shop\/web -> shop\/db:5432 .* owner=front/m)
  expect(read('shop.db-deployment.networkpolicy.yaml')).toBe(policy)
  expect(titlesOf(await review(), 'rule-exceeds')).toEqual([])
})

test('a decision that a merge brings in the earlier grammar moves into its line, with its comment', async () => {
  const { review, read, edit } = await closedShop()
  const decisions = 'policies/portolan-decisions.txt'
  await review('--allow', 'shop/web -> shop/mail:25')
  edit(access, (text) => text.replace(/^allow shop\/web -> shop\/mail:25 .*/m, '$& by=inherited'))
  edit(decisions, (text) => `${text}# For receipts\nallow shop/web -> shop/mail:25\ndeny shop/db -> internet\n`)
  await review('--allow', 'shop/api -> shop/mail:25')
  expect(read(access)).toMatch(/^# For receipts\nallow shop\/web -> shop\/mail:25 \| date=\S+$/m)
  expect(read(decisions).match(/^(?:allow|deny|never) .*/gm)).toEqual(['never shop/db -> internet'])
})

test('the wide rule of a pattern is accepted in the decisions, whether its namespace is closed before or after it', async () => {
  const wide = 'shop/* -> internet:443'
  const acceptancesAfter = async (...commands: string[]) => {
    const { review, read } = statedCluster(sketch)
    for (const id of commands) await review('-n', 'shop', '--allow', id)
    return read('policies/portolan-decisions.txt').match(/^accept .*internet.*(?= \|)/gm)
  }
  const closedFirst = await acceptancesAfter('usual', wide)
  expect(closedFirst).toHaveLength(1)
  expect(await acceptancesAfter(wide, 'usual')).toEqual(closedFirst)
})

test('the stored access is updated where it is, also if its namespace now decides in another directory', async () => {
  const { review, path, read } = await closedShop()
  mkdirSync(path('policies/shop'))
  for (const name of readdirSync(path('policies')).filter((one) => /\.yaml$|access/.test(one)))
    renameSync(path(`policies/${name}`), path(`policies/shop/${name}`))
  await review('--allow', 'shop/web -> shop/mail:25')
  expect(readdirSync(path('policies'))).toEqual(['portolan-cluster.txt', 'portolan-decisions.txt', 'shop'])
  expect(read('policies/shop/portolan-access.txt')).toContain('shop/web -> shop/mail:25')
})

describe('a rule that a person widens', () => {
  const widen = (text: string): string =>
    text.replace(/- podSelector: (.*app: api.*)/, '- {namespaceSelector: {}, podSelector: $1}')

  test('is listed until it is accepted, and then outlasts a write', async () => {
    const { review, edit, read } = await closedShop()
    edit(ofDb, widen)
    const { code, items } = await review()
    expect([code, items.map(({ title }) => title)]).toEqual([
      1,
      ['*/app=api -> shop/app=db on 5432', 'the files of shop contradict each other'],
    ])
    expect((await review('--allow', items[0].id)).items).toEqual([])
    expect(read(access)).toMatch(/ \*\/app=api -> shop\/db:5432 .*by=adopted/)
    expect((await review('--allow', 'shop/mail -> shop/db:5432')).items).toEqual([])
    expect(read(ofDb)).toContain('namespaceSelector: {}')
  })

  test('can be removed, and its connection then has its decided rule again', async () => {
    const { review, edit, read } = await closedShop()
    const decided = read(ofDb)
    edit(ofDb, widen)
    const result = await review('--remove', (await review()).items[0].id)
    expect([result.items, read(ofDb)]).toEqual([[], decided])
  })
})

test('a rule that a person deletes is not brought back', async () => {
  const { review, path, evaluate } = await closedShop()
  rmSync(path(ofDb))
  await review('--allow', 'shop/web -> shop/mail:25')
  await review('--group', 'shop/app=api')
  expect(await evaluate('shop/deploy/api', 'shop/deploy/db:5432')).toBe(1)
})

test('a pattern and a group can be undone after a formatter has dropped the comments', async () => {
  const { review, edit, policies, evaluate } = await closedShop()
  await review('--allow', 'shop/web -> shop/mail:25')
  await review('--group', 'shop/*')
  for (const file of policies()) edit(file, (text) => text.replaceAll(/^ *#.*\n/gm, ''))
  await review('--remove', 'shop/web -> shop/mail:25')
  expect(await review('--remove', 'shop/*')).toMatchObject({ code: 0, items: [] })
  expect(await evaluate('shop/deploy/web', 'shop/deploy/mail:25')).toBe(1)
  expect(await evaluate('shop/deploy/web', 'shop/deploy/db:5432')).toBe(1)
})

test('a connection that one branch allows and another denies is named after their merge', async () => {
  const { review, read, write, evaluate } = await closedShop()
  const [line] = /^allow shop\/mail -> .*\n/m.exec(read(access))
  const [, id] = /^allow (\w+) shop\/app=mail/m.exec(expandLines(read(access)))
  expect(JSON.stringify(await review('--deny', id))).not.toContain('review.opposite-answers')
  write(access, read(access) + line)
  expect((await review()).findings).toContainEqual(
    expect.objectContaining({ code: 'review.opposite-answers', hint: expect.stringContaining('portolan-access.txt') }),
  )
  write(access, read(access).replace(/^deny .*\n/m, ''))
  expect(JSON.stringify(await review('--allow', id))).not.toContain('review.opposite-answers')
  expect(await evaluate('shop/deploy/mail', 'shop/deploy/api:8080')).toBe(0)
})

test('the denial of a waiting name keeps its addresses after its flows have left the record', async () => {
  const calling: ClusterSketch = {
    ...sketch,
    calls: [...sketch.calls, ['shop/web', '198.41.0.4 files.example.net', 443, [9]]],
  }
  const { review, record, read } = await closedShop(calling)
  const { id } = (await review()).items.find(({ title }) => title.includes('files.example.net'))
  await review('--ask', id)
  record(sketch)
  await review('--deny', id)
  expect(read(access)).toMatch(/^deny shop\/web -> 198.41.0.4 or files.example.net:443/m)
})

test('--allow usual skips a call that was denied while its Service was not in the input', async () => {
  const service =
    '---\n{apiVersion: v1, kind: Service, metadata: {namespace: bus, name: queue}, spec: {selector: {app: queue}, ports: [{port: 8080}]}}\n'
  const { review, record, read, write } = statedCluster(sketch)
  const declare = () =>
    write(
      'cluster.yaml',
      read('cluster.yaml').replace('image: x', 'image: x, env: [{name: BUS_URL, value: "http://queue.bus.svc:8080"}]'),
    )
  const itemFor = async (server: string) =>
    (await review('--start', 'all')).items.find(({ title }) => title === `shop/web → ${server}:8080`)
  declare()
  await review('--start', 'all', '--deny', (await itemFor('any pod in bus')).id)
  record({
    workloads: [...sketch.workloads, 'bus/queue'],
    calls: [...sketch.calls, ['shop/web', 'bus/queue', 8080]],
    objects: service,
  })
  declare()
  await review('--start', 'all', '--allow', 'usual')
  expect(await itemFor('bus/queue')).toMatchObject({
    code: 'connection-denied',
    takenBy: expect.not.stringMatching(/^usual$/),
  })
})

/** Returns the shop with nine public clients, the first of which is 81.2.69.1. */
function visitedShop() {
  const shop = statedCluster(sketch)
  const inbound = JSON.parse(shop.read('flows.jsonl').split('\n')[1])
  const visits = [1, 2, 3, 4, 5, 6, 7, 8, 9].map((day) => {
    const time = `2026-11-0${day}T05:00:00Z`
    return JSON.stringify({
      ...inbound,
      firstSeen: time,
      lastSeen: time,
      peer: { kind: null, address: `8${day}.2.69.1`, port: 0 },
    })
  })
  shop.write('flows.jsonl', `${shop.read('flows.jsonl')}${visits.join('\n')}\n`)
  const denial = async () => {
    const { items } = await shop.review('--start', 'all')
    return items.find(({ title }) => title.startsWith('public clients')).choices.find(({ verb }) => verb === 'deny')
  }
  const admitPartner = (podSelector: string, ports: string) =>
    shop.write(
      'policies/shop/partner.yaml',
      `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: shop, name: partner}, spec: {podSelector: ${podSelector}, ingress: [{from: [{ipBlock: {cidr: 81.2.0.0/16}}], ports: ${ports}}]}}`,
    )
  return { ...shop, denial, admitPartner }
}

test('the denial of the public clients promises no block while a rule admits one of them', async () => {
  const { denial, admitPartner } = visitedShop()
  expect((await denial()).effect.kind).toBe('block-connections')
  admitPartner('{}', '[]')
  expect(await denial()).toMatchObject({ effect: { kind: 'mark-unwanted' }, risks: [] })
})

test('the denial of the public clients names the one whose handwritten rule it deletes', async () => {
  const { denial, admitPartner, review, read } = visitedShop()
  admitPartner('{matchLabels: {app: api}}', '[{port: 8080}]')
  const { effect, risks, args } = await denial()
  expect(effect.kind).toBe('block-connections')
  expect(risks).toContainEqual({ kind: 'cuts-others', connections: ['81.2.69.1 → shop/api:8080'] })
  await review('--start', 'all', ...args)
  expect(read('policies/shop/partner.yaml')).not.toContain('81.2.0.0/16')
})

test('the decisions of two branches about different clients merge', async () => {
  const { review, path, copyPolicies, read } = await closedShop()
  copyPolicies('base')
  await review('--allow', 'shop/mail -> 10.30.0.5:25')
  copyPolicies('other')
  cpSync(path('base'), path('policies'), { recursive: true })
  await review('--allow', 'shop/web -> 10.30.0.6:443')
  const files = ['policies', 'base', 'other'].map((side) => path(`${side}/portolan-access.txt`))
  expect(spawnSync('git', ['merge-file', ...files]).status).toBe(0)
  expect(read(access).match(/^allow .* -> 10\.30\.0\./gm)).toHaveLength(2)
})

test.each([
  ['a newer format', (text) => text.replace('format 3', 'format 4'), /has format 4, .* upgrade Portolan/],
  ['an unknown line', (text) => `${text}permit everything\n`, /portolan-access.txt:\d+: expected allow, deny or wait/],
  ['a merge conflict', (text) => `${text}<<<<<<< HEAD\n`, /merge conflict\n.*portolan policy compile resolves it/],
])('a file with %s is refused, and stays as it is', async (_, change, message) => {
  const { review, edit, read } = await closedShop()
  edit(access, change)
  const before = read(access)
  expect(await review('--allow', 'shop/web -> shop/mail:25')).toMatchObject({
    code: 2,
    err: expect.stringMatching(message),
  })
  expect(read(access)).toBe(before)
})

describe('--remove with a pattern', () => {
  test('deletes the rule for the internet in both IP families', async () => {
    const { review, policies, read } = await closedShop({
      ...sketch,
      calls: [...sketch.calls, ['shop/api', '151.101.1.10 pay.example.com', 443]],
    })
    const offer = (await review()).items
      .flatMap(({ choices }) => choices)
      .find(({ effect }) => effect.kind === 'allow-internet')
    await review(...offer.args)
    expect(read(access)).toContain('shop/api -> internet:443')
    expect((await review('--remove', 'shop/api -> internet:443')).err).toBe('')
    expect([access, ...policies()].map(read).join()).not.toMatch(/cidr|-> internet/)
  })

  test('leaves a shared rule of the server, and edits the client', async () => {
    const { review, write, evaluate } = await closedShop()
    write(
      'policies/ours.yaml',
      'apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: ours, namespace: shop}\nspec:\n  podSelector: {matchLabels: {app: db}}\n  ingress: [{from: [{podSelector: {}}], ports: [{port: 5432}]}]\n',
    )
    expect((await review('--remove', 'shop/web -> *')).err).toBe('')
    expect(await evaluate('shop/deploy/web', 'shop/deploy/api:8080')).toBe(1)
    expect(await evaluate('shop/deploy/api', 'shop/deploy/db:5432')).toBe(0)
  })
})

test('access for the pods of any namespace keeps its decision in the file of each', async () => {
  const cluster = statedCluster({ ...sketch, workloads: [...sketch.workloads, 'lab/tool'] })
  await cluster.close()
  expect((await cluster.review('--allow', 'lab/tool -> */*:9102')).err).toBe('')
  expect(cluster.read('policies/shop/portolan-access.txt').match(/^.*:9102/gm)).toEqual(['allow lab/tool -> *:9102'])
})
