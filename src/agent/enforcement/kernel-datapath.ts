/** Opens the kernel datapath for the agent, and watches for interface changes. */
import { type FSWatcher, statSync } from 'node:fs'
import { openBpf } from '#agent/kernel/bpf/bpf-sys'
import { type Datapath, openDatapath } from '#agent/kernel/datapath/datapath'
import { findForeignPrograms } from '#agent/kernel/datapath/foreign-programs'
import { readNodeMode } from '#agent/kernel/datapath/node-mode'
import { checkPreflight } from '#agent/kernel/datapath/preflight'
import { pinDirectoriesOfVersion } from '#agent/kernel/datapath/tables'
import type { Native } from '#agent/kernel/native'
import { namespaceInode, ownNamespace } from '#agent/kernel/netlink/network-namespace'
import { listInterfaces, watchLinks } from '#agent/kernel/netlink/rtnetlink'
import { Failure, undefinedOnFailure } from '#base/failure'
import type { NodeMode } from '#enforce/plans/node-view'
import { tryWatchDirectory } from '#sources/watch-directories'
import type { AgentDatapath } from './agent-datapath'
import type { AgentLog } from './agent-log'
import type { AgentOptions } from './agent-options'

export type KernelLocation = {
  /** A directory on a bpffs. */
  readonly directory: string
  /** Throws on an unsupported platform. */
  readonly native: () => Native
}

export type KernelDatapath = Datapath & AgentDatapath & { readonly isOpen: () => boolean }

/** Reports every missing prerequisite at once, before creating anything. */
export function openKernelDatapath({ directory, native }: KernelLocation): KernelDatapath {
  const { hooks } = checkPreflight({ directory, native: native() })
  const foreign = { bpf: openBpf(native()), directories: pinDirectoriesOfVersion(directory) }
  const datapath = openDatapath({ directory, native: native() })
  const own = namespaceInode(ownNamespace)
  let isOpen = true
  return {
    ...datapath,
    isOpen: () => isOpen,
    close() {
      isOpen = false
      datapath.close()
    },
    isHere: ({ namespace }) => namespace === own,
    explainForeignPrograms: (name) => findForeignPrograms(foreign, name, hooks),
  }
}

/** Pinned programs keep enforcing even if this process cannot open the datapath. */
export function readKernelMode({ directory, native }: KernelLocation): NodeMode {
  return undefinedOnFailure(() => readNodeMode({ directory, native: native() }).mode) ?? 'unknown'
}

/**
 * Uses rtnetlink for the agent's network namespace, and watches the pinned links for other namespaces. If either is
 * unavailable, the periodic resync finds the changes.
 */
export function watchInterfaces({ directory, native }: KernelLocation, log: AgentLog): AgentOptions['interfaces'] {
  const directories = pinDirectoriesOfVersion(directory)
  return (wake) => {
    const links = attempt(log, () => {
      const names = new Map(listInterfaces(native()).map(({ index, name }) => [index, name]))
      return watchLinks(native(), (event) => {
        if (event.kind === 'lost') return wake({ mayBeGone: true })
        if (event.kind === 'unhooked') {
          const name = names.get(event.index)
          if (name !== undefined) wake({ name, mayBeGone: false, mayBeUnhooked: true })
          return
        }
        const { index, name } = event.link
        const before = names.get(index)
        if (event.kind === 'gone') names.delete(index)
        else names.set(index, name)
        // After a rename, an attachment that uses the old name has lost its interface.
        if (before !== undefined && before !== name) wake({ name: before, mayBeGone: false })
        wake({ name, mayBeGone: event.kind === 'gone' })
      })
    })
    let pins: { readonly watcher: FSWatcher; readonly of: string } | undefined
    const forget = (): void => {
      pins?.watcher.close()
      pins = undefined
    }
    /** The directory appears when a datapath is opened, and is replaced when the bpffs is remounted. */
    const watchPins = (): void => {
      const of = identityOf(directories.links)
      if (of === pins?.of) return
      forget()
      // A new pin can mean that an interface with the same name was deleted in a network namespace that is not watched.
      const watcher =
        of === undefined ? undefined : tryWatchDirectory(directories.links, () => wake({ mayBeGone: true }))
      if (of === undefined || watcher === undefined) return
      watcher.on('error', forget)
      pins = { watcher, of }
    }
    watchPins()
    return {
      refresh: watchPins,
      close() {
        links?.close()
        forget()
      },
    }
  }
}

/** Includes the device, because inode numbers repeat across mounts. */
function identityOf(path: string): string | undefined {
  try {
    const { dev, ino } = statSync(path)
    return `${dev} ${ino}`
  } catch {
    return undefined
  }
}

function attempt<T>(log: AgentLog, work: () => T): T | undefined {
  try {
    return work()
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    log.warn(`cannot watch interfaces, so changes are detected late: ${error.message}`)
    return undefined
  }
}
