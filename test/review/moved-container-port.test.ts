/** A client that calls pods without a Service, as Prometheus does, follows their port to its new number. */
import { beforeEach, expect, test } from 'vitest'
import { workload } from '../support/review'
import { commit, copyChange, judge } from '../support/review-changes'
import { applied, change, newClient, read, review, write } from '../support/review-repositories'

copyChange()

const webWith = (ports) => workload('desk/web').replace('image: i', `image: i, ports: [${ports}]`)
const gatewayToWeb = expect.stringMatching(/edge\/gateway → desk\/web:8080/)

/** The record has calls from edge/gateway to port 8080 of the pods, and no Service leads there. */
beforeEach(() => {
  const web = webWith('{name: metrics, containerPort: 8080}, {name: admin, containerPort: 7000}')
  write('cluster.yaml', [web, workload('desk/db')].join(''))
  write('r/head/web-app.yaml', web)
  commit()
})

test.each([
  ['keeps its name', '{name: metrics, containerPort: 9464}, {name: admin, containerPort: 7000}'],
  ['gets another name too', '{name: telemetry, containerPort: 9464}, {name: admin, containerPort: 7000}'],
  ['takes the number of another port', '{name: metrics, containerPort: 7000}'],
])('a moved port that %s stops the change', async (_, ports) => {
  write('r/head/web-app.yaml', webWith(ports))
  expect(await judge()).toMatchObject({ status: 'not-ready', titles: [gatewayToWeb] })
})

test('the id of the connection allows both ports, and the change then passes', async () => {
  change('r/head/web-app.yaml', '8080', '9464')
  const input = [...applied, ...newClient]
  const { id } = (await review('r/head', ...input)).items.find(({ title }) => title.includes('desk/web:8080'))
  const { written } = await review('r/head', ...input, '--allow', id)
  const policies = written.filter((path) => path.endsWith('.yaml')).map(read)
  expect(policies.join('')).toContain('9464')
  expect(read('r/head/web.yaml')).toContain('8080')
  expect((await judge()).status).toBe('ready')
})

test('a rule that names the port follows it, also for the next pods of the client', async () => {
  change('r/head/web.yaml', 'port: 8080', 'port: metrics')
  change('applied.yaml', 'port: 8080', 'port: metrics')
  commit()
  change('r/head/web-app.yaml', '8080', '9464')
  write('r/head/gateway-app.yaml', workload('edge/gateway').replace(/(template:.*?labels: \{)/s, '$1tier: edge, '))
  expect(await judge()).toMatchObject({ status: 'ready', titles: [] })
})

test.each([
  ['only its declaration goes', '{name: admin, containerPort: 7000}'],
  ['only its name changes', '{name: telemetry, containerPort: 8080}, {name: admin, containerPort: 7000}'],
  ['another port moves', '{name: metrics, containerPort: 8080}, {name: admin, containerPort: 7001}'],
])('the change passes if %s', async (_, ports) => {
  write('r/head/web-app.yaml', webWith(ports))
  expect(await judge()).toMatchObject({ status: 'ready', titles: [] })
})
