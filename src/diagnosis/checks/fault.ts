/** What a rule finds. A fault has a proof and a cause, and never a severity. */

import type { Finding, Severity } from '#base/finding'
import type { FindingWithRelated } from '#diagnosis/service/group-by-cause'
import type { ProxyError } from '#network/routes/controllers'
import type { Cause } from '#objects/model/cause'
import type { ExplainFinding } from '#objects/model/explanation'
import { locationOf, type Meta } from '#objects/model/meta'
import type { Connections } from '#objects/model/stage'
import type { Observation } from '#objects/reports/observation'

/**
 * - `certain`: traffic fails, or the API server rejects the object.
 * - `likely`: two facts contradict each other.
 * - `possible`: a guess from a convention, or from an absence in a partial input.
 */
export type Proof = 'certain' | 'likely' | 'possible'

export type Fault<Code extends string = string> = Omit<Partial<FindingWithRelated>, 'severity' | 'causeId'> & {
  readonly code: Code
  readonly message: string
  readonly proof: Proof
  /** Two objects disagree. That is certain to be a mistake if a change adds it to an existing object. */
  readonly isMismatch?: boolean
  readonly cause?: Cause | undefined
  /** The causes that are consequences of this fault. */
  readonly explains?: readonly Cause[]
  /** A finding of an earlier rule that this fault is a consequence of. */
  readonly explainedBy?: ExplainFinding | undefined
  /** Set for a symptom. Of the faults with one cause, the one that is nearest to it is the headline. */
  readonly seenIn?: 'client' | 'service' | 'traffic' | 'statistics'
  /** Set if the fault breaks much more or much less than its object. */
  readonly impact?: 'pod-network' | 'dns' | 'nothing-known'
  /** The connections that fail. Those to a Service that the fault leaves without backends need not be listed. */
  readonly breaks?: readonly Connections[] | undefined
  /** The proof is weak only because nothing shows that a client needs the connection. A user who asks about it does. */
  readonly isFatalIfNeeded?: boolean
  /** Set if it reports an observation. */
  readonly observed?: Pick<Observation, 'source' | 'shows' | 'time'> | undefined
  /** The fault follows from a failed connection that it does not explain. */
  readonly followsFailure?: boolean | undefined
  /** How a proxy fails, if the stage does not tell. */
  readonly proxyError?: ProxyError
  /** The Service whose check found the fault. */
  readonly service?: Meta
}

const proofOfSeverity: Readonly<Record<Severity, Proof>> = {
  error: 'certain',
  warning: 'likely',
  info: 'possible',
}

/** Converts a finding that another command also reports, and that has a severity already. */
export function faultOf({ severity, causeId, ...rest }: Finding & Partial<FindingWithRelated>): Fault {
  const { staleNode: node } = rest
  const cause: Cause | undefined =
    causeId !== undefined
      ? { kind: 'other', id: causeId }
      : node === undefined
        ? undefined
        : { kind: 'stale-rules', node }
  return { ...rest, proof: proofOfSeverity[severity], cause }
}

export function placeOf(meta: Meta, path?: string): Pick<Finding, 'object' | 'origin' | 'path'> {
  return { ...locationOf(meta), ...(path !== undefined && { path }) }
}

/** Lowers a certain proof to a likely one if there is a doubt. */
export function withDoubt(proof: Proof, hasDoubt: boolean): Proof {
  return hasDoubt && proof === 'certain' ? 'likely' : proof
}
