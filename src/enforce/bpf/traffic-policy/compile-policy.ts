/** Compiles a policy into entries. Each rule expands to one entry per combination of its lists, in a fixed order. */

import type { Family } from '#base/ip'
import type { PortRange } from '#base/port-range'
import { type Prefix, parsePrefix } from '#base/prefix'
import { withoutUndefined } from '#base/without-undefined'
import { validateAgainstSchema } from '#objects/manifests/kinds/validate-against-schema'
import { type SpecProblem, type TrafficPolicy, uidOf } from '#objects/model/traffic-policy/traffic-policy'
import {
  pathClassNames,
  type TrafficMatch,
  type TrafficPolicySpec,
  type TrafficRule,
  trafficPolicyKind,
} from '#objects/model/traffic-policy/traffic-policy-schema'
import {
  type Action,
  type EntryProtocol,
  maxEntries,
  type PathClass,
  type PolicyMatchEntry,
  type PolicyOption,
} from './entry'

export type CompiledTrafficPolicy = {
  readonly uid: string
  readonly generation: number
  readonly stateful: boolean
  /** Absent if the policy has none. */
  readonly options?: readonly PolicyOption[]
  /** Each rule has one counter, however many entries it has. */
  readonly rules: readonly { readonly name: string; readonly action: Action }[]
  readonly entries: readonly PolicyMatchEntry[]
}

/** A policy compiles completely or not at all. */
export type PolicyCompileResult =
  | { readonly kind: 'compiled'; readonly compiled: CompiledTrafficPolicy }
  | { readonly kind: 'refused'; readonly problems: readonly SpecProblem[] }

export function compilePolicy(policy: TrafficPolicy): PolicyCompileResult {
  const { meta, generation, spec, problems, isTranslated = false } = policy
  if (spec === undefined) return { kind: 'refused', problems: problems.length > 0 ? problems : [noSpec] }
  const errors: SpecProblem[] = [...problems]
  // Galactic's schema has validated a translated policy. Unlike Portolan's, it permits a rule that matches no packet.
  if (!isTranslated) validateAgainstSchema(trafficPolicyKind.spec, spec, 'spec', { problems: errors, isStrict: true })
  if (errors.length > 0) return { kind: 'refused', problems: errors }
  const entries = compileRules(spec, errors, isTranslated)
  if (errors.length > 0) return { kind: 'refused', problems: errors }
  const rules = spec.rules.map(({ name, action }) => ({ name, action: actionOf(action) }))
  const options = optionsOf(spec)
  return {
    kind: 'compiled',
    compiled: {
      uid: uidOf(meta),
      generation,
      stateful: spec.stateful ?? true,
      ...(options.length > 0 && { options }),
      rules,
      entries,
    },
  }
}

function optionsOf({ unclassified, fragments, otherProtocols }: TrafficPolicySpec): readonly PolicyOption[] {
  return [
    ...(unclassified === 'Deny' ? (['denyUnclassified'] as const) : []),
    ...(fragments === 'Deny' ? (['denyFragments'] as const) : []),
    ...(otherProtocols === 'Evaluate' ? (['evaluateOtherProtocols'] as const) : []),
  ]
}

/** Formats problems for a status message or stderr. */
export function describeProblems(problems: readonly SpecProblem[]): string {
  return problems.map(({ path, message, hint }) => `${path}: ${message}; ${hint}`).join('\n')
}

const noSpec: SpecProblem = { path: 'spec', message: 'the policy has no spec', hint: 'add spec.rules' }

function compileRules(
  { rules }: TrafficPolicySpec,
  problems: SpecProblem[],
  permitsIdleRules: boolean,
): readonly PolicyMatchEntry[] {
  let total = 0
  for (const [index, { name, match = {} }] of rules.entries()) {
    const path = `spec.rules[${index}]`
    const count = countEntries(match)
    if (count === 0 && !permitsIdleRules) {
      const message = `rule "${name}" matches no packet: its networks, protocols and family exclude each other`
      problems.push({ path, message, hint: 'give it networks and protocols of one family, or delete it' })
    }
    if (total <= maxEntries && total + count > maxEntries) {
      const message = `rule "${name}" brings the policy to ${total + count} compiled entries, but only ${maxEntries} fit`
      problems.push({ path, message, hint: 'shorten its lists: each combination of their items takes an entry' })
    }
    total += count
  }
  // One rule can have a million combinations, so a policy that does not fit is never expanded.
  return total > maxEntries ? [] : rules.flatMap(compileRule)
}

