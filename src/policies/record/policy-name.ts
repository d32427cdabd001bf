/** The kinds of generated policy, and the policy name for a workload. */
import { sha256Hex } from '#base/hash'
import type { Workload } from '#flows/ip-owner'

export type PolicyKind = 'networkpolicy' | 'ciliumnetworkpolicy'

export const maxNameLength = 253

/**
 * AWS's agent derives its key for a policy from the name of the PolicyEndpoint, which the API server truncates. From 58
 * characters, two policies can share that key, and deleting one drops the rules of both (aws-network-policy-agent, issue 665).
 */
export const maxNameLengthOnEks = 57

/** Returns a stable name, so that a regenerated policy replaces the old one. */
export function policyName({ name, kind }: Workload): string {
  return shortenName(`${name}-${kind.toLowerCase()}`, maxNameLength)
}

/** A hash of the whole name keeps a shortened one unique. */
export function shortenName(whole: string, maxLength: number): string {
  if (whole.length <= maxLength) return whole
  return `${whole.slice(0, maxLength - 9).replace(/\.$/, '-')}-${sha256Hex(whole, 8).toLowerCase()}`
}
