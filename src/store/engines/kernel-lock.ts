/** flock(2) on a directory. It holds across containers and mounts, and the kernel releases it when the process exits. */
import { closeSync, openSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { constants } from 'node:os'
import type * as Koffi from 'koffi'

export type KernelLock =
  | { readonly kind: 'held'; readonly bootId: string; readonly release: () => void }
  | { readonly kind: 'busy' | 'unsupported' }

/** LOCK_EX | LOCK_NB */
const exclusiveNonBlocking = 6

export function takeKernelLock(directory: string): KernelLock {
  try {
    const bootId = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
    const koffi = createRequire(import.meta.url)('koffi') as typeof Koffi
    const flock = koffi.load(null).func('int flock(int, int)')
    const fd = openSync(directory, 'r')
    if (flock(fd, exclusiveNonBlocking) === 0) return { kind: 'held', bootId, release: () => closeSync(fd) }
    const errno = koffi.errno()
    closeSync(fd)
    return { kind: errno === constants.errno.EWOULDBLOCK ? 'busy' : 'unsupported' }
  } catch {
    // Not Linux, or no native module: the lock file alone protects the directory.
    return { kind: 'unsupported' }
  }
}
