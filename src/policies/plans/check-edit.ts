/** Takes an edit of one namespace through the gate, and evaluates the effects that selectors cannot show. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { printPortRange } from '#base/port-range'
import { badRequest } from '#diagnosis/context/query-error'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Access } from '#policies/access/access'
import { accessIn } from '#policies/access/access'
import { allowedBy } from '#policies/access/access-line'
import type { RuleAccess } from '#policies/access/access-of'
import { accessOf } from '#policies/access/access-of'
import { printAccess, printAccessSet } from '#policies/access/access-text'
import { beyond } from '#policies/access/beyond'
import { asMemberOf } from '#policies/access/subtract-pods'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { Assessed } from '#policies/assessment/namespace-view'
import { allowedLinesOfNeed, rulesServingIn } from '#policies/assessment/written-rules'
import { gate } from '#policies/final/gate'
import type { GatedLines } from '#policies/final/gate-denials'
import { findAdmittedDenial } from '#policies/final/gate-denials'
import { statedCallOf } from '#policies/needs/group-calls'
import type { Need } from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'
import type { Permit } from '#policies/store/permits'
import { joinLines, keyOfPermit, linesOfPermits } from '#policies/store/permits'
import { policiesInFiles } from '#policies/store/workspace'
import { type AccessChange, indirectChanges } from './access-difference'
import { storedLinesOf } from './stored-lines'

/** `effect` completes "the edit would". `access` is absent if no single rule causes it. */
export type UnchosenChange = {
  readonly effect: string
  readonly isOpened: boolean
  readonly direction: Direction
  readonly access?: RuleAccess
  /** The workload whose policies change, if `access` is absent. */
  readonly owner?: PodOwner | undefined
}

/** Returns what one step closes beyond `withdrawn` in the rules without a line, and what it changes without any rule. */
export function checkEdit(
  before: Assessed,
  after: Assessed,
  withdrawn: readonly Access[] = [],
): readonly UnchosenChange[] {
  const isEditedAsText = (after.input.staged?.withdrawn.length ?? 0) > (before.input.staged?.withdrawn.length ?? 0)
  const closed = isEditedAsText ? checkRules(before, after, withdrawn).filter(({ isOpened }) => !isOpened) : []
  return [...closed, ...[...indirectChanges(before, after)].map(describeIndirect)]
}

/** Returns the access that the rules gain beyond the new lines, or lose beyond the old ones and `withdrawn`. It calls no part of the compiler. */
export function checkRules(before: Assessed, after: Assessed, withdrawn: readonly Access[]): readonly UnchosenChange[] {
  const { namespace } = after
  const [old = [], next = []] = [before, after].map((view) => allowedBy(linesOfPermits(storedLinesOf(view).permits)))
  const unchosen = gate({
    before: policiesInFiles(before.workspace, namespace),
    after: policiesInFiles(after.workspace, namespace),
    allowed: next,
    withdrawn: [...old, ...withdrawn],
  })
  return unchosen.map((access) => {
    const { isOpened, direction, policy } = access
    const effect = isOpened
      ? `open ${printAccess(access)} in ${printRef(policy)}, which is more than you chose; write the rule by hand`
      : `also close the ${direction} of ${printAccess(access)} in ${printRef(policy)}; edit the policy by hand`
    return { effect, isOpened, direction, access }
  })
}

/** Throws if a compiled rule admits what a line denies. That is a fault of Portolan, so no item is to blame. */
export function rejectAdmittedDenials(before: Assessed, after: Assessed): void {
  const gatedLinesOf = (view: Assessed): GatedLines => ({
    policies: policiesInFiles(view.workspace, view.namespace),
    lines: joinLines([storedLinesOf(view)]),
  })
  if (!storedLinesOf(after).notes.some(({ verb }) => verb === 'deny')) return
  const admitted = findAdmittedDenial(gatedLinesOf(before), gatedLinesOf(after))
  if (admitted === undefined) return
  const { rule, denial } = admitted
  throw badRequest(
    `no file was changed, because ${printRef(rule.policy)} would admit ${printAccess(rule)}, although ${denial.id} denies ${printAccessSet(denial)}; edit the policy by hand`,
  )
}

