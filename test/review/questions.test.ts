/** The review asks a few questions, and its proposals keep what works. */
import { expect, test } from 'vitest'
import { type Call, deployment } from '../support/cluster-sketch'
import { readTree } from '../support/read-tree'
import { copyOfCase } from '../support/review-copy'
import { statedCluster } from '../support/stated-cluster'

const workloads = ['shop/web', 'shop/api', 'shop/db', 'reports/viewer', 'reports/store']
const usual: Call[] = [
  ['shop/web', 'shop/api', 8080],
  ['shop/api', 'shop/db', 8080],
  ['reports/viewer', 'reports/store', 8080],
]
const objects = '---\n{apiVersion: v1, kind: Namespace, metadata: {name: reports, labels: {team: data, squad: blue}}}\n'
const lateDays = [4, 5, 6, 7, 8, 9]
const intrusion: Call = ['reports/viewer', 'shop/db', 8080, lateDays]
const payments: Call = ['shop/api', '21.1.1.1 pay.example.org', 443]
const upload: Call = ['shop/api', '99.1.1.1 stats.example.net', 443, [8]]

const companyWith = (...calls: Call[]) => statedCluster({ workloads, calls: [...usual, ...calls], objects })
const withTopic = ({ questions }, wanted: string) => questions.filter(({ topic }) => topic === wanted)
const proposalsOf = ({ questions }) => questions.flatMap(({ choices }) => choices.find((one) => one.isSuggested).args)
const all = ['--start', 'all']

async function closedByProposals(...calls: Call[]) {
  const company = companyWith(...calls)
  return { company, closed: await company.review(...all, ...proposalsOf(await company.review(...all))) }
}

const reviewCase = (name: string, scope = '-A --start all') =>
  copyOfCase(name).review(`./policies ${scope} --flows ./flows.jsonl.gz --from ./cluster.yaml`)

test('a connection that began on day 7 of three weeks is unexplained', async () => {
  const titles = withTopic(await reviewCase('late'), 'unexplained').map(({ title }) => title)
  expect(titles).toEqual([
    expect.stringMatching(/^reports.viewer → shop.db/),
    expect.stringContaining('beacon.example.net'),
  ])
})

test('a sweep of open ports is the first question, and its proposal blocks it', async () => {
  const [first] = (await reviewCase('sweep')).questions
  expect(first).toMatchObject({ clients: ['shop/web'], title: expect.stringContaining('6 servers') })
  expect(first.choices[0]).toMatchObject({ verb: 'deny', isSuggested: true })
})

test('a debug pod that is gone has no question', async () => {
  expect((await reviewCase('debug-pod')).questions.flatMap(({ clients }) => clients)).not.toContain('default/debug')
})

test('polling a new pod until it listens is not unexplained', async () => {
  const result = await reviewCase('notebook-start', '-n notebooks')
  expect(result.items.filter(({ title }) => /hub → .*:8888/.test(title)).map(({ section }) => section)).toEqual([
    'question',
  ])
})

test('one new port on each day is unexplained, although the ports form a range', async () => {
  const scan = lateDays.map((day): Call => ['shop/web', 'shop/db', 2000 + day * 700, [day]])
  const [question] = withTopic(await companyWith(...scan).review(...all), 'unexplained')
  expect(question.title).toBe('shop/web → shop/db:1024-65535')
  expect(question.choices[0]).toMatchObject({ verb: 'ask', isSuggested: true })
})

test('a new workload explains its calls, and they still wait for its owner', async () => {
  const calls: Call[] = [...usual, ['shop/chat', 'shop/api', 8080, lateDays]]
  const result = await statedCluster({ workloads: [...workloads, 'shop/chat'], calls }).review(...all)
  expect(withTopic(result, 'unexplained')).toEqual([])
  expect(withTopic(result, 'new-workloads')[0].choices[0]).toMatchObject({ verb: 'ask', isSuggested: true })
})

test('clients that all turn to one address on one day are one row', async () => {
  const moved = workloads.map((client): Call => [client, '10.9.0.2', 443, lateDays])
  const questions = withTopic(await companyWith(...moved).review(...all), 'unexplained')
  expect(questions.map(({ items, choices }) => [items.length, choices[0].effect.count])).toEqual([[5, 1]])
})

test('all outside servers are one question, with a row for each client, and a row can differ', async () => {
  const calls = ['shop/web', 'shop/api'].flatMap((client) =>
    [1, 2, 3].map((number): Call => [client, `2${number}.1.1.1 api${number}.example.org`, 443]),
  )
  const company = companyWith(...calls, ['shop/db', '30.1.1.1', 22])
  const first = await company.close()
  const [question] = first.questions
  expect([first.questions.length, question.items.length, question.choices[0].effect.count]).toEqual([1, 7, 3])
  const { id } = first.items.find(({ title }) => title.includes(':22'))
  expect((await company.review('--allow', question.id, '--deny', id)).status).toBe('ready')
  expect(await company.evaluate('shop/deploy/web', '77.1.1.1:443')).toBe(0)
  expect(await company.evaluate('shop/deploy/db', '30.1.1.1:22')).toBe(1)
  expect(await company.review('--allow', question.id)).toMatchObject({
    code: 2,
    err: expect.stringContaining('no question'),
  })
})

