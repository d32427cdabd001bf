/** A guarantee with an end that matches nothing cannot be tested. This finds the changes that may break it all the same. */

import type { Finding } from '#base/finding'
import { memoize } from '#base/memoize'
import { findAddedViolation, isMissing } from '#policies/assessment/judge-guarantees'
import { patternsWith } from '#policies/decisions/stated-patterns'
import { keyOfObject } from '#policies/files/policy-manifest'
import type { RenderedPolicy } from '#policies/files/rendering'
import { reviewFinding } from '#policies/findings/review-findings'
import { isPods, type PatternEnd, podEndsOf, printEnd } from '#policies/patterns/pattern'
import { parseDecisionsOf } from '#policies/store/decision-store'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { NamespaceInput } from '#policies/store/workspace'
import type { Change } from './assess-change'
import { changedRules } from './changed-rules'

/** True if the change opens access that the guarantee would forbid if its missing end has only got another name. */
export function mayBreakUntested(change: Change, guarantee: StatedPattern): boolean {
  if (guaranteesOfOpenedOverlays(change).has(guarantee.id)) return true
  const { before, after } = change
  const widen = (end: PatternEnd): PatternEnd =>
    isPods(end) && isMissing(after.lasting, end) ? { kind: 'labels', namespace: end.namespace, labels: {} } : end
  const { client, server } = guarantee.pattern
  const pattern = { ...guarantee.pattern, client: widen(client), server: widen(server) }
  // Another cluster of the repository can have a namespace that this one lacks.
  if (podEndsOf(pattern).some((end) => isMissing(after.lasting, end))) return false
  return findAddedViolation(before.lasting, after.lasting, { ...guarantee, pattern }).kind === 'allowed'
}

/** Returns a warning for each guarantee that cannot be tested, unless its id is among the `listed` items. */
export function untestedGuaranteeNotes({ after }: Change, listed: readonly string[]): readonly Finding[] {
  return patternsWith(after.lasting, 'deny').flatMap(({ id, text, pattern }) => {
    const missing = podEndsOf(pattern).find((end) => isMissing(after.lasting, end))
    if (missing === undefined || listed.includes(id)) return []
    const message = `the guarantee never ${text} was not tested, because the input has no ${printEnd(missing)}`
    return reviewFinding('review.not-read', { message })
  })
}

/**
 * Returns the ids of the guarantees that an overlay inherits, if it renames objects and the change opens access in it.
 * A base states its guarantees with its own names.
 */
const guaranteesOfOpenedOverlays = memoize((change: Change): ReadonlySet<string> => {
  const renaming = [...change.base.workspace.values(), ...change.head.workspace.values()].filter((input) =>
    policiesOf(input).some(({ source, object }) => source !== undefined && keyOfObject(source) !== keyOfObject(object)),
  )
  if (renaming.length === 0) return new Set()
  const opening = new Set(changedRules(change).flatMap(({ effect, policy }) => (effect === 'opens' ? policy : [])))
  const inherited = renaming
    .filter((input) => policiesOf(input).some(({ object }) => opening.has(keyOfObject(object))))
    .flatMap(({ store, decisionsPath }) =>
      [...store.values()].filter(
        ({ file, isInherited, isRoot }) => isInherited && !isRoot && file.path !== decisionsPath,
      ),
    )
    .map(({ file }) => file)
  const patterns = inherited.flatMap((file) => parseDecisionsOf(file).patterns)
  return new Set(patterns.flatMap(({ verb, id }) => (verb === 'deny' ? id : [])))
})

function policiesOf({ rendering }: NamespaceInput): readonly RenderedPolicy[] {
  return rendering !== undefined && 'policies' in rendering ? rendering.policies : []
}
