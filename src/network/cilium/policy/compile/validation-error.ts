/** A fault for which the agent rejects a policy: its location, cause and fix. */
import type { CiliumSection } from '#objects/model/cilium-policy'
import type { CiliumSettings } from '../options'

export type AgentValidationError = { readonly path: string; readonly why: string; readonly hint?: string }

export type FieldLocation = {
  readonly section: CiliumSection
  readonly isHost: boolean
  readonly settings: CiliumSettings
}
