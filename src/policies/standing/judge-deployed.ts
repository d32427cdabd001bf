/** Judges a need again with the workloads and Services of the repository, which a pull request can change too. */

import { groupBy } from '#base/group-by'
import { sortedJson } from '#base/json'
import { memoize } from '#base/memoize'
import type { KnownPort, KnownService, KnownWorkload } from '#flows/directory'
import { backendPortNumbers } from '#flows/service-backends'
import { stableLabels } from '#flows/stable-labels'
import { type AuditEndpoint, podAuditEndpoint, withPorts } from '#network/policy/audit/flow-endpoints'
import { keyOf, labelsMatchSelector } from '#objects/model/meta'
import { type LabelSelector, matchesSelector } from '#objects/model/selector'
import type { ClusterNeeds } from '#policies/needs/build-needs'
import type { DeployedObjects } from '#policies/needs/deployed-objects'
import { calledServicesOf, type Need, type Side } from '#policies/needs/need'
import { printOwner } from '#policies/record/pod-owners'
import { createRevisions, endpointOfOwner, isSetLater, type Revisions } from '#policies/record/revisions'
import { selectionOf } from '#policies/record/select-pods'
import { judgeNeed, type NeedVerdict, type Obstacle } from './judge-need'
import type { ClassifiedUse, Judging } from './judging'

/** An end has a selector here if it is a next pod that the present selector of its workload does not match. */
export type LaterObstacle = Obstacle & { readonly selectors: Readonly<Record<Side, LabelSelector | undefined>> }

/** `why` says why an allowed need may fail after the deployment, and `uses` are its connections then. */
type Later = Pick<NeedVerdict, 'why' | 'change'> & {
  readonly uses: readonly ClassifiedUse[]
  readonly obstacles: readonly LaterObstacle[]
  /** Set if it is allowed at the next pods of its server, and the present ones will never get it. */
  readonly isOnlyLater?: boolean
}

