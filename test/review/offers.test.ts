/** An id stands for what its choice admitted when it was printed. */
import { expect, test } from 'vitest'
import type { Call } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'

const workloads = ['shop/web', 'shop/db']
const usual: Call = ['shop/web', 'shop/db', 8080]
const days = [1, 2, 3, 4, 5, 6, 7, 8, 9]
const rotating = (name: string): Call[] => days.map((day) => ['shop/web', `${20 + day}.1.1.1 ${name}`, 443, [day]])
const changingPorts: Call[] = days.map((day) => ['shop/web', 'shop/db', 9000 + day * 1000, [day]])

const shopWith = (...calls: Call[]) => statedCluster({ workloads, calls: [usual, ...calls] })
const itemOf = ({ items }, text: string) => items.find(({ title }) => title.includes(text))
const choiceOf = (item, effect: string) => item.choices.find((choice) => choice.effect.kind === effect)

test('the id of a recorded address does not write the internet after the name has had more addresses', async () => {
  const shop = shopWith(['shop/web', '21.1.1.1 pay.example.org', 443])
  const printed = choiceOf(itemOf(await shop.review('-n', 'shop'), 'pay.example'), 'allow-addresses')
  expect(printed.admits).toEqual(['shop/web -> 21.1.1.1:443'])
  shop.record({ workloads, calls: [usual, ...rotating('pay.example.org')] })
  const after = await shop.close(...printed.args)
  expect(await shop.evaluate('shop/deploy/web', '29.1.1.1:443')).toBe(0)
  expect(await shop.evaluate('shop/deploy/web', '99.1.1.1:443')).toBe(1)
  expect(choiceOf(itemOf(after, 'pay.example'), 'allow-internet').admits).toEqual(['shop/web -> internet:443'])
})

test('the id of a small range is refused once the offer has become the internet', async () => {
  const pool = (addressOf): Call[] => days.map((day) => ['shop/web', addressOf(day), 443, [day]])
  const shop = shopWith(...pool((day) => `21.1.1.${day}`))
  const printed = choiceOf(itemOf(await shop.review('-n', 'shop'), '21.1.1.0/24'), 'allow-range')
  shop.record({ workloads, calls: [usual, ...pool((day) => `${20 + day}.1.1.1`)] })
  expect(await shop.review('-n', 'shop', ...printed.args)).toMatchObject({ code: 2 })
})

test('the recorded addresses of a name that keeps moving can be chosen, and keep a denial true', async () => {
  const shop = shopWith(...rotating('pay.example.org'), ['shop/web', '99.1.1.1 stats.example.net', 443, [8]])
  const denial = choiceOf(itemOf(await shop.review('-n', 'shop'), 'stats.example'), 'block-connections')
  expect(denial.risks).toEqual([{ kind: 'undone-by-wide-rule', servers: ['pay.example.org'] }])
  expect(denial.text).not.toContain('fails')
  const wanted = itemOf(await shop.close(...denial.args), 'pay.example')
  expect(choiceOf(wanted, 'allow-internet')).toBeUndefined()
  expect(wanted.facts).toContainEqual({ kind: 'rule-against-denial', denial: 'shop/web → stats.example.net:443' })
  const { args, risks } = choiceOf(wanted, 'allow-addresses')
  expect(risks).toEqual([{ kind: 'address-will-change' }])
  expect((await shop.review()).questions[0].choices.filter(({ isSuggested }) => isSuggested)).toEqual([])
  expect(await shop.review(...args)).toMatchObject({ status: 'ready', items: [] })
  expect(await shop.review(...args)).toMatchObject({ status: 'ready' })
  expect(await shop.evaluate('shop/deploy/web', '99.1.1.1:443')).toBe(1)
})

test('a rule that would break a guarantee is not offered', async () => {
  const shop = shopWith(...rotating('pay.example.org'))
  const item = itemOf(await shop.close('--never', 'shop/* -> 99.0.0.0/8'), 'pay.example')
  expect(item.choices.map(({ effect }) => effect.kind).sort()).toEqual(['allow-addresses', 'block-connections'])
  expect(item.evidence.join()).toContain('never shop/* -> 99.0.0.0/8')
})

