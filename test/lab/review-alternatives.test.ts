/** `policy review` of repositories that have more than the cluster runs: other overlays, charts and values. */
import { cpSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { beforeEach, expect, test } from 'vitest'
import {
  allowAll,
  applied,
  change,
  copyRepositories,
  newClient,
  path,
  read,
  review,
  webToDb,
  write,
} from '../support/review-repositories'
import { describeLab } from './describe-lab'
import { useRenderTools } from './repository-fixtures'

copyRepositories()

const service =
  '{apiVersion: v1, kind: Service, metadata: {name: db, namespace: desk}, spec: {selector: {app: db}, ports: [{port: 5432}]}}'
const callsDb = 'env: [{name: DB_URL, value: "postgres://db.desk:5432/x"}]'
const workload = (name: string, settings = callsDb, type = 'apps/v1, kind: Deployment'): string =>
  `{apiVersion: ${type}, metadata: {name: ${name}}, spec: {selector: {matchLabels: {app: ${name}}}, template: {metadata: {labels: {app: ${name}}}, spec: {containers: [{name: c, image: i, ${settings}}]}}}}\n`
const list = (directory: string, namespace: string, text: string, bases = ''): void => {
  write(`r/${directory}/kustomization.yaml`, `namespace: ${namespace}\nresources: [${text && 'all.yaml, '}${bases}]\n`)
  if (text) write(`r/${directory}/all.yaml`, text)
}
const flux = (name: string): string =>
  `{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: ${name}, namespace: flux-system}, spec: {path: ./${name}, sourceRef: {kind: GitRepository, name: flux-system}}}\n`
const mark = (text: string): void => change('applied.yaml', /^ {2}namespace: desk$/gm, `$&\n  ${text}`)

beforeEach(() => {
  mkdirSync(path('r/.git'), { recursive: true })
  change('cluster.yaml', /$/, `---\n${service}\n`)
})

describeLab('a kustomization that may be deployed', () => {
  useRenderTools()
  beforeEach(() => list('desk', 'desk', read('applied.yaml')))

  test('counts if it has the same policies as another overlay', async () => {
    list('dev', 'desk', '', '../desk')
    list('prod', 'desk', workload('worker'), '../desk')
    expect((await review('r', ...applied)).titles).toEqual(['unseen Deployment desk/worker'])
    expect((await review('r/dev', ...applied)).status).toBe('ready')
  })

  test('counts for a client in another namespace, unless an overlay has the name of the reviewed one', async () => {
    list('envs/desk/dev', 'desk', '', '../../../desk')
    list('envs/finance/dev', 'finance', workload('export', ''))
    list('envs/finance/prod', 'finance', workload('export'))
    expect((await review('r/envs/desk/dev', ...applied)).status).toBe('ready')
    cpSync(path('r/envs/desk/dev'), path('r/envs/desk/live'), { recursive: true })
    expect((await review('r/envs/desk/live', ...applied)).titles).toEqual(['denied finance/export → desk/db:5432'])
  })

  test.each([
    ['a Rollout', 'argoproj.io/v1alpha1, kind: Rollout'],
    ['a Deployment', undefined],
  ])('counts for each overlay of %s in another namespace', async (_, type) => {
    list('finance/dev', 'finance', workload('export', '', type))
    list('finance/prod', 'finance', workload('export', callsDb, type))
    expect((await review('r', ...applied)).titles).toEqual(['denied finance/export → desk/db:5432'])
  })

  test('counts beside Flux if the cluster has its workloads', async () => {
    write('r/cluster/sync.yaml', flux('desk'))
    list('apps', 'desk', workload('web', '').replaceAll('app: web', 'app: web-next'))
    expect((await review('r', ...applied)).titles.join()).toEqual(webToDb)
  })

  test('is reported if it no longer builds, although no file names the namespace', async () => {
    write('r/cluster/sync.yaml', `${flux('desk')}---\n${flux('policies')}`)
    list('desk', 'desk', service)
    write('r/policies/kustomization.yaml', 'resources: [gone.yaml]\n')
    mark('labels: {kustomize.toolkit.fluxcd.io/name: policies}')
    expect((await review('r', ...applied)).warnings).toContain('policies cannot be rendered')
  })

  test('names a new policy as it is rendered', async () => {
    change('r/desk/kustomization.yaml', /$/, 'namePrefix: prod-\n')
    change('r/desk/all.yaml', /---\n(?:.*\n){3} {2}name: db[\s\S]*/, '')
    const { status, deployment } = await review('r', ...allowAll)
    expect([status, deployment.unapplied.sort()]).toEqual(['ready', (await review('r')).deployment.unapplied.sort()])
    expect(deployment.unapplied).toContain('NetworkPolicy desk/prod-db-deployment')
  })

  test('is a doubt if it is new and outside the directory', async () => {
    list('common', 'desk', service)
    change('r/desk/kustomization.yaml', 'all.yaml, ', '$&../common')
    list('products', 'desk', workload('worker'), '../common')
    expect(await review('r/desk', ...applied)).toMatchObject({
      status: 'unknown',
      warnings: expect.stringContaining('the cluster has nothing of products'),
    })
  })

  test.each([
    ['a Rollout', 'desk', 'argoproj.io/v1alpha1, kind: Rollout'],
    ['a new namespace', 'reports', undefined],
  ])('gets a rule for its client in %s', async (_, namespace, type) => {
    list('worker', namespace, workload('worker', callsDb, type))
    write('r/kustomization.yaml', 'resources: [desk, worker]\n')
    const { items } = await review('r', ...applied)
    expect((await review('r', ...applied, ...items.flatMap(({ id }) => ['--allow', id]))).status).toBe('ready')
    expect(read('r/desk/all.yaml')).toContain('app: worker')
  })

  test('is a doubt beside an Application that Argo CD tracks by label', async () => {
    change(
      'cluster.yaml',
      '{name: web, namespace: desk}',
      '{name: web, namespace: desk, labels: {app.kubernetes.io/instance: desk}}',
    )
    mark('labels: {app.kubernetes.io/instance: desk}')
    list('old', 'desk', read('deleted/web.yaml').replace('name: web', 'name: old'))
    expect((await review('r', ...applied)).warnings).toContain('nothing shows that this includes old')
  })
})

describeLab('an installed chart', () => {
  useRenderTools()
  const chart = (directory: string, text: string): void => {
    write(`r/${directory}/Chart.yaml`, `apiVersion: v2\nname: ${directory.split('/').at(-1)}\nversion: 1.0.0\n`)
    write(`r/${directory}/templates/all.yaml`, text)
  }
  const helm = 'labels: {helm.sh/chart: desk-1.0.0}\n  annotations: {meta.helm.sh/release-name: prod}'
  beforeEach(() => {
    chart('desk', read('applied.yaml'))
    write('r/desk/values.yaml', 'worker: false\n')
  })

  test.each([
    ['a value file beside it', () => write('r/desk/values-prod.yaml', 'worker: true\n')],
    ['a file with its keys elsewhere', () => write('r/envs/prod.yaml', 'worker: true\n')],
    [
      'a policy of a dependency',
      () => chart('desk/charts/db', `{{ if .Values.on }}\n${read('deleted/web.yaml')}{{ end }}\n`),
    ],
  ])('needs its values if it has %s', async (_, add) => {
    mark(helm)
    expect((await review('r', ...applied)).status).toBe('ready')
    add()
    expect((await review('r', ...applied)).warnings).toContain('the values of release prod are unknown')
  })

  test('can be joined by a chart without a release', async () => {
    mark(helm)
    chart('worker', workload('worker'))
    expect((await review('r', ...applied)).warnings).toContain('the cluster has no release of worker')
    write('r/.portolan.yaml', 'values: [{chart: worker, namespace: desk}]\n')
    const { items, warnings } = await review('r', ...applied)
    expect([items.map(({ title }) => title), warnings]).toEqual([['Deployment desk/worker'], ''])
  })

  test.each(['desk/values-', 'desk/values/', 'envs/'])(
    'gets no rule if %s has the values of two environments',
    async (place) => {
      mark(helm)
      for (const name of ['prod', 'staging']) write(`r/${place}${name}.yaml`, 'worker: true\n')
      const input = [...applied, ...newClient, '--values', `r/${place}prod.yaml`]
      const [{ id }] = (await review('r', ...input)).items
      expect((await review('r', ...input, '--allow', id)).status).toContain('only to desk in one cluster')
      expect((await review('r/policies', ...input, ...allowAll, '--allow', id)).written).toContain(
        'r/policies/desk.db-deployment.networkpolicy.yaml',
      )
    },
  )

  test('gets the values only for the release of the reviewed namespace', async () => {
    mark(helm)
    write('r/desk/templates/web.yaml', workload('web', 'env: [{name: DB_URL, value: "{{ .Values.db }}"}]'))
    const staging =
      'namespace: staging, labels: {helm.sh/chart: desk-1.0.0}, annotations: {meta.helm.sh/release-name: staging}'
    change('cluster.yaml', /$/, `---\n${workload('web', '').replace('{name: web}', `{name: web, ${staging}}`)}`)
    write('prod.yaml', 'db: postgres://db.desk:5432/x\n')
    expect((await review('r', ...applied, '--values', 'prod.yaml')).titles).toEqual([])
  })

  const install = (name: string, namespace: string, from: string): void => {
    const marks = `namespace: ${namespace}, labels: {helm.sh/chart: ${from}-1.0.0}, annotations: {meta.helm.sh/release-name: ${name}}`
    const closed = `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: ${name}, ${marks}}, spec: {podSelector: {matchLabels: {app: none}}}}`
    change('applied.yaml', /$/, `---\n${closed}\n`)
  }

  test('needs the values of a client elsewhere if they name the namespace', async () => {
    mark(helm)
    chart('export', workload('export', ''))
    install('export', 'finance', 'export')
    write('r/export/values-prod.yaml', 'db: db.desktop\n')
    expect((await review('r', ...applied)).status).toBe('ready')
    write('r/export/values-prod.yaml', 'db: db.desk.svc\n')
    expect((await review('r', ...applied)).warnings).toContain('the values of release export are unknown')
  })

  test('has its objects in the namespace of its release', async () => {
    mark(helm)
    chart('export', workload('export'))
    install('export', 'finance', 'export')
    expect((await review('r', ...applied)).titles).toEqual(['denied finance/export → desk/db:5432'])
  })

  test('needs the values of a client whose template names the namespace', async () => {
    mark(helm)
    chart('export', `{{ if .Values.worker }}\n${workload('export')}{{ end }}\n`)
    install('export', 'finance', 'export')
    write('r/export/values-prod.yaml', 'worker: true\n')
    expect((await review('r', ...applied)).warnings).toContain('the values of release export are unknown')
  })

  test('does not rely on the policies of a release that the cluster lacks', async () => {
    mark(helm)
    change('r/desk/templates/all.yaml', /^ {2}name: (.*)/gm, '  name: {{ .Release.Name }}-$1')
    const entries = ['prod', 'staging'].map((name) => `{chart: desk, namespace: desk, release: ${name}}`)
    write('r/.portolan.yaml', `values: [${entries}]\n`)
    expect((await review('r', ...applied)).warnings).toContain('the cluster has no release staging')
    expect((await review('r', ...applied, '--values', 'r/desk/values.yaml')).status).toBe('ready')
  })

  test('of several services needs a release for each value file', async () => {
    mark(helm)
    chart('app', workload("'{{ .Release.Name }}'", 'args: ["{{ .Values.mode }}"]'))
    for (const name of ['web', 'db']) install(name, 'desk', 'app')
    for (const name of ['web', 'db', 'worker']) write(`r/releases/${name}.yaml`, 'mode: a\n')
    const entries = ['web', 'db'].map((name) => `{chart: app, release: ${name}, files: [releases/${name}.yaml]}`)
    write('r/.portolan.yaml', `values: [${entries}]\n`)
    expect((await review('r', ...applied)).warnings).toMatch(/^no release has \S+worker.yaml/)
    change('r/.portolan.yaml', /$/, 'exclude: [releases/worker.yaml]\n')
    expect((await review('r', ...applied)).status).toBe('ready')
  })

  test('gets no rule if the settings have a release of another cluster', async () => {
    mark(helm)
    for (const name of ['prod', 'staging']) write(`r/desk/values-${name}.yaml`, 'worker: true\n')
    const entries = ['prod', 'staging'].map(
      (name) => `{chart: desk, release: ${name}, files: [desk/values-${name}.yaml]}`,
    )
    write('r/.portolan.yaml', `values: [${entries}]\n`)
    const [{ id }] = (await review('r', ...applied, ...newClient)).items
    expect((await review('r', ...applied, ...newClient, '--allow', id)).status).toContain('values-staging.yaml')
  })

  test('counts although its name is that of a sample', async () => {
    mark(helm)
    renameSync(path('r/desk'), path('r/sample-app'))
    expect((await review('r', ...applied)).status).toBe('ready')
  })

  test('does not take one value file for those of two releases', async () => {
    mark(helm)
    chart('tools', workload('web', ''))
    install('tools', 'desk', 'tools')
    write('r/tools/values-prod.yaml', 'worker: true\n')
    write('desk.yaml', 'worker: false\n')
    expect((await review('r', ...applied, '--values', 'desk.yaml')).warnings).toContain('the files of each release')
  })

  test('gets the further release that the settings name', async () => {
    mark(helm)
    chart('app', workload("'{{ .Release.Name }}'", ''))
    install('web', 'desk', 'app')
    write('r/.portolan.yaml', 'values: [{chart: app, namespace: desk, release: worker}]\n')
    expect((await review('r', ...applied)).titles).toEqual(['unseen Deployment desk/worker'])
  })

  test('is expected for a new chart that calls a namespace without charts', async () => {
    rmSync(path('r/desk'), { recursive: true })
    list('desk', 'desk', read('applied.yaml'))
    chart('report', workload('report', ''))
    expect((await review('r/desk', ...applied)).status).toBe('ready')
    chart('report', workload('report'))
    expect((await review('r/desk', ...applied)).warnings).toContain('the cluster has no release of report')
    change('r/report/templates/all.yaml', 'image: i', 'image: {{ required "tag" .Values.tag }}')
    expect((await review('r/desk', ...applied)).warnings).toContain('the cluster has no release of report')
  })

  test('gets a rule only if its release uses every value file', async () => {
    mark(helm)
    write('r/desk/values-staging.yaml', 'worker: true\n')
    const allow = async (file: string): Promise<string> => {
      const input = [...applied, ...newClient, '--values', `r/desk/${file}`]
      return (await review('r', ...input, '--allow', (await review('r', ...input)).items[0].id)).status
    }
    expect(await allow('values.yaml')).toContain('values-staging.yaml')
    expect(await allow('values-staging.yaml')).toBe('ready')
  })

  test('owns its policies although Flux deploys the rest of the namespace', async () => {
    mark(helm)
    write('r/cluster/sync.yaml', flux('closed'))
    list('closed', 'desk', read('deleted/deny.yaml').replace(/name: \S+/, 'name: closed'))
    expect((await review('r', ...applied)).status).toBe('ready')
    change('r/desk/templates/all.yaml', /---\n(?:.*\n){3} {2}name: db[\s\S]*/, '')
    expect((await review('r', ...applied)).titles).toEqual([webToDb])
  })

  test.each([
    "}, annotations: {argocd.argoproj.io/tracking-id: 'desk-prod:a/b:c/d'",
    ', app.kubernetes.io/instance: short',
  ])('has the release name of its pods under Argo CD, with %s', async (tracking) => {
    const instance = 'app.kubernetes.io/instance'
    change('r/desk/templates/all.yaml', /app: db/, `app: db, ${instance}: '{{ .Release.Name }}'`)
    change('cluster.yaml', '{labels: {app: db}}', `{labels: {app: db, ${instance}: short}}`)
    change('flows.jsonl', /"app":"db"/g, `$&,"${instance}":"short"`)
    const marks = `labels: {helm.sh/chart: desk-1.0.0${tracking}}`
    change('cluster.yaml', '{name: db, namespace: desk}', `{name: db, namespace: desk, ${marks}}`)
    expect((await review('r')).status).toBe('ready')
  })

  test('does not upgrade a policy that is a hook of its first install', async () => {
    mark(helm)
    change('r/desk/templates/all.yaml', '  name: db\n', '$&  annotations: {helm.sh/hook: pre-install}\n')
    expect((await review('r', ...applied)).titles).toEqual([webToDb])
  })
})
