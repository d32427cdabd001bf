/** Reads from the policies of a namespace what its `namespace` line says. */

import type { Direction } from '#network/policy/rules/policy-rule'
import { isOfPortolan } from '#policies/access/access-of'
import type { DirectionState, NamespaceLine } from '#policies/store/lines/namespace-line'
import { isDefaultDeny, isNarrowedDefaultDeny } from './own-policies'
import type { ReconcileTarget } from './target'
import { policiesOfFolder } from './target'

/** `stored` is its line so far, and `chosen` are the directions to which a person has limited it. */
export function namespaceLineOf(
  target: ReconcileTarget,
  stored: NamespaceLine | undefined,
  chosen: readonly Direction[],
): NamespaceLine {
  const { namespace, surroundings } = target
  const own = policiesOfFolder(target).filter(({ meta }) => isOfPortolan(meta))
  const stateOf = (direction: Direction): DirectionState => {
    // Only `policy compile` acts on a default deny that a person has deleted.
    if (stored?.[direction] === 'closed' || hasOwnDefaultDeny(target, direction)) return 'closed'
    if (surroundings.hasDefaultDeny(direction)) return 'handwritten'
    return chosen.length === 0 || chosen.includes(direction) ? 'pending' : 'open'
  }
  const names = new Set(own.map(({ meta }) => meta.name))
  const takenNames = [...names].flatMap((name) => {
    const [, plain] = /^(.*[a-z])-(?:[2-9]|[1-9]\d)$/.exec(name) ?? []
    return plain === undefined || names.has(plain) ? [] : plain
  })
  return {
    name: namespace,
    ingress: stateOf('ingress'),
    egress: stateOf('egress'),
    kind: target.kind,
    takenNames,
    isUnfinished: stored?.isUnfinished,
  }
}

export function hasOwnDefaultDeny(target: ReconcileTarget, direction: Direction): boolean {
  return policiesOfFolder(target).some(
    (policy) =>
      isDefaultDeny(policy) &&
      !isNarrowedDefaultDeny(policy, target.namespace) &&
      target.surroundings.isolatedBy(policy).includes(direction),
  )
}
