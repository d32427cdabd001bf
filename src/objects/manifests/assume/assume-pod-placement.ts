/** Assigns a node and an address to each pod that has no status. */
import { getOrAdd } from '#base/get-or-add'
import { type Family, familyOf, parseIp } from '#base/ip'
import { containsIp, type Prefix, printPrefix } from '#base/prefix'
import { compareText, joinWithLimit, pluralize } from '#base/text'
import { type ClusterDraft, markAssumed, type UnplacedPod } from '#objects/manifests/draft'
import { type ManifestFindingCode, manifestFinding } from '#objects/manifests/findings'
import type { Fields } from '#objects/manifests/kinds/fields'
import type { Writable } from '#objects/manifests/kinds/writable'
import { locationOf } from '#objects/model/meta'
import { type ClusterNode, nodeIps } from '#objects/model/node'
import type { Pod } from '#objects/model/pod'
import { allocatePodCidr, createPodCidrAllocator, type PodCidrAllocator, podCidrOfNode } from './pod-ranges'
import { addressAtOffset, addressCountOf, parseTrustedPrefix } from './range'
import { canScheduleOnNode, hasNoConstraints, parsePlacement } from './scheduling'

/** The position of IP allocation within a CIDR. `next` is the offset of the next address to try. */
type Cursor = { range: Prefix; next: number }

type Placing = {
  readonly draft: ClusterDraft
  readonly families: readonly Family[]
  readonly ranges: PodCidrAllocator
  readonly nodes: readonly Writable<ClusterNode>[]
  readonly candidates: Map<Fields, readonly Writable<ClusterNode>[]>
  readonly plain: readonly Writable<ClusterNode>[]
  readonly cursors: Map<string, Cursor | undefined>
  readonly taken: Set<string>
  turn: number
}

/** Assigns a node and IPs to pods that lack them. Pods are sorted by name, so that the order of files does not matter. */
export function assumePodPlacement(
  draft: ClusterDraft,
  families: readonly Family[],
  podCidrs: readonly Prefix[],
): void {
  const nodes = [...draft.nodes.values()].sort((a, b) => compareText(a.meta.name, b.meta.name))
  const assumedNodes = nodes.filter(({ meta }) => meta.assumed[0] === '*')
  if (draft.openPods.size + assumedNodes.length === 0) return
  const ranges = createPodCidrAllocator(draft, podCidrs)
  for (const node of assumedNodes) for (const family of families) podCidrOfNode(node, family, ranges)
  if (draft.openPods.size === 0) return
  const placing = newPlacing(draft, { families, ranges, nodes })
  let count = 0
  for (const [, open] of [...draft.openPods].sort(([a], [b]) => compareText(a, b))) {
    const node = chooseNode(open, placing)
    if (!open.isNew || node === undefined) continue
    run(open, node, placing)
    if (open.pod.meta.assumed[0] !== '*') count++
  }
  if (count > 0) reportAssumed(placing, count)
}

function reportAssumed({ draft, nodes }: Placing, count: number): void {
  const names = nodes.map(({ meta }) => meta.name)
  const pods = `${pluralize(count, 'pod')} without a status ${count === 1 ? 'is' : 'are'}`
  const message = `${pods} assumed to run and be ready on ${joinWithLimit(names, 5)}, with assumed addresses`
  draft.findings.push(manifestFinding('pod.assumed-status', { message }))
}

function newPlacing(draft: ClusterDraft, rest: Pick<Placing, 'families' | 'ranges' | 'nodes'>): Placing {
  const taken = new Set<string>()
  for (const pod of draft.pods.values()) for (const ip of pod.podIPs) taken.add(ip)
  for (const node of rest.nodes) for (const ip of nodeIps(node)) taken.add(ip)
  const nothing = { nodeSelector: {}, tolerations: [] }
  const plain = rest.nodes.filter((node) => canScheduleOnNode(nothing, node, draft.nodeRules.get(node.meta.name)))
  return { draft, ...rest, candidates: new Map(), plain, cursors: new Map(), taken, turn: 0 }
}

