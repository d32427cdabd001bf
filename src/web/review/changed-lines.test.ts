import { expect, test } from 'vitest'
import { changedLinesOf, removalsWithoutLine, withOwnLinesFirst } from './changed-lines'

const path = 'shop/portolan-access.txt'
const webToDb = { client: 'shop/web', server: 'shop/db', ports: '5432' }

test("the user's own line comes first, and the head of a new file last", () => {
  const [head, bulk, answer, own] = [
    'namespace shop',
    'allow shop/web -> shop/db-replica:5432 | by=bulk',
    'wait shop/api -> shop/db:5432 | owner=shop',
    'allow shop/web -> shop/db:5432',
  ]
  const lines = changedLinesOf([{ path, before: null, after: [head, bulk, answer, own].join('\n') }])
  expect(withOwnLinesFirst(lines, [webToDb]).map(({ text }) => text)).toEqual([own, answer, bulk, head])
})

test('a removal is listed if no deleted line names it, and no later change has reversed it', () => {
  const removal = { ...webToDb, action: 'remove' } as const
  const deleted = changedLinesOf([{ path, before: 'allow shop/web -> shop/db:5432\n', after: '' }])
  expect(removalsWithoutLine([], [removal])).toEqual(['shop/web → shop/db:5432'])
  expect(removalsWithoutLine(deleted, [removal])).toEqual([])
  expect(removalsWithoutLine([], [removal, { ...webToDb, action: 'allow' }])).toEqual([])
})
