/** Judges a need again with the workloads and Services of the repository, which a pull request can change too. */

import { sortedJson } from '#base/json'
import { memoize } from '#base/memoize'
import type { KnownPort, KnownService } from '#flows/directory'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import { keyOf } from '#objects/model/meta'
import type { LabelSelector } from '#objects/model/selector'
import type { DeployedObjects } from '#policies/files/deployed-objects'
import { type ClusterNeeds, isRecorded, type Need, type Side } from '#policies/needs/need'
import { printOwner } from '#policies/record/pod-owners'
import type { DeployedPods, Templates } from './deployed-pods'
import { createDeployedServices, type DeployedServices } from './deployed-services'
import { judgeNeed, type NeedVerdict, type Obstacle } from './judge-need'
import type { ClassifiedUse, Judging } from './judging'
import { nextSourcesOf } from './next-sources'

/** An end has a selector here if it is a next pod that the present selector of its workload does not match. */
export type LaterObstacle = Obstacle & { readonly selectors: Readonly<Record<Side, LabelSelector | undefined>> }

/** `why` says why an allowed need may fail after the deployment, and `uses` are its connections then. */
export type Later = Pick<NeedVerdict, 'why' | 'change'> & {
  readonly uses: readonly ClassifiedUse[]
  readonly obstacles: readonly LaterObstacle[]
  /** Set if it is allowed at the next pods of its server, and the present ones will never get it. */
  readonly isOnlyLater?: boolean
  /** Set if some of `uses` get through. */
  readonly isPartlyAllowed: boolean
}

type DeployedSources = { readonly judging: Judging; readonly pods: DeployedPods; readonly services: DeployedServices }

/** One object that the repository changes: its name, its new state, and the connections that the need has then. */
type ChangedObject = {
  readonly name: string | undefined
  readonly state: unknown
  readonly uses: readonly ClassifiedUse[]
}

/**
 * Returns a function that evaluates a need with the repository's workloads and Services.
 * The present pods run until they are replaced, so each pair of old and new pods must pass.
 */
export function judgeDeployed(
  judging: Judging,
  pods: DeployedPods,
  deployed: DeployedObjects,
  needs: ClusterNeeds,
): (need: Need) => readonly Later[] {
  const services = createDeployedServices({ judging, pods, needs }, deployed)
  const sources = { judging, pods, services }
  return memoize((need: Need) => [judgeChanges(sources, need), ...judgeNextSources(sources, need)])
}

const effectsOfPolicy = {
  Cluster: "the client can arrive with the address of any node, so you must allow 'nodes -> SERVER:PORT'",
  Local:
    'the clients behind a node arrive with their own addresses, which needs a rule for its loadBalancerSourceRanges or for any client',
}

/** Returns one result for each Service that gives a client outside the cluster another address. */
function judgeNextSources({ judging, pods, services }: DeployedSources, need: Need): readonly Later[] {
  if (need.source.owner !== undefined) return []
  return services.calledBy(need).flatMap((service): Later | [] => {
    const uses = judging
      .usesOf(need)
      .filter((use) => services.servesToday(use, service))
      .flatMap((use) => {
        const clients = nextSourcesOf(judging, need, use, service)
        const redirected = clients.length === 0 ? [] : services.redirect(use, service)
        return (redirected.length > 0 ? redirected : [use]).flatMap((next) =>
          between(next, clients, [pods.nextPodOf(next.pair.target)]),
        )
      })
    const policy = service.exposure?.externalTrafficPolicy
    if (uses.length === 0 || policy === undefined) return []
    // Other clients have these addresses too, so a rule for them is no rule of this need that could be added or removed.
    const later = { uses, obstacles: [], isPartlyAllowed: false }
    if (judgeNeed({ ...judging, revisions: pods.revisions }, need, uses).kind === 'allowed') return later
    return {
      ...later,
      why: `the repository gives Service ${keyOf(service)} externalTrafficPolicy: ${policy}, so ${effectsOfPolicy[policy]}`,
      change: `${keyOf(service)} ${policy}`,
    }
  })
}

function judgeChanges(sources: DeployedSources, need: Need): Later {
  const { judging, pods, services } = sources
  const changes = [
    changeOfPods(sources, need, 'source'),
    changeOfPods(sources, need, 'target'),
    ...services.calledBy(need).map((service) => changeOfService(sources, need, service)),
  ].filter(({ uses }) => uses.length > 0)
  const uses = changes.flatMap((change) => change.uses)
  const judged = changes.map((change) => ({
    ...change,
    verdict: judgeNeed({ ...judging, revisions: pods.revisions }, need, change.uses),
  }))
  const isPartlyAllowed = judged.some(({ verdict }) => verdict.kind !== 'exempt' && verdict.isPartlyAllowed)
  const failing = judged.filter(({ verdict }) => verdict.kind === 'denied' || verdict.kind === 'unknown')
  if (failing.length === 0)
    return { uses, isPartlyAllowed, obstacles: [], isOnlyLater: uses.length > 0 && isOnlyLater(sources, need) }
  return {
    uses,
    isPartlyAllowed,
    obstacles: failing.flatMap(({ verdict }) => verdict.obstacles).map((one) => withSelectors(pods, one)),
    why: `the repository changes ${failing.map(({ name }) => name).join(' or ')}, and no rule allows it afterwards, or between old and new pods; allow both versions until the rollout ends`,
    change: sortedJson(failing.map(({ state }) => state)),
  }
}

