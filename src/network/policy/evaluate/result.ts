/** The result of evaluating a connection: the decision, reasons and rules of each direction. */
import type { ObjectRef, Origin } from '#base/finding'
import type { RuleAction } from '#network/policy/rules/policy-rule'
import type { Reason } from '#objects/model/trace'

export type Decision = 'allowed' | 'denied' | 'unknown'

export type PolicyReason = Reason & { readonly path?: string }

/** A rule that matches the connection, or that might match it. */
export type RuleReport = {
  readonly object: ObjectRef
  readonly origin: Origin
  readonly path: string
  readonly name?: string
  readonly action: RuleAction
  /** False if the rule matches but an earlier rule decided. */
  readonly decides: boolean
  /** False if the input does not show whether the rule matches. */
  readonly isCertain: boolean
  readonly sentence: string
}

/** A policy that does not match the connection, with the reason. */
export type UnmatchedPolicy = {
  readonly object: ObjectRef
  readonly origin: Origin
  readonly path?: string
  readonly why: string
}

/** A rule that nearly allows a denied connection. `sentence` says which part fails, and `fix` how to correct it. */
export type ClosestRule = {
  readonly object: ObjectRef
  readonly origin: Origin
  readonly path: string
  readonly sentence: string
  readonly fix: string
}

export type DirectionResult = {
  readonly decision: Decision
  readonly because: readonly [PolicyReason, ...PolicyReason[]]
  readonly rules: readonly RuleReport[]
  /** The tiers that the connection passed: `[ANP] Pass -> [NPv1] Dropped`. */
  readonly tiers: string
  readonly others: readonly UnmatchedPolicy[]
  /** Set for a denial, if a rule fails in only one part. */
  readonly closestRule?: ClosestRule
  /** Policy changes that would reverse the decision. */
  readonly changes: readonly string[]
}

/** `allowed` is true if both directions allow the connection, and null if that is unknown. */
export type PolicyResult = {
  readonly allowed: boolean | null
  readonly ingress: DirectionResult
  readonly egress: DirectionResult
  /** Notes that apply to both directions, for example about replies. */
  readonly notes: readonly string[]
}
