/** Measures `check` on a Flux repository with 150 releases, with an empty and a filled render cache. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { row, run } from './bench-check'
import { type Row, skippedRow } from './print-rows'

const releases = 150

export async function benchRepository(directory: string): Promise<readonly Row[]> {
  const title = `check of a Flux repository with ${releases} releases`
  if (['helm', 'kubectl'].some((tool) => spawnSync(tool, ['--help']).status !== 0))
    return [skippedRow(title, 'helm and kubectl must be on the PATH')]
  const [base, changed] = [writeRepository(join(directory, 'base'), 1), writeRepository(join(directory, 'changed'), 2)]
  const userCache = process.env.XDG_CACHE_HOME ?? ''
  const withCache = (name: string, ...args: readonly string[]): ReturnType<typeof run> => {
    process.env.XDG_CACHE_HOME = join(directory, name)
    return run(['check', ...args]).finally(() => {
      process.env.XDG_CACHE_HOME = userCache
    })
  }
  const first = await withCache('cache', base)
  return [
    row(`${title}: second run, against the first`, '0.2', await withCache('cache', base), first),
    row(
      `${title}: --base with one changed release, against the first run`,
      '0.2',
      await withCache('cache', changed, '--base', base),
      first,
    ),
    row(`${title}: the same with an empty cache`, '', await withCache('empty', changed, '--base', base), first),
  ]
}

/** Each release has its own Flux Kustomization and kustomization. `replicas` is a value of the first release. */
function writeRepository(root: string, replicas: number): string {
  const write = (path: string, ...objects: readonly object[]): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), objects.map((one) => JSON.stringify(one)).join('\n---\n'))
  }
  const metadata = { name: '{{ .Release.Name }}' }
  const labels = { app: metadata.name }
  const containers = [{ name: 'app', image: 'app', ports: [{ name: 'http', containerPort: 8080 }] }]
  const template = { metadata: { labels }, spec: { containers } }
  write('chart/Chart.yaml', { apiVersion: 'v2', name: 'app', version: '1.0.0' })
  write(
    'chart/templates/app.yaml',
    { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: { selector: { matchLabels: labels }, template } },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: { selector: labels, ports: [{ port: 80, targetPort: 'http' }] },
    },
  )
  for (let index = 0; index < releases; index++) {
    const name = `app-${index}`
    const chart = { spec: { chart: 'chart', sourceRef: { kind: 'GitRepository', name: 'flux-system' } } }
    write(`cluster/${name}.yaml`, {
      apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
      kind: 'Kustomization',
      metadata: { name },
      spec: { path: `apps/${name}`, targetNamespace: `team-${index % 15}` },
    })
    write(`apps/${name}/kustomization.yaml`, { resources: ['release.yaml'] })
    write(`apps/${name}/release.yaml`, {
      apiVersion: 'helm.toolkit.fluxcd.io/v2',
      kind: 'HelmRelease',
      metadata: { name },
      spec: { chart, values: { replicas: index === 0 ? replicas : 1 } },
    })
  }
  return root
}
