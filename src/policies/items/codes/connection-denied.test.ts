import { expect, test } from 'vitest'
import { internetIdOf } from '../../../../test/support/item-choices'
import { call, outside, payObjects, reviewer, workload } from '../../../../test/support/review'
import { choicesOf, daily, day, routine } from '../../../../test/support/routine-review'

const itemOf = (flows, objects = payObjects) => reviewer({ flows: [...routine, ...flows], objects }).run().items[0]

test('a connection of one day is unexplained, and blocking it is not suggested', () => {
  const item = itemOf(call('web', 'db', 22, day(15)))
  expect(item).toMatchObject({ code: 'connection-denied', section: 'suspicious' })
  expect(item.facts.map(({ kind }) => kind)).toEqual(['connection-denied', 'unusual', 'traffic', 'undeclared'])
  expect(choicesOf(item)).toEqual(['deny block-connections', 'allow allow-connections'])
})

test('a new connection that recurs is suspicious, and no choice is suggested', () => {
  const item = itemOf([22, 23].flatMap((number) => call('web', 'db', 22, day(number))))
  expect([item.section, ...choicesOf(item)]).toEqual([
    'suspicious',
    'deny block-connections',
    'allow allow-connections',
  ])
})

test('a declared connection is not suspicious, although it is new and comes from another namespace', () => {
  const objects = payObjects + workload('tools/sync', '{name: DB_ADDR, value: "db.pay:5432"}')
  expect(itemOf(call('tools/sync', 'db', 5432, day(23)), objects)).toMatchObject({
    title: 'tools/sync → pay/db:5432',
    section: 'question',
  })
})

test('a server on the internet has a choice for its addresses and one for the internet, each with its risk', () => {
  const item = itemOf(daily((words) => outside('web', 'EGRESS', '52.10.4.9', words)))
  expect(item.choices).toMatchObject([
    {
      args: ['--allow', item.id],
      effect: { kind: 'allow-addresses', count: 1 },
      risks: [{ kind: 'address-can-change' }],
    },
    {
      args: ['--allow', internetIdOf(item)],
      effect: { kind: 'allow-internet', port: 443 },
      risks: [{ kind: 'data-can-leave' }],
    },
    { args: ['--deny', item.id], risks: [] },
  ])
})
