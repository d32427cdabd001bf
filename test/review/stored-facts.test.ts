/** The `platform` line and the lines of a directory, beside the objects of a cluster that contradict them. */
import { expect, test } from 'vitest'
import { deployment } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'

const yamlOf = (...objects: readonly string[]): string => objects.map((object) => `---\n${object}\n`).join('')

const node = (labels = '', version = 'v1.34.3', address = '10.1.0.4'): string =>
  `{apiVersion: v1, kind: Node, metadata: {name: n-${address}, labels: {${labels}}}, status: {nodeInfo: {kubeletVersion: ${version}}, addresses: [{type: InternalIP, address: ${address}}]}}`

function pod(id: string, labels: string, address: string, container = 'name: main, image: x', spec = ''): string {
  const [namespace, name] = id.split('/')
  return `{apiVersion: v1, kind: Pod, metadata: {namespace: ${namespace}, name: ${name}, uid: ${name}, labels: {${labels}}}, spec: {nodeName: n-10.1.0.4, ${spec} containers: [{${container}}]}, status: {phase: Running, podIP: ${address}, conditions: [{type: Ready, status: 'True'}]}}`
}

function dnsService(id: string, selector: string, [udp, tcp] = ['53', '53']): string {
  const [namespace, name] = id.split('/')
  return `{apiVersion: v1, kind: Service, metadata: {namespace: ${namespace}, name: ${name}}, spec: {clusterIP: 10.96.0.10, selector: {${selector}}, ports: [{name: dns, port: 53, protocol: UDP, targetPort: ${udp}}, {name: dns-tcp, port: 53, targetPort: ${tcp}}]}}`
}

const apiServer = (address: string): readonly string[] => [
  '{apiVersion: v1, kind: Service, metadata: {name: kubernetes, namespace: default}, spec: {clusterIP: 10.96.0.1, ports: [{port: 443}]}}',
  `{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: kubernetes, namespace: default, labels: {kubernetes.io/service-name: kubernetes}}, addressType: IPv4, endpoints: [{addresses: [${address}]}], ports: [{name: '', port: 443}]}`,
]

const kubeDns = [
  dnsService('kube-system/kube-dns', 'k8s-app: kube-dns'),
  pod('kube-system/dns-1', 'k8s-app: kube-dns', '10.244.0.2'),
]
const onHost = (app: string, container: string): string =>
  pod(`kube-system/${app}-1`, `k8s-app: ${app}`, '10.1.0.4', container, 'hostNetwork: true,')
const calico = onHost('calico-node', "name: calico-node, image: 'calico/node:v3.31.2'")
const gkeNode = node('', 'v1.34.3-gke.100')
const plain = [node(), ...kubeDns, calico]

const openShiftLabel = 'dns.operator.openshift.io/daemonset-dns: default'
const openShiftPorts = '[{name: dns, containerPort: 5353, protocol: UDP}, {name: dns-tcp, containerPort: 5353}]'
const openShift = [
  node('node.openshift.io/os_id: rhcos'),
  dnsService('openshift-dns/dns-default', openShiftLabel, ['dns', 'dns-tcp']),
  pod('openshift-dns/dns-1', openShiftLabel, '10.244.0.2', `name: dns, image: x, ports: ${openShiftPorts}`),
]

const usualPlatform = 'platform | kind=NetworkPolicy dns=kube-system/k8s-app=kube-dns'

function mill(...lines: readonly string[]) {
  const cluster = statedCluster({ workloads: [], calls: [] })
  const access = 'policies/portolan-access.txt'
  const workloads = ['web', 'db'].map((name, at) => {
    const owner = `{apiVersion: apps/v1, kind: ReplicaSet, name: ${name}-5d8f6b94c7, controller: true}`
    const running = pod(
      `mill/${name}-5d8f6b94c7-x2x4z`,
      `app: ${name}, pod-template-hash: 5d8f6b94c7`,
      `10.244.0.1${at}`,
    )
    return `${deployment(`mill/${name}`)}---\n${running.replace('uid:', `ownerReferences: [${owner}], uid:`)}\n`
  })
  cluster.write(access, ['format 3', 'namespace mill', ...lines, ''].join('\n'))
  return {
    ...cluster,
    access: () => cluster.read(access),
    becomes: (...objects: readonly string[]) => cluster.write('cluster.yaml', workloads.join('') + yamlOf(...objects)),
    policy: (...words: string[]) => cluster.run('policy', ...words, './policies', '--from', './cluster.yaml'),
  }
}

