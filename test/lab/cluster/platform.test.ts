/** The platform checks against a real API server, with the shipped role and with one that lacks the optional kinds. */
import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { clusterKinds } from '../../../src/sources/cluster/kinds'
import { run } from '../../cluster/kubeconfig'
import { container, denyAll, node, object, pod } from '../../platforms/platform-cluster'
import type { Json } from '../control-plane'
import { describeLab } from '../describe-lab'
import { eventually } from '../eventually'
import { type Lab, startLab } from '../lab'
import { sampleCluster } from './sample-cluster'

describeLab('platform checks on a real API server', () => {
  let lab: Lab
  const withoutUid = ({ metadata: { uid: _uid, ...metadata }, ...rest }: Json): Json => ({ ...rest, metadata })
  const create = (item: Json) => sampleCluster(lab).create(withoutUid(item))
  async function checkAs(user: string) {
    const { code, out, err } = await run(['check', '--kubeconfig', lab.kubeconfigFor({ token: lab.token, as: user })])
    return { code, err, out: out.replaceAll(/\s+/g, ' ') }
  }

  beforeAll(async () => {
    lab = await startLab({ controllers: false })
    await lab.apply(readFileSync('rbac/portolan-reader.yaml', 'utf8'))
    const { names = [] } = clusterKinds.get('ConfigMap') ?? {}
    const resources = [...clusterKinds.values()].flatMap(({ kind, resource }) => (kind === 'ConfigMap' ? [] : resource))
    const rules = [
      { apiGroups: ['*'], resources, verbs: ['list'] },
      { apiGroups: [''], resources: ['configmaps'], resourceNames: names.map(({ name }) => name), verbs: ['list'] },
    ]
    await lab.api('POST', '/apis/rbac.authorization.k8s.io/v1/clusterroles', { metadata: { name: 'old' }, rules })
    for (const name of ['old', 'portolan-reader']) {
      await lab.kubectl(['create', 'clusterrolebinding', name, `--clusterrole=${name}`, `--user=${name}`])
      await eventually('the role', () => lab.kubectl(['auth', 'can-i', 'list', 'pods', `--as=${name}`]))
    }
    await create(node('node-a', 1))
    for (const name of ['kube-flannel', 'kube-proxy'])
      await create(
        pod(`kube-system/${name}`, 'node-a', '192.168.7.11', { hostNetwork: true, containers: [container(name)] }),
      )
    await create(
      object('Service', 'kube-system/kube-dns', {
        spec: { type: 'ExternalName', externalName: 'dns.example.com', ports: [{ port: 53 }] },
      }),
    )
  })
  afterAll(() => lab?.stop())

  test('a role that cannot list optional kinds gives the same exit status, and check names those kinds', async () => {
    const [full, old] = [await checkAs('portolan-reader'), await checkAs('old')]
    expect([full.code, old.code], full.out).toEqual([0, 0])
    expect(full.out).toContain('with Flannel. NetworkPolicy is not enforced')
    expect(full.out).not.toContain('cannot')
    expect(old.out).toMatch(/kube-flannel-cfg cannot be read.*Not checked: .*Event, .*which this user cannot read/)
    expect(old.err).toBe(full.err)
  })

  test('check reads Events, webhooks and classes', async () => {
    await create(denyAll)
    await create(object('Service', 'shop/door', { spec: { type: 'LoadBalancer', ports: [{ port: 80 }] } }))
    const defaultBackend = { service: { name: 'door', port: { number: 80 } } }
    await create(
      object('Ingress networking.k8s.io/v1', 'shop/front', { spec: { ingressClassName: 'nginx', defaultBackend } }),
    )
    await lab.api('POST', '/api/v1/namespaces/shop/events', {
      metadata: { name: 'door.1' },
      involvedObject: { kind: 'Service', namespace: 'shop', name: 'door' },
      type: 'Warning',
      reason: 'AllocationFailed',
      message: 'no available IPs',
    })
    await create(object('Pod', 'shop/stuck', { spec: { nodeName: 'node-a', containers: [container('main')] } }))
    await lab.api('POST', '/api/v1/namespaces/shop/events', {
      metadata: { name: 'stuck.1' },
      involvedObject: { kind: 'Pod', namespace: 'shop', name: 'stuck' },
      type: 'Warning',
      reason: 'FailedCreatePodSandBox',
      message: 'the range is full',
    })
    await lab.api('POST', '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations', {
      metadata: { name: 'guard' },
      webhooks: [
        {
          name: 'guard.example.com',
          sideEffects: 'None',
          admissionReviewVersions: ['v1'],
          rules: [{ operations: ['CREATE'], apiGroups: ['example.com'], apiVersions: ['v1'], resources: ['widgets'] }],
          clientConfig: { service: { namespace: 'guard', name: 'gone' } },
        },
      ],
    })
    const { out, code } = await checkAs('portolan-reader')
    expect(code).toBe(1)
    for (const text of [
      'AllocationFailed: no available IPs',
      'FailedCreatePodSandBox: the range is full',
      'guard/gone does not exist',
      'IngressClass nginx does not exist',
      'platform.policy-not-enforced',
    ])
      expect(out).toContain(text)
  })
})
