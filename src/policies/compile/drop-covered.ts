/** Leaves out each rule that another one contains. */

import { compareText } from '#base/text'
import type { Access, AccessEnd } from '#policies/access/access'
import type { LineSide } from '#policies/access/access-line'
import { accessSides } from '#policies/access/access-line'
import { containsEnd, containsPorts } from '#policies/access/beyond'
import { indexAccess } from '#policies/access/index-access'
import { portsWithout } from '#policies/access/subtract-access'
import type { CompilePlatform } from '#policies/store/platform'
import { keyOfPlaced, reachesSameServices } from './compiled-rule'
import type { RuleForm } from './permit-forms'

export function dropCovered(forms: readonly RuleForm[], platform: CompilePlatform): readonly RuleForm[] {
  // Portolan neither relies on a rule in a handwritten policy, nor tidies it away.
  const candidatesOf = indexAccess([...new Map(forms.filter(isOwn).map((form) => [keyOfPlaced(form), form])).values()])
  const containing = (form: RuleForm, ends: Pick<Access, 'client' | 'server'>): readonly RuleForm[] =>
    candidatesOf(ends).filter(
      (other) => isBetween(other, { ...form, ...ends }) && reachesSameServices(other, form, platform),
    )
  return forms.flatMap((form) => {
    if (!isOwn(form) || form.permits[0].facts.by === 'platform') return form
    if (containing(form, form).some((other) => outranks(other, form))) return []
    if (form.asGroup === undefined) return form
    // A member keeps the ports that its group lacks, because another member is denied them.
    const ofGroup = containing(form, withPeerOf(form)).filter((other) => !hasSameEnds(other, form))
    return portsWithout(
      form.ports,
      ofGroup.flatMap(({ ports }) => ports),
    ).map((port) => ({ ...form, ports: [port] }))
  })
}

function isOwn({ home }: RuleForm): boolean {
  return home.kind !== 'host'
}

/** Returns the ends of a member's group. A block of addresses stays as the platform and the denials have left it. */
function withPeerOf(form: RuleForm): Pick<Access, 'client' | 'server'> {
  const endAt = (side: LineSide): AccessEnd => (form[side].kind === 'pods' ? (form.asGroup ?? form)[side] : form[side])
  return { client: endAt('client'), server: endAt('server') }
}

/** True if `outer` has the direction, both ends and the lookup of `inner`. */
function isBetween(outer: RuleForm, inner: RuleForm): boolean {
  const hasLookup =
    inner.lookup === undefined ? outer.lookup === undefined : [inner.lookup, '*'].includes(outer.lookup ?? '')
  return (
    outer.direction === inner.direction &&
    hasLookup &&
    accessSides.every((side) => containsEnd(outer[side], inner[side]))
  )
}

function hasSameEnds(first: RuleForm, second: RuleForm): boolean {
  return isBetween(first, second) && isBetween(second, first)
}

/** `outer` has the ends of `inner`. Of two rules with the same access, the one in a workload's policy stays. */
function outranks(outer: RuleForm, inner: RuleForm): boolean {
  if (!containsPorts(outer.ports, inner.ports)) return false
  if (!isBetween(inner, outer) || !containsPorts(inner.ports, outer.ports)) return true
  return compareText(keyOfPlaced(outer), keyOfPlaced(inner)) > 0
}
