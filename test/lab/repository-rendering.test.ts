import { execFileSync } from 'node:child_process'
import { readdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { cacheDirectory } from '#sources/render-cache'
import { runWords } from '../support/run-words'
import { describeLab } from './describe-lab'
import {
  app,
  chart,
  check,
  checkPath,
  type Files,
  object,
  problems,
  unvisitedServer,
  useRenderTools,
  writeTree,
} from './repository-fixtures'

const codes = async (files: Files): Promise<readonly string[]> => problems(await check(files)).map(({ code }) => code)
const typo = ['explain.no-endpoints']
const release = (fields: string, spec = 'chart: ./chart, sourceRef: {kind: GitRepository}'): string =>
  object('helm.toolkit.fluxcd.io/v2', 'HelmRelease', 'front', `{chart: {spec: {${spec}}}, ${fields}}`)
const remoteRelease = (fields: string): string =>
  release(fields, 'chart: chart, version: 1.0.0, sourceRef: {kind: HelmRepository}')
const application = (source: string): string =>
  object('argoproj.io/v1alpha1', 'Application', 'front', `{destination: {namespace: shop}, source: {${source}}}`)
const flux = (fields: string): string =>
  object('kustomize.toolkit.fluxcd.io/v1', 'Kustomization', 'web', `{path: app, ${fields}}`)
const route = (port: number): string =>
  object('networking.k8s.io/v1', 'Ingress', 'web', `{defaultBackend: {service: {name: web, port: {number: ${port}}}}}`)
const withDependency = {
  'chart/Chart.yaml': `${chart['chart/Chart.yaml']}dependencies: [{name: db, version: 2.x, repository: "https://charts.invalid", condition: db.enabled}]`,
}

describeLab('check renders what a repository deploys', () => {
  useRenderTools()

  test.each<[string, Files, readonly string[]]>([
    [
      'values in .portolan.yaml',
      { ...chart, '.portolan.yaml': 'values: [{chart: chart, files: [chart/typo.yaml]}]' },
      typo,
    ],
    [
      'a Helmfile release',
      { ...chart, 'helmfile.yaml': 'releases: [{name: web, chart: ./chart, values: [{app: web}, chart/typo.yaml]}]' },
      typo,
    ],
    [
      'a local chart in helmCharts',
      {
        ...chart,
        'app/kustomization.yaml': 'helmGlobals: {chartHome: ..}\nhelmCharts: [{name: chart, valuesInline: {app: wbe}}]',
      },
      typo,
    ],
    [
      'a post-renderer',
      {
        ...chart,
        'a.yaml': release(
          'postRenderers: [{kustomize: {patches: [{target: {kind: Service}, patch: "- {op: replace, path: /spec/selector/app, value: wbe}"}]}}]',
        ),
      },
      typo,
    ],
    [
      'API versions',
      {
        ...chart,
        'chart/templates/app.yaml': app(
          'web',
          '{{ if .Capabilities.APIVersions.Has `example.com/v1` }}wbe{{ else }}web{{ end }}',
        ),
        'a.yaml': application('path: chart, helm: {apiVersions: [example.com/v1]}'),
      },
      typo,
    ],
    [
      'optional and globbed value files',
      {
        ...chart,
        'a.yaml': application(
          'path: chart, helm: {valueFiles: ["ty*.yaml", absent.yaml], ignoreMissingValueFiles: true}',
        ),
      },
      typo,
    ],
    [
      'valuesFiles in place of values.yaml',
      {
        ...chart,
        'chart/values.yaml': 'app: wbe',
        'chart/prod.yaml': 'other: 1',
        'chart/templates/app.yaml': app('web', '{{ .Values.app | default `web` }}'),
        'a.yaml': release('', 'chart: ./chart, sourceRef: {kind: GitRepository}, valuesFiles: [chart/prod.yaml]'),
      },
      [],
    ],
    [
      'directory.exclude',
      {
        'app/a.yaml': app('web', 'web'),
        'app/old.yaml': route(81),
        'a.yaml': application('path: app, directory: {exclude: "{old,x}.*"}'),
      },
      [],
    ],
    [
      '.sourceignore',
      { 'app/a.yaml': app('web', 'web'), 'app/old.yaml': route(81), '.sourceignore': 'old.*', 'a.yaml': flux('') },
      [],
    ],
    [
      'a root kustomization beside other manifests',
      {
        'kustomization.yaml': 'resources: [a.yaml]',
        'a.yaml': app('a', 'web'),
        'b/b.yaml': app('b', 'wbe'),
        'c/c.yaml': route(80).replace('name: web', 'name: b'),
      },
      typo,
    ],
    [
      'exclude in .portolan.yaml',
      { 'a.yaml': app('a', 'web'), 'old/b.yaml': app('a', 'wbe'), '.portolan.yaml': 'exclude: [old]' },
      [],
    ],
    [
      'paths in .portolan.yaml',
      { 'new/a.yaml': app('a', 'web'), 'old/b.yaml': app('a', 'wbe'), '.portolan.yaml': 'paths: [new]' },
      [],
    ],
  ])('check applies %s', async (_title, files, expected) => {
    const result = await check(files)
    expect(result.units?.skipped).toEqual([])
    expect(result.checked.services).toBeGreaterThan(0)
    expect(problems(result).map(({ code }) => code)).toEqual(expected)
  })

  test('a finding names the ci values that cause it, and is a note', async () => {
    const template = app('web', 'web')
      .replace('{name: web}]', '{name: web, ports: [{containerPort: 80}]}]')
      .replace('port: 80}', 'port: 80, targetPort: {{ .Values.port | default 80 }} }')
    const tree = writeTree({ ...chart, 'chart/templates/app.yaml': template, 'chart/ci/port-values.yaml': 'port: 81' })
    const finding = async (...flags: readonly string[]): Promise<unknown> =>
      (await checkPath(tree, ...flags)).findings.find(({ code }) => code === 'explain.target-port-undeclared')
    expect(await finding()).toMatchObject({
      severity: 'info',
      evidence: expect.arrayContaining(['the chart is rendered with ci/port-values.yaml']),
    })
    const base = writeTree({ ...chart, 'chart/templates/app.yaml': template, 'chart/ci/port-values.yaml': 'port: 80' })
    expect(await finding('--base', base)).toMatchObject({ severity: 'error' })
  })

  test('an Application renames and moves the objects of a kustomization', async () => {
    const result = await check({
      'app/kustomization.yaml': 'resources: [a.yaml]',
      'app/a.yaml': app('web', 'wbe'),
      'a.yaml': application('path: app, kustomize: {namespace: live, namePrefix: eu-}'),
    })
    expect(problems(result)).toMatchObject([
      { object: { namespace: 'live', name: 'eu-web' }, origin: { file: expect.stringContaining('app/a.yaml') } },
    ])
  })

  test('--values applies a file, and a finding has the line of the template', async () => {
    const tree = writeTree(chart)
    const result = await checkPath(join(tree, 'chart'), '--values', join(tree, 'chart/typo.yaml'))
    expect(problems(result)).toMatchObject([{ origin: { file: join(tree, 'chart/templates/app.yaml'), line: 8 } }])
  })

  test.each([
    [true, ['part of chart']],
    [false, []],
  ])('a chart is rendered around a missing dependency whose condition is %s', async (enabled, skipped) => {
    const result = await check({
      ...chart,
      ...withDependency,
      'chart/values.yaml': `{app: wbe, db: {enabled: ${enabled}}}`,
    })
    expect(problems(result)).toMatchObject([{ severity: 'error', object: { name: 'chart' } }])
    expect(result.units?.skipped.map(({ name }) => name)).toEqual(skipped)
  })

  test.each([
    ['password', typo],
    ['app', []],
  ])('a value %s from a Secret gets a placeholder', async (path, expected) => {
    const files = {
      ...chart,
      'a.yaml': release(`values: {app: wbe}, valuesFrom: [{kind: Secret, name: s, targetPath: ${path}}]`),
    }
    const result = await check(files)
    expect(problems(result).map(({ code }) => code)).toEqual(expected)
    expect(result.assumptions).toContainEqual(expect.stringContaining('from Secret s'))
  })

  test('the default of a variable is not used if a Secret can set it', async () => {
    const files = { 'app/a.yaml': app('web', 'web').replace('port: 80', `port: "\${PORT:=81}"`) + route(80) }
    expect(await codes({ ...files, 'a.yaml': flux('postBuild: {substitute: {A: b}}') })).toEqual(['route.port-missing'])
    // Flux substitutes nothing if it has no variable at all.
    expect(await codes({ ...files, 'a.yaml': flux('postBuild: {substitute: {}}') })).toEqual([])
    expect(await codes({ ...files, 'a.yaml': flux('postBuild: {substituteFrom: [{kind: Secret, name: s}]}') })).toEqual(
      [],
    )
  })

  test.each([
    ['a.yaml', release('newField: true'), 'spec.newField'],
    ['a.yaml', application('path: chart, plugin: {}'), 'spec.source.plugin'],
    ['a.yaml', application('path: chart, helm: {fileParameters: [{name: a, path: b}]}'), 'helm.fileParameters'],
    ['helmfile.yaml', 'releases:\n- name: web\n  chart: ./chart\n  namespace: {{ .Values.ns }}', 'uses templates'],
  ])('a setting that is not applied leaves the release unchecked: %s %s', async (file, text, reason) => {
    expect(await check({ ...chart, [file]: text })).toMatchObject({
      status: 'unknown',
      checked: { services: 0 },
      units: { skipped: [{ reason: expect.stringContaining(reason) }] },
    })
  })

  test('the Services of one template with one fault are one finding', async () => {
    const services = `{{ range list "a" "b" "c" }}\n${object('v1', 'Service', 'svc-{{ . }}', '{selector: {app: web}, ports: [{port: 80, targetPort: htp}]}')}{{ end }}`
    const found = problems(await check({ ...chart, 'chart/templates/more.yaml': services }))
    expect(found).toHaveLength(1)
    expect(new Set(found[0]?.related.map((one) => one.object?.name))).toEqual(new Set(['svc-a', 'svc-b', 'svc-c']))
  })

  test('a rendering is cached by content, so another checkout reuses it and an edit does not', async () => {
    const files = { ...chart, 'chart/values.yaml': 'app: web\ncached: true' }
    const entries = (): number => readdirSync(cacheDirectory('renders')).length
    await check(files)
    const before = entries()
    expect(await codes(files)).toEqual([])
    expect(entries()).toBe(before)
    expect(await codes({ ...files, 'chart/values.yaml': 'app: wbe\ncached: true' })).toEqual(typo)
  })

  const own = {
    'web.yaml': app('web', 'web'),
    'more/kustomization.yaml': 'resources: [../web.yaml]\nnamespace: more',
    'b.yaml': app('b', 'web'),
  }
  const template = (port: number): string =>
    object('v1', 'Service', 'vars', `{selector: {app: "\${APP}"}, ports: [{port: ${port}}]}`)

  test.each([
    ['edits a release', remoteRelease('values: {port: 1}'), remoteRelease('values: {port: 2}'), 'unknown'],
    ['removes a release', remoteRelease('values: {port: 1}'), '', 'unknown'],
    ['edits an object with a variable', template(80), template(81), 'unknown'],
    [
      'only moves a release',
      remoteRelease('values: {port: 1}'),
      `# moved\n${remoteRelease('values: {port: 1}')}`,
      'ok',
    ],
  ])('a change that %s that cannot be checked has the right status', async (_title, before, after, status) => {
    const result = await check({ ...own, 'r.yaml': after }, { ...own, 'r.yaml': before })
    expect(result).toMatchObject({ status, units: { newlySkipped: status === 'ok' ? 0 : 1 } })
  })

  const optional = (port: number, isOn = false): Files => ({
    'chart/templates/route.yaml': `{{ if .Values.route }}\n${route(port)}{{ end }}`,
    'chart/templates/app.yaml': app('web', 'web'),
    'chart/values.yaml': `route: ${isOn}`,
  })
  const tested = { 'chart/ci/route-values.yaml': 'route: true' }

  test.each<[string, Files, Files, string]>([
    ['edits a template that is turned off', optional(80), optional(81), 'unknown'],
    [
      'edits a template that ci values turn on',
      { ...optional(80), ...tested },
      { ...optional(81), ...tested },
      'failed',
    ],
    ['turns a template off', optional(80, true), optional(80), 'ok'],
    ['edits a value file', { 'chart/values-prod.yaml': 'a: 1' }, { 'chart/values-prod.yaml': 'a: 2' }, 'ok'],
    ['breaks a value file', { 'chart/values-prod.yaml': 'a: 1' }, { 'chart/values-prod.yaml': 'a: [' }, 'unknown'],
    ['removes a dependency that was not rendered', withDependency, {}, 'unknown'],
  ])('a change to a chart that %s has the right status', async (_title, before, after, status) => {
    expect((await check({ ...chart, ...after }, { ...chart, ...before })).status).toBe(status)
  })

  test('a change that removes a remote base does not pass', async () => {
    const overlay = (more: string): Files => ({ ...own, 'more/kustomization.yaml': `resources: [../web.yaml${more}]` })
    const result = await check(overlay(''), overlay(`, "${await unvisitedServer()}/db.yaml"`))
    expect(result).toMatchObject({ status: 'unknown', units: { skipped: [{ name: 'part of more' }] } })
  })

  test('a change to a chart with a link out of the repository does not pass', async () => {
    const outer = join(writeTree({ name: '' }), 'name')
    const treeWith = (values: string): string => {
      const tree = writeTree({ ...own, ...chart, 'chart/values.yaml': values })
      symlinkSync(outer, join(tree, 'chart/name'))
      return tree
    }
    const base = treeWith('app: web')
    expect((await checkPath(treeWith('app: wbe'), '--base', base)).status).toBe('unknown')
    expect((await checkPath(treeWith('app: web'), '--base', base)).status).toBe('ok')
  })

  test('an edited document touches no unit, wherever the two trees are', async () => {
    const files = {
      'tool/kustomization.yaml': 'resources: ["https://example.invalid/a.yaml"]\npatchesStrategicMerge: [patch.yaml]',
      'tool/patch.yaml': app('tool', 'web'),
      'chart/Chart.yaml': `${chart['chart/Chart.yaml']}dependencies: [{name: db, version: 1.0.0, repository: "https://example.invalid"}]`,
    }
    const [tree, base] = ['new', 'old'].map((text) => writeTree({ ...files, 'chart/README.md': text }))
    const previous = process.cwd()
    process.chdir(tree)
    onTestFinished(() => process.chdir(previous))
    expect(await checkPath('.', '--base', base)).toMatchObject({ status: 'ok', units: { newlySkipped: 0 } })
  })

  test('a chart whose values lack an optional section is still compared, and the change that drops one is reported', async () => {
    const lacking = { ...chart, 'chart/templates/extra.yaml': '{{ if .Values.secrets.external }}{{ end }}' }
    const typo = await check({ ...lacking, 'chart/values.yaml': 'app: wbe' }, lacking)
    expect([problems(typo).map(({ code }) => code), typo.units?.newlySkipped]).toEqual([['explain.no-endpoints'], 0])
    expect(await check(lacking, chart)).toMatchObject({ status: 'unknown', units: { skipped: [{ isBroken: true }] } })
  })

  test('a kustomization with two Services of one name is an error, and fails only the change that adds it', async () => {
    const twice = { ...own, 'web.yaml': own['web.yaml'] + object('v1', 'Service', 'web', '{ports: [{port: 81}]}') }
    const error = { code: 'manifest.duplicate-object', severity: 'error', object: { kind: 'Service', name: 'web' } }
    for (const result of [await check(twice), await check(twice, own)])
      expect([result.status, problems(result)]).toMatchObject(['failed', [error]])
    expect((await check(twice, twice)).status).toBe('ok')
  })

  test('a wrong route port is a note if only test values deploy it', async () => {
    const templated = route(80)
      .replace('number: 80', 'number: {{ .Values.port | default 80 }}')
      .replace('name: web', 'name: {{ .Release.Name }}')
    const files = { ...chart, 'chart/templates/route.yaml': templated, 'chart/ci/a-values.yaml': 'port: 81' }
    expect(await codes(files)).toEqual([])
    expect(
      await codes({ ...files, '.portolan.yaml': 'values: [{chart: chart, files: [chart/ci/a-values.yaml]}]' }),
    ).toEqual(['route.port-missing'])
  })

  const overlay = (text: string, directory = 'prod'): Files => ({ [`${directory}/kustomization.yaml`]: text })
  const chartWith = (text: string): Files => ({ ...chart, 'chart/templates/more.yaml': text })
  const required = chartWith('a: {{ required "set a" .Values.a }}')
  const patch = 'patches: [{patch: "{apiVersion: v1, kind: Service, metadata: {name: absent}}"}]'

  test.each<[string, Files, string]>([
    ['an absent resource', overlay('resources: [absent.yaml]'), 'unknown'],
    [
      'an absent resource beside a remote one',
      overlay('resources: [absent.yaml, "https://example.invalid/a.yaml"]'),
      'unknown',
    ],
    ['invalid YAML', overlay('resources: [a.yaml'), 'unknown'],
    [
      'a patch without a target',
      { ...overlay(`resources: [a.yaml]\n${patch}`), 'prod/a.yaml': app('a', 'web') },
      'unknown',
    ],
    ['a mistyped value in a template', chartWith('a: {{ .Values.servce.port }}'), 'unknown'],
    ['a release without a required value', { ...required, 'a.yaml': application('path: chart') }, 'unknown'],
    ['a syntax error beside a missing dependency', { ...chartWith('{{ end }}'), ...withDependency }, 'unknown'],
    ['a chart that requires values', required, 'ok'],
    ['a chart that encodes an unset value', chartWith('a: {{ .Values.banner | b64enc }}'), 'ok'],
    ['only patches', overlay(patch), 'ok'],
    ['a resource that Git ignores', { ...overlay('resources: [made.yaml]'), '.gitignore': 'made.yaml' }, 'ok'],
    ['a base in a submodule', { ...overlay('resources: [../lib/base]'), '.gitmodules': '\tpath = lib' }, 'ok'],
    ['an absent resource in a template directory', overlay('resources: [absent.yaml]', 'templates/app'), 'ok'],
    [
      'a plugin',
      { ...overlay('transformers: [a.yaml]'), 'prod/a.yaml': object('example.com/v1', 'Vault', 'a', '{}') },
      'ok',
    ],
  ])('a unit that does not build because of %s gives the right status', async (_title, files, status) => {
    const result = await check({ 'good/a.yaml': app('web', 'web'), ...files })
    expect([result.status, result.units?.skipped.length]).toEqual([status, 1])
  })

  test('a unit that does not build is in the first line, and fails only the change that edits it', async () => {
    const good = { 'good/a.yaml': app('web', 'web') }
    const files = { ...good, ...overlay('resources: [absent.yaml]') }
    const { code, out } = await runWords(['check', writeTree(files)])
    expect([code, out.replaceAll(/\s+/g, ' ')]).toEqual([3, expect.stringMatching(/^UNKNOWN .*; prod does not build;/)])
    expect((await check(files, good)).status).toBe('unknown')
    expect((await check(files, files)).status).toBe('ok')
    expect((await check({ ...files, '.portolan.yaml': 'exclude: [prod]' })).status).toBe('ok')
  })

  test('a chart in the root directory has the same release name in both checkouts', async () => {
    const files = { 'Chart.yaml': chart['chart/Chart.yaml'], 'templates/app.yaml': app('{{ .Release.Name }}', 'web') }
    expect(problems(await check(files, files))).toEqual([])
  })

  test.each([
    ['version: 1.0.0', 'version: 1.0.1', 'ok'],
    ['version: 2.x', 'version: 3.x', 'unknown'],
  ])('a change from %s to %s in a chart with a missing dependency is %s', async (from, to, status) => {
    const changed = { 'chart/Chart.yaml': withDependency['chart/Chart.yaml'].replace(from, to) }
    expect((await check({ ...chart, ...changed }, { ...chart, ...withDependency })).status).toBe(status)
  })

  test('the first line states the coverage, and the summary states what --download would add', async () => {
    const source = object('source.toolkit.fluxcd.io/v1', 'HelmRepository', 'public', '{url: "https://charts.invalid"}')
    const text = source + release('', 'chart: chart, sourceRef: {kind: HelmRepository, name: public}')
    const { out } = await runWords(['check', writeTree({ ...chart, 'r.yaml': text })])
    expect(out.replaceAll(/\s+/g, ' ')).toMatch(
      /^OK .*; saw 1 workload, and rendered 1 of 2 Helm releases .*Add --download .* from charts.invalid/,
    )
  })

  test('suppressions come from the base of a change', async () => {
    const settings = {
      '.portolan.yaml': 'ignore: [{code: explain.no-endpoints, object: default/web, reason: retired}]',
    }
    const [good, bad] = [{ 'a.yaml': app('web', 'web') }, { 'a.yaml': app('web', 'wbe') }]
    expect((await check({ ...bad, ...settings }, good)).status).toBe('failed')
    expect(problems(await check(bad, { ...good, ...settings })).map(({ code }) => code)).not.toContain(typo[0])
  })

  test.each([
    ['ignore: [{code: explain.no-endpoints}]', 'ignore[0] needs a reason'],
    ['allowHosts: []', 'unknown key allowHosts'],
    ['allowedHosts: ["https://ghcr.io"]', 'without a scheme'],
    ['values: [{chart: absent}]', 'not a chart'],
    ['paths: [', 'line'],
    ['paths: [absent]', 'paths has absent'],
    ['exclude: [a]\nexclude: [b]', 'line 2: exclude appears twice'],
  ])('the settings %s are rejected', async (text, message) => {
    const { code, err } = await runWords(['check', writeTree({ '.portolan.yaml': text })])
    expect([code, err.replaceAll(/\s+/g, ' ')]).toEqual([2, expect.stringContaining(message)])
  })

  test.each<[string, Files, string]>([
    ['a file of a chart', chart, 'chart/name'],
    ['a manifest', {}, 'linked.yaml'],
    ['a resource of a kustomization', { 'app/kustomization.yaml': 'resources: [a.yaml]' }, 'app/a.yaml'],
    [
      'a value file',
      { ...chart, 'a.yaml': application('path: chart, helm: {valueFiles: [../linked.txt]}') },
      'linked.txt',
    ],
  ])('a link from %s to a file outside the repository is not read', async (_title, files, link) => {
    const tree = writeTree(files)
    symlinkSync(join(writeTree({ 'outer.yaml': app('private', 'wbe') }), 'outer.yaml'), join(tree, link))
    const result = await checkPath(tree)
    expect(result).toMatchObject({ status: 'unknown', checked: { services: 0 }, units: { skipped: [{}] } })
    expect(JSON.stringify(result)).not.toContain('private')
  })

  test('a chart in the root directory cannot read .git', async () => {
    const files = {
      'Chart.yaml': chart['chart/Chart.yaml'],
      '.git/config': 'private',
      'templates/app.yaml': app('a{{ .Files.Get `.git/config` }}', 'wbe'),
    }
    expect(problems(await check(files))).toMatchObject([{ object: { name: 'a' } }])
  })

  test.each<[string, Files]>([
    ['a key in another case', { 'app/kustomization.yaml': 'Resources: ["URL/a.yaml"]' }],
    ['a nested key in another case', { 'app/kustomization.yaml': 'patches: [{PATH: "URL/a.yaml"}]' }],
    ['a root kustomization', { '.git/HEAD': '', 'kustomization.yaml': 'resources: ["URL/a.yaml"]' }],
    [
      'a directory of transformers',
      {
        'app/kustomization.yaml': 'transformers: [more]',
        'app/more/kustomization.yaml': 'resources: [a.yaml]',
        'app/more/a.yaml': '{apiVersion: builtin, kind: PatchTransformer, metadata: {name: a}, path: "URL/a.yaml"}',
      },
    ],
  ])('a URL in %s is not requested', async (_title, files) => {
    const url = await unvisitedServer()
    const result = await check(
      Object.fromEntries(Object.entries(files).map(([name, text]) => [name, text.replace('URL', url)])),
    )
    expect(result.units?.skipped).toMatchObject([{ reason: expect.stringContaining(url) }])
  })

  test('a kustomization with a repeated key is not rendered', async () => {
    const text = `resources: ["${await unvisitedServer()}/a.yaml"]\nresources: []`
    expect((await check({ 'app/kustomization.yaml': text })).units?.skipped).toMatchObject([{ name: 'app' }])
  })

  test('a directory below the root of a Git repository can use a base beside it', async () => {
    const tree = writeTree({
      'base/kustomization.yaml': 'resources: [a.yaml]',
      'overlays/prod/kustomization.yaml': 'resources: [../../base]',
    })
    writeFileSync(join(tree, 'base/a.yaml'), app('web', 'web'))
    execFileSync('git', ['init', '--quiet'], { cwd: tree })
    for (const path of ['overlays', 'overlays/prod'])
      expect(await checkPath(join(tree, path))).toMatchObject({ status: 'ok', checked: { services: 1 } })
  })
})
