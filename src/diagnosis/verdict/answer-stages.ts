/** The stages of an answer: those of the entrance, those of the asked connection, and the one that the leading cause marks. */

import type { Context } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { sentenceOf } from '#objects/model/explanation'
import { type StageName, stageNames } from '#objects/model/stage'
import type { Conclusion } from './conclude'
import type { Examined } from './examine'
import type { Question } from './question'
import { type FoundStage, stagesOf, targetNameOf } from './stages'
import { titleOf } from './titles'
import type { Placed, Verdict, VerdictCause } from './verdict'

const positionOf = (stage: StageName): number => stageNames.indexOf(stage)

export function stagesOfAnswer(
  context: Context,
  { symptom, url }: Question,
  examined: Examined,
  lead: Placed | undefined,
  { level, isPast }: Conclusion,
): readonly FoundStage[] {
  const {
    asked: [main],
    knownCallers,
  } = examined
  // An error text is of one client, which need not be the one that another fault stops.
  const hasUnknownClient = symptom !== undefined && main?.ends.resolution.dependency.client.kind === 'any'
  const isOfOtherClient = (cause: VerdictCause): boolean =>
    hasUnknownClient && cause.isOfOneClient === true && cause.group !== lead?.cause.group
  const narrowed = (verdict: Verdict): Verdict => ({
    ...verdict,
    causes: verdict.causes.filter((cause) => !isOfOtherClient(cause)),
  })
  const callers = knownCallers.filter(({ causes }) => !causes.some(isOfOtherClient))
  const { outcome, policyDoubt } = url?.outbound?.external ?? {}
  const isIsolated = outcome?.kind === 'denied' || policyDoubt !== undefined
  // A stage that passes now need not have passed then.
  const stages = withEntry(examined, main ? stagesOf(context, narrowed(main), callers) : []).map((one): FoundStage => {
    if (one.status !== 'ok') return one
    if (isPast) return { ...one, status: 'skipped', text: `now: ${one.text}` }
    if (one.stage !== 'policy') return one
    if (isIsolated) return { ...one, status: 'skipped', text: `for the proxy: ${one.text}` }
    // The policies that allow the known clients can deny the one that has logged the error.
    return hasUnknownClient && preparedPoliciesOf(context).base.policies.length > 0
      ? { ...one, status: 'skipped', text: `${one.text}; the client is not known` }
      : one
  })
  const isPlaced = level === 'cause' || (level === 'hop' && symptom?.basis.destination !== 'guessed')
  const isMarked = stages.length > 0 && isPlaced && (symptom !== undefined || lead?.cause.stage === 'load-balancer')
  return lead !== undefined && isMarked ? withStage(stages, stageOfLead(lead)) : stages
}

function stageOfCause({ stage, status, finding }: VerdictCause): FoundStage {
  return { stage, status, text: sentenceOf(finding), title: titleOf(finding), finding }
}

function withEntry({ entry, onPath }: Examined, behind: readonly FoundStage[]): readonly FoundStage[] {
  if (entry === undefined) return behind
  // The listener of a Gateway is not that of a backend.
  const causes = onPath.map(({ cause }) => cause).filter(({ stage, status }) => status !== 'ok' && stage !== 'listener')
  const before = entry.stages.map((predicted) => {
    const cause = causes.find(({ stage }) => stage === predicted.stage)
    return cause === undefined ? predicted : stageOfCause(cause)
  })
  // For a proxy, a name that is not found is a Service that is not found.
  const renamed = behind.map((one): FoundStage => (one.stage === 'name' ? { ...one, stage: 'service' } : one))
  return [...before, ...renamed.filter(({ stage }) => positionOf(stage) > positionOf('route'))]
}

function stageOfLead({ cause, way, role }: Placed): FoundStage {
  if (role === 'hop' && !cause.observed) return { stage: cause.stage, status: 'unknown', text: 'the error arises here' }
  if (way === undefined) return stageOfCause(cause)
  return {
    stage: 'response',
    status: cause.status,
    text: `its call to ${way[0] ? targetNameOf(way[0]) : 'a dependency'} fails`,
  }
}

function withStage(stages: readonly FoundStage[], marked: FoundStage): readonly FoundStage[] {
  if (stages.some(({ text, status }) => text === marked.text && status === marked.status)) return stages
  const same = stages.findLastIndex(({ stage }) => stage === marked.stage)
  if (same >= 0) return marked.status === 'unknown' && stages[same]?.title ? stages : stages.with(same, marked)
  const previous = stages.findLastIndex(({ stage }) => positionOf(stage) < positionOf(marked.stage))
  return stages.toSpliced(previous + 1, 0, marked)
}
