/** What `portolan record` refuses, how it reads Hubble Relay, and how the CLI finds a broker, under a real API server. */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { makeCertificates } from '../cluster/certificates'
import { startReplayServer } from '../hubble/replay-server'
import { chartPath, portolan, startComponent } from './chart'
import type { Json } from './control-plane'
import { describeLab } from './describe-lab'
import { type KubeletApi, startKubeletApi } from './kubelet-api'
import { type Lab, startLab } from './lab'

const forwardToSocket = `net.createServer((client) => stream.pipeline(client, net.connect(process.argv[1]), client, () => {}))
  .listen(4245)`

/** Another user's process on the default port, which prints the token of each request. */
const listenOnDefaultPort = `http.createServer((request, response) => {
  console.log('request with', request.headers.authorization)
  response.writeHead(401).end()
}).listen(8090, '127.0.0.1', () => console.log('listening'))`

let lab: Lab
let kubelets: KubeletApi

const start = (...words: string[]) =>
  lab.hub.spawn([...portolan, ...words], { input: '', cwd: lab.directory, env: { TMPDIR: lab.directory } })

async function run(...words: string[]) {
  const running = start(...words)
  return [await running.ended, running.output().replace(/\s+/g, ' ')]
}

const refusal = (text: string) => [2, expect.stringContaining(text)]
const listJobs = async (): Promise<Json[]> => (await lab.api('GET', '/apis/batch/v1/jobs')).items

function addNode(name: string, labels: object, { isReady = true, nodeInfo = {} } = {}): Promise<Json> {
  const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False' }]
  const metadata = { name, labels: { ...labels, added: 'true' } }
  return lab.api('POST', '/api/v1/nodes', { metadata, status: { conditions, nodeInfo } })
}

