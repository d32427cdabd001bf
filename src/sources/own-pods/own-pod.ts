/** What the pods of `record` and `policy verify` have in common: their image, their nodes, and why one does not start. */

import { badArgument } from '#base/failure'
import { recordOf, recordsIn } from '#base/json'
import { escapeControlCharacters } from '#base/text'
import { fargateLabel, virtualNodeLabel, windowsLabel } from '#objects/model/platforms'
import type { ClusterClient } from '../cluster/client'
import { type ApiObject, listObjects } from '../cluster/informer'

/** The pods need only `node` on the PATH. */
export const defaultNodeImage = 'docker.io/library/node:24.24.0-trixie-slim'

export type ClusterNode = {
  readonly name: string
  readonly labels: Readonly<Record<string, unknown>>
  /** As Kubernetes names it, such as `amd64`. Empty if the node does not report it. */
  readonly architecture: string
  readonly kernelVersion: string
  readonly isReady: boolean
}

/** `selector` is a label selector, which the API server evaluates. Throws if no node matches. */
export async function listNodes(client: ClusterClient, selector: string | undefined): Promise<readonly ClusterNode[]> {
  const list = await listObjects(client, { path: '/api/v1/nodes', labelSelector: selector })
  const nodes = (list?.items ?? []).map(parseNode)
  if (nodes.length > 0) return nodes
  throw badArgument(
    selector === undefined
      ? `context ${client.context} has no nodes`
      : `--nodes ${selector} matches no node; see their labels with kubectl get nodes --show-labels`,
  )
}

export function parseNode({ metadata, status }: ApiObject): ClusterNode {
  const { nodeInfo, conditions } = recordOf(status)
  const labels = recordOf(metadata.labels)
  return {
    name: metadata.name,
    labels,
    architecture: String(recordOf(nodeInfo).architecture || (labels['kubernetes.io/arch'] ?? '')),
    kernelVersion: String(recordOf(nodeInfo).kernelVersion ?? ''),
    isReady: recordsIn(conditions).some((condition) => condition.type === 'Ready' && condition.status === 'True'),
  }
}

/** Returns the label that shows that the node runs no Linux pod that is bound to it by name, as `KEY=VALUE`. */
export function podlessLabelOf({ labels }: ClusterNode): string | undefined {
  return [windowsLabel, virtualNodeLabel, fargateLabel].find(([key, value]) => labels[key] === value)?.join('=')
}

export type StartProblem = {
  readonly text: string
  /** The kubelet does not overcome it by waiting. */
  readonly isLasting: boolean
  readonly remedy?: string | undefined
}

/** The kubelet retries a failed pull at once, and reports ImagePullBackOff from the second failure on. */
const lastingReasons = ['ImagePullBackOff', 'ErrImageNeverPull', 'InvalidImageName', 'CreateContainerConfigError']

/** Returns why the pod's container is not running, as far as its status shows. */
export function startProblemOf(pod: ApiObject): StartProblem | undefined {
  const status = recordOf(pod.status)
  const { waiting, terminated } = recordOf(recordsIn(status.containerStatuses)[0]?.state)
  const { reason, message, exitCode } = recordOf(waiting ?? terminated ?? status)
  if (typeof reason !== 'string') return undefined
  const detail = message ?? (exitCode === undefined ? undefined : `exit status ${exitCode}`)
  return {
    text: escapeControlCharacters(detail === undefined ? reason : `${reason}: ${String(detail).trim().slice(0, 500)}`),
    isLasting: status.phase === 'Failed' || lastingReasons.includes(reason),
    remedy: remedyOfReason(reason),
  }
}

function remedyOfReason(reason: string): string | undefined {
  if (reason.includes('Image')) return 'Pass an image with Node.js 20 or later that the nodes can pull to --image.'
  // The kubelet rejects a pod with a reason such as OutOfpods or OutOfcpu.
  return reason.startsWith('OutOf') ? 'Make room for one more pod on each full node.' : undefined
}

export function isRunning(pod: ApiObject): boolean {
  return recordOf(pod.status).phase === 'Running' && pod.metadata.deletionTimestamp === undefined
}
