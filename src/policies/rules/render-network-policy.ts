/** Renders a NetworkPolicy (networking.k8s.io/v1) that denies everything in both directions except observed traffic. */

import { printPrefix } from '#base/prefix'
import { privateRanges } from '#base/special-ranges'
import type { IpBlockPeer, NetworkPolicyPeer } from '#objects/model/network-policy'
import type { LabelSelector } from '#objects/model/selector'
import { anyNamespace } from '#policies/record/required-labels'
import { policyHeaderComments, policyMetadata } from './describe-target'
import type { CommentedPolicy, CommentedRule } from './policy-text'
import { anyProtocol, hostCidr, type RuleDrafts, type RulePeer, type SortedRule, sortRules } from './rule-draft'
import type { WorkloadRuleDrafts } from './workload-drafts'

export function renderNetworkPolicy(rules: WorkloadRuleDrafts): CommentedPolicy {
  const { target } = rules
  const [ingress, egress] = [renderRules(rules, 'ingress'), renderRules(rules, 'egress')]
  return {
    header: policyHeaderComments(rules, false),
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: policyMetadata(rules),
    spec: { podSelector: renderSelector(target.selector), policyTypes: ['Ingress', 'Egress'] },
    ...(ingress.length > 0 && { ingress }),
    ...(egress.length > 0 && { egress }),
  }
}

export function renderSelector({ matchLabels, matchExpressions }: LabelSelector): object {
  return {
    ...(Object.keys(matchLabels).length > 0 && { matchLabels }),
    ...(matchExpressions.length > 0 && { matchExpressions: matchExpressions.map(renderExpression) }),
  }
}

function renderExpression({ key, operator, values }: LabelSelector['matchExpressions'][number]): object {
  return { key, operator, ...(values.length > 0 && { values }) }
}

function renderRules(
  { target, ...rules }: WorkloadRuleDrafts,
  direction: 'ingress' | 'egress',
): readonly CommentedRule[] {
  const drafts: RuleDrafts = rules[direction]
  return sortRules(drafts).map((rule) => renderRule(rule, { direction, namespace: target.namespace }))
}

type RuleContext = { readonly direction: 'ingress' | 'egress'; readonly namespace: string }

function renderRule({ peers, ports, comments }: SortedRule, { direction, namespace }: RuleContext): CommentedRule {
  const rendered = peers.flatMap((peer) =>
    peer.kind === 'anywhere' ? [] : peer.kind === 'world' ? renderWorld(peer) : renderPeer(peer, namespace),
  )
  return {
    comments,
    rule: {
      ...(peers[0]?.kind !== 'anywhere' && { [direction === 'ingress' ? 'from' : 'to']: rendered }),
      ...(!ports.some(({ protocol }) => protocol === anyProtocol) && {
        ports: ports.map(({ protocol, port, endPort }) => ({
          protocol,
          ...(port !== 0 && { port }),
          ...(endPort && { endPort }),
        })),
      }),
    },
  }
}

type WorldPeer = Extract<RulePeer, { kind: 'world' }>

function renderWorld(peer: WorldPeer): readonly object[] {
  return blocksOfWorld(peer).map(({ cidr, except }) => ({ ipBlock: { cidr, ...(except.length > 0 && { except }) } }))
}

/**
 * Returns the address blocks for everything outside the cluster.
 * Some network plugins match pods with an ipBlock, so a rule for public clients excludes the private ranges.
 */
export function blocksOfWorld({
  isPublicOnly,
  except,
  family,
}: WorldPeer): readonly { readonly cidr: string; readonly except: readonly string[] }[] {
  const excluded = isPublicOnly ? privateRanges.map(printPrefix) : except.map(hostCidr)
  const everyAddress = { ipv4: '0.0.0.0/0', ipv6: '::/0' }
  const cidrs = family === undefined || excluded.length === 0 ? Object.values(everyAddress) : [everyAddress[family]]
  return cidrs.map((cidr) => ({
    cidr,
    except: excluded.filter((one) => one.includes(':') === cidr.includes(':')),
  }))
}

export function renderKeptPeer(peer: NetworkPolicyPeer): object {
  if (peer.kind === 'ipBlock') return { ipBlock: renderIpBlock(peer) }
  const { namespaceSelector, podSelector } = peer
  return {
    ...(namespaceSelector && { namespaceSelector: renderSelector(namespaceSelector) }),
    ...(podSelector && { podSelector: renderSelector(podSelector) }),
  }
}

export function renderIpBlock({ cidr, except }: IpBlockPeer): object {
  return { cidr: printPrefix(cidr), ...(except.length > 0 && { except: except.map(printPrefix) }) }
}

/**
 * Renders the peer of a NetworkPolicy rule.
 * For another namespace, both selectors go in one peer entry, so that both must match.
 */
function renderPeer(peer: Exclude<RulePeer, { kind: 'world' | 'anywhere' }>, namespace: string): object {
  if (peer.kind === 'kept') return renderKeptPeer(peer.peer)
  if (peer.kind === 'ranges') return peer.blocks.map(renderKeptPeer)
  if (peer.kind !== 'pods') return { ipBlock: { cidr: hostCidr(peer.address) } }
  const namespaceSelector =
    peer.namespace === anyNamespace
      ? renderSelector({ matchLabels: peer.namespaceLabels ?? {}, matchExpressions: [] })
      : { matchLabels: { 'kubernetes.io/metadata.name': peer.namespace } }
  if (Object.keys(peer.labels).length + peer.expressions.length === 0)
    return peer.namespace === namespace ? { podSelector: {} } : { namespaceSelector }
  const podSelector = renderSelector({ matchLabels: peer.labels, matchExpressions: peer.expressions })
  if (peer.namespace === namespace) return { podSelector }
  return { namespaceSelector, podSelector }
}
