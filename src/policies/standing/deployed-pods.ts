/** The pods that the workloads of the repository will create in place of the present ones. */

import { getOrAdd } from '#base/get-or-add'
import { sortedJson } from '#base/json'
import { memoize, once } from '#base/memoize'
import type { KnownWorkload } from '#flows/directory'
import type { Labels } from '#flows/ip-owner'
import { stableLabels } from '#flows/stable-labels'
import { type AuditEndpoint, podAuditEndpoint, withPorts } from '#network/policy/audit/flow-endpoints'
import { type LabelSelector, matchesSelector } from '#objects/model/selector'
import type { DeployedObjects } from '#policies/files/deployed-objects'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import { createRevisions, isSetLater, type Revisions } from '#policies/record/revisions'
import { selectionOf } from '#policies/record/select-pods'
import type { Judging } from './judging'

type Template = DeployedObjects['workloads'][number]

/** The pod template of a workload in the cluster, and in the repository. */
export type Templates = { readonly present: KnownWorkload | undefined; readonly next: Template | undefined }

export type DeployedPods = {
  /** Derives the later pods of a replaced pod from the repository's template. */
  readonly revisions: Revisions
  readonly nextTemplateOf: (owner: PodOwner) => Template | undefined
  readonly templatesOf: (end: AuditEndpoint) => Templates
  /** Returns `end` itself if the repository changes nothing that a policy can see. */
  readonly nextPodOf: (end: AuditEndpoint) => AuditEndpoint
  /** A selector for a next pod that the present selector of its workload does not match. */
  readonly newSelectorOf: (end: AuditEndpoint) => LabelSelector | undefined
}

export function createDeployedPods(judging: Judging, deployed: DeployedObjects): DeployedPods {
  const { inventory, evaluator, revisions: present } = judging
  const { index } = inventory
  const byNamespace = new Map<string, ReadonlyMap<string, Template>>()
  const ofTemplates = once(() => {
    const workloadsByName = new Map([...index.workloadsByName, ...templatesByOwner(deployed.workloads)])
    return createRevisions({ ...inventory, index: { ...index, workloadsByName } }, evaluator.policyIndex)
  })
  const nextPods = new Set<AuditEndpoint>()
  const nextTemplateOf = (owner: PodOwner): Template | undefined =>
    getOrAdd(byNamespace, owner.namespace, () => templatesByOwner(deployed.workloadsIn(owner.namespace))).get(
      printOwner(owner),
    )
  const templatesOf = (end: AuditEndpoint): Templates => {
    const owner = present.ownerOf(end)
    return { present: owner && index.workloadsByName.get(printOwner(owner)), next: owner && nextTemplateOf(owner) }
  }
  return {
    revisions: { ...present, nextPod: (end, side) => (nextPods.has(end) ? ofTemplates() : present).nextPod(end, side) },
    nextTemplateOf,
    templatesOf,
    nextPodOf: memoize((end: AuditEndpoint) => {
      const pod = podOfNextTemplate(judging, deployed, end, templatesOf(end))
      if (pod !== undefined) nextPods.add(pod)
      return pod ?? end
    }),
    newSelectorOf: (end) => (nextPods.has(end) ? newSelectorOf(judging, end, templatesOf(end)) : undefined),
  }
}

/**
 * Indexes the pod templates under each owner that their pods can have.
 * The pods of a Rollout belong to it or to its ReplicaSet, depending on the source of the flows. It can replace a Deployment.
 */
function templatesByOwner(workloads: readonly Template[]): ReadonlyMap<string, Template> {
  const rollouts = workloads.filter(({ kind }) => kind === 'ReplicaSet')
  const aliases = ['Rollout', 'Deployment', 'ReplicationController'].flatMap((kind) =>
    rollouts.map((one) => ({ ...one, kind })),
  )
  return new Map([...aliases, ...workloads].map((one) => [printOwner(one), one]))
}

/** Returns the pod as the repository's template will create it, or undefined if the template stays the same. */
function podOfNextTemplate(
  { evaluator }: Judging,
  deployed: DeployedObjects,
  end: AuditEndpoint,
  { present, next }: Templates,
): AuditEndpoint | undefined {
  if (next === undefined || end.endpoint.kind !== 'pod') return undefined
  const { serviceAccountName: account = 'default', podIPs } = end.endpoint.pod
  if (present !== undefined && isUnchanged(present, account, next)) return undefined
  const isOnHost = next.isHostNetwork
  const pod = {
    ...end.endpoint.pod,
    serviceAccountName: isSubstituted(next.serviceAccount) ? account : next.serviceAccount,
    hostNetwork: isOnHost,
    podIPs: isOnHost ? [] : podIPs,
  }
  const endpoint = withPorts({ ...end.endpoint, pod }, present ? next.ports : null)
  const labels = { ...labelsBesideTemplate(deployed, end, present), ...labelsOfTemplate(next, end) }
  return podAuditEndpoint(evaluator.policyIndex, { ...end, endpoint, isOnHost }, labels)
}

function isUnchanged(present: KnownWorkload, account: string, next: Template): boolean {
  return (
    !next.isHostNetwork &&
    sortedJson([present.labels, present.ports, account]) === sortedJson([next.labels, next.ports, next.serviceAccount])
  )
}

/** The labels that a pod did not get from its template. If that template is unknown, any stable label can have come from it. */
function labelsBesideTemplate(deployed: DeployedObjects, end: AuditEndpoint, present: Templates['present']): Labels {
  const ofTemplate = present?.labels ?? stableLabels(end.of.labels)
  return Object.fromEntries(
    Object.entries(end.of.labels).filter(
      (label) => !(label[0] in ofTemplate) || (present === undefined && isSetLater(deployed, end, label)),
    ),
  )
}

/**
 * Returns the labels of the next pod.
 * A label whose value is substituted during the deployment is assumed to keep its present value.
 */
function labelsOfTemplate({ labels }: Template, end: AuditEndpoint): Labels {
  return Object.fromEntries(
    Object.entries(labels).map(([key, value]) => [key, isSubstituted(value) ? (end.of.labels[key] ?? '') : value]),
  )
}

function isSubstituted(value: string): boolean {
  return value.includes('${')
}

function newSelectorOf(
  { inventory, revisions }: Judging,
  nextPod: AuditEndpoint,
  { next }: Templates,
): LabelSelector | undefined {
  const owner = revisions.ownerOf(nextPod)
  if (owner === undefined || next === undefined) return undefined
  const selection = selectionOf(inventory, owner)
  if (selection !== undefined && matchesSelector(selection.selector, nextPod.of.labels)) return undefined
  const hasLabels = Object.keys(next.labels).length > 0
  return next.selector ?? (hasLabels ? { matchLabels: next.labels, matchExpressions: [] } : undefined)
}
