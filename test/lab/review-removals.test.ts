/** `policy review --base` follows what Flux and Argo CD prune. */
import { rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { change, copyRepositories, path, write } from '../support/review-repositories'
import { describeLab } from './describe-lab'
import { base, commit, start } from './operated-repositories'
import { useRenderTools } from './repository-fixtures'
import { flux, list, workload } from './review-fixtures'

copyRepositories()

describeLab('an app of apps', () => {
  useRenderTools()
  const spec = (directory: string): string =>
    `{source: {repoURL: r, path: ${directory}}, destination: {server: 'https://kubernetes.default.svc', namespace: shop}, syncPolicy: {automated: {prune: true}}}`
  const application = (name: string): string =>
    `apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: ${name}, namespace: argocd}\nspec: ${spec(name)}\n`

  function deploy() {
    const { review, ...policies } = start()
    change('cluster.yaml', /NetworkPolicy\nmetadata: \{name: (\w+)/g, '$&, labels: {argocd.argoproj.io/instance: $1}')
    for (const [name, text] of Object.entries(policies)) {
      write(`r/${name}/policy.yaml`, text)
      write(`r/apps/${name}.yaml`, application(name))
    }
    write('r/bootstrap/root.yaml', application('apps'))
    commit()
    return review
  }

  test.each(['archive', 'apps/data'])('loses an Application that moves to %s, if it prunes', async (directory) => {
    const review = deploy()
    rmSync(path('r/apps/db.yaml'))
    write(`r/${directory}/db.yaml`, application('db'))
    expect(await review(...base())).toMatchObject({ code: 1, titles: [expect.stringMatching(/^open .*shop.db/)] })
    for (const side of ['r', 'base']) change(`${side}/bootstrap/root.yaml`, 'prune: true', 'prune: false')
    expect((await review(...base())).code).toBe(0)
  })

  test('keeps an Application that an ApplicationSet takes over', async () => {
    const review = deploy()
    write(
      'r/apps/db.yaml',
      `{apiVersion: argoproj.io/v1alpha1, kind: ApplicationSet, metadata: {name: all, namespace: argocd}, spec: {generators: [{list: {elements: [{name: db}]}}], template: {metadata: {name: '{{name}}'}, spec: ${spec("'{{name}}'")}}}}\n`,
    )
    expect(await review(...base())).toMatchObject({ code: 0, titles: [] })
  })

  test('generates an Application for a directory that a kustomization also includes', async () => {
    const { review, web, db } = start()
    list('all/web', 'shop', web)
    list('all/db', 'shop', db)
    write('r/all/kustomization.yaml', 'resources: [set.yaml, web, db]\n')
    write(
      'r/all/set.yaml',
      `apiVersion: argoproj.io/v1alpha1\nkind: ApplicationSet\nmetadata: {name: all, namespace: argocd}\nspec: {generators: [{git: {directories: [{path: all/web}, {path: all/db}]}}], template: {metadata: {name: '{{path.basename}}'}, spec: ${spec("'{{path}}'")}}}\n`,
    )
    commit()
    change('r/all/set.yaml', ', {path: all/db}', '')
    expect(await review(...base())).toMatchObject({ code: 1, titles: [expect.stringMatching(/^open .*shop.db/)] })
  })

  test('keeps its Applications if its own file leaves the repository', async () => {
    const review = deploy()
    rmSync(path('r/bootstrap'), { recursive: true })
    expect(await review(...base())).toMatchObject({ code: 0, titles: [] })
  })

  test.each([
    ['apps', 'r/bootstrap/root.yaml'],
    ['db', 'r/apps/db.yaml'],
  ])('fails for a wrong path of %s, and passes its repair', async (name, file) => {
    const review = deploy()
    change(file, `path: ${name}`, 'path: mistyped')
    const { code, titles } = await review(...base())
    expect(code).toBe(3)
    expect(titles).toContain(`unseen Application argocd/${name} changes, and was not read`)
    commit()
    change(file, 'mistyped', name)
    expect(await review(...base())).toMatchObject({ code: 0, titles: [] })
  })
})

describeLab('the directory of a Flux cluster', () => {
  useRenderTools()
  const mark = (name: string): string => `$&, labels: {kustomize.toolkit.fluxcd.io/name: ${name}}`
  const namespace = (name: string): string => `{apiVersion: v1, kind: Namespace, metadata: {name: ${name}}}\n`

  function deploy() {
    const { review, web, db } = start('r/cluster')
    change('cluster.yaml', /NetworkPolicy\nmetadata: \{name: \w+/g, mark('shop'))
    change('cluster.yaml', /$/, `---\n${namespace('shop').replace('name: shop', mark('namespaces'))}`)
    list(
      'shop',
      'shop',
      [web, db, ...['web', 'db'].map((name) => workload(name, '', 'apps/v1, kind: StatefulSet'))].join('---\n'),
    )
    for (const name of ['shop', 'tools']) write(`r/namespaces/${name}.yaml`, namespace(name))
    for (const name of ['cluster', 'namespaces', 'shop'])
      write(`r/cluster/${name}.yaml`, flux(name).replace('spec: {', '$&prune: true, '))
    commit()
    return review
  }

  test('cannot prune a Namespace whose workloads stay', async () => {
    const review = deploy()
    rmSync(path('r/namespaces/shop.yaml'))
    expect(await review(...base())).toMatchObject({ code: 1, titles: ['denied Namespace shop is removed'] })
    change('base/namespaces/shop.yaml', 'name: shop', '$&, annotations: {kustomize.toolkit.fluxcd.io/prune: disabled}')
    expect((await review(...base())).code).toBe(0)
  })

  test('can lose a whole namespace', async () => {
    const review = deploy()
    for (const name of ['namespaces/shop.yaml', 'cluster/shop.yaml', 'shop'])
      rmSync(path(`r/${name}`), { recursive: true })
    expect(await review(...base())).toMatchObject({
      code: 0,
      titles: [],
      text: expect.stringContaining('removes these'),
    })
  })
})
