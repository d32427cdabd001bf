/** A node's enforcement datapath: attached interfaces, published snapshots, mode, counters and denials. */

import { Failure } from '#base/failure'
import {
  configLayout,
  type DatapathMode,
  type DatapathSizes,
  defaultDatapathSizes,
  eventBudgetLayout,
} from '#enforce/bpf/traffic-policy/datapath-maps'
import { type Direction, directions } from '#enforce/bpf/traffic-policy/entry'
import { type DenialEvent, parseDenialEvent } from '#enforce/bpf/traffic-policy/parse-denial-event'
import type { FallbackCounts, PacketCount, PrefixRow } from '#enforce/plans/datapath-state'
import { openBpf } from '../bpf/bpf-sys'
import { type BpfMap, closeMap, encodeU32Key, lookUpMapEntry, mapValueSize } from '../bpf/maps'
import { openRing } from '../bpf/ring-buffer'
import { loadNative, type Native } from '../native'
import { abandonDirectoryIfMapsLost } from './abandoned-directories'
import { readFallbackCounters, readRuleCounter } from './counter-rows'
import { closeAttachments, emptyAttachments, type OpenAttachments, openAttachments } from './held-attachments'
import {
  type AttachedInterface,
  type AttachRequest,
  attachInterface,
  detachInterface,
  isAttached,
  listAttachedInterfaces,
} from './interfaces'
import { inheritMode, lockOlderLayouts, type OlderPinLayouts } from './older-versions'
import { setPathPrefixes } from './path-prefixes'
import { openPinDirectory, type PinDirectory } from './pin-directory'
import { refreshInterfaceNames } from './present-interfaces'
import { ensurePrograms, recordProgramFingerprint } from './programs'
import { createPublisher, type PolicyPublisher } from './publisher'
import { reattach } from './reattach'
import { type RestoredPins, restorePins } from './restore-pins'
import { isModeSet, makePinDirectories, openDatapathMaps, readMode, writeConfig, writeMode } from './tables'
import { withWriterLock } from './writer-lock'

export type DatapathOptions = {
  /** A directory on a bpffs. */
  readonly directory: string
  readonly sizes?: DatapathSizes
  readonly native?: Native
}

/** Attaches interfaces. A CNI plugin can use it while an agent is running. */
export type InterfaceAttacher = {
  readonly attach: (request: AttachRequest) => AttachedInterface
  readonly detach: (held: AttachedInterface) => void
  /** Lists the attached interfaces. In the agent, names and indexes are updated from its network namespace. */
  readonly interfaces: () => readonly AttachedInterface[]
  readonly isAttached: (held: AttachedInterface) => boolean
  readonly mode: () => DatapathMode | undefined
  readonly setMode: (mode: DatapathMode) => void
  /** Sets the enforcement mode, unless it has been set before. */
  readonly startMode: (mode: DatapathMode) => void
  readonly close: () => void
}

export type Datapath = InterfaceAttacher &
  PolicyPublisher & {
    /** Detaches deleted interfaces, and reattaches those that lost only their programs. */
    readonly dropGone: () => DroppedInterfaces
    /** Keeps open the BPF links that other processes attached, so that their programs stay attached if the bpffs is lost. */
    readonly hold: () => void
    /** Recreates missing pins. Without `isThorough`, it acts only if the whole directory is gone. */
    readonly restorePins: (isThorough: boolean) => RestoredPins
    /** False while the datapath still has its initial mode. */
    readonly isModeChosen: () => boolean
    readonly setPathMark: (mark: { readonly mask: number; readonly shift: number }) => void
    /** Replaces all prefixes. Returns the number of entries written or removed. */
    readonly setPathPrefixes: (prefixes: readonly PrefixRow[]) => number
    readonly readRule: (row: number) => PacketCount | undefined
    readonly readFallbacks: (slot: number, direction: Direction) => FallbackCounts | undefined
    /** Calls `take` with each denial since the last call. */
    readonly readDenials: (take: (denial: DenialEvent) => void) => number
    readonly lostDenials: () => bigint
  }

export type DroppedInterfaces = {
  readonly gone: readonly AttachedInterface[]
  /** The previous state of each reattached interface. One that had lost both programs is treated as a new interface. */
  readonly hookedAgain: readonly AttachedInterface[]
}

export type { AttachedInterface, AttachRequest }

/** Opens the datapath only to attach interfaces. This uses a separate, short lock, so it works while an agent is running. */
export function openAttacher(options: DatapathOptions): InterfaceAttacher {
  abandonDirectoryIfMapsLost(options.native ?? loadNative(), options.directory)
  return openParts(options).attacher
}

/** Opens the datapath for the agent. Fails if another agent has opened the same pin directory. */
export function openDatapath(options: DatapathOptions): Datapath {
  const native = options.native ?? loadNative()
  abandonDirectoryIfMapsLost(native, options.directory)
  const older = lockOlderLayouts(native, options.directory)
  try {
    const place = openPinDirectory(native, options.directory)
    try {
      return openLocked(options, { place, older })
    } catch (error) {
      place.release()
      throw error
    }
  } finally {
    older.release()
  }
}

type Locks = { readonly place: PinDirectory; readonly older: OlderPinLayouts }

/** On failure, closes everything that it has opened. */
function openTools(options: DatapathOptions, { place, older }: Locks) {
  const attachments = emptyAttachments()
  const parts = openParts(options, { place, attachments })
  const { bpf, tables, directories, attacher } = parts
  const closers = [attacher.close, () => closeAttachments(attachments)]
  const close = (): void => {
    for (const one of closers.splice(0).toReversed()) one()
  }
  const hold = (): void => {
    const slots = new Set(listAttachedInterfaces({ bpf, tables }).map(({ slot }) => slot))
    openAttachments({ bpf, directories }, attachments, slots)
  }
  try {
    older.takeOver({ bpf, attach: attacher.attach })
    const publisher = createPublisher({ bpf, tables, directories })
    closers.push(publisher.close)
    const ring = openRing(bpf.native, tables.events)
    closers.push(ring.close)
    hold()
    return { ...parts, attachments, publisher, ring, hold, close }
  } catch (error) {
    close()
    throw error
  }
}

