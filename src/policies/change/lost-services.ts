/** A change cuts a connection without any policy if its Service no longer leads to a pod. */

import { printRef } from '#base/finding'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import { resolutionsTo } from '#diagnosis/dependencies/resolve-dependency'
import type { KnownService, KnownServicePort, KnownWorkload } from '#flows/directory'
import { backendPortNumbers } from '#flows/service-backends'
import { keyOf, labelsMatchSelector, refOf } from '#objects/model/meta'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import { refOfManifest } from '#policies/files/policy-manifest'
import type { Item } from '#policies/items/item'
import { workloadsOf } from '#policies/needs/deployed-objects'
import { hasPassed, type Need, needTitle } from '#policies/needs/need'
import { withoutPolicies } from '#policies/record/flow-engine'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import { ownersMatching } from '#policies/record/select-pods'
import type { Change } from './assess-change'
import { onlyIn } from './compare-sides'
import { isRetired } from './cut-items'
import { riskItem } from './risk-item'

type ServicePort = { readonly service: KnownService; readonly port: KnownServicePort }

export function lostServiceItems(change: Change, namespace: string): readonly Item[] {
  const { base, head, withObjects, changedSources, newDoubts } = change
  // What was not read can have the Service or its pods, and has an item of its own.
  const isUnread = [...changedSources, ...newDoubts].some((one) => one.namespace === namespace)
  if (!withObjects.has(namespace) || isUnread) return []
  const view = viewOf(change.before.enforced, namespace)
  const services = base.deployed?.services.filter((service) => service.namespace === namespace) ?? []
  return services.flatMap((service) =>
    service.ports.flatMap((port) => {
      const next = head.deployed?.services.find((one) => keyOf(one) === keyOf(service))
      const nextPort = next?.ports.find((one) => one.port === port.port && one.protocol === port.protocol)
      if (next && !hasSelector(next)) return []
      if (next && nextPort && hasBackend(change, view, { service: next, port: nextPort })) return []
      const served = { service, port }
      const needs = needsBehind(change, view, served)
      const titles =
        nextPort === undefined
          ? [
              ...remainingDeclarations(change, served, next === undefined),
              ...needs.filter((need) => keepsCalling(change, need, service)).map(needTitle),
            ]
          : needs.map(needTitle)
      if (titles.length === 0) return []
      const name = `Service ${keyOf(service)}`
      return riskItem(viewOf(change.after.enforced, namespace), {
        kind: 'denied',
        meaning: `lost ${name} ${port.port}/${port.protocol}`,
        extent: titles,
        title: `port ${port.port} of ${name} ${nextPort ? 'no longer leads to a pod' : 'is removed'}`,
        evidence: [
          `${joinWithLimit(titles, 5)} would fail, whatever the policies allow`,
          nextPort ? 'compare its selector and target port with the pods' : 'change its clients first, or accept that',
        ],
      })
    }),
  )
}

const hasSelector = ({ selector }: KnownService): boolean => Object.keys(selector ?? {}).length > 0

/** The ports of a workload's pods to which a port of a Service leads. */
function targetPortsAt(workload: KnownWorkload, { service, port }: ServicePort): readonly number[] {
  const isSelected =
    workload.namespace === service.namespace &&
    hasSelector(service) &&
    labelsMatchSelector(service.selector ?? {}, workload.labels)
  return isSelected ? backendPortNumbers(workload, port.protocol, port.targetPort) : []
}

/** A running pod counts if its workload stays as it is, because a controller can add the label that the Service selects. */
function hasBackend(change: Change, { inventory }: Assessed, served: ServicePort): boolean {
  const workloads = workloadsOf(change.head.deployed)
  if (workloads.some((workload) => targetPortsAt(workload, served).length > 0)) return true
  const { namespace, selector } = served.service
  const matchLabels = selector ?? {}
  const selected = new Set(workloads.filter(({ labels }) => labelsMatchSelector(matchLabels, labels)).map(printOwner))
  return ownersMatching(inventory, namespace, { matchLabels, matchExpressions: [] }).some(
    (owner) =>
      owner.running.size > 0 && !selected.has(printOwner(owner)) && !editedObjectsOf(change).has(printOwner(owner)),
  )
}

