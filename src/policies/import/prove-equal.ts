/** The proof of an import: each end admits exactly what it did. It compares selectors, so it holds for future pods too. */

import { printRef } from '#base/finding'
import type { Direction } from '#network/policy/rules/policy-rule'
import { refOf } from '#objects/model/meta'
import type { AccessEnd } from '#policies/access/access'
import { directions, podsIn } from '#policies/access/access'
import type { EditablePolicy } from '#policies/access/access-of'
import { subjectOfPolicy } from '#policies/access/access-of'
import { printAccess, printAccessEnd } from '#policies/access/access-text'
import { containsEnd } from '#policies/access/beyond'
import { rulesOfPolicy } from '#policies/reconcile/own-policies'
import { isolatedDirectionsOf } from '#policies/reconcile/target-of-files'
import type { RuleComparison } from './compare-rules'

export type ReplacedPolicies = {
  /** The imported policies, and those of Portolan's before the import. */
  readonly before: readonly EditablePolicy[]
  readonly after: readonly EditablePolicy[]
  /** They only count for the isolation. A new rule must not depend on theirs. */
  readonly staying: readonly EditablePolicy[]
}

export type AccessDifference = {
  readonly effect: 'open' | 'close'
  /** A rule, or the direction of some pods. */
  readonly access: string
  readonly policy: string
}

/** Returns nothing if the import may be written. */
export function proveEqual(policies: ReplacedPolicies, compare: RuleComparison): readonly AccessDifference[] {
  const { before, after, staying } = policies
  const rulesBeyond = (own: typeof before, others: typeof before, effect: AccessDifference['effect']) =>
    compare(others.flatMap(rulesOfPolicy))(own.flatMap(rulesOfPolicy)).map(
      (rule): AccessDifference => ({
        effect,
        access: `the ${rule.direction} of ${printAccess(rule)}`,
        policy: printRef(rule.source.policy),
      }),
    )
  const isolationBeyond = (own: typeof before, others: typeof before, effect: AccessDifference['effect']) =>
    directions.flatMap((direction) => {
      const isolated = [...others, ...staying].flatMap((policy) =>
        isolatedBy(policy, direction, subjectOfPolicy(policy)),
      )
      return own.flatMap((policy) =>
        isolatedBy(policy, direction, subjectOfPolicy(policy) ?? podsIn(policy.meta.namespace))
          .filter((pods) => !isolated.some((other) => containsEnd(other, pods)))
          .map(
            (pods): AccessDifference => ({
              effect,
              access: `all ${direction} of ${printAccessEnd(pods)}`,
              policy: printRef(refOf(policy.meta)),
            }),
          ),
      )
    })
  return [
    ...rulesBeyond(after, before, 'open'),
    ...rulesBeyond(before, after, 'close'),
    ...isolationBeyond(before, after, 'open'),
    ...isolationBeyond(after, before, 'close'),
  ]
}

function isolatedBy(policy: EditablePolicy, direction: Direction, pods: AccessEnd | undefined): readonly AccessEnd[] {
  return pods !== undefined && isolatedDirectionsOf(policy).includes(direction) ? [pods] : []
}