test.each([
  [
    'AKS with LocalDNS',
    [node('kubernetes.azure.com/cluster: mc, kubernetes.azure.com/localdns-state: enabled'), ...kubeDns, calico],
    '169.254.10.11',
  ],
  ['EKS Auto Mode', [node('eks.amazonaws.com/compute-type: auto', 'v1.34.3-eks-1')], '10.96.0.10'],
  [
    'GKE with its DNS cache',
    [
      gkeNode,
      ...kubeDns,
      calico,
      onHost(
        'node-local-dns',
        "name: node-cache, image: 'k8s-dns-node-cache:1.26.4', args: [-localip, '169.254.20.10,10.96.0.10']",
      ),
    ],
    '10.96.0.10',
  ],
  ['GKE, which can have Cloud DNS', [gkeNode, ...kubeDns, calico], '169.254.169.254'],
  ['OpenShift', openShift, '5353'],
])('a DNS rule that does not fit %s fails every command, until compile renews it', async (_name, objects, lacked) => {
  const shop = mill(`${usualPlatform} cluster=unread`, 'allow mill/web -> mill/db:8080')
  shop.becomes(...plain)
  expect(await shop.policy('compile')).toMatchObject({ code: 0 })
  shop.becomes(...objects, ...apiServer('10.1.5.5'))
  const refusal = expect.stringMatching(new RegExp(`do not fit the cluster:\\s+Cluster DNS is not where.*${lacked}`))
  expect(await shop.policy('apply', '--dry-run')).toMatchObject({ code: 2, err: refusal })
  expect(await shop.policy('print')).toMatchObject({ code: 1, out: '', err: refusal })
  expect((await shop.policy('compile', '--check')).code).toBe(1)
  expect((await shop.policy('allow', 'mill/web', 'mill/db:8080')).code).toBe(1)

  expect(await shop.policy('compile')).toMatchObject({
    code: 0,
    out: expect.stringMatching(/Opens +mill\/\* → cluster DNS/),
  })
  expect(shop.access()).toContain(lacked)
  expect(await shop.policy('compile', '--check')).toMatchObject({ code: 0 })
  expect(await shop.policy('print')).toMatchObject({ code: 0, err: '' })
})

test('the first DNS rule on GKE has both resolvers, on port 53 only', async () => {
  const shop = mill()
  shop.becomes(gkeNode, ...kubeDns, calico)
  await shop.policy('compile')
  const statusOf = (server: string, ...words: string[]) => shop.evaluate('mill/deploy/web', server, ...words)
  expect(await statusOf('169.254.169.254:53', '--proto', 'udp')).toBe(0)
  expect(await statusOf('10.96.0.10:53', '--proto', 'udp')).toBe(0)
  expect(await statusOf('169.254.169.254:80')).toBe(1)
})

test('a line that was not assumed says which resolver the pods of GKE query', async () => {
  const shop = mill(usualPlatform)
  shop.becomes(gkeNode, ...kubeDns, calico)
  expect(await shop.policy('compile')).toMatchObject({ code: 0 })
  expect(shop.access()).not.toContain('169.254.169.254')
})

test('the first DNS rule on OpenShift has the number of its port, and no name', async () => {
  const shop = mill()
  shop.becomes(...openShift)
  await shop.policy('compile')
  expect(shop.access()).toContain('dns_ports=5353,5353/UDP')
})

