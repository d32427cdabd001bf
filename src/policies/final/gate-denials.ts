/** The gate for denials: no write may leave a compiled rule that admits what a `deny` line takes away. It calls no part of the compiler. */

import type { Access, AccessEnd } from '#policies/access/access'
import { accessIn, blocksOf } from '#policies/access/access'
import type { AccessLine, LineSide } from '#policies/access/access-line'
import { accessSides, allowedBy, deniesSet, isNamedByPerson, isNote } from '#policies/access/access-line'
import type { EditablePolicy, RuleAccess } from '#policies/access/access-of'
import { accessOf } from '#policies/access/access-of'
import { printAccess, printAccessSet } from '#policies/access/access-text'
import { beyond, containsEnd, containsPorts, isSameEnd, isStrictlyWithin, within } from '#policies/access/beyond'
import { isOneAddress } from '#policies/access/index-access'
import { isLinkLocalBesidePublic, sharesAddresses, sharesPorts } from '#policies/access/overlap'
import { asMemberOf } from '#policies/access/subtract-pods'

export type GatedLines = { readonly policies: readonly EditablePolicy[]; readonly lines: readonly AccessLine[] }

export type AdmittedDenial = { readonly rule: RuleAccess; readonly denial: AccessLine }

/** Tests each new rule against every denial, and each new denial against every rule. A merge or a person has made any other pair. */
export function findAdmittedDenial(before: GatedLines, after: GatedLines): AdmittedDenial | undefined {
  const denials = after.lines.filter(({ verb }) => verb === 'deny')
  if (denials.length === 0) return undefined
  const allowing = after.lines.filter((line) => !isNote(line))
  const keyOfRule = (rule: RuleAccess): string => `${rule.direction} ${printAccess(rule)}`
  const oldRules = new Set(accessOf(before.policies).map(keyOfRule))
  const oldDenials = new Set(before.lines.filter(({ verb }) => verb === 'deny').map(printAccessSet))
  const rules = accessOf(after.policies).filter(({ isHandwritten, lookups }) => !isHandwritten && lookups === undefined)
  const newRules = rules.filter((rule) => !oldRules.has(keyOfRule(rule)))
  for (const denial of denials) {
    const admitting = (oldDenials.has(printAccessSet(denial)) ? newRules : rules).filter((rule) => admits(rule, denial))
    if (admitting.length === 0) continue
    const standing = allowing.flatMap(accessOfEachPort).filter(({ line, access }) => mayStay(line, access, denial))
    const [rule] = beyond(
      within(admitting, allowedBy(allowing)),
      standing.map(({ access }) => access),
    )
    if (rule !== undefined) return { rule, denial }
  }
  return undefined
}

/** True if a rule is certain to have a denied connection, and a policy could express the rule without it. */
function admits(rule: RuleAccess, denial: AccessLine): boolean {
  if (!sharesPorts(rule.ports, denial.ports) || rule.ports.some(({ kind }) => kind === 'all')) return false
  const hasEnd = (side: LineSide, denied: readonly AccessEnd[]): boolean => {
    const end = rule[side]
    if (end.kind === 'pods') return denied.some((one) => containsEnd(end, asMemberOf(one, denial.memberOf?.[side])))
    if (denied.some((one) => isSameEnd(one, end))) return true
    const hasOnlyAddresses = deniesSet(denial)
      ? denied.every(({ kind }) => kind !== 'name')
      : denied.length === 1 && denied.every(isOneAddress)
    return (
      hasOnlyAddresses && containsPorts(denial.ports, rule.ports) && denied.some((one) => sharesAddresses(one, end))
    )
  }
  return hasEnd('client', denial.clients) && hasEnd('server', denial.servers)
}

function accessOfEachPort(line: AccessLine): readonly { readonly line: AccessLine; readonly access: Access }[] {
  return line.ports.flatMap((port) => accessIn({ ...line, ports: [port] })).map((access) => ({ line, access }))
}

/** True if the denial spares this access of a line, or conflicts with it. The rule for its group gets no such exception. */
function mayStay(line: AccessLine, access: Access, denial: AccessLine): boolean {
  if (line.id === denial.id || line.scope === 'group') return false
  const holes = accessIn(denial)
  const hasOtherPods = accessSides.some(
    (side) => access[side].kind === 'pods' && !holes.some((hole) => isSameEnd(hole[side], access[side])),
  )
  if (hasOtherPods || line.by === 'platform' || isLinkLocalBesidePublic(access.client, denial.clients)) return true
  const peer = access.client.kind === 'pods' ? access.server : access.client
  const hasBlock = blocksOf(peer).length > 0 && !isOneAddress(peer)
  // A pattern loses only addresses, and never all of them.
  if (line.by === 'pattern')
    return !hasBlock || holes.some((hole) => accessSides.every((side) => containsEnd(hole[side], access[side])))
  if (deniesSet(denial)) return isNamedByPerson(line) && isStrictlyWithin(access, holes)
  return !hasBlock && access.ports.every((port) => port.kind !== 'numbers' || port.from === port.to)
}
