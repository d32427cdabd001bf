/** A label in a workload's template can put it under a rule that selects no present pod. */
import { expect, test } from 'vitest'
import { policy, workload } from '../support/review'
import { acceptAll, commit, copyChange, judge, summary } from '../support/review-changes'
import { applied, newClient, read, review, write } from '../support/review-repositories'
import { withCode } from '../support/routine-review'

copyChange()

const withLabel = (id: string): string => workload(id).replace(/(template:.*?labels: \{)/s, '$1expose: public, ')
const openToLabel = (): void =>
  write('r/head/public.yaml', policy('public', 'podSelector: {matchLabels: {expose: public}}\ningress: [{}]', 'desk'))
const reviewHead = () => review('r/head', ...applied, ...newClient)

test('a rule for everyone that selects no pod yet passes, and is listed as wide', async () => {
  openToLabel()
  expect(await summary()).toMatch(/^### READY.*\*\*Permissive:\*\* everyone → pods with expose=public/s)
})

test('the label and the rule fail together, in the change and in the whole review', async () => {
  openToLabel()
  write('r/head/web-app.yaml', withLabel('desk/web'))
  expect(withCode(await judge(), 'rule-open')).toHaveLength(1)
  expect(withCode(await reviewHead(), 'rule-open')).toHaveLength(1)
  expect((await acceptAll()).status).toBe('ready')
})

test('the label fails by itself, and only in the change that adds it', async () => {
  openToLabel()
  commit()
  write('r/head/web-app.yaml', withLabel('desk/web'))
  expect(await summary()).toMatch(/^### NOT READY.*from now on also desk\/web/s)
  commit()
  write('r/head/web-app.yaml', read('r/head/web-app.yaml').replace('image: i', 'image: j'))
  expect((await judge()).status).toBe('ready')
})

test('a label that lets a denied client in fails', async () => {
  const ingress =
    'ingress: [{from: [{namespaceSelector: {}, podSelector: {matchLabels: {expose: public}}}], ports: [{port: 5432}]}]'
  write('r/head/more.yaml', policy('more', `podSelector: {matchLabels: {app: db}}\n${ingress}`, 'desk'))
  write('r/head/portolan-decisions.txt', 'deny 00000001 edge/gateway → desk/db:5432\n')
  write('r/head/gateway-app.yaml', workload('edge/gateway'))
  commit()
  expect(withCode(await reviewHead(), 'connection-admitted')).toEqual([])
  write('r/head/gateway-app.yaml', withLabel('edge/gateway'))
  expect(withCode(await judge(), 'connection-admitted')).toMatchObject([{ title: 'edge/gateway → desk/db:5432' }])
})

test('access that an existing rule gives to a new port is named in the first line and the summary', async () => {
  write('r/head/more.yaml', policy('more', 'podSelector: {}\ningress: [{ports: [{port: metrics}]}]', 'desk'))
  write('r/head/db-app.yaml', workload('desk/db'))
  commit()
  const ports = 'image: i, ports: [{name: metrics, containerPort: 9187}]'
  write('r/head/db-app.yaml', workload('desk/db').replace('image: i', ports))
  expect(await summary()).toMatch(/^### READY.*gain access without a record.*Opens.* → desk\/db\S* \(TCP 9187\)/s)
})
