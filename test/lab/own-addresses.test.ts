/** A pod calls a node port and an external IP of its own cluster under a narrow policy. The packets agree with `explain`. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { runWords } from '../support/run-words'
import { describeLab } from './describe-lab'
import { type Enforcer, startEnforcer } from './enforcer/start-enforcer'
import { eventually } from './eventually'
import { type Lab, startLab } from './lab'
import type { LabPod } from './pods'
import { connects, serve } from './traffic'

const policies = '/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies'
const app = (name: string) => ({ matchLabels: { app: name } })
const ports = [{ port: 8080 }]
/** Both nodes translate this address, so no packet for it leaves them. */
const externalIp = '192.168.77.200'

describeLab('calls to the addresses of the own cluster', () => {
  let lab: Lab
  let enforcer: Enforcer
  let client: LabPod
  let targets: Readonly<Record<string, readonly [string, number]>>

  beforeAll(async () => {
    lab = await startLab({ nodes: [{ name: 'a' }, { name: 'b' }] })
    const add = (name: string, node: string) => lab.addPod({ namespace: 'shop', name, node, labels: { app: name } })
    client = await add('web', 'a')
    await serve(await add('api', 'b'), 8080)
    const { spec } = await lab.api('POST', '/api/v1/namespaces/shop/services', {
      metadata: { name: 'api' },
      spec: {
        type: 'NodePort',
        selector: { app: 'api' },
        externalIPs: [externalIp],
        ports: [{ port: 80, targetPort: 8080, nodePort: 31000 }],
      },
    })
    targets = {
      'cluster IP': [spec.clusterIP, 80],
      'external IP': [externalIp, 80],
      'own node': [lab.node('a').ip, 31000],
      'server’s node': [lab.node('b').ip, 31000],
    }
    for (const [ip, port] of Object.values(targets)) await eventually(`${ip}:${port}`, () => connects(client, ip, port))
    enforcer = await startEnforcer(lab, { a: 'reject', b: 'reject' })
  })
  afterAll(async () => {
    enforcer?.stop()
    await lab?.stop()
  })

  const fromWeb = { podSelector: app('web') }
  const fromNodes = { ipBlock: { cidr: '192.168.77.0/24' } }
  const ingress = (...from: readonly object[]) => ({ podSelector: app('api'), ingress: [{ from, ports }] })
  const egress = {
    podSelector: app('web'),
    policyTypes: ['Egress'],
    egress: [{ to: [{ podSelector: app('api') }], ports }],
  }

  test.each([
    ['ingress only from the client', ingress(fromWeb), ['cluster IP', 'server’s node']],
    [
      'ingress from the client and the nodes',
      ingress(fromWeb, fromNodes),
      ['cluster IP', 'external IP', 'own node', 'server’s node'],
    ],
    ['egress only to the server', egress, ['cluster IP', 'external IP', 'own node']],
  ])('%s', async (_title, spec, expected) => {
    await lab.api('DELETE', policies)
    await lab.api('POST', policies, { metadata: { name: 'narrow' }, spec })
    await enforcer.settle()
    const working: string[] = []
    for (const [name, [ip, port]] of Object.entries(targets)) {
      const isConnected = await connects(client, ip, port, 10)
      const { code, out, err } = await runWords([
        'explain',
        'shop/web',
        `${ip}:${port}`,
        '--kubeconfig',
        lab.kubeconfig,
      ])
      expect(code, `${name}: ${out}${err}`).toBe(isConnected ? 0 : 1)
      if (isConnected) working.push(name)
      else expect(out).toContain('denied by NetworkPolicy shop/narrow')
    }
    expect(working).toEqual(expected)
  })
})
