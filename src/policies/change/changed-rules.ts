/** What a change opens and closes in terms of selectors. It compares rules by content, and needs none of their pods. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { ciliumPeerOf } from '#network/cilium/policy/compile/rule'
import { describePeer } from '#network/policy/evaluate/describe-policy'
import { textOfPeer } from '#network/policy/evaluate/peer-text'
import { coversRule, coversSelector, coversSubject } from '#network/policy/lint/covers'
import type { CompiledPolicy, PeerMatch, PolicyRule } from '#network/policy/rules/policy-rule'
import { narrowedRule, type PeerOnPort, splitRules } from '#network/policy/rules/split-rules'
import type { LabelSelector } from '#objects/model/selector'
import { selectedPodsOf } from '#policies/items/describe-selector'
import { portsTitle } from '#policies/items/rule-titles'
import { demandOf } from '#policies/reach/pod-requirements'
import type { WorkloadTable } from '#policies/store/lines/workload-line'
import { printWordOfEnd, workloadsOfStore } from '#policies/store/relate-ends'
import { storeOf } from '#policies/store/workspace'
import type { Change } from './assess-change'
import { staysAdmitted, staysForOthers, wasAdmitted } from './kept-access'

/** A rule at one end. The policies of the other end can still deny what it opens. */
export type ChangedRule = {
  readonly effect: 'opens' | 'closes'
  readonly title: string
  readonly policy: string
}

/** A rule with one peer and one port. */
type RuleWithPeer = { readonly rule: PolicyRule; readonly peer: PeerMatch | undefined; readonly written: PeerOnPort }

export function changedRules(change: Change): readonly ChangedRule[] {
  const { base, head, before, after, policies } = change
  const [old, next] = [before.lasting.policyIndex.policies, after.lasting.policyIndex.policies]
  const isChanged = ({ source }: CompiledPolicy): boolean => policies.has(printRef(source.object))
  const opening: Comparison = {
    effect: 'opens',
    workloads: workloadsOfStore(storeOf(head.workspace)),
    others: old,
    isInOthers: (part) => wasAdmitted(change, part),
  }
  const closing: Comparison = {
    effect: 'closes',
    workloads: workloadsOfStore(storeOf(base.workspace)),
    others: next,
    isInOthers: (part) => staysAdmitted(change, part),
    isOnlyOfRemoved: (part) => staysForOthers(change, part),
  }
  return [
    ...next.filter(isChanged).flatMap((policy) => rulesBeyond(policy, opening)),
    ...old.filter(isChanged).flatMap((policy) => rulesBeyond(policy, closing)),
  ]
}

type Comparison = {
  /** That of an allow rule. A denial has the opposite one. */
  readonly effect: ChangedRule['effect']
  /** The names that the side of the policy has for its selectors. */
  readonly workloads: WorkloadTable
  readonly others: readonly CompiledPolicy[]
  readonly isInOthers: (part: PeerOnPort) => boolean
  readonly isOnlyOfRemoved?: (part: PeerOnPort) => boolean
}

