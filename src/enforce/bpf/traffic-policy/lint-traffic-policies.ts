/** Lints a cluster's TrafficPolicies and the objects that bind them. */
import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { type Ip, parseIp } from '#base/ip'
import { type Prefix, parsePrefix, printPrefix } from '#base/prefix'
import { compareText, pluralize } from '#base/text'
import type { Cluster } from '#objects/model/cluster'
import { gapMayHideKinds } from '#objects/model/gap'
import { keyOf } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'
import { attachmentAnnotation } from '#objects/model/traffic-policy/pod-attachment'
import type { TrafficPolicy, TrafficPolicyBinding } from '#objects/model/traffic-policy/traffic-policy'
import { reservedPolicyName, type TrafficRule } from '#objects/model/traffic-policy/traffic-policy-schema'
import { compilePolicy } from './compile-policy'
import { defaultDenyAll } from './default-deny-all'
import type { Direction } from './entry'
import { trafficFinding } from './findings'
import { lintDefaults } from './lint-defaults'
import { lintReplies, type ReverseDirectionPolicy } from './lint-replies'
import { lintRules } from './lint-rules'

export function lintTrafficPolicies(cluster: Cluster): readonly Finding[] {
  const uses = listUses(cluster)
  const policies = [...cluster.trafficPolicies.values()]
  return [
    ...policies.flatMap((policy) =>
      lintPolicy(
        policy,
        uses.filter(({ key }) => key === keyOf(policy.meta)),
        cluster,
      ),
    ),
    ...lintReferences(cluster),
    ...lintDoubles(cluster),
    ...lintAnnotations(cluster),
  ]
}

/** A reference to a policy from one direction of a binding or EdgeService. */
type Use = { readonly key: string; readonly direction: Direction; readonly other: string | undefined }

export type References = {
  readonly ingressPolicyRef?: { readonly name: string }
  readonly egressPolicyRef?: { readonly name: string }
}

function listUses(cluster: Cluster): readonly Use[] {
  const bindings = [...cluster.trafficPolicyBindings.values()].map(({ meta, spec }) => ({ meta, refs: spec }))
  const services = [...cluster.edgeServices.values()].map(({ meta, spec }) => ({ meta, refs: spec?.trafficPolicy }))
  return [...bindings, ...services].flatMap(({ meta, refs }) => usesOf(meta.namespace, refs))
}

function usesOf(namespace: string, refs: References = {}): readonly Use[] {
  const nameOf = (ref: { readonly name: string } | undefined) =>
    ref === undefined ? undefined : `${namespace}/${ref.name}`
  const [ingress, egress] = [nameOf(refs.ingressPolicyRef), nameOf(refs.egressPolicyRef)]
  return [
    ...(ingress === undefined ? [] : [{ key: ingress, direction: 'ingress' as const, other: egress }]),
    ...(egress === undefined ? [] : [{ key: egress, direction: 'egress' as const, other: ingress }]),
  ]
}

function lintPolicy(policy: TrafficPolicy, uses: readonly Use[], cluster: Cluster): readonly Finding[] {
  const compilation = compilePolicy(policy)
  if (compilation.kind === 'refused') {
    // Schema violations were already reported when the object was parsed.
    if (policy.problems.length > 0) return []
    return compilation.problems.map((problem) => trafficFinding('traffic-policy.uncompilable', policy.meta, problem))
  }
  const { compiled } = compilation
  const mayBeIngress = uses.length === 0 || uses.some(({ direction }) => direction === 'ingress')
  const replies = othersOf(policy, uses, cluster).flatMap((other) => lintReplies(policy, compiled, other))
  const findings = [
    ...lintRules(policy, compiled),
    ...lintDefaults(policy, compiled),
    ...(mayBeIngress ? lintNat64(policy) : []),
    ...replies,
  ]
  return policy.isTranslated === true ? findings.map(pointAtMatch) : findings
}

/** The manifest of a translated policy has other names for the fields of a match. */
function pointAtMatch(finding: Finding): Finding {
  return finding.path === undefined ? finding : { ...finding, path: finding.path.replace(/(?<=\.match)\..*/, '') }
}

/**
 * The policies that evaluate this policy's replies. An unbound policy is assumed to be bound in both directions, unless it
 * is Galactic's, where each direction has a policy of its own.
 */
