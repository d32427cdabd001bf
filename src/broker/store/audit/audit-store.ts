/** The store interface for audit mode: objects, queued flows, verdicts and counters. */

import type { StoredFlow } from '#flows/flow'
import type { Instant } from '#flows/instant'
import type { StoredVerdict } from '#wire/verdict-record'

/** `namespace` is empty for a cluster-scoped kind. */
export type AuditKey = { readonly kind: string; readonly namespace: string; readonly name: string }

/** A policy, or an object that policies refer to, such as a Namespace. */
export type AuditObject = AuditKey & {
  readonly uid: string
  /** Policies with the same value (`k8s`, `cilium-1.18`) are evaluated together. Empty for other objects, which all sets share. */
  readonly semantics: string
  readonly manifest: Readonly<Record<string, unknown>>
}

export type StoredAuditObject = AuditObject & {
  /** The generation in which the object was added or last changed. */
  readonly generation: number
  readonly updatedAt: Instant
}

export type AuditObjects = { readonly generation: number; readonly objects: readonly StoredAuditObject[] }

/** A flow in the audit queue. Policies older than generation `scope` have already evaluated it, and 0 means that none has. */
export type PendingFlow = { readonly queueId: number; readonly scope: number; readonly flow: StoredFlow | undefined }

export type NewVerdict = Omit<StoredVerdict, 'id'>

export type AuditCounts = {
  readonly evaluated: number
  readonly allowed: number
  readonly wouldDeny: number
}

export type PolicySetCounts = AuditCounts & {
  readonly unknown: number
  /** Flows that were already dropped, which are not evaluated. */
  readonly dropped: number
}

export type PolicyCounts = AuditKey & AuditCounts

export type DeniedPeer = { readonly peer: string; readonly flows: number; readonly lastSeen: Instant }

/** The results of evaluating a chunk of flows. */
export type AuditedFlows = {
  readonly verdicts: readonly NewVerdict[]
  readonly sets: readonly (PolicySetCounts & { readonly semantics: string })[]
  readonly policies: readonly PolicyCounts[]
  readonly offenders: readonly (AuditKey & DeniedPeer)[]
}

export type AuditJobSettings = {
  /** A flow without a peer waits this long, because late resolution may still find one. */
  readonly windowSeconds: number
  readonly chunkRows?: number
  /** Called when the job starts, and again whenever the policies change. */
  readonly prepare: (objects: AuditObjects) => Promise<(flows: readonly PendingFlow[]) => AuditedFlows>
}

export type AuditJobResult = { readonly judged: number; readonly verdicts: number; readonly lost: number }

export type AuditSummary = {
  readonly generation: number
  /** The number of queued flows. */
  readonly waiting: number
  readonly sets: readonly (PolicySetCounts & { readonly semantics: string; readonly judgedAt: Instant | null })[]
  /** The policies, sorted by namespace, name and kind, each with the peers that have the most denied flows. */
  readonly policies: readonly (Omit<StoredAuditObject, 'manifest'> &
    AuditCounts & { readonly offenders: readonly DeniedPeer[]; readonly lastDenial: Instant | undefined })[]
}

export type AuditStore = {
  readonly objects: () => Promise<AuditObjects>
  /** Unchanged objects keep their counters. With `isWhole`, all other objects are removed. */
  readonly put: (
    objects: readonly AuditObject[],
    how: { readonly isWhole: boolean; readonly now: Instant },
  ) => Promise<AuditObjects>
  /** Returns the number removed. Their verdicts stay until retention deletes them. */
  readonly remove: (keys: readonly AuditKey[] | 'all') => Promise<number>
  readonly summary: () => Promise<AuditSummary>
  readonly hasPolicies: () => Promise<boolean>
}
