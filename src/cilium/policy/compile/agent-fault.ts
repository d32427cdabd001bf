/** A fault for which the agent rejects a policy: its location, cause and fix. */
import type { CiliumSection } from '#model/cilium-policy'
import type { CiliumSettings } from '../options'

export type AgentFault = { readonly path: string; readonly why: string; readonly hint?: string }

export type FieldLocation = {
  readonly section: CiliumSection
  readonly isHost: boolean
  readonly settings: CiliumSettings
}

export function firstFault<T>(items: readonly T[], check: (item: T) => AgentFault | undefined): AgentFault | undefined {
  for (const item of items) {
    const fault = check(item)
    if (fault !== undefined) return fault
  }
  return undefined
}
