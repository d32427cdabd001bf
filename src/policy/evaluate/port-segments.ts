/** Decisions for every protocol and port, in pieces of ports that are decided alike. */
import type { PolicyProtocol } from '#policy/rules/policy-rule'
import type { Decision } from './result'

/** `ends` are the last ports of pieces in which the decision is the same. */
export type PortSegments = { readonly ends: Uint16Array; readonly decisions: readonly Decision[] }

export type PortTable = { readonly id: number; readonly protocols: Readonly<Record<PolicyProtocol, PortSegments>> }

export function decisionAt({ ends, decisions }: PortSegments, port: number): Decision {
  let index = 0
  while ((ends[index] ?? 65535) < port) index++
  return decisions[index] ?? 'unknown'
}
