/** `service-port-lost`: a change cuts a connection without any policy if its Service no longer leads to a pod. */

import { printRef } from '#base/finding'
import { memoize } from '#base/memoize'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import { namesOwnService } from '#diagnosis/dependencies/own-service'
import { resolutionsTo } from '#diagnosis/dependencies/resolve-dependency'
import type { KnownService } from '#flows/directory'
import { keyOf, refOf } from '#objects/model/meta'
import { isHeadless } from '#objects/model/service'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import { workloadsOf } from '#policies/files/deployed-objects'
import { keyOfObject } from '#policies/files/policy-manifest'
import type { Item } from '#policies/items/item'
import { calledServicesOf, hasOnlyFailed, isDeclared, type Need, needTitle } from '#policies/needs/need'
import { hasSelector } from '#policies/reach/service-ports'
import { withoutPolicies } from '#policies/record/flow-engine'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import type { Change } from '../assess-change'
import { hasUnreadChange } from '../compare-sides'
import { isRetired } from '../cut-items'
import { riskItem } from '../risk-item'
import {
  editedObjectsOf,
  isScaledDown,
  keepsBackend,
  type ServicePort,
  samePortOf,
  successorOf,
  targetPortsAt,
} from '../service-pods'

/** Unless the port `isRemoved`, it stays and has no backend. */
export type ServicePortLost = Callers & { readonly kind: 'service-port-lost'; readonly isRemoved: boolean }

export function lostServiceItems(change: Change, namespace: string): readonly Item<ServicePortLost>[] {
  const { base, withObjects, states } = change
  const isOwn = (service: KnownService): boolean => service.namespace === namespace
  const uninstalled = states.uninstalled.services.filter(isOwn)
  // What was not read can have the Service or its pods, and has an item of its own.
  if ((!withObjects.has(namespace) && uninstalled.length === 0) || hasUnreadChange(change, namespace)) return []
  const view = viewOf(change.before.enforced, namespace)
  const services = [...(base.deployed?.services.filter(isOwn) ?? []), ...uninstalled]
  return services.flatMap((service) => service.ports.flatMap((port) => lostPortItems(change, view, { service, port })))
}

/** Lists the settings that the change points at a port which their Service has never had. `check` reports the same ones. */
export function absentPortItems(change: Change, namespace: string): readonly Item<ServicePortLost>[] {
  if (change.withObjects.size === 0 || hasUnreadChange(change, namespace)) return []
  const [before, after] = [deployedContextOf(change.before.enforced), deployedContextOf(change.after.enforced)]
  const settingOf = ({ dependency: { path, from, port } }: Resolution): string =>
    `${path} of ${printRef(refOf(from))} (port ${port})`
  const services = change.base.deployed?.services.filter((service) => service.namespace === namespace) ?? []
  return services.flatMap((service) => {
    const known = new Set(resolutionsTo(before, service).map(settingOf))
    const failing = resolutionsTo(after, service)
      .filter(({ outcome, dependency }) => outcome.kind === 'no-port' && dependency.doubt === undefined)
      .filter((one) => one.dependency.client.kind === 'workload' && !namesOwnService(after.cluster, one))
      .map(settingOf)
      .filter((setting) => !known.has(setting))
    if (failing.length === 0) return []
    return riskItem<ServicePortLost>(viewOf(change.after.enforced, namespace), {
      kind: 'unseen',
      meaning: `absent port of Service ${keyOf(service)}`,
      extent: failing,
      title: `a changed setting names a port that Service ${keyOf(service)} lacks`,
      situation: { kind: 'service-port-lost', isRemoved: true, failing, unproven: [] },
    })
  })
}

/** The callers that fail, and those of which nothing shows that they have stopped calling. */
type Callers = Readonly<Record<'failing' | 'unproven', readonly string[]>>

