/** Keeps the capture programs attached to the host side of every pod veth, whichever CNI plugin created it. */
import { readFileSync } from 'node:fs'
import { networkInterfaces } from 'node:os'
import { isFilterFirst } from '#agent/kernel/capture/attach-filter'
import type { PacketTap } from '#agent/kernel/capture/packet-tap'
import type { Native } from '#agent/kernel/native'
import { type PodNetwork, readPodNetwork } from '#agent/kernel/netlink/pod-interface'
import { listInterfaces, type NetworkInterface, watchLinks } from '#agent/kernel/netlink/rtnetlink'
import { errorMessageOf } from '#base/failure'
import { groupBy } from '#base/group-by'
import { pluralize } from '#base/text'
import { type Instant, microsPerSecond } from '#flows/instant'
import type { AgentState } from '#wire/agent-report'
import type { CaptureClock } from '../capture-clock'
import type { CaptureHealth } from '../capture-health'
import type { PodInterface, PodIpClaim, PodTable } from '../pods/pod-table'

export type PodInterfaces = {
  /** Returns the interface with this index, even if it was just removed. */
  readonly get: (index: number) => PodInterface | undefined
  /** The index of each pod's primary interface, if its packets or the node's routes show it. */
  readonly indexesOf: (claims: readonly PodIpClaim[]) => ReadonlyMap<PodIpClaim, number | undefined>
  readonly refresh: () => void
  readonly refreshWhenDue: () => void
  readonly uncaptured: () => Uncaptured
  readonly isBypassed: () => boolean
  readonly hasCilium: () => boolean
  readonly count: () => number
  readonly close: () => void
}

type Uncaptured = NonNullable<AgentState['uncaptured']>

export type PodInterfaceOptions = {
  readonly pods: PodTable
  readonly mayShapeTraffic: () => boolean
  readonly native: Native
  readonly clock: CaptureClock
  readonly health: CaptureHealth
  readonly nodeAddresses: () => readonly string[]
}

type Options = PodInterfaceOptions & { readonly tap: PacketTap }

type Entry = PodInterface & { attachedAt: Instant; detach?: (() => void) | undefined }

const refreshMicros = 10 * microsPerSecond
/** A lookup behind a bridge needs neighbor discovery first, so a pod counts as uncaptured only after this time. */
const graceMicros = 5 * microsPerSecond