function othersOf(policy: TrafficPolicy, uses: readonly Use[], cluster: Cluster): readonly ReverseDirectionPolicy[] {
  if (uses.length === 0)
    return policy.spec === undefined || policy.isTranslated === true
      ? []
      : [{ name: 'the same policy in the other direction', spec: policy.spec }]
  const others = new Map(uses.map(({ direction, other }) => [other, direction === 'ingress' ? 'egress' : 'ingress']))
  return [...others].flatMap(([key, direction]): readonly ReverseDirectionPolicy[] => {
    if (key === undefined) return [{ name: `the built-in ${direction} policy`, spec: defaultDenyAll.spec }]
    const spec = cluster.trafficPolicies.get(key)?.spec
    return spec === undefined ? [] : [{ name: `the ${direction} policy ${key}`, spec }]
  })
}

function lintReferences(cluster: Cluster): readonly Finding[] {
  const { trafficPolicies, trafficPolicyBindings, vpcAttachments, edgeServices } = cluster
  const bindings = [...trafficPolicyBindings.values()].flatMap(({ meta, spec }) => {
    const key = `${meta.namespace}/${spec?.vpcAttachmentRef.name}`
    const lost =
      spec === undefined || vpcAttachments.has(key) ? [] : [noSuch(meta, 'vpcAttachmentRef', `VPCAttachment ${key}`)]
    return [...lost, ...lostPolicies(meta, { refs: spec, path: 'spec', trafficPolicies })]
  })
  const services = [...edgeServices.values()].flatMap(({ meta, spec }) =>
    lostPolicies(meta, { refs: spec?.trafficPolicy, path: 'spec.trafficPolicy', trafficPolicies }),
  )
  return [...bindings, ...services]
}

type Looking = {
  readonly refs: References | undefined
  readonly path: string
  readonly trafficPolicies: Cluster['trafficPolicies']
}

function lostPolicies(meta: TrafficPolicy['meta'], { refs = {}, path, trafficPolicies }: Looking): readonly Finding[] {
  return (['ingressPolicyRef', 'egressPolicyRef'] as const).flatMap((field) => {
    const { [field]: ref } = refs
    if (ref === undefined || ref.name === reservedPolicyName) return []
    const key = `${meta.namespace}/${ref.name}`
    return trafficPolicies.has(key) ? [] : [noSuch(meta, field, `TrafficPolicy ${key}`, path)]
  })
}

function noSuch(meta: TrafficPolicy['meta'], field: string, what: string, path = 'spec'): Finding {
  return trafficFinding('traffic-policy.dangling-reference', meta, {
    path: `${path}.${field}.name`,
    message: `there is no ${what} in the input; references stay in their namespace`,
    hint: 'add it, or correct the name',
  })
}

/** The older binding wins, and then the first by name. */
export function compareBindings(one: TrafficPolicyBinding, other: TrafficPolicyBinding): number {
  const [a, b] = [one.meta.creationTimestamp ?? '', other.meta.creationTimestamp ?? '']
  return compareText(a, b) || compareText(one.meta.name, other.meta.name)
}

function lintDoubles({ trafficPolicyBindings }: Cluster): readonly Finding[] {
  const counting = new Map<string, TrafficPolicyBinding>()
  return [...trafficPolicyBindings.values()].sort(compareBindings).flatMap((binding) => {
    const { meta, spec } = binding
    if (spec === undefined) return []
    const key = `${meta.namespace}/${spec.vpcAttachmentRef.name}`
    const first = counting.get(key)
    if (first === undefined) {
      counting.set(key, binding)
      return []
    }
    const message = `VPCAttachment ${key} is bound by TrafficPolicyBinding ${first.meta.name} already, which takes precedence`
    return [
      trafficFinding('traffic-policy.bound-twice', meta, {
        path: 'spec.vpcAttachmentRef',
        message,
        hint: 'delete one of the two',
      }),
    ]
  })
}

