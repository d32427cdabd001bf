import { expect, test } from 'vitest'
import { internetIdOf } from '../../../../test/support/item-choices'
import { outside } from '../../../../test/support/review'
import { closedReviewer, daily, day } from '../../../../test/support/routine-review'

const provider = daily((words) =>
  outside('web', 'EGRESS', '52.10.4.9', { ...words, detail: { dnsName: 'api.cards.example' } }),
)
const upload = outside('web', 'EGRESS', '81.2.69.7', { ...day(23), detail: { dnsName: 'drop.example.net' } })

function withInternet(flows) {
  const review = closedReviewer([...provider, ...flows])
  const before = review.run().items
  review.run({ allow: [internetIdOf(before.find(({ title }) => title.includes('cards')))] })
  return { review, id: before.find(({ title }) => title.includes('drop'))?.id }
}

test('an upload that the rule for a provider admits keeps its id, and blocks READY', () => {
  const { review, id } = withInternet([upload])
  expect(review.run()).toMatchObject({
    status: 'not-ready',
    items: [{ id, code: 'connection-undecided', section: 'suspicious' }],
  })
  expect(review.text()).toContain(`ask ${id} pay/web → drop.example.net:443`)
})

test('allowing it ends the question, and a later denial is still noticed', () => {
  const { review, id } = withInternet([upload])
  expect(review.run({ allow: [id] })).toMatchObject({ status: 'ready', items: [] })
  expect(review.text()).not.toContain('ask ')
  review.files.set(
    'portolan-decisions.txt',
    `${review.files.get('portolan-decisions.txt')}deny ${id} pay/web → drop.example.net:443\n`,
  )
  expect(review.run().items).toMatchObject([{ code: 'connection-admitted' }, { code: 'decisions-uncopied' }])
})

test('denying it deletes the wide rule, and asks about the provider again', () => {
  const { review, id } = withInternet([upload])
  expect(review.list({ deny: [id] })).toEqual(['denied pay/web → api.cards.example:443'])
  expect(review.text()).not.toMatch(/ipBlock|ask /)
})

test('a server that appears later behind the rule is new traffic, which fails the review', () => {
  const { review } = withInternet([])
  review.setting.flows.push(upload)
  const result = review.run()
  expect(result).toMatchObject({ status: 'not-ready', items: [{ code: 'connection-undecided', kind: 'open' }] })
  expect(review.list({ allow: [result.items[0].id] })).toEqual([])
})

test('among servers that keep changing, only a large transfer is listed', () => {
  const crawled = daily((words, number) =>
    outside('web', 'EGRESS', `52.${number}.4.9`, { ...words, detail: { dnsName: `site${number}.example` } }),
  )
  const review = closedReviewer(crawled)
  review.run({ allow: review.run().items.flatMap(({ id, kind }) => (kind === 'denied' ? id : [])) })
  const listed = (): string[] =>
    review.run().items.flatMap(({ code, title }) => (code === 'connection-undecided' ? title : []))
  expect(listed()).toEqual([])
  review.setting.flows.push({ ...upload, bytes: 3e9 })
  expect(listed()).toEqual(['pay/web → drop.example.net:443'])
})
