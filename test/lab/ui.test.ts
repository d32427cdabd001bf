/** `portolan ui` against a real API server. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { buildProgram } from '../broker/broker-process'
import { patiently, startServer } from '../browser/steps'
import { runWords } from '../support/run-words'
import { describeLab } from './describe-lab'
import { type Lab, startLab } from './lab'

describeLab('portolan ui with a kubeconfig', () => {
  let lab: Lab
  beforeAll(async () => {
    buildProgram()
    lab = await startLab({ nodes: [{ name: 'a', proxy: 'none' }] })
    for (const name of ['web', 'db']) await lab.addPod({ name, node: 'a', labels: { app: name } })
  })
  afterAll(() => lab?.stop())

  async function start(kubeconfig: string) {
    const ui = await startServer('ui', '--kubeconfig', kubeconfig)
    onTestFinished(async () => expect(await ui.stop()).toBe(0))
    return async (path: string) => (await ui.get(`/api/v1/${path}`)).json()
  }
  const webToDb = 'path?source=default/web&to=default/db:5432'

  test('a new NetworkPolicy changes the verdict without a restart', async () => {
    const read = await start(lab.kubeconfig)
    expect(await read('server')).toMatchObject({ hasObjects: true, warning: null })
    expect(await read(webToDb)).toMatchObject({ verdict: 'allowed' })
    await lab.apply([
      {
        apiVersion: 'networking.k8s.io/v1',
        kind: 'NetworkPolicy',
        metadata: { name: 'deny' },
        spec: { podSelector: {} },
      },
    ])
    await expect
      .poll(() => read(webToDb), patiently)
      .toMatchObject({ verdict: expect.stringMatching(/denied|dropped/) })
  })

  test('an address in a ConfigMap is a dependency, as it is for check', async () => {
    const containers = [{ name: 'app', image: 'app', envFrom: [{ configMapRef: { name: 'settings' } }] }]
    await lab.apply([
      {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: { name: 'settings' },
        data: { DB_URL: 'postgres://db:5433/shop' },
      },
      {
        apiVersion: 'v1',
        kind: 'Service',
        metadata: { name: 'db' },
        spec: { selector: { app: 'db' }, ports: [{ port: 5432 }] },
      },
      { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'orders' }, spec: { containers } },
    ])
    const read = await start(lab.kubeconfig)
    const { stages, findings } = await read('dependency?source=default/orders&to=default/svc/db')
    expect(stages.slice(0, 2)).toMatchObject([
      { status: 'ok' },
      { status: 'failed', text: expect.stringContaining('no port 5433') },
    ])
    expect(findings[0].message).toContain('DB_URL')
  })

  test('the API server accepts the policies that generate --declared drafts from its objects', async () => {
    const containers = [{ name: 'app', image: 'app', env: [{ name: 'DB_URL', value: 'postgres://db:5432/shop' }] }]
    const metadata = { name: 'billing', labels: { app: 'billing' } }
    await lab.apply([{ apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers } }])
    const words = ['generate', 'networkpolicy', 'default/db', '--declared', '--kubeconfig', lab.kubeconfig]
    const policy = parse((await runWords(words)).out)
    const path = '/apis/networking.k8s.io/v1/namespaces/default/networkpolicies?dryRun=All'
    expect((await lab.api('POST', path, policy)).spec.ingress).toMatchObject([
      { from: [{ podSelector: { matchLabels: { app: 'billing' } } }], ports: [{ port: 5432 }] },
    ])
  })

  test('a kind without objects is known to be empty, as it is for check', async () => {
    const backend = { service: { name: 'db', port: { number: 5432 } } }
    const rules = [{ host: 'shop.example.com', http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }]
    const spec = { ingressClassName: 'nginx', rules }
    await lab.apply([{ apiVersion: 'networking.k8s.io/v1', kind: 'Ingress', metadata: { name: 'shop' }, spec }])
    const read = await start(lab.kubeconfig)
    expect((await read('dependency?to=http://shop.example.com/')).sentence).toMatch(
      /^Ingress default\/shop: IngressClass nginx does not exist/,
    )
  })

  test('a user who cannot list policies gets a warning and an unknown verdict', async () => {
    await lab.kubectl(['create', 'serviceaccount', 'viewer'])
    await lab.kubectl([
      'create',
      'clusterrole',
      'viewer',
      '--verb=list,watch',
      '--resource=pods,nodes,namespaces,services',
    ])
    await lab.kubectl([
      'create',
      'clusterrolebinding',
      'viewer',
      '--clusterrole=viewer',
      '--serviceaccount=default:viewer',
    ])
    const read = await start(lab.kubeconfigFor({ token: (await lab.kubectl(['create', 'token', 'viewer'])).trim() }))
    expect(await read('server')).toMatchObject({ warning: expect.stringContaining('Cannot watch') })
    await expect.poll(() => read(webToDb), patiently).toMatchObject({ verdict: 'unknown' })
  })
})
