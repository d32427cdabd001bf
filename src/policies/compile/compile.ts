/** Computes the rules of one namespace from its stored lines. It reads no flow, pod or file. */

import { groupBy } from '#base/group-by'
import { memoize, once } from '#base/memoize'
import { subtractPrefixes } from '#base/subtract-prefixes'
import { peerSideOf } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { printAccess, printAccessEnd } from '#policies/access/access-text'
import type { NamespaceLines } from '#policies/store/permits'
import type { CompilePlatform } from '#policies/store/platform'
import { applyPrecedence } from './apply-precedence'
import type { CompiledRule, PlacedAccess } from './compiled-rule'
import { joinRules, keyOfPlaced } from './compiled-rule'
import { dropCovered } from './drop-covered'
import { formsOfPermit, homeOfPermit } from './permit-forms'

export type Compilation = {
  /** The rules to write, by `keyOfPlaced`. */
  readonly rules: ReadonlyMap<string, CompiledRule>
  /** The rules that other ones contain. The files of an earlier release can have them. */
  readonly covered: () => ReadonlyMap<string, CompiledRule>
  /** The rules that a denial has cut or taken away, as they would be without it. */
  readonly denied: ReadonlyMap<string, CompiledRule>
  /** The denials that keep something out of an equal or a wider rule. */
  readonly effective: ReadonlySet<AccessLine>
}

/** The result depends on the order of the lines only in the order of its maps. */
export function compile({ permits, notes }: NamespaceLines, platform: CompilePlatform): Compilation {
  return compiled(permits)(notes)(platform)
}

/** One write needs the rules of the same lines to compare, to print and to check them. */
const compiled = memoize((permits: NamespaceLines['permits']) =>
  memoize((notes: NamespaceLines['notes']) =>
    memoize((platform: CompilePlatform) => compileLines({ permits, notes }, platform)),
  ),
)

function compileLines({ permits, notes }: NamespaceLines, platform: CompilePlatform): Compilation {
  const forms = permits.flatMap((permit) => formsOfPermit(permit, platform))
  const { kept, cut, effective } = applyPrecedence(
    forms,
    notes.filter(({ verb }) => verb === 'deny'),
  )
  const needed = joinRules(dropCovered(kept, platform))
  const copies = copiesOfDnsRule(needed)
  // With a baseline, the policies are applied under a trial, so none has to work without the others.
  const hasBaseline = permits.some((one) => one.facts.by === 'baseline' && homeOfPermit(one).kind === 'namespace')
  const rules = indexRules([...needed, ...(hasBaseline ? [] : copies.filter(isWithoutProxy(needed)))], platform)
  const without = (all: readonly CompiledRule[]): ReadonlyMap<string, CompiledRule> =>
    new Map([...indexRules(all, platform)].filter(([key]) => !rules.has(key)))
  const covered = once(() => without([...kept, ...copiesOfDnsRule(kept)]))
  return { rules, covered, denied: without(cut), effective }
}

function indexRules(rules: readonly CompiledRule[], platform: CompilePlatform): ReadonlyMap<string, CompiledRule> {
  const written = platform.sharesExcepts ? rules.flatMap(withoutExceptions) : rules
  return new Map(joinRules(written).map((rule) => [keyOfPlaced(rule), rule]))
}

/** Returns rules for the ranges around the exceptions of a block, because this plugin applies an exception to other rules too. */
function withoutExceptions(rule: CompiledRule): readonly CompiledRule[] {
  const side = peerSideOf(rule)
  const peer = rule[side]
  if (peer.kind !== 'range' || peer.except.length === 0) return [rule]
  return subtractPrefixes(peer.cidr, peer.except).map((cidr) => ({
    ...rule,
    [side]: { kind: 'range', cidr, except: [] },
  }))
}

/** Returns the rules for cluster DNS again for each workload with egress rules, whose policy is applied before the default deny. */
function copiesOfDnsRule(rules: readonly CompiledRule[]): readonly CompiledRule[] {
  const ofPlatform = rules.filter(({ permits }) => permits.some(({ facts }) => facts.by === 'platform'))
  const ofWorkloads = rules.filter(({ direction, home }) => direction === 'egress' && home.kind === 'workload')
  return [...groupBy(ofWorkloads, ({ client }) => printAccessEnd(client)).values()].flatMap(([{ client, home }]) =>
    ofPlatform.map((rule) => ({ ...rule, client, home, permits: [] })),
  )
}

/** Returns a test for the copies whose queries no rule of the same workload sends through the DNS proxy. */
function isWithoutProxy(rules: readonly CompiledRule[]): (copy: CompiledRule) => boolean {
  const proxied = new Set(rules.filter(({ lookup }) => lookup !== undefined).map(printAccess))
  return (copy) => !proxied.has(printAccess(copy))
}

/** Returns the compiled rule that a rule of the files is, or undefined if a person has written it. */
export function compiledRuleOf(
  { rules, covered, denied }: Compilation,
  written: PlacedAccess,
): CompiledRule | undefined {
  const key = keyOfPlaced(written)
  return rules.get(key) ?? covered().get(key) ?? denied.get(key)
}