function changeOfPods(sources: DeployedSources, need: Need, side: Side): ChangedObject {
  const { owner } = need[side]
  const withNextPod = side === 'source' ? withNextClient : withNextServer
  return {
    name: owner && `the pods of ${printOwner(owner)}`,
    state: owner && sources.pods.nextTemplateOf(owner),
    uses: sources.judging.usesOf(need).flatMap((use) => withNextPod(sources, use)),
  }
}

function changeOfService(
  { judging, pods, services }: DeployedSources,
  need: Need,
  service: KnownService,
): ChangedObject {
  const server = need.target.owner
  return {
    name: `Service ${service.namespace}/${service.name}`,
    state: [service.selector, service.ports, server && pods.nextTemplateOf(server)?.ports],
    uses: judging
      .usesOf(need)
      .flatMap((use) => services.redirect(use, service))
      .flatMap((use) => between(use, oldAndNew(pods, use.pair.source), [pods.nextPodOf(use.pair.target)])),
  }
}

function withNextServer(sources: DeployedSources, use: ClassifiedUse): readonly ClassifiedUse[] {
  const { source, target } = use.pair
  const server = sources.pods.nextPodOf(target)
  if (server === target || isPortOnlyIn(sources, 'present', use)) return []
  const moved = movedPortsOf(sources, use).map((port) => ({ ...use, pair: { ...use.pair, port } }))
  return (moved.length > 0 ? moved : [use]).flatMap((next) => between(next, oldAndNew(sources.pods, source), [server]))
}

/**
 * Returns the ports of the next pods that replace one which no Service leads to, as for a scrape.
 * A client that finds the pod also finds its port. If the name of that port is gone too, any new port can replace it.
 */
function movedPortsOf({ pods, services }: DeployedSources, use: ClassifiedUse): readonly number[] {
  const { target, protocol, port } = use.pair
  const { present, next } = pods.templatesOf(target)
  if (present === undefined || next === undefined) return []
  const before = present.ports.filter((one) => one.protocol === protocol)
  const after = next.ports.filter((one) => one.protocol === protocol)
  const called = before.find((one) => one.port === port)
  if (called === undefined || after.some((one) => one.port === port)) return []
  if (services.inFrontOf(target).some((service) => services.servesToday(use, service))) return []

  const namesakes = called.name ? after.filter(({ name }) => name === called.name) : []
  const added = after.filter((one) => !before.some((old) => old.port === one.port))
  return (namesakes.length > 0 ? namesakes : added).map((one) => one.port)
}

function withNextClient(sources: DeployedSources, use: ClassifiedUse): readonly ClassifiedUse[] {
  const client = sources.pods.nextPodOf(use.pair.source)
  return client === use.pair.source ? [] : between(use, [client], serversWithPort(sources, use))
}

function serversWithPort(sources: DeployedSources, use: ClassifiedUse): readonly AuditEndpoint[] {
  const { target } = use.pair
  if (isPortOnlyIn(sources, 'present', use) || movedPortsOf(sources, use).length > 0) return [target]
  return isPortOnlyIn(sources, 'next', use) ? [sources.pods.nextPodOf(target)] : oldAndNew(sources.pods, target)
}

/** True if a Service refers to the port by name, and only this version of the server has that port. */
function isPortOnlyIn({ pods, services }: DeployedSources, version: keyof Templates, { pair }: ClassifiedUse): boolean {
  const templates = pods.templatesOf(pair.target)
  const otherVersion = templates[version === 'present' ? 'next' : 'present']
  const isPort = ({ port, protocol }: KnownPort): boolean => port === pair.port && protocol === pair.protocol
  if (otherVersion === undefined || otherVersion.ports.some(isPort)) return false
  const name = templates[version]?.ports.find(isPort)?.name
  return services.inFrontOf(pair.target).some(({ ports }) => ports.some(({ targetPort }) => targetPort === name))
}

function isOnlyLater(sources: DeployedSources, need: Need): boolean {
  return !isRecorded(need) && sources.judging.usesOf(need).every((use) => isPortOnlyIn(sources, 'next', use))
}

function oldAndNew(pods: DeployedPods, end: AuditEndpoint): readonly AuditEndpoint[] {
  return [...new Set([end, pods.nextPodOf(end)])]
}

/**
 * Returns a copy of the use for each pair of a client and a server.
 * The port counts as known, because a use with an unknown port is judged by its flow, which has the old labels.
 */
function between(
  use: ClassifiedUse,
  clients: readonly AuditEndpoint[],
  servers: readonly AuditEndpoint[],
): readonly ClassifiedUse[] {
  return clients.flatMap((source) =>
    servers.map((target) => ({ ...use, pair: { ...use.pair, source, target, isPortUnknown: false } })),
  )
}

function withSelectors({ newSelectorOf }: DeployedPods, obstacle: Obstacle): LaterObstacle {
  const { source, target } = obstacle.use.pair
  return { ...obstacle, selectors: { source: newSelectorOf(source), target: newSelectorOf(target) } }
}