function countEntries(match: TrafficMatch): number {
  const { sourcePorts, destinationPorts, icmp = [] } = match
  return headersOf(match).length * (icmp.length || rangesOf(sourcePorts).length * rangesOf(destinationPorts).length)
}

export function actionOf(action: TrafficRule['action']): Action {
  return action === 'Allow' ? 'allow' : 'deny'
}

function compileRule({ action, match = {} }: TrafficRule, rule: number): readonly PolicyMatchEntry[] {
  return headersOf(match).flatMap((header) =>
    transportsOf(match).map((transport) => ({
      ...header,
      ...transport,
      ...(match.paths !== undefined && match.paths.length > 0 && { paths: pathsOf(match.paths) }),
      action: actionOf(action),
      rule,
    })),
  )
}

type Header = Pick<PolicyMatchEntry, 'family' | 'protocol' | 'source' | 'destination'>

function headersOf(match: TrafficMatch): readonly Header[] {
  const addresses = product(networksOf(match.sources), networksOf(match.destinations))
  return addresses.flatMap(([source, destination]) =>
    protocolsOf(match).flatMap((protocol) => {
      const families = [familyOf(match), source?.ip.family, destination?.ip.family, familyOfProtocol(protocol)]
      const known = families.filter((family) => family !== undefined)
      // No packet matches CIDRs of two IP families, or ICMP of the other family.
      if (new Set(known).size > 1) return []
      return withoutUndefined({ family: known[0], protocol, source, destination })
    }),
  )
}

function product<A, B>(left: readonly A[], right: readonly B[]): readonly (readonly [A, B])[] {
  return left.flatMap((one) => right.map((other) => [one, other] as const))
}

/** Undefined means any network. */
function networksOf(cidrs: readonly string[] = []): readonly (Prefix | undefined)[] {
  return cidrs.length === 0 ? [undefined] : cidrs.map((cidr) => parsePrefix(cidr)?.prefix)
}

function familyOf({ ipFamily }: TrafficMatch): Family | undefined {
  return ipFamily === undefined ? undefined : ipFamily === 'IPv4' ? 'ipv4' : 'ipv6'
}

function familyOfProtocol(protocol: EntryProtocol | undefined): Family | undefined {
  return protocol === 'icmp' ? 'ipv4' : protocol === 'icmpv6' ? 'ipv6' : undefined
}

function protocolsOf({ protocols = [] }: TrafficMatch): readonly (EntryProtocol | undefined)[] {
  return protocols.length === 0 ? [undefined] : protocols.map((word) => word.toLowerCase() as EntryProtocol)
}

type Transport = Pick<PolicyMatchEntry, 'sourcePorts' | 'destinationPorts' | 'icmpType' | 'icmpCode'>

function transportsOf({ sourcePorts, destinationPorts, icmp = [] }: TrafficMatch): readonly Transport[] {
  const ofIcmp = icmp.map(({ type, code }) => ({ icmpType: type, ...(code !== undefined && { icmpCode: code }) }))
  if (ofIcmp.length > 0) return ofIcmp
  return product(rangesOf(sourcePorts), rangesOf(destinationPorts)).map(([source, destination]) => ({
    ...(source !== undefined && { sourcePorts: source }),
    ...(destination !== undefined && { destinationPorts: destination }),
  }))
}

function rangesOf(ranges: TrafficMatch['sourcePorts'] = []): readonly (PortRange | undefined)[] {
  return ranges.length === 0 ? [undefined] : ranges.map(({ from, to }) => ({ from, to: to ?? from }))
}

/** Sorted by bit, so that the order of the list does not affect the result. */
function pathsOf(paths: NonNullable<TrafficMatch['paths']>): readonly PathClass[] {
  return pathClassNames.filter((path) => paths.includes(path))
}
