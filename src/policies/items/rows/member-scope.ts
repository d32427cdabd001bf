/** Says which rows keep their rules with one member of a group. */

import { addToGroup } from '#base/group-by'
import { isNote, namespacesOfLine } from '#policies/access/access-line'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { heldViewsOf } from '#policies/assessment/lines-of-view'
import { idOfNeed } from '#policies/decisions/ids'
import { idsOfAccess } from '#policies/decisions/range-lines'
import { linesWithId } from '#policies/decisions/stored-ends'
import { isPrediction, type Need } from '#policies/needs/need'
import { type ChangedRows, redeciding } from '#policies/source/choice-text'

/** True if the rules of the line with this id and these needs must not name their groups. */
export function staysWithMember(assessment: ClusterAssessment, id: string, needs: readonly Need[]): boolean {
  const lineOf = (need: Need): 'one-connection' | undefined =>
    id === idOfNeed(need) && !isPrediction(need) ? 'one-connection' : undefined
  return needs.every((need) => assessment.whyScopedToMember(need, lineOf(need)) !== undefined)
}

/** Gives the rows of these needs the scope that follows from the present record and decisions. */
export function rescopedRows(assessment: ClusterAssessment, needs: readonly Need[]): readonly ChangedRows[] {
  const byId = new Map<string, Need[]>()
  for (const need of needs) for (const id of idsOfAccess(assessment.decisions, need)) addToGroup(byId, id, need)
  return [...byId].flatMap(([id, own]) => {
    const lines = linesWithId(assessment.decisions, id).filter((line) => line.scope !== 'group' && !isNote(line))
    const scope = lines.length > 0 && staysWithMember(assessment, id, own) ? 'member' : undefined
    return heldViewsOf(assessment, lines.filter((line) => line.scope !== scope).flatMap(namespacesOfLine)).map(
      ({ namespace }) =>
        redeciding(namespace, id, (line) => (line.scope === 'group' || isNote(line) ? undefined : { scope })),
    )
  })
}
