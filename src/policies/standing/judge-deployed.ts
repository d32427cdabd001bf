/** Judges a need again with the workloads and Services of the repository, which a pull request can change too. */
import { sortedJson } from '#base/json'
import { memoize } from '#base/memoize'
import { indexDirectory, joinWorkloads, type KnownService, type KnownWorkload } from '#flows/directory'
import { backendPortNumbers } from '#flows/service-backends'
import { type AuditEndpoint, podAuditEndpoint, withPorts } from '#network/policy/audit/flow-endpoints'
import { labelsMatchSelector } from '#objects/model/meta'
import type { Deployed } from '#policies/files/rendering'
import type { Need, Use } from '#policies/needs/need'
import { printOwner } from '#policies/needs/pod-owners'
import type { NeedSources } from '#policies/needs/recorded-needs'
import { createRevisions, endpointOfOwner } from '#policies/needs/revisions'
import { judgeNeed } from './judge-need'

/** Returns why an allowed need may fail after the deployment. The present pods run until they are replaced, so both must pass. */
export function judgeDeployed(
  sources: NeedSources,
  deployed: Deployed,
  needs: readonly Need[],
): (need: Need) => string | undefined {
  const { inventory, evaluator, revisions: present } = sources
  const { index } = inventory
  const workloads = joinWorkloads(deployed.workloads, index.workloads)
  const { workloadsByName } = indexDirectory({ workloads, services: [], pods: [], nodes: [] })
  const revisions = createRevisions({ ...inventory, index: { ...index, workloadsByName } }, evaluator.policyIndex)
  const templatesOf = (end: AuditEndpoint): readonly (KnownWorkload | undefined)[] => {
    const owner = present.ownerOf(end)
    return [index.workloadsByName, workloadsByName].map((all) => owner && all.get(printOwner(owner)))
  }
  const next = memoize((end: AuditEndpoint): AuditEndpoint => {
    const [old, own] = templatesOf(end)
    if (own === undefined || (old && isSame([old.labels, old.ports], [own.labels, own.ports]))) return end
    const kept = Object.entries(end.of.labels).filter(([key]) => !(key in (old?.labels ?? {})))
    const set = Object.entries(own.labels).map(([key, value]) => [
      key,
      value.includes('${') ? (end.of.labels[key] ?? '') : value,
    ])
    const endpoint = withPorts(end.endpoint, old ? own.ports : null)
    return podAuditEndpoint(evaluator.policyIndex, { ...end, endpoint }, Object.fromEntries([...kept, ...set]))
  })
  const selects = ({ selector }: KnownService, end: AuditEndpoint): boolean =>
    selector !== null && labelsMatchSelector(selector, end.of.labels)
  const oldOf = ({ namespace, name }: KnownService): KnownService | undefined =>
    index.servicesByName.get(`${namespace}/${name}`)?.find((one) => !one.deletedAt)
  const servicesOf = memoize((end: AuditEndpoint) =>
    deployed.services.filter((one) => {
      const old = one.namespace === end.namespace && oldOf(one)
      return old === undefined ? index.services.length === 0 && selects(one, next(end)) : old && selects(old, end)
    }),
  )
  /** Where a Service that leads to the server now will send its clients. */
  const moved = (use: Use, service: KnownService): readonly Use[] => {
    const { target, protocol, port } = use.pair
    if (use.isProbe || !servicesOf(target).includes(service)) return []
    const numbers = (
      end: AuditEndpoint,
      at: number,
      { targetPort }: KnownService['ports'][number],
    ): readonly number[] => backendPortNumbers({ ports: templatesOf(end)[at]?.ports ?? null }, protocol, targetPort)
    const old = oldOf(service)
    const offered = service.ports.filter((one) => one.protocol === protocol)
    const isCalled = (one: (typeof offered)[number]): boolean =>
      needs.some((need) => need.target.owner === present.ownerOf(target) && numbers(target, 1, one).includes(need.port))
    // Without the cluster's Services, the only sign is that nobody has called any of its target ports.
    const ports = old
      ? old.ports
          .filter((one) => one.protocol === protocol && numbers(target, 0, one).includes(port))
          .flatMap((was) => offered.find((one) => one.port === was.port) ?? offered)
      : offered.filter(() => !offered.some(isCalled))
    const backends =
      ports.length === 0 || isSame(service.selector, (old ?? service).selector)
        ? [target]
        : (inventory.byLabel.get(service.namespace) ?? [])
            .flatMap((one) => (one.running.size > 0 ? endpointOfOwner(inventory, evaluator.policyIndex, one) : []))
            .filter((one) => selects(service, next(one)))
    return backends
      .flatMap((end) =>
        ports.flatMap((one) => numbers(end, 1, one)).map((port) => ({ ...use.pair, target: end, port })),
      )
      .flatMap((pair) => (pair.target === target && pair.port === port ? [] : { ...use, pair }))
  }
  return (need) => {
    const changes = [
      ...[need.source, need.target].map(({ owner }, at) => ({
        what: owner && `the pods of ${printOwner(owner)}`,
        uses: need.uses.filter(({ pair: { source, target } }) => next(at ? target : source) !== (at ? target : source)),
      })),
      ...[...new Set(need.target.owner ? need.uses.flatMap(({ pair }) => servicesOf(pair.target)) : [])].map((one) => ({
        what: `Service ${one.namespace}/${one.name}`,
        uses: need.uses.flatMap((use) => moved(use, one)),
      })),
    ]
    const failing = changes.filter(({ uses }) => {
      if (uses.length === 0) return false
      // A use with an unknown port would be judged by its flow, which has the old labels.
      const own = uses.map((use) => ({ ...use, pair: { ...use.pair, isPortUnknown: false } }))
      return /denied|unknown/.test(judgeNeed({ ...sources, revisions }, { ...need, uses: own }, next).kind)
    })
    return failing.length === 0
      ? undefined
      : `the repository changes ${failing.map(({ what }) => what).join(' or ')}, and no rule allows it afterwards; add one, and keep the old rule until the rollout ends`
  }
}

function isSame(first: unknown, second: unknown): boolean {
  return sortedJson(first) === sortedJson(second)
}
