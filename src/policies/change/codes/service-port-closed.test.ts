import { expect, test } from 'vitest'
import { changedQueue, queuePolicy } from '../../../../test/support/changed-queue'

const admitting = (ports: string, client = ''): string =>
  queuePolicy(`ingress: [{${client && `from: [{podSelector: {matchLabels: {app: ${client}}}}], `}ports: [${ports}]}]`)
const [one, both] = ['{port: 8080}', '{port: 8080}, {port: 9090}']

test.each([
  ['a first policy lacks it', '', admitting(one), 'shop/queue:90 now admits no client'],
  ['it leaves the rule', admitting(both, 'web'), admitting(one, 'web'), 'shop/queue:90 now admits no client'],
  [
    'it was open to everyone',
    admitting(one),
    admitting(one, 'web'),
    'shop/queue:80 now admits only the clients that its rules list',
  ],
])('without a record, a port of a Service that closes is an item: %s', async (_, base, head, title) => {
  expect(await changedQueue(base, head)).toMatchObject({
    code: 3,
    items: [{ code: 'service-port-closed', title: `Service ${title}`, isAcceptable: true }],
  })
})

test('so is one whose name in the rule moves to another port of the container', async () => {
  const named = admitting('{port: 8080}, {port: metrics}')
  const moved = (text: string) => text.replace('metrics, containerPort: 9090', 'metrics, containerPort: 4040')
  expect((await changedQueue(named, named, moved)).items).toMatchObject([{ code: 'service-port-closed' }])
})

test.each([
  [
    'its number and its target move together',
    (text: string) => text.replace('port: 90, targetPort: 9090', 'port: 91, targetPort: 9191'),
  ],
  [
    'its Service is renamed, and leads elsewhere',
    (text: string) =>
      text
        .replace('name: queue}, spec: {selector: {app', 'name: bus}, spec: {selector: {app')
        .replace('targetPort: 9090', 'targetPort: 9191'),
  ],
])('so is one that has no rule after %s', async (_, edit) => {
  const rules = admitting(both, 'web')
  expect((await changedQueue(rules, rules, edit)).items).toMatchObject([{ code: 'service-port-closed' }])
})

test.each([
  ['it was closed before', admitting('{port: 8080}, {port: 1}'), admitting(one), ['access-lost-unrecorded']],
  ['a first policy admits every client to it', '', admitting(both), []],
  [
    'a client that the input lacks keeps it',
    admitting(both, 'web'),
    admitting(both, 'absent'),
    ['access-lost-unrecorded'],
  ],
])('a port is no item if %s', async (_, base, head, codes) => {
  expect((await changedQueue(base, head)).items.map(({ code }) => code)).toEqual(codes)
})
