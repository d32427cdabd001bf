/** The Job in which `portolan record` runs the agent of one node, and the two scripts that its container runs. */

import { recordOf } from '#base/json'
import { mebibyte, type PodResources, type WantedLimits } from '../own-pods/pod-resources'
import { containerPatienceMs, heartbeatFile, scratchDirectory, stopSocket } from './agent-messages'

/** `--start all` skips a namespace with the name label of the chart, so this one differs. */
export const recordingLabels = { 'app.kubernetes.io/name': 'portolan-record' } as const
export const recordingSelector = Object.entries(recordingLabels).flat().join('=')
export const agentContainer = 'agent'
export const agentCapabilities = ['BPF', 'NET_ADMIN', 'PERFMON'] as const

export const agentLimits: WantedLimits = { cpu: 250, memory: 512 * mebibyte }

/** A Job ends this long after the command last extended its deadline. That removes one whose container never starts. */
export const leaseSeconds = 480

const stopAgentScript = `const stopAgent = (then) =>
  require('node:net').connect('${stopSocket}').on('error', () => {}).on('close', then).resume()`

/** The container's main process. It exits when the heartbeats end, and the Job's TTL then removes everything. */
const waitScript = `${stopAgentScript}
const started = Date.now()
const lastHeartbeat = () => require('node:fs').statSync('${heartbeatFile}', { throwIfNoEntry: false })?.mtimeMs ?? started
setInterval(() => Date.now() - lastHeartbeat() > ${containerPatienceMs} && process.exit(0), 1000)
process.on('SIGTERM', () => stopAgent(() => process.exit(0)))`

/** Runs through exec. It ends the agent of a lost stream, reads an `AgentDelivery`, unpacks it and starts the agent. */
const loadScript = `${stopAgentScript}
const fs = require('node:fs')
const path = require('node:path')
fs.writeFileSync('${heartbeatFile}', '')
let text = ''
function read(chunk) {
  text += chunk
  if (!chunk.endsWith('\\n')) return
  process.stdin.off('data', read)
  const delivery = JSON.parse(text)
  text = ''
  const files = JSON.parse(require('node:zlib').gunzipSync(Buffer.from(delivery.files, 'base64')))
  for (const [name, content] of Object.entries(files)) {
    const file = path.join('${scratchDirectory}', name)
    fs.mkdirSync(path.dirname(file), { recursive: true })
    fs.rmSync(file, { force: true })
    fs.writeFileSync(file, content, 'base64')
  }
  require('${scratchDirectory}/agent.cjs').runCopiedAgent(delivery)
}
stopAgent(() => {
  process.stdin.setEncoding('utf8').on('data', read)
  console.log(JSON.stringify({ kind: 'loader', architecture: process.arch }))
})`

export const loadCommand = ['node', '-e', loadScript] as const

export type AgentPlace = { readonly node: string; readonly image: string; readonly resources: PodResources }

export function renderAgentJob(place: AgentPlace): object {
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { generateName: 'portolan-record-', labels: recordingLabels },
    spec: {
      backoffLimit: 0,
      activeDeadlineSeconds: leaseSeconds,
      ttlSecondsAfterFinished: 0,
      template: { metadata: { labels: recordingLabels }, spec: renderPodSpec(place) },
    },
  }
}

/** Admission tests a Job's template only when the pod is created, so a dry run needs the pod itself. */
export function renderPodOfJob(job: Readonly<Record<string, unknown>>): object {
  const { name, uid } = recordOf(job.metadata)
  const { metadata, spec } = recordOf(recordOf(job.spec).template)
  const ownerReferences = [{ apiVersion: 'batch/v1', kind: 'Job', name, uid, controller: true }]
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { ...recordOf(metadata), generateName: `${name}-`, ownerReferences },
    spec,
  }
}

function renderPodSpec({ node, image, resources }: AgentPlace): object {
  return {
    nodeName: node,
    hostNetwork: true,
    restartPolicy: 'Never',
    terminationGracePeriodSeconds: 5,
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    tolerations: [{ operator: 'Exists' }],
    containers: [
      {
        name: agentContainer,
        image,
        imagePullPolicy: 'IfNotPresent',
        command: ['node', '-e', waitScript],
        terminationMessagePolicy: 'FallbackToLogsOnError',
        resources,
        securityContext: {
          // Kubernetes grants added capabilities only to uid 0.
          runAsUser: 0,
          runAsGroup: 0,
          allowPrivilegeEscalation: false,
          readOnlyRootFilesystem: true,
          seccompProfile: { type: 'RuntimeDefault' },
          // The default SELinux type for containers denies bpf(2).
          seLinuxOptions: { type: 'spc_t' },
          capabilities: { drop: ['ALL'], add: agentCapabilities },
        },
        volumeMounts: [{ name: 'scratch', mountPath: scratchDirectory }],
      },
    ],
    volumes: [{ name: 'scratch', emptyDir: {} }],
  }
}
