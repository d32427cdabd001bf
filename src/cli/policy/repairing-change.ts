/** A change whose base is broken or incomplete. Only the cluster can then show what the change deletes. */

import { printRef } from '#base/finding'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import type { Cluster } from '#objects/model/cluster'
import { keyOf, type Meta, refOf } from '#objects/model/meta'
import { onlyIn } from '#policies/change/compare-sides'
import { backendsOf, type ServicePort, samePortOf, targetPortsAt, withoutReplicas } from '#policies/change/service-pods'
import type { ChangeSide, NamespaceDoubt } from '#policies/change/side'
import { workloadsOf } from '#policies/files/deployed-objects'
import { meaningOf, policiesByName } from '#policies/files/deployed-state'
import { ownerMarkOf } from '#policies/files/policy-fate'
import { printOwner } from '#policies/record/pod-owners'

/** A source that the base does not render, and a namespace in which the change can therefore delete objects unnoticed. */
type Gap = { readonly name: string; readonly namespace: string }

/**
 * The gaps that the change closes. A fault can be far from what it hides, as in a Flux object, so the marks in the
 * cluster show which namespaces it affects.
 */
export function gapsOfBase(base: ChangeSide, head: ChangeSide, applied: Cluster): readonly Gap[] {
  const failed = base.unread.filter(({ failure }) => failure !== undefined)
  const repaired = onlyIn(failed, head.unread, ({ namespace, failure }) => `${namespace} ${failure?.key}`)
  const isHidden = (mark: string): boolean => {
    const owner = base.owners.get(mark)
    if (owner?.isRead) return false
    return head.owners.get(mark)?.isRead === true || (owner === undefined && repaired.length > 0)
  }
  const hidden = [...policiesByName(applied).values()].flatMap(({ meta }) => {
    const mark = ownerMarkOf(meta)
    const isGap = mark !== undefined && head.workspace.has(meta.namespace) && isHidden(mark)
    return isGap ? { name: mark, namespace: meta.namespace } : []
  })
  return [...repaired, ...onlyIn(hidden, repaired, ({ namespace }) => namespace)]
}

/** Adds a doubt, which a decision can accept, for each repaired namespace in which the head lacks something applied. */
export function withPossibleDeletions(
  head: ChangeSide,
  base: ChangeSide,
  gaps: readonly Gap[],
  applied: Cluster,
): ChangeSide {
  const repaired = new Set([
    ...[...base.workspace].flatMap(([namespace, { isApplied }]) => (isApplied ? namespace : [])),
    ...gaps.map(({ namespace }) => namespace),
  ])
  const doubts = [...repaired].flatMap((namespace): readonly NamespaceDoubt[] => {
    const names = [missingPolicies, missingBackends, missingLabels]
      .flatMap((list) => list(head, applied, namespace))
      .sort()
    if (names.length === 0) return []
    const message = `the base is incomplete, and the files lack the applied ${names.join(', ')}; restore them, or accept this if the change deletes none of them`
    return [{ namespace, message }]
  })
  return doubts.length === 0 ? head : { ...head, doubts: [...head.doubts, ...doubts] }
}

/** True if the files should have this applied object. What a controller or an unread source has created is exempt. */
function isExpected({ unread, settled }: ChangeSide, meta: Meta): boolean {
  if (settled?.has(printRef(refOf(meta)))) return false
  return (
    meta.ownerReferences.length === 0 && !unread.some(({ mark }) => mark !== undefined && mark === ownerMarkOf(meta))
  )
}

function missingPolicies(head: ChangeSide, applied: Cluster, namespace: string): readonly string[] {
  const kept = policiesByName(head.policies)
  return [...policiesByName(applied)]
    .filter(([name, { meta }]) => [namespace, ''].includes(meta.namespace) && !kept.has(name) && isExpected(head, meta))
    .map(([name]) => name)
}

/** The ports of Services that lead to a running workload of the repository now, and to none after the change. */
function missingBackends(head: ChangeSide, applied: Cluster, namespace: string): readonly string[] {
  const written = new Set(workloadsOf(head.deployed).map(printOwner))
  const { services, workloads } = directoryOfCluster(applied)
  const running = workloads.filter((workload) => {
    const found = applied.workloads.get(printOwner(workload))
    if (found === undefined || found.mayBeIdle || !isExpected(head, found.meta)) return false
    return written.has(printOwner(workload)) || head.owners.has(ownerMarkOf(found.meta) ?? '')
  })
  const isKept = (served: ServicePort): boolean => {
    const service = head.deployed?.services.find((one) => keyOf(one) === keyOf(served.service))
    const port = samePortOf(service, served.port)
    if (service === undefined || port === undefined) return false
    return backendsOf(head, { service, port }).some((name) => !withoutReplicas(head).has(name))
  }
  return services
    .filter((service) => service.namespace === namespace)
    .flatMap((service) => service.ports.map((port) => ({ service, port })))
    .filter((served) => running.some((workload) => targetPortsAt(workload, served).length > 0) && !isKept(served))
    .map(({ service, port }) => `backend of Service ${keyOf(service)}:${port.port}`)
}

/**
 * Names the labels of the applied namespace that the files lack.
 * Controllers add labels too, so only one that a policy mentions counts.
 */
function missingLabels({ deployed, policies }: ChangeSide, applied: Cluster, namespace: string): readonly string[] {
  const written = deployed?.namespaces.get(namespace)?.meta.labels
  if (written === undefined) return []
  const rules = [applied, policies].flatMap((cluster) => [...policiesByName(cluster).values()].map(meaningOf))
  return Object.keys(applied.namespaces.get(namespace)?.meta.labels ?? {})
    .filter((key) => !(key in written) && key !== 'kubernetes.io/metadata.name')
    .filter((key) => rules.some((text) => text.includes(key)))
    .map((key) => `namespace label ${key}`)
}
