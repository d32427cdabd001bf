/** Decides what an answer may claim. No other file builds a `Conclusion`. */

import { parseTime } from '#diagnosis/context/time-of-input'
import { settleMs } from '#diagnosis/evidence/logs'
import { repeatedErrorOf } from '#diagnosis/evidence/other-errors'
import { stageShownBy } from '#diagnosis/evidence/what-clients-see'
import type { StageName } from '#objects/model/stage'
import { minRepeats } from '#objects/reports/container-log'
import type { Assessment } from './assessment'
import type { Examined } from './examine'
import { type Fact, factOfCause, factOfText } from './facts/fact'
import { hasSymptom, type Question, type SymptomQuestion } from './question'
import { newCause } from './route-verdict'
import { targetNameOf } from './stages'
import { weighFaults } from './symptom/weigh-faults'
import { type Placed, statusRank, type Verdict, type VerdictStatus } from './verdict'

type Proof = readonly [Fact, ...Fact[]]

/**
 * - `cause`: a fault on the path can produce the symptom, and depends on no guess.
 * - `hop`: an observation places the failure. `seen` is absent if that is the user's text.
 * - `facts`: nothing more is known. `seen` is a failure that does not show its stage.
 */
export type Conclusion = {
  readonly status: VerdictStatus
  readonly others: readonly Placed[]
  readonly isPast?: boolean
} & (
  | { readonly level: 'cause'; readonly fault: Placed; readonly because: Proof }
  | { readonly level: 'hop'; readonly stage: StageName; readonly seen?: Placed; readonly because: Proof }
  | { readonly level: 'facts'; readonly seen?: Placed }
)

export function conclude(assessment: Assessment, question: Question, examined: Examined): Conclusion {
  if (hasSymptom(question)) return concludeFromText(assessment, question, examined)
  const { onPath, asked, downstream } = examined
  const all = [...onPath, ...downstream.failures, ...unrelatedTarget(question, asked)].sort(
    (a, b) =>
      statusRank[a.cause.status] - statusRank[b.cause.status] || Number(isCandidate(a)) - Number(isCandidate(b)),
  )
  const first = all[0]?.cause.status === 'ok' ? undefined : all[0]
  if (first === undefined) {
    const seen = continuingError(assessment, asked)
    return seen ? leadBy(seen, 'warning', all) : { level: 'facts', status: 'ok', others: all }
  }
  const [deepest] = failsOnlyToRespond(examined) ? downstream.failures : []
  if (deepest !== undefined && !isCandidate(deepest)) return leadBy(deepest, 'failed', all)
  const status = deepest === undefined ? first.cause.status : 'failed'
  if (first.cause.status === 'unknown' || isCandidate(first)) return { level: 'facts', status, others: all }
  return leadBy(confirmedBy(first, onPath) ?? first, status, all)
}

const isCandidate = ({ role }: Placed): boolean => role === 'candidate'

function concludeFromText(assessment: Assessment, question: SymptomQuestion, examined: Examined): Conclusion {
  const { symptom } = question
  const { proven, seen, others, isLogged, hasProvenFault, isPast } = weighFaults(assessment, question, examined)
  const text = factOfText(symptom)
  const [lead, ...further] = [...proven, ...seen]
  // An audited connection gets through.
  const statusOfLead = symptom.isAudited && lead?.cause.status === 'warning' ? 'warning' : 'failed'
  if (lead !== undefined) return leadBy(lead, statusOfLead, [...further, ...others], [text])
  const continues = isLogged || (symptom.count >= minRepeats && symptom.hasStopped === false)
  const status = continues || hasProvenFault ? 'failed' : 'unknown'
  const stage = symptom.addressFlaw ? 'name' : stageShownBy(symptom.error)
  return stage
    ? { level: 'hop', status, stage, because: [text], others, isPast }
    : { level: 'facts', status, others, isPast }
}

/** A finding that only reports a failure is never a cause. */
function leadBy(lead: Placed, status: VerdictStatus, all: readonly Placed[], also: readonly Fact[] = []): Conclusion {
  const { stage, observed } = lead.cause
  const because = [factOfCause(lead.cause), ...also] as const
  const common = { status, others: all.filter((other) => other !== lead) }
  if (observed?.shows === 'failure') return { ...common, level: 'facts', seen: lead }
  if (observed?.shows === 'hop') return { ...common, level: 'hop', stage, seen: lead, because }
  return { ...common, level: 'cause', fault: lead, because }
}

/** An attempt that fails at a stage confirms a fault that is only likely there. */
function confirmedBy({ cause: { observed, stage } }: Placed, onPath: readonly Placed[]): Placed | undefined {
  if (observed?.source !== 'probe' || observed.shows === undefined) return undefined
  return onPath.find(({ cause }) => cause.stage === stage && cause.status === 'warning' && !cause.observed?.shows)
}

/** A connection is not known to work while its client or its server keeps logging an error, unless that client gets a response. */
function continuingError({ context }: Assessment, asked: readonly Verdict[]): Placed | undefined {
  const isAnswered = ({ observations, ends }: Verdict): boolean =>
    ends.resolution.dependency.client.kind === 'workload' &&
    observations.some(
      ({ source, stage, outcome, client }) =>
        source === 'probe' && stage === 'response' && outcome === 'passed' && client,
    )
  if (asked.every(isAnswered)) return undefined
  const pods = asked.flatMap(({ ends: { resolution, clients, servers } }) =>
    resolution.dependency.client.kind === 'workload' ? [...clients, ...servers] : servers,
  )
  // Errors are usual while either end starts.
  const started = pods.reduce((last, { readySince }) => Math.max(last, parseTime(readySince)), 0)
  const logged = repeatedErrorOf(context, pods, started + settleMs)
  if (logged === undefined || logged.isWarning) return undefined
  const cause = newCause('response', 'warning', {
    code: 'check.logged-error',
    title: 'A pod keeps logging an error',
    message: `pod ${logged.pod} keeps logging an error, which may not be about this connection`,
    evidence: [logged.text],
  })
  return { cause: { ...cause, observed: { source: 'logs', shows: 'failure', time: logged.time } } }
}

/** Whether the target is reached, and is seen to respond with errors. A failure behind it then explains those. */
function failsOnlyToRespond({ onPath, asked, callers }: Examined): boolean {
  const isReached = onPath.every(({ cause }) => cause.status !== 'failed' || cause.stage === 'response')
  const observations = [...asked, ...callers].flatMap((verdict) => verdict.observations)
  return (
    isReached &&
    observations.some(
      ({ stage, outcome, finding }) => stage === 'response' && outcome === 'failed' && finding?.severity !== 'info',
    )
  )
}

/** A target outside the cluster that has no known client and no evidence leaves nothing to examine. */
function unrelatedTarget({ url, callers }: Question, [verdict]: readonly Verdict[]): readonly Placed[] {
  if (
    verdict === undefined ||
    url !== undefined ||
    callers.length + verdict.observations.length + verdict.causes.length > 0
  )
    return []
  const { resolution } = verdict.ends
  const { dependency, service, backends = [] } = resolution
  const isOutside =
    service === undefined && backends.length === 0 && !dependency.direct?.some(({ kind }) => kind !== 'address')
  if (dependency.client.kind !== 'any' || !isOutside) return []
  const message = `${targetNameOf(resolution)} is not a Service, a pod or a node of this input, and no workload is known to call it`
  return [
    {
      cause: newCause('name', 'unknown', { code: 'coverage.gap', message, hint: 'name the client before the target' }),
    },
  ]
}
