/** What a rule's test may look at: the path's packet, the hook it is in, and the node. */

import type { Test } from '../condition'
import type { NodeFacts } from '../node-facts'
import type { PacketFields, TraceBranch } from '../trace-branch'

export type Hook = 'INGRESS' | 'PREROUTING' | 'INPUT' | 'FORWARD' | 'OUTPUT' | 'POSTROUTING'

export type MatchContext = {
  readonly path: TraceBranch
  readonly fields: PacketFields
  readonly hook: Hook
  readonly table: string
  readonly world: NodeFacts
}

/** A rule's clause, compiled: all of its tests must hold. */
export type RuleTest = (view: MatchContext) => readonly Test[]
