/** The verdict on one dependency: its resolution, joined with the faults and the observations that concern it. */

import type { ObjectRef, Severity } from '#base/finding'
import { isGap } from '#diagnosis/checks/check-cluster'
import type { Member, ProblemGroup } from '#diagnosis/checks/group-problems'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import { deniedBackends } from '#diagnosis/dependencies/stages/policy'
import { idOfCause } from '#objects/model/cause'
import type { Cluster } from '#objects/model/cluster'
import type { ExplainFinding } from '#objects/model/explanation'
import { keyOf } from '#objects/model/meta'
import { type StageName, stageNames } from '#objects/model/stage'
import type { Observation } from '#objects/reports/observation'
import type { Assessment, Broken } from './assessment'
import type { StageFault } from './direct-faults'
import { belongsTo, type Ends, endsOf, overlapOf } from './ends'
import { denialAt, resolverFaults } from './resolver-faults'

/** `skipped` means not checked or not reached. */
export type StageStatus = 'ok' | 'warning' | 'failed' | 'unknown' | 'skipped'
export type VerdictStatus = Exclude<StageStatus, 'skipped'>

/** A fault as it affects one dependency. A note has the status `ok`. */
export type VerdictCause = Pick<Member, 'proxyError' | 'observed'> & {
  readonly stage: StageName
  readonly status: VerdictStatus
  /** The finding at this stage, and the root cause that `check` reports for it. */
  readonly finding: ExplainFinding
  readonly root: ExplainFinding
  readonly group?: ProblemGroup
  /** Another rule takes the request, because the proxy drops the one that is meant for it. */
  readonly isDiverted?: true
  /** The fault does not concern the other clients of its destination. */
  readonly isOfOneClient?: boolean
  /** The fault is that of the client, and an effect of this connection's failure. */
  readonly isEffect?: boolean
  /** Connections can use other backends or nodes. */
  readonly isAvoidable?: boolean
}

export type Verdict = {
  readonly ends: Ends
  readonly status: VerdictStatus
  /** The worst first, and then in the order of the stages. */
  readonly causes: readonly VerdictCause[]
  readonly observations: readonly Observation[]
}

/** A cause, and the verdict that has it. */
export type Placed = {
  readonly cause: VerdictCause
  readonly verdict?: Verdict
  /** Set for a failure behind the target: the calls that lead from the target to it. */
  readonly way?: readonly Resolution[]
  readonly role?: CauseRole
  /** Replaces the fix and the command of the finding. */
  readonly advice?: { readonly hint?: string; readonly command?: string | undefined }
}

/**
 * Set if a finding is not known to cause the user's symptom.
 * - `hop`: it reports where the failure is seen, and names no fault.
 * - `candidate`: it can produce the symptom, or it is behind the target, but nothing links the two.
 * - `unrelated`: it is on the path, and cannot produce the symptom.
 */
export type CauseRole = 'hop' | 'candidate' | 'unrelated'

export const statusRank: Readonly<Record<StageStatus, number>> = {
  failed: 0,
  unknown: 1,
  warning: 2,
  ok: 3,
  skipped: 4,
}

export function worstOf(statuses: readonly VerdictStatus[]): VerdictStatus {
  return statuses.reduce((worst, one) => (statusRank[one] < statusRank[worst] ? one : worst), 'ok')
}

export function byGravity(a: VerdictCause, b: VerdictCause): number {
  return statusRank[a.status] - statusRank[b.status] || stageNames.indexOf(a.stage) - stageNames.indexOf(b.stage)
}

/** `isAsked` means that the user named the connection, which shows that someone needs it. */
export function verdictOf(assessment: Assessment, resolution: Resolution, isAsked = false): Verdict {
  const { context } = assessment
  const ends = endsOf(context, resolution)
  const near = assessment.brokenNear(ends).flatMap((broken) => {
    const overlap = overlapOf(context, ends, broken.connections)
    return overlap === undefined ? [] : { broken, overlap }
  })
  const lost = near.flatMap(({ broken: { connections, member }, overlap }) =>
    overlap === 'some' && member.finding.severity === 'error' ? (connections.backend ?? []) : [],
  )
  // Faults that each stop some backends can together leave none.
  const isTotal = lost.length > 0 && leavesNoBackend(context.cluster, ends, lost)
  const found = near.map(({ broken, overlap }) =>
    causeOf(broken, isAsked, isTotal && broken.connections.backend ? 'all' : overlap),
  )
  const observations = assessment.observedNear(ends).filter((one) => overlapOf(context, ends, one) !== undefined)
  const hasServiceFault = found.some(({ stage, status }) => stage === 'service' && status === 'failed')
  const causes = resolverFaults(assessment.scope, resolution, { isAsked, observations, hasServiceFault })
    .reduce(withFault, found)
    .concat(isAsked ? faultsOfOtherClients(assessment, ends, near) : [])
    .map((cause) => (isAsked ? withOwnDenial(resolution, cause) : cause))
    .toSorted(byGravity)
    .filter(
      (cause, at, all) =>
        !cause.finding.isDenial || all.findIndex(({ root, stage }) => root.isDenial && stage === cause.stage) === at,
    )
  return {
    ends,
    status: worstOf(causes.map(({ status }) => status)),
    causes,
    observations,
  }
}

