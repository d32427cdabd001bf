import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest'
import { electLeader } from '#agent/controller/elect-leader'
import { reportNamespaces } from '#agent/controller/report-namespaces'
import { reportWorkloads } from '#agent/controller/report-workloads'
import { type ClusterClient, connectCluster, httpStatusOf } from '#sources/cluster/client'
import { startInformer } from '#sources/cluster/informer'
import { openHttpBroker } from '../broker/running-broker'
import { oldestRelease } from './binaries'
import { describeLab } from './describe-lab'
import { eventually } from './eventually'
import { type Lab, startLab } from './lab'
import { trafficApi, trafficObject } from './policy-objects'

const configMaps = '/api/v1/namespaces/default/configmaps'
let lab: Lab
const clients: ClusterClient[] = []

async function connect(kubeconfig = lab.kubeconfig) {
  const client = (await connectCluster({ kubeconfig, environment: {}, say: () => {} })) as ClusterClient
  clients.push(client)
  return client
}

async function record(client: ClusterClient, path: string, fieldSelector?: string) {
  const events: string[] = []
  const informer = startInformer(client, {
    path,
    ...(fieldSelector && { fieldSelector }),
    upsert: ({ kind, metadata }) => events.push(`+${kind}/${metadata.name}`),
    delete: ({ kind, metadata }) => events.push(`-${kind}/${metadata.name}`),
    error: () => {},
  })
  await eventually('the first list', informer.hasSynced)
  const sees = async (...expected: string[]) => {
    await eventually('events', () => expect(events).toEqual(expected))
    events.length = 0
  }
  return { informer, sees }
}

