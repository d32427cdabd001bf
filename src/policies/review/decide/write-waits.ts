/** Writes and ends waits, in the rows that hold them and in the decisions file. */

import { groupBy } from '#base/group-by'
import { accessIn } from '#policies/access/access'
import type { LineFacts } from '#policies/access/access-line'
import { type Assessor, type ClusterAssessment, withStandings } from '#policies/assessment/assess-cluster'
import { heldViewsOf, linesOfView } from '#policies/assessment/lines-of-view'
import { heldNamespacesOf } from '#policies/assessment/namespace-view'
import { linesWithId } from '#policies/decisions/stored-ends'
import { isWaitOfRange } from '#policies/decisions/waits'
import { narrowedInside } from '#policies/items/rows/close-rules'
import { waitMarksOf, waitText } from '#policies/items/rows/wait-marks'
import { editDecisionFiles, editDecisions } from '#policies/reconcile/edit-workspace'
import { joinTexts, redeciding } from '#policies/source/choice-text'
import { titleOfDecision, type Wait } from '#policies/store/decisions'
import { printWait, removeWaitLines } from '#policies/store/decisions-text'
import { fieldsOfWait, isLineOfWait } from '#policies/store/held-decisions'
import { parseConnection } from '#policies/store/parse-subject'
import { accessFileOf, type Workspace } from '#policies/store/workspace'
import { writeChoice } from './write-choice'
import { isInLine } from './write-denials'

export type PlacedWait = Omit<Wait, 'place'> & { readonly namespace: string }

/** Marks the rows of the waiting connections in these namespaces. Those in the file of a wait's own namespace hold it. */
export function writeWaits(
  before: ClusterAssessment,
  waits: readonly PlacedWait[],
  namespaces: readonly string[],
  assess: Assessor,
): Workspace {
  const { decisions } = before
  const all = [...waits.map((wait) => ({ ...wait, place: '' })), ...decisions.waits]
  const assessment = withStandings({ ...before, decisions: { ...decisions, waits: all } })
  const pathOf = (namespace: string): string | undefined => accessFileOf(before.workspace, namespace)?.path
  const texts = [...groupBy(heldViewsOf(assessment, namespaces), ({ namespace }) => pathOf(namespace))].flatMap(
    ([path, views]) => {
      const marked = views.map((view) => ({ view, ...waitMarksOf(view, linesOfView(view)) }))
      const lines = marked.flatMap(({ view, marks, notes }) => [
        ...linesOfView(view).flatMap((line) => (line.verb === 'deny' ? [] : { ...line, ...marks.get(line.id) })),
        ...notes,
      ])
      const own = groupBy(
        waits.filter(({ namespace }) => pathOf(namespace) === path),
        ({ id }) => id,
      )
      const byId = new Map(
        [...own].map(([id, same]) => [
          id,
          fieldsOfWait(
            lines.filter((line) => isLineOfWait(line, id)),
            same,
          ),
        ]),
      )
      const fieldsOf = (line: LineFacts): Partial<LineFacts> | undefined =>
        line.verb === 'wait' ? byId.get(line.waitId ?? line.id)?.(line) : undefined
      return marked.map(({ view, marks, notes }) => {
        const waiting = linesOfView(view).flatMap((line) =>
          fieldsOf(line) === undefined ? [] : [[line.id, {}] as const],
        )
        return waitText(view, { marks: new Map([...waiting, ...marks]), notes }, fieldsOf)
      })
    },
  )
  const workspace = writeChoice(assessment, joinTexts(texts), assess)
  const others = waits.filter((wait) => !isInLine(workspace, 'wait', wait))
  return editDecisions(
    workspace,
    others.map((wait) => ({ namespace: wait.namespace, line: printWait(wait) })),
  )
}

/** Ends these waits, and the others for their connections. A line that still allows one of them then does so for good. */
export function withoutWaits(assessment: ClusterAssessment, answered: readonly Wait[], assess: Assessor): Workspace {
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
    return { verb: 'allow', reason: undefined, hasSharedLabels: false, subjects: undefined }
  }
  const changes = heldViewsOf(assessment, heldNamespacesOf(assessment)).flatMap((view) => {
    const lines = linesOfView(view)
    const waiting = lines.filter(isOfEnded)
    // With --owner, the files of the server can be another team's.
    if (!waiting.some(({ subjects }) => assessment.owner === undefined || subjects !== undefined)) return []
    // A denial spares no wait, but it would spare the row that nobody has answered.
    const denied = lines.filter(({ verb }) => verb === 'deny').flatMap(accessIn)
    return [
      ...narrowedInside(
        view,
        waiting.filter((line) => end(line)?.verb === 'allow'),
        denied,
      ),
      ...waiting.map(({ id }) => redeciding(view.namespace, id, end)),
    ]
  })
  const changed = writeChoice(assessment, { changed: changes }, assess)
  const homes = [...workspace.keys()].map((namespace) => ({ namespace }))
  return editDecisionFiles(changed, homes, (text) => text && removeWaitLines(text, connections))
}
