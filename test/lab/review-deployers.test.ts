/** `policy review --base` reads the commits of Flux and Argo CD from a real API server, directly and through a broker. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { openFeed } from '#cli/ui/open-feed'
import { openHttpBroker } from '../broker/running-broker'
import { runWords } from '../support/run-words'
import { commitAll, fluxKustomization, labelsOfFlux, syncedKustomization } from '../support/synced-cluster'
import { chartPath } from './chart'
import type { Json } from './control-plane'
import { describeLab } from './describe-lab'
import { eventually } from './eventually'
import { type Lab, startLab } from './lab'
import { useRenderTools, writeTree } from './repository-fixtures'

const secret = 'a-value-of-a-release'
const print = (objects: readonly object[]): string => objects.map((one) => `---\n${JSON.stringify(one)}\n`).join('')

function object(apiVersion: string, kind: string, name: string, spec: object) {
  return { apiVersion, kind, metadata: { name, namespace: 'shop' }, spec }
}

const callsApi = [{ name: 'API_URL', value: 'http://api:8080' }]

function deployment(name: string, env: readonly object[] = [], labels: object = { app: name }) {
  const containers = [{ name, image: name, env, ports: [{ containerPort: 8080 }] }]
  const template = { metadata: { labels }, spec: { containers } }
  return object('apps/v1', 'Deployment', name, { selector: { matchLabels: labels }, template })
}

const units = {
  web: [deployment('web', callsApi)],
  api: [
    deployment('api'),
    object('v1', 'Service', 'api', { selector: { app: 'api' }, ports: [{ port: 8080 }] }),
    object('networking.k8s.io/v1', 'NetworkPolicy', 'api', {
      podSelector: { matchLabels: { app: 'api' } },
      ingress: [{ from: [{ podSelector: { matchLabels: { app: 'web' } } }], ports: [{ port: 8080 }] }],
    }),
  ],
  blog: [
    object('helm.toolkit.fluxcd.io/v2', 'HelmRelease', 'blog', {
      chart: { spec: { chart: 'blog', sourceRef: { kind: 'HelmRepository', name: 'charts' } } },
      values: { password: secret },
    }),
  ],
}

const application = (name: string) => ({
  apiVersion: 'argoproj.io/v1alpha1',
  kind: 'Application',
  metadata: { name, namespace: 'argocd' },
  spec: {
    project: 'default',
    source: { repoURL: 'https://git.example.org/shop', path: `apps/${name}`, targetRevision: 'main' },
    destination: { server: 'https://kubernetes.default.svc', namespace: 'shop' },
    syncPolicy: { automated: { prune: true } },
  },
})

function trackedBy(name: 'web' | 'api'): readonly object[] {
  return units[name].map((one) => {
    const id = `${name}:${one.apiVersion.replace(/\/?v1$/, '')}/${one.kind}:shop/${one.metadata.name}`
    return { ...one, metadata: { ...one.metadata, annotations: { 'argocd.argoproj.io/tracking-id': id } } }
  })
}

/** Without a status subresource, so that one apply also sets the status. */
function definitionOf({ apiVersion, kind }: { readonly apiVersion: string; readonly kind: string }) {
  const [group, name] = apiVersion.split('/')
  const plural = `${kind.toLowerCase()}s`
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } }
  const versions = [{ name, served: true, storage: true, schema }]
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: 'Namespaced', names: { kind, plural }, versions },
  }
}

function syncedDeployers(commit: string) {
  const status = { conditions: [{ type: 'Ready', status: 'True' }] }
  return [
    ...['web', 'api'].map((name) => ({
      ...application(name),
      status: { sync: { status: 'Synced', revision: commit } },
    })),
    syncedKustomization('blog', 'apps/blog', commit),
    ...units.blog.map((one) => ({ ...one, metadata: { ...one.metadata, labels: labelsOfFlux('blog') }, status })),
  ]
}

/** Argo CD deploys `web` and `api`, and Flux deploys `blog`. The change closes the port that `web` calls. */
function writeCheckouts() {
  const base = writeTree({
    'cluster/deployers.yaml': print([application('web'), application('api'), fluxKustomization('blog', 'apps/blog')]),
    ...Object.fromEntries(
      Object.entries(units).flatMap(([name, objects]) => [
        [`apps/${name}/kustomization.yaml`, 'resources: [all.yaml]'],
        [`apps/${name}/all.yaml`, print(objects)],
      ]),
    ),
  })
  const [commit, head] = [commitAll(base), writeTree({})]
  cpSync(base, head, { recursive: true })
  edit(join(head, 'apps/api/all.yaml'), '}}}],"ports":[{"port":8080', '}}}],"ports":[{"port":80')
  return { base, head, commit }
}

