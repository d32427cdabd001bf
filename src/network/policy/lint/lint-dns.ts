/** Finds pods whose egress policies allow some traffic but block cluster DNS. */

import type { Finding } from '#base/finding'
import { joinWithLimit } from '#base/text'
import { clusterDnsAccess } from '#network/policy/cluster-dns-access'
import type { CompiledPolicy } from '#network/policy/rules/policy-rule'
import { keyOf } from '#objects/model/meta'
import { namePods } from '#objects/model/pod'
import { lintFinding } from '../findings'
import type { LintContext } from './lint-context'

const protocols = ['UDP', 'TCP'] as const

/** Reports once per isolating policy, listing all affected pods and protocols. */
export function lintDns(context: LintContext): readonly Finding[] {
  const dns = clusterDnsAccess(context.policyIndex)
  const resolver = context.policyIndex.semantics.view?.resolver
  const blocked = new Map<CompiledPolicy, { readonly names: string[]; readonly protocols: Set<string> }>()
  const examined = new Set(context.policies)
  for (const subject of context.pods) {
    if (dns.servers.includes(subject.endpoint)) continue
    const policies = context.policiesOf(subject, 'egress')
    const isolating = policies.find(({ isolates }) => isolates)
    const isOpen = policies.some(({ rules }) => rules.some(({ action }) => action === 'allow'))
    if (isolating === undefined || !examined.has(isolating) || !isOpen || allowsOnlyApiServer(policies)) continue
    const closed = protocols.filter((protocol) => !dns.isReachedBy(subject.endpoint, protocol))
    if (closed.length === 0) continue
    const entry = blocked.get(isolating) ?? { names: [], protocols: new Set() }
    for (const name of namePods(subject.pods, ({ meta }) => keyOf(meta))) entry.names.push(name)
    for (const protocol of closed) entry.protocols.add(protocol)
    blocked.set(isolating, entry)
  }
  return [...blocked].map(([policy, { names, protocols: closed }]) => {
    const over = [...closed].join(' and ')
    const finding = lintFinding('policy.dns-blocked', policy.source, {
      message: `${joinWithLimit([...new Set(names)].sort(), 3)} cannot reach cluster DNS over ${over}: no policy allows port ${dns.port}${resolver?.isCertain ? ` of ${resolver.title}, which the pods query` : ''}`,
      path: policy.subject.path,
      hint: dns.fix,
    })
    return { ...finding, protocols: [...closed] }
  })
}

/** Whether the finding blocks DNS over UDP, which fails every lookup. Blocked TCP fails only lookups with large responses. */
export function findingBlocksUdp(finding: Finding & { readonly protocols?: readonly string[] }): boolean {
  return finding.protocols?.includes('UDP') === true
}

/** A controller connects to the API server by its IP address, and needs no DNS for that. */
function allowsOnlyApiServer(policies: readonly CompiledPolicy[]): boolean {
  const numbers = policies
    .flatMap(({ rules }) => rules.filter(({ action }) => action === 'allow'))
    .flatMap(({ ports }) =>
      ports === 'any'
        ? 0
        : ports.map((one) => (one.kind === 'range' && one.range.from === one.range.to ? one.range.from : 0)),
    )
  return numbers.includes(6443) && numbers.every((port) => port === 443 || port === 6443)
}