/** Keeps `nodeName` if set, or follows the pod's address. Other pods are spread over the eligible nodes in turn. */
function chooseNode(open: UnplacedPod, placing: Placing): Writable<ClusterNode> | undefined {
  const { pod } = open
  if (pod.nodeName !== undefined) {
    const named = placing.draft.nodes.get(pod.nodeName)
    const message = `the pod names the node ${pod.nodeName}, which is not in the input`
    if (named === undefined) report(placing, pod, { code: 'pod.no-node-fits', message })
    return named
  }
  const fitting = candidatesFor(open, placing)
  const candidates = fitting.length === 0 && open.isScheduled ? placing.nodes : fitting
  const node = nodeByAddress(pod, placing.nodes) ?? candidates[placing.turn++ % Math.max(1, candidates.length)]
  if (node === undefined) {
    const message = 'the pod fits no node, by its selector, affinity or tolerations'
    report(placing, pod, { code: 'pod.no-node-fits', message })
    return undefined
  }
  pod.nodeName = node.meta.name
  markAssumed(pod, 'spec.nodeName')
  return node
}

function candidatesFor({ placement }: UnplacedPod, placing: Placing): readonly Writable<ClusterNode>[] {
  return getOrAdd(placing.candidates, placement, () => {
    const rules = parsePlacement(placement)
    const { nodes, plain, draft } = placing
    const fits = (node: ClusterNode): boolean =>
      node.meta.assumed[0] === '*' || canScheduleOnNode(rules, node, draft.nodeRules.get(node.meta.name))
    return hasNoConstraints(rules) ? plain : nodes.filter(fits)
  })
}

function nodeByAddress(pod: Pod, nodes: readonly Writable<ClusterNode>[]): Writable<ClusterNode> | undefined {
  const [text] = pod.podIPs
  const ip = text === undefined ? undefined : parseIp(text)
  if (ip === undefined) return undefined
  const holdsHost = (node: ClusterNode): boolean => nodeIps(node).some((address) => pod.hostIPs.includes(address))
  const holdsPod = (node: ClusterNode): boolean =>
    node.podCIDRs.some((range) => containsIp(parseTrustedPrefix(range), ip))
  return nodes.find(holdsHost) ?? nodes.find(holdsPod)
}

/** Marks a pod as running on its node, with an address of each cluster IP family. */
function run({ pod, isReady }: UnplacedPod, node: Writable<ClusterNode>, placing: Placing): void {
  pod.hostIPs = hostAddresses(node, placing.families)
  pod.podIPs = pod.hostNetwork ? pod.hostIPs : podAddresses(pod, node, placing)
  pod.phase = 'Running'
  pod.isReady = isReady && pod.podIPs.length > 0
  markAssumed(pod, 'status.phase', 'status.conditions', 'status.podIPs', 'status.hostIPs')
  if (pod.podIPs.length > 0 || !pod.hostNetwork) return
  report(placing, pod, { code: 'pod.no-address', message: `the pod gets no address, as ${node.meta.name} has none` })
}

function hostAddresses(node: ClusterNode, families: readonly Family[]): readonly string[] {
  const internal = node.addresses.filter(({ type }) => type === 'InternalIP')
  return families.flatMap((family) => internal.find(({ address }) => familyOf(address) === family)?.address ?? [])
}

function podAddresses(pod: Pod, node: Writable<ClusterNode>, placing: Placing): readonly string[] {
  return placing.families.flatMap((family) => {
    const address = nextAddress(node, family, placing)
    if (address !== undefined) return [address]
    const message = `the pod gets no address, as ${printPrefix(placing.ranges.pools[family])} is exhausted`
    report(placing, pod, { code: 'pod.no-address', message })
    return []
  })
}

/** Skips the network address and the node's bridge address. When a range is full, continues in a free block. */
function nextAddress(node: Writable<ClusterNode>, family: Family, placing: Placing): string | undefined {
  const key = `${node.meta.name} ${family}`
  if (!placing.cursors.has(key)) placing.cursors.set(key, cursorAt(podCidrOfNode(node, family, placing.ranges)))
  for (;;) {
    const cursor = placing.cursors.get(key)
    if (cursor === undefined) return undefined
    for (const last = addressCountOf(cursor.range) - 1; cursor.next < last;) {
      const address = addressAtOffset(cursor.range, cursor.next++)
      if (placing.taken.has(address)) continue
      placing.taken.add(address)
      return address
    }
    placing.cursors.set(key, cursorAt(allocatePodCidr(placing.ranges, family)))
  }
}

function cursorAt(range: Prefix | undefined): Cursor | undefined {
  return range === undefined ? undefined : { range, next: 2 }
}

type Reported = { readonly code: ManifestFindingCode; readonly message: string }

function report({ draft }: Placing, { meta }: Pod, { code, message }: Reported): void {
  draft.findings.push(manifestFinding(code, { message, ...locationOf(meta) }))
}
