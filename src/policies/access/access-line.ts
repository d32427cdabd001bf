/** One decision with the access that it is about. */

import type { AccessSet } from './access'

export type AccessLine = AccessSet & {
  /** A connection that waits for its owner is allowed meanwhile. */
  readonly verb: 'allow' | 'wait' | 'deny'
  /** The id of its connection, pattern or baseline. */
  readonly id: string
  /** Names the connection for a reader. */
  readonly title?: string | undefined
  readonly by: DecidedBy
  readonly reason?: string | undefined
}

export type DecidedBy = 'id' | 'bulk' | 'pattern' | 'baseline'