/** Reports one finding per attachment. A binding whose attachment is missing is reported elsewhere, as a dangling reference. */
function lintAnnotations({ pods, trafficPolicyBindings, vpcAttachments, gaps }: Cluster): readonly Finding[] {
  const annotated = [...pods.values()].filter(
    ({ meta, phase }) =>
      meta.annotations[attachmentAnnotation] !== undefined && phase !== 'Succeeded' && phase !== 'Failed',
  )
  const bound = new Set(
    [...trafficPolicyBindings.values()].map(({ meta, spec }) => `${meta.namespace}/${spec?.vpcAttachmentRef.name}`),
  )
  const mayBeUnread = (kind: string, { meta }: Pod): boolean =>
    [...gaps.values()].some((gap) => gapMayHideKinds(gap, [kind], meta.namespace))

  function lintGroup([pod, ...others]: readonly Pod[]): readonly Finding[] {
    if (pod === undefined) return []
    const key = attachmentOf(pod)
    const subject = others.length === 0 ? 'the pod' : `the pod and ${pluralize(others.length, 'other')}`
    const path = 'metadata.annotations'
    if (pod.hostNetwork) {
      const message = `no TrafficPolicy applies to ${subject}: ${attachmentAnnotation} has no effect with hostNetwork`
      const hint = 'remove hostNetwork or the annotation'
      return [trafficFinding('traffic-policy.ignored-annotation', pod.meta, { path, message, hint })]
    }
    if (bound.has(key) || mayBeUnread('TrafficPolicyBinding', pod)) return []
    const isMissing = !vpcAttachments.has(key) && !mayBeUnread('VPCAttachment', pod)
    const problem = isMissing ? 'is not in the input and has no binding' : 'has no binding in the input'
    return [
      trafficFinding('traffic-policy.unbound-pod', pod.meta, {
        path,
        message: `${attachmentAnnotation} names VPCAttachment ${key}, which ${problem}; in enforce mode, all traffic of ${subject} is denied`,
        hint: `correct the annotation, or create ${isMissing ? 'the VPCAttachment and ' : ''}a TrafficPolicyBinding for it`,
      }),
    ]
  }

  return [...groupBy(annotated, (pod) => `${pod.hostNetwork} ${attachmentOf(pod)}`).values()].flatMap(lintGroup)
}

function attachmentOf({ meta }: Pod): string {
  return `${meta.namespace}/${meta.annotations[attachmentAnnotation]}`
}

const wellKnown = parseIp('64:ff9b::')

/** Maps an IPv4 prefix of length n to its NAT64 prefix of length 96 + n. */
function nat64Prefix(prefix: Prefix): Prefix {
  const [a = 0, b = 0, c = 0] = wellKnown?.words ?? []
  const ip: Ip = { family: 'ipv6', words: [a, b, c, prefix.ip.words[0] ?? 0] }
  return { ip, length: 96 + prefix.length }
}

/**
 * Ingress policy runs after NAT64, so rules for IPv4 sources miss the clients of an IPv4 VIP. Skips rules whose paths
 * exclude VIP, and rules that have a NAT64 counterpart with the same action.
 */
function lintNat64({ meta, spec, isTranslated }: TrafficPolicy): readonly Finding[] {
  const rules = spec?.rules ?? []
  return rules.flatMap((rule, index) => {
    const { paths = [], sources = [], ipFamily } = rule.match ?? {}
    if (paths.length > 0 && !paths.includes('VIP')) return []
    const ipv4 = sources.filter((cidr) => !cidr.includes(':'))
    const lost = ipv4.length > 0 ? ipv4 : ipFamily === 'IPv4' ? ['0.0.0.0/0'] : []
    const wanted = lost.flatMap((cidr) => {
      const prefix = parsePrefix(cidr)?.prefix
      return prefix === undefined ? [] : [printPrefix(nat64Prefix(prefix))]
    })
    const missing = wanted.filter((cidr) => !rules.some((other) => isNamed(other, rule, cidr)))
    if (missing.length === 0) return []
    const what =
      sources.length > 0 ? `its IPv4 ${ipv4.length === 1 ? 'source' : 'sources'} ${ipv4.join(', ')}` : 'ipFamily IPv4'
    const isSure = paths.length === 1
    const finding = trafficFinding('traffic-policy.ipv4-behind-vip', meta, {
      path: `spec.rules[${index}].match.${sources.length > 0 ? 'sources' : 'ipFamily'}`,
      message: `rule "${rule.name}": ${what} cannot match the clients of an IPv4 VIP${isSure ? ', so that the rule never matches' : ''}: they arrive as 64:ff9b::<client IPv4>`,
      hint: `the equivalent is ${isTranslated === true ? 'sourceCIDRs' : 'sources'}: [${missing.join(', ')}] in a rule for IPv6`,
    })
    // Unless the rule names the path VIP, nothing shows that the interface has one.
    return paths.includes('VIP') ? finding : { ...finding, severity: 'info' }
  })
}

function isNamed({ action, match = {} }: TrafficRule, rule: TrafficRule, cidr: string): boolean {
  return action === rule.action && (match.sources ?? []).includes(cidr)
}