function edit(file: string, old: string, next: string): void {
  writeFileSync(file, readFileSync(file, 'utf8').replace(old, next))
}

describeLab('the deployed commits of a real API server', () => {
  useRenderTools()
  let lab: Lab
  const kubeconfigs = { reader: '', broker: '' }
  const cut = expect.objectContaining({ kind: 'denied', title: 'shop/web → shop/api:8080' })

  async function kubeconfigOf(account: string): Promise<string> {
    const path = `/api/v1/namespaces/default/serviceaccounts/${account}/token`
    return lab.kubeconfigFor({ token: (await lab.api('POST', path, { spec: {} })).status.token })
  }

  /** Returns the flags for the reader's own context, and for a new broker with the chart's role. */
  async function openSources(): Promise<readonly (readonly string[])[]> {
    const io = { err: () => undefined } as Json
    const objects = await openFeed(io, { kubeconfig: kubeconfigs.broker })
    const broker = await openHttpBroker({ objects })
    onTestFinished(() => broker.stop().finally(objects.close))
    expect(JSON.stringify(await broker.read('/api/v1/objects'))).not.toContain(secret)
    return [
      ['--kubeconfig', kubeconfigs.reader, '--context', 'lab'],
      ['--broker', broker.url],
    ]
  }

  async function review({ base, head }: ReturnType<typeof writeCheckouts>, source: readonly string[]) {
    const { code, out, err } = await runWords(['policy', 'review', head, '--base', base, ...source, '-o', 'json'])
    expect(code, err).toBe(1)
    return JSON.parse(out)
  }

  async function deploy(commit: string): Promise<void> {
    const deployers = syncedDeployers(commit)
    await lab.apply(deployers.slice(1).map(definitionOf))
    await eventually('the definitions', () => lab.apply(deployers))
  }

  beforeAll(async () => {
    lab = await startLab({ controllers: false })
    await lab.apply(await lab.hub.run(['helm', 'template', 'portolan', chartPath, '-s', 'templates/rbac.yaml']))
    await lab.apply(readFileSync('rbac/portolan-reader.yaml', 'utf8'))
    await lab.apply([
      ...['shop', 'argocd', 'flux-system'].map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })),
      { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'reader' } },
      ...trackedBy('web'),
      ...trackedBy('api'),
    ])
    await lab.kubectl(
      'create clusterrolebinding reader --clusterrole=portolan-reader --serviceaccount=default:reader'.split(' '),
    )
    kubeconfigs.reader = await kubeconfigOf('reader')
    kubeconfigs.broker = await kubeconfigOf('portolan-broker')
  })
  afterAll(() => lab?.stop())

  // The tests run in this order, because each one builds on the cluster of the one before.
  test('without the definitions of Flux and Argo CD, every unit is rendered', async () => {
    const checkouts = writeCheckouts()
    for (const source of await openSources()) {
      const { items, renderScope } = await review(checkouts, source)
      expect(renderScope.cause).toBe('no-revisions')
      expect(items).toContainEqual(cut)
    }
  })

  test('a synced cluster supplies the unchanged units, and one that is behind does not', async () => {
    const checkouts = writeCheckouts()
    await deploy(checkouts.commit)
    const sources = await openSources()
    for (const source of sources) {
      const { items, renderScope } = await review(checkouts, source)
      expect(renderScope).toMatchObject({ kind: 'changed', rendered: 1, fromCluster: 2, behind: [] })
      expect(items).toContainEqual(cut)
    }

    // The base gains a client that the cluster does not have yet.
    const client = deployment('cart', callsApi, { app: 'web', part: 'cart' })
    for (const root of [checkouts.base, checkouts.head])
      writeFileSync(join(root, 'apps/web/all.yaml'), print([...units.web, client]))
    for (const source of sources) {
      const { items, renderScope } = await review(checkouts, source)
      expect(renderScope).toMatchObject({ rendered: 2, fromCluster: 1, behind: ['Application argocd/web'] })
      expect(JSON.stringify(items)).toContain('shop/cart')
    }
  })

  test('with a role that may not list one of those kinds, every unit is rendered', async () => {
    const checkouts = writeCheckouts()
    await deploy(checkouts.commit)
    for (const name of ['portolan-reader', 'portolan-broker']) {
      const path = `/apis/rbac.authorization.k8s.io/v1/clusterroles/${name}`
      const { rules } = await lab.api('GET', path)
      await lab.api('PATCH', path, { rules: rules.filter(({ resources }: Json) => resources?.[0] !== 'helmreleases') })
    }
    for (const source of await openSources()) {
      const { items, renderScope } = await review(checkouts, source)
      expect(renderScope.cause).toBe('deployers-unread')
      expect(items).toContainEqual(cut)
    }
  })
})
