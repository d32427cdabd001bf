/** Finds directions that policies close or open completely, and Cilium rules whose effect is easy to misread. */

import type { Finding } from '#base/finding'
import { joinWithLimit } from '#base/text'
import type { CompiledPolicy } from '#network/policy/rules/policy-rule'
import { type CiliumPolicy, type CiliumRuleEntry, ciliumSections } from '#objects/model/cilium-policy'
import { locationOf } from '#objects/model/meta'
import { describePod } from '#objects/model/pod'
import { type LintCode, lintFinding } from '../findings'
import { coversRule } from './covers'
import type { LintContext } from './lint-context'

/** Considers all policies of a pod together, and reports on the first one that isolates it. */
export function lintCombinedEffects(context: LintContext): readonly Finding[] {
  return (['ingress', 'egress'] as const).flatMap((direction) => {
    const byPolicy = new Map<
      string,
      { readonly code: LintCode; readonly policy: CompiledPolicy; readonly names: string[] }
    >()
    for (const subject of context.pods) {
      const all = context.policiesOf(subject, direction)
      // With ordered tiers, a single tier does not determine what is allowed.
      if (all.some(({ tier, orderedTier }) => orderedTier !== undefined && tier !== 'normal')) continue
      const policies = all.filter(({ tier }) => tier === 'normal')
      const first = policies.find(({ isolates }) => isolates)
      const code = effectOf(policies)
      if (first === undefined || code === undefined) continue
      const key = `${code} ${context.policyIndex.policies.indexOf(first)}`
      const known = byPolicy.get(key) ?? { code, policy: first, names: [] }
      byPolicy.set(key, known)
      for (const pod of subject.pods) known.names.push(describePod(pod))
    }
    return [...byPolicy.values()].map(({ code, policy, names }) => {
      const who = joinWithLimit([...new Set(names)].sort(), 3)
      const message =
        code === 'policy.all-blocked'
          ? `all ${direction} of ${who} is denied: no rule allows any`
          : `all ${direction} of ${who} is open: a rule allows everything`
      return lintFinding(code, policy.source, { message, path: policy.subject.path })
    })
  })
}

function effectOf(policies: readonly CompiledPolicy[]): LintCode | undefined {
  const rules = policies.flatMap((policy) => policy.rules)
  if (rules.length === 0) return 'policy.all-blocked'
  if (rules.some(({ action }) => action === 'deny')) return undefined
  const isOpen = rules.some(
    (rule) => rule.action === 'allow' && coversRule(rule, { path: '', action: 'allow', peers: 'any', ports: 'any' }),
  )
  return isOpen ? 'policy.all-allowed' : undefined
}

export function lintCilium({ policyIndex: { cluster } }: LintContext): readonly Finding[] {
  return [...cluster.ciliumPolicies.values()].flatMap((policy) =>
    policy.specs.flatMap(({ sections }) =>
      ciliumSections.flatMap((section) =>
        isDefaultDeny(section, sections[section] ?? [])
          ? []
          : (sections[section] ?? []).flatMap((element) => lintElement(policy, section, element)),
      ),
    ),
  )
}

/** The CRD's field names, without the `from` or `to` prefix. */
const peerFields: Readonly<Record<string, string>> = {
  endpoints: 'Endpoints',
  cidrs: 'CIDR',
  cidrSets: 'CIDRSet',
  entities: 'Entities',
  nodes: 'Nodes',
  groups: 'Groups',
  services: 'Services',
  fqdns: 'FQDNs',
}

/** `ingress: [{}]` and `egress: [{}]` are Cilium's documented way to write default deny. */
function isDefaultDeny(section: string, [only, ...others]: readonly CiliumRuleEntry[]): boolean {
  if (section.endsWith('Deny') || only === undefined || others.length > 0) return false
  return Object.entries(only).every(([name, value]) => name === 'path' || value === undefined)
}

function lintElement({ meta }: CiliumPolicy, section: string, element: CiliumRuleEntry): readonly Finding[] {
  const source = locationOf(meta)
  const { path, ...members } = element
  const given = Object.entries(members).filter(([, value]) => value !== undefined)
  if (given.length === 0) {
    const direction = section.startsWith('ingress') ? 'ingress' : 'egress'
    if (section.endsWith('Deny')) {
      // A deny rule overrides every allow rule, so adding peers here would close working connections.
      const message = `the rule is empty: it matches no peer, and only makes ${direction} default deny`
      const hint = 'nothing is needed if default deny is its purpose'
      return [{ ...lintFinding('policy.empty-rule', source, { message, path, hint }), severity: 'info' }]
    }
    const message = `the rule is empty: in Cilium it allows nothing, and makes ${direction} default deny`
    const everybody = section.startsWith('ingress') ? 'fromEntities: [all]' : 'toEntities: [all]'
    const hint = `write ${everybody} to allow every peer, or keep the rule for default deny`
    return [lintFinding('policy.empty-rule', source, { message, path, hint })]
  }
  const empty = given.filter(([name, value]) => name in peerFields && Array.isArray(value) && value.length === 0)
  return empty.map(([name]) =>
    lintFinding('policy.empty-peers', source, {
      message: `${section.startsWith('ingress') ? 'from' : 'to'}${peerFields[name]} is an empty list, and so matches nothing`,
      path,
      hint: section.endsWith('Deny')
        ? 'list the peers to deny; without the list, the rule can deny every peer'
        : 'omit it to match every peer, or add peers',
    }),
  )
}
