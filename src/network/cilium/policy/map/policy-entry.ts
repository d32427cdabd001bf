/**
 * The keys and values of Cilium's policy map, in each release's encoding. Mirrors pkg/policy/types and pkg/maps/policymap,
 * Cilium 1.16 to 1.19.
 */

import type { Direction, PolicyRule, PolicySource } from '#network/policy/rules/policy-rule'
import { type CiliumVersion, ciliumSupports } from '#objects/model/cilium-version'

/**
 * An `identity` or `protocol` of 0 is a wildcard. `length` is the prefix length over protocol and port: 0 for neither, 8
 * for the protocol, 24 for an exact port. For ICMP, `port` is the type.
 */
export type PolicyKey = {
  readonly direction: Direction
  readonly identity: number
  readonly protocol: number
  readonly port: number
  readonly length: number
}

/** A lower priority value wins. Listeners use 1 to 100, and each parser has a fixed higher value. */
export type ProxyRedirect = { readonly parser: string; readonly listener?: string; readonly priority: number }

/** Type 0 is disabled, 1 is mutual authentication, and 2 always fails. */
export type AuthRequirement = { readonly type: number; readonly isExplicit: boolean }

export type EntryOrigin = { readonly isolates: boolean; readonly source: PolicySource; readonly rule: PolicyRule }

export type PolicyEntry = {
  readonly key: PolicyKey
  readonly isDeny: boolean
  readonly redirect?: ProxyRedirect
  readonly auth: AuthRequirement
  /** 0 is the highest priority. Cilium 1.19 encodes it in the precedence, but no policy kind can set another value. */
  readonly priority: number
  /** The rules that produced the entry. Empty for Cilium's implicit entries, which `note` explains. */
  readonly origins: readonly EntryOrigin[]
  readonly note?: string
}

export const noAuth: AuthRequirement = { type: 0, isExplicit: false }

/** The redirect priority of each parser, used if no listener sets one. */
export const parserPriorities: Readonly<Record<string, number>> = {
  http: 101,
  kafka: 106,
  l7proto: 111,
  tls: 116,
  dns: 121,
  crd: 126,
}

/** Identity and direction are always part of the prefix. */
const fixedBits = 40

export function policyKeyPrefixLength({ length }: PolicyKey): number {
  return fixedBits + length
}

/** The 12 bytes of the key: prefix length, identity, direction, protocol, and the port in network order. */
export function policyKeyBytes(key: PolicyKey): Uint8Array {
  const bytes = new Uint8Array(12)
  const view = new DataView(bytes.buffer)
  view.setUint32(0, policyKeyPrefixLength(key), true)
  view.setUint32(4, key.identity, true)
  view.setUint8(8, key.direction === 'egress' ? 1 : 0)
  view.setUint8(9, key.protocol)
  view.setUint16(10, key.port, false)
  return bytes
}

export function printPolicyKey({ direction, identity, protocol, port, length }: PolicyKey): string {
  return `${direction} ${identity} ${protocol}/${port}/${length}`
}

/** The inverted priority that 1.17 and 1.18 store: 0 for no redirect, 1 for one without a priority, and larger values win. */
export function proxyPortPriority({ redirect }: PolicyEntry): number {
  return redirect === undefined ? 0 : Math.max(1, 128 - redirect.priority)
}

/** The precedence since 1.19 orders by policy priority, then deny, redirects by priority, and plain allow. */
export function precedenceOf(entry: PolicyEntry): number {
  return (0xffffff - entry.priority) * 256 + lowByte(entry)
}

function lowByte({ isDeny, redirect }: PolicyEntry): number {
  if (isDeny) return 255
  if (redirect === undefined) return 1
  return redirect.priority >= 1 && redirect.priority <= 253 ? 255 - redirect.priority : 2
}

/** Whether the protocol and port of `outer` contain those of `inner`. */
export function coversPort(outer: PolicyKey, inner: PolicyKey): boolean {
  if (outer.length > inner.length) return false
  if (outer.length === 0) return true
  if (outer.protocol !== inner.protocol) return false
  const shift = 24 - outer.length
  return shift >= 16 || outer.port >>> shift === inner.port >>> shift
}

export function coversKey(outer: PolicyKey, inner: PolicyKey): boolean {
  if (outer.direction !== inner.direction) return false
  return (outer.identity === 0 || outer.identity === inner.identity) && coversPort(outer, inner)
}

/** An entry removes the weaker entries that it covers. */
export function coveringEntryPrecedence(entry: PolicyEntry, version: CiliumVersion): number {
  if (ciliumSupports(version, 'policyPrecedence')) return precedenceOf(entry)
  if (entry.isDeny) return Number.POSITIVE_INFINITY
  return ciliumSupports(version, 'redirectCoversAllow') ? proxyPortPriority(entry) : 0
}
