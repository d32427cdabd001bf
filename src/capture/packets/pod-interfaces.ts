/** Keeps the capture programs attached to the host side of every pod veth, whichever CNI plugin created it. */
import { readFileSync } from 'node:fs'
import { networkInterfaces } from 'node:os'
import { type Instant, microsPerSecond } from '#flows/instant'
import type { PacketTap } from '#kernel/capture/packet-tap'
import type { Native } from '#kernel/native'
import { listInterfaces, watchLinks } from '#kernel/netlink/rtnetlink'
import type { CaptureClock } from '../capture-clock'
import { type CaptureHealth, messageOf } from '../capture-health'
import type { PodInterface } from '../pods/pod-table'

export type PodInterfaces = {
  /** Also finds an interface that was just removed. */
  readonly get: (index: number) => PodInterface | undefined
  readonly refresh: () => void
  readonly refreshWhenDue: () => void
  readonly count: () => number
  readonly close: () => void
}

type Options = {
  readonly native: Native
  readonly tap: PacketTap
  readonly clock: CaptureClock
  readonly health: CaptureHealth
  readonly nodeAddresses: () => readonly string[]
}

type Entry = PodInterface & { attachedAt: Instant; detach?: (() => void) | undefined }

const refreshMicros = 10 * microsPerSecond
/** The bandwidth CNI plugin fails if the veth already has a clsact qdisc, so the CNI chain gets time to finish. */
const clsactDelayMicros = 2 * microsPerSecond

export function watchPodInterfaces({ native, tap, clock, health, nodeAddresses }: Options): PodInterfaces {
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
    let problem: string | undefined
    for (const [index, name] of veths) {
      const entry = entries.get(index) ?? { createdAt, attachedAt: now }
      entries.set(index, entry)
      if (entry.detach !== undefined) continue
      if (tap.attachment === 'clsact' && now < entry.createdAt + clsactDelayMicros) {
        dueAt = Math.min(dueAt, entry.createdAt + clsactDelayMicros)
        continue
      }
      try {
        entry.detach = tap.attach(index)
        entry.attachedAt = clock.now()
      } catch (error) {
        problem ??= `cannot capture on ${name}: ${messageOf(error)}`
      }
    }
    health.setProblem('attach', problem)
    const hasCilium = all.some(({ name }) => name === 'cilium_host')
    health.setProblem(
      'cilium',
      hasCilium ? 'Cilium bypasses the capture hooks for some traffic; use --hubble-file' : undefined,
    )
  }

  function refresh(): void {
    clearImmediate(scheduled)
    scheduled = undefined
    try {
      // libuv stops polling a socket after an error, so an overflowed watch is replaced.
      if (hasOverflowed) {
        const overflowed = watch
        watch = startWatch()
        overflowed.close()
        hasOverflowed = false
      }
      synchronize()
    } catch (error) {
      health.setProblem('attach', `cannot list interfaces: ${messageOf(error)}`)
    }
  }

  const startWatch = (): ReturnType<typeof watchLinks> =>
    watchLinks(native, (event) => {
      if (event.kind === 'unhooked' || (event.kind === 'there' && entries.get(event.link.index)?.detach)) return
      hasOverflowed ||= event.kind === 'lost'
      scheduled ??= setImmediate(refresh)
    })
  let watch = startWatch()
  refresh()

  return {
    get: (index) => entries.get(index),
    refresh,
    refreshWhenDue() {
      if (scheduled !== undefined || clock.now() >= dueAt) refresh()
    },
    count: () => [...entries.values()].filter(({ detach }) => detach !== undefined).length,
    close() {
      clearImmediate(scheduled)
      watch.close()
      for (const { detach } of entries.values()) detach?.()
    },
  }
}

/** On a node that runs in a container the uplink is a veth too. It has a default route or the node's address. */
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
