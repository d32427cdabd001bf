import { expect, test } from 'vitest'
import { changedQueue, queuePolicy } from '../../../../test/support/changed-queue'
import { deployment } from '../../../../test/support/cluster-sketch'

const egress = (rules: string): string => queuePolicy(`policyTypes: [Egress], egress: [${rules}]`)
const toWeb = '{to: [{podSelector: {matchLabels: {app: web}}}]}'

test.each([
  ['its first egress policy', '', egress('{ports: [{port: 443}]}'), 'can call only what its new rules list'],
  [
    'the loss of the internet',
    egress(`${toWeb}, {ports: [{port: 443}]}`),
    egress(toWeb),
    'no longer has unrestricted egress',
  ],
])('without a record, %s is an item of a workload', async (_, base, head, title) => {
  const { code, items } = await changedQueue(base, head)
  expect([code, items.at(-1)]).toMatchObject([
    3,
    { code: 'workload-limited', title: `shop/queue ${title}`, isAcceptable: true },
  ])
})

test.each([
  ['allows everything', '', egress('{}')],
  ['gains a port', egress('{ports: [{port: 443}]}'), egress('{ports: [{port: 443}, {port: 80}]}')],
])('a policy that %s is none', async (_, base, head) => {
  expect(await changedQueue(base, head)).toMatchObject({ code: 0, items: [] })
})

test('a policy that loses one peer has only the item for lost access', async () => {
  const { items } = await changedQueue(egress(`${toWeb}, {ports: [{port: 443}]}`), egress('{ports: [{port: 443}]}'))
  expect(items).toMatchObject([{ code: 'access-lost-unrecorded' }])
})

test('a new workload with its policy is none', async () => {
  const policy = egress(toWeb).replace('{app: queue}', '{app: mail}')
  expect((await changedQueue('', policy, (text) => text + deployment('shop/mail'))).items).toEqual([])
})
