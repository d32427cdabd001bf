/** `pattern-denied`: the policies do not allow all of a pattern that the user has allowed. */

import { printRef } from '#base/finding'
import { containsIp, printPrefix } from '#base/prefix'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import { overridesNamespaces } from '#network/policy/rules/deny-precedence'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { blockedDenialsOf } from '#policies/items/check-offers'
import { type Pattern, printPattern } from '#policies/patterns/pattern'
import { type PolicyCheck, policiesDenying } from '#policies/reach/find-cuts'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { withAdmittedDenials } from '../check-offers'
import { choice, type Risk } from '../choices'
import type { Item } from '../item'
import { describeExample, type ExampleConnection } from './guarantee-violated'

export type PatternDenied = {
  readonly kind: 'pattern-denied'
  readonly pattern: string
  readonly reason: string | null
  readonly places: readonly string[]
  readonly example: ExampleConnection
  /** The end that denies the example. */
  readonly direction: Direction
}

export function deniedPatternItem(
  assessment: ClusterAssessment,
  { id, text, reason, places, pattern }: StatedPattern,
  cut: PolicyCheck,
): Item<PatternDenied> {
  const risks = overriddenException(assessment, pattern, cut)
  const allowing = { ...choice('allow', { kind: 'allow-pattern' }, risks), isSuggested: risks.length === 0 }
  const denied = blockedDenialsOf(assessment)
  // No rule of a namespace would end the item.
  const overriding = policiesDenying(assessment.policyIndex, cut)
    .filter(overridesNamespaces)
    .map(({ source }) => printRef(source.object))
  return {
    id,
    kind: 'denied',
    section: 'question',
    title: text,
    situation: {
      kind: 'pattern-denied',
      pattern: text,
      reason: reason ?? null,
      places,
      example: describeCut(cut),
      direction: cut.direction,
    },
    facts: overriding.length === 0 ? [] : [{ kind: 'deny-rule', policies: overriding }],
    choices: [
      ...(overriding.length === 0 ? [withAdmittedDenials(assessment, allowing, [pattern], denied)] : []),
      choice('remove', { kind: 'remove-pattern' }),
    ],
    connections: [],
    namespaces: [cut.namespace],
    parts: [],
  }
}

/** Returns a risk if the rules lack a part of an allowed `internet` because an `except` names it, as in a blocklist. */
function overriddenException({ policyIndex }: ClusterAssessment, pattern: Pattern, cut: PolicyCheck): readonly Risk[] {
  const role = cut.direction === 'egress' ? 'server' : 'client'
  const { ip } = cut.peer.of
  if (pattern[role].kind !== 'internet' || ip === undefined) return []
  const prefix = policiesSelecting(policyIndex, cut.direction, cut.subject.of)
    .rules.flatMap(({ peers }) => (peers === 'any' ? [] : peers))
    .flatMap((peer) => (peer.kind === 'addresses' ? peer.except : []))
    .find((range) => containsIp(range, ip))
  if (prefix === undefined) return []
  const guarantee = printPattern({ ...pattern, [role]: { kind: 'range', prefix } })
  return [{ kind: 'overrides-exception', range: printPrefix(prefix), guarantee }]
}

export function describeCut({ direction, subject, peer, ports }: PolicyCheck): ExampleConnection {
  const [client, server] = direction === 'egress' ? [subject, peer] : [peer, subject]
  return describeExample({ client, server, ports })
}
