/**
 * The rule of precedence: a connection is open if an `allow` or `wait` line has it, and no `deny` line has it.
 * A denial spares a line that a person has named, and that lies strictly inside it.
 * Where no policy can express the difference, the rule stays whole, and the review reports the conflict.
 */

import { groupBy } from '#base/group-by'
import { compareText } from '#base/text'
import type { Access, AccessEnd, AccessPort, AddressBlock } from '#policies/access/access'
import { accessIn, blocksOf, peerSideOf, subjectSideOf } from '#policies/access/access'
import type { AccessLine, LineSide } from '#policies/access/access-line'
import { deniesSet, isNamedByPerson } from '#policies/access/access-line'
import { printAccessSet } from '#policies/access/access-text'
import { containsEnd, containsPorts, isSameEnd, isStrictlyWithin } from '#policies/access/beyond'
import { hasDnsBesideSet } from '#policies/access/dns-queries'
import { indexAccess, isOneAddress } from '#policies/access/index-access'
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
  const denialsNear = indexDenials(denials)
  const kept = forms.flatMap((form) => {
    const losses = denialsNear(form).flatMap((denial) => lossOf(form, denial) ?? [])
    if (losses.length === 0) return form
    cut.push(form)
    for (const { denial } of losses) if (!isStrictlyWithin(form, accessIn(denial))) effective.add(denial)
    return remainsOf(form, losses)
  })
  return { kept, cut, effective }
}

/** Returns a lookup of the denials that can take something from a form. The result must not depend on the order of the lines. */
function indexDenials(denials: readonly AccessLine[]): (form: RuleForm) => readonly AccessLine[] {
  const sorted = denials
    .map((denial) => ({ denial, text: printAccessSet(denial) }))
    .sort((first, second) => compareText(first.text, second.text))
    .map(({ denial }) => denial)
  const ranks = new Map(sorted.map((denial, rank) => [denial, rank]))
  const byId = groupBy(sorted, ({ id }) => id)
  const candidatesOf = indexAccess(
    sorted.flatMap((denial) => accessIn(denial).map((access) => ({ ...access, denial }))),
  )
  return (form) => {
    // The form of a group is wider than the denials of its members, and the index finds only those around it.
    if (form.grouped.length > 0) return sorted
    const near = new Set([
      ...(byId.get(form.permits[0].facts.id) ?? []),
      ...candidatesOf(form).map(({ denial }) => denial),
    ])
    return [...near].sort((first, second) => (ranks.get(first) ?? 0) - (ranks.get(second) ?? 0))
  }
}

/** What one denial takes from a form: some of its ports, or some addresses of its peer. */
type DeniedPart = {
  readonly denial: AccessLine
  readonly ports: readonly AccessPort[]
  readonly blocks: readonly AddressBlock[]
}

function lossOf(form: RuleForm, denial: AccessLine): DeniedPart | undefined {
  const [{ facts }] = form.permits
  // A merge can keep both answers to one question.
  if (facts.id === denial.id) return { denial, ports: form.ports, blocks: [] }
  if (!sharesPorts(form.ports, denial.ports) || !hasEnd(form, denial, subjectSideOf(form))) return undefined
  if (!canLose(form, denial)) return undefined
  if (!hasEnd(form, denial, peerSideOf(form)) && !isOfGroupForEveryone(form, denial))
    return lossOfAddresses(form, denial)
  // A pattern says that each of its pods and ports must work, so it conflicts with this denial.
  return facts.by === 'pattern' ? undefined : { denial, ports: denial.ports, blocks: [] }
}

/** An exception holds for every port of its rule, so a block keeps its addresses if the denial lacks one of those ports. */
function lossOfAddresses(form: RuleForm, denial: AccessLine): DeniedPart | undefined {
  const side = peerSideOf(form)
  if (form[side].kind !== 'range' || !containsPorts(denial.ports, form.ports)) return undefined
  const blocks = deniedBlocksOf(denial, side).filter((hole) => sharesAddresses(form[side], { kind: 'range', ...hole }))
  return blocks.length === 0 ? undefined : { denial, ports: [], blocks }
}

function remainsOf(form: RuleForm, losses: readonly DeniedPart[]): readonly RuleForm[] {
  const side = peerSideOf(form)
  const peer = form[side]
  const holes = losses.flatMap(({ blocks }) => blocks)
  const peers: readonly AccessEnd[] =
    peer.kind === 'range' && holes.length > 0
      ? addressesWithout(peer, holes).map((block) => ({ ...block, kind: 'range' }))
      : [peer]
  const ports = portsWithout(
    form.ports,
    losses.flatMap((loss) => loss.ports),
  )
  return ports.flatMap((port) => peers.map((end) => ({ ...form, [side]: end, ports: [port] })))
}

/** A rule without peers takes no exception, so that of a group loses the ports on which a member is denied a set of peers. */
function isOfGroupForEveryone(form: RuleForm, denial: AccessLine): boolean {
  return deniesSet(denial) && form.grouped.length > 0 && form[peerSideOf(form)].kind === 'everyone'
}

function canLose(form: RuleForm, denial: AccessLine): boolean {
  const [{ facts }] = form.permits
  if (form.home.kind === 'host' || form.lookup !== undefined || facts.by === 'platform') return false
  if (isLinkLocalBesidePublic(form.client, denial.clients)) return false
  // The rules for a platform's own DNS server have `by=platform`.
  if (accessIn(denial).some((denied) => hasDnsBesideSet(form, denied, undefined))) return false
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

/** A name and the nodes can move, so their present addresses stay inside a block. */
function deniedBlocksOf(denial: AccessLine, side: LineSide): readonly AddressBlock[] {
  const ends = endsAt(denial, side)
  const isOfAddresses = deniesSet(denial)
    ? !ends.some(({ kind }) => kind === 'name')
    : ends.length === 1 && ends.every(isOneAddress)
  return isOfAddresses ? ends.flatMap(blocksOf) : []
}
