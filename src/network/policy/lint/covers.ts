/** Decides whether one rule matches everything that another does, from selectors, CIDRs and ports alone. */
import { containsPrefix, prefixesOverlap } from '#base/prefix'
import type {
  AddressesMatch,
  NamespaceMatch,
  PeerMatch,
  PolicyRule,
  PortMatch,
  SubjectMatch,
} from '#network/policy/rules/policy-rule'
import type { LabelSelector, SelectorExpression } from '#objects/model/selector'

/** Returns true only when coverage is certain in every cluster. */
export function coversRule(outer: PolicyRule, inner: PolicyRule): boolean {
  if (outer.condition !== undefined || outer.notPorts !== undefined) return false
  return (
    coversPeers(outer.peers, inner.peers) &&
    coversPorts(outer.ports, inner.ports) &&
    coversPeers(outer.subjects ?? 'any', inner.subjects ?? 'any')
  )
}

export function coversSubject(outer: SubjectMatch, inner: SubjectMatch): boolean {
  if (outer.kind === 'pods' && inner.kind === 'pods') return coversPods(outer, inner)
  if (outer.kind === 'nodes' && inner.kind === 'nodes') return coversSelector(outer.selector, inner.selector)
  return outer.kind === 'own' && inner.kind === 'own' && outer.text === inner.text
}

function coversPeers(outer: PolicyRule['peers'], inner: PolicyRule['peers']): boolean {
  if (outer === 'any') return true
  return inner !== 'any' && inner.every((one) => outer.some((other) => coversPeer(other, one)))
}

function coversPeer(outer: PeerMatch, inner: PeerMatch): boolean {
  if (inner.kind === 'nobody') return true
  switch (outer.kind) {
    case 'everybody':
      return true
    case 'pods':
      return inner.kind === 'pods' && coversPods(outer, inner)
    case 'nodes':
      return inner.kind === 'nodes' && coversSelector(outer.selector, inner.selector)
    case 'addresses':
      return inner.kind === 'addresses' && coversAddresses(outer, inner)
    case 'own':
      return inner.kind === 'own' && outer.text === inner.text
    case 'names':
    case 'nobody':
    case 'unknown':
      return false
    default:
      return outer satisfies never
  }
}

type Pods = { readonly namespaces: NamespaceMatch; readonly pods: LabelSelector }

function coversPods(outer: Pods, inner: Pods): boolean {
  return coversNamespaces(outer.namespaces, inner.namespaces) && coversSelector(outer.pods, inner.pods)
}

function coversNamespaces(outer: NamespaceMatch, inner: NamespaceMatch): boolean {
  if ('name' in outer && 'name' in inner) return outer.name === inner.name
  return coversSelector(selectorOfNamespaces(outer), selectorOfNamespaces(inner))
}

/** The API server gives each namespace its name as a label. */
function selectorOfNamespaces(match: NamespaceMatch): LabelSelector {
  if ('selector' in match) return match.selector
  return { matchLabels: { 'kubernetes.io/metadata.name': match.name }, matchExpressions: [] }
}

/** True when the inner selector implies every requirement of the outer one. */
export function coversSelector(outer: LabelSelector, inner: LabelSelector): boolean {
  // Lint compares every pair of rules, so the common case allocates nothing.
  if (inner.matchExpressions.length === 0) {
    for (const key in outer.matchLabels) if (inner.matchLabels[key] !== outer.matchLabels[key]) return false
    if (outer.matchExpressions.length === 0) return true
  }
  const known = expressionsOf(inner)
  return expressionsOf(outer).every((wanted) => known.some((one) => implies(one, wanted)))
}

export function expressionsOf({ matchLabels, matchExpressions }: LabelSelector): readonly SelectorExpression[] {
  const pairs = Object.entries(matchLabels).map(
    ([key, value]): SelectorExpression => ({ key, operator: 'In', values: [value] }),
  )
  return [...pairs, ...matchExpressions]
}

function implies(known: SelectorExpression, wanted: SelectorExpression): boolean {
  if (known.key !== wanted.key) return false
  const isOf = (values: readonly string[], among: readonly string[]): boolean =>
    values.every((one) => among.includes(one))
  switch (wanted.operator) {
    case 'In':
      return known.operator === 'In' && isOf(known.values, wanted.values)
    case 'NotIn':
      if (known.operator === 'DoesNotExist') return true
      if (known.operator === 'NotIn') return isOf(wanted.values, known.values)
      return known.operator === 'In' && !known.values.some((value) => wanted.values.includes(value))
    case 'Exists':
      return known.operator === 'Exists' || known.operator === 'In'
    case 'DoesNotExist':
      return known.operator === 'DoesNotExist'
    case 'Gt':
    case 'Lt':
      return false
    default:
      return wanted.operator satisfies never
  }
}

export function coversAddresses(outer: AddressesMatch, inner: AddressesMatch): boolean {
  if (!containsPrefix(outer.cidr, inner.cidr)) return false
  return outer.except.every(
    (hole) => !prefixesOverlap(hole, inner.cidr) || inner.except.some((own) => containsPrefix(own, hole)),
  )
}

function coversPorts(outer: PolicyRule['ports'], inner: PolicyRule['ports']): boolean {
  if (outer === 'any') return true
  return inner !== 'any' && inner.every((one) => outer.some((other) => coversPort(other, one)))
}

function coversPort(outer: PortMatch, inner: PortMatch): boolean {
  if (outer.protocol === undefined) {
    if (inner.protocol === 'ICMP' || inner.protocol === 'ICMPv6') return false
  } else if (outer.protocol !== inner.protocol) return false
  if (outer.kind === 'named')
    return inner.kind === 'named' && inner.name === outer.name && (inner.endPort ?? 0) <= (outer.endPort ?? 0)
  if (outer.icmpCode !== undefined) return false
  const { from, to } = outer.range
  // A named port can resolve to any number.
  return inner.kind === 'named' ? from <= 1 && to === 65535 : from <= inner.range.from && to >= inner.range.to
}
