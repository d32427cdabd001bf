/** The id of a range's stored access depends on the groups of its ends. Access that waits must also wait under its new id. */

import type { AccessLine } from '#policies/access/access-line'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import type { Workspace } from '#policies/assessment/workspace'
import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import { waitOf } from '#policies/decisions/waits'
import { type Need, namespacesOf } from '#policies/needs/need'
import { linesOfWaitingNeed } from './decided-ends'
import { withChosen } from './edit-workspace'

/** Returns the files of `after`, in which the new access of each rewritten need waits if its former access did. */
export function keepWaits(before: ClusterAssessment, after: ClusterAssessment, rewritten: readonly Need[]): Workspace {
  const lost = rewritten.flatMap((need) => {
    const wait = waitOf(after, need)
    const former = before.clusterNeeds.all.get(need.key)
    if (wait === undefined || former === undefined) return []
    const hasOnlyWaited = allowedLinesOfNeed(before, former).every(isWait)
    return hasOnlyWaited && !allowedLinesOfNeed(after, need).some(isWait) ? { need, wait } : []
  })
  if (lost.length === 0) return after.workspace

  return withChosen(after.workspace, (namespace) =>
    lost
      .filter(({ need }) => namespacesOf(need).includes(namespace) && after.workspace.get(namespace)?.chosen)
      .flatMap(({ need, wait }) => linesOfWaitingNeed(viewOf(after, namespace), need, wait)),
  )
}

function isWait({ verb }: AccessLine): boolean {
  return verb === 'wait'
}
