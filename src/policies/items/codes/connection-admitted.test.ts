import { expect, test } from 'vitest'
import { internetIdOf } from '../../../../test/support/item-choices'
import { call, outside, policy } from '../../../../test/support/review'
import { choicesOf, closedReviewer, daily, day, withCode } from '../../../../test/support/routine-review'

test('a rule for a denied connection is an item, whose removal is suggested', () => {
  const review = closedReviewer(call('web', 'settle', 22, day(15)))
  review.run({ deny: [review.id('pay/settle:22')] })
  const peer = (app: string) => `[{podSelector: {matchLabels: {app: ${app}}}}], ports: [{port: 22}]`
  review.files.set(
    'out.yaml',
    policy('out', `podSelector: {matchLabels: {app: web}}\negress: [{to: ${peer('settle')}}]`),
  )
  review.files.set(
    'in.yaml',
    policy('in', `podSelector: {matchLabels: {app: settle}}\ningress: [{from: ${peer('web')}}]`),
  )
  const [item] = withCode(review.run(), 'connection-admitted')
  expect(choicesOf(item)).toEqual(['remove enforce-denial (suggested)', 'allow accept'])
  expect(review.run({ remove: [item.id] }).status).toBe('ready')
})

test('the rule for the internet goes whole, and its other servers become items again', () => {
  const provider = daily((words) =>
    outside('web', 'EGRESS', '52.10.4.9', { ...words, detail: { dnsName: 'api.cards.example' } }),
  )
  const review = closedReviewer([
    ...provider,
    outside('web', 'EGRESS', '81.2.69.7', { ...day(23), detail: { dnsName: 'drop.example.net' } }),
  ])
  const internetId = internetIdOf(review.run().items.find(({ title }) => title.includes('cards')))
  const id = review.id('drop.example.net')
  expect(() => review.run({ allow: [internetId], deny: [id] })).toThrow('would admit pay/web → drop.example.net:443')
  review.run({ allow: [internetId] })
  const decisions = review.files.get('portolan-decisions.txt')
  review.files.set('portolan-decisions.txt', `${decisions}deny ${id} pay/web → drop.example.net:443\n`)
  const [item] = review.run().items
  expect(item.code).toBe('connection-admitted')
  expect(review.list({ remove: [item.id] })).toEqual(['denied pay/web → api.cards.example:443'])
  expect(review.text()).not.toContain('ipBlock')
})

const toSettle = 'podSelector: {matchLabels: {app: settle}}'
const fromWeb = 'ingress: [{from: [{podSelector: {matchLabels: {app: web}}}], ports: [{port: 22}]}]'

test('one acceptance is enough if only the rule at one end could be removed', () => {
  const review = closedReviewer(call('web', 'settle', 22, day(15)))
  review.run({ deny: [review.id('pay/settle:22')] })
  const toOthers = '{podSelector: {matchExpressions: [{key: app, operator: NotIn, values: [web]}]}}'
  const egress = `egress: [{to: [${toOthers}], ports: [{port: 22}]}]`
  review.files.set('out.yaml', policy('out', `podSelector: {matchLabels: {app: web}}\n${egress}`))
  review.files.set('in.yaml', policy('in', `${toSettle}\n${fromWeb}`))
  const [item] = withCode(review.run(), 'connection-admitted')
  const codes = review.run({ allow: [item.id] }).items.map(({ code }) => code)
  expect(codes).not.toContain('connection-admitted')
  expect(codes).not.toContain('files-conflict')
})