test('a new address of the API server fails the check, and compile replaces the old one', async () => {
  const shop = mill(usualPlatform, 'allow mill/web -> api-server:443')
  shop.becomes(...plain, ...apiServer('10.1.5.5'))
  expect(await shop.policy('compile')).toMatchObject({ code: 0 })
  shop.becomes(...plain, ...apiServer('10.1.7.7'))
  const refusal = expect.stringContaining('lacks the address 10.1.7.7')
  expect(await shop.policy('apply', '--dry-run')).toMatchObject({ code: 2, err: refusal })
  expect(await shop.policy('compile')).toMatchObject({ code: 0 })
  expect(await shop.evaluate('mill/deploy/web', '10.1.7.7:443')).toBe(0)
  expect(await shop.evaluate('mill/deploy/web', '10.1.5.5:443')).toBe(1)
})

test('a new node is a conflict, and one that has gone is not', async () => {
  const shop = mill(usualPlatform, 'allow mill/web -> nodes:10250')
  const [second, third] = ['10.1.0.5', '10.1.0.6'].map((address) => node('', 'v1.34.3', address))
  shop.becomes(...plain, second)
  expect(await shop.policy('compile')).toMatchObject({ code: 0 })
  shop.becomes(...plain)
  expect(await shop.policy('compile', '--check')).toMatchObject({ code: 0 })
  shop.becomes(...plain, third)
  expect(await shop.policy('compile', '--check')).toMatchObject({ code: 1 })
})

test('a Calico tier that passes nothing on fails the line in every command, and stops no deployment', async () => {
  const shop = mill(usualPlatform)
  shop.becomes(
    ...plain,
    '{apiVersion: projectcalico.org/v3, kind: Tier, metadata: {name: guard}, spec: {order: 100, defaultAction: Deny}}',
    "{apiVersion: projectcalico.org/v3, kind: NetworkPolicy, metadata: {name: guard.fence, namespace: mill}, spec: {tier: guard, selector: 'all()', types: [Ingress]}}",
  )
  await shop.policy('compile')
  const cause = expect.stringMatching(/the\s+tier\s+guard\s+passes\s+nothing/)
  expect(await shop.policy('allow', 'mill/web', 'mill/db:8080')).toMatchObject({ code: 1, out: cause })
  expect(shop.access()).toContain('allow mill/web -> mill/db:8080')
  expect(await shop.policy('compile', '--check')).toMatchObject({ code: 1, out: cause })
  expect(await shop.policy('print')).toMatchObject({ out: expect.stringContaining('kind: NetworkPolicy'), err: cause })
})

const webhook = [
  '{apiVersion: v1, kind: Service, metadata: {name: hook, namespace: mill}, spec: {clusterIP: 10.96.0.20, selector: {app: web}, ports: [{port: 443, targetPort: 8080}]}}',
  '{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: hook}, webhooks: [{name: v.example.org, admissionReviewVersions: [v1], sideEffects: None, clientConfig: {service: {name: hook, namespace: mill}, caBundle: eA==}, rules: [{apiGroups: [example.org], apiVersions: [v1], operations: [CREATE], resources: [things]}]}]}',
]

test.each(['k8s-app', 'app'])('api-server includes a Konnectivity agent with the label %s', async (key) => {
  const shop = mill(usualPlatform, 'allow api-server -> mill/web:8080')
  const cluster = [...plain, ...apiServer('10.1.5.5'), ...webhook]
  const isReported = async () =>
    (await shop.run('check', '--from', './cluster.yaml', '--from', './policies')).out.includes(
      'api-backend-unreachable',
    )
  shop.becomes(...cluster)
  expect([(await shop.policy('compile')).code, await isReported()]).toEqual([0, false])

  shop.becomes(...cluster, pod('kube-system/agent-1', `${key}: konnectivity-agent`, '10.244.0.3'))
  expect([(await shop.policy('compile', '--check')).code, await isReported()]).toEqual([1, true])
  expect([(await shop.policy('compile')).code, await isReported()]).toEqual([0, false])
  expect(await shop.evaluate('kube-system/agent-1', 'mill/deploy/web:8080')).toBe(0)
})
