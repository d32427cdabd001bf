/** The access that a change gains and loses, as `policy diff` computes it, with the last use of what is lost. */

import { groupBy } from '#base/group-by'
import { ipToBigint, parseIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { printInstant } from '#flows/instant'
import type { Workload } from '#flows/ip-owner'
import { workloadOfPod } from '#flows/pod-workload'
import { isOnHost, localityOf } from '#network/policy/evaluate/endpoint-facts'
import { ownerOf } from '#network/policy/evaluate/pod-owner'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { streamMatrix } from '#network/policy/matrix/build-matrix'
import { onlyOnSameNode } from '#network/policy/matrix/class-connections'
import { diffMatrices, type MatrixChange } from '#network/policy/matrix/diff-matrices'
import type { ConnectivityMatrix, MatrixRow } from '#network/policy/matrix/matrix'
import { podsListedSeparately } from '#network/policy/matrix/workload-endpoints'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import { hasOnlyFailed, type Need, ownersOf, type Side } from '#policies/needs/need'
import { ownerOfPod, type PodOwner, printOwner } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'
import { shortNameOf } from '#policies/review/allowed-steps'
import { isPlatformNamespace } from '#policies/trial/platform-namespaces'
import { type Change, withPolicies } from './assess-change'
import { isRetired, isWorse } from './cut-items'
import { sharedLineFinder } from './inherited-access'
import { closedDirections } from './isolation'
import { isScaledDown } from './service-pods'

export type ChangedAccess = MatrixChange & {
  /** The short names of its ends, such as `shop/db`. An address has none. */
  readonly client?: string
  readonly server?: string
  /** The last recorded connection that no longer passes. */
  readonly lastUsed?: string
  /** Set if it takes effect only once someone deletes a policy from the cluster. */
  readonly awaitsDeletion?: true
  /** Set if a pair gains access past a default deny, and no recorded or declared connection is between the two. */
  readonly isUnexplained?: true
  /** The unchanged line through which a new workload gains it. */
  readonly line?: string
}

/** The policies over the pods as they are after the rollout. */
export const rolledOut = memoize(
  ({ context, later, policyIndex }: Pick<ClusterAssessment, 'context' | 'later' | 'policyIndex'>): PolicyIndex => {
    const [objects] = later ?? []
    return objects === undefined
      ? policyIndex
      : preparedPoliciesOf({ ...context, cluster: withPolicies(objects, context.cluster) }).base
  },
)

/**
 * Lists the pairs whose access the change alters.
 * A trial is reported as such, and not as all the connections that it opens.
 */
export const changedAccess = memoize((change: Change): readonly ChangedAccess[] => {
  const { before, after, lingering, touched, states } = change
  if (touched.length === 0) return []
  const stages = [before, after].map(({ lasting }) => rolledOut(lasting))
  const separatePods = podsListedSeparately(stages.flatMap((index) => streamMatrix(index, {}).workloads))
  const matrixOf = (
    assessment: Pick<ClusterAssessment, 'context' | 'later' | 'policyIndex'>,
    retired: ReadonlySet<string>,
  ): ConnectivityMatrix => {
    const index = rolledOut(assessment)
    const { workloads, batches } = streamMatrix(index, {
      separatePods,
      involving: (end) => touched.includes(end.namespace),
    })
    const gone = new Set<unknown>(
      workloads.filter(
        ({ members: [first] }) => first.kind === 'pod' && retired.has(printOwner(ownerOf(index.cluster, first.pod))),
      ),
    )
    const isListed = (row: MatrixRow): boolean => !gone.has(row.src) && !gone.has(row.dst) && !isOwnNode(row)
    return { workloads, rows: [...batches].flat().filter(isListed) }
  }
  const old = matrixOf(before.lasting, new Set())
  const pairOf = ({ src, dst }: MatrixChange): string => `${src} ${dst}`
  const certain = lingering && new Set(diffMatrices(old, matrixOf(lingering.lasting, states.retired)).map(pairOf))
  const lastUseOf = indexLastUses(change, old)
  const next = matrixOf(after.lasting, states.retired)
  const isUnexplained = indexUnexplained(change, next)
  const names = new Map([...shortNamesOf(before.lasting, old), ...shortNamesOf(after.lasting, next)])
  const owners = ownersByName(after.lasting.inventory, rolledOut(after.lasting), next.workloads)
  const findLine = sharedLineFinder(change)
  return diffMatrices(old, next).map((row) => {
    const [from, to] = [owners.get(row.src), owners.get(row.dst)]
    const line = row.change === 'added' && from && to ? findLine(from, to) : undefined
    const [client, server] = [names.get(row.src), names.get(row.dst)]
    const lastUse = row.change === 'added' ? 0 : lastUseOf(row)
    return {
      ...row,
      ...(client !== undefined && { client }),
      ...(server !== undefined && { server }),
      ...(line !== undefined && { line }),
      ...(lastUse > 0 && { lastUsed: printInstant(lastUse) }),
      ...(row.change === 'added' && isUnexplained(row) && { isUnexplained: true }),
      ...(certain?.has(pairOf(row)) === false && { awaitsDeletion: true }),
    }
  })
})

/** True if a host-network pod has only the access of a pod's own node, which no policy can take away. */
function isOwnNode({ src, dst, conn }: MatrixRow): boolean {
  if (src.kind !== 'workload' || dst.kind !== 'workload') return false
  const [onHost, other] = [src, dst].filter(({ members }) => members.some(isOnHost))
  if (onHost === undefined || other !== undefined) return false
  const isApart = src.members.some((source) => dst.members.some((target) => localityOf(source, target) === 'apart'))
  return !isApart || conn === onlyOnSameNode
}

function indexLastUses(change: Change, { workloads }: ConnectivityMatrix): (row: MatrixChange) => number {
  const { clusterNeeds, inventory } = change.after.lasting
  const used = [...clusterNeeds.all.values()].filter((need) => need.lastSeen > 0 && !hasOnlyFailed(need))
  const byOwners = groupBy(used, ({ source, target }) => `${source.owner?.key} ${target.owner?.key}`)
  const isLost = (need: Need): boolean =>
    isRetired(change, need) ||
    ownersOf(need).some((owner) => isScaledDown(change, printOwner(owner))) ||
    isWorse(change, need, 'lasting')
  const owners = ownersByName(inventory, rolledOut(change.before.lasting), workloads)
  return ({ src, dst }) =>
    (byOwners.get(`${owners.get(src)?.key} ${owners.get(dst)?.key}`) ?? [])
      .filter(isLost)
      .filter(
        (need) =>
          (owners.has(src) || isInRange(need, 'source', src)) && (owners.has(dst) || isInRange(need, 'target', dst)),
      )
      .reduce((time, { lastSeen }) => Math.max(time, lastSeen), 0)
}

function ownersByName(
  inventory: PodInventory,
  { cluster }: PolicyIndex,
  workloads: ConnectivityMatrix['workloads'],
): ReadonlyMap<string, PodOwner> {
  const owners = new Map<string, PodOwner>()
  for (const {
    name,
    members: [first],
  } of workloads) {
    if (first.kind !== 'pod') continue
    const { meta } = first.pod
    const ownerAs = (workload: Workload): PodOwner =>
      ownerOfPod(inventory, { ...meta, workload: workload.kind === 'Pod' ? null : workload })
    const listed = ownerAs(ownerOf(cluster, first.pod))
    // The matrix stops at a ReplicaSet whose Deployment is not in the input. The record names that Deployment.
    owners.set(name, inventory.byKey.has(listed.key) ? listed : ownerAs(workloadOfPod(meta)))
  }
  return owners
}

/** A pod that the matrix lists apart from its workload keeps its own name. */
function shortNamesOf(assessment: ClusterAssessment, { workloads }: ConnectivityMatrix): ReadonlyMap<string, string> {
  const { inventory } = assessment
  return new Map(
    [...ownersByName(inventory, rolledOut(assessment), workloads)].map(([name, owner]) => [
      name,
      name.endsWith('[Pod]') ? name.slice(0, -'[Pod]'.length) : shortNameOf(inventory, owner),
    ]),
  )
}

/**
 * Returns a test for access that has a closed end and that no need explains.
 * A label, a port or a new workload can open access without a new rule, so this looks at the effect and not at the rules.
 * The platform's servers, such as cluster DNS, are left out, because their connections name no workload.
 */
function indexUnexplained(change: Change, { workloads }: ConnectivityMatrix): (row: MatrixChange) => boolean {
  const { lasting } = change.after
  const owners = ownersByName(lasting.inventory, rolledOut(lasting), workloads)
  const current = [...lasting.clusterNeeds.all.values()].filter(({ obsolete }) => obsolete === undefined)
  const byOwners = groupBy(current, ({ source, target }) => `${source.owner?.key} ${target.owner?.key}`)
  const isClosed = (owner: PodOwner | undefined, direction: Direction): boolean =>
    owner !== undefined &&
    lasting.workspace.has(owner.namespace) &&
    closedDirections(viewOf(lasting, owner.namespace)).includes(direction)
  return ({ src, dst }) => {
    const [client, server] = [owners.get(src), owners.get(dst)]
    if (server !== undefined && isPlatformNamespace(server.namespace)) return false
    if (!isClosed(client, 'egress') && !isClosed(server, 'ingress')) return false
    return !(byOwners.get(`${client?.key} ${server?.key}`) ?? []).some(
      (need) => (client || isInRange(need, 'source', src)) && (server || isInRange(need, 'target', dst)),
    )
  }
}

export type AddressSpan = { readonly first: bigint; readonly last: bigint }

/** Parses `FIRST-LAST[External]`, the matrix's name for a range of outside addresses. */
export function spanOfEnd(name: string): AddressSpan | undefined {
  if (!name.endsWith('[External]')) return undefined
  const [first = 0n, last = first] = name
    .split(/[-[]/)
    .flatMap((text) => parseIp(text) ?? [])
    .map(ipToBigint)
  return { first, last }
}

function isInRange({ uses }: Need, side: Side, name: string): boolean {
  const { first, last } = spanOfEnd(name) ?? { first: 0n, last: 0n }
  return uses.some(({ pair }) => {
    const { endpoint } = pair[side]
    return endpoint.kind === 'address' && ipToBigint(endpoint.ip) >= first && ipToBigint(endpoint.ip) <= last
  })
}
