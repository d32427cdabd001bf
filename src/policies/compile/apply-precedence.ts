/**
 * The rule of precedence: a connection is open if an `allow` or `wait` line has it, and no `deny` line has it.
 * A denial spares a line that a person has named, and that lies strictly inside it.
 * Where no policy can express the difference, the rule stays whole, and the review reports the conflict.
 */

import { compareText } from '#base/text'
import type { Access, AccessEnd, AddressBlock } from '#policies/access/access'
import { accessIn, blocksOf, peerSideOf, subjectSideOf } from '#policies/access/access'
import type { AccessLine, LineSide } from '#policies/access/access-line'
import { deniesSet, isNamedByPerson } from '#policies/access/access-line'
import { printAccessSet } from '#policies/access/access-text'
import { containsEnd, containsPorts, isSameEnd, isStrictlyWithin } from '#policies/access/beyond'
import { isOneAddress } from '#policies/access/index-access'
import { isLinkLocalBesidePublic, sharesAddresses, sharesPorts } from '#policies/access/overlap'
import { addressesWithout, portsWithout } from '#policies/access/subtract-access'
import { asMemberOf } from '#policies/access/subtract-pods'
import type { RuleForm } from './permit-forms'

type Precedence = {
  readonly kept: readonly RuleForm[]
  /** The forms that have lost something, as they were. */
  readonly cut: readonly RuleForm[]
  /** The denials that have taken something from a rule which does not lie strictly inside them. */
  readonly effective: ReadonlySet<AccessLine>
}

export function applyPrecedence(forms: readonly RuleForm[], denials: readonly AccessLine[]): Precedence {
  const effective = new Set<AccessLine>()
  const cut: RuleForm[] = []
  if (denials.length === 0) return { kept: forms, cut, effective }
  // The result must not depend on the order of the lines.
  const sorted = denials.toSorted((first, second) => compareText(printAccessSet(first), printAccessSet(second)))
  const kept = forms.flatMap((form) => {
    const applying = sorted.filter((denial) => !isUnchanged(form, subtractDenial(form, denial)))
    if (applying.length === 0) return form
    cut.push(form)
    for (const denial of applying) if (!isStrictlyWithin(form, accessIn(denial))) effective.add(denial)
    return applying.reduce<readonly RuleForm[]>(
      (rest, denial) => rest.flatMap((part) => subtractDenial(part, denial, form)),
      [form],
    )
  })
  return { kept, cut, effective }
}

function isUnchanged(form: RuleForm, rest: readonly RuleForm[]): boolean {
  return rest.length === 1 && rest[0] === form
}

/** `part` is what other denials have left of the form `whole`. */
function subtractDenial(part: RuleForm, denial: AccessLine, whole = part): readonly RuleForm[] {
  const [{ facts }] = part.permits
  // A merge can keep both answers to one question.
  if (facts.id === denial.id) return []
  if (!sharesPorts(part.ports, denial.ports) || !hasEnd(part, denial, subjectSideOf(part))) return [part]
  if (!canLose(whole, denial)) return [part]
  if (!hasEnd(whole, denial, peerSideOf(part)) && !isOfGroupForEveryone(whole, denial))
    return withoutAddresses(part, denial)
  // A pattern says that each of its pods and ports must work, so it conflicts with this denial.
  if (facts.by === 'pattern') return [part]
  return portsWithout(part.ports, denial.ports).map((port) => ({ ...part, ports: [port] }))
}

/** A rule without peers takes no exception, so that of a group loses the ports on which a member is denied a set of peers. */
function isOfGroupForEveryone(form: RuleForm, denial: AccessLine): boolean {
  return deniesSet(denial) && form.grouped.length > 0 && form[peerSideOf(form)].kind === 'everyone'
}

function canLose(form: RuleForm, denial: AccessLine): boolean {
  const [{ facts }] = form.permits
  if (form.home.kind === 'host' || form.lookup !== undefined || facts.by === 'platform') return false
  if (isLinkLocalBesidePublic(form.client, denial.clients)) return false
  if (form.grouped.length > 0) return true
  if (deniesSet(denial)) return !(isNamedByPerson(facts) && isStrictlyWithin(form, accessIn(denial)))
  // The same selectors under another id are another connection, which no policy can tell from the denied one.
  return hasPortRange(form) || isBlock(form[peerSideOf(form)])
}

function hasPortRange({ ports }: Access): boolean {
  return ports.some((port) => port.kind === 'numbers' && port.from < port.to)
}

function isBlock(end: AccessEnd): boolean {
  return end.kind === 'range' && !isOneAddress(end)
}

/**
 * True if the form must lose the denied ports for all of one end.
 * The form of a group does so if it has the denied pods among others, because its members keep their own forms.
 */
function hasEnd(form: RuleForm, denial: AccessLine, side: LineSide): boolean {
  const end = form[side]
  const isInside = deniesSet(denial) ? containsEnd : isSameEnd
  const isOfGroup = form.grouped.length > 0 && end.kind === 'pods'
  return endsAt(denial, side).some(
    (denied) => isInside(denied, end) || (isOfGroup && containsEnd(end, asMemberOf(denied, denial.memberOf?.[side]))),
  )
}

function endsAt({ clients, servers }: AccessLine, side: LineSide): readonly AccessEnd[] {
  return side === 'client' ? clients : servers
}

/** An exception holds for every port of its rule, so a block keeps its addresses if the denial lacks one of those ports. */
function withoutAddresses(form: RuleForm, denial: AccessLine): readonly RuleForm[] {
  const side = peerSideOf(form)
  const peer = form[side]
  const holes = deniedBlocksOf(denial, side).filter((hole) => sharesAddresses(peer, { kind: 'range', ...hole }))
  if (peer.kind !== 'range' || holes.length === 0 || !containsPorts(denial.ports, form.ports)) return [form]
  return holes
    .reduce<readonly AddressBlock[]>((rest, hole) => rest.flatMap((block) => addressesWithout(block, hole)), [peer])
    .map((block) => ({ ...form, [side]: { ...block, kind: 'range' } }))
}

/** A name and the nodes can move, so their present addresses stay inside a block. */
function deniedBlocksOf(denial: AccessLine, side: LineSide): readonly AddressBlock[] {
  const ends = endsAt(denial, side)
  const isOfAddresses = deniesSet(denial)
    ? !ends.some(({ kind }) => kind === 'name')
    : ends.length === 1 && ends.every(isOneAddress)
  return isOfAddresses ? ends.flatMap(blocksOf) : []
}
