/** Adds the default deny that each reviewed namespace lacks, so that the review sees what it would block. */

import type { Direction } from '#network/policy/rules/policy-rule'
import { directions, podsIn } from '#policies/access/access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { hasDefaultDeny, viewOf } from '#policies/assessment/namespace-view'
import { permitsForDns, rejectUnchosen } from '#policies/plans/permits-of-rules'
import { writeDefaultDenies } from '#policies/plans/write-edits'
import { factsOfDns } from '#policies/store/platform'
import type { Workspace } from '#policies/store/workspace'
import { rememberedDirections } from '#policies/store/workspace'
import { allowEdits } from '#policies/write/line-edit'

export type Closing = {
  readonly workspace: Workspace
  /** The directions that the review closes in each namespace. */
  readonly closed: ReadonlyMap<string, readonly Direction[]>
  /** Those whose default deny the files lack. */
  readonly assumed: ReadonlyMap<string, readonly Direction[]>
  /** The namespaces among those in which a hand edit stops every write. */
  readonly refused: ReadonlySet<string>
}

export function assumeDefaultDeny(
  given: ClusterAssessment,
  names: readonly string[],
  wanted: Direction | undefined,
): Closing {
  const closed = new Map<string, readonly Direction[]>([...given.namespaces].map((name) => [name, []]))
  const assumed = new Map<string, readonly Direction[]>()
  for (const view of names.map((name) => viewOf(given, name))) {
    const remembered = rememberedDirections(view.namespace, view.input)
    const named = [...remembered, ...(wanted === undefined ? [] : [wanted])]
    const own = directions.filter((one) => named.length === 0 || named.includes(one) || hasDefaultDeny(view, one))
    const missing = own.filter((one) => !hasDefaultDeny(view, one))
    closed.set(view.namespace, own)
    if (missing.length > 0) assumed.set(view.namespace, missing)
  }

  const closing = [...assumed].map(([namespace, closes]) => {
    const queries = closes.includes('egress')
      ? permitsForDns(viewOf(given, namespace), podsIn(namespace), factsOfDns(namespace))
      : []
    rejectUnchosen(given, queries, [])
    return { namespace, closes, edits: allowEdits(queries) }
  })
  return { ...writeDefaultDenies(given, closing), closed, assumed }
}
