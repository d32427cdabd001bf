/** The chart as Argo CD deploys it: rendered without a cluster, and rendered again for each sync. */
import { loadAll } from 'js-yaml'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { clusterDefaultKinds, clusterDefaultLabel } from '#objects/model/cluster-default'
import { expectGeneratedTable } from '../docs/generated-section'
import { chartPath, portolan, startComponent } from './chart'
import { readSecret } from './container'
import { describeLab } from './describe-lab'
import { eventually } from './eventually'
import { startKubeletApi } from './kubelet-api'
import { type Lab, startLab } from './lab'
import { addSchemalessKind } from './schemaless-kind'

let lab: Lab

const render = () =>
  lab.hub.run(['helm', 'template', 'portolan', chartPath, '-n', 'portolan', '--set=broker.readCluster=false'])
const helm = (verb: string, name: string, ...flags: string[]) =>
  lab.hub.run(['helm', verb, name, chartPath, '-n', 'default', '--skip-crds', ...flags])
/** The number of NetworkPolicies that the command would write. */
const countPolicies = async (verb: string, name: string, ...flags: string[]) =>
  (await helm(verb, name, '--dry-run=server', ...flags)).split('\nkind: NetworkPolicy\n').length - 1
const readTokens = () =>
  Promise.all(['read', 'ingest', 'admin'].map((key) => readSecret(lab, 'portolan', 'portolan-tokens', key)))

describeLab('the chart under helm template', () => {
  beforeAll(async () => {
    lab = await startLab({ nodes: [{ name: 'node-a' }] })
    await lab.addNamespace('portolan')
  })
  afterAll(() => lab?.stop())

  test('keeps its tokens through a second render and a restart, so a pod that starts later can report', async () => {
    const first = await render()
    await lab.apply(first)
    const broker = await startComponent(lab, 'broker')
    await lab.waitForProxies(broker.pod.ip)
    const tokens = await readTokens()
    expect(new Set(tokens.filter((token) => token.length >= 40)).size).toBe(3)

    const second = await render()
    await lab.apply(second)
    await startComponent(lab, 'controller')
    const url = `http://127.0.0.1:${await broker.pod.forward(8090)}/api/v1/services`
    const headers = { authorization: `Bearer ${tokens[0]}` }
    await eventually('the report of the controller', async () =>
      (await (await fetch(url, { headers })).text()).includes('portolan-broker'),
    )
    expect((await fetch(url)).status).toBe(401)
    expect(second).toBe(first)

    await broker.stop()
    await broker.start()
    expect(await readTokens()).toEqual(tokens)
  })

  test('lets the CLI find the token that the broker has created', async () => {
    const kubelets = await startKubeletApi(lab)
    onTestFinished(() => kubelets.stop())
    const running = lab.hub.spawn([...portolan, 'flows'], { input: '', cwd: lab.directory })
    expect(await running.ended, running.output()).toBe(0)
    expect(running.output()).toContain('portolan/portolan-broker')
  })

  test("the manual lists the agent's capabilities and host paths", async () => {
    const settings = [
      '',
      'agent.nodeState.enabled=false',
      'enforcement.enabled=true',
      'enforcement.enabled=true,enforcement.cni.enabled=true',
    ]
    const rows = []
    for (const setting of settings) {
      const flags = setting === '' ? [] : [`--set=${setting}`]
      const manifest = await lab.hub.run(['helm', 'template', chartPath, '-s', 'templates/agent.yaml', ...flags])
      const { containers, volumes } = loadAll(manifest).find((one) => one?.kind === 'DaemonSet').spec.template.spec
      const [{ securityContext, volumeMounts }] = containers
      const paths = volumes.flatMap(({ name, hostPath }) => {
        const isReadOnly = volumeMounts.find((mount) => mount.name === name)?.readOnly
        return hostPath === undefined ? [] : `\`${hostPath.path}\`${isReadOnly ? ' (read-only)' : ''}`
      })
      // Two volumes can have the same path.
      const widest = paths.filter((path) => !paths.some((other) => path === `${other} (read-only)`))
      const capabilities = securityContext.capabilities.add.map((name) => `\`${name}\``)
      const values = setting === '' ? 'The defaults' : `\`${setting.split(',').at(-1)}\``
      rows.push([values, capabilities.join(', '), widest.join(', ')])
    }
    expectGeneratedTable('docs/security.md', ['Values', 'Capabilities', 'Host paths'], rows)
  })

  test('gives the broker no access to a Secret if Helm has a cluster', async () => {
    const manifest = await lab.hub.run(['helm', 'install', 'other', chartPath, '--dry-run=server'])
    expect(manifest).toContain('BROKER_TOKEN_ADMIN')
    expect(manifest).not.toContain('[secrets]')
  })

  test('an installation under "namespace *" gets NetworkPolicies, and an upgrade keeps what a release has', async () => {
    const defaults = []
    for (const [apiVersion, kind] of Object.entries(clusterDefaultKinds)) {
      const path = await addSchemalessKind(lab, apiVersion, kind)
      await lab.api('POST', path, { apiVersion, kind, metadata: { name: 'handwritten' } })
      const policy = { apiVersion, kind, metadata: { name: 'renamed', labels: { [clusterDefaultLabel]: 'true' } } }
      defaults.push({ create: () => lab.api('POST', path, policy), remove: () => lab.api('DELETE', `${path}/renamed`) })
    }
    await helm('install', 'portolan-before')
    for (const { create, remove } of defaults) {
      await create()
      expect(await countPolicies('install', 'portolan-under')).toBe(2)
      await remove()
    }

    await defaults[0].create()
    expect(await countPolicies('install', 'portolan-under', '--set=networkPolicy.enabled=false')).toBe(0)
    await helm('install', 'portolan-under')
    const handwritten = { metadata: { name: 'portolan-before-broker' }, spec: { podSelector: {} } }
    await lab.api('POST', '/apis/networking.k8s.io/v1/namespaces/default/networkpolicies', handwritten)
    expect(await countPolicies('upgrade', 'portolan-before')).toBe(0)
    await defaults[0].remove()
    expect(await countPolicies('upgrade', 'portolan-under')).toBe(2)
    expect(await countPolicies('upgrade', 'portolan-under', '--set=networkPolicy.enabled=false')).toBe(0)
  })
})
