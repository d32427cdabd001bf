/** The kinds of generated policy, and the policy name for a workload. */
import { sha256Hex } from '#base/hash'
import type { Workload } from '#flows/ip-owner'

export type PolicyKind = 'networkpolicy' | 'ciliumnetworkpolicy'

/** Returns a stable name, so that a regenerated policy replaces the old one. Names are limited to 253 characters. */
export function policyName({ name, kind }: Workload): string {
  const whole = `${name}-${kind.toLowerCase()}`
  return whole.length <= 253 ? whole : `${whole.slice(0, 244)}-${sha256Hex(whole, 8)}`
}