test('blocking one of two names gives the other a rule for its addresses, in one answer', async () => {
  const company = companyWith(payments, upload)
  const [question, second] = (await company.close()).questions
  expect(second).toBeUndefined()
  const { text, args } = question.choices.find(({ verb }) => verb === 'deny')
  expect(text).toContain('cannot filter by name')
  expect((await company.review(...args)).status).toBe('ready')
  expect(await company.evaluate('shop/deploy/api', '21.1.1.1:443')).toBe(0)
  expect(await company.evaluate('shop/deploy/api', '99.1.1.1:443')).toBe(1)
})

test('the proposals reach READY, and an unexplained call works and waits, also in the pull request', async () => {
  const { company, closed } = await closedByProposals(intrusion)
  expect(closed).toMatchObject({ status: 'ready', questions: [] })
  expect(closed.waiting).toMatchObject([{ title: 'reports/viewer → shop/db:8080', owner: 'data' }])
  expect(await company.evaluate('reports/deploy/viewer', 'shop/deploy/db:8080')).toBe(0)
  company.write('base/README.md', '')
  expect((await company.print('--base', './base')).out).toMatch(/^Waiting +reports.viewer → shop.db:8080 .* team data/m)
})

test.each([
  ['--allow', 0],
  ['--deny', 1],
])("a team's %s ends the wait, and touches only its own namespaces", async (flag, verdict) => {
  const { company, closed } = await closedByProposals(intrusion)
  const [{ id }] = closed.waiting
  const sheet = (await company.print('--owner', 'data', '-o', 'md')).out
  expect(sheet).toContain(`${flag} ${id}`)
  expect(sheet).toContain('reports/store')
  expect(sheet).not.toContain('shop/web')
  const shop = readTree(company.path('policies/shop'))
  expect(await company.review('--owner', 'data', flag, id)).toMatchObject({ status: 'ready', waiting: [] })
  expect(readTree(company.path('policies/shop'))).toEqual(shop)
  expect(await company.evaluate('reports/deploy/viewer', 'shop/deploy/db:8080')).toBe(verdict)
})

test("the reason of an owner's --allow is stored", async () => {
  const { company, closed } = await closedByProposals(intrusion)
  await company.review('--owner', 'data', '--allow', closed.waiting[0].id, '--reason', 'weekly export')
  expect((await company.print('-o', 'wide')).out).toMatch(/confirmed by its team: reports.viewer .*weekly\s+export/s)
})

test('--owner is refused without the directory that has the waits', async () => {
  const { code, err } = await companyWith().run('policy', 'review', '--owner', 'data', '--flows', './flows.jsonl')
  expect([code, err]).toEqual([2, expect.stringContaining('--owner needs DIR')])
})

test('a wait can be answered after its flows have left the record', async () => {
  const { company, closed } = await closedByProposals(intrusion)
  company.record({ workloads, calls: usual, objects })
  expect(await company.review('--deny', closed.waiting[0].id)).toMatchObject({ status: 'ready', waiting: [] })
  expect(await company.evaluate('reports/deploy/viewer', 'shop/deploy/db:8080')).toBe(1)
})

test('a waiting name behind a rule for the internet can be denied after the printed removal of that rule', async () => {
  const { company, closed } = await closedByProposals(payments, upload)
  expect(closed).toMatchObject({ status: 'ready', items: [] })
  expect((await company.print('--owner', 'shop')).out).toMatch(/If an intruder.*The rule admits the internet/s)
  const denial = ['--deny', closed.waiting[0].id]
  const refused = await company.review(...denial)
  expect(refused).toMatchObject({ code: 2, err: expect.stringContaining('policy remove shop/api internet:443') })
  expect(await company.evaluate('shop/deploy/api', '21.1.1.1:443')).toBe(0)
  expect((await company.run('policy', 'remove', 'shop/api', 'internet:443', './policies')).code).toBe(0)
  expect(await company.review(...denial)).toMatchObject({ code: 1, waiting: [], codes: ['connection-denied'] })
})

test('the team that a wait line names gets its sheet, and answers it', async () => {
  const { company } = await closedByProposals(intrusion)
  const path = 'policies/reports/portolan-access.txt'
  company.write(path, company.read(path).replace('owner=data', 'owner=security'))
  const { waiting } = await company.review('--owner', 'security')
  expect(waiting).toMatchObject([{ owner: 'security' }])
  expect((await company.review('--owner', 'data')).waiting).toEqual([])
  expect(await company.review('--owner', 'security', '--deny', waiting[0].id)).toMatchObject({ code: 0, waiting: [] })
})

