/** Decides which policies of a namespace become lines. A policy is imported whole, or it stays with a reason. */

import type { Direction } from '#network/policy/rules/policy-rule'
import { directions, podsIn } from '#policies/access/access'
import type { EditablePolicy } from '#policies/access/access-of'
import { subjectOfPolicy } from '#policies/access/access-of'
import { containsEnd } from '#policies/access/beyond'
import { selectsAllPods } from '#policies/files/policy-manifest'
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

/** Cilium enforces both kinds together, so a default deny of either closes the namespace for the rules of both. */
export function choosePolicies({ name, found, stored, platform }: FoundNamespace): ChosenPolicies {
  const kind = stored?.kind ?? usualKindOf(found)
  const isClosed = (direction: Direction): boolean =>
    stored?.[direction] === 'closed' || hasDefaultDeny(found, direction)
  const unread = found.find(({ isValid, manifest }) => !isValid && selectsAllPods(manifest))?.place
  const reasonOf = ({ obstacle, parsed, manifest }: FoundPolicy): StayReason | undefined => {
    if (obstacle !== undefined) return obstacle
    if (parsed === undefined || !hasLinesKind(parsed)) return { kind: 'unsupported-kind' }
    const direction = isolatedDirectionsOf(parsed).find((one) => !isClosed(one))
    if (direction !== undefined || !directions.some(isClosed))
      return { kind: 'no-default-deny', direction: direction ?? 'ingress', unread }
    const path = findUnsupportedField(manifest, parsed, kind === 'ciliumnetworkpolicy')
    if (path !== undefined) return { kind: 'field', path }
    // A range of ports that this plugin ignores would start to work in a policy of Cilium's kind.
    const standard = hasKind(parsed, 'networkpolicy') ? rulesOfPolicy(parsed) : []
    const moved = standard.find((rule) => kindOfRule({ kind: 'networkpolicy', platform }, rule) !== 'networkpolicy')
    return moved && { kind: 'field', path: moved.source.portPath }
  }
  const judged = found.map((policy) => ({ ...policy, obstacle: reasonOf(policy) }))
  const imported = judged.filter((policy): policy is ImportedPolicy => policy.obstacle === undefined)
  const stateOf = (direction: Direction): DirectionState => {
    if (stored?.[direction] === 'closed' || hasDefaultDeny(imported, direction)) return 'closed'
    if (stored !== undefined && (deniesByDefault(stored, direction) || !isClosed(direction))) return stored[direction]
    return isClosed(direction) ? 'handwritten' : 'pending'
  }
  return {
    line: { ...stored, name, kind, ingress: stateOf('ingress'), egress: stateOf('egress') },
    imported,
    staying: judged.filter((policy): policy is StayingPolicy => policy.obstacle !== undefined),
  }
}

/** Returns the kind of the default deny. If both kinds have one, it is that of most policies. */
function usualKindOf(found: readonly FoundPolicy[]): PolicyKind {
  const ofKinds = policyKindChoices.map((kind) => ({
    kind,
    policies: found.filter(({ parsed }) => parsed !== undefined && hasKind(parsed, kind)),
  }))
  const denying = ofKinds.filter(({ policies }) => directions.some((direction) => hasDefaultDeny(policies, direction)))
  return denying.toSorted((a, b) => b.policies.length - a.policies.length)[0]?.kind ?? 'networkpolicy'
}

/** Any policy for all pods is a default deny, unless its namespace is only a guess. */
function hasDefaultDeny(policies: readonly FoundPolicy[], direction: Direction): boolean {
  return policies.some(({ parsed, obstacle }) => {
    if (parsed === undefined || !hasLinesKind(parsed) || obstacle?.kind === 'no-namespace') return false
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

function hasLinesKind(policy: EditablePolicy): boolean {
  return policyKindChoices.some((kind) => hasKind(policy, kind))
}