/** Returns what a policy has and the `others` lack. */
function rulesBeyond(policy: CompiledPolicy, comparison: Comparison): readonly ChangedRule[] {
  const { effect, workloads, others, isInOthers, isOnlyOfRemoved } = comparison
  const opposite = effect === 'opens' ? 'closes' : 'opens'
  const name = printRef(policy.source.object)
  const subject = wordOfPeer(workloads, policy.subject)
  const covering = others.filter((other) => other.direction === policy.direction && selectsAllOf(other, policy))
  const known = covering.filter(({ tier }) => tier === policy.tier).flatMap(partsOf)
  // A shared server has thousands of parts, nearly all unchanged. Only the others are compared with each known one.
  const knownTexts = new Set(known.map(textOf))
  const parts = partsOf(policy).filter(
    (part) =>
      !knownTexts.has(textOf(part)) && !known.some((other) => coversPart(other, part)) && !isInOthers(part.written),
  )
  const grants = [...groupBy(parts, ({ rule, peer }) => `${rule.path} ${wordOfPeer(workloads, peer)}`).values()].map(
    (same) => {
      const [{ rule, peer }] = same
      const ports = new Set(same.flatMap((part) => (part.rule.ports === 'any' ? [] : part.rule.ports)))
      return {
        isDenial: rule.action === 'deny',
        peer: wordOfPeer(workloads, peer),
        limit: same.every(({ written }) => isOnlyOfRemoved?.(written)) ? ', only for a removed workload' : '',
        ports: rule.ports === 'any' ? '*' : portsTitle([...ports]),
      }
    },
  )
  const rules = grants.map(
    ({ isDenial, peer, ports, limit }): ChangedRule => ({
      effect: isDenial ? opposite : effect,
      title: `${policy.direction === 'ingress' ? `${peer} → ${subject}` : `${subject} → ${peer}`}:${ports}${limit}`,
      policy: name,
    }),
  )
  if (!policy.isolates || covering.some(({ isolates }) => isolates)) return rules
  // Without the policy, these pods can have all access, so its allow rules are exceptions and not a change of their own.
  const allowed = grants.flatMap(({ isDenial, peer, ports }) =>
    isDenial ? [] : `${peer} on ${ports === '*' ? 'every port' : ports}`,
  )
  const exceptions = allowed.length === 0 ? '' : `. Its rules allow ${joinWithLimit(allowed, allowed.length)}`
  const title = `the ${policy.direction} of ${subject}, unless another policy limits it${exceptions}`
  return [{ effect: opposite, title, policy: name }, ...rules.filter((rule) => rule.effect === opposite)]
}

/** Pods have the word of a line, such as `shop/web` or `shop/app=web`. */
function wordOfPeer(workloads: WorkloadTable, peer: PeerMatch | undefined): string {
  if (peer === undefined) return 'everyone'
  const pods = selectedPodsOf(peer)
  return pods === undefined ? describePeer(peer) : printWordOfEnd(workloads, pods)
}

function partsOf(policy: CompiledPolicy): readonly RuleWithPeer[] {
  return splitRules(policy).map((part) => ({ peer: part.peer, rule: narrowedRule(part), written: part }))
}

function selectsAllOf({ subject: outer }: CompiledPolicy, { subject: inner }: CompiledPolicy): boolean {
  const [wide, narrow] = [demandOf(outer), demandOf(inner)]
  if (typeof wide === 'string' || typeof narrow === 'string') return coversSubject(outer, inner)
  return coversSelector({ matchLabels: {}, matchExpressions: wide }, { matchLabels: {}, matchExpressions: narrow })
}

function coversPart(outer: RuleWithPeer, inner: RuleWithPeer): boolean {
  if (outer.rule.action !== inner.rule.action) return false
  const [wide, narrow] = [ciliumSelectorOf(outer), ciliumSelectorOf(inner)]
  const isWider = wide !== undefined && narrow !== undefined && coversSelector(wide, narrow)
  return coversRule(isWider ? { ...outer.rule, peers: 'any' } : outer.rule, inner.rule)
}

function ciliumSelectorOf({ peer }: RuleWithPeer): LabelSelector | undefined {
  const cilium = peer?.kind === 'own' && peer.detail !== undefined ? ciliumPeerOf(peer) : undefined
  if (cilium?.kind !== 'endpoints') return undefined
  return {
    matchLabels: {},
    matchExpressions: cilium.selector.requirements.map((one) => ({ ...one, key: `${one.source}:${one.key}` })),
  }
}

function textOf({ peer, rule: { action, ports, notPorts = [], subjects = [], condition } }: RuleWithPeer): string {
  const limits = [
    ports === 'any' ? ports : portsTitle(ports),
    portsTitle(notPorts),
    subjects.map(textOfPeer),
    condition,
  ]
  return JSON.stringify([action, peer && textOfPeer(peer), ...limits])
}