function suite() {
  beforeAll(async () => {
    lab = await startLab({ release: oldestRelease, controllers: false })
  })
  afterEach(() => {
    for (const client of clients.splice(0)) client.close()
  })
  afterAll(() => lab?.stop())

  test('writes succeed and reach watchers while more watches are open than the pool has sockets', async () => {
    const client = await connect()
    const watchers = await Promise.all(Array.from({ length: 12 }, () => record(client, configMaps, 'metadata.name=a')))
    const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' } }
    const created = await client.apply(`${configMaps}/a`, object, 'test')
    await client.patch(`${configMaps}/a`, { data: { key: 'value' } })
    expect(await client.update(`${configMaps}/a`, created).catch(httpStatusOf)).toBe(409)
    await lab.api('DELETE', `${configMaps}/a`)
    for (const { sees } of watchers) await sees('+ConfigMap/a', '+ConfigMap/a', '-ConfigMap/a')
    expect(await client.get(`${configMaps}/a`)).toBeUndefined()
  })

  test('a relist after 410 reports only what changed while the watch was down', async () => {
    const client = await connect()
    for (const name of ['gone', 'kept', 'replaced']) await client.create(configMaps, { metadata: { name } })
    let resume = () => {}
    const paused = new Promise<void>((resolve) => {
      resume = resolve
    })
    const late = await record({ ...client, watch: (...args) => paused.then(() => client.watch(...args)) }, configMaps)
    await late.sees('+ConfigMap/gone', '+ConfigMap/kept', '+ConfigMap/replaced')
    const live = await record(client, configMaps, 'metadata.name=later')
    // A replay of the watch would report this object; a relist cannot.
    await client.create(configMaps, { metadata: { name: 'brief' } })
    for (const name of ['brief', 'gone', 'replaced']) await lab.api('DELETE', `${configMaps}/${name}`)
    await client.create(configMaps, { metadata: { name: 'replaced' } })
    await lab.restartApiServer()
    resume()
    await late.sees('-ConfigMap/gone', '-ConfigMap/replaced', '+ConfigMap/replaced')
    await client.create(configMaps, { metadata: { name: 'later' } })
    await live.sees('+ConfigMap/later')
  })

  test('a CRD that is installed later is picked up, and attachments are selected by node', async () => {
    const { informer, sees } = await record(await connect(), `${trafficApi}/vpcattachments`, 'status.node=a')
    expect(informer.error()).toContain('install its CRD')
    await lab.installCrds()
    await lab.apply(['here', 'there'].map((name) => trafficObject('VPCAttachment', name, {})))
    const move = (name: string, node: string) =>
      lab.api('PATCH', `${trafficApi}/vpcattachments/${name}/status`, { status: { node } })
    await move('there', 'b')
    await move('here', 'a')
    await sees('+VPCAttachment/here')
    await move('here', 'b')
    await sees('-VPCAttachment/here')
    expect(informer.error()).toBeUndefined()
  })

  test('the CRDs accept the samples and reject a CIDR with host bits', async () => {
    await lab.addNamespace('shop')
    expect(await lab.kubectl(['apply', '-f', 'samples/enforcement'])).toContain('web-egress created')
    const from = (cidr: string) =>
      lab.apply([
        trafficObject('TrafficPolicy', 'cidr', { rules: [{ name: 'a', action: 'Allow', match: { sources: [cidr] } }] }),
      ])
    await expect(from('10.0.0.1/8')).rejects.toThrow('without host bits')
    expect(await from('10.0.0.0/8')).toContain('created')
  })

  test('a leader that loses the API server stops before the next one starts, and releases the Lease on shutdown', async () => {
    const events: string[] = []
    const join = async (identity: string) => {
      const client = await connect()
      const lead = () => {
        events.push(`+${identity}`)
        return async () => void events.push(`-${identity}`)
      }
      const log = { info: () => {}, warn: () => {} }
      return { client, ...electLeader({ client, identity, lead, log, namespace: 'default', leaseSeconds: 5 }) }
    }
    const first = await join('first')
    await eventually('a leader', first.isLeader)
    const second = await join('second')
    await eventually('the second candidate to read the Lease', () => second.error() === undefined)
    first.client.close()
    await eventually('the takeover', second.isLeader)
    await Promise.all([first.stop(), second.stop()])
    expect(events).toEqual(['+first', '-first', '+second', '-second'])
    const lease = await lab.api('GET', '/apis/coordination.k8s.io/v1/namespaces/default/leases/portolan-controller')
    expect(lease.spec).toMatchObject({ holderIdentity: '', leaseTransitions: 1 })
  })

  test('the controller reports the selector and the pod template of each workload, and its deletion', async () => {
    const broker = await openHttpBroker()
    onTestFinished(broker.stop)
    const [metadata, labels] = [{ name: 'web' }, { app: 'web', version: 'v1' }]
    const containers = [{ name: 'web', image: 'none', ports: [{ name: 'http', containerPort: 80 }] }]
    const selector = { matchExpressions: [{ key: 'app', operator: 'Exists' }] }
    const deployments = '/apis/apps/v1/namespaces/default/deployments'
    await lab.api('POST', deployments, {
      metadata,
      spec: { selector, template: { metadata: { labels }, spec: { containers } } },
    })
    const jobTemplate = { spec: { template: { metadata: { labels }, spec: { containers, restartPolicy: 'Never' } } } }
    await lab.api('POST', '/apis/batch/v1/namespaces/default/cronjobs', {
      metadata,
      spec: { schedule: '@monthly', jobTemplate },
    })
    const target = { url: broker.url, token: () => undefined }
    onTestFinished(reportWorkloads({ client: await connect(), broker: target, log: console }).stop)
    const job = {
      namespace: 'default',
      kind: 'CronJob',
      name: 'web',
      labels,
      isHostNetwork: false,
      ports: [{ name: 'http', protocol: 'TCP', port: 80 }],
    }
    const reported = (...items: readonly object[]) =>
      eventually('the workloads', async () => expect(await broker.read('/api/v1/workloads')).toEqual({ items }))
    await reported(job, {
      ...job,
      kind: 'Deployment',
      selector: { matchLabels: {}, matchExpressions: [{ key: 'app', operator: 'Exists', values: [] }] },
    })
    await lab.api('DELETE', `${deployments}/web`)
    await reported(job)
  })

  test('the controller reports the labels of a namespace, and its deletion', async () => {
    const broker = await openHttpBroker()
    onTestFinished(broker.stop)
    const target = { url: broker.url, token: () => undefined }
    onTestFinished(reportNamespaces({ client: await connect(), broker: target, log: console }).stop)
    const metadata = { name: 'pr-1', labels: { purpose: 'preview' } }
    const reported = (deletedAt: number | null) =>
      eventually('the namespace', async () => {
        const all = await broker.store.memory.namespaces()
        expect(all.find(({ name }) => name === 'pr-1')).toMatchObject({ ...metadata, deletedAt })
      })
    await lab.api('POST', '/api/v1/namespaces', { metadata })
    await reported(null)
    const terminating = await lab.api('DELETE', '/api/v1/namespaces/pr-1')
    await lab.api('PUT', '/api/v1/namespaces/pr-1/finalize', { ...terminating, spec: { finalizers: [] } })
    await reported(broker.clock.now())
  })

  test('a rotated token file is read again', async () => {
    await lab.addNamespace('default')
    const tokenFile = join(lab.directory, 'token')
    writeFileSync(tokenFile, 'expired')
    const client = await connect(lab.kubeconfigFor({ tokenFile }))
    expect(await client.get('/apis').catch(httpStatusOf)).toBe(401)
    writeFileSync(tokenFile, await lab.kubectl(['create', 'token', 'default']))
    expect(await eventually('the new token', () => client.get('/apis'))).toMatchObject({ kind: 'APIGroupList' })
  })
}

describeLab(`the client and the CRDs work on Kubernetes ${oldestRelease}`, suite, oldestRelease)
