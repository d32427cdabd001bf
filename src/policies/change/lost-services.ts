/** A change cuts a connection without any policy if its Service no longer leads to a pod. */

import { printRef } from '#base/finding'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import type { KnownService, KnownServicePort, KnownWorkload } from '#flows/directory'
import { backendPortNumbers } from '#flows/service-backends'
import { keyOf, labelsMatchSelector } from '#objects/model/meta'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import { refOfManifest } from '#policies/files/policy-manifest'
import type { Item } from '#policies/items/item'
import { workloadsOf } from '#policies/needs/deployed-objects'
import { hasPassed, type Need, needTitle } from '#policies/needs/need'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import { ownersMatching } from '#policies/record/select-pods'
import type { Change } from './assess-change'
import { onlyIn } from './compare-sides'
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
      // A port is removed on purpose, so a client counts only if it is known to keep calling the Service itself.
      const lost = needsBehind(change, view, { service, port }).filter(
        (need) => nextPort !== undefined || (callsService(need, service) && !isEdited(change, need.source.owner)),
      )
      if (lost.length === 0) return []
      const name = `Service ${keyOf(service)}`
      const titles = lost.map(needTitle)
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

function callsService({ uses, lookups = new Set() }: Need, service: KnownService): boolean {
  return (
    uses.some(({ fact, pair: { target } }) => fact && target.via && keyOf(target.via) === keyOf(service)) ||
    [...lookups].some((name) => name.startsWith(`${service.name}.${service.namespace}.`))
  )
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
