/** Ends waits, in the decisions file and in the lines that hold them. */

import { accessIn } from '#policies/access/access'
import type { LineFacts } from '#policies/access/access-line'
import { within } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { heldNamespacesOf, viewOf } from '#policies/assessment/namespace-view'
import { linesWithId } from '#policies/decisions/stored-ends'
import { isWaitOfRange } from '#policies/decisions/waits'
import { editDecisionFiles } from '#policies/reconcile/edit-workspace'
import type { Wait } from '#policies/store/decisions'
import { titleOfDecision } from '#policies/store/decisions'
import { removeWaitLines } from '#policies/store/decisions-text'
import { parseConnection } from '#policies/store/parse-subject'
import type { Workspace } from '#policies/store/workspace'
import { hasStoredLines } from '#policies/store/workspace'
import type { LineEdit } from '#policies/write/line-edit'
import { factsOfLines, fieldEdits, subtractEdits } from '#policies/write/line-edit'
import { currentLinesOf } from './stored-lines'
import { writeEdits } from './write-edits'

/** Ends these waits, and the others for their connections. A line that still allows one of them then does so for good. */
export function withoutWaits(assessment: ClusterAssessment, answered: readonly Wait[]): Workspace {
  const { workspace, decisions } = assessment
  if (answered.length === 0) return workspace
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
  const converted = heldNamespacesOf(assessment).filter((name) => hasStoredLines(workspace, name))
  const edits = converted.flatMap((namespace): readonly LineEdit[] => {
    const lines = currentLinesOf(viewOf(assessment, namespace))
    const waiting = factsOfLines(lines).filter(isOfEnded)
    // With --owner, the files of the server can be another team's.
    if (!waiting.some(({ subjects }) => assessment.owner === undefined || subjects !== undefined)) return []
    // A denial spares no wait, but it would spare the line that nobody has answered.
    const holes = lines.notes.filter(({ verb }) => verb === 'deny').flatMap(accessIn)
    const denied = within(
      lines.permits.filter(({ facts }) => end(facts)?.verb === 'allow'),
      holes,
    )
    return [...subtractEdits(denied), ...fieldEdits(namespace, lines, end)]
  })
  const changed = writeEdits(assessment, edits)
  const homes = [...workspace.keys()].map((namespace) => ({ namespace }))
  return editDecisionFiles(changed, homes, (text) => text && removeWaitLines(text, connections))
}
