/** The Events of a blocked call: which pods get them, and what they advise. */
import { expect, test } from 'vitest'
import { createContext } from '#diagnosis/context/context'
import { parseCluster } from '#objects/manifests/parse-cluster'
import { closedShop, plugins } from '../../../test/support/new-namespaces'
import { at } from '../../../test/support/observed'
import { call, payObjects, podOf, policy } from '../../../test/support/review'
import { reviewApplied } from './review-applied'

const podText = (name: string, hash: string, time: string): string =>
  `---\napiVersion: v1\nkind: Pod\nmetadata: {name: ${name}, namespace: pay, uid: ${name}, creationTimestamp: "2026-12-20T${time}:00Z", labels: {app: web, pod-template-hash: ${hash}}, ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-${hash}, uid: ${hash}, controller: true}]}\nspec: {containers: [{name: c, image: web}]}\n`

test('the failing pod gets the Event, and neither its replica nor the pod of the earlier version does', () => {
  const pods = [podText('old', 'aaa', '01:00'), podText('twin', 'bbb', '05:00'), podText('new', 'bbb', '05:01')]
  const objects = `${payObjects}${pods.join('')}---\n${policy('deny', 'podSelector: {}')}`
  const [attempt] = call('web', 'db', 5432, {
    decision: 'DROP',
    hits: 5,
    pod: { ...podOf('web'), name: 'new', uid: 'new' },
  })
  const context = createContext({ cluster: parseCluster(objects).value })
  const { events } = reviewApplied(context, [attempt], at('2026-12-20T06:01:00'))
  expect(events.flatMap(({ object }) => (object.kind === 'Pod' ? object.name : []))).toEqual(['new'])
})

test.each([
  ['annotations: {portolan.dev/guarantee: pay/web -> pay/db}', 'the guarantee never pay/web -> pay/db'],
  [
    'labels: {portolan.dev/isolate: db}, annotations: {portolan.dev/isolate: pay/Deployment/db}',
    'the isolation of pay/Deployment/db',
  ],
])('a deny policy with %s blocks on purpose, and its Event offers no repair', (marks, purpose) => {
  const spec =
    '{tier: Admin, priority: 10, subject: {namespaces: {}}, ingress: [{action: Deny, from: [{namespaces: {}}]}]}'
  const denial = `{apiVersion: policy.networking.k8s.io/v1alpha2, kind: ClusterNetworkPolicy, metadata: {name: fence, ${marks}}, spec: ${spec}}`
  const objects = `${payObjects}${podText('new', 'bbb', '05:01')}---\n${denial}\n`
  const pod = { ...podOf('web'), name: 'new', uid: 'new' }
  const [attempt] = call('web', 'db', 5432, { decision: 'DROP', hits: 5, pod })
  const context = createContext({ cluster: parseCluster(objects).value })
  const { events, blocked, blockedOnPurpose } = reviewApplied(context, [attempt], at('2026-12-20T06:01:00'))
  expect({ blocked, blockedOnPurpose }).toMatchObject({ blocked: [], blockedOnPurpose: [{ port: 5432 }] })
  expect(events[0]?.message.split(' UTC. ')[1]).toBe(`It is blocked on purpose, by ${purpose}.`)
})

test('the Event in a namespace that only "namespace *" closes names that line and the command', async () => {
  const cluster = await closedShop('calico')
  await cluster.turnOn()
  const closing = cluster.read('policies/zz-new-namespaces.globalnetworkpolicy.yaml')
  const pod = { ...podOf('web'), name: 'new', uid: 'new' }
  const [attempt] = call('web', 'db', 5432, { decision: 'DROP', hits: 5, pod })
  const messageBeside = (policies: string): string | undefined => {
    const objects = `${payObjects}${podText('new', 'bbb', '05:01')}${plugins.calico}---\n${closing}---\n${policies}`
    const context = createContext({ cluster: parseCluster(objects).value })
    return reviewApplied(context, [attempt], at('2026-12-20T06:01:00')).events[0]?.message
  }
  expect(messageBeside('')).toContain(
    'UTC. The namespace pay has no lines of its own, so the line "namespace *" closes it. "portolan policy compile --close pay" gives it lines. Its id',
  )
  expect(messageBeside(policy('deny', 'podSelector: {}\npolicyTypes: [Ingress, Egress]'))).toContain('UTC. Its id')
})
