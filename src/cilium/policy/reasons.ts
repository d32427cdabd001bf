/** Why Cilium lets a connection pass or drops it, and what would change that, in sentences. */

import { listOf } from '#base/text'
import { peerOf } from '#cilium/policy/compile/rule'
import { isEnforced } from '#cilium/policy/map/desired-entries'
import type { EntryOrigin, PolicyEntry } from '#cilium/policy/map/policy-entry'
import type { PolicyLookup } from '#cilium/policy/map/policy-lookup'
import { describeParty, describePoint, describePolicy, describeRule } from '#policy/evaluate/describe-policy'
import type { PolicyReason } from '#policy/evaluate/result'
import type { Lane, LanePoint } from '#policy/evaluate/semantics'
import type { CompiledPolicy } from '#policy/rules/policy-rule'
import type { CiliumCase, CiliumFate } from './direction-verdict'
import { type DropNumber, dropReason } from './drop-reasons'
import { readPlainly } from './evaluate-rules'

export type CaseView = {
  readonly lane: Lane
  readonly at: LanePoint
  readonly one: CiliumCase
  readonly fate: CiliumFate
}

export function reasonsOfFate(view: CaseView): readonly PolicyReason[] {
  return [mainReason(view), ...consequences(view), ...surprises(view)]
}

function mainReason(view: CaseView): PolicyReason {
  const { fate, at, lane } = view
  switch (fate.kind) {
    case 'allowed':
      return reasonOfPassing(view, fate)
    case 'dropped':
      return reasonOfDrop(view, fate.drop, fate.lookup)
    case 'depends-on-code':
      return {
        code: 'cilium.icmp-code',
        sentence: `code 4 of ICMP type 3 (fragmentation needed) always passes, and other codes are dropped with ${printDrop(fate.drop)}`,
      }
    case 'authenticates':
      return {
        code: 'cilium.authentication',
        sentence: `${describePoint(at)} ${sideOf(lane)} passes after mutual authentication, which the input does not show; until then it is dropped with ${printDrop(189)}`,
        ...placeOf(fate.lookup.chosen.origins[0]),
      }
    default:
      return fate satisfies never
  }
}

function reasonOfPassing({ lane, at, one }: CaseView, fate: Extract<CiliumFate, { kind: 'allowed' }>): PolicyReason {
  if (fate.why === 'audit') {
    return {
      code: 'cilium.audit',
      sentence: 'policy would drop it, but policy-audit-mode is on: it is forwarded, with the verdict AUDIT',
    }
  }
  if (fate.why === 'fragmentation-needed') {
    return {
      code: 'cilium.fragmentation-needed',
      sentence: 'ICMP fragmentation-needed errors bypass policy',
    }
  }
  const chosen = fate.lookup?.chosen
  if (chosen?.note !== undefined && chosen.origins.length === 0) {
    const isOpen = chosen.key.identity === 0
    return {
      code: isOpen ? 'cilium.not-enforced' : 'cilium.own-host',
      sentence: isOpen ? notEnforced(one, lane) : chosen.note,
    }
  }
  const names =
    chosen === undefined
      ? ''
      : `${namesOf(chosen)} ${verbOf(chosen, 'allow')} ${describePoint(at)} ${sideOf(lane)} (${one.peer.title})`
  return { code: 'cilium.rule-allows', sentence: names, ...placeOf(chosen?.origins[0]) }
}

function notEnforced({ subject }: CiliumCase, { subject: who, direction }: Lane): string {
  const name = describeParty(who.party)
  if (subject.settings.enforcement === 'never') return 'enable-policy is never, so nothing is enforced'
  if (subject.policies.length === 0) return `no policy selects ${name} for ${direction}, so all traffic is allowed`
  return `the policies that select ${name} for ${direction} set enableDefaultDeny to false, so traffic is allowed unless a rule denies it`
}

function reasonOfDrop({ lane, at, one }: CaseView, drop: DropNumber, lookup: PolicyLookup | undefined): PolicyReason {
  const code = `cilium.drop-${drop}`
  const end = `dropped with ${printDrop(drop)}`
  if (drop === 181 && lookup !== undefined) {
    const sentence = `${namesOf(lookup.chosen)} ${verbOf(lookup.chosen, 'deny')} ${describePoint(at)} ${sideOf(lane)} (${one.peer.title}): ${end}`
    return { code, sentence, ...placeOf(lookup.chosen.origins[0]) }
  }
  if (drop === 189 && lookup !== undefined) {
    const sentence = `${namesOf(lookup.chosen)} ${verbOf(lookup.chosen, 'allow')} it only after mutual authentication, which has not happened: ${end}`
    return { code, sentence, ...placeOf(lookup.chosen.origins[0]) }
  }
  if (drop === 170) return { code, sentence: `pods may not send UDP to the tunnel port: ${end}` }
  if (drop === 157) return { code, sentence: `a fragment without ports matches no rule: ${end}` }
  const closing = one.subject.policies.filter(({ isolates }) => isolates)
  const why =
    one.subject.settings.enforcement === 'always' && closing.length === 0
      ? 'enable-policy is always'
      : `${listOf([...new Set(closing.map(describePolicy))], 5)} ${closing.length === 1 ? 'isolates' : 'isolate'} ${describeParty(lane.subject.party)} for ${lane.direction}`
  const sentence = `${why}, and no rule allows ${describePoint(at)} ${sideOf(lane)} (${one.peer.title}): ${end}`
  return { code, sentence, ...(closing[0] !== undefined && placeOfPolicy(closing[0])) }
}

