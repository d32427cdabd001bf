/** `policy review` of charts that a pipeline installs, with values that the repository may not name. */

import { renameSync, rmSync } from 'node:fs'
import { dirname } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import {
  applied,
  change,
  justCreated,
  newClient,
  path,
  read,
  review,
  run,
  webToDb,
  write,
} from '../support/review-repositories'
import { describeLab } from './describe-lab'
import { useRenderTools } from './repository-fixtures'
import { callsDb, flux, list, mark, startRepositories, workload } from './review-fixtures'

startRepositories()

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

  test('gets no rule in its templates, which other releases share', async () => {
    mark(helm)
    const input = [...applied, ...newClient, '--values', 'r/desk/values.yaml']
    const [{ id }] = (await review('r', ...input)).items
    const { written } = await review('r', ...input, '--allow', id)
    expect(written.filter((file) => dirname(file) !== 'r/policies/desk')).toEqual(['r/portolan-cluster.txt'])
    expect(written.map(dirname)).toContain('r/policies/desk')
  })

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
    const closed = `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: ${name}, ${justCreated}, ${marks}}, spec: {podSelector: {matchLabels: {app: none}}}}`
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
    expect((await review('r', ...applied)).status).toBe('ready')
    chart('report', workload('report'))
    expect((await review('r', ...applied)).warnings).toContain('the cluster has no release of report')
    change('r/report/templates/all.yaml', 'image: i', 'image: {{ required "tag" .Values.tag }}')
    expect((await review('r', ...applied)).warnings).toContain('the cluster has no release of report')
  })

  test.each([
    [
      'values that a template joins',
      'values.yaml',
      '{{ .Values.name }}.{{ .Values.namespace }}',
      'name: db\nnamespace: desk\n',
    ],
    ['a file that a template reads', 'host.txt', '{{ .Files.Get `host.txt` }}', 'db.desk'],
    ['a dependency', 'charts/worker/values.yaml', '{{ .Values.worker.host }}', 'host: db.desk\n'],
  ])('is expected for a new chart with an address in %s', async (_, file, host, text) => {
    rmSync(path('r/desk'), { recursive: true })
    list('desk', 'desk', read('applied.yaml'))
    chart('report', workload('report').replace('db.desk', host))
    chart('report/charts/worker', '')
    write(`r/report/${file}`, text)
    expect((await review('r', ...applied)).warnings).toContain('the cluster has no release of report')
  })

  const required = (text: string): string => text.replace('image: i', 'image: {{ required "tag" .Values.tag }}')

  test.each([
    ['desk', ''],
    ['finance', callsDb],
  ])('is a doubt if its release in %s does not render, although it has no policy', async (namespace, settings) => {
    mark(helm)
    chart('export', required(workload('export', settings)))
    install('export', namespace, 'export')
    expect(await review('r', ...applied)).toMatchObject({
      status: 'unknown',
      warnings: expect.stringMatching(/export cannot be rendered[\s\S]*helm get values/),
    })
    write('r/export/values.yaml', 'tag: v1\n')
    expect((await review('r', ...applied)).warnings).not.toContain('rendered')
  })

  test('is no doubt if it does not render and has nothing to do with the namespace', async () => {
    mark(helm)
    chart('export', required(workload('export', '')))
    install('export', 'finance', 'export')
    expect((await review('r', ...applied)).status).toBe('ready')
  })

  test('does not take the values of the reviewed release for those of a client elsewhere', async () => {
    mark(helm)
    chart('export', workload('export', ''))
    install('export', 'finance', 'export')
    write('r/export/values-prod.yaml', 'db: db.desk\n')
    write('live.yaml', 'worker: false\n')
    for (const more of [[], ['--values', 'r/desk/values.yaml']])
      expect((await review('r', ...applied, '--values', 'live.yaml', ...more)).warnings).toContain(
        'the values of release export are unknown',
      )
  })

  test('does not combine the policies of two releases that are both new', async () => {
    change('r/desk/templates/all.yaml', /^ {2}name: (.*)/gm, '  name: {{ .Release.Name }}-$1')
    const entries = ['prod', 'staging'].map((name) => `{chart: desk, namespace: desk, release: ${name}}`)
    write('r/.portolan.yaml', `values: [${entries}]\n`)
    expect((await review('r')).warnings).toContain('the cluster has no release staging')
  })

  test('needs a release for a new value file, but not for one of another environment', async () => {
    mark(helm)
    for (const name of ['prod', 'staging']) write(`r/envs/${name}/desk.yaml`, 'worker: true\n')
    write('r/.portolan.yaml', 'values: [{chart: desk, files: [envs/prod/desk.yaml]}]\n')
    expect((await review('r', ...applied)).status).toBe('ready')
    write('r/envs/prod/report.yaml', 'worker: true\n')
    expect((await review('r', ...applied)).warnings).toMatch(/^no release has \S+report.yaml/)
  })

  test('can have one release name in two clusters', async () => {
    mark(helm)
    for (const name of ['eu', 'us']) write(`r/desk/values-${name}.yaml`, 'worker: true\n')
    const entries = ['eu', 'us'].map((name) => `{chart: desk, release: prod, files: [desk/values-${name}.yaml]}`)
    write('r/.portolan.yaml', `values: [${entries}]\n`)
    for (const flags of [[], ['--values', 'r/desk/values-eu.yaml']])
      expect((await review('r', ...applied, ...flags)).status).toBe('ready')
  })

  test('is not an example that depends on it', async () => {
    mark(helm)
    chart('examples/full', read('deleted/deny.yaml').replace(/name: \S+/, 'name: closed'))
    change(
      'r/examples/full/Chart.yaml',
      /$/,
      'dependencies: [{name: desk, version: 1.0.0, repository: "file://../../desk"}]\n',
    )
    expect((await review('r', ...applied)).status).toBe('ready')
  })

  test('gets a command only if that leaves the values of its release alone', async () => {
    mark(helm)
    expect((await review('r', ...applied)).deployment.apply.at(-1)).toBe(
      `helm upgrade prod ${path('r/desk')} -n desk --reset-then-reuse-values`,
    )
    write('r/desk/values-prod.yaml', 'worker: true\n')
    const { out } = await run('r', '--values', 'r/desk/values-prod.yaml')
    expect(out).toMatch(/^READY[\s\S]*with\s+your\s+pipeline/)
    expect(out).not.toContain('helm upgrade')
  })

  test('names every directory with policies for the pipeline, and the default deny last', async () => {
    write('r/.portolan.yaml', 'values: [{chart: desk, namespace: desk}]\n')
    list('rules', 'desk', read('deleted/web.yaml').replace(/name: \S+/, 'name: more'))
    expect((await review('r')).deployment).toMatchObject({ apply: [], pipeline: [path('r/rules'), path('r/desk')] })
  })

  test('has the releases of the settings whose workloads run without marks', async () => {
    const [closed, ...rules] = read('applied.yaml')
      .split('---\n')
      .filter((one) => one.includes('kind:'))
    rmSync(path('r/desk'), { recursive: true })
    list('rules', 'desk', rules.join('---\n'))
    chart(
      'app',
      `${workload('NAME', '')}---\n${closed.replace(/name: \S+/, 'name: only-NAME')}`.replaceAll(
        'NAME',
        '{{ .Release.Name }}',
      ),
    )
    const entries = ['web', 'db'].map((name) => `{chart: app, namespace: desk, release: ${name}}`)
    write('r/.portolan.yaml', `values: [${entries}]\n`)
    expect(await review('r')).toMatchObject({ status: 'ready', warnings: '' })
  })

  test('can have one value file in two namespaces', async () => {
    mark(helm)
    install('prod', 'finance', 'desk')
    change('r/desk/templates/all.yaml', /^ {2}namespace: desk\n/gm, '')
    write('r/desk/values-prod.yaml', 'worker: true\n')
    const entries = ['desk', 'finance'].map(
      (name) => `{chart: desk, namespace: ${name}, files: [desk/values-prod.yaml]}`,
    )
    write('r/.portolan.yaml', `values: [${entries}]\n`)
    const { namespaces } = JSON.parse((await run('r', '-A', ...applied, '-o', 'json')).out)
    expect(namespaces.find(({ namespace }) => namespace === 'desk').status).toBe('ready')
  })

  test('needs a shared layer of values too', async () => {
    mark(helm)
    for (const file of ['values', 'prod/values']) write(`r/envs/${file}.yaml`, 'worker: true\n')
    const { warnings } = await review('r', ...applied, '--values', 'r/envs/prod/values.yaml')
    expect(warnings).toMatch(/^no release has \S+envs\/values.yaml; list it for its chart/)
  })

  test('does not take one value file for those of every namespace', async () => {
    mark(helm)
    change('r/desk/templates/all.yaml', /^/, '# {{ .Values.worker }}\n')
    chart('export', workload('export', ''))
    install('export', 'finance', 'export')
    write('export.yaml', 'mode: a\n')
    expect((await run('r', '-A', ...applied, '--values', 'export.yaml', '-o', 'json')).out).toContain(
      'the files of each release',
    )
  })

  test('is a doubt under Argo CD if it fails and has its workloads in a dependency', async () => {
    rmSync(path('r/desk'), { recursive: true })
    list('policies', 'desk', read('applied.yaml'))
    chart('shop', '')
    chart('shop/charts/web', required(workload('web', '')))
    const application = (name: string): string =>
      `{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: ${name}, namespace: argocd}, spec: {source: {repoURL: "https://example.com/r.git", path: ${name}}, destination: {namespace: desk}}}\n`
    write('r/argo/all.yaml', ['shop', 'policies'].map(application).join('---\n'))
    expect((await review('r', ...applied)).warnings).toMatch(/shop cannot be rendered.*list shop under exclude/)
  })

  test('can be any release of the namespace if it has no label and does not render', async () => {
    mark('annotations: {meta.helm.sh/release-name: prod}')
    rmSync(path('r/desk'), { recursive: true })
    list('policies', 'desk', read('applied.yaml'))
    chart('app', required(workload('web', '')))
    expect((await review('r', ...applied)).warnings).toContain('the cluster has no release of app')
  })

  test('does not take the values that the release has for those of the repository', async () => {
    mark(helm)
    for (const file of ['r/desk/values-prod.yaml', 'live.yaml']) write(file, 'worker: true\n')
    const input = [...applied, '--values', 'live.yaml']
    expect((await review('r', ...input)).warnings).toMatch(/^no release has \S+values-prod.yaml/)
    expect((await review('r', ...input, '--values', 'r/desk/values-prod.yaml')).status).toBe('ready')
  })

  test.each([
    ['its HelmRelease', '{db: db.desk}', '{}'],
    ['its defaults', '{}', 'db: db.desk'],
  ])(
    'is a doubt until it is excluded, if it needs a Secret and %s can name the namespace',
    async (_, inline, defaults) => {
      rmSync(path('r/desk'), { recursive: true })
      list('desk', 'desk', read('applied.yaml'))
      chart('export', workload('export', ''))
      write('r/export/values.yaml', defaults)
      const source = 'chart: {spec: {chart: ./export, sourceRef: {kind: GitRepository, name: flux-system}}}'
      const release = `{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: export}, spec: {${source}, values: ${inline}, valuesFrom: [{kind: Secret, name: export}]}}\n`
      list('finance', 'finance', release)
      write('r/cluster/sync.yaml', `${flux('desk')}---\n${flux('finance')}`)
      expect((await review('r', ...applied)).warnings).toContain('HelmRelease finance/export cannot be rendered')
      write('r/.portolan.yaml', 'exclude: [export]\n')
      expect((await review('r', ...applied)).status).toBe('ready')
    },
  )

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
    ', app.kubernetes.io/instance: desk-prod',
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
