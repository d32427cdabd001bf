/** Keeps one Job with a connected agent on each node, and deletes the Jobs at the end. */

import { setMaxListeners } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessageOf, Failure } from '#base/failure'
import { recordOf, recordsIn } from '#base/json'
import type { ClusterClient, ClusterReader } from '../cluster/client'
import { type ApiObject, startInformer } from '../cluster/informer'
import type { ClusterSession } from '../cluster/login'
import { isRunning, type StartProblem, startProblemOf } from '../own-pods/own-pod'
import { parseExecRefusal, type Refusal, refusalOfError } from '../own-pods/refusal'
import { leaseSeconds, recordingSelector, renderAgentJob } from './agent-job'
import { runAgentStream } from './agent-stream'
import { explainRefusal, type RefusalSetting } from './explain-refusal'
import type { JobPlan } from './plan-jobs'
import { readFailedCreate } from './read-failed-create'
import type { Recorder, RecorderHooks } from './recorder'
import { watchJoiningNodes } from './watch-joining-nodes'

export type AgentJobOptions = RecorderHooks &
  JobPlan & {
    readonly session: ClusterSession
    readonly client: ClusterClient
    readonly version: string
    readonly files: ReadonlyMap<string, string>
  }

type OwnJob = { readonly path: string; readonly uid: string; readonly createdAt: number }

const pollMs = 250
const maxRetryMs = 5000
const extendIntervalMs = 60_000
/** After this many failures in a row, a node that has never captured is not waited for. */
const maxFirstFailures = 4
/** The kubelet of a full node rejects each new pod, so such a node gets them less often. */
const rejectedRetryMs = 30_000
/** A Job's controller retries after 1, 2 and 4 s, which outlasts a passing refusal. */
const refusalPatienceMs = 10_000
const podlessPatienceMs = 35_000
const deletionTimeoutMs = 15_000