function openLocked(options: DatapathOptions, locks: Locks): Datapath {
  const { place } = locks
  const opened = openTools(options, locks)
  const { bpf, tables, directories, attacher, detachGone, alone, attachments, publisher, ring, hold, close } = opened
  const detach = (held: AttachedInterface): void => {
    for (const direction of directions) publisher.unbind({ slot: held.slot, direction })
    attacher.detach(held)
    hold()
  }
  return {
    ...attacher,
    ...publisher,
    attach(request) {
      const held = attacher.attach(request)
      hold()
      return held
    },
    detach,
    dropGone() {
      const dropped = detachGone()
      for (const { slot } of dropped.gone) for (const direction of directions) publisher.unbind({ slot, direction })
      hold()
      return dropped
    },
    hold,
    interfaces: () => refreshInterfaceNames({ bpf, directories }, listAttachedInterfaces({ bpf, tables }), attachments),
    publish(requests) {
      const why = place.whyLost()
      if (why !== undefined) throw new Failure('kernel.refused', why)
      return publisher.publish(requests)
    },
    restorePins(isThorough) {
      if (!isThorough && place.isHere()) return { pins: 0, takenOver: 0 }
      const { attach } = attacher
      const restored = restorePins({ bpf, directories, tables, place, attachments, publisher, attach })
      if (restored.pins + restored.takenOver > 0) hold()
      return restored
    },
    isModeChosen: () => isModeSet(bpf, tables),
    setPathMark: ({ mask, shift }) =>
      alone(() =>
        writeConfig(bpf, tables, (row) => {
          row.writeUInt32LE(mask, configLayout.markMask)
          row.writeUInt32LE(shift, configLayout.markShift)
        }),
      ),
    setPathPrefixes: (prefixes) => setPathPrefixes(bpf, tables.prefixes, prefixes),
    readRule: (row) => readRuleCounter(bpf, tables, row),
    readFallbacks: (slot, direction) => readFallbackCounters(bpf, tables, slot, direction),
    readDenials: (take) =>
      ring.read((record) => {
        const denial = parseDenialEvent(record)
        if (denial !== undefined) take(denial)
      }),
    lostDenials: () => readLost(bpf, tables.eventBudget),
    close() {
      close()
      place.release()
    },
  }
}

/** The resources that only the agent holds, and the CNI plugin does not. */
type Held = { readonly place: PinDirectory; readonly attachments: OpenAttachments }

function openParts({ directory, sizes = defaultDatapathSizes, native = loadNative() }: DatapathOptions, agent?: Held) {
  const bpf = openBpf(native)
  const directories = makePinDirectories(directory)
  // Skip the lock if the pin directory no longer exists, because no other process can be using it then.
  const alone = <T>(work: () => T): T =>
    agent?.place.isHere() === false ? work() : withWriterLock(native, directories.links, work)
  const tables = alone(() => {
    let isNew = false
    const opened = openDatapathMaps({ bpf, directories, sizes }, (created) => {
      isNew = ensurePrograms(bpf, created)
    })
    try {
      // Record the programs only after the maps are pinned, so that other processes open the same maps that the programs
      // use.
      if (isNew) recordProgramFingerprint(bpf, opened)
      inheritMode({ bpf, tables: opened }, directory)
    } catch (error) {
      for (const map of Object.values(opened)) closeMap(map)
      throw error
    }
    return opened
  })
  const tools = { bpf, directories, tables }
  const attacher: InterfaceAttacher = {
    attach: (request) => alone(() => attachInterface(tools, request)),
    detach: (held) =>
      alone(() => {
        // Check the token first, because the slot may now belong to another interface.
        if (listAttachedInterfaces(tools).some(({ token }) => token === held.token)) detachInterface(tools, held)
      }),
    interfaces: () => listAttachedInterfaces(tools),
    isAttached: (held) => isAttached(tools, held),
    mode: () => readMode(bpf, tables),
    setMode: (mode) => alone(() => writeMode(bpf, tables, mode)),
    startMode: (mode) =>
      alone(() => {
        if (!isModeSet(bpf, tables)) writeMode(bpf, tables, mode)
      }),
    close() {
      for (const map of Object.values(tables)) closeMap(map)
    },
  }
  /** Holds the lock throughout, because an interface that another process is attaching has an entry but no programs yet. */
  const detachGone = (): DroppedInterfaces =>
    alone(() => {
      const lost = listAttachedInterfaces(tools).filter((held) => !isAttached(tools, held, agent?.attachments))
      const hookedAgain = lost.filter((held) => reattach(tools, held))
      const gone = lost.filter((held) => !hookedAgain.includes(held))
      for (const held of gone) detachInterface(tools, held)
      return { gone, hookedAgain }
    })
  return { bpf, tables, directories, attacher, detachGone, alone }
}

function readLost(bpf: ReturnType<typeof openBpf>, map: BpfMap): bigint {
  const slots = lookUpMapEntry(bpf, map, encodeU32Key(0)) ?? Buffer.alloc(mapValueSize(map.shape))
  let lost = 0n
  for (let at = 0; at < slots.length; at += eventBudgetLayout.size) {
    lost += slots.readBigUInt64LE(at + eventBudgetLayout.lost)
  }
  return lost
}
