import { expect, test } from 'vitest'
import { createContext } from '#diagnosis/context/context'
import { parseCluster } from '#objects/manifests/parse-cluster'
import { storedInputOf } from '#policies/store/decision-store'
import { at, directory } from '../../../test/support/observed'
import { call, payObjects, workload } from '../../../test/support/review'
import { queryReviewer } from './review-cluster'

function reviewAll({ objects = payObjects, flows, known = directory(), start = [] }) {
  const context = createContext({ cluster: parseCluster(objects).value })
  const input = { files: new Map(), ...storedInputOf({ home: { path: 'portolan-decisions.txt', text: undefined } }) }
  const query = queryReviewer(context, { inputOf: () => input, start }, known)
  query.add(flows)
  return query.finish([])({}).reports
}

test.each([
  [null, true],
  [at('2026-12-20T07:00:00'), false],
])('a namespace with the deletion time %s is counted: %s', (deletedAt, isCounted) => {
  const reports = reviewAll({
    flows: [...call('web', 'db', 5432), ...call('lab/tool', 'lab/cache', 6379)],
    known: directory({ namespaces: [{ name: 'lab', labels: {}, firstSeen: 1, deletedAt }] }),
  })
  expect(reports.some(({ namespace }) => namespace === 'lab')).toBe(isCounted)
})

test.each([
  ['two days', '2026-12-22T06:00:00', ['lab/tool → pay/db:5432', 'lab/tool → pay/web:8080', 'pay/web → pay/db:5432']],
  ['two hours', '2026-12-20T08:00:00', []],
])('the undeclared calls that go to their owners in a record of %s', (_length, time, titles) => {
  const declaring = payObjects.replace('image: settle', 'image: settle, env: [{name: DB_ADDR, value: "db:5432"}]')
  const { items } = reviewAll({
    objects: `${declaring}---\n${workload('lab/tool')}`,
    flows: [...call('web', 'db', 5432), ...call('lab/tool', 'db', 5432), ...call('lab/tool', 'web', 8080, { time })],
    start: ['pay'],
  }).find(({ namespace }) => namespace === 'pay')
  const asked = items.filter(({ choices }) => choices.some(({ verb, isSuggested }) => verb === 'ask' && isSuggested))
  expect(asked.map(({ title }) => title)).toEqual(titles)
})
