/** A common view of iptables and nftables rules for hops and verdicts. */
import { getOrAdd } from '#base/get-or-add'
import { commentOf as commentOfIptables, type Rule as IptablesRule } from '#network/netfilter/iptables/rule'
import { printRule } from '#network/netfilter/nftables/print/print-statement'
import type { TableFamily } from '#network/netfilter/nftables/ruleset'
import type { Rule as NftRule } from '#network/netfilter/nftables/statement'
import { describeRule as describeIptables } from '../iptables/describe-rule'

export type HopRule = IptablesRule | NftRule

export function isIptablesRule(rule: HopRule): rule is IptablesRule {
  return 'clauses' in rule
}

export function commentOf(rule: HopRule): string | undefined {
  return isIptablesRule(rule) ? commentOfIptables(rule) : rule.comment
}

/** The rule's original text. A rule parsed from JSON is printed as `nft list` would print it. */
export function textOfRule(rule: HopRule, table?: string): string | undefined {
  if (isIptablesRule(rule) || rule.text !== undefined) return rule.text
  const family = families.find((one) => table?.startsWith(`${one} `) === true) ?? 'inet'
  return printRule(rule, { family, indent: '', isScript: false })
}

const families: readonly TableFamily[] = ['ip', 'ip6', 'inet', 'arp', 'bridge', 'netdev']

/** Describes an iptables rule's matches in prose, and quotes an nftables rule. */
export function describeRule(rule: HopRule, table?: string): string {
  if (isIptablesRule(rule)) {
    return getOrAdd(described, rule, () => describeIptables(rule))
  }
  return `the rule is ${textOfRule(rule, table)?.trim()}`
}

const described = new WeakMap<IptablesRule, string>()

/** A rule that matches a destination address or port is the one that identifies the Service. */
export function matchesOnDestination(rule: HopRule): boolean {
  if (!isIptablesRule(rule))
    return rule.statements.some((statement) => statement.kind === 'vmap') || /daddr|dport/.test(textOfRule(rule) ?? '')
  return rule.clauses.some(
    (clause) =>
      clause.kind === 'destination' ||
      (clause.kind === 'match' && clause.options.some((option) => /^--dports?$/.test(option.flag))),
  )
}