test('ownerLabel names the team, and a mistyped owner is an error', async () => {
  const { company } = await closedByProposals(intrusion)
  company.write('policies/.portolan.yaml', 'ownerLabel: squad\n')
  expect((await company.review()).waiting).toMatchObject([{ owner: 'blue' }])
  expect(await company.review('--owner', 'bleu')).toMatchObject({ code: 2, err: expect.stringContaining('blue') })
})

test.each(['usual', 'shop/web -> shop/db:1', '00000000'])('--ask %s is refused', async (word) => {
  expect(await companyWith().review(...all, '--ask', word)).toMatchObject({
    code: 2,
    err: expect.stringContaining('--ask'),
  })
})

test('what 0.9.0 took as usual is listed without failing, and can be blocked', async () => {
  const { review } = copyOfCase('late')
  const inputs = './closed-by-0.9.0 -A --flows ./flows.jsonl.gz --from ./cluster.yaml'
  const listed = ({ namespaces }) =>
    namespaces.flatMap(({ items }) => items).filter(({ code }) => code === 'connection-undecided')
  const result = await review(inputs)
  expect([result.status, listed(result).length]).toEqual(['ready', 2])
  const [first, second] = listed(result)
  const decided = await review(`${inputs} --deny ${first.id} --allow ${second.id}`)
  expect([decided.status, listed(decided)]).toEqual(['ready', []])
  expect(decided.summary.denials).toContainEqual(expect.objectContaining({ title: first.title, result: 'fails' }))
})

test('a long review prints its first questions, and -o wide every item', async () => {
  const calls = workloads.flatMap((client) =>
    [1, 2, 3, 4, 5].map((day): Call => [client, `10.${workloads.indexOf(client)}.${day * 16}.1`, 400 + day, [day]]),
  )
  const company = companyWith(...calls)
  const { out } = await company.print(...all)
  expect(out.match(/^\d+ of \d+: /gm)).toHaveLength(3)
  expect(out).toMatch(/more questions.*^Next .* -i$/ms)
  expect((await company.print(...all, '-o', 'wide')).out.match(/--ask /g)).toHaveLength(25)
})

test('a wait outlasts a pattern that covers it, and cannot be denied meanwhile', async () => {
  const { company, closed } = await closedByProposals(intrusion)
  const pattern = 'reports/* -> shop/db:8080'
  const { summary } = await company.review('--allow', pattern)
  expect((await company.review('--remove', summary.patterns.allowed[0].id)).waiting).toEqual(closed.waiting)
  await company.review('--allow', pattern)
  expect(await company.review('--deny', closed.waiting[0].id)).toMatchObject({
    code: 2,
    err: expect.stringContaining("policy remove 'reports/*' shop/db:8080"),
  })
})

test('the repair of a waiting server that has moved does not end its wait', async () => {
  const { company, closed } = await closedByProposals(upload)
  company.record({
    workloads,
    objects,
    calls: [...usual, upload, ['shop/api', '98.1.1.1 stats.example.net', 443, [9]]],
  })
  const [{ id }] = (await company.review()).items
  expect(await company.review('--allow', id)).toMatchObject({ status: 'ready', waiting: closed.waiting })
})

test('one far address does not turn a range into the internet', async () => {
  const pool = [1, 2, 3, ...lateDays].map((day): Call => ['shop/api', `52.216.1.${day}`, 443, [day]])
  const { company, closed } = await closedByProposals(...pool, ['shop/api', '45.9.9.9', 443, [8]])
  expect(closed.waiting).toMatchObject([{ title: 'shop/api → 45.9.9.9:443' }])
  expect(await company.evaluate('shop/deploy/api', '77.1.1.1:443')).toBe(1)
})

test('a blocked name at the address of an allowed name is not said to fail', async () => {
  const cilium = deployment('kube-system/cilium')
    .replace('Deployment', 'DaemonSet')
    .replace('name: c, image: x', 'name: cilium-agent, image: "cilium/cilium:v1.18.3"')
  const twin: Call = ['shop/api', '21.1.1.1 stats.example.net', 443, [8]]
  const company = statedCluster({ workloads, calls: [...usual, payments, twin], objects: cilium })
  const { id, choices } = (await company.review(...all)).items.find(({ title }) => title.includes('stats.example.net'))
  expect(choices.find(({ verb }) => verb === 'deny').risks).toMatchObject([{ kind: 'undone-by-name-rule' }])
  const closed = await company.review(...all, '--allow', 'all', '--deny', id)
  expect(closed.summary.denials).toMatchObject([{ id, result: 'unknown' }])
  expect((await company.print()).out).toMatch(/may\s+stay\s+reachable/)
})
