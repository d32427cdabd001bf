/** Creates the objects of one batch of `policy verify`, as many pods as the quota admits, and deletes them again. */

import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { recordOf, recordsIn } from '#base/json'
import { once } from '#base/memoize'
import type { ClusterClient } from '../cluster/client'
import { type ApiObject, listObjects } from '../cluster/informer'
import { isRunning, startProblemOf } from '../own-pods/own-pod'
import { createAdmitted } from '../own-pods/pod-resources'
import { type Refusal, refusalOfError } from '../own-pods/refusal'
import { explainTestRefusal, type TestPlace } from './explain-refusal'
import type { TestDirection } from './judge-rounds'
import type { WantedPod } from './plan-batch'
import {
  type OwnerReference,
  renderOwnerJob,
  renderTestPod,
  renderTestPolicies,
  renderTestService,
  selectorOfRun,
  testLimits,
} from './test-objects'

export type BatchSetting = TestPlace & {
  readonly client: ClusterClient
  /** The value of the label that tells the pods of this command from those of another. */
  readonly run: string
  /** Set if the namespace belongs to the test. Otherwise each batch gets a Job as its owner. */
  readonly namespaceOwner: OwnerReference | undefined
  readonly image: string
  readonly createsServices: boolean
  readonly signal: AbortSignal
}

export type TestPod = WantedPod & {
  readonly name: string
  readonly addresses: readonly string[]
  /** Those of the Service that selects only this pod. */
  readonly clusterIPs: readonly string[]
  /** Why the cluster has refused that Service. */
  readonly serviceRefusal: Refusal | undefined
  readonly object: ApiObject
}

export type FailedPod = WantedPod & { readonly problem: string }

export type Batch = {
  /** Resolves when each pod runs or has failed. A wanted pod that is in neither list did not fit the quota. */
  readonly start: (
    wanted: readonly WantedPod[],
  ) => Promise<{ readonly running: readonly TestPod[]; readonly failed: readonly FailedPod[] }>
  /** `start` has created both policies. */
  readonly deletePolicy: (direction: TestDirection) => Promise<void>
  readonly createPolicy: (direction: TestDirection) => Promise<void>
  /** Also waits for the pods to end, which frees their quota. */
  readonly remove: () => Promise<void>
}

type CreatedPod = Omit<TestPod, 'addresses' | 'object'>
type RefusedPod = WantedPod & { readonly refusal: Refusal }
type Creation = { readonly created: readonly CreatedPod[]; readonly refused: readonly RefusedPod[] }
type CreatedService = { readonly clusterIPs: readonly string[]; readonly refusal?: Refusal }

const startTimeoutMs = 150_000
/** A kubelet that works writes a pod's status within seconds, also while it pulls the image. */
const kubeletTimeoutMs = 45_000
/** A namespace refuses pods until controllers have given it a service account, and have counted the usage of its quota. */
const refusalPatienceMs = 10_000
const deletionTimeoutMs = 15_000
const pollMs = 500

