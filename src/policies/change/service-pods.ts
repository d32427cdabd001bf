/** Where a port of a Service leads before and after a change. */

import { recordOf } from '#base/json'
import { memoize } from '#base/memoize'
import type { KnownService, KnownServicePort, KnownWorkload } from '#flows/directory'
import { backendPortNumbers } from '#flows/service-backends'
import { keyOf, labelsMatchSelector } from '#objects/model/meta'
import { workloadsOf } from '#policies/files/deployed-objects'
import { keyOfObject } from '#policies/files/policy-manifest'
import { hasSelector } from '#policies/reach/service-ports'
import { printOwner } from '#policies/record/pod-owners'
import { ownersMatching } from '#policies/record/select-pods'
import type { Change } from './assess-change'
import { onlyIn } from './compare-sides'
import type { ChangeSide } from './side'

export type ServicePort = { readonly service: KnownService; readonly port: KnownServicePort }

export function samePortOf(service: KnownService | undefined, port: KnownServicePort): KnownServicePort | undefined {
  return service?.ports.find((one) => one.port === port.port && one.protocol === port.protocol)
}

/** The ports of a workload's pods to which a port of a Service leads. */
export function targetPortsAt(workload: KnownWorkload, { service, port }: ServicePort): readonly number[] {
  const isSelected =
    workload.namespace === service.namespace &&
    hasSelector(service) &&
    labelsMatchSelector(service.selector ?? {}, workload.labels)
  return isSelected ? backendPortNumbers(workload, port.protocol, port.targetPort) : []
}

export function backendsOf({ deployed }: ChangeSide, served: ServicePort): readonly string[] {
  return workloadsOf(deployed)
    .filter((workload) => targetPortsAt(workload, served).length > 0)
    .map(printOwner)
}

/** The Service that has the name after the change. An ExternalName alias counts if its target leads to the same pods and ports. */
export function successorOf({ head: { deployed } }: Change, served: ServicePort): KnownService | undefined {
  const named = (key: string): KnownService | undefined => deployed?.services.find((one) => keyOf(one) === key)
  const key = keyOf(served.service)
  const own = named(key)
  if (own !== undefined) return own
  const alias = deployed?.objects.find((object) => keyOfObject(object) === `Service ${key}`)
  const [, name, namespace] = /^([^.]+)\.([^.]+)\.svc\../.exec(String(recordOf(alias?.value.spec).externalName)) ?? []
  const service = named(`${namespace}/${name}`)
  const port = samePortOf(service, served.port)
  if (service === undefined || port === undefined) return undefined
  const isEquivalent = workloadsOf(deployed).every(
    (workload) => targetPortsAt(workload, served).join() === targetPortsAt(workload, { service, port }).join(),
  )
  return isEquivalent ? service : undefined
}

export const withoutReplicas = memoize(
  ({ deployed }: ChangeSide): ReadonlySet<string> =>
    new Set(deployed?.objects.filter(({ value }) => recordOf(value.spec).replicas === 0).map(keyOfObject)),
)

/** Whether a workload has no replica after the change. An autoscaler can have overridden a count that the change leaves as it is. */
export function isScaledDown({ base, head, before }: Change, workload: string): boolean {
  if (!withoutReplicas(head).has(workload)) return false
  const applied = before.enforced.context.cluster.workloads.get(workload)
  return !withoutReplicas(base).has(workload) || applied === undefined || applied.mayBeIdle === true
}

/**
 * True if a Service's port still has a backend after the change.
 * A running pod counts if its workload stays as it is, because a controller can add the label that the Service selects.
 */
export function keepsBackend(change: Change, old: ServicePort, next: ServicePort): boolean {
  const { base, head, before } = change
  const wasIdle = backendsOf(base, old).every((name) => withoutReplicas(base).has(name))
  if (backendsOf(head, next).some((name) => wasIdle || !isScaledDown(change, name))) return true
  const { namespace, selector } = next.service
  const matchLabels = selector ?? {}
  const workloads = workloadsOf(head.deployed)
  const selected = new Set(workloads.filter(({ labels }) => labelsMatchSelector(matchLabels, labels)).map(printOwner))
  return ownersMatching(before.enforced.inventory, namespace, { matchLabels, matchExpressions: [] }).some(
    (owner) =>
      owner.running.size > 0 && !selected.has(printOwner(owner)) && !editedObjectsOf(change).has(printOwner(owner)),
  )
}

/** The objects of the base that the change edits or deletes. */
export const editedObjectsOf = memoize(({ base, head }: Change): ReadonlySet<string> => {
  const edited = onlyIn(base.deployed?.objects ?? [], head.deployed?.objects ?? [], ({ value }) =>
    JSON.stringify(value),
  )
  return new Set(edited.map(keyOfObject))
})
