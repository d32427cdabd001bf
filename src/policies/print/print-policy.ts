/** Prints compiled rules as a policy. The text depends on the set of rules, and not on their order. */

import { groupBy } from '#base/group-by'
import { compareText } from '#base/text'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { SelectedPods } from '#policies/access/access'
import { peerSideOf } from '#policies/access/access'
import { printAccess, printAccessEnd } from '#policies/access/access-text'
import type { CompiledRule } from '#policies/compile/compiled-rule'
import { printCompactOnce, withoutRepetition } from '#policies/files/compact-yaml'
import { wrapComments } from '#policies/files/wrapped-comments'
import { policyTypeOf } from '#policies/reconcile/edit-policy'
import { withDigests } from '#policies/reconcile/rule-digest'
import type { PrintedKind } from '#policies/reconcile/target'
import type { CommentedPolicy, CommentedRule } from '#policies/rules/policy-text'
import { printPolicy } from '#policies/rules/policy-text'
import { emptyRuleComment } from '#policies/rules/render-cilium-policy'
import { renderCiliumRules, renderNameRule, renderSelector, renderStandardRule } from '#policies/rules/render-rule'
import { orderOfEnds, plainEnd, sortEnds, sortPorts, withPlainLabels } from './print-order'
import { commentsOfRule } from './rule-comments'

export type PolicyContent = {
  readonly namespace: string
  readonly kind: PrintedKind
  readonly subject: SelectedPods
  readonly rules: readonly CompiledRule[]
  /** The directions in which it isolates its pods. */
  readonly closed: readonly Direction[]
  /** Set if a kustomization lists it. That can get `commonLabels` at any time, which change each `matchLabels`. */
  readonly isKustomized?: boolean | undefined
}

export function printOwnPolicy(content: PolicyContent, head: Pick<CommentedPolicy, 'header' | 'metadata'>): string {
  const { kind, closed } = content
  const { ingress, egress, spec, ...whole } = renderRules(content)
  const hasPolicyTypes = typeof kind === 'string' ? kind === 'networkpolicy' : kind.form === 'peers'
  const policy = {
    ...whole,
    ...head,
    spec: {
      ...Object.fromEntries(Object.entries(spec).filter(([key]) => key.endsWith('Selector'))),
      ...(hasPolicyTypes && { policyTypes: closed.map((one) => policyTypeOf[one]) }),
    },
    ...(ingress && closed.includes('ingress') && { ingress: withDigests(ingress) }),
    ...(egress && closed.includes('egress') && { egress: withDigests(egress) }),
  }
  return wrapComments(withoutActions(printPolicy(policy, printCompactOnce)))
}

/** Helm runs the actions in a comment too. */
function withoutActions(text: string): string {
  return text.replaceAll(/\{(?=\{)/g, '{ ')
}

/** Returns the policy with one rule for each peer, or for the addresses that share their ports and their decisions. */
function renderRules(content: PolicyContent): CommentedPolicy {
  const { kind, subject, rules, isKustomized } = content
  const isCilium = kind === 'ciliumnetworkpolicy'
  const inDirection = (direction: Direction): readonly CommentedRule[] | undefined => {
    const plain = rules.filter((rule) => rule.direction === direction && rule.lookup === undefined)
    const all = [...renderGroups(content, plain), ...(direction === 'egress' ? renderLookups(content) : [])]
    if (all.length > 0) return all
    return isCilium ? [{ comments: [emptyRuleComment], rule: {} }] : undefined
  }
  const [ingress, egress, pods] = [inDirection('ingress'), inDirection('egress'), withPlainLabels(subject.pods)]
  const policy = {
    header: [],
    ...(typeof kind === 'string' ? typeOf[kind] : { apiVersion: `${kind.group}/${kind.version}`, kind: kind.kind }),
    metadata: {},
    spec: isCilium ? { endpointSelector: renderSelector(pods, 'k8s:') } : { podSelector: renderSelector(pods) },
    ...(ingress && { ingress }),
    ...(egress && { egress }),
  }
  const short = typeof kind === 'string' ? withoutRepetition(policy) : policy
  return isKustomized ? withExpressions(short) : short
}

const typeOf = {
  networkpolicy: { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy' },
  ciliumnetworkpolicy: { apiVersion: 'cilium.io/v2', kind: 'CiliumNetworkPolicy' },
}

/** Returns the rules that send DNS queries through Cilium's proxy. */
function renderLookups(content: PolicyContent): readonly CommentedRule[] {
  const proxied = content.rules.filter(({ lookup }) => lookup !== undefined)
  const queries = [...groupBy(proxied, printAccess).values()].map((same) => ({
    rule: same[0],
    names: same.flatMap(({ lookup }) => lookup ?? []).sort(compareText),
  }))
  return [...groupBy(queries, ({ names }) => names.join())]
    .sort(([first], [second]) => compareText(first, second))
    .flatMap(([, same]) =>
      renderGroups(
        content,
        same.map(({ rule }) => rule),
        same[0].names,
      ),
    )
}

function renderGroups(
  { kind, namespace }: PolicyContent,
  rules: readonly CompiledRule[],
  names?: readonly string[],
): readonly CommentedRule[] {
  const peers = [...groupBy(rules, (rule) => printAccessEnd(rule[peerSideOf(rule)])).values()].map((same) => ({
    direction: same[0].direction,
    end: plainEnd(same[0][peerSideOf(same[0])]),
    ports: sortPorts(same.flatMap(({ ports }) => ports)),
    comments: [...new Set(same.flatMap(commentsOfRule))].sort(compareText),
  }))
  const groups = groupBy(peers, (peer): unknown =>
    peer.end.kind === 'range' || peer.end.kind === 'entity'
      ? JSON.stringify([peer.end.kind, peer.ports, peer.comments])
      : peer,
  )
  return [...groups.values()]
    .map((same) => ({ ...same[0], namespace, ends: sortEnds(same.map(({ end }) => end)) }))
    .sort((a, b) => compareText(orderOfEnds(a.ends), orderOfEnds(b.ends)))
    .flatMap(({ comments, ...own }) => {
      const rendered =
        kind === 'ciliumnetworkpolicy'
          ? renderCiliumRules(own, () => names)
          : [kind === 'networkpolicy' ? renderStandardRule(own) : renderNameRule(kind, own)]
      return rendered.map((rule) => ({ comments, rule }))
    })
}

/** Rewrites the `matchLabels` of each pod selector as `matchExpressions`, which Kustomize leaves as they are. */
function withExpressions(policy: CommentedPolicy): CommentedPolicy {
  return JSON.parse(JSON.stringify(policy), (name, value) => (name === 'podSelector' ? asExpressions(value) : value))
}

type WrittenSelector = { readonly matchLabels?: object; readonly matchExpressions?: readonly object[] }

export function asExpressions(selector: WrittenSelector): WrittenSelector {
  const { matchLabels, matchExpressions = [] } = selector
  if (matchLabels === undefined) return selector
  const labels = Object.entries(matchLabels).map(([key, value]) => ({ key, operator: 'In', values: [value] }))
  return { matchExpressions: [...labels, ...matchExpressions] }
}