/** Throws if the rules of a namespace lack what its lines allow. That is a fault of Portolan, so no item is to blame. */
export function rejectLostPermits(before: Assessed, after: Assessed): void {
  const [lost] = findLostPermits(before, after)
  if (lost !== undefined)
    throw badRequest(
      `no file was changed, because the ${lost.direction} rules of ${after.namespace} would lack ${printAccess(lost)}, which ${lost.facts.id} allows`,
    )
}

/** Returns the stored access that the files lack after an edit, although they had it before, or the edit has added its line. */
function findLostPermits(before: Assessed, after: Assessed): readonly Permit[] {
  const lacking = lackingIn(after, storedLinesOf(after).permits)
  if (lacking.length === 0) return []
  const stored = new Set(storedLinesOf(before).permits.map((permit) => keyOfPermit(permit)))
  const deleted = new Set(
    lackingIn(
      before,
      lacking.filter((permit) => stored.has(keyOfPermit(permit))),
    ),
  )
  return lacking.filter((permit) => !deleted.has(permit))
}

/** Returns the permits that the files of a namespace do not admit, apart from what its denials take away. */
export function lackingIn(view: Assessed, permits: readonly Permit[]): readonly Permit[] {
  const denials = storedLinesOf(view).notes.filter(({ verb }) => verb === 'deny')
  const denied = new Set(denials.map(({ id }) => id))
  const written = accessOf(policiesInFiles(view.workspace, view.namespace))
  const required = permits
    .filter(({ facts }) => !denied.has(facts.id) && facts.scope !== 'group')
    .map((permit) => {
      const { client, server, facts } = permit
      const ends = {
        client: asMemberOf(client, facts.memberOf?.client),
        server: asMemberOf(server, facts.memberOf?.server),
      }
      return { ...permit, ...ends, permit }
    })
  const plain = required.filter(({ facts }) => facts.lookups === undefined)
  const proxied = [...groupBy(required, ({ facts }) => facts.lookups?.join())].flatMap(([, same]) => {
    const names = same[0].facts.lookups
    const passes = ({ lookups = [] }: RuleAccess): boolean =>
      lookups.includes('*') || (names ?? []).every((name) => lookups.includes(name))
    return names === undefined ? [] : beyond(same, written.filter(passes))
  })
  // The rules for the internet leave out the cluster's own ranges, and can lack an IP family.
  const hasInternet = (access: Access): boolean =>
    access.server.kind === 'internet' && rulesServingIn(view.workspace, view.namespace, [access]).length > 0
  const lacking = beyond(plain, [...written, ...denials.flatMap(accessIn)]).filter((access) => !hasInternet(access))
  return [...lacking, ...proxied].map(({ permit }) => permit)
}

function describeIndirect({ isOpened, direction, subject, peer, ports, protocol }: AccessChange): UnchosenChange {
  const [client, server] = direction === 'egress' ? [subject, peer] : [peer, subject]
  const connection = `${client.title} → ${server.title}:${printPortRange(ports, '-')}/${protocol}`
  const effect = `also ${isOpened ? 'open' : 'close'} the ${direction} of ${connection}; edit the policy by hand`
  return { effect, isOpened, direction, owner: subject.owner }
}

/**
 * True if a need has only passed through its group's rule, although a denial or a guarantee forbids that rule.
 * A merge or a later guarantee leaves such a rule, and the next write narrows it.
 */
export function losesRuleOfGroup(before: ClusterAssessment, need: Need): boolean {
  return (
    statedCallOf(need) !== undefined &&
    before.whyMemberOnly(need) === 'forbidden' &&
    allowedLinesOfNeed(before, need).length === 0
  )
}
