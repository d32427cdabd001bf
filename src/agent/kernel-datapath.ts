/** The kernel's datapath as the agent opens it, and word of interfaces that come and go beside it. */
import { type FSWatcher, statSync, watch } from 'node:fs'
import { Failure } from '#base/failure'
import type { NodeMode } from '#enforce/node-view'
import { openBpf } from '#kernel/bpf/bpf-sys'
import { type Datapath, openDatapath } from '#kernel/datapath/datapath'
import { findForeignPrograms } from '#kernel/datapath/foreign-programs'
import { readNodeMode } from '#kernel/datapath/node-mode'
import { checkPreflight } from '#kernel/datapath/preflight'
import { directoriesOf } from '#kernel/datapath/tables'
import type { Native } from '#kernel/native'
import { namespaceInode, ownNamespace } from '#kernel/netlink/network-namespace'
import { listInterfaces, watchLinks } from '#kernel/netlink/rtnetlink'
import type { AgentDatapath } from './agent-datapath'
import type { AgentLog } from './agent-log'
import type { AgentOptions } from './agent-options'

export type KernelLocation = {
  /** On a bpffs. */
  readonly folder: string
  /** Throws where this is no Linux that Portolan knows. */
  readonly native: () => Native
}

export type KernelDatapath = Datapath & AgentDatapath & { readonly isOpen: () => boolean }

/** All that can be known to be missing is told at once, and before anything is made. */
export function openKernelDatapath({ folder: directory, native }: KernelLocation): KernelDatapath {
  const { hooks } = checkPreflight({ folder: directory, native: native() })
  const strangers = { bpf: openBpf(native()), folders: directoriesOf(directory) }
  const datapath = openDatapath({ folder: directory, native: native() })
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
    whyStrange: (name) => findForeignPrograms(strangers, name, hooks),
  }
}

/** What the kernel holds goes on deciding, also where this process cannot open it. */
export function modeOfKernel({ folder: directory, native }: KernelLocation): NodeMode {
  try {
    return readNodeMode({ folder: directory, native: native() }).mode
  } catch (error) {
    if (error instanceof Failure) return 'unknown'
    throw error
  }
}

/**
 * By rtnetlink in the agent's own network namespace, and by the folder of pinned links for those that are attached in any
 * other. Either may be missing: then the agent's own second looks find what came and went.
 */
export function watchInterfaces(
  { folder: directory, native }: KernelLocation,
  log: AgentLog,
): AgentOptions['interfaces'] {
  const directories = directoriesOf(directory)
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
        // Whoever had it by its former name has it no more.
        if (before !== undefined && before !== name) wake({ name: before, mayBeGone: false })
        wake({ name, mayBeGone: event.kind === 'gone' })
      })
    })
    let pins: { readonly watcher: FSWatcher; readonly of: string } | undefined
    const forget = (): void => {
      pins?.watcher.close()
      pins = undefined
    }
    /** The folder is there once a datapath has been opened, goes with its bpffs, and is another one when that comes again. */
    const watchPins = (): void => {
      const of = identityOf(directories.links)
      if (of === pins?.of) return
      forget()
      // What is attached anew may have the name of one that went where nobody hears of it.
      const watcher = of === undefined ? undefined : watchDirectory(directories.links, () => wake({ mayBeGone: true }))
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

/** Numbers of inodes repeat on another mount. */
function identityOf(path: string): string | undefined {
  try {
    const { dev, ino } = statSync(path)
    return `${dev} ${ino}`
  } catch {
    return undefined
  }
}

/** Where the system gives no more watches, a second look finds what was attached. */
function watchDirectory(directory: string, changed: () => void): FSWatcher | undefined {
  try {
    return watch(directory, { persistent: false }, changed)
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
