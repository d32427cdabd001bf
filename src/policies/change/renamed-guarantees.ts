/** A base states its guarantees with its own names. In an overlay that changes those names, they match nothing. */

import { memoize } from '#base/memoize'
import { type NamespaceInput, parseDecisionsOf } from '#policies/assessment/workspace'
import { keyOfObject } from '#policies/files/policy-manifest'
import type { RenderedPolicy } from '#policies/files/rendering'
import type { Change } from './assess-change'
import { changedRules } from './changed-rules'

/** Returns the ids of the guarantees that such an overlay inherits, if the change opens access in it. */
export const guaranteesOfOpenedOverlays = memoize((change: Change): ReadonlySet<string> => {
  const renaming = [...change.base.workspace.values(), ...change.head.workspace.values()].filter((input) =>
    policiesOf(input).some(({ source, object }) => source !== undefined && keyOfObject(source) !== keyOfObject(object)),
  )
  if (renaming.length === 0) return new Set()
  const opening = new Set(changedRules(change).flatMap(({ effect, policy }) => (effect === 'opens' ? policy : [])))
  const inherited = renaming
    .filter((input) => policiesOf(input).some(({ object }) => opening.has(keyOfObject(object))))
    .flatMap(({ inheritedDecisions = [], decisions, rootDecisions }) =>
      inheritedDecisions.filter(({ path }) => path !== decisions.path && path !== rootDecisions?.path),
    )
  const patterns = inherited.flatMap((file) => parseDecisionsOf(file).patterns)
  return new Set(patterns.flatMap(({ verb, id }) => (verb === 'deny' ? id : [])))
})

function policiesOf({ rendering }: NamespaceInput): readonly RenderedPolicy[] {
  return rendering !== undefined && 'policies' in rendering ? rendering.policies : []
}
