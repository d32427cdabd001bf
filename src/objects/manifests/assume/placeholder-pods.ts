/** Creates the pods of workloads whose pods are not in the input, named and labeled as their controllers would. */
import { compareText, joinWithLimit, pluralize } from '#base/text'
import type { ClusterDraft } from '#objects/manifests/draft'
import { manifestFinding } from '#objects/manifests/findings'
import type { Workload } from '#objects/manifests/kinds/workload'
import type { Writable } from '#objects/manifests/kinds/writable'
import { keyOf, locationOf } from '#objects/model/meta'
import type { ClusterNode } from '#objects/model/node'
import type { Pod } from '#objects/model/pod'
import { findWorkloadsWithPods } from './find-owned'
import { namePlaceholderPod } from './placeholder-names'
import { canScheduleOnNode, daemonTolerations, parsePlacement } from './scheduling'

/** Kubernetes supports at most 150,000 pods per cluster. */
const maxPods = 150_000

/**
 * Creates placeholder pods for workloads that have none in the input. Must run after nodes are known, because of
 * DaemonSets. A workload with a status gets none in live input, if it cannot create any, or if it lacks pods in an export that lists the pods of its namespace.
 */
export function addPlaceholderPods(draft: ClusterDraft, isLive = false): void {
  if (draft.workloads.size === 0) return
  const withPods = findWorkloadsWithPods(draft)
  const listed = new Set([...draft.pods.values()].flatMap(({ meta }) => (meta.uid === undefined ? [] : meta.namespace)))
  const implied: string[] = []
  let count = 0
  for (const [key, workload] of [...draft.workloads].sort(([a], [b]) => compareText(a, b))) {
    const { lacksPods, creationError } = workload.facts
    const hasNone = creationError !== undefined && !workload.readyCount
    const isListed =
      isLive || hasNone || ((lacksPods ?? creationError) !== undefined && listed.has(workload.meta.namespace))
    if (withPods.has(key) || (isListed && workload.hasStatus)) continue
    const nodes = workload.count === 'each-node' ? nodesFor(workload, draft) : []
    const wanted = workload.count === 'each-node' ? nodes.length : workload.count
    if (wanted === 0 || !canImply(draft, workload, { wanted, total: count + wanted })) continue
    for (let index = 0; index < wanted; index++) addPod(draft, workload, { index, nodeName: nodes[index]?.meta.name })
    count += wanted
    implied.push(`${key} (${wanted}${isBetweenRuns(workload) ? ', not ready between runs' : ''})`)
  }
  if (count === 0) return
  const message = `${pluralize(implied.length, 'workload')} without pods in the input, so ${pluralize(count, 'pod is', 'pods are')} assumed: ${joinWithLimit(implied, 5)}`
  draft.findings.push(
    manifestFinding('workload.implied-pods', { message, hint: 'add the output of kubectl get pods -A -o yaml' }),
  )
}

function nodesFor({ template }: Workload, draft: ClusterDraft): readonly ClusterNode[] {
  const rules = parsePlacement(template.placement)
  const tolerant = { ...rules, tolerations: [...rules.tolerations, ...daemonTolerations] }
  return [...draft.nodes.values()].filter(
    (node) => node.meta.assumed[0] === '*' || canScheduleOnNode(tolerant, node, draft.nodeRules.get(node.meta.name)),
  )
}

function isBetweenRuns({ kind, readyCount }: Workload): boolean {
  return kind === 'CronJob' && readyCount === 0
}

type PodRequest = { readonly wanted: number; readonly total: number }

function canImply(draft: ClusterDraft, { kind, meta }: Workload, { wanted, total }: PodRequest): boolean {
  const place = locationOf(meta)
  if (total > maxPods) {
    const message = `the workload requests ${wanted} pods, which exceeds the cluster limit of ${maxPods}; no pods are assumed`
    draft.findings.push(
      manifestFinding('workload.too-many-pods', {
        message,
        ...place,
        ...(kind !== 'DaemonSet' && { path: kind === 'Job' ? 'spec.parallelism' : 'spec.replicas' }),
      }),
    )
    return false
  }
  // These controllers put the name in a pod label, which is limited to 63 characters.
  const longest = kind === 'StatefulSet' ? 61 : 63
  if ((kind === 'StatefulSet' || kind === 'Job') && meta.name.length > longest) {
    const message = `its name has ${meta.name.length} characters, too many for the label its pods would carry; no pods are assumed`
    draft.findings.push(manifestFinding('workload.name-too-long', { message, ...place, hint: 'shorten the name' }))
    return false
  }
  return true
}

type Place = { readonly index: number; readonly nodeName: string | undefined }

function addPod(draft: ClusterDraft, workload: Workload, { index, nodeName }: Place): void {
  const { namespace, origin } = workload.meta
  const isTaken = (name: string): boolean => draft.pods.has(keyOf({ namespace, name }))
  const naming = namePlaceholderPod(workload, index, isTaken)
  if (isTaken(naming.name)) return
  const { template, serviceName, readyCount } = workload
  const pod: Writable<Pod> = {
    meta: {
      kind: 'Pod',
      name: naming.name,
      namespace,
      labels: { ...template.labels, ...naming.labels },
      annotations: template.annotations,
      ownerReferences: [naming.owner],
      origin,
      assumed: ['*'],
    },
    ...template.spec,
    phase: 'Pending',
    podIPs: [],
    hostIPs: [],
    isReady: false,
  }
  const hostname = pod.hostname ?? naming.hostname
  const subdomain = pod.subdomain ?? serviceName
  if (hostname !== undefined) pod.hostname = hostname
  if (subdomain !== undefined) pod.subdomain = subdomain
  if (nodeName !== undefined) pod.nodeName = nodeName
  const isReady = readyCount === undefined || index < readyCount
  draft.pods.set(keyOf(pod.meta), pod)
  const isScheduled = (readyCount ?? 0) > 0
  draft.openPods.set(keyOf(pod.meta), { pod, placement: template.placement, isNew: true, isReady, isScheduled })
}
