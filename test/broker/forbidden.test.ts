/** The broker with the decisions that a default deny carries: intended blocks, forbidden access and breaches. */
import { expect, test } from 'vitest'
import { itemId } from '#policies/store/item-id'
import { restrictReview } from '#query/applied/restrict-review'
import type { AppliedReview, WantedEvent } from '#wire/applied-record'
import { second } from '../store/fixtures'
import { runWords } from '../support/run-words'
import { call, failed, outageOf, policyOf, report, shopObjects, skipToNextReview, web, worker } from './closed-shop'
import { describeBroker } from './engines'
import { fixedFeed } from './fixed-feed'

const guarantee = 'deny shop/* -> data/*'
const creationTimestamp = '2020-01-01T00:00:00Z'
const carrier = (namespace: string, ...lines: string[]) =>
  policyOf(
    namespace,
    `deny-${namespace}`,
    {},
    { creationTimestamp, annotations: { 'portolan.dev/decisions': lines.join('\n') } },
  )
const hotfix = policyOf(
  'data',
  'hotfix',
  {
    ingress: [
      { from: [{ namespaceSelector: {}, podSelector: { matchLabels: { app: 'web' } } }], ports: [{ port: 5432 }] },
    ],
  },
  { creationTimestamp },
)
const trial = policyOf(
  'data',
  'trial',
  { ingress: [{}] },
  { creationTimestamp, labels: { 'portolan.dev/trial': 'data' } },
)

let feed = fixedFeed([])

