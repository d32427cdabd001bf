/** Decides which policies of a namespace become lines. A policy is imported whole, or it stays with a reason. */

import type { Direction } from '#network/policy/rules/policy-rule'
import { directions, podsIn } from '#policies/access/access'
import type { EditablePolicy } from '#policies/access/access-of'
import { subjectOfPolicy } from '#policies/access/access-of'
import { containsEnd } from '#policies/access/beyond'
import { rulesOfPolicy } from '#policies/reconcile/own-policies'
import { kindOfRule } from '#policies/reconcile/policy-kinds'
import { isolatedDirectionsOf } from '#policies/reconcile/target-of-files'
import type { PolicyKind } from '#policies/record/policy-name'
import type { DirectionState, NamespaceLine } from '#policies/store/lines/namespace-line'
import { deniesByDefault } from '#policies/store/lines/namespace-line'
import type { PlatformLine } from '#policies/store/lines/platform-line'
import { kindNames, policyKindChoices } from '#policies/store/lines/platform-line'
import type { FoundPolicy, ImportedPolicy, StayingPolicy, StayReason } from './found-policy'
import { findUnsupportedField } from './supported-fields'

export type FoundNamespace = {
  readonly name: string
  readonly found: readonly FoundPolicy[]
  /** Its line before the import, with its kind. */
  readonly stored: NamespaceLine | undefined
  readonly platform: PlatformLine
}

export type ChosenPolicies = {
  /** Its line after the import, apart from DNS. */
  readonly line: NamespaceLine & { readonly kind: PolicyKind }
  readonly imported: readonly ImportedPolicy[]
  readonly staying: readonly StayingPolicy[]
}

/** If both kinds have a default deny, the one with more policies is imported. */
export function choosePolicies(namespace: FoundNamespace): ChosenPolicies {
  const { found, stored } = namespace
  const denying = policyKindChoices.filter((kind) =>
    directions.some((direction) => hasDefaultDeny(found, kind, direction)),
  )
  const [first = 'networkpolicy', second] = stored?.kind === undefined ? denying : [stored.kind]
  const [chosen, other] = [chooseOfKind(namespace, first), second && chooseOfKind(namespace, second)]
  return other !== undefined && other.imported.length > chosen.imported.length ? other : chosen
}

function chooseOfKind({ name, found, stored, platform }: FoundNamespace, kind: PolicyKind): ChosenPolicies {
  const isClosed = (direction: Direction): boolean =>
    stored?.[direction] === 'closed' || hasDefaultDeny(found, kind, direction)
  const reasonOf = ({ obstacle, parsed, manifest }: FoundPolicy): StayReason | undefined => {
    if (obstacle !== undefined) return obstacle
    if (parsed === undefined || !policyKindChoices.some((one) => hasKind(parsed, one)))
      return { kind: 'unsupported-kind' }
    const path = findUnsupportedField(manifest, parsed)
    if (path !== undefined) return { kind: 'field', path }
    if (!hasKind(parsed, kind) && directions.some(isClosed)) return { kind: 'other-kind', usual: kindNames[kind] }
    const direction = isolatedDirectionsOf(parsed).find((one) => !isClosed(one))
    if (direction !== undefined || !directions.some(isClosed))
      return { kind: 'no-default-deny', direction: direction ?? 'ingress' }
    // A range of ports that this plugin ignores would start to work in a policy of another kind.
    const moved = rulesOfPolicy(parsed).find((rule) => kindOfRule({ kind, platform }, rule) !== kind)
    return moved && { kind: 'field', path: moved.source.portPath }
  }
  const judged = found.map((policy) => ({ ...policy, obstacle: reasonOf(policy) }))
  const imported = judged.filter((policy): policy is ImportedPolicy => policy.obstacle === undefined)
  const stateOf = (direction: Direction): DirectionState => {
    if (stored?.[direction] === 'closed' || hasDefaultDeny(imported, kind, direction)) return 'closed'
    if (stored !== undefined && (deniesByDefault(stored, direction) || !isClosed(direction))) return stored[direction]
    return isClosed(direction) ? 'handwritten' : 'pending'
  }
  return {
    line: { ...stored, name, kind, ingress: stateOf('ingress'), egress: stateOf('egress') },
    imported,
    staying: judged.filter((policy): policy is StayingPolicy => policy.obstacle !== undefined),
  }
}

/** Any policy for all pods is a default deny, unless its namespace is only a guess. */
function hasDefaultDeny(policies: readonly FoundPolicy[], kind: PolicyKind, direction: Direction): boolean {
  return policies.some(({ parsed, obstacle }) => {
    if (parsed === undefined || !hasKind(parsed, kind) || obstacle?.kind === 'no-namespace') return false
    const subject = subjectOfPolicy(parsed)
    return (
      subject !== undefined &&
      containsEnd(subject, podsIn(parsed.meta.namespace)) &&
      isolatedDirectionsOf(parsed).includes(direction)
    )
  })
}

function hasKind({ meta }: EditablePolicy, kind: PolicyKind): boolean {
  return meta.kind === kindNames[kind]
}