/** The working connections to the pods behind that port, from clients that stay. */
function needsBehind({ base, states }: Change, view: Assessed, served: ServicePort): readonly Need[] {
  const ports = new Map(workloadsOf(base.deployed).map((one) => [printOwner(one), targetPortsAt(one, served)]))
  return view.needs.filter((need) => {
    const { source, target, port, protocol } = need
    const isBehind =
      protocol === served.port.protocol && target.owner && ports.get(printOwner(target.owner))?.includes(port)
    if (!isBehind || (source.owner && states.retired.has(printOwner(source.owner)))) return false
    const isCurrent = need.obsolete === undefined && (need.lastSeen >= view.since || need.reasons.size > 0)
    return isCurrent && hasPassed(need) && view.standingOf(need) === 'allowed'
  })
}

/** The settings and the routes that lead to a removed port, and still name it after the change. */
function remainingDeclarations(change: Change, { service, port }: ServicePort, isDeleted: boolean): readonly string[] {
  const { before, after, head, states } = change
  const clientOf = ({ dependency: { client, from } }: Resolution): string =>
    printRef(refOf(client.kind === 'workload' ? client.workload.meta : from))
  const callers = resolutionsTo(deployedContextOf(before.enforced), service)
    .filter(({ ports = [] }) => ports.some((one) => one.port === port.port))
    .map(clientOf)
  // Only the head shows whether a route stays, because the cluster still has the ones that the change deletes.
  const written = new Set(head.deployed?.objects.map((object) => printRef(refOfManifest(object))))
  const stays = (resolution: Resolution): boolean =>
    resolution.dependency.client.kind === 'workload'
      ? !states.retired.has(clientOf(resolution))
      : written.has(clientOf(resolution))
  const broken = resolutionsTo(deployedContextOf(after.enforced), service).filter(
    (resolution) =>
      (isDeleted || resolution.outcome.kind === 'no-port') &&
      callers.includes(clientOf(resolution)) &&
      stays(resolution),
  )
  return [...new Set(broken.map(({ dependency: { path, from } }) => `${path} of ${printRef(refOf(from))}`))]
}

const deployedContextOf = memoize(({ context, later = [] }: ClusterAssessment) =>
  withoutPolicies({ ...context, cluster: later[0] ?? context.cluster }),
)

/**
 * Whether a client that has the address in its code is left behind. A flow that names only the pod can be a scrape,
 * which ends with its server.
 */
function keepsCalling(change: Change, need: Need, service: KnownService): boolean {
  if (need.reasons.size > 0 || isEdited(change, need.source.owner)) return false
  const called = need.uses.flatMap(({ pair: { target } }) => (target.via ? keyOf(target.via) : []))
  if (called.length > 0) return called.includes(keyOf(service))
  return !isRetired(change, need) && need.service?.kind === 'service' && need.service.service === keyOf(service)
}

/** Whether the change edits the client, or a ConfigMap or a Secret that it uses. A client outside the cluster is unknown. */
function isEdited(change: Change, client: PodOwner | undefined): boolean {
  if (client === undefined) return true
  const { settings } = change.before.enforced.context.cluster.workloads.get(printOwner(client)) ?? {}
  const used = (settings?.configMaps ?? []).map(({ isSecret, name }) =>
    printRef({ kind: isSecret ? 'Secret' : 'ConfigMap', namespace: client.namespace, name }),
  )
  return [printOwner(client), ...used].some((name) => editedObjectsOf(change).has(name))
}

/** The objects of the base that the change edits or deletes. */
const editedObjectsOf = memoize(({ base, head }: Change): ReadonlySet<string> => {
  const edited = onlyIn(base.deployed?.objects ?? [], head.deployed?.objects ?? [], ({ value }) =>
    JSON.stringify(value),
  )
  return new Set(edited.map((object) => printRef(refOfManifest(object))))
})
