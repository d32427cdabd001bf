/** Ends waits, in the decisions file and in the lines that hold them. */

import { accessIn } from '#policies/access/access'
import type { LineFacts } from '#policies/access/access-line'
import { within } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { linesWithId } from '#policies/decisions/stored-ends'
import { isWaitOfRange } from '#policies/decisions/waits'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { editDecisionFiles } from '#policies/reconcile/edit-workspace'
import { editedSince } from '#policies/reconcile/edited-since'
import type { Wait } from '#policies/store/decisions'
import { titleOfDecision } from '#policies/store/decisions'
import { removeWaitLines } from '#policies/store/decisions-text'
import { parseConnection } from '#policies/store/parse-subject'
import type { Permit } from '#policies/store/permits'
import { withChangedFacts } from '#policies/store/permits'
import { isConverted } from '#policies/store/workspace'
import { changeLines, heldNamespacesOf } from './change-lines'

/** Ends these waits, and the others for their connections. A line that still allows one of them then does so for good. */
export function withoutWaits(assessment: ClusterAssessment, answered: readonly Wait[]): Edited {
  const { workspace, decisions } = assessment
  if (answered.length === 0) return { workspace, paths: new Map() }
  const connections = answered.map(titleOfDecision)
  const answeredIds = new Set(answered.map(({ id }) => id))
  // The answer for a range is not one for a connection inside it that was asked about alone.
  const isAskedAlone = ({ id }: Wait): boolean =>
    !answeredIds.has(id) &&
    linesWithId(decisions, id).some(({ verb }) => verb === 'wait') &&
    !isWaitOfRange(decisions, id)
  const ended = new Set(
    decisions.waits.filter((wait) => connections.includes(titleOfDecision(wait)) && !isAskedAlone(wait)),
  )
  const isEnded = (text: string): boolean =>
    connections.includes(titleOfDecision({ subject: parseConnection(text) ?? text }))
  const ids = new Set([...ended].map(({ id }) => id))
  const lasting = new Set(decisions.waits.flatMap((wait) => (ended.has(wait) ? [] : wait.id)))
  const isOfEnded = ({ verb, id, waitId = id }: LineFacts): boolean => verb === 'wait' && ids.has(waitId)
  const end = (facts: LineFacts): Partial<LineFacts> | undefined => {
    if (!isOfEnded(facts)) return undefined
    const subjects = facts.subjects?.filter((text) => !isEnded(text))
    if (lasting.has(facts.waitId ?? facts.id)) return { subjects: subjects?.length ? subjects : undefined }
    return { verb: 'allow', hasSharedLabels: false, subjects: undefined }
  }
  const changed = changeLines(
    assessment,
    heldNamespacesOf(assessment).filter((name) => isConverted(workspace, name)),
    (_, lines) => {
      const waiting = [...lines.permits.map(({ facts }) => facts), ...lines.notes].filter(isOfEnded)
      // With --owner, the files of the server can be another team's.
      const isOwn =
        assessment.owner === undefined ? waiting.length > 0 : waiting.some(({ subjects }) => subjects !== undefined)
      // A denial spares no wait, but it would spare the line that nobody has answered.
      const holes = lines.notes.filter(({ verb }) => verb === 'deny').flatMap(accessIn)
      const isDenied = (permit: Permit): boolean =>
        end(permit.facts)?.verb === 'allow' && within([permit], holes).length > 0
      const permits = lines.permits.filter((permit) => !isDenied(permit))
      return isOwn ? { lines: withChangedFacts({ ...lines, permits }, end) } : undefined
    },
  )
  const homes = [...workspace.keys()].map((namespace) => ({ namespace }))
  const removed = editDecisionFiles(changed.workspace, homes, (text) => text && removeWaitLines(text, connections))
  return editedSince(workspace, removed.workspace)
}