function lostPortItems(
  change: Change,
  view: Pick<Assessed, 'needs' | 'since' | 'standingOf'>,
  served: ServicePort,
): readonly Item<ServicePortLost>[] {
  const { service, port } = served
  const next = successorOf(change, served)
  const nextPort = samePortOf(next, port)
  if (next && !hasSelector(next)) return []
  if (next && nextPort && keepsBackend(change, served, { service: next, port: nextPort })) return []
  const { failing, unproven }: Callers =
    nextPort === undefined
      ? callersOfRemovedPort(change, view, served, next === undefined)
      : { failing: needsBehind(change, view, served).map(needTitle), unproven: [] }
  if (failing.length + unproven.length === 0) return []
  const name = `Service ${keyOf(service)}`
  return riskItem(viewOf(change.after.enforced, service.namespace), {
    kind: failing.length > 0 ? 'denied' : 'unseen',
    meaning: `lost ${name} ${port.port}/${port.protocol}`,
    extent: [...failing, ...unproven],
    title: `port ${port.port} of ${name} ${nextPort ? 'no longer leads to a pod' : 'is removed'}`,
    situation: { kind: 'service-port-lost', isRemoved: nextPort === undefined, failing, unproven },
  })
}

const stopsRunning = (change: Change, workload: string): boolean =>
  change.states.retired.has(workload) || (isScaledDown(change, workload) && editedObjectsOf(change).has(workload))

/** The working connections to the pods behind that port, from clients that stay. */
export function needsBehind(
  change: Change,
  view: Pick<Assessed, 'needs' | 'since' | 'standingOf'>,
  served: ServicePort,
): readonly Need[] {
  const workloads = [...change.states.uninstalled.workloads, ...workloadsOf(change.base.deployed)]
  const ports = new Map(workloads.map((one) => [printOwner(one), targetPortsAt(one, served)]))
  return view.needs.filter((need) => {
    const { source, target, port, protocol } = need
    const isBehind =
      protocol === served.port.protocol && target.owner && ports.get(printOwner(target.owner))?.includes(port)
    if (!isBehind || (source.owner && stopsRunning(change, printOwner(source.owner)))) return false
    const isCurrent = need.obsolete === undefined && (need.lastSeen >= view.since || isDeclared(need))
    return isCurrent && !hasOnlyFailed(need) && view.standingOf(need) === 'allowed' && !isToFormerBackend(view, need)
  })
}

/**
 * True if only the server has recorded the need, while its client calls a Service on that port.
 * That Service led here once, and leads elsewhere now.
 */
function isToFormerBackend({ needs }: Pick<Assessed, 'needs'>, need: Need): boolean {
  if (isDeclared(need) || calledServicesOf(need).length > 0) return false
  return needs.some(
    (other) =>
      other.source.key === need.source.key && other.port === need.port && calledServicesOf(other).some(Boolean),
  )
}

const clientOf = ({ dependency: { client, from } }: Resolution): string =>
  printRef(refOf(client.kind === 'workload' ? client.workload.meta : from))

/**
 * Returns the clients that still call a removed port, and those that may.
 * Only a changed setting of a workload that is deployed again shows that a client has left.
 * Any other edit may or may not change its calls.
 */
function callersOfRemovedPort(
  change: Change,
  view: Pick<Assessed, 'needs' | 'since' | 'standingOf'>,
  served: ServicePort,
  isDeleted: boolean,
): Callers {
  const { service, port } = served
  const declared = resolutionsTo(deployedContextOf(change.before.enforced), service).filter(({ ports = [] }) =>
    ports.some((one) => one.port === port.port),
  )
  const declaring = declared.map(clientOf)
  const remaining = brokenDeclarations(change, service, isDeleted).filter((one) => declaring.includes(clientOf(one)))
  const broken = remaining.filter((one) => !isRedirected(change, one, service))
  // Each run of a job reads its settings again.
  const notRestarted = declared
    .filter(({ dependency: { client } }) => client.kind === 'workload' && !client.workload.mayBeIdle)
    .map(clientOf)
    .filter((name) => !editedObjectsOf(change).has(name) && !stopsRunning(change, name))
    .filter((name) => !remaining.map(clientOf).includes(name))
  const undeclared = needsBehind(change, view, served).filter(
    ({ source }) => source.owner && !declaring.includes(printOwner(source.owner)),
  )
  const recorded = undeclared.filter((need) => wasCalledThrough(change, need, service))
  const unexplained = undeclared.filter((need) => isRetired(change, need) && mayCallThrough(change, need, service))
  const edited = recorded.filter(({ source }) => source.owner && isEdited(change, source.owner))
  return {
    failing: [
      ...new Set(broken.map(({ dependency: { path, from } }) => `${path} of ${printRef(refOf(from))}`)),
      ...recorded.filter((need) => !edited.includes(need)).map(needTitle),
    ],
    unproven: [
      ...new Set(notRestarted.map((name) => `${name} until it restarts`)),
      ...[...edited, ...unexplained].map(needTitle),
    ],
  }
}

