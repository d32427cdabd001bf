/** The situation of `connection-admitted`, which the items for connections and those for sets share. */

import type { ExampleConnection } from './codes/guarantee-violated'

/** `pattern` is set if the rule is that of an allowed pattern. */
export type ConnectionAdmitted = {
  readonly kind: 'connection-admitted'
  readonly count: number
  readonly pattern?: string
  /** Set for a denied set: one of its connections that gets through. */
  readonly example?: ExampleConnection
  /** Set if no choice can close it, because its rule admits other connections too. */
  readonly needsHandEdit?: true
  /** Set if no choice can close it, because the rules for these DNS names work only with its DNS rule. */
  readonly neededByNames?: readonly string[]
}
