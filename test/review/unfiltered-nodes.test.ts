/** Pods on a node that filters nothing are not called isolated, and their connections are not called denied. */
import { describe, expect, test } from 'vitest'
import {
  type App,
  ciliumDaemonSet,
  defaultDeny,
  deployment,
  node,
  object,
  platform,
  stock,
  till,
  withScratch,
} from '../support/cilium-shop'

const windows = { 'kubernetes.io/os': 'windows' }
const fargate = { 'eks.amazonaws.com/compute-type': 'fargate' }
const onThirdNode = (app: App): App => ({ ...app, ip: `10.42.3.${app.port / 1000}` })
const bothOnThirdNode = [till, stock].map(onThirdNode).flatMap((app) => deployment(app))
const withThirdNode = (labels: object): readonly object[] => [...platform(), node('n3', 3, { labels })]

function podOnThirdNode(key: string, container: string, hostNetwork: boolean, meta: object = {}): object {
  const spec = { nodeName: 'n3', hostNetwork, containers: [{ name: container, image: `${container}:1` }] }
  const status = { phase: 'Running', podIP: hostNetwork ? '172.20.0.3' : '10.42.3.20' }
  return object('v1', 'Pod', key, { spec, status }, meta)
}

describe('policy isolate', () => {
  const isolate = (objects: readonly object[]) =>
    withScratch({ 'objects.yaml': objects }).run('policy isolate store/till --from @objects.yaml')

  test('refuses if nothing filters any of the pods', async () => {
    const { code, out, text } = await isolate([...withThirdNode(fargate), ...bothOnThirdNode])

    expect([code, out]).toEqual([2, ''])
    expect(text).toMatch(/cannot be isolated: its pods run on Fargate.*Stop its pods/)
  })

  test('names the one replica that it does not stop', async () => {
    const owner = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'till-6b8f9d7c54', uid: 'till', controller: true }
    const meta = { labels: { ...till.labels, 'pod-template-hash': '6b8f9d7c54' }, ownerReferences: [owner] }
    const replica = podOnThirdNode('store/till-6b8f9d7c54-far', 'till', false, meta)

    const { code, text } = await isolate([...withThirdNode(fargate), ...deployment(till), replica])

    expect(code).toBe(3)
    expect(text).toMatch(/does not stop the pods that run on Fargate.*Stop them: till-6b8f9d7c54-far\./)
    expect(text).not.toContain('all traffic')
  })

  test('doubts the pods on a node without the agent, and no others', async () => {
    expect(await isolate([...withThirdNode(windows), ...bothOnThirdNode])).toMatchObject({
      code: 3,
      text: expect.stringContaining('may not stop the pods that run on a node without a pod of Cilium'),
    })
    expect((await isolate([...withThirdNode(windows), ...deployment(till)])).code).toBe(0)
  })

  test('offers no other policy if the plugin enforces none', async () => {
    const { code, text } = await isolate([...platform({ 'enable-policy': 'never' }), ...deployment(till)])

    expect(code).toBe(2)
    expect(text).toContain('No policy can cut it off')
    expect(text).not.toContain('policy review')
  })
})

describe('a denied connection between two pods of one node', () => {
  const reach = (objects: readonly object[]) =>
    withScratch({ 'objects.yaml': [...objects, ...bothOnThirdNode, defaultDeny('Ingress', 'Egress')] }).run(
      'policy reach --from @objects.yaml',
      'store/till -> store/stock',
    )
  const kubeProxy = podOnThirdNode('kube-system/kube-proxy-3', 'kube-proxy', true)
  const windowsAgent = podOnThirdNode('kube-system/cilium-windows-3', 'node', true)

  test.each([
    ['a Windows node', withThirdNode(windows)],
    ['a Linux node that has only kube-proxy', [...withThirdNode({}), kubeProxy]],
  ])('is unknown on %s', async (_, objects) => {
    expect(await reach(objects)).toMatchObject({ code: 3, text: expect.stringContaining('without a pod of Cilium') })
  })

  test.each([
    ['the input has no system pod of the node', withThirdNode({})],
    ['the input has only the DaemonSet of the agent', [node('n3', 3, { labels: windows }), ciliumDaemonSet]],
    ['the node runs a Windows build of the agent', [...withThirdNode(windows), windowsAgent]],
  ])('stays denied if %s', async (_, objects) => {
    expect((await reach(objects)).code).toBe(1)
  })
})
