/** Finds the rules for names that CoreDNS's `autopath` defeats, whether or not a setting has the name. */
import type { Finding } from '#base/finding'
import type { Context } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { autopathFix, describeAutopath, hasAutopath, unmatchedAutopathName } from '#diagnosis/dependencies/autopath'
import { podOfSet, podSetsOf } from '#diagnosis/dependencies/pod-sets'
import { lookupsOfPod } from '#diagnosis/dependencies/proxied-lookups'
import { ciliumPeerOf } from '#network/cilium/policy/compile/rule'
import { classOf } from '#network/policy/evaluate/classify'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import { lintFinding } from '#network/policy/findings'
import type { CompiledPolicy } from '#network/policy/rules/policy-rule'

export function lintAutopath(context: Context): readonly Finding[] {
  const { base } = preparedPoliciesOf(context)
  if (base.semantics.lookupsOf === undefined || !hasAutopath(context.cluster).value) return []
  const found = new Map<CompiledPolicy, Finding>()
  for (const workload of podSetsOf(context.cluster).values()) {
    const pod = podOfSet(workload)
    const dns = { ...workload.template.spec, namespace: pod.meta.namespace }
    for (const policy of policiesSelecting(base, 'egress', classOf(base, { kind: 'pod', pod })).policies)
      for (const { name, path } of found.has(policy) ? [] : namesIn(policy)) {
        const longer = unmatchedAutopathName(context, dns, name, lookupsOfPod(context, pod))
        if (longer === undefined) continue
        const details = { message: describeAutopath(name, longer), path, hint: autopathFix(name, longer) }
        found.set(policy, lintFinding('policy.autopath-hides-name', policy.source, details))
        break
      }
  }
  return [...found.values()]
}

/** A pattern is represented by one name that it matches. */
function namesIn({ rules }: CompiledPolicy): readonly { readonly name: string; readonly path: string }[] {
  return rules
    .flatMap(({ action, peers }) => (action === 'allow' && peers !== 'any' ? peers : []))
    .flatMap((match) => {
      const peer = match.kind === 'own' ? ciliumPeerOf(match) : undefined
      const text = peer?.kind === 'name' ? (peer.fqdn.matchName ?? peer.fqdn.matchPattern) : undefined
      return text === undefined ? [] : { name: text.replace(/\.$/, '').replaceAll(/\*+/g, 'any'), path: match.path }
    })
}
