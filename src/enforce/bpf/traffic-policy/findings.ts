/** Finding codes of the TrafficPolicy lint. */
import type { Finding, FindingTable } from '#base/finding'
import { locationOf, type Meta } from '#objects/model/meta'

export const trafficPolicyFindings = {
  'traffic-policy.uncompilable': {
    severity: 'error',
    meaning: 'The TrafficPolicy does not compile. An interface keeps its previous generation, or denies everything.',
    fix: 'Reduce the rules or their lists as the message says.',
  },
  'traffic-policy.denies-all': {
    severity: 'info',
    meaning: 'The TrafficPolicy has no rules, so it denies everything.',
    fix: 'Add a rule if the policy should allow traffic.',
  },
  'traffic-policy.shadowed-rule': {
    severity: 'warning',
    meaning: 'Earlier TrafficPolicy rules match every packet that this rule matches.',
    fix: 'Move the rule up, or delete it.',
  },
  'traffic-policy.redundant-item': {
    severity: 'info',
    meaning: 'A list item is contained in another item of the same list.',
    fix: 'Remove the item.',
  },
  'traffic-policy.idle-item': {
    severity: 'warning',
    meaning: 'A list item matches nothing, because the rule’s other lists have no item of its IP family.',
    fix: 'Remove the item, or add items of its IP family to the other lists.',
  },
  'traffic-policy.idle-rule': {
    severity: 'info',
    meaning: 'A rule of a Galactic policy matches nothing, because its sources and destinations share no IP family.',
    fix: 'Use one IP family on both sides, or delete the rule.',
  },
  'traffic-policy.empty-match': {
    severity: 'info',
    meaning: 'A rule’s match, or one of its lists, is empty or null. It then matches every packet, and not none.',
    fix: 'Add the items, or omit the field if the rule should match everything.',
  },
  'traffic-policy.skipped-deny': {
    severity: 'info',
    meaning: 'Traffic without a path class skips a Deny rule that has paths, and a later rule allows it.',
    fix: 'Set unclassified: Deny, or classify all traffic with the agent’s --path-mark or --path-prefixes.',
  },
  'traffic-policy.differs-in-galactic': {
    severity: 'info',
    meaning:
      'A policy of Galactic’s API group has no field that only Galactic defines, so Portolan applies its own defaults to replies, fragments and other IP protocols.',
    fix: 'For Galactic’s verdicts, give a rule one of Galactic’s fields, or set the fields in the message.',
  },
  'traffic-policy.ipv4-behind-vip': {
    severity: 'warning',
    meaning:
      'A rule for IPv4 sources never matches clients of an IPv4 VIP: behind it, they come from addresses in 64:ff9b::/96. A note, unless the rule names the path VIP.',
    fix: 'Add the NAT64 form of the CIDR, which the message gives.',
  },
  'traffic-policy.missing-reply-rule': {
    severity: 'warning',
    meaning: 'A stateless policy allows connections whose replies the other direction denies.',
    fix: 'Add a rule for the replies, or make the policy stateful.',
  },
  'traffic-policy.dangling-reference': {
    severity: 'warning',
    meaning:
      'A binding or an EdgeService names a policy or an attachment that the input lacks. Without the policy, the direction denies. Without the attachment, the binding applies only to annotated pods.',
    fix: 'Correct the name, or create the object.',
  },
  'traffic-policy.unbound-pod': {
    severity: 'warning',
    meaning:
      'A pod’s portolan.dev/attachment annotation names an attachment that has no binding in the input. In enforce mode, all of the pod’s traffic is denied.',
    fix: 'Create a TrafficPolicyBinding for the attachment, or remove the annotation.',
  },
  'traffic-policy.ignored-annotation': {
    severity: 'warning',
    meaning: 'A hostNetwork pod has the portolan.dev/attachment annotation. No TrafficPolicy applies to it.',
    fix: 'Remove the annotation, or give the pod its own network.',
  },
  'traffic-policy.bound-twice': {
    severity: 'error',
    meaning: 'Two bindings name one attachment. The older one applies, or the one with the lower name.',
    fix: 'Delete one of the bindings.',
  },
} as const satisfies FindingTable

export type TrafficFindingCode = keyof typeof trafficPolicyFindings

export type TrafficFindingDetails = { readonly path: string; readonly message: string; readonly hint: string }

export function trafficFinding(code: TrafficFindingCode, meta: Meta, note: TrafficFindingDetails): Finding {
  return { code, severity: trafficPolicyFindings[code].severity, ...locationOf(meta), ...note }
}
