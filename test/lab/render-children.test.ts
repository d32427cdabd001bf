/** A large kustomization that only lists others is rendered child by child, with the result of one run of Kustomize. */
import { execFileSync, spawnSync } from 'node:child_process'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { loadAll } from 'js-yaml'
import { expect, test } from 'vitest'
import { sortedJson } from '#base/json'
import { readAsSingleUnit } from '#sources/repository/read-as-one'
import { fuzzFactor, type Random, randomOf, seedOfRun } from '../random/random'
import { describeLab } from './describe-lab'
import { checkPath, type Files, useRenderTools, writeTree } from './repository-fixtures'

const service = (name: string, namespace: string): string =>
  JSON.stringify({ apiVersion: 'v1', kind: 'Service', metadata: { name, namespace }, spec: { ports: [{ port: 80 }] } })

/** Four children with 60 files each, of which two are listed by a further kustomization. */
function largeTree(more: Files = {}, entries: readonly string[] = []): string {
  const files = ['a', 'b', 'c', 'd'].flatMap((child) => {
    const names = Array.from({ length: 60 }, (_, at) => `app-${at}`)
    return [
      [`apps/${child}/kustomization.yaml`, JSON.stringify({ resources: names.map((name) => `${name}.yaml`) })],
      ...names.map((name) => [`apps/${child}/${name}.yaml`, service(name, child)]),
    ]
  })
  return writeTree({
    ...Object.fromEntries(files),
    'apps/kustomization.yaml': 'resources: [c, d]',
    'kustomization.yaml': JSON.stringify({ resources: ['apps/a', 'apps/b', 'apps', ...entries] }),
    ...more,
  })
}

/** A child can generate, rename or move the ConfigMap that the pod of a sibling uses. */
function randomChild(random: Random, child: string): Files {
  const [namespace, name] = [random.pick(['a', 'b']), random.pick(['settings', 'flags', 'limits', 'keys'])]
  const envFrom = [{ configMapRef: { name: random.pick(['settings', 'flags']) } }]
  const spec = { containers: [{ name: 'main', image: 'app:1', envFrom }] }
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: child, namespace }, spec }
  const configMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace } }
  const fields = random.pick([
    { resources: ['pod.yaml'] },
    { resources: ['pod.yaml'], configMapGenerator: [{ name, namespace, literals: [`CHILD=${child}`] }] },
    { resources: ['pod.yaml', 'map.yaml'], namePrefix: `${child}-` },
    { resources: ['pod.yaml', 'map.yaml'], namespace: random.pick(['a', 'b']) },
  ])
  return {
    [`${child}/kustomization.yaml`]: JSON.stringify(fields),
    [`${child}/pod.yaml`]: JSON.stringify(pod),
    ...(fields.resources.includes('map.yaml') && { [`${child}/map.yaml`]: JSON.stringify(configMap) }),
  }
}

const renderedIn = async (root: string): Promise<readonly unknown[]> =>
  (await readAsSingleUnit(root, {})).value.map(({ value }) => value)
const sorted = (objects: readonly unknown[]): readonly string[] => objects.map((object) => sortedJson(object)).sort()
const cachedRenders = (): number => readdirSync(join(String(process.env.XDG_CACHE_HOME), 'portolan/renders')).length

describeLab('a large kustomization', () => {
  useRenderTools()

  test("keeps Kustomize's references to the generated, renamed and moved objects of a sibling", async () => {
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'reader', namespace: 'a' },
      spec: { containers: [{ name: 'main', image: 'app:1', envFrom: [{ configMapRef: { name: 'settings' } }] }] },
    }
    const webhook = {
      apiVersion: 'admissionregistration.k8s.io/v1',
      kind: 'ValidatingWebhookConfiguration',
      metadata: { name: 'guard' },
      webhooks: [{ name: 'guard.example.org', clientConfig: { service: { name: 'hook', namespace: 'old' } } }],
    }
    const root = largeTree(
      {
        'pod.yaml': JSON.stringify(pod),
        'settings/kustomization.yaml': 'configMapGenerator: [{name: settings, namespace: a, literals: [DB=db.b]}]',
        'hook/kustomization.yaml': 'namePrefix: new-\nnamespace: hooks\nresources: [service.yaml]',
        'hook/service.yaml': service('hook', 'old'),
        'guard/kustomization.yaml': 'resources: [webhook.yaml]',
        'guard/webhook.yaml': JSON.stringify(webhook),
      },
      ['pod.yaml', 'settings', 'hook', 'guard'],
    )
    const whole = execFileSync('kubectl', ['kustomize', root], { encoding: 'utf8' })
    expect(whole).toMatch(/configMapRef:\s+name: settings-\w{10}/)
    expect(sorted(await renderedIn(root))).toEqual(sorted(loadAll(whole)))
  })

  test('has the objects of one run of Kustomize, or fails like it, for random children', async () => {
    for (let seed = seedOfRun(); seed < seedOfRun() + 4 * fuzzFactor; seed++) {
      const random = randomOf(seed)
      const children = ['one', 'two', 'three', 'four']
      const root = largeTree(Object.assign({}, ...children.map((child) => randomChild(random, child))), children)
      const whole = spawnSync('kubectl', ['kustomize', root], { encoding: 'utf8' })
      if (whole.status === 0)
        expect(sorted(await renderedIn(root)), `seed ${seed}`).toEqual(sorted(loadAll(whole.stdout)))
      else expect(await checkPath(root), `seed ${seed}`).toEqual({ err: expect.stringContaining('kustomize') })
    }
  })

  test('renders only the child that has changed', async () => {
    const root = largeTree()
    for (const child of ['a', 'b', 'c', 'd']) {
      const file = join(root, `apps/${child}/kustomization.yaml`)
      writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), namespace: child }))
    }
    await renderedIn(root)
    const before = cachedRenders()
    writeFileSync(join(root, 'apps/c/app-7.yaml'), service('app-7-changed', 'c'))
    await renderedIn(root)
    expect([before > 4, cachedRenders() - before]).toEqual([true, 1])
  })

  test('runs Kustomize only for the plain lists whose objects it changes', async () => {
    const annotated = (annotations: string): string =>
      `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: notes, annotations: ${annotations}}`
    const root = largeTree({
      'apps/a/app-1.yaml': annotated('{port: 8080}'),
      'apps/b/app-1.yaml': annotated("{config.kubernetes.io/local-config: 'true'}").replace('notes', 'local'),
      'apps/c/app-1.yaml': `{"apiVersion": "v1", "kind": "List", "items": [${service('listed', 'c')}]}`,
    })
    await renderedIn(writeTree({ 'kustomization.yaml': 'resources: [a.yaml]', 'a.yaml': service('first', 'a') }))
    const before = cachedRenders()
    const whole = execFileSync('kubectl', ['kustomize', root], { encoding: 'utf8' })
    expect(sorted(await renderedIn(root))).toEqual(sorted(loadAll(whole)))
    expect(cachedRenders() - before).toBe(3)
  })

  test('still fails for an object that one child has twice', async () => {
    expect(await checkPath(largeTree({ 'apps/d/app-4.yaml': service('app-3', 'd') }))).toEqual({
      err: expect.stringContaining('already registered id: Service.v1.[noGrp]/app-3.d'),
    })
  })

  test('still fails for an object that two children have', async () => {
    const root = largeTree({ 'copy.yaml': service('app-3', 'd') }, ['copy.yaml'])
    expect(await checkPath(root)).toEqual({
      err: expect.stringContaining('already registered id: Service.v1.[noGrp]/app-3.d'),
    })
  })
})
