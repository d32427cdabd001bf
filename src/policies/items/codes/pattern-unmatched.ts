/** `pattern-unmatched`: an end of a stored pattern matches no pod, as after a workload was renamed. */

import { closestNames } from '#base/closest-name'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { isMissing, matchesNoPod } from '#policies/assessment/judge-guarantees'
import { type PodsEnd, podEndsOf, printEnd } from '#policies/patterns/pattern'
import { problemOfGuarantee, problemOfServer } from '#policies/reach/check-names'
import { populationOf, presentOwnersOf } from '#policies/reach/population'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { choice } from '../choices'
import type { Item } from '../item'

export type PatternUnmatched = {
  readonly kind: 'pattern-unmatched'
  readonly verb: StatedPattern['verb']
  readonly pattern: string
  readonly places: readonly string[]
  readonly end: string
  /** The end names a workload or a namespace that does not exist. Otherwise a future pod can still match it. */
  readonly isMissing: boolean
  /** Set if the reviewed change removes that workload. */
  readonly isRemoved?: true
  /** Set if the input has only manifests, so the end can exist in the cluster. */
  readonly isInputPartial?: true
  /** Why the flag would refuse the pattern. */
  readonly problem?: string
  /** The ends with a similar name. */
  readonly similar: readonly string[]
}

/** Returns the item for a pattern whose workload a change removes. An allowed one loses its rules, and a guarantee its meaning. */
export function removedEndItem({ id, verb, text, places }: StatedPattern, end: PodsEnd): Item<PatternUnmatched> {
  return {
    id,
    ...(verb === 'deny'
      ? { kind: 'unseen', section: 'guarantee', title: `never ${text}` }
      : { kind: 'denied', section: 'question', title: text }),
    situation: {
      kind: 'pattern-unmatched',
      verb,
      pattern: text,
      places,
      end: printEnd(end),
      isMissing: true,
      isRemoved: true,
      similar: [],
    },
    facts: [],
    choices: verb === 'deny' ? [] : [{ ...choice('remove', { kind: 'remove-pattern' }), isSuggested: true }],
    connections: [],
    parts: [],
  }
}

/**
 * Returns an item if an end of the pattern matches nothing.
 * A guarantee for a missing workload cannot be tested, so it blocks READY. So does a line with a mistake.
 */
export function unmatchedItems(
  assessment: Pick<ClusterAssessment, 'context' | 'inventory' | 'later' | 'policyIndex' | 'unlisted'>,
  stated: StatedPattern,
): readonly Item<PatternUnmatched>[] {
  const { id, verb, text, pattern, places } = stated
  const ends = podEndsOf(pattern)
  const missing = ends.find((one) => isMissing(assessment, one))
  const problem =
    verb === 'deny'
      ? problemOfGuarantee(populationOf(assessment), pattern)
      : problemOfServer(assessment.inventory, pattern)
  const isMistake = missing === undefined && problem !== undefined
  const end = missing ?? ends.find((one) => matchesNoPod(assessment, one)) ?? (isMistake ? pattern.server : undefined)
  if (end === undefined) return []
  const known = presentOwnersOf(assessment.inventory).flatMap(({ namespace, name }) => [
    `${namespace}/${name}`,
    `${namespace}/*`,
  ])
  const isUntested = isMistake || (verb === 'deny' && missing !== undefined)
  return [
    {
      id,
      kind: isUntested ? 'unseen' : 'fragile',
      section: isUntested && verb === 'deny' ? 'guarantee' : 'unmatched',
      title: verb === 'deny' ? `never ${text}` : text,
      situation: {
        kind: 'pattern-unmatched',
        verb,
        pattern: text,
        places,
        end: printEnd(end),
        isMissing: missing !== undefined,
        ...(populationOf(assessment).isPartial && { isInputPartial: true }),
        ...(isMistake && { problem }),
        similar: closestNames(printEnd(end), known),
      },
      facts: [],
      choices: verb === 'allow' ? [choice('remove', { kind: 'remove-pattern' })] : [],
      connections: [],
      parts: [],
    },
  ]
}
