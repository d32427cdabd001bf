/** Upgrades from the charts of earlier releases. The manual's flag adds the defaults of the values that are new. */
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { version } from '../../src/cli/version'
import { chartPath } from './chart'
import { readSecret } from './container'
import { describeLab } from './describe-lab'
import { checkout, type Lab, startLab } from './lab'

const chartOf = (release: string): string => join(checkout, `test/recordings/${release}/portolan-${release}.tgz`)

describeLab('an upgrade from an earlier chart', () => {
  let lab: Lab
  beforeAll(async () => {
    lab = await startLab({ controllers: false })
  })
  afterAll(() => lab?.stop())

  const helm = (name: string, verb: string, ...args: string[]): Promise<string> =>
    lab.hub.run(['helm', `--namespace=${name}`, verb, name, ...args])
  /** The tests share one cluster, and Helm refuses to replace the CRDs of a later release. */
  const install = async (name: string, release: string, ...args: string[]): Promise<void> => {
    await lab.hub.run(['kubectl', 'delete', '--ignore-not-found', '-f', join(checkout, 'crds')])
    await helm(name, 'install', chartOf(release), '--create-namespace', ...args)
  }
  const read = (name: string, resource: string, component: string) =>
    lab.api('GET', `/apis/apps/v1/namespaces/${name}/${resource}/${name}-${component}`)
  const agentOf = async (name: string) => (await read(name, 'daemonsets', 'agent')).spec.template.spec.containers[0]

  test.each([
    ['0.1.0', 'portolan'],
    ['0.2.0', 'portolan-second'],
    ['0.3.0', 'portolan-third'],
    ['0.4.0', 'portolan-fourth'],
    ['0.5.0', 'portolan-fifth'],
    ['0.6.0', 'portolan-sixth'],
    ['0.7.0', 'portolan-seventh'],
    ['0.8.0', 'portolan-eighth'],
    ['0.9.0', 'portolan-ninth'],
    ['0.10.0', 'portolan-tenth'],
    ['0.11.0', 'portolan-eleventh'],
    ['0.12.0', 'portolan-twelfth'],
    ['0.13.0', 'portolan-thirteenth'],
    ['0.14.0', 'portolan-fourteenth'],
  ])('keeps the settings, the tokens and the volume of %s', async (release, name) => {
    const claimUid = async () =>
      (await lab.api('GET', `/api/v1/namespaces/${name}/persistentvolumeclaims/${name}-broker`)).metadata.uid
    const kept = () => Promise.all([readSecret(lab, name, `${name}-tokens`, 'ingest'), claimUid()])
    await install(name, release, '--set=broker.flowRetentionDays=3')
    const before = await kept()

    await lab.installCrds()
    await helm(name, 'upgrade', chartPath, '--reset-then-reuse-values')
    expect(await kept()).toEqual(before)
    const { securityContext, containers } = (await read(name, 'deployments', 'broker')).spec.template.spec
    expect(securityContext.fsGroup).toBe(65532)
    expect(containers[0].image).toBe(`localhost/portolan:${version}`)
    expect(containers[0].env).toContainEqual({ name: 'POD_TRAFFIC_RETENTION_DAYS', value: '3' })
  })

  test.each([
    '0.1.0',
    '0.2.0',
    '0.3.0',
    '0.4.0',
    '0.5.0',
    '0.6.0',
    '0.7.0',
    '0.8.0',
    '0.9.0',
    '0.10.0',
    '0.11.0',
    '0.12.0',
    '0.13.0',
    '0.14.0',
  ])('from %s works with PostgreSQL, TLS, Kubernetes tokens and enforcement', async (release) => {
    const name = `portolan-full-${release.replaceAll('.', '')}`
    const settings = [
      'broker.database.existingSecret=db,broker.replicas=2,broker.tls.existingSecret=tls,broker.kubernetesAuth=true',
      'enforcement.enabled=true,enforcement.cni.enabled=true',
    ]
    await install(name, release, `--set=${settings}`)
    await helm(name, 'upgrade', chartPath, '--reset-then-reuse-values')
    const { replicas, template } = (await read(name, 'deployments', 'broker')).spec
    expect([replicas, template.spec.containers[0].readinessProbe.httpGet.scheme]).toEqual([2, 'HTTPS'])
  })

  test('adds the new defaults', async () => {
    await install('portolan-reset', '0.1.0', '--set=logLevel=warn')
    await helm('portolan-reset', 'upgrade', chartPath, '--reset-then-reuse-values')
    const { args, securityContext } = await agentOf('portolan-reset')
    expect(args).toContain('--log-level=warn')
    expect(securityContext.capabilities.add).toContain('NET_RAW')
  })
})