/** A fault at another address or node of the Service is only a note for a client whose call does not meet it. */
function faultsOfOtherClients(
  assessment: Assessment,
  ends: Ends,
  own: readonly { readonly broken: Broken }[],
): readonly VerdictCause[] {
  if (ends.resolution.dependency.entrance === undefined) return []
  const isOfOthers = ({ connections: { isToClusterIp, isUntraced, service, stage }, group }: Broken): boolean =>
    (isToClusterIp ?? isUntraced) === true &&
    stage !== 'policy' &&
    ends.services.some((key) => service && key === keyOf(service)) &&
    !own.some(({ broken }) => broken.group === group)
  return assessment
    .brokenNear(ends)
    .filter(isOfOthers)
    .map((broken) => {
      const root = { ...broken.member.finding, title: 'A fault of other clients' }
      return { stage: broken.connections.stage, status: 'ok', finding: root, root }
    })
}

const denialCodes = [
  'check.dependency-blocked',
  'check.dependency-unresolved',
  'check.backend-blocked',
  'route.request-denied',
  'policy.dns-blocked',
  'explain.policy-denies-all',
]

/** One policy denies many connections, and `check` reports the first. An answer names the asked one. */
function withOwnDenial(resolution: Resolution, cause: VerdictCause): VerdictCause {
  const { stage, root, finding, status } = cause
  const denial = resolution.dependency.client.kind === 'any' ? undefined : denialAt(resolution, stage)
  if (denial === undefined || status === 'ok' || !denialCodes.includes(root.code)) return cause
  const { cause: _id, ...text } = denial
  const isOwn = root === finding && root.code !== 'explain.policy-denies-all'
  const own = { ...(isOwn ? root : { ...text, severity: root.severity, evidence: [] }), isDenial: true } as const
  const { group: _group, ...alone } = cause
  // A logged or recorded failure stays as the evidence.
  return { ...(isOwn ? cause : alone), root: own, finding: finding.observation === undefined ? own : finding }
}

function leavesNoBackend(cluster: Cluster, { servers, resolution }: Ends, lost: readonly ObjectRef[]): boolean {
  const stopped = [...lost, ...deniedBackends(resolution).flatMap(({ backend }) => backend ?? [])]
  return servers.every((pod) => stopped.some((object) => belongsTo(cluster, pod, object)))
}

const statusOfSeverity: Readonly<Record<Severity, VerdictStatus>> = { error: 'failed', warning: 'warning', info: 'ok' }

export function causeOf(
  { connections: { stage, client }, member, group }: Broken,
  isAsked: boolean,
  overlap: 'all' | 'some' = 'all',
): VerdictCause {
  const { finding, isFatalIfNeeded, proxyError } = member
  const graded = isAsked && isFatalIfNeeded ? 'failed' : statusOfSeverity[finding.severity]
  const limited = graded === 'failed' && overlap === 'some' ? 'warning' : graded
  const status =
    group.isSuppressed && !isAsked ? 'ok' : isGap(finding) && finding.severity !== 'info' ? 'unknown' : limited
  // A group can have the same fault for several clients. A recorded failure is only the symptom of its headline.
  const isSymptom =
    finding.observation !== undefined && (finding.connection !== undefined || finding.code !== group.finding.code)
  const isPeer = finding.causeId === group.finding.causeId && !isSymptom && finding.causeId !== undefined
  return {
    stage,
    status,
    finding,
    root: isPeer ? finding : group.finding,
    group,
    observed: (isPeer ? member : group.members[0])?.observed,
    isOfOneClient: client !== undefined,
    isEffect: client !== undefined && member.followsFailure === true && (isPeer || finding === group.finding),
    isAvoidable: overlap === 'some' || finding.code === 'explain.pod-not-ready',
    ...(proxyError && { proxyError }),
  }
}

function isSeenWithout(known: VerdictCause | undefined, causeId: string | undefined): boolean {
  const isSeen = known?.root.code === 'check.attempt-failed' || known?.root.code === 'check.logged-error'
  return isSeen && causeId !== undefined && known.root.causeId !== causeId
}

/** A stage that the resolver did not pass is never `ok`, even if `check` has only a note or nothing for it. */
function withFault(
  causes: readonly VerdictCause[],
  [stage, status, { cause, ...text }]: StageFault,
): readonly VerdictCause[] {
  const [gravest] = causes.filter((known) => known.stage === stage).sort(byGravity)
  const asGrave = [status, 'failed', ...(status === 'unknown' ? ['warning'] : [])]
  const causeId = cause && idOfCause(cause)
  // A failed lookup shows only that the name does not resolve, and the objects show why.
  const isOnlySeen = stage === 'name' && status === 'failed' && isSeenWithout(gravest, causeId)
  if (gravest !== undefined && asGrave.includes(gravest.status) && !isOnlySeen) return causes
  const finding: ExplainFinding = {
    ...text,
    severity: status === 'failed' ? 'error' : 'info',
    evidence: [],
    ...(causeId && { causeId }),
  }
  if (isOnlySeen) return [{ stage, status, finding, root: finding }, ...causes.filter((known) => known !== gravest)]
  const isSameFault = gravest !== undefined && (gravest.finding.causeId === finding.causeId || stage === 'pods')
  return isSameFault
    ? causes.map((known) => (known === gravest ? { ...known, status } : known))
    : [...causes, { stage, status, finding, root: finding }]
}