/** The present pods run until they are replaced, so each pair of old and new pods must pass. */
export function judgeDeployed(sources: Judging, deployed: DeployedObjects, needs: ClusterNeeds): (need: Need) => Later {
  const { inventory, evaluator, revisions: present } = sources
  const { index } = inventory
  // The pods of a Rollout belong to it or to its ReplicaSet, depending on the source of the flows. It can replace a Deployment.
  const rollouts = deployed.workloads.filter(({ kind }) => kind === 'ReplicaSet')
  const named = [
    ...['Rollout', 'Deployment'].flatMap((kind) => rollouts.map((one) => ({ ...one, kind }))),
    ...deployed.workloads,
  ]
  const templates = new Map(named.map((one) => [printOwner(one), one]))
  const workloadsByName = new Map([...index.workloadsByName, ...templates])
  const ofTemplates = createRevisions({ ...inventory, index: { ...index, workloadsByName } }, evaluator.policyIndex)
  const replaced = new Set<AuditEndpoint>()
  const revisions: Revisions = {
    ...present,
    nextPod: (end, side) => (replaced.has(end) ? ofTemplates : present).nextPod(end, side),
  }
  const templatesOf = (
    end: AuditEndpoint,
  ): readonly [KnownWorkload | undefined, DeployedObjects['workloads'][number] | undefined] => {
    const owner = present.ownerOf(end)
    return [owner && index.workloadsByName.get(printOwner(owner)), owner && templates.get(printOwner(owner))]
  }
  const next = memoize((end: AuditEndpoint): AuditEndpoint => {
    const [old, own] = templatesOf(end)
    if (own === undefined || end.endpoint.kind !== 'pod') return end
    const { serviceAccountName: account = 'default', podIPs } = end.endpoint.pod
    const { labels, ports, serviceAccount, isHostNetwork: isOnHost } = own
    if (old && !isOnHost && isSame([old.labels, old.ports, account], [labels, ports, serviceAccount])) return end
    // Without the old template, any label of the pod can have come from it.
    const former = old?.labels ?? stableLabels(end.of.labels)
    const kept = Object.entries(end.of.labels).filter(
      (one) => !(one[0] in former) || (!old && isSetLater(deployed, end, one)),
    )
    const serviceAccountName = serviceAccount.includes('${') ? account : serviceAccount
    const pod = { ...end.endpoint.pod, serviceAccountName, hostNetwork: isOnHost, podIPs: isOnHost ? [] : podIPs }
    const set = Object.entries(labels).map(([key, value]) => [
      key,
      value.includes('${') ? (end.of.labels[key] ?? '') : value,
    ])
    const endpoint = withPorts({ ...end.endpoint, pod }, old ? ports : null)
    const successor = podAuditEndpoint(
      evaluator.policyIndex,
      { ...end, endpoint, isOnHost },
      Object.fromEntries([...kept, ...set]),
    )
    replaced.add(successor)
    return successor
  })
  const newSelectorOf = (end: AuditEndpoint): LabelSelector | undefined => {
    const owner = replaced.has(end) ? present.ownerOf(end) : undefined
    const [, template] = templatesOf(end)
    if (owner === undefined || template === undefined) return undefined
    const selection = selectionOf(inventory, owner)
    if (selection !== undefined && matchesSelector(selection.selector, end.of.labels)) return undefined
    const hasLabels = Object.keys(template.labels).length > 0
    return template.selector ?? (hasLabels ? { matchLabels: template.labels, matchExpressions: [] } : undefined)
  }
  const selects = ({ selector }: KnownService, end: AuditEndpoint): boolean =>
    selector !== null && labelsMatchSelector(selector, end.of.labels)
  const oldOf = ({ namespace, name }: KnownService): KnownService | undefined =>
    index.servicesByName.get(`${namespace}/${name}`)?.find((one) => !one.deletedAt)
  const services = groupBy(deployed.services, ({ namespace }) => namespace)
  const servicesOf = memoize((end: AuditEndpoint) =>
    (services.get(end.namespace) ?? []).filter((one) => {
      const old = oldOf(one)
      return old === undefined
        ? index.services.length === 0 && (end.via?.name === one.name || selects(one, next(end)))
        : selects(old, end)
    }),
  )
  /** Where a Service that leads to the server now will send its clients. */
  const moved = (use: ClassifiedUse, service: KnownService): readonly ClassifiedUse[] => {
    const { target, protocol, port } = use.pair
    if (use.isProbe || !servicesOf(target).includes(service)) return []
    const numbers = (
      end: AuditEndpoint,
      at: number,
      { targetPort }: KnownService['ports'][number],
    ): readonly number[] =>
      backendPortNumbers({ ports: (templatesOf(end)[at] ?? templatesOf(end)[0])?.ports ?? null }, protocol, targetPort)
    const old = oldOf(service)
    const isMoved = old ? !isSame(service.selector, old.selector) : !selects(service, next(target))
    const offered = service.ports.filter((one) => one.protocol === protocol)
    const isCalled = (one: (typeof offered)[number]): boolean =>
      (needs.byNamespace.get(service.namespace) ?? []).some(
        (need) => need.target.owner === present.ownerOf(target) && numbers(target, 1, one).includes(need.port),
      )
    // Without the cluster's Services, the only sign is that nobody has called any of its target ports.
    const ports = old
      ? old.ports
          .filter((one) => one.protocol === protocol && numbers(target, 0, one).includes(port))
          .flatMap((was) => offered.find((one) => one.port === was.port) ?? offered)
      : offered.filter((one) => (isMoved ? one.port === target.via?.port : !offered.some(isCalled)))
    const backends =
      ports.length === 0 || !isMoved
        ? [target]
        : (inventory.byLabel.get(service.namespace) ?? [])
            .flatMap((one) =>
              one.running.size > 0 || templates.has(printOwner(one))
                ? endpointOfOwner(inventory, evaluator.policyIndex, one)
                : [],
            )
            .filter((one) => selects(service, next(one)))
    return backends
      .flatMap((end) =>
        ports.flatMap((one) => numbers(end, 1, one)).map((port) => ({ ...use.pair, target: end, port })),
      )
      .flatMap((pair) => (pair.target === target && pair.port === port ? [] : { ...use, pair }))
  }
  /** A use with an unknown port would be judged by its flow, which has the old labels. */
  const between = (
    use: ClassifiedUse,
    sources: readonly AuditEndpoint[],
    targets: readonly AuditEndpoint[],
  ): readonly ClassifiedUse[] =>
    [...new Set(sources)].flatMap((source) =>
      [...new Set(targets)].map((target) => ({ ...use, pair: { ...use.pair, source, target, isPortUnknown: false } })),
    )
  const both = (end: AuditEndpoint): readonly AuditEndpoint[] => [end, next(end)]
  /** Whether the pods of one version have the port under a name, by which a Service finds another port or none in the other version. */
  const isOnlyAt = (version: 0 | 1, { pair: { target, port, protocol } }: ClassifiedUse): boolean => {
    const [own, other] = version === 0 ? templatesOf(target) : templatesOf(target).toReversed()
    const isPort = (one: KnownPort): boolean => one.port === port && one.protocol === protocol
    const name = own?.ports.find(isPort)?.name
    if (other === undefined || other.ports.some(isPort)) return false
    return servicesOf(target).some(({ ports }) => ports.some(({ targetPort }) => targetPort === name))
  }
  const replacing = (use: ClassifiedUse, isServer: boolean): readonly ClassifiedUse[] => {
    const { source, target } = use.pair
    const isRenumbered = isOnlyAt(0, use)
    if (isServer) return next(target) === target || isRenumbered ? [] : between(use, both(source), [next(target)])
    const servers = isRenumbered ? [target] : isOnlyAt(1, use) ? [next(target)] : both(target)
    return next(source) === source ? [] : between(use, [next(source)], servers)
  }
  /** Any Service in front of the server, unless all the flows of the client show which ones it calls. */
  const servicesInUse = (need: Need): readonly KnownService[] => {
    if (need.target.owner === undefined) return []
    const inFront = [...new Set(sources.usesOf(need).flatMap(({ pair }) => servicesOf(pair.target)))]
    const called = calledServicesOf(need)
    const isShown = called.length > 0 && called.every((key) => inFront.some((one) => keyOf(one) === key))
    return isShown ? inFront.filter((one) => called.includes(keyOf(one))) : inFront
  }
  return memoize((need: Need): Later => {
    const changes = [
      ...[need.source, need.target].map(({ owner }, at) => ({
        what: owner && `the pods of ${printOwner(owner)}`,
        to: owner && templates.get(printOwner(owner)),
        uses: sources.usesOf(need).flatMap((use) => replacing(use, at === 1)),
      })),
      ...servicesInUse(need).map((one) => ({
        what: `Service ${one.namespace}/${one.name}`,
        to: [one.selector, one.ports, need.target.owner && templates.get(printOwner(need.target.owner))?.ports],
        uses: sources
          .usesOf(need)
          .flatMap((use) => moved(use, one))
          .flatMap((use) => between(use, both(use.pair.source), [next(use.pair.target)])),
      })),
    ]
    const failing = changes
      .filter(({ uses }) => uses.length > 0)
      .map((change) => ({ ...change, verdict: judgeNeed({ ...sources, revisions }, need, change.uses) }))
      .filter(({ verdict }) => verdict.kind === 'denied' || verdict.kind === 'unknown')
    const obstacles = failing
      .flatMap(({ verdict }) => verdict.obstacles)
      .map((obstacle) => {
        const { source, target } = obstacle.use.pair
        return { ...obstacle, selectors: { source: newSelectorOf(source), target: newSelectorOf(target) } }
      })
    const why = `the repository changes ${failing.map(({ what }) => what).join(' or ')}, and no rule allows it afterwards, or between old and new pods; allow both versions until the rollout ends`
    const uses = changes.flatMap((one) => one.uses)
    if (failing.length > 0) return { uses, obstacles, why, change: sortedJson(failing.map(({ to }) => to)) }
    const isOnlyLater =
      uses.length > 0 && need.facts.length === 0 && sources.usesOf(need).every((use) => isOnlyAt(1, use))
    return { uses, obstacles, isOnlyLater }
  })
}

function isSame(first: unknown, second: unknown): boolean {
  return sortedJson(first) === sortedJson(second)
}
