/** Names the jobs whose only call can come before a closed server admits their new pod. */

import type { Finding } from '#base/finding'
import { joinWithLimit } from '#base/text'
import { delayOfNewClients, newClientRemedy } from '#diagnosis/context/platform/new-pods'
import { type Instant, microsPerSecond } from '#flows/instant'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import { enforcedToday } from '#policies/assessment/denied-today'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import { isJob, type PodStart, startsOfOwner } from '#policies/assessment/pod-start-times'
import { reviewFinding } from '#policies/findings/review-findings'
import { countSuccesses } from '#policies/needs/count-use'
import { type Need, needTitle } from '#policies/needs/need'

/** The kubelet notes the start of a pod in whole seconds, and then needs some more to start its container. */
const containerStartMicros = 5 * microsPerSecond

/** Once the cluster has closed the server, the record shows whether the call fails. */
export function earlyCallNotes(assessed: Assessed): readonly Finding[] {
  const { assessment, context, namespace, needs, policyIndex } = assessed
  const delay = delayOfNewClients(context)
  if (delay === undefined) return []
  const early = needs.filter((need) => {
    const [client, server] = [need.source.owner, need.target.owner]
    if (client === undefined || !isJob(client) || server?.namespace !== namespace || need.protocol !== 'TCP')
      return false
    const { policies } = policiesSelecting(policyIndex, 'ingress', assessed.endpointOf(server).of)
    if (!policies.some(({ isolates }) => isolates) || assessed.standingOf(need) !== 'allowed') return false
    // The first flow of a pod is a weak sign of its start. It counts only for a known plugin, and if no pod has a start time.
    const starts = startsOfOwner(assessment, client)
    const known = starts.filter(({ startedAt }) => startedAt !== undefined)
    return callsOnlyAtOnce(need, delay.isCertain && known.length === 0 ? starts : known)
  })
  if (early.length === 0 || enforcedToday(viewOf(assessment, namespace)).includes('ingress')) return []
  const calls = joinWithLimit([...new Set(early.map(needTitle))].sort(), 3)
  return [
    reviewFinding('review.early-call', {
      message: `${calls} can fail on every run, because the job makes its only call in its first second, and ${delay.text}`,
      hint: `${newClientRemedy}. A trial cannot show this, because it admits every client`,
    }),
  ]
}

/** A connection that stays open has a later end, so one connection for each run counts too. */
function callsOnlyAtOnce(need: Need, starts: readonly PodStart[]): boolean {
  const use = need.obsolete === undefined ? countSuccesses([need]) : undefined
  if (use === undefined) return false
  const isAtOnce = (time: Instant): boolean =>
    starts.some(
      ({ startedAt, firstFlow }) =>
        firstFlow !== undefined &&
        time >= firstFlow &&
        time - firstFlow <= microsPerSecond &&
        time - (startedAt ?? time) < containerStartMicros,
    )
  return isAtOnce(use.lastSeen) || (isAtOnce(use.firstSeen) && use.count <= starts.length)
}
