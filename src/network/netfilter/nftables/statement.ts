/** nftables statements as data, using the terms of libnftables-json(5). */
import type { Element, Expression, StatefulStatement, UnsupportedSyntax, Verdict } from './expression'

export type Statement =
  | Match
  | Verdict
  | StatefulStatement
  /** A jump to an anonymous chain. */
  | { readonly kind: 'block'; readonly verdict: 'jump' | 'goto'; readonly rules: readonly Rule[] }
  /** A verdict map statement: looks up `key` in `data`, which is an inline set or a reference. */
  | { readonly kind: 'vmap'; readonly key: Expression; readonly data: Expression }
  | ObjectReference
  /** Sets a packet field or metadata: `meta mark set …`, `ip dscp set …`. */
  | { readonly kind: 'mangle'; readonly key: Expression; readonly value: Expression }
  | Nat
  /** The default is port unreachable, in the table's IP family. */
  | { readonly kind: 'reject'; readonly type?: RejectType; readonly code?: Expression }
  | Log
  | { readonly kind: 'queue'; readonly number?: Expression; readonly flags: readonly string[] }
  | { readonly kind: 'notrack' }
  | { readonly kind: 'flow'; readonly flowtable: string }
  | SetUpdate
  | { readonly kind: 'meter'; readonly name: string; readonly size?: number; readonly element: Element }
  | {
      readonly kind: 'tproxy'
      readonly family?: 'ip' | 'ip6'
      readonly address?: Expression
      readonly port?: Expression
    }
  | {
      readonly kind: 'synproxy'
      readonly mss?: number
      readonly windowScale?: number
      readonly flags: readonly string[]
    }
  | { readonly kind: 'dup'; readonly address?: Expression; readonly device?: Expression }
  | {
      readonly kind: 'fwd'
      readonly device: Expression
      readonly family?: 'ip' | 'ip6'
      readonly address?: Expression
    }
  /** `reset tcp option …` removes the option. */
  | { readonly kind: 'reset'; readonly option: Expression }
  /** An iptables-nft match or target that nft cannot translate. */
  | { readonly kind: 'xt'; readonly type: string; readonly name: string }
  | UnsupportedSyntax

/** For flags, `in` tests whether any bit of `right` is set in `left`, and `!` whether none is. */
export type Match = {
  readonly kind: 'match'
  readonly operator: '==' | '!=' | '<' | '>' | '<=' | '>=' | 'in' | '!'
  readonly left: Expression
  readonly right: Expression
}

export type ObjectKind =
  'counter' | 'quota' | 'limit' | 'ct helper' | 'ct timeout' | 'ct expectation' | 'synproxy' | 'secmark'

/**
 * A use of a named object, such as `counter name "x"` or `ct helper set "ftp"`. `name` is a value, or a map lookup that
 * gives the name.
 */
export type ObjectReference = { readonly kind: 'object'; readonly object: ObjectKind; readonly name: Expression }

/** A NAT statement. With `isPrefix`, it maps one prefix onto another and keeps the host bits. */
export type Nat = {
  readonly kind: 'snat' | 'dnat' | 'masquerade' | 'redirect'
  readonly family?: 'ip' | 'ip6'
  readonly isPrefix: boolean
  readonly address?: Expression
  readonly port?: Expression
  readonly flags: readonly NatFlag[]
}

export type NatFlag = 'random' | 'fully-random' | 'persistent'

export type RejectType = 'tcp reset' | 'icmp' | 'icmpv6' | 'icmpx'

export type Log = {
  readonly kind: 'log'
  readonly prefix?: string
  readonly group?: number
  readonly snaplen?: number
  readonly queueThreshold?: number
  readonly level?: string
  readonly flags: readonly string[]
}

/** `update @name { ip saddr timeout 1m }` adds an element built from the packet. */
export type SetUpdate = {
  readonly kind: 'set-update'
  readonly operation: 'add' | 'update' | 'delete'
  readonly set: string
  readonly element: Element
}

/** The source line, original text and kernel handle of a parsed object. */
export type ListingPosition = { readonly line?: number; readonly text?: string; readonly handle?: number }

export type Rule = ListingPosition & { readonly statements: readonly Statement[]; readonly comment?: string }

export const unparsableTarget = '(unreadable)'

/** Takes the place of a rule that is missing or cannot be parsed. The verdict of a packet that reaches it is unknown. */
export function unparsableNftRule(line: number | undefined): Rule {
  return {
    statements: [{ kind: 'xt', type: 'target', name: unparsableTarget }],
    text: unparsableTarget,
    ...(line !== undefined && { line }),
  }
}