/**
 * True if the Service has become an alias, which has no ports, and leads the client to a server.
 * The policies for that call are evaluated like those for any new one.
 */
function isRedirected(change: Change, resolution: Resolution, former: KnownService): boolean {
  const { dependency, outcome, service } = resolution
  const alias = deployedContextOf(change.after.enforced).cluster.services.get(keyOf(former))
  if (alias?.type !== 'ExternalName' || dependency.client.kind !== 'workload') return false
  // The cluster still has a target that the change deletes.
  const isKept = service !== undefined && !editedObjectsOf(change).has(printRef(refOf(service.meta)))
  return outcome.kind === 'external' || (outcome.kind === 'ok' && isKept)
}

/** The settings and the routes that name a missing port of the Service after the change. */
function brokenDeclarations(change: Change, service: KnownService, isDeleted: boolean): readonly Resolution[] {
  const { after, head } = change
  // Only the head shows whether a route stays, because the cluster still has the ones that the change deletes.
  const written = new Set([...(head.deployed?.objects.map(keyOfObject) ?? []), ...(head.settled ?? [])])
  const stays = (resolution: Resolution): boolean =>
    resolution.dependency.client.kind === 'workload'
      ? !stopsRunning(change, clientOf(resolution))
      : written.has(clientOf(resolution))
  return resolutionsTo(deployedContextOf(after.enforced), service).filter(
    (resolution) => (isDeleted || resolution.outcome.kind === 'no-port') && stays(resolution),
  )
}

const deployedContextOf = memoize(({ context, later = [] }: Pick<ClusterAssessment, 'context' | 'later'>) =>
  withoutPolicies({ ...context, cluster: later[0] ?? context.cluster }),
)

/**
 * True if the need goes through this Service.
 * A flow that names only the pod can be a scrape, which ends with its server.
 */
function wasCalledThrough(change: Change, need: Need, service: KnownService): boolean {
  const called = calledServicesOf(need)
  if (called.some(Boolean)) return called.includes(keyOf(service))
  if (isDeclared(need) || isRetired(change, need)) return false
  return need.service?.kind === 'service' && need.service.service === keyOf(service)
}

/**
 * True if a need whose flows name no Service may still go through this one.
 * A flow that names only the pod proves a direct call if the client's other flows name Services, and this Service has an IP.
 */
function mayCallThrough({ before }: Change, need: Need, service: KnownService): boolean {
  const namesService = (one: Need): boolean => calledServicesOf(one).some(Boolean)
  if (isDeclared(need) || namesService(need)) return false
  const { clusterNeeds, context } = before.enforced
  const applied = context.cluster.services.get(keyOf(service))
  if (applied === undefined || isHeadless(applied) || calledServicesOf(need).length === 0) return true
  const ofClient = [...clusterNeeds.all.values()].filter(({ source }) => source.key === need.source.key)
  return !ofClient.some(namesService)
}

/** Whether the change edits the client, or a ConfigMap or a Secret that it uses. */
function isEdited(change: Change, client: PodOwner): boolean {
  const { settings } = change.before.enforced.context.cluster.workloads.get(printOwner(client)) ?? {}
  const used = (settings?.configMaps ?? []).map(({ isSecret, name }) =>
    printRef({ kind: isSecret ? 'Secret' : 'ConfigMap', namespace: client.namespace, name }),
  )
  return [printOwner(client), ...used].some((name) => editedObjectsOf(change).has(name))
}
