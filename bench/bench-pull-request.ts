/** Measures `policy review --base` for one changed application of 150, with a synced cluster and an empty render cache. */
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { commitAll, fluxKustomization, labelsOfFlux, syncedKustomization } from '../test/support/synced-cluster'
import { childCpuSeconds } from './child-cpu'
import { type Row, skippedRow } from './print-rows'

const names = Array.from({ length: 150 }, (_, index) => `app-${index}`)

type Measured = { readonly cpuSeconds: number; readonly renders: number }

export function benchPullRequest(directory: string): readonly Row[] {
  const title = `policy review --base of one changed application of ${names.length}`
  const baseline = process.env.PORTOLAN_BENCH_BASELINE
  if (process.platform !== 'linux' || spawnSync('kubectl', ['--help']).status !== 0)
    return [skippedRow(title, 'it needs Linux, and kubectl on the PATH')]
  const root = join(directory, 'pull-request')
  writeInput(root)
  const own = measure('.', root, 'own-cache')
  const old = baseline ? measure(baseline, root, 'baseline-cache') : undefined
  return [
    [`${title}: renders`, String(own.renders), String(old?.renders ?? ''), '', '3'],
    old === undefined
      ? skippedRow(`${title}: CPU time`, 'set PORTOLAN_BENCH_BASELINE to a built checkout of 0.11.0')
      : [
          `${title}: CPU time, with that of kubectl`,
          printSeconds(own),
          printSeconds(old),
          (own.cpuSeconds / old.cpuSeconds).toFixed(2),
          '0.25',
        ],
  ]
}

const printSeconds = ({ cpuSeconds }: Measured): string => `${cpuSeconds.toFixed(1)} s`

function measure(checkout: string, root: string, cache: string): Measured {
  const input = ['--base', join(root, 'base'), '--from', join(root, 'cluster.yaml')]
  const start = childCpuSeconds()
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [join(checkout, 'bin/portolan.js'), 'policy', 'review', join(root, 'head'), ...input],
    { env: { ...process.env, XDG_CACHE_HOME: join(root, cache) }, encoding: 'utf8' },
  )
  if (status !== 1 || !stdout.includes('app-1/app-1 → app-0/app-0:8080'))
    throw new Error(`${checkout} missed the cut, with status ${status}: ${stdout}${stderr}`)
  return { cpuSeconds: childCpuSeconds() - start, renders: readdirSync(join(root, cache, 'portolan/renders')).length }
}

/** One kustomization lists the Flux Kustomizations of all applications. The change moves the port in the first one's policy. */
function writeInput(root: string): void {
  const write = (path: string, ...objects: readonly object[]): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), objects.map((one) => JSON.stringify(one)).join('\n---\n'))
  }
  write('base/cluster/kustomization.yaml', { resources: names.map((name) => `${name}.yaml`) })
  for (const name of names) {
    write(`base/cluster/${name}.yaml`, fluxKustomization(name, `apps/${name}`))
    write(`base/apps/${name}/kustomization.yaml`, { resources: ['app.yaml'] })
    write(`base/apps/${name}/app.yaml`, ...objectsOf(name, 8080))
  }
  const commit = commitAll(join(root, 'base'))
  cpSync(join(root, 'base'), join(root, 'head'), { recursive: true })
  write('head/apps/app-0/app.yaml', ...objectsOf('app-0', 80))
  const applied = names.flatMap((name) => [
    syncedKustomization(name, `apps/${name}`, commit),
    ...objectsOf(name, 8080).map((object) => ({
      ...object,
      metadata: { ...object.metadata, labels: labelsOfFlux(name) },
    })),
  ])
  write('cluster.yaml', ...applied)
}

/** Each application calls the one before it. */
function objectsOf(
  name: string,
  allowedPort: number,
): readonly { readonly metadata: object; [field: string]: unknown }[] {
  const metadata = { name, namespace: name }
  const labels = { app: name }
  const server = names.at(names.indexOf(name) - 1)
  const env = [{ name: 'API_URL', value: `http://${server}.${server}.svc:8080` }]
  const containers = [{ name: 'app', image: 'app', env, ports: [{ containerPort: 8080 }] }]
  const template = { metadata: { labels }, spec: { containers } }
  const ingress = [{ from: [{ namespaceSelector: {} }], ports: [{ port: allowedPort }] }]
  return [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name } },
    { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: { selector: { matchLabels: labels }, template } },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector: labels, ports: [{ port: 8080 }] } },
    {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata,
      spec: { podSelector: { matchLabels: labels }, ingress },
    },
  ]
}
