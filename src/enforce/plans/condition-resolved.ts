/** Computes the conditions that report whether policy references resolve and policies are valid. */

import { getOrAdd } from '#base/get-or-add'
import { pluralize } from '#base/text'
import type { References } from '#enforce/bpf/traffic-policy/lint-traffic-policies'
import type { Cluster } from '#objects/model/cluster'
import { keyOf } from '#objects/model/meta'
import type { EdgeService, SpecProblem, TrafficPolicy } from '#objects/model/traffic-policy/traffic-policy'
import { reservedPolicyName } from '#objects/model/traffic-policy/traffic-policy-schema'
import type { ConditionWithoutTime } from './condition'
import { isOwnedByController, type ResolvedPolicyReference, resolveReference } from './resolve-reference'

type Answer = Pick<ConditionWithoutTime, 'status' | 'reason' | 'message'>

/** Resolves a reference in a namespace. The result of `createPolicyResolver` compiles each policy only once. */
export type PolicyResolver = (
  namespace: string,
  reference: { readonly name: string } | undefined,
) => ResolvedPolicyReference

export function createPolicyResolver(cluster: Pick<Cluster, 'trafficPolicies'>): PolicyResolver {
  const known = new Map<string, ResolvedPolicyReference>()
  return (namespace, reference) => {
    const key = `${namespace}/${reference?.name ?? ''}`
    return getOrAdd(known, key, () => resolveReference(cluster, namespace, reference))
  }
}

const reasons: Readonly<Record<ResolvedPolicyReference['kind'], Answer['reason']>> = {
  default: 'Default',
  policy: 'Resolved',
  invalid: 'PolicyInvalid',
  missing: 'PolicyNotFound',
  foreign: 'NameReserved',
}

function answerOf(resolution: ResolvedPolicyReference): Answer {
  const reason = reasons[resolution.kind]
  switch (resolution.kind) {
    case 'default':
      return { status: 'True', reason, message: `the built-in policy ${reservedPolicyName}` }
    case 'policy': {
      const { policy } = resolution
      return { status: 'True', reason, message: `TrafficPolicy ${keyOf(policy.meta)}, generation ${policy.generation}` }
    }
    default:
      return { status: 'False', reason, message: resolution.message }
  }
}

type Both = { readonly ingress: Answer; readonly egress: Answer }

function answersOf(resolve: PolicyResolver, namespace: string, refs: References): Both {
  return {
    ingress: answerOf(resolve(namespace, refs.ingressPolicyRef)),
    egress: answerOf(resolve(namespace, refs.egressPolicyRef)),
  }
}

/**
 * Combines both directions into one condition: False with the reason of the first failure, or reason Default if neither
 * names a policy.
 */
function together({ ingress, egress }: Both): Answer {
  const message = `ingress: ${ingress.message}; egress: ${egress.message}`
  const lost = [ingress, egress].find(({ status }) => status === 'False')
  if (lost !== undefined) return { status: 'False', reason: lost.reason, message }
  const isDefault = ingress.reason === 'Default' && egress.reason === 'Default'
  return { status: 'True', reason: isDefault ? 'Default' : 'Resolved', message }
}

/** `Resolved` covers both directions and the attachment. `IngressResolved` and `EgressResolved` cover one direction each. */
export function resolvedCondition(
  resolve: PolicyResolver,
  { namespace, refs, lostAttachment }: ReferenceInput,
): readonly ConditionWithoutTime[] {
  const both = answersOf(resolve, namespace, refs)
  const lost = {
    status: 'False',
    reason: 'AttachmentNotFound',
    message: `there is no VPCAttachment ${lostAttachment}; create it, or correct vpcAttachmentRef`,
  }
  return [
    { type: 'Resolved', ...(lostAttachment === undefined ? together(both) : (lost as Answer)) },
    { type: 'IngressResolved', ...both.ingress },
    { type: 'EgressResolved', ...both.egress },
  ]
}

export type ReferenceInput = {
  readonly namespace: string
  readonly refs: References
  /** The `namespace/name` of the attachment, if it does not exist. */
  readonly lostAttachment?: string
}

/** References resolve only in the service's namespace, never in the provider's. */
export function edgeServiceCondition(
  resolve: PolicyResolver,
  { meta, spec, problems }: EdgeService,
): ConditionWithoutTime {
  const type = 'TrafficPolicyResolved'
  if (spec === undefined) return { type, ...invalidCondition(problems) }
  return { type, ...together(answersOf(resolve, meta.namespace, spec.trafficPolicy ?? {})) }
}

/** The condition of an object that the API server would reject. */
export function invalidCondition(problems: readonly SpecProblem[]): Answer {
  const text = problems.map(({ path, message, hint }) => `${path}: ${message}; ${hint}`).join('; ')
  return { status: 'False', reason: 'Invalid', message: text === '' ? 'it has no spec; write one' : text }
}

/** A reference to the reserved name resolves to the built-in policy, so a user's policy with that name is checked separately. */
export function policyCondition(resolve: PolicyResolver, { meta }: TrafficPolicy): ConditionWithoutTime {
  const type = 'Valid'
  const resolution = resolve(meta.namespace, { name: meta.name })
  if (resolution.kind === 'policy') {
    const { rules, entries } = resolution.compiled
    const size = `${pluralize(rules.length, 'rule')}, ${pluralize(entries.length, 'compiled entry', 'compiled entries')}`
    return { type, status: 'True', reason: 'Valid', message: size }
  }
  if (resolution.kind === 'default' && isOwnedByController(meta)) {
    return { type, status: 'True', reason: 'BuiltIn', message: 'the built-in policy, which denies everything' }
  }
  if (resolution.kind === 'invalid') return { type, status: 'False', reason: 'Invalid', message: resolution.why }
  const message = 'message' in resolution ? resolution.message : ''
  return { type, status: 'False', reason: 'NameReserved', message }
}
