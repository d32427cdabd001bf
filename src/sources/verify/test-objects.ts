/** The objects of `policy verify`, and the two scripts that its pods run. */

import { testLabel, testNamespacePrefix, testPorts } from '#flows/packet-test'
import { mebibyte, type PodResources, type WantedLimits } from '../own-pods/pod-resources'
import type { TestDirection } from './judge-rounds'

export type OwnerReference = Readonly<Record<'apiVersion' | 'kind' | 'name' | 'uid', string>>

/** `run` tells the pods of one command from those of another. */
type Owned = { readonly run: string; readonly owner: OwnerReference }
type PodTemplate = { readonly run: string; readonly image: string; readonly resources: PodResources }

const testLabels = { [testLabel.key]: testLabel.value }
const runLabel = 'portolan.dev/verify-run'
const podLabel = 'portolan.dev/verify-pod'
const labelsOfRun = (run: string): object => ({ ...testLabels, [runLabel]: run })

export function selectorOfRun(run: string): string {
  return `${runLabel}=${run}`
}

export const testLimits: WantedLimits = { cpu: 100, memory: 128 * mebibyte }
export const testContainer = 'test'
/** After this many seconds from its creation and from that of its last pod, a later run may delete a namespace. */
export const lifetimeAnnotation = 'portolan.dev/lifetime-seconds'
/** A pod exits after this time, also if the command is killed. */
export const podLifetimeSeconds = 480
export const attemptTimeoutMs = 2000

export function renderTestNamespace(lifetimeSeconds: number): object {
  // The namespace opts out of each mesh, as its pods do.
  const labels = {
    ...testLabels,
    'pod-security.kubernetes.io/enforce': 'restricted',
    'istio-injection': 'disabled',
    'istio.io/dataplane-mode': 'none',
  }
  const annotations = { [lifetimeAnnotation]: String(lifetimeSeconds), 'linkerd.io/inject': 'disabled' }
  return { apiVersion: 'v1', kind: 'Namespace', metadata: { generateName: testNamespacePrefix, labels, annotations } }
}

/**
 * Each denied port is denied at only one end, because a connection that both ends deny proves only one of them.
 * Each direction has its own policy, because kube-router lets a rule of either direction of one policy allow both.
 */
export function renderTestPolicies(prefix: string, { run, owner }: Owned): Readonly<Record<TestDirection, object>> {
  const podSelector = { matchLabels: labelsOfRun(run) }
  const peers = [{ podSelector }]
  const portsOf = (other: number): object[] => [testPorts.control, other].map((port) => ({ protocol: 'TCP', port }))
  const specs = {
    ingress: { policyTypes: ['Ingress'], ingress: [{ from: peers, ports: portsOf(testPorts.egress) }] },
    egress: { policyTypes: ['Egress'], egress: [{ to: peers, ports: portsOf(testPorts.ingress) }] },
  }
  const render = (direction: TestDirection): object => ({
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name: `${prefix}-${direction}`, labels: labelsOfRun(run), ownerReferences: [owner] },
    spec: { podSelector, ...specs[direction] },
  })
  return { ingress: render('ingress'), egress: render('egress') }
}

/** AWS's agent lets a policy match a ClusterIP only if the Service's selector has the policy's labels, and the same ports. */
export function renderTestService(pod: string, { run, owner }: Owned): object {
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: pod, labels: labelsOfRun(run), ownerReferences: [owner] },
    spec: {
      selector: { ...labelsOfRun(run), [podLabel]: pod },
      ipFamilyPolicy: 'PreferDualStack',
      ports: Object.entries(testPorts).map(([name, port]) => ({ name: `tcp-${name}`, port })),
    },
  }
}

/**
 * The owner of a batch in an existing namespace. It starts no pod itself.
 * If the command is killed, its deadline and its TTL delete it, and the garbage collector then deletes all that it owns.
 */
export function renderOwnerJob(name: string, template: PodTemplate): object {
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name, labels: labelsOfRun(template.run) },
    spec: {
      parallelism: 0,
      backoffLimit: 0,
      activeDeadlineSeconds: podLifetimeSeconds,
      ttlSecondsAfterFinished: 0,
      template: renderPodTemplate(name, template),
    },
  }
}

/** The control's port opens last, so a reply on it proves that the other two listen. */
const serverScript = `const [, name] = process.argv
const listen = (port) => new Promise((listening) =>
  require('node:net').createServer((socket) => socket.on('error', () => {}).end(name)).listen(port, listening))
Promise.all([${testPorts.egress}, ${testPorts.ingress}].map(listen)).then(() => listen(${testPorts.control}))
process.on('SIGTERM', () => process.exit(0))
setTimeout(() => process.exit(0), ${podLifetimeSeconds * 1000})`

export function renderTestPod(name: string, pod: PodTemplate & Owned & { readonly node: string }): object {
  const { metadata, spec } = renderPodTemplate(name, pod)
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { ...metadata, name, ownerReferences: [pod.owner] },
    spec: { ...spec, nodeName: pod.node },
  }
}

function renderPodTemplate(
  name: string,
  { run, image, resources }: PodTemplate,
): { readonly metadata: object; readonly spec: object } {
  // A proxy in the pod accepts a connection that the policy then denies, so the pod opts out of each mesh.
  const meshLabels = { 'sidecar.istio.io/inject': 'false', 'istio.io/dataplane-mode': 'none' }
  return {
    metadata: {
      labels: { ...labelsOfRun(run), [podLabel]: name, ...meshLabels },
      annotations: { 'linkerd.io/inject': 'disabled' },
    },
    spec: {
      restartPolicy: 'Never',
      activeDeadlineSeconds: podLifetimeSeconds,
      terminationGracePeriodSeconds: 1,
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      tolerations: [{ operator: 'Exists' }],
      containers: [
        {
          name: testContainer,
          image,
          imagePullPolicy: 'IfNotPresent',
          command: ['node', '-e', serverScript, name],
          terminationMessagePolicy: 'FallbackToLogsOnError',
          resources,
          securityContext: {
            runAsNonRoot: true,
            runAsUser: 65_532,
            runAsGroup: 65_532,
            allowPrivilegeEscalation: false,
            readOnlyRootFilesystem: true,
            seccompProfile: { type: 'RuntimeDefault' },
            capabilities: { drop: ['ALL'] },
          },
        },
      ],
    },
  }
}

/** Prints one `Round` for each address. Only the server's own name counts as a reply. */
const clientScript = `const [, name, ...addresses] = process.argv
const attempt = (host, port) => new Promise((resolve) => {
  const socket = require('node:net').connect({ host, port })
  let isAccepted = false
  let text = ''
  const finish = (outcome) => { resolve(isAccepted && outcome !== 'replied' ? 'accepted' : outcome); socket.destroy() }
  setTimeout(() => setImmediate(finish, 'timeout'), ${attemptTimeoutMs}).unref()
  socket.on('connect', () => { isAccepted = true })
  socket.on('data', (data) => { text += data; if (text === name) finish('replied') })
  socket.on('error', (error) => finish(error.code)).on('close', () => finish('closed'))
})
async function round(host) {
  const before = await attempt(host, ${testPorts.control})
  const [egress, ingress] = await Promise.all([${testPorts.egress}, ${testPorts.ingress}].map((port) => attempt(host, port)))
  return { before, egress, ingress, after: await attempt(host, ${testPorts.control}) }
}
Promise.all(addresses.map(round)).then((rounds) => console.log(JSON.stringify(rounds)))`

export function clientCommand(server: string, addresses: readonly string[]): readonly string[] {
  return ['node', '-e', clientScript, server, ...addresses]
}