export function runAgentJobs(options: AgentJobOptions): Recorder {
  const { client, namespace, image, resources, clusterFlags, warn } = options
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
  let refusal: Failure | undefined
  const pods = startInformer(client, {
    path: `/api/v1/namespaces/${namespace}/pods`,
    labelSelector: recordingSelector,
    upsert: (pod) => podOfJob.set(jobUidOf(pod), { pod, isDeleted: false }),
    delete: (pod) => podOfJob.set(jobUidOf(pod), { pod, isDeleted: true }),
    // The agents' streams fail for the same reason, and report it.
    error: () => undefined,
  })
  const hasHadPod = (): boolean => [...ownUids].some((uid) => podOfJob.has(uid))
  const pause = (ms: number): Promise<void> => sleep(ms, undefined, { signal }).catch(() => undefined)

  async function noteRefusal(given: Refusal, refused: RefusalSetting['refused']): Promise<void> {
    refusal ??= await explainRefusal(client, given, { namespace, clusterFlags, refused })
  }

  async function createJob(node: string): Promise<OwnJob> {
    const { metadata } = await client
      .create(jobsPath, renderAgentJob({ node, image, resources }))
      .catch(async (error: unknown) => {
        const given = refusalOfError(error)
        if (given.kind === 'quota' || given.kind === 'admission-rule') await noteRefusal(given, 'pod')
        throw error
      })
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

  /** Admission can refuse the Job's controller what it has granted to the user in the dry run. */
  async function explainMissingPod(node: string, job: OwnJob): Promise<void> {
    const found = await readFailedCreate(client, { namespace, uid: job.uid })
    const waitedMs = Date.now() - job.createdAt
    if (found.kind === 'refused') {
      const isLasting = waitedMs >= refusalPatienceMs
      // A rule that has admitted the pod of another node concerns only this node. A quota is too small for all of them.
      if (isLasting && (!hasHadPod() || found.refusal.kind === 'quota')) await noteRefusal(found.refusal, 'pod')
      problems.set(node, { text: found.refusal.message, isLasting })
      return
    }
    const text =
      found.kind === 'no-event' ? 'its Job has no pod, and no Event' : 'its Job has no pod, and you may not list Events'
    const isLasting = waitedMs >= podlessPatienceMs
    problems.set(node, { text, isLasting })
    if (!isLasting || hasHadPod()) return
    const remedy =
      found.kind === 'no-event'
        ? ['No Event has a reason. Ask an administrator to check the Job controller of kube-controller-manager.']
        : [
            'An Event has the reason, but you may not list Events. Ask an administrator to run:',
            `  kubectl -n ${namespace} get events --field-selector reason=FailedCreate${clusterFlags}`,
          ]
    refusal ??= new Failure('cluster.refused', [`the Jobs in namespace ${namespace} got no pod.`, ...remedy].join('\n'))
  }

  /** Returns the running pod, or undefined if the Job has ended. */
  async function waitForPod(node: string, job: OwnJob): Promise<ApiObject | undefined> {
    for (let polls = 1; !signal.aborted; polls++) {
      const { pod, isDeleted } = podOfJob.get(job.uid) ?? {}
      if (pod !== undefined) {
        ownUids.add(pod.metadata.uid)
        if (!isDeleted && isRunning(pod)) return pod
        problems.set(node, startProblemOf(pod) ?? { text: describePending(pod), isLasting: false })
        if (isDeleted || recordOf(pod.status).phase !== 'Pending') return undefined
      } else if (polls % 20 === 0) {
        if ((await client.get(job.path)) === undefined) return undefined
        await explainMissingPod(node, job)
      }
      await pause(pollMs)
    }
    return undefined
  }

  async function record(node: string): Promise<void> {
    const backends = { node, client: withoutPodsOf(ownUids, client), post: options.createPoster() }
    let job: OwnJob | undefined
    let hasRun = false

    async function stream({ metadata: { name } }: ApiObject): Promise<string> {
      let execRefusal: Refusal | undefined
      const refused = (message: string): void => {
        execRefusal = parseExecRefusal(message)
      }
      const reason = await runAgentStream({ namespace, name }, { ...options, ...backends, signal, refused })
      if (execRefusal !== undefined) await noteRefusal(execRefusal, 'exec')
      return reason
    }

    /** Runs until the stream is lost or the Job has ended, and returns the reason. */
    async function attempt(): Promise<string | undefined> {
      if (job === undefined && (await client.get(`/api/v1/nodes/${node}`)) === undefined) {
        nodes.delete(node)
        return undefined
      }
      job ??= await createJob(node)
      const pod = await waitForPod(node, job)
      if (signal.aborted) return undefined
      hasRun ||= pod !== undefined
      if (pod !== undefined) return stream(pod)
      await deleteJob(job)
      job = undefined
      return problems.get(node)?.text ?? 'its Job has ended'
    }

    for (let failures = 1; !signal.aborted && nodes.has(node); failures++) {
      const startedAt = performance.now()
      const reason = await attempt().catch(errorMessageOf)
      if (reason === undefined || signal.aborted) return
      if (performance.now() - startedAt > 60_000) failures = 1
      const ofPod = job === undefined ? problems.get(node) : undefined
      problems.set(node, { text: reason, isLasting: failures >= maxFirstFailures, remedy: ofPod?.remedy })
      options.interrupted(node, reason)
      await pause(Math.min(hasRun ? maxRetryMs : rejectedRetryMs, pollMs * 2 ** failures))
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
    // A pod that no kubelet has taken up stays until its node returns or is deleted.
    const isEnding = (pod: ApiObject): boolean =>
      ownUids.has(String(jobUidOf(pod))) &&
      (pod.metadata.deletionTimestamp === undefined || recordOf(pod.status).startTime !== undefined)
    const hasPods = (): boolean => [...pods.objects.values()].some(isEnding)
    for (let waitedMs = 0; hasPods() && waitedMs < deletionTimeoutMs; waitedMs += pollMs) await sleep(pollMs)
  }

  const extending = setInterval(extendDeadlines, extendIntervalMs)
  const running = options.nodes.map(record)
  const joining = watchJoiningNodes({
    ...options,
    recorded: nodes,
    join(node) {
      if (signal.aborted) return
      nodes.add(node)
      problems.delete(node)
      running.push(record(node))
    },
  })
  return {
    nodes: () => [...nodes],
    problemOf: (node) => problems.get(node),
    refusal: () => refusal,
    ownUids,
    async stop() {
      stopping.abort()
      joining.close()
      clearInterval(extending)
      await Promise.all(running)
      await deleteAll()
      pods.close()
    },
  }
}

function describePending({ metadata, status }: ApiObject): string {
  return recordOf(status).startTime === undefined
    ? `its kubelet has not started pod ${metadata.name}`
    : `pod ${metadata.name} is not running`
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
