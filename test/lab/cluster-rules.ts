/** Admission rules, limits and faulty nodes, as clusters have them. Each one is removed when its test ends. */
import { onTestFinished } from 'vitest'
import type { Json } from './control-plane'
import { eventually } from './eventually'
import type { Lab } from './lab'
import { watchObjects } from './watch-objects'

type Rule = {
  readonly resource: 'namespaces' | 'pods' | 'pods/exec'
  readonly expression: string
  readonly message: string
}

const avoidsHostNetwork = '!has(object.spec.hostNetwork) || !object.spec.hostNetwork'

/** They imitate policy engines and platforms with the API server's own admission policies. */
const rules = {
  'namespace-label': {
    resource: 'namespaces',
    expression: "has(object.metadata.labels) && 'team' in object.metadata.labels",
    message: 'each namespace must have the label team',
  },
  'no-bare-pods': {
    resource: 'pods',
    expression: 'has(object.metadata.ownerReferences)',
    message: 'each pod must have an owner',
  },
  'no-exec': { resource: 'pods/exec', expression: 'false', message: 'exec is turned off in this cluster' },
  'no-host-network': {
    resource: 'pods',
    expression: avoidsHostNetwork,
    message: 'no namespace may use the host network',
  },
  // OpenShift admits a pod for an administrator, and not for the Job's controller.
  'user-only': {
    resource: 'pods',
    expression: `request.userInfo.username == 'operator' || ${avoidsHostNetwork}`,
    message: 'this account may not use the host network',
  },
  'own-registry': {
    resource: 'pods',
    expression: "object.spec.containers.all(one, one.image.startsWith('registry.example.com/'))",
    message: 'images must come from registry.example.com',
  },
} as const satisfies Record<string, Rule>

/** Resolves when the rule is enforced. */
export async function addRule(lab: Lab, name: keyof typeof rules): Promise<void> {
  const { resource, expression, message }: Rule = rules[name]
  const group = '/apis/admissionregistration.k8s.io/v1'
  const operations = [resource === 'pods/exec' ? 'CONNECT' : 'CREATE']
  await lab.api('POST', `${group}/validatingadmissionpolicies`, {
    metadata: { name },
    spec: {
      matchConstraints: {
        resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], operations, resources: [resource] }],
      },
      validations: [{ expression, message, reason: 'Forbidden' }],
    },
  })
  await lab.api('POST', `${group}/validatingadmissionpolicybindings`, {
    metadata: { name },
    spec: { policyName: name, validationActions: ['Deny'] },
  })
  const metadata = { name: 'probe' }
  const probes = {
    namespaces: () => lab.api('POST', '/api/v1/namespaces?dryRun=All', { metadata }),
    pods: () =>
      lab.api('POST', '/api/v1/namespaces/kube-public/pods?dryRun=All', {
        metadata,
        spec: { hostNetwork: true, containers: [{ name: 'main', image: 'none' }] },
      }),
    'pods/exec': () => lab.api('POST', '/api/v1/namespaces/kube-public/pods/probe/exec?command=true&stdout=true'),
  }
  const isEnforced = (): Promise<boolean> =>
    probes[resource]().then(
      () => false,
      (error) => String(error).includes(message),
    )
  onTestFinished(async () => {
    await lab.api('DELETE', `${group}/validatingadmissionpolicybindings/${name}`)
    await lab.api('DELETE', `${group}/validatingadmissionpolicies/${name}`)
    await eventually(`the end of the rule ${name}`, async () => !(await isEnforced()))
  })
  await eventually(`the rule ${name}`, isEnforced)
}

export const limitRange = {
  metadata: { name: 'containers' },
  spec: {
    limits: [
      {
        type: 'Container',
        min: { cpu: '10m', memory: '16Mi' },
        defaultRequest: { cpu: '100m', memory: '128Mi' },
        default: { cpu: '500m', memory: '512Mi' },
      },
    ],
  },
}

/** Resolves when the quota is enforced. */
export async function addQuota(lab: Lab, namespace: string, hard: Readonly<Record<string, string>>): Promise<void> {
  const path = `/api/v1/namespaces/${namespace}/resourcequotas`
  await lab.api('POST', path, { metadata: { name: 'team' }, spec: { hard } })
  await eventually('the usage of the quota', async () => (await lab.api('GET', `${path}/team`)).status.used ?? false)
}

/** Adds Node objects without a machine, so their pods stay pending. */
export async function addNodes(lab: Lab, names: readonly string[], { isReady = true } = {}): Promise<void> {
  for (const name of names) {
    await lab.api('POST', '/api/v1/nodes', {
      metadata: { name, labels: { 'kubernetes.io/hostname': name } },
      status: { conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }] },
    })
    onTestFinished(() => lab.api('DELETE', `/api/v1/nodes/${name}`))
  }
}

/** Adds nodes that reject each pod, as a kubelet with its maximum of pods does. */
export async function addFullNodes(lab: Lab, names: readonly string[]): Promise<void> {
  await addNodes(lab, names)
  const watching = new AbortController()
  onTestFinished(() => watching.abort())
  const rejectPod = ({ metadata, spec, status }: Json, isDeleted: boolean): void => {
    if (isDeleted || !names.includes(spec.nodeName) || status.phase !== 'Pending') return
    const rejected = { status: { phase: 'Failed', reason: 'OutOfpods', message: 'the node has no room' } }
    // The pod can have been deleted meanwhile.
    lab.api('PATCH', `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}/status`, rejected).catch(() => {})
  }
  await watchObjects(lab, '/api/v1/pods', rejectPod, watching.signal)
}

/** Collects the pods that are created from now on, until the test ends. */
export async function collectPods(lab: Lab, namePrefix: string): Promise<() => readonly Json[]> {
  const pods = new Map<string, Json>()
  const watching = new AbortController()
  onTestFinished(() => watching.abort())
  let isListed = false
  const collect = (pod: Json): void => {
    if (isListed && pod.metadata.name.startsWith(namePrefix) && pod.metadata.deletionTimestamp === undefined)
      pods.set(pod.metadata.uid, pod)
  }
  await watchObjects(lab, '/api/v1/pods', collect, watching.signal)
  isListed = true
  return () => [...pods.values()]
}

/** Binds a role for the whole cluster to the user of that name. Each rule is `VERBS RESOURCES`, with commas. */
export async function addUser(lab: Lab, name: string, permissions: readonly string[]): Promise<void> {
  const rules = permissions.map((line) => {
    const [verbs = '', resources = ''] = line.split(' ')
    return { apiGroups: ['*'], verbs: verbs.split(','), resources: resources.split(',') }
  })
  await lab.api('POST', '/apis/rbac.authorization.k8s.io/v1/clusterroles', { metadata: { name }, rules })
  await lab.kubectl(['create', 'clusterrolebinding', name, `--clusterrole=${name}`, `--user=${name}`])
}
