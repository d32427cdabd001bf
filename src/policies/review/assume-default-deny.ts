/** Adds the default deny that each reviewed namespace lacks, so that the review sees what it would block. */

import type { Direction } from '#network/policy/rules/policy-rule'
import { directions, podsIn } from '#policies/access/access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { hasDefaultDeny, viewOf } from '#policies/assessment/namespace-view'
import { changeLines } from '#policies/plans/change-lines'
import { permitsForDns, rejectUnchosen } from '#policies/plans/draft-permits'
import { factsOfDns } from '#policies/store/platform'
import type { Workspace } from '#policies/store/workspace'
import { rememberedDirections } from '#policies/store/workspace'

/** `closed` has the directions that the review closes in each namespace, and `assumed` those whose default deny the files lack. */
export type Closing = { readonly workspace: Workspace } & Readonly<
  Record<'closed' | 'assumed', ReadonlyMap<string, readonly Direction[]>>
>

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
  // A closed namespace is left out, because making the lines of an earlier release's files takes long.
  const edited = changeLines(given, assumed.keys(), (view) => {
    const missing = assumed.get(view.namespace) ?? []
    const allowed = missing.includes('egress')
      ? permitsForDns(view, podsIn(view.namespace), factsOfDns(view.namespace))
      : []
    rejectUnchosen(given, allowed, [])
    return { closes: missing, allowed }
  })
  return { workspace: edited.workspace, closed, assumed }
}