describeBroker({ objects: { ...feed, read: () => feed.read() } }, (broker) => {
  function nextReview(): Promise<AppliedReview> {
    skipToNextReview(broker())
    return broker().read('/api/v1/applied-review')
  }
  function apply(...policies: readonly object[]): Promise<AppliedReview> {
    feed = fixedFeed([...shopObjects, ...policies])
    return nextReview()
  }
  async function events(reason: string): Promise<readonly WantedEvent[]> {
    const { items } = await broker().send<{ items: WantedEvent[] }>('/api/v1/policy-events', {})
    return items.filter((event) => event.reason === reason)
  }
  async function series(name: string): Promise<readonly string[]> {
    const text = await (await broker().get('/metrics/traffic')).text()
    return text.split('\n').filter((line) => line.startsWith(`portolan_traffic_${name}{`))
  }
  async function workerSucceeds(signals: object): Promise<void> {
    skipToNextReview(broker(), 60)
    await report(broker(), [call(worker, broker().clock.now(), { signals })])
  }
  const portolan = async (command: string) => (await runWords([...command.split(' '), '--broker', broker().url])).out

  test('an intended block has no series, and is offered no repair', async () => {
    const time = broker().clock.now() - 10 * second
    await report(broker(), [
      ...outageOf(web, time),
      ...[1, 2, 3].map((age) => call(worker, time - age * second, failed)),
    ])
    await broker().store.policyWatch.putTrials(['data/first'], time)
    const { blocked, blockedOnPurpose } = await apply(carrier('data', guarantee))
    expect([blocked, blockedOnPurpose?.length, await series('blocked')]).toEqual([[], 2, []])
    expect((await events('ConnectionBlocked'))[0]?.message).toMatch(/blocked on purpose, by a denial or a guarantee\.$/)
    expect(await portolan('explain shop/web data/svc/postgres:5432')).toMatch(/blocked\s+on\s+purpose/)
    expect(await portolan('policy review -A')).toContain('no id allows it, because of the guarantee')
  })

  test.each([guarantee, 'deny * -> data/*', 'deny 12345678 shop/web → data/db:5432'])(
    '"%s" in a third namespace silences nothing',
    async (line) => {
      await apply(carrier('data'), carrier('open', line))
      expect(await series('blocked')).toHaveLength(1)
    },
  )

  test.each([
    ['malformed', 'deny what?'],
    ['too large', '#'.repeat(100_001)],
  ])('a copy that is %s is reported, and silences nothing', async (_title, line) => {
    const { notes } = await apply(carrier('data', guarantee, line))
    expect(notes).toMatchObject([{ namespace: 'data', text: expect.stringContaining('are ignored') }])
    expect([(await series('blocked')).length, (await series('decisions_invalid')).length]).toEqual([1, 1])
  })

  test.each([guarantee, 'deny 12345678 shop/web → data/db:5432', 'deny 12345678 shop/web → data/db:5000-6000'])(
    'a rule against "%s" gets an Event and a series',
    async (line) => {
      await apply(carrier('data', line), hotfix)
      expect(await series('forbidden_access')).toEqual([expect.stringContaining('policy="NetworkPolicy data/hotfix"')])
      expect(await events('ForbiddenAccess')).toMatchObject([{ object: { name: 'hotfix' } }])
    },
  )

  test.each([
    ['an earlier doubt keeps', 'unseen', 1],
    ['the admitting rule ends', 'open', 0],
  ] as const)('the acceptance of %s the alert for a denial with its title', async (_title, kind, count) => {
    const [key, title] = ['shop/StatefulSet/web data/StatefulSet/db 5432/TCP', 'shop/web → data/db:5432']
    const lines = [`deny ${itemId('denied', 'shop', key)} ${title}`, `accept ${itemId(kind, 'shop', key)} ${title}`]
    await apply(carrier('data', ...lines), hotfix)
    expect(await series('forbidden_access')).toHaveLength(count)
  })

  test('the acceptance of an earlier doubt keeps the alert for a denied set with its title', async () => {
    const title = 'shop/web → data/db:5000-6000'
    await apply(carrier('data', `deny 12345678 ${title}`, `accept 87654321 ${title}`), hotfix)
    expect(await series('forbidden_access')).toHaveLength(1)
  })

  test("an exception counts only in the guarantee's own copy", async () => {
    const exception = 'except shop/* -> data/*:5432 | from="shop/* -> data/*"'
    const review = await apply(carrier('data', guarantee), carrier('shop', guarantee, exception), hotfix)
    expect(review.forbiddenAccess).toMatchObject([{ namespaces: ['data'] }])
    expect(restrictReview(review, ['open']).forbiddenAccess).toEqual([])
    expect(await portolan('policy review -A')).toContain('1 guarantee is violated')
    expect((await apply(carrier('data', guarantee, exception), hotfix)).forbiddenAccess).toEqual([])
  })

  test('an open namespace has a series after --start all', async () => {
    await apply(carrier('data', 'accept 22cb3614 --start all'), carrier('shop'))
    expect(await series('namespace_open')).toEqual([expect.stringContaining('"open"')])
  })

  test('each copy with --start all must accept an open namespace', async () => {
    const startAll = 'accept 22cb3614 --start all'
    const acceptance = `accept ${itemId('open', 'open', 'open namespace')} namespace open is open`
    await apply(carrier('data', startAll), carrier('shop', startAll, acceptance))
    expect(await series('namespace_open')).toHaveLength(1)
    await apply(carrier('data', startAll, acceptance), carrier('shop'))
    expect(await series('namespace_open')).toEqual([])
  })

  test('neither a trial nor a connection that has stayed open since is a breach', async () => {
    expect((await apply(carrier('data', guarantee), trial)).forbiddenAccess).toEqual([])
    await workerSucceeds({ handshakes: 1 })
    expect((await apply(carrier('data', guarantee))).breaches).toEqual([])
    await workerSucceeds({ segments: 1 })
    expect((await nextReview()).breaches).toEqual([])
    expect(await portolan('policy review -A')).not.toContain('got through')
  })

  test('one new connection is a breach, with an Event and a series', async () => {
    await workerSucceeds({ handshakes: 1 })
    const review = await nextReview()
    expect(review.breaches).toMatchObject([{ client: 'shop/worker-0', title: 'shop/worker → data/db:5432' }])
    expect(restrictReview(review, ['open']).breaches).toEqual([])
    expect(await series('forbidden_connection')).toHaveLength(1)
    expect((await events('ForbiddenConnection')).map(({ object }) => object.name)).toEqual(['worker-0', 'deny-data'])
  })

  test('the review has its latest connection before the broker has stored that', async () => {
    await workerSucceeds({ handshakes: 1 })
    const [stored] = await broker().store.policyWatch.breaches()
    const { items } = JSON.parse(await portolan('policy review -n data -o json'))
    const [{ until }] = items.find(({ code }) => code === 'record-contradicts').facts
    expect(Date.parse(until) * 1000).toBeGreaterThan(stored.until)
  })

  test('it outlasts a later change of the policies, until it is accepted', async () => {
    const later = policyOf(
      'data',
      'later',
      {},
      { creationTimestamp: new Date(broker().clock.now() / 1000).toISOString() },
    )
    const {
      breaches: [{ id }],
      time,
    } = await apply(carrier('data', guarantee), later)
    expect(await portolan('policy review -A')).toContain('1 denied connection got through')
    const acceptance = `accept ${id} it got through | from=${creationTimestamp} until=${time}`
    expect((await apply(carrier('data', guarantee), carrier('shop', acceptance))).breaches).toHaveLength(1)
    expect((await apply(carrier('data', guarantee, acceptance))).breaches).toEqual([])
  })

  async function webBreachesUnder(policies: readonly object[], lines: readonly string[]) {
    // Each test has a day of its own, because the flows of one day are added up.
    skipToNextReview(broker(), 2 * 86_400)
    await apply(carrier('data', ...lines), ...policies)
    skipToNextReview(broker(), 60)
    const time = broker().clock.now()
    await report(broker(), [call(web, time, { signals: { handshakes: 1 } })])
    skipToNextReview(broker(), 60)
    return ((await nextReview()).breaches ?? []).filter(({ until }) => until >= time - second)
  }

  const denial = 'deny 12345678 shop/web → data/db:5432'

  test.each([
    ['an exception', [hotfix], [guarantee, 'except shop/web -> data/*:5432 | from="shop/* -> data/*"']],
    ['an accepted rule', [hotfix], [denial, 'accept 87654321 shop/web → data/db:5432']],
    ['a trial', [hotfix, trial], [guarantee]],
  ])('a call under %s is no breach', async (_title, policies, lines) => {
    expect(await webBreachesUnder(policies, lines)).toEqual([])
  })

  test.each([guarantee, denial])('a call that a rule admits against "%s" names that policy', async (line) => {
    const breach = { client: 'shop/web-0', nodes: [], policies: [{ name: 'hotfix' }] }
    expect(await webBreachesUnder([hotfix], [line])).toMatchObject([breach])
    expect(await series('forbidden_connection')).toContainEqual(expect.stringContaining('data/hotfix'))
    const named = (await events('ForbiddenConnection')).filter(({ message }) => message.includes('data/hotfix'))
    expect(named.map(({ object }) => object.namespace)).toEqual(['data'])
    await apply(carrier('data', line))
    skipToNextReview(broker(), 60)
    expect((await nextReview()).breaches?.[0]).toMatchObject(breach)
    expect(await portolan('policy review -A')).toMatch(/admitted\s+by\s+NetworkPolicy\s+data\/hotfix/)
  })
})
