/** Makes the result of `--probe` the headline of a predicted denial, because an attempt outranks a prediction. */

import type { Resolution } from '#diagnosis/dependencies/dependency'
import { diagnosisFinding } from '#diagnosis/findings'
import type { ProbedDenial } from '#diagnosis/probes/judge-denial'
import { isRunning } from '#diagnosis/probes/probe-pods'
import type { Answer, AnswerCause } from './answer'
import type { Question } from './question'

/** `denial` is undefined if no denied client had an attempt, as for UDP or a workload without a running pod. */
export function withProbedDenial(
  { asked, symptom, url }: Question,
  answer: Answer,
  denial: ProbedDenial | undefined,
): Answer {
  if (denial?.result === 'got-through') return asUnenforced(answer, denial)
  const lead = answer.causes.find(({ status }) => status !== 'ok')
  // An error text is itself an observation, and a fault behind the target is not that of the tried connection.
  if (
    !(lead?.finding.isDenial || (denial && lead?.stage === 'policy')) ||
    symptom !== undefined ||
    answer.chain !== undefined
  )
    return answer
  if (denial === undefined) {
    const isUntried = url === undefined && asked.length > 0 && asked.every(cannotBeTried)
    return isUntried ? { ...answer, headline: `Not tried: the policies predict that ${answer.headline}` } : answer
  }
  const { result, client, server, evidence } = denial
  const headlines = {
    blocked: `Blocked: a policy stops ${client} from reaching ${server}, and ${evidence}`,
    unproven: `Unproven: the policies deny ${client} → ${server}, but ${evidence}`,
    'not-tried': `Not tried: the policies deny ${client} → ${server}, but ${evidence}`,
  }
  return { ...answer, headline: headlines[result], isObserved: result !== 'not-tried' }
}

function cannotBeTried({ dependency: { client }, results = [] }: Resolution): boolean {
  if (client.kind === 'any') return false
  return (
    client.kind !== 'workload' ||
    !client.workload.pods.some(isRunning) ||
    (results.length > 0 && results.every(({ protocol }) => protocol !== 'TCP'))
  )
}

/** Replaces each denial, whose fix would allow the connection, by the fault of the network plugin. */
function asUnenforced(answer: Answer, { client, server, evidence }: ProbedDenial): Answer {
  const predictions = answer.causes.filter(({ finding }) => finding.isDenial)
  const others = answer.causes.filter(({ finding }) => !finding.isDenial)
  const fact = { id: `f${answer.facts.length + 1}`, source: 'probe', text: evidence } as const
  const finding = diagnosisFinding('flow.prediction-differs', {
    message: `${evidence}, although network policy denies it`,
    hint: 'check that the network plugin enforces policies, and that its agent runs on the nodes of both pods',
  })
  const cause: AnswerCause = {
    title: 'The policy is not enforced',
    status: 'failed',
    stage: 'policy',
    finding: { ...finding, evidence: predictions.map((one) => `Predicted: ${one.finding.message}`), related: [] },
    because: [fact.id],
  }
  const causes = [cause, ...others]
  const stages = answer.stages.map(({ cause: index, ...stage }) => {
    if (stage.stage === 'policy') return { ...stage, text: `not enforced: ${stage.text}` }
    const cited = index === undefined ? undefined : answer.causes[index]
    const moved = cited ? causes.indexOf(cited) : -1
    return moved < 0 ? stage : { ...stage, cause: moved }
  })
  return {
    ...answer,
    status: 'failed',
    level: 'cause',
    headline: `Got through: the policy is not enforced, and ${client} reaches ${server}`,
    causes,
    stages,
    facts: [...answer.facts, fact],
  }
}