export function openBatch(setting: BatchSetting): Batch {
  const { client, namespace, run, image, signal } = setting
  const prefix = `portolan-verify-${randomBytes(3).toString('hex')}`
  const core = `/api/v1/namespaces/${namespace}`
  const limits = { namespace, wanted: testLimits }
  const servicePaths: string[] = []
  /** The Job, or else the pods. */
  const podPaths: string[] = []
  const policies = `/apis/networking.k8s.io/v1/namespaces/${namespace}/networkpolicies`
  const ownerOf = once(createOwner)

  async function createOwner(): Promise<OwnerReference> {
    if (setting.namespaceOwner !== undefined) return setting.namespaceOwner
    const jobs = `/apis/batch/v1/namespaces/${namespace}/jobs`
    const admission = await createAdmitted(client, limits, (resources) =>
      client.create(jobs, renderOwnerJob(prefix, { run, image, resources })),
    )
    if (admission.kind === 'refused') throw explainTestRefusal(admission.refusal, 'Job', setting)
    podPaths.push(`${jobs}/${prefix}`)
    return { apiVersion: 'batch/v1', kind: 'Job', name: prefix, uid: String(recordOf(admission.created.metadata).uid) }
  }

  async function createPolicy(direction: TestDirection): Promise<void> {
    const policy = renderTestPolicies(prefix, { run, owner: await ownerOf() })[direction]
    await client.create(policies, policy).catch((error: unknown) => {
      throw explainTestRefusal(refusalOfError(error), 'NetworkPolicies', setting)
    })
  }

  /** Repeats a refusal that can pass, until `deadline`. */
  async function retry<Result extends { readonly refusal?: Refusal | undefined }>(
    deadline: number,
    attempt: () => Promise<Result>,
  ): Promise<Result> {
    for (; ; await sleep(pollMs)) {
      const result = await attempt()
      const kind = result.refusal?.kind
      const mayPass = kind === 'quota' || kind === 'other' || kind === 'webhook-unavailable'
      if (!mayPass || performance.now() > deadline || signal.aborted) return result
    }
  }

  async function createService(name: string, owner: OwnerReference): Promise<CreatedService> {
    try {
      const { spec } = await client.create(`${core}/services`, renderTestService(name, { run, owner }))
      servicePaths.push(`${core}/services/${name}`)
      const { clusterIPs } = recordOf(spec)
      return { clusterIPs: Array.isArray(clusterIPs) ? clusterIPs.map(String) : [] }
    } catch (error) {
      return { clusterIPs: [], refusal: refusalOfError(error) }
    }
  }

  async function createPod(name: string, node: string, owner: OwnerReference): Promise<{ readonly refusal?: Refusal }> {
    const admission = await createAdmitted(client, limits, (resources) =>
      client.create(`${core}/pods`, renderTestPod(name, { run, image, resources, owner, node })),
    )
    if (admission.kind === 'refused') return admission
    if (setting.namespaceOwner !== undefined) podPaths.push(`${core}/pods/${name}`)
    return {}
  }

  /** Stops at a full quota. The first two pods must fit, because they are the least that can test anything. */
  async function createPods(wanted: readonly WantedPod[], owner: OwnerReference): Promise<Creation> {
    const created: CreatedPod[] = []
    const refused: RefusedPod[] = []
    const serviceDeadline = performance.now() + refusalPatienceMs
    let podDeadline: number | undefined
    for (const [at, pod] of wanted.entries()) {
      if (signal.aborted) break
      const name = `${prefix}-${at}`
      const hasPair = created.length >= 2
      // The Service comes first, so that each node's proxy and an installed broker know it at the first attempt.
      const service: CreatedService =
        pod.role === 'server' && setting.createsServices
          ? await retry(hasPair ? 0 : serviceDeadline, () => createService(name, owner))
          : { clusterIPs: [] }
      if (service.refusal?.kind === 'quota' && hasPair && created.some(({ clusterIPs }) => clusterIPs.length > 0)) break
      podDeadline ??= performance.now() + refusalPatienceMs
      const { refusal } = await retry(hasPair ? 0 : podDeadline, () => createPod(name, pod.node, owner))
      if (refusal === undefined)
        created.push({ ...pod, name, clusterIPs: service.clusterIPs, serviceRefusal: service.refusal })
      else if (refusal.kind !== 'quota') refused.push({ ...pod, refusal })
      else if (hasPair || signal.aborted) break
      else throw explainTestRefusal(refusal, 'pods', setting)
    }
    return { created, refused }
  }

  const listPods = async (): Promise<readonly ApiObject[]> =>
    (await listObjects(client, { path: `${core}/pods`, labelSelector: selectorOfRun(run) }))?.items ?? []

  async function waitForPods(created: readonly CreatedPod[]): Promise<readonly (TestPod | FailedPod)[]> {
    const startedAt = performance.now()
    for (; ; await sleep(pollMs)) {
      const objects = new Map((await listPods()).map((object) => [object.metadata.name, object]))
      const states = created.map((pod) => stateOf(pod, objects.get(pod.name), performance.now() - startedAt))
      if (signal.aborted || states.every((state) => state !== undefined)) return states.flatMap((state) => state ?? [])
    }
  }

  return {
    createPolicy,
    deletePolicy: async (direction) => void (await client.remove(`${policies}/${prefix}-${direction}`)),
    async start(wanted) {
      const owner = await ownerOf()
      for (const direction of ['ingress', 'egress'] as const) await createPolicy(direction)
      const { created, refused } = await createPods(wanted, owner)
      const [first] = refused
      // A rule that admits some of the pods concerns only the nodes of the others.
      if (first !== undefined && created.length === 0 && !signal.aborted)
        throw explainTestRefusal(first.refusal, 'pods', setting)
      const states = await waitForPods(created)
      return {
        running: states.filter((state) => 'object' in state),
        failed: [
          ...refused.map(({ refusal, ...pod }) => ({ ...pod, problem: `its pod was refused: ${refusal.message}` })),
          ...states.filter((state) => 'problem' in state),
        ],
      }
    },
    async remove() {
      // If a Service and its pod go together, the endpoint controllers update what is gone, and log warning Events.
      await Promise.allSettled(servicePaths.map(client.remove))
      await Promise.all(podPaths.map(client.remove))
      // A pod that no kubelet has taken up stays until its node returns or is deleted.
      const isEnding = ({ metadata, status }: ApiObject): boolean =>
        metadata.deletionTimestamp === undefined || recordOf(status).startTime !== undefined
      const deadline = performance.now() + deletionTimeoutMs
      while ((await listPods()).some(isEnding) && performance.now() < deadline) await sleep(pollMs)
    },
  }
}

/** Undefined while the pod can still start. */
function stateOf(pod: CreatedPod, object: ApiObject | undefined, waitedMs: number): TestPod | FailedPod | undefined {
  const failed = (problem: string): FailedPod => ({ node: pod.node, role: pod.role, problem })
  if (object === undefined) return failed('its pod was deleted')
  const { podIPs, startTime } = recordOf(object.status)
  const addresses = recordsIn(podIPs).map(({ ip }) => String(ip))
  if (isRunning(object) && addresses.length > 0) return { ...pod, addresses, object }
  const { text = `it was still pending after ${startTimeoutMs / 1000} s`, isLasting = false } =
    startProblemOf(object) ?? {}
  if (isLasting || waitedMs > startTimeoutMs) return failed(`its pod did not start: ${text}`)
  return startTime === undefined && waitedMs > kubeletTimeoutMs
    ? failed(`its kubelet did not start its pod within ${kubeletTimeoutMs / 1000} s`)
    : undefined
}