test('a rule that would violate a guarantee by more than the files do is not offered', async () => {
  const shop = shopWith(...rotating('pay.example.org'))
  await shop.close('--allow', 'shop/db -> 99.1.0.0/16:443')
  const item = itemOf(await shop.review('--never', 'shop/* -> 99.0.0.0/8'), 'pay.example')
  expect(item.choices.map(({ effect }) => effect.kind)).not.toContain('allow-internet')
})

test('the preview of an open namespace offers no rule against a guarantee', async () => {
  const cluster = statedCluster({
    workloads: ['lab/tool', ...workloads],
    calls: [usual, ...rotating('pay.example.org')],
  })
  cluster.write('policies/portolan-decisions.txt', 'deny * -> 99.0.0.0/8\n')
  const preview = (await cluster.review()).namespaces.find(({ namespace }) => namespace === 'shop')
  expect(choiceOf(itemOf(preview, 'pay.example'), 'allow-internet')).toBeUndefined()
})

test('a typed pattern whose rules would break a guarantee can only be removed', async () => {
  const shop = shopWith()
  await shop.close('--never', 'shop/web -> shop/db:22')
  const decisions = 'policies/shop/portolan-decisions.txt'
  shop.write(decisions, `${shop.read(decisions)}allow shop/* -> shop/db:22\n`)
  const { choices, evidence } = (await shop.review()).items.find(({ code }) => code === 'pattern-denied')
  expect(choices.map(({ verb }) => verb)).toEqual(['remove'])
  expect(evidence.join()).toContain('never shop/web -> shop/db:22')
})

test('a range of ports leaves out a denied port', async () => {
  const shop = shopWith(['shop/web', 'shop/db', 9229, [1]])
  await shop.close('--deny', itemOf(await shop.review('-n', 'shop'), ':9229').id)
  shop.record({ workloads, calls: [usual, ...changingPorts] })
  const range = choiceOf(itemOf(await shop.review(), ':1024-65535'), 'allow-range')
  expect(range.text).toContain('leaves out 9229')
  expect(await shop.review(...range.args)).toMatchObject({ status: 'ready' })
  const verdictAt = (port: number) => shop.evaluate('shop/deploy/web', `shop/deploy/db:${port}`)
  expect([await verdictAt(9228), await verdictAt(9229), await verdictAt(9230)]).toEqual([0, 1, 0])
})

test.each(['pattern', 'id'])('a fixed port among those of the kernel is settled by its %s', async (way) => {
  const shop = shopWith(['shop/web', 'shop/db', 50_051])
  const { args } = choiceOf(itemOf(await shop.close(), ':32768-60999'), 'allow-ports')
  const decided = await shop.review(...(way === 'id' ? args : ['--allow', 'shop/web -> shop/db:50051']))
  expect(decided.status).toBe('ready')
  expect(await shop.evaluate('shop/deploy/web', 'shop/deploy/db:50052')).toBe(1)
})

test('the move of a private name to the internet has a risk, and is neither suggested nor usual', async () => {
  const before: Call = ['shop/web', '10.20.1.15 db.example.com', 5432, days.slice(0, 8)]
  const shop = shopWith(before)
  await shop.close()
  shop.record({ workloads, calls: [usual, before, ['shop/web', '52.10.4.9 db.example.com', 5432, [9]]] })
  const item = itemOf(await shop.review(), 'db.example.com')
  expect(item).toMatchObject({ code: 'server-moved', takenBy: null })
  expect(item.choices[0]).toMatchObject({ isSuggested: false, risks: [{ kind: 'moved-to-internet' }] })
})

test('the id of a range works beside a pattern that takes one of its clients away', async () => {
  const calls = workloads.flatMap((client) => days.map((day): Call => [client, `10.30.0.${day}`, 5432, [day]]))
  const shop = shopWith(...calls)
  const { args } = choiceOf(itemOf(await shop.close(), '10.30.0.0/24'), 'allow-range')
  expect(await shop.review('--allow', 'shop/db -> 10.30.0.0/16:5432', ...args)).toMatchObject({ err: '' })
  expect(await shop.evaluate('shop/deploy/web', '10.30.0.200:5432')).toBe(0)
})
