/** Whether a command on a directory has been given the cluster's objects. Without them, it reads no cluster unless it must. */

import type { ContextFlags } from '../input/read-context'
import { selectsLiveCluster } from '../input/read-inputs-objects'

export function namesObjects(flags: Omit<ContextFlags, 'namespace'>): boolean {
  return flags.from !== undefined || selectsLiveCluster(flags)
}