/** What follows a match beside passing. */
function consequences({ fate, one }: CaseView): readonly PolicyReason[] {
  const chosen = fate.kind === 'allowed' || fate.kind === 'authenticates' ? fate.lookup?.chosen : undefined
  const redirect = chosen?.redirect
  const learned = notLearned(one)
  if (redirect === undefined) return learned
  const proxy = redirect.listener === undefined ? `the ${redirect.parser} proxy` : `the listener ${redirect.listener}`
  const sentence = `it is redirected to ${proxy}, which applies the L7 rules to each request`
  return [
    { code: 'cilium.redirected', sentence, ...placeOf(chosen?.origins.find((origin) => hasRedirect(origin))) },
    ...learned,
  ]
}

function hasRedirect({ rule }: EntryOrigin): boolean {
  return (rule.consequences ?? []).some(({ kind }) => kind === 'redirect')
}

/** Names stay unknown without a rule that sends DNS answers through the proxy. */
function notLearned({ subject, peer, rules }: CiliumCase): readonly PolicyReason[] {
  if (subject.settings.dnsCache !== undefined || peer.number === 0) return []
  const isOutside = peer.labels.labels.some(({ source, key }) => source === 'reserved' && key.startsWith('world'))
  if (!isOutside) return []
  return subject.policies.flatMap((policy) => {
    const named = policy.rules.filter(({ peers }) => peers !== 'any' && peers.some(isName))
    const open = named.filter((rule) => !rules.some((found) => found.rule === rule))
    return open.map((rule) => ({
      code: 'cilium.names-not-learned',
      sentence: `no DNS rule lets Cilium see the responses for the names in ${describePolicy(policy)} ${describeRule(rule)}, so it never learns their addresses and the destination keeps the world identity`,
      ...placeOfPolicy(policy),
      path: rule.path,
    }))
  })
}

function isName(peer: Exclude<CompiledPolicy['rules'][number]['peers'], 'any'>[number]): boolean {
  return peer.kind === 'own' && peerOf(peer).kind === 'name'
}

/** Where the version's lookup answers otherwise than its rules read. */
function surprises({ one, at, fate, lane }: CaseView): readonly PolicyReason[] {
  const { open, closed } = one.maps()
  if (open !== closed || fate.kind === 'depends-on-code' || fate.kind === 'authenticates') return []
  if (
    (fate.kind === 'allowed' && fate.why !== undefined) ||
    (fate.kind === 'dropped' && fate.drop !== 133 && fate.drop !== 181)
  ) {
    return []
  }
  const plain = readPlainly(one.subject, one.rules, one.peer, at)
  if (plain.isAllowed === (fate.kind === 'allowed')) return []
  const { version } = one.subject.settings
  const read = plain.isAllowed ? 'allow' : 'deny'
  const sentence = `as written, the rules ${read} ${describePoint(at)} ${sideOf(lane)}; the map lookup in Cilium ${version} matches another entry first`
  return [{ code: 'cilium.lookup-surprise', sentence }]
}

export function changesOf({ lane, at, one, fate }: CaseView): readonly string[] {
  const side = `${sideOf(lane)}, ${describePoint(at)}`
  const who = describeParty(lane.subject.party)
  if (fate.kind === 'authenticates') return ['set up mutual authentication, or remove authentication from the rule']
  if (fate.kind === 'depends-on-code') return ['specify the ICMP code']
  if (fate.kind === 'allowed') {
    const deny = `a policy that selects ${who} with an ${lane.direction}Deny rule ${side} would drop it`
    return isEnforced(one.subject)
      ? [deny]
      : [deny, `and so would any policy that isolates ${who} for ${lane.direction} and does not allow it`]
  }
  if (fate.drop === 133) {
    const isolating = lane.policies.filter(({ isolates }) => isolates)
    const hasOnlyDenyRules =
      isolating.length > 0 &&
      isolating.every(({ rules }) => rules.length > 0 && rules.every(({ action }) => action === 'deny'))
    return [
      ...(hasOnlyDenyRules
        ? [`set enableDefaultDeny.${lane.direction} to false: a policy with only deny rules also turns on default deny`]
        : []),
      `an ${lane.direction} rule ${side} in a policy that selects ${who} would allow it`,
    ]
  }
  if (fate.drop === 181 && fate.lookup !== undefined)
    return [`remove it from ${namesOf(fate.lookup.chosen)}: an allow rule cannot override a deny`]
  if (fate.drop === 189) return ['set up mutual authentication, or remove authentication from the rule']
  return []
}

function namesOf(entry: PolicyEntry): string {
  return listOf(ruleNames(entry), 5)
}

function ruleNames({ origins }: PolicyEntry): readonly string[] {
  const names = origins.map(({ source, rule }) => {
    const { kind, namespace, name } = source.object
    return `${kind} ${namespace === undefined ? name : `${namespace}/${name}`} ${describeRule(rule)}`
  })
  return [...new Set(names)]
}

function verbOf(entry: PolicyEntry, verb: 'allow' | 'deny'): string {
  if (ruleNames(entry).length > 1) return verb
  return verb === 'allow' ? 'allows' : 'denies'
}

export function sideOf({ direction, peer }: Lane): string {
  return `${direction === 'ingress' ? 'from' : 'to'} ${describeParty(peer.party)}`
}

export function printDrop(drop: DropNumber): string {
  return `${drop} (${dropReason(drop).name})`
}

function placeOf(origin: EntryOrigin | undefined): Pick<PolicyReason, 'object' | 'origin' | 'path'> {
  if (origin === undefined) return {}
  return { object: origin.source.object, origin: origin.source.origin, path: origin.rule.path }
}

function placeOfPolicy({ source }: CompiledPolicy): Pick<PolicyReason, 'object' | 'origin' | 'path'> {
  return { object: source.object, origin: source.origin, path: source.path }
}
