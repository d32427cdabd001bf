/** Subtracts the access before an edit from the access after it, for every class of endpoints that a changed rule matches. */

import { printRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { type Ip, ipFromBigint, ipToBigint, parseIp, printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { addressBitsOf } from '#base/prefix'
import { podAuditEndpoint } from '#network/policy/audit/flow-endpoints'
import { findSharedExcepts } from '#network/policy/evaluate/aws-except'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { textOfPeer } from '#network/policy/evaluate/peer-text'
import type { IndexedRule, PolicyIndex } from '#network/policy/evaluate/policy-index'
import { decisionAt, type PortTable } from '#network/policy/evaluate/port-segments'
import { portTableOf } from '#network/policy/evaluate/port-table'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import { matchPeer, policiesSelecting } from '#network/policy/evaluate/select-rules'
import { findExternalRanges } from '#network/policy/matrix/external-ranges'
import type { Direction, PeerMatch } from '#network/policy/rules/policy-rule'
import { directions } from '#policies/access/access'
import type { NamespacePolicies } from '#policies/assessment/namespace-view'
import { type Assessed, unlabeledPodOf } from '#policies/assessment/namespace-view'
import { strangerOf } from '#policies/items/rule-parts'
import { anyAddress } from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'
import type { Judging } from '#policies/standing/judging'

/** One endpoint of a class. */
type ClassSample = { readonly endpoint: Endpoint; readonly owner?: PodOwner }

/** One direction of a pod of the namespace opens or closes some ports to a peer. */
export type AccessChange = {
  readonly isOpened: boolean
  readonly direction: Direction
  readonly subject: ClassSample
  readonly peer: ClassSample
}

type BeforeEdit = NamespacePolicies & Pick<Assessed, 'context' | 'workspace'>

export function* accessChanges(
  before: BeforeEdit,
  { policyIndex: next }: Pick<Assessed, 'policyIndex'>,
): Generator<AccessChange> {
  const old = before.policyIndex
  const { members, byNamespace, membersAt } = getOrAdd(populations(old), next, () => populationOf(before, next))
  for (const subject of byNamespace.get(before.namespace) ?? [])
    for (const direction of directions) {
      const selecting = (index: PolicyIndex) => policiesSelecting(index, direction, classOf(index, subject.endpoint))
      const isIsolated = (index: PolicyIndex): boolean => selecting(index).policies.some(({ isolates }) => isolates)
      const peersOnlyIn = (index: PolicyIndex, other: PolicyIndex): readonly ClassSample[] => {
        const same = new Set(selecting(other).rules.map(textOfRule))
        return selecting(index)
          .rules.filter((rule) => !same.has(textOfRule(rule)))
          .flatMap(({ peers }) => (peers === 'any' ? members : peers.flatMap((peer) => membersAt(index, peer))))
      }
      // Such an exception affects peers that its own rule does not match.
      const hasSharedExcept = (index: PolicyIndex): boolean =>
        selecting(index).policies.some((policy) => policiesWithSharedExcept(index).has(policy))
      const tableOf = (index: PolicyIndex, peer: ClassSample): PortTable =>
        portTableOf(index, direction, {
          subject: classOf(index, subject.endpoint),
          peer: classOf(index, peer.endpoint),
          locality: 'apart',
        })
      const affectsAllPeers = isIsolated(old) !== isIsolated(next) || hasSharedExcept(old) || hasSharedExcept(next)
      for (const peer of affectsAllPeers ? members : new Set([...peersOnlyIn(old, next), ...peersOnlyIn(next, old)]))
        for (const isOpened of changesFrom(tableOf(old, peer))(tableOf(next, peer)))
          yield { isOpened, direction, subject, peer }
    }
}

const policiesWithSharedExcept = memoize(
  (index: PolicyIndex) => new Set(findSharedExcepts(index).map(({ policy }) => policy)),
)

type ClassSamples = {
  readonly members: readonly ClassSample[]
  readonly byNamespace: ReadonlyMap<string | undefined, readonly ClassSample[]>
  readonly membersAt: (index: PolicyIndex, peer: PeerMatch) => readonly ClassSample[]
}

/** Caches the samples for two sets of policies, so that all namespaces of one edit share them. */
const populations = memoize((_old: PolicyIndex) => new WeakMap<PolicyIndex, ClassSamples>())

function populationOf(
  before: Judging & Pick<Assessed, 'context' | 'unlabeledPod' | 'workspace'>,
  next: PolicyIndex,
): ClassSamples {
  const members = membersOf(before, next)
  const matching = new Map<string, readonly ClassSample[]>()
  const classesIn = memoize((index: PolicyIndex) =>
    members.map((member, at) => ({ member, at, of: classOf(index, member.endpoint) })),
  )
  const networksIn = memoize(
    (_index: PolicyIndex) => new Map<number, ReadonlyMap<string, ReturnType<typeof classesIn>>>(),
  )
  // A rule can have thousands of ranges, and each adds addresses to the members. Only those inside a range can match it.
  const candidatesAt = (index: PolicyIndex, peer: PeerMatch): ReturnType<typeof classesIn> => {
    if (peer.kind !== 'addresses') return classesIn(index)
    const { ip, length } = peer.cidr
    const byNetwork = getOrAdd(networksIn(index), length, () =>
      groupBy(classesIn(index), ({ member: { endpoint } }) =>
        endpoint.kind === 'address' ? networkOf(endpoint.ip, length) : '',
      ),
    )
    return ['', networkOf(ip, length)].flatMap((key) => byNetwork.get(key) ?? []).sort((a, b) => a.at - b.at)
  }
  return {
    members,
    byNamespace: groupBy(members, ({ endpoint }) =>
      endpoint.kind === 'pod' ? endpoint.pod.meta.namespace : undefined,
    ),
    membersAt: (index, peer) =>
      getOrAdd(matching, `${index === next} ${textOfPeer(peer)}`, () =>
        candidatesAt(index, peer)
          .filter(({ of }) => matchPeer(index, peer, of) !== 'no')
          .map(({ member }) => member),
      ),
  }
}

/** A key that the addresses with the same first `length` bits share. */
function networkOf(ip: Ip, length: number): string {
  return `${ip.family} ${ipToBigint(ip) >> BigInt(addressBitsOf(ip.family) - length)}`
}

const textOfRule = memoize(({ policy, rule: { action, peers, ports } }: IndexedRule): string => {
  const portTexts = ports === 'any' ? ports : ports.map(({ path: _, ...port }) => port)
  return JSON.stringify([
    printRef(policy.source.object),
    action,
    peers === 'any' ? peers : peers.map(textOfPeer),
    portTexts,
  ])
})

/** Many pairs of endpoints share their tables. */
const changesFrom = memoize((old: PortTable) => memoize((next: PortTable) => new Set(subtractTables(old, next))))

/** Yields true for each range of ports that opens, and false for each that closes. */
function* subtractTables(old: PortTable, next: PortTable): Generator<boolean> {
  for (const protocol of ['TCP', 'UDP', 'SCTP'] as const) {
    const [was, is] = [old.protocols[protocol], next.protocols[protocol]]
    let from = 1
    for (const to of [...new Set([...was.ends, ...is.ends])].sort((a, b) => a - b)) {
      const isOpened = decisionAt(is, to) === 'allowed'
      if (to >= from && isOpened !== (decisionAt(was, to) === 'allowed')) yield isOpened
      from = to + 1
    }
  }
}

/** Each label set of each workload, a new pod in each namespace, a node, any name, and each range that a rule distinguishes. */
function membersOf(
  before: Judging & Pick<Assessed, 'context' | 'unlabeledPod' | 'workspace'>,
  next: PolicyIndex,
): readonly ClassSample[] {
  const { inventory, policyIndex, endpointOf, workspace, context } = before
  const namespaces = new Set([...workspace.keys(), ...[...inventory.byKey.values()].map(({ namespace }) => namespace)])
  const pods = [...inventory.byKey.values()].flatMap((owner) =>
    [...(owner.isHostNetwork ? [] : owner.running.values())].map((labels) => ({
      endpoint: before.revisions.nextPod(podAuditEndpoint(policyIndex, endpointOf(owner), labels), 'source').endpoint,
      owner,
    })),
  )
  const address = (ip: Ip): ClassSample => ({ endpoint: { kind: 'address', ip } })
  const ranges = [policyIndex, next].flatMap((index) => {
    const { all } = findExternalRanges(index)
    return [...all('ipv4'), ...all('ipv6')].flatMap(({ example, family, from, to }) =>
      // A second address shows whether an edit that is meant for the first closes the whole range.
      (from === to ? [example] : [example, ipFromBigint(family, to)]).map((ip) => [printIp(ip), address(ip)] as const),
    )
  })
  const [node] = context.cluster.nodes.values()
  return [
    ...pods,
    ...[...namespaces].map((name) => ({ endpoint: unlabeledPodOf(before, name).endpoint })),
    { endpoint: strangerOf(before).endpoint },
    ...new Map(ranges).values(),
    ...[parseIp(anyAddress) ?? []]
      .flat()
      .map((ip): ClassSample => ({ endpoint: { kind: 'address', ip, dnsName: 'any.invalid' } })),
    ...(node === undefined ? [] : [{ endpoint: { kind: 'node', node } } as const]),
  ]
}
