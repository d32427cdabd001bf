/** Keeps recorded data from the other users of the machine. */

import { chmodSync, statSync } from 'node:fs'

const [othersBits, stickyBit] = [0o077, 0o1000]

/**
 * Takes all access to a file or directory from the group and from others.
 * It leaves a path of another user, such as a mounted volume, and a shared directory such as /tmp. Restrict their content instead.
 */
export function restrictToOwner(path: string): void {
  const { mode, uid } = statSync(path)
  // Windows has no user ids, and a new directory inherits the access list of its parent.
  if (uid !== process.getuid?.() || (mode & othersBits) === 0 || (mode & stickyBit) !== 0) return
  try {
    chmodSync(path, mode & 0o700)
  } catch (error) {
    // Some file systems, such as SMB shares, have fixed modes.
    if (!['EPERM', 'ENOTSUP'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error
  }
}
