/** The Cilium-specific parts of a compiled policy: identity selectors, redirects and authentication. */

import { type Prefix, printPrefix } from '#base/prefix'
import {
  type EndpointSelector,
  printSelector,
  type SelectorRequirement,
} from '#network/cilium/identities/endpoint-selector'
import type { EngineMatch, PolicyRule, SubjectMatch } from '#network/policy/rules/policy-rule'
import type { FqdnSelector, PortRule } from '#objects/model/cilium-policy'
import { printFqdn } from '../dns-cache'
import type { AuthRequirement, ProxyRedirect } from '../map/policy-entry'

/** Selects pod endpoints or host endpoints by label. */
export type CiliumSubject = {
  readonly kind: 'endpoints' | 'host'
  readonly selector: EndpointSelector
  /** fromRequires or toRequires, which constrain all of the subject's policies in this direction. Deny rules have their own list. */
  readonly requires: readonly SelectorRequirement[]
  readonly requiresDeny: readonly SelectorRequirement[]
}

export type CiliumPeer =
  /** The subject's requirements apply only to this kind of peer. */
  | { readonly kind: 'endpoints'; readonly selector: EndpointSelector }
  /** `cidr` is the /0 prefix of the cluster's IP family for which the selector stands. */
  | {
      readonly kind: 'labels'
      readonly selector: EndpointSelector
      readonly cidr?: Prefix
      readonly except?: readonly Prefix[]
    }
  /** Matches the CIDR identities inside the prefix. */
  | { readonly kind: 'prefix'; readonly prefix: Prefix; readonly except?: readonly Prefix[] }
  /** With `needsNoDnsRule`, the platform learns the addresses of the name by itself. */
  | { readonly kind: 'name'; readonly fqdn: FqdnSelector; readonly needsNoDnsRule?: boolean }

export type CiliumRuleDetail = {
  readonly redirect?: ProxyRedirect
  readonly auth?: AuthRequirement
  readonly dnsNames?: readonly FqdnSelector[]
  /** The entry of `toPorts` that causes the redirect. */
  readonly portRule?: PortRule
}

export function ciliumSubjectMatch(path: string, subject: CiliumSubject): EngineMatch {
  const { kind, selector, requires, requiresDeny } = subject
  const demands = [...requires, ...requiresDeny].map((one) => JSON.stringify(one)).join(' ')
  return { kind: 'own', path, text: `${kind} ${printSelector(selector)} ${demands}`.trimEnd(), detail: subject }
}

export function ciliumPeerMatch(path: string, peer: CiliumPeer, title?: string): EngineMatch {
  return { kind: 'own', path, text: printPeer(peer), detail: peer, ...(title !== undefined && { title }) }
}

const noExceptions: readonly Prefix[] = []

export function excludedCidrsOf(peer: CiliumPeer): readonly Prefix[] {
  return (peer.kind === 'prefix' || peer.kind === 'labels' ? peer.except : undefined) ?? noExceptions
}

export function printPeer(peer: CiliumPeer): string {
  const except =
    excludedCidrsOf(peer).length === 0 ? '' : ` except ${excludedCidrsOf(peer).map(printPrefix).join(', ')}`
  switch (peer.kind) {
    case 'endpoints':
    case 'labels':
      return `identities with ${printSelector(peer.selector)}${except}`
    case 'prefix':
      return `addresses in ${printPrefix(peer.prefix)}${except}`
    case 'name':
      return `addresses learned for ${printFqdn(peer.fqdn)}`
    default:
      return peer satisfies never
  }
}

export function ciliumSubjectOf(match: SubjectMatch): CiliumSubject | undefined {
  return match.kind === 'own' ? (match.detail as CiliumSubject) : undefined
}

export function ciliumPeerOf(match: EngineMatch): CiliumPeer {
  return match.detail as CiliumPeer
}

export function ciliumRuleDetailOf(rule: PolicyRule): CiliumRuleDetail {
  return (rule.detail as CiliumRuleDetail | undefined) ?? {}
}
