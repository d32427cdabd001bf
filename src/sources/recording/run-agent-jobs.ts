/** Keeps one Job with a connected agent on each node, and deletes the Jobs at the end. */

import { setMaxListeners } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessageOf } from '#base/failure'
import { recordOf, recordsIn } from '#base/json'
import type { ClusterClient, ClusterReader } from '../cluster/client'
import { type ApiObject, startInformer } from '../cluster/informer'
import type { ClusterSession } from '../cluster/login'
import { isRunning, type StartProblem, startProblemOf } from '../own-pods/own-pod'
import { leaseSeconds, recordingSelector, renderAgentJob } from './agent-job'
import { runAgentStream } from './agent-stream'
import type { Recorder, RecorderHooks } from './recorder'

export type AgentJobOptions = RecorderHooks & {
  readonly session: ClusterSession
  readonly client: ClusterClient
  readonly namespace: string
  readonly nodes: readonly string[]
  readonly image: string
  readonly clusterFlags: string
  readonly version: string
  readonly files: ReadonlyMap<string, string>
}

type OwnJob = { readonly path: string; readonly uid: string; readonly createdAt: number }

const pollMs = 250
const maxRetryMs = 5000
const extendIntervalMs = 60_000
/** After this many failures in a row, a node that has never captured is given up. */
const maxFirstFailures = 4
const deletionTimeoutMs = 15_000

export function runAgentJobs(options: AgentJobOptions): Recorder {
  const { client, namespace, image, warn } = options
  const jobsPath = `/apis/batch/v1/namespaces/${namespace}/jobs`
  const stopping = new AbortController()
  const { signal } = stopping
  setMaxListeners(0, signal)
  const nodes = new Set(options.nodes)
  const jobs = new Set<OwnJob>()
  const ownUids = new Set<string>()
  const problems = new Map<string, StartProblem>()
  /** The last state of each pod, by the UID of its Job. A Job's TTL deletes a failed pod at once. */
  const podOfJob = new Map<unknown, { readonly pod: ApiObject; readonly isDeleted: boolean }>()
  const pods = startInformer(client, {
    path: `/api/v1/namespaces/${namespace}/pods`,
    labelSelector: recordingSelector,
    upsert: (pod) => podOfJob.set(jobUidOf(pod), { pod, isDeleted: false }),
    delete: (pod) => podOfJob.set(jobUidOf(pod), { pod, isDeleted: true }),
    // The agents' streams fail for the same reason, and report it.
    error: () => undefined,
  })
  const pause = (ms: number): Promise<void> => sleep(ms, undefined, { signal }).catch(() => undefined)

  async function createJob(node: string): Promise<OwnJob> {
    const { metadata } = await client.create(jobsPath, renderAgentJob({ node, image }))
    const { name, uid } = recordOf(metadata)
    const job = { path: `${jobsPath}/${name}`, uid: String(uid), createdAt: Date.now() }
    ownUids.add(job.uid)
    jobs.add(job)
    return job
  }

  async function deleteJob(job: OwnJob): Promise<void> {
    await client.remove(job.path)
    jobs.delete(job)
  }

  /** Returns the running pod, or undefined if the Job has ended. */
  async function waitForPod(node: string, job: OwnJob): Promise<ApiObject | undefined> {
    for (let polls = 1; !signal.aborted; polls++) {
      const { pod, isDeleted } = podOfJob.get(job.uid) ?? {}
      if (pod !== undefined) {
        ownUids.add(pod.metadata.uid)
        if (!isDeleted && isRunning(pod)) return pod
        problems.set(node, startProblemOf(pod) ?? { text: `pod ${pod.metadata.name} is not running`, isLasting: false })
        if (isDeleted || recordOf(pod.status).phase !== 'Pending') return undefined
      } else if (polls % 20 === 0) {
        if ((await client.get(job.path)) === undefined) return undefined
        const text = `its Job has no pod; see kubectl -n ${namespace} describe job ${job.path.split('/').at(-1)}${options.clusterFlags}`
        problems.set(node, { text, isLasting: false })
      }
      await pause(pollMs)
    }
    return undefined
  }

  async function record(node: string): Promise<void> {
    const backends = { node, client: withoutPodsOf(ownUids, client), post: options.createPoster() }
    let job: OwnJob | undefined

    /** Runs until the stream is lost or the Job has ended, and returns the reason. */
    async function attempt(): Promise<string | undefined> {
      if (job === undefined && (await client.get(`/api/v1/nodes/${node}`)) === undefined) {
        nodes.delete(node)
        return undefined
      }
      job ??= await createJob(node)
      const pod = await waitForPod(node, job)
      if (signal.aborted) return undefined
      if (pod !== undefined)
        return runAgentStream({ namespace, name: pod.metadata.name }, { ...options, ...backends, signal })
      await deleteJob(job)
      job = undefined
      return problems.get(node)?.text ?? 'its Job has ended'
    }

    for (let failures = 1; !signal.aborted && nodes.has(node); failures++) {
      const startedAt = performance.now()
      const reason = await attempt().catch(errorMessageOf)
      if (reason === undefined || signal.aborted) return
      if (performance.now() - startedAt > 60_000) failures = 1
      problems.set(node, { text: reason, isLasting: failures >= maxFirstFailures })
      options.interrupted(node, reason)
      await pause(Math.min(maxRetryMs, pollMs * 2 ** failures))
    }
  }

  /** A failure needs no retry, because the deadline is several intervals away. */
  function extendDeadlines(): void {
    for (const { path, createdAt } of jobs) {
      const activeDeadlineSeconds = Math.max(0, Math.ceil((Date.now() - createdAt) / 1000)) + leaseSeconds
      client.patch(path, { spec: { activeDeadlineSeconds } }).catch(() => undefined)
    }
  }

  async function deleteAll(): Promise<void> {
    const errors = await Promise.all([...jobs].map((job) => deleteJob(job).catch((error: unknown) => error)))
    const error = errors.find((one) => one !== undefined)
    if (error !== undefined)
      return warn(
        `the Jobs in namespace ${namespace} were not deleted, and end by themselves: ${errorMessageOf(error)}`,
      )
    const hasPods = (): boolean => [...pods.objects.values()].some((pod) => ownUids.has(String(jobUidOf(pod))))
    for (let waitedMs = 0; hasPods() && waitedMs < deletionTimeoutMs; waitedMs += pollMs) await sleep(pollMs)
  }

  const extending = setInterval(extendDeadlines, extendIntervalMs)
  const running = options.nodes.map(record)
  return {
    nodes: () => [...nodes],
    problemOf: (node) => problems.get(node),
    ownUids,
    async stop() {
      stopping.abort()
      clearInterval(extending)
      await Promise.all(running)
      await deleteAll()
      pods.close()
    },
  }
}

function jobUidOf(pod: object): unknown {
  return recordsIn(recordOf(recordOf(pod).metadata).ownerReferences)[0]?.uid
}

/** Hides the pods of these Jobs from the agents, so that the record does not have them as a workload. */
function withoutPodsOf(jobUids: ReadonlySet<string>, client: ClusterClient): ClusterReader {
  const isOther = (object: object): boolean => !jobUids.has(String(jobUidOf(object)))
  return {
    signal: client.signal,
    async get(path) {
      const response = await client.get(path)
      return response?.kind === 'PodList' ? { ...response, items: recordsIn(response.items).filter(isOther) } : response
    },
    watch: (path, stream) =>
      client.watch(path, { ...stream, event: (type, object) => isOther(object) && stream.event(type, object) }),
  }
}