export function watchPodInterfaces({ native, tap, clock, health, ...options }: Options): PodInterfaces {
  const { nodeAddresses, pods, mayShapeTraffic } = options
  const foundLinks = new WeakMap<PodIpClaim, number>()
  /** Interfaces whose filters may have been removed or displaced. */
  const changed = new Set<number>()
  let uncaptured: Uncaptured = []
  let isCalicoBpf = false
  let hasCilium = false
  const entries = new Map<number, Entry>()
  let dueAt = 0
  let scheduled: NodeJS.Immediate | undefined
  let hasOverflowed = false

  function remove(entry: Entry, now: Instant): void {
    entry.removedAt ??= now
    entry.detach?.()
    entry.detach = undefined
  }

  function synchronize(): void {
    const all = listInterfaces(native)
    const now = clock.now()
    const createdAt = dueAt === 0 ? 0 : now
    dueAt = now + refreshMicros
    const uplinks = readUplinks(nodeAddresses())
    const veths = new Map(
      all.filter(({ kind, name }) => kind === 'veth' && !uplinks.has(name)).map(({ index, name }) => [index, name]),
    )
    for (const [index, entry] of entries) {
      if (!veths.has(index)) remove(entry, now)
      if (entry.removedAt !== undefined && (veths.has(index) || now - entry.removedAt > refreshMicros))
        entries.delete(index)
    }
    const links = findLinks(now)
    const podLinks = new Set(links.values())
    // The bandwidth plugin fails if the veth has a clsact qdisc. A pod's IP in the API proves that its CNI chain is done.
    const mustWait = tap.attachment === 'clsact' && mayShapeTraffic()
    let problem: string | undefined
    for (const [index, name] of veths) {
      const entry = entries.get(index) ?? { createdAt, attachedAt: now }
      entries.set(index, entry)
      if (entry.detach !== undefined && changed.has(index) && !isIntact(index)) {
        entry.detach()
        entry.detach = undefined
      }
      if (entry.detach !== undefined) continue
      if (mustWait && !podLinks.has(index)) {
        dueAt = Math.min(dueAt, now + microsPerSecond / 2)
        continue
      }
      try {
        entry.detach = tap.attach(index)
        entry.attachedAt = clock.now()
      } catch (error) {
        problem ??= `cannot capture on ${name}: ${errorMessageOf(error)}`
      }
    }
    changed.clear()
    health.setProblem('attach', problem)
    // Calico has this device only in its eBPF mode. Cilium's devices are the same in every mode.
    isCalicoBpf = all.some(({ name }) => name === 'bpfin.cali')
    hasCilium = all.some(({ name }) => name === 'cilium_host')
    const partly = assignSecondaryLinks(all, links, now)
    uncaptured = [...listUncaptured(links, now), ...partly].slice(0, 1000)
    const count = pluralize(uncaptured.length, 'running pod')
    health.setProblem('uncaptured', uncaptured.length > 0 ? `flows are missing for ${count}` : undefined)
  }

  /** Gives each pod the other veths of its network namespace. Returns the pods that have more networks than veths. */
  function assignSecondaryLinks(
    all: readonly NetworkInterface[],
    links: ReturnType<typeof findLinks>,
    now: Instant,
  ): Uncaptured {
    const namespaces = new Map<PodInterface, number>()
    for (const { index, peerNamespace } of all) {
      const entry = entries.get(index)
      if (entry !== undefined && peerNamespace !== undefined) namespaces.set(entry, peerNamespace)
    }
    const byNamespace = groupBy([...namespaces.keys()], (entry) => String(namespaces.get(entry)))
    return pods.running().flatMap((claim): Uncaptured => {
      const primary = claim.link ?? entries.get(links.get(claim) ?? 0)
      const own = primary && byNamespace.get(String(namespaces.get(primary)))
      if (own === undefined) return []
      for (const entry of own) {
        if (entry === primary) delete entry.secondaryOf
        else entry.secondaryOf = claim
      }
      const { namespace, name, secondaryNetworks = 0 } = claim.pod
      const isMissing = own.length <= secondaryNetworks && now - claim.seenAt >= graceMicros
      return isMissing ? [{ namespace, name, reason: 'secondary-interface' }] : []
    })
  }

  function isIntact(index: number): boolean {
    return (
      tap.attachment === 'tcx' || (isFilterFirst(native, index, 'ingress') && isFilterFirst(native, index, 'egress'))
    )
  }

  /** The interface index of each running pod that has sent no packet yet, if the node's routes show one. */
  function findLinks(now: Instant): ReadonlyMap<PodIpClaim, number | undefined> {
    const silent = pods.running().filter(({ pod, link }) => !pod.hostNetwork && link === undefined)
    let network: PodNetwork | undefined
    for (const claim of silent) {
      if (foundLinks.has(claim)) continue
      network ??= readPodNetwork(native)
      const link = claim.pod.addresses.map(network.byIp).find(Boolean)
      if (link !== undefined) foundLinks.set(claim, link.index)
      else if (now - claim.seenAt < graceMicros) dueAt = Math.min(dueAt, now + 2 * microsPerSecond)
    }
    return new Map(silent.map((claim) => [claim, foundLinks.get(claim)]))
  }

  function listUncaptured(links: ReturnType<typeof findLinks>, now: Instant): Uncaptured {
    const indexes = [...links.values()]
    const attached = [...entries.values()].filter(({ removedAt }) => removedAt === undefined).length
    // Plugins such as Open vSwitch have no route to a pod's veth. Assume that idle pods are captured if there are enough
    // veths for all pods.
    const hasEnoughVeths = attached >= pods.running().filter(({ link }) => link !== undefined).length + indexes.length
    return [...links].slice(0, 1000).flatMap(([{ pod, seenAt }, index]): Uncaptured => {
      const entry = entries.get(index ?? 0)
      if (now - seenAt < graceMicros || entry?.detach || entry?.removedAt || (index === undefined && hasEnoughVeths))
        return []
      return [{ namespace: pod.namespace, name: pod.name, reason: entry ? 'attach-failed' : 'no-interface' }]
    })
  }

  function refresh(): void {
    clearImmediate(scheduled)
    scheduled = undefined
    try {
      // libuv stops polling a socket after an error, so the link watch is reopened after its netlink socket overflows.
      if (hasOverflowed) {
        const overflowed = watch
        watch = startWatch()
        overflowed.close()
        hasOverflowed = false
      }
      synchronize()
    } catch (error) {
      health.setProblem('attach', `cannot list interfaces: ${errorMessageOf(error)}`)
    }
  }

  const startWatch = (): ReturnType<typeof watchLinks> =>
    watchLinks(native, (event) => {
      if (event.kind === 'there' && entries.get(event.link.index)?.detach) return
      if (event.kind === 'unhooked' && (tap.attachment === 'tcx' || !entries.get(event.index)?.detach)) return
      if (event.kind === 'unhooked') changed.add(event.index)
      if (event.kind === 'lost') for (const index of entries.keys()) changed.add(index)
      hasOverflowed ||= event.kind === 'lost'
      scheduled ??= setImmediate(refresh)
    })
  let watch = startWatch()
  refresh()

  return {
    get: (index) => entries.get(index),
    indexesOf(claims) {
      const indexes = new Map<PodInterface | undefined, number>([...entries].map(([index, entry]) => [entry, index]))
      const routed = findLinks(clock.now())
      return new Map(claims.map((claim) => [claim, indexes.get(claim.link) ?? routed.get(claim)]))
    },
    refresh,
    refreshWhenDue() {
      if (scheduled !== undefined || clock.now() >= dueAt) refresh()
    },
    uncaptured: () => uncaptured,
    isBypassed: () => isCalicoBpf,
    hasCilium: () => hasCilium,
    count: () => [...entries.values()].filter(({ detach }) => detach !== undefined).length,
    close() {
      clearImmediate(scheduled)
      watch.close()
      for (const { detach } of entries.values()) detach?.()
    },
  }
}

/** Finds the uplinks, which have a default route or the node's address. On a node that runs in a container, the uplink is also a veth. */
function readUplinks(nodeAddresses: readonly string[]): ReadonlySet<string | undefined> {
  const defaults = [...readFileSync('/proc/self/net/route', 'utf8').matchAll(/^(\S+)\t0{8}\t/gm)].map(
    ([, name]) => name,
  )
  // Some CNI plugins copy the node's address to each pod veth as a host address.
  const addressed = Object.entries(networkInterfaces()).filter(([, addresses]) =>
    addresses?.some(({ address, cidr }) => nodeAddresses.includes(address) && !/\/(32|128)$/.test(cidr ?? '')),
  )
  return new Set([...defaults, ...addressed.map(([name]) => name)])
}
