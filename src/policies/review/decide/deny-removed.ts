/** `--deny` of a connection that was removed, and whose flows have left the record. It has no item, so it becomes a line. */

import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { patternOfSet } from '#policies/decisions/denied-sets'
import { needOfId } from '#policies/decisions/ids'
import { parseConnection } from '#policies/store/parse-subject'
import { type Choices, reasonsOf } from './choose-items'

export function withRemovedAsLines<Given extends Choices>(assessment: ClusterAssessment, choices: Given): Given {
  const { deny = [], lines = [] } = choices
  const denials = deny.flatMap((id) => {
    const connection = parseConnection(assessment.decisions.removedTitles.get(id) ?? '')
    if (connection === undefined || needOfId(assessment, id) !== undefined) return []
    const pattern = patternOfSet(assessment, { ...connection, id })
    return pattern === undefined ? [] : { id, verb: 'deny' as const, pattern, reason: reasonsOf(choices).get(id) }
  })
  if (denials.length === 0) return choices
  return {
    ...choices,
    deny: deny.filter((id) => !denials.some((one) => one.id === id)),
    lines: [...lines, ...denials],
    reason: undefined,
    reasons: reasonsOf(choices),
  }
}