describeLab('a cluster without the shop', () => {
  beforeAll(async () => {
    lab = await startLab({ nodes: [{ name: 'a', proxy: 'none' }] })
    kubelets = await startKubeletApi(lab)
    await lab.addNamespace('default')
    await lab.kubectl(['create', 'clusterrole', 'reader', '--verb=get,list,watch', '--resource=*.*'])
    await lab.kubectl(['create', 'clusterrolebinding', 'reader', '--clusterrole=reader', '--user=reader'])
  })
  afterAll(async () => {
    kubelets?.stop()
    await lab?.stop()
  })

  describe('record creates nothing', () => {
    afterAll(async () => {
      expect(await listJobs()).toEqual([])
      await lab.kubectl(['delete', 'nodes', '-l', 'added'])
    })

    test('without a confirmation, and names the nodes that it would skip', async () => {
      await addNode('windows', { 'kubernetes.io/os': 'windows' })
      await addNode('mainframe', {}, { nodeInfo: { architecture: 's390x' } })
      await addNode('down', {}, { isReady: false })
      const [status, output] = await run('record')
      expect([status, output]).toEqual(refusal('nothing was created, because no terminal can confirm it; add --yes'))
      expect(output).toContain('1 Job in namespace default')
      for (const text of ['down is not ready', 'mainframe has the architecture s390x', 'kubernetes.io/os=windows'])
        expect(output).toContain(text)
    })

    test('without a permission', async () => {
      expect(await run('record', '--yes', '--as', 'nobody')).toEqual(refusal('list, watch pods in the whole cluster'))
      expect(await run('record', '--yes', '--as', 'reader')).toEqual(
        refusal('create, patch, delete jobs.batch in namespace default create pods in namespace default'),
      )
    })

    test('if Pod Security rejects the pod, although it admits the Job', async () => {
      await lab.addNamespace('strict')
      await lab.kubectl(['label', 'namespace', 'strict', 'pod-security.kubernetes.io/enforce=baseline'])
      const [status, output] = await run('record', '--yes', '--agent-namespace', 'strict')
      expect([status, output]).toEqual(refusal('violates PodSecurity'))
      expect(output).toContain('--agent-namespace portolan-record')
      expect(await run('record', '--yes', '--agent-namespace', 'absent')).toEqual(refusal('absent does not exist'))
    })

    test('on more than 20 nodes, or on none', async () => {
      await Promise.all(Array.from({ length: 20 }, (_, number) => addNode(`node-${number}`, {})))
      expect(await run('record', '--yes')).toEqual(refusal('has 21 nodes'))
      expect(await run('record', '--yes', '--nodes', 'pool=none')).toEqual(refusal('matches no node'))
    })
  })

  test('Ctrl-C or SIGTERM deletes the Jobs that have not started, and the next run deletes only expired ones', async () => {
    const colleague = start('record', '--yes')
    await expect.poll(listJobs).toHaveLength(1)
    const [{ metadata, spec }] = await listJobs()
    await lab.api('PATCH', '/api/v1/nodes/a/status', { status: { nodeInfo: { kernelVersion: '6.1.0-28-amd64' } } })
    expect(await run('record', '--yes')).toEqual(refusal(`Job default/${metadata.name} already records node a`))
    await lab.api('PATCH', '/api/v1/nodes/a/status', { status: { nodeInfo: { kernelVersion: '6.12.9' } } })
    const { labels } = spec.template.metadata
    await lab.api('POST', '/apis/batch/v1/namespaces/default/jobs', {
      metadata: { name: 'leftover', labels: { 'app.kubernetes.io/name': labels['app.kubernetes.io/name'] } },
      spec: { suspend: true, activeDeadlineSeconds: 1, template: { spec: spec.template.spec } },
    })
    await expect.poll(async () => (await run('record'))[1]).toContain('It also deletes 1 expired Job')
    const own = start('record', '--yes')
    const names = async (): Promise<string[]> => (await listJobs()).map((job) => job.metadata.name)
    await expect.poll(names).toEqual([expect.stringMatching(/^portolan-/), expect.stringMatching(/^portolan-/)])
    expect(await own.stop('SIGINT')).toBe(3)
    expect(await names()).toEqual([metadata.name])
    expect(await colleague.stop('SIGTERM')).toBe(3)
    expect(await names()).toEqual([])
  })

  test('record reads Hubble Relay through a forwarded port, and creates nothing', async ({ onTestFinished }) => {
    const directory = join(lab.directory, 'relay')
    mkdirSync(directory)
    const tls = makeCertificates(directory, 'instance.hubble-relay.cilium.io')
    const relay = await startReplayServer({ address: `unix:${directory}/socket`, nodes: ['a'], tls })
    onTestFinished(() => relay.kill())
    const labels = { 'k8s-app': 'hubble-relay' }
    const containers = [{ name: 'relay', image: 'none', ports: [{ name: 'grpc', containerPort: 4245 }] }]
    const pod = await lab.addPod({ namespace: 'kube-system', name: 'hubble-relay', labels, spec: { containers } })
    pod.spawn([process.execPath, '-e', forwardToSocket, `${directory}/socket`])
    const stringData = { 'ca.crt': tls.authority, 'tls.crt': tls.clientCertificate, 'tls.key': tls.clientKey }
    const named = (name: string) => ({ apiVersion: 'v1', metadata: { namespace: 'kube-system', name } })
    await lab.apply([
      { ...named('hubble-relay-client-certs'), kind: 'Secret', stringData },
      {
        ...named('hubble-relay'),
        kind: 'Service',
        spec: { selector: labels, ports: [{ port: 443, targetPort: 'grpc' }] },
      },
    ])
    const web = await lab.addPod({ namespace: 'shop', name: 'web', labels: { app: 'web' } })
    const [status, withoutCilium] = await run('record', 'of-relay', '-n', 'shop')
    expect([status, withoutCilium]).toEqual([
      2,
      expect.stringMatching(/kube-system\/hubble-relay is not used.*Creates\s+1 Job/s),
    ])
    const spec = { hostNetwork: true, containers: [{ name: 'cilium-agent', image: 'none' }] }
    await lab.addPod({ namespace: 'kube-system', name: 'cilium', spec })
    const running = start('record', 'of-relay', '-n', 'shop')
    await expect.poll(running.output).toContain('Recording  1 node')
    const flow = {
      time: new Date().toISOString(),
      node_name: 'a',
      verdict: 'FORWARDED',
      IP: { source: web.ip, destination: '52.84.10.7' },
      l4: { TCP: { source_port: 40_000, destination_port: 443, flags: { SYN: true } } },
      source: { ID: 1, namespace: 'shop', pod_name: 'web' },
      destination: { identity: 2 },
    }
    relay.publish({ flow })
    expect(await listJobs()).toEqual([])
    expect(await running.stop('SIGINT'), running.output()).toBe(1)
    expect(running.output()).toContain('Hubble Relay kube-system/hubble-relay')
    expect(running.stdout()).toContain('52.84.10.7')
    expect(running.output()).toContain('Idle connections that were opened earlier can be missing')
    expect(running.stdout()).toContain('idle connections of web can be missing')
  })

  test('status finds a broker with TLS, names a missing permission, and refuses two brokers', async () => {
    const directory = join(lab.directory, 'tls')
    mkdirSync(directory)
    const tls = makeCertificates(directory, 'portolan-broker.portolan.svc')
    const stringData = { 'root.pem': tls.authority, 'tls.crt': tls.serverCertificate, 'tls.key': tls.serverKey }
    await lab.addNamespace('portolan')
    await lab.apply([
      { apiVersion: 'v1', kind: 'Secret', metadata: { namespace: 'portolan', name: 'tls' }, stringData },
    ])
    const install = (namespace: string, ...values: string[]) =>
      lab.hub.run(['helm', 'install', namespace, chartPath, '-n', namespace, '--create-namespace', ...values])
    await install('portolan', '--set=broker.tls.existingSecret=tls,broker.tls.caKey=root.pem,broker.readCluster=false')
    expect(await run('status')).toEqual(refusal('portolan/portolan-broker of context lab has no ready pod'))
    await startComponent(lab, 'broker')
    expect(await run('flows')).toEqual([0, expect.stringContaining('using the broker portolan/portolan-broker')])
    expect(await run('flows', '--broker', 'http://127.0.0.1:8090')).toEqual(refusal('connection refused'))
    expect(await run('ui', '--broker', '--as', 'reader')).toEqual(
      refusal('create pods/portforward in namespace portolan'),
    )
    await install('second')
    expect(await run('status')).toEqual(refusal('has several brokers'))
  })

  test('a listener on the default port gets no token, and does not replace the broker of the cluster', async () => {
    const listener = lab.hub.spawn([process.execPath, '-e', listenOnDefaultPort])
    await expect.poll(listener.stdout).toContain('listening')
    const withToken = async (words: string[], env = {}) => {
      const running = lab.hub.spawn([...portolan, ...words], {
        input: '',
        cwd: lab.directory,
        env: { PORTOLAN_TOKEN: 'of-the-user', ...env },
      })
      return [await running.ended, running.output().replace(/\s+/g, ' ')]
    }
    expect(await withToken(['status'])).toEqual(refusal('add --broker http://127.0.0.1:8090'))
    await lab.hub.run(['helm', 'uninstall', 'second', '-n', 'second'])
    expect(await withToken(['flows'])).toEqual([
      0,
      expect.stringContaining('using the broker portolan/portolan-broker'),
    ])
    expect(listener.stdout()).not.toContain('request')

    const noCluster = { KUBECONFIG: '/dev/null' }
    for (const words of [['status'], ['backup', 'saved'], ['check', '--broker']])
      expect(await withToken(words, noCluster)).toEqual(refusal('only to a broker that you name'))
    await withToken(['completion', 'bash', '--names', 'services', '--', 'portolan', 'top'], noCluster)
    expect(listener.stdout()).not.toContain('of-the-user')
    await withToken(['status', '--broker', 'http://127.0.0.1:8090'])
    await expect.poll(listener.stdout).toContain('Bearer of-the-user')
    await listener.stop()
  })
})
