/** Takes an edit of one namespace through the gate, and evaluates the effects that selectors cannot show. */

import { printRef } from '#base/finding'
import { printPortRange } from '#base/port-range'
import type { Direction } from '#network/policy/rules/policy-rule'
import { accessIn } from '#policies/access/access'
import type { RuleAccess } from '#policies/access/access-of'
import { printAccess } from '#policies/access/access-text'
import { dnsAccessOf } from '#policies/assessment/assessed-access'
import type { Assessed } from '#policies/assessment/namespace-view'
import { policiesInFiles, type Workspace } from '#policies/assessment/workspace'
import { type GatedEdit, gate } from '#policies/final/gate'
import type { PodOwner } from '#policies/record/pod-owners'
import { type AccessChange, indirectChanges } from './access-difference'

/** `effect` completes "the edit would". `access` is absent if no single rule causes it. */
export type UnchosenChange = {
  readonly effect: string
  readonly isOpened: boolean
  readonly direction: Direction
  readonly access?: RuleAccess
  /** The workload whose policies change, if `access` is absent. */
  readonly owner?: PodOwner | undefined
}

type ChosenChange = Partial<Pick<GatedEdit, 'allowed' | 'withdrawn'>>

/** Returns what an edit opens or closes beyond the user's choice. */
export function checkEdit(before: Assessed, after: Assessed, chosen: ChosenChange): readonly UnchosenChange[] {
  return [...checkRules(before.workspace, after, chosen), ...[...indirectChanges(before, after)].map(describeIndirect)]
}

/** Returns the access that the rules themselves gain or lose beyond the user's choice. */
export function checkRules(
  before: Workspace,
  after: Assessed,
  { allowed = [], withdrawn = [] }: ChosenChange,
): readonly UnchosenChange[] {
  const { namespace } = after
  const unchosen = gate({
    before: policiesInFiles(before, namespace),
    after: policiesInFiles(after.workspace, namespace),
    allowed: [...allowed, ...dnsAccessOf(after, namespace).flatMap(accessIn)],
    withdrawn,
  })
  return unchosen.map((access) => {
    const { isOpened, direction, policy } = access
    const effect = isOpened
      ? `open ${printAccess(access)} in ${printRef(policy)}, which is more than you chose; write the rule by hand`
      : `also close the ${direction} of ${printAccess(access)} in ${printRef(policy)}; edit the policy by hand`
    return { effect, isOpened, direction, access }
  })
}

function describeIndirect({ isOpened, direction, subject, peer, ports, protocol }: AccessChange): UnchosenChange {
  const [client, server] = direction === 'egress' ? [subject, peer] : [peer, subject]
  const connection = `${client.title} → ${server.title}:${printPortRange(ports, '-')}/${protocol}`
  const effect = `also ${isOpened ? 'open' : 'close'} the ${direction} of ${connection}; edit the policy by hand`
  return { effect, isOpened, direction, owner: subject.owner }
}
