/** Where the Services of the repository will send the clients that they have today. */

import { groupBy } from '#base/group-by'
import { sortedJson } from '#base/json'
import { memoize } from '#base/memoize'
import type { KnownService, KnownServicePort } from '#flows/directory'
import { backendPortNumbers } from '#flows/service-backends'
import type { EndpointPair } from '#network/policy/audit/denials'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import { keyOf, labelsMatchSelector } from '#objects/model/meta'
import type { DeployedObjects, DeployedService } from '#policies/files/deployed-objects'
import { type ClusterNeeds, calledServicesOf, type Need } from '#policies/needs/need'
import { endpointOfOwner } from '#policies/record/revisions'
import type { DeployedPods, Templates } from './deployed-pods'
import type { ClassifiedUse, Judging } from './judging'

export type DeployedServices = {
  /** The repository's versions of the Services that lead to a pod today. */
  readonly inFrontOf: (server: AuditEndpoint) => readonly KnownService[]
  /** Any Service in front of the server, unless all the flows of the client show which ones it calls. */
  readonly calledBy: (need: Need) => readonly DeployedService[]
  /** The connections to other pods or ports that replace `use` once `service` is deployed. */
  readonly redirect: (use: ClassifiedUse, service: KnownService) => readonly ClassifiedUse[]
  /** Whether the cluster's version of `service` has the port of `use` as a target port. */
  readonly servesToday: (use: ClassifiedUse, service: KnownService) => boolean
}

type ServiceSources = { readonly judging: Judging; readonly pods: DeployedPods; readonly needs: ClusterNeeds }

export function createDeployedServices(sources: ServiceSources, deployed: DeployedObjects): DeployedServices {
  const byNamespace = groupBy(deployed.services, ({ namespace }) => namespace)
  const inFrontOf = memoize((server: AuditEndpoint) =>
    (byNamespace.get(server.namespace) ?? []).filter((service) => leadsTo(sources, service, server)),
  )
  return {
    inFrontOf,
    calledBy(need) {
      if (need.target.owner === undefined) return []
      const inFront = [...new Set(sources.judging.usesOf(need).flatMap(({ pair }) => inFrontOf(pair.target)))]
      const called = calledServicesOf(need)
      const isShown = called.length > 0 && called.every((key) => inFront.some((one) => keyOf(one) === key))
      return isShown ? inFront.filter((one) => called.includes(keyOf(one))) : inFront
    },
    redirect(use, service) {
      if (use.isProbe || !inFrontOf(use.pair.target).includes(service)) return []
      return redirectedPairs(sources, use.pair, service).map((pair) => ({ ...use, pair }))
    },
    servesToday({ pair }, service) {
      const present = presentVersionOf(sources.judging, service)
      return present !== undefined && portsLeadingTo(sources.pods, pair, present).length > 0
    },
  }
}

/**
 * True if the Service leads to this server today.
 * Without the cluster's Services, the flow or the repository's selector must show it.
 */
function leadsTo({ judging, pods }: ServiceSources, service: KnownService, server: AuditEndpoint): boolean {
  const present = presentVersionOf(judging, service)
  if (present !== undefined) return selects(present, server)
  const hasServices = judging.inventory.index.services.length > 0
  return !hasServices && (server.via?.name === service.name || selects(service, pods.nextPodOf(server)))
}

function presentVersionOf({ inventory }: Judging, { namespace, name }: KnownService): KnownService | undefined {
  return inventory.index.servicesByName.get(`${namespace}/${name}`)?.find(({ deletedAt }) => !deletedAt)
}

function selects({ selector }: KnownService, pod: AuditEndpoint): boolean {
  return selector !== null && labelsMatchSelector(selector, pod.of.labels)
}

function redirectedPairs(sources: ServiceSources, pair: EndpointPair, service: KnownService): readonly EndpointPair[] {
  const { judging, pods } = sources
  const present = presentVersionOf(judging, service)
  const hasNewSelector = present
    ? sortedJson(service.selector) !== sortedJson(present.selector)
    : !selects(service, pods.nextPodOf(pair.target))
  const ports = present
    ? successorPorts(pods, pair, present, service)
    : guessedPorts(sources, pair, service, hasNewSelector)
  const backends = ports.length > 0 && hasNewSelector ? nextBackendsOf(sources, service) : [pair.target]
  return backends
    .flatMap((target) =>
      ports
        .flatMap((one) => targetPortsOf(pods.templatesOf(target), 'next', one))
        .map((port) => ({ ...pair, target, port })),
    )
    .filter(({ target, port }) => target !== pair.target || port !== pair.port)
}

/** The new versions of the Service ports that lead to the pair's port today. If one is gone, any port can replace it. */
function successorPorts(
  pods: DeployedPods,
  pair: EndpointPair,
  present: KnownService,
  next: KnownService,
): readonly KnownServicePort[] {
  const offered = next.ports.filter((one) => one.protocol === pair.protocol)
  return portsLeadingTo(pods, pair, present).flatMap(
    (called) => offered.find((one) => one.port === called.port) ?? offered,
  )
}

function portsLeadingTo(
  pods: DeployedPods,
  { target, protocol, port }: EndpointPair,
  present: KnownService,
): readonly KnownServicePort[] {
  return present.ports.filter(
    (one) => one.protocol === protocol && targetPortsOf(pods.templatesOf(target), 'present', one).includes(port),
  )
}

/**
 * Guesses which ports of a Service the client reaches after the deployment.
 * Without the cluster's Services, the only sign of a new target port is that nobody has called any of them.
 */
function guessedPorts(
  { judging, pods, needs }: ServiceSources,
  { target, protocol }: EndpointPair,
  service: KnownService,
  hasNewSelector: boolean,
): readonly KnownServicePort[] {
  const offered = service.ports.filter((one) => one.protocol === protocol)
  if (hasNewSelector) return offered.filter(({ port }) => port === target.via?.port)
  const server = judging.revisions.ownerOf(target)
  const targetPorts = offered.flatMap((one) => targetPortsOf(pods.templatesOf(target), 'next', one))
  const isCalled = (need: Need): boolean => need.target.owner === server && targetPorts.includes(need.port)
  return needs.byNamespace.get(service.namespace)?.some(isCalled) ? [] : offered
}

function nextBackendsOf(
  { judging: { inventory, evaluator }, pods }: ServiceSources,
  service: KnownService,
): readonly AuditEndpoint[] {
  return (inventory.byLabel.get(service.namespace) ?? [])
    .filter((owner) => owner.running.size > 0 || pods.nextTemplateOf(owner) !== undefined)
    .map((owner) => endpointOfOwner(inventory, evaluator.policyIndex, owner))
    .filter((pod) => selects(service, pods.nextPodOf(pod)))
}

function targetPortsOf(
  templates: Templates,
  version: keyof Templates,
  { protocol, targetPort }: KnownServicePort,
): readonly number[] {
  const template = templates[version] ?? templates.present
  return backendPortNumbers({ ports: template?.ports ?? null }, protocol, targetPort)
}
