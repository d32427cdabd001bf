import { expect, test } from 'vitest'
import { observed } from '../../../../test/support/observed'
import { payObjects, podOf, reviewer } from '../../../../test/support/review'
import { daily, withCode } from '../../../../test/support/routine-review'

/** A workload of `pay` that calls the database on each day from `from` to `until`, unless it is idle. */
type Member = { name: string; labels: object; from?: number; until?: number; owner?: string; isIdle?: boolean }

const db = podOf('db')

function callOfDatabase(pod, words: object) {
  return observed({ pod, peer: db, peerAddress: db.address, direction: 'EGRESS', port: 5432, ...words })
}

function reviewDeployments(members: readonly Member[]) {
  const flows = members.flatMap(({ name, labels, from = 10, until = 23, isIdle }, at) => {
    const pod = { ...podOf(name), address: `10.244.7.${at + 1}`, labels }
    return daily((words, day) => (isIdle || day < from || day > until ? [] : callOfDatabase(pod, words)))
  })
  const objects = members
    .filter(({ until }) => until === undefined)
    .map(({ name, labels, owner }) => ({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: {
        name,
        namespace: 'pay',
        ownerReferences: owner ? [{ kind: 'Function', name: owner, controller: true }] : [],
      },
      spec: {
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { containers: [{ name: 'main', image: 'none' }] } },
      },
    }))
  return reviewer({ flows, objects: [payObjects, ...objects.map((one) => JSON.stringify(one))].join('\n---\n') })
}

const names = ['quote', 'signup', 'thumbnail']

function functions(more: (name: string, at: number) => Partial<Member> = () => ({})): Member[] {
  return names.map((name, at) => ({ name, labels: { function: name, runtime: 'faas' }, ...more(name, at) }))
}

const inTurn = (_: string, at: number) => ({ from: 10 + at * 3 })

const familyArgs = ({ choices }) => choices.find(({ effect }) => effect.kind === 'allow-family')?.args

test.each([
  ['appeared at three times', functions(inTurn)],
  ['each have their own controlling object', functions((name) => ({ owner: name }))],
])('Deployments that %s are one item, whose second id allows their shared label key', (_, members) => {
  const review = reviewDeployments(members)
  const items = withCode(review.run(), 'family-possible')
  expect(items).toMatchObject([{ section: 'question' }])
  expect(items[0].facts).toContainEqual({ kind: 'offered-pattern', pattern: 'pay/function=* -> pay/db:5432' })
  expect(withCode(review.run({ allow: [familyArgs(items[0])[1]] }), 'family-possible')).toEqual([])
  expect(review.text()).toContain('key: function, operator: Exists')
  expect(review.text()).not.toContain('function: quote')
})

test.each([
  ['existed through the whole record', functions()],
  ['gained one service', functions((_, at) => ({ from: at === 2 ? 13 : 10 }))],
  ['are the components of one installation', functions(() => ({ owner: 'shop' }))],
  [
    'share their label with a workload that lacks the connection',
    [...functions(inTurn), { name: 'idle', labels: { function: 'idle', runtime: 'faas' }, isIdle: true }],
  ],
  ['share only a key, and all still exist', functions((name, at) => ({ ...inTurn(name, at), labels: { team: name } }))],
])('Deployments that %s stay usual', (_, members) => {
  const result = reviewDeployments(members).run()
  expect(withCode(result, 'family-possible')).toEqual([])
  expect(new Set(withCode(result, 'connection-denied').map(({ section }) => section))).toContain('usual')
})

test('workloads that share only a label key are one item, whose second id allows any value of it', () => {
  const review = reviewDeployments([
    { name: 'north', labels: { app: 'north', notebook: 'north' } },
    { name: 'south', labels: { app: 'south', notebook: 'south' }, from: 13, until: 15 },
    { name: 'west', labels: { app: 'west', notebook: 'west' }, from: 22 },
  ])
  const items = withCode(review.run(), 'family-possible')
  expect(items).toMatchObject([{ section: 'question' }])
  expect(items[0].facts).toContainEqual({ kind: 'offered-pattern', pattern: 'pay/notebook=* -> pay/db:5432' })
  expect(withCode(review.run({ allow: [familyArgs(items[0])[1]] }), 'family-possible')).toEqual([])
  expect(review.text()).toContain('key: notebook, operator: Exists')
})

test('the same task of two pipelines is one item, which offers every pipeline', () => {
  const flows = ['api', 'shop'].flatMap((pipeline, at) =>
    daily((words, day) => {
      const name = `${pipeline}-run-x7${'bcdfghjklmnpqr'[day - 10]}kq-build`
      const labels = { pipeline, task: 'build', run: name }
      const pod = { ...podOf(name), address: `10.244.${8 + at}.${day}`, workload: { kind: 'StepRun', name }, labels }
      return callOfDatabase(pod, words)
    }),
  )
  const items = withCode(reviewer({ flows }).run(), 'family-possible')
  expect(items).toHaveLength(1)
  expect(items[0].facts).toContainEqual({ kind: 'offered-pattern', pattern: 'pay/pipeline=* -> pay/db:5432' })
})

test('the Deployments that an operator has for the replicas of one role are one item', () => {
  const monitors = ['a', 'b', 'c'].map((id) => ({ name: `mon-${id}`, labels: { app: 'mon', mon: id }, owner: 'store' }))
  const [item] = withCode(reviewDeployments(monitors).run(), 'family-possible')
  expect(item.facts).toContainEqual({ kind: 'offered-pattern', pattern: 'pay/app=mon -> pay/db:5432' })
})

test('a new Deployment with the labels of a shared chart stays a suspicious item of its own', () => {
  const services = Object.entries({ cart: 10, till: 10, mail: 15, miner: 23 }).map(([name, from]) => ({
    name,
    from,
    labels: { 'app.kubernetes.io/name': 'service', 'app.kubernetes.io/instance': name },
  }))
  const items = withCode(reviewDeployments(services).run(), 'connection-denied')
  expect(items).toContainEqual(expect.objectContaining({ section: 'suspicious', title: 'pay/miner → pay/db:5432' }))
})
