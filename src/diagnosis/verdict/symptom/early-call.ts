/** A job that calls at once can be refused by a closed server that has not admitted its new pod yet. */

import { printRef } from '#base/finding'
import { compareText } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { delayOfNewClients, newClientRemedy } from '#diagnosis/context/platform/new-pods'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { parseTime } from '#diagnosis/context/time-of-input'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import { fitOf } from '#diagnosis/evidence/what-clients-see'
import { ownerOf } from '#network/policy/evaluate/pod-owner'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import { refOf } from '#objects/model/meta'
import type { ConnectionError } from '#objects/reports/connection-error'
import { newCause } from '../route-verdict'
import type { Placed, Verdict, VerdictCause } from '../verdict'

/** The objects cannot show when the job calls, so this is never more than a candidate. Without `error`, any failure fits. */
export function earlyCallOf(context: Context, call: Resolution, error?: ConnectionError): readonly VerdictCause[] {
  const { client } = call.dependency
  const job = client.kind === 'workload' ? client.workload.meta : undefined
  const delay = delayOfNewClients(context)
  if (delay === undefined || (job?.kind !== 'Job' && job?.kind !== 'CronJob') || call.outcome.kind !== 'ok') return []
  if (error !== undefined && fitOf('rejecting-policy', error) !== 'usual') return []
  const { base } = preparedPoliciesOf(context)
  const isClosed = (call.results ?? []).some(
    ({ endpoint, isReady }) =>
      isReady && policiesSelecting(base, 'ingress', classOf(base, endpoint)).policies.some(({ isolates }) => isolates),
  )
  if (!isClosed) return []
  return [
    newCause('policy', 'warning', {
      code: 'platform.new-pod-refused',
      title: 'The server may not have admitted the new pod yet',
      message: `the policies allow the call, but ${delay.text}, so ${printRef(refOf(job))} fails if it calls at once`,
      hint: newClientRemedy,
    }),
  ]
}

/** A run that lasted longer than this did not fail at its first call. */
const maxFailedRunMs = 30_000

/** Without an error text, it takes a latest run that has failed at once to suspect the start of the job. */
export function earlyCallOfFailedJob(context: Context, verdict: Verdict): readonly Placed[] {
  const { resolution } = verdict.ends
  const { client } = resolution.dependency
  const causes = earlyCallOf(context, resolution)
  if (causes.length === 0 || client.kind !== 'workload') return []
  const job = printRef(refOf(client.workload.meta))
  const [latest] = [...context.cluster.pods.values()]
    .filter((pod) => printRef(ownerOf(context.cluster, pod)) === job)
    .sort((a, b) => compareText(b.meta.creationTimestamp ?? '', a.meta.creationTimestamp ?? ''))
  const hasRunLong = latest?.troubles?.some(
    ({ exit }) => exit?.startedAt && parseTime(exit.finishedAt) - parseTime(exit.startedAt) > maxFailedRunMs,
  )
  return latest?.phase === 'Failed' && !hasRunLong ? causes.map((cause) => ({ cause, verdict, role: 'candidate' })) : []
}
