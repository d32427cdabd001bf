/** Judges a change to an object that the review does not evaluate. It knows no operator, only the shape of the object. */

import { recordOf, recordsIn } from '#base/json'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { AccountVerdict } from '#policies/change/account'
import { namespaceOf, refOfManifest } from '#policies/files/policy-manifest'
import { valueAtPath } from '../../repository/targets'
import { changedFields } from './changed-fields'
import type { ObjectDifference } from './differing-objects'

/** The groups of Kubernetes itself that have no object with a pod, a port or an address. */
const harmlessGroup =
  /^(?:autoscaling|policy|(?:rbac\.authorization|storage|snapshot\.storage|scheduling|apiextensions|coordination|certificates|flowcontrol\.apiserver|node|resource|autoscaling)\.k8s\.io)\//

const harmlessCoreKind = /^(?:ServiceAccount|PersistentVolume(?:Claim)?|ResourceQuota|LimitRange|IngressClass)$/

/** The last names of fields, in a custom resource. */
const describesPods = /^(?:replicas|instances|image|imageName|containers|podTemplate|resources|storage|nodeSelector)$/
const describesPort = /^(?:ports?|\w+Port)$/
const describesLabels = /^(?:labels|podLabels|matchLabels)$/

/** `policies` are those after the change, and `changedPolicies` the ones that it adds or edits. */
export function judgeOtherKind(
  { before, after, latest: { object } }: ObjectDifference,
  { policies, changedPolicies }: Readonly<Record<'policies' | 'changedPolicies', readonly RawObject[]>>,
): AccountVerdict {
  if (harmlessGroup.test(object.apiVersion) || harmlessCoreKind.test(object.kind)) return { cause: 'harmless-kind' }
  // Pods that leave need no rule.
  if (after === undefined) return { cause: 'no-pods-or-ports' }
  const fields = changedFields(contentOf(before?.object), contentOf(object))
  const matching = (all: readonly string[], name: RegExp, depth = Number.POSITIVE_INFINITY): readonly string[] =>
    all.filter((field) => field.split('.').some((part, at) => at < depth && name.test(part)))
  const createsPods = matching(changedFields(undefined, contentOf(object)), describesPods, maxPodDepth).length > 0
  const namespaces = namespacesOf(object)
  if (createsPods && before === undefined) {
    const hasRules = policies.some((policy) => isForPodsOf(object, policy, changedPolicies.includes(policy)))
    return hasRules ? { cause: 'pods-have-rules' } : { cause: 'may-create-pods', namespaces }
  }
  const details = [...matching(fields, describesPort), ...(createsPods ? matching(fields, describesLabels) : [])]
  return details.length === 0 ? { cause: 'no-pods-or-ports' } : { cause: 'unevaluated-object', details, namespaces }
}

/** Deeper fields with these names are usually about something else, such as the resources that a rule matches. */
const maxPodDepth = 3

function contentOf(object: RawObject | undefined): unknown {
  const { metadata: _, status: __, ...content } = object?.value ?? {}
  return content
}

/** A webhook or an API service has no namespace, and names that of its Service. */
function namespacesOf(object: RawObject): readonly string[] {
  const { value } = object
  const services = [...recordsIn(value.webhooks).map(({ clientConfig }) => clientConfig), value.spec]
  const names = [
    valueAtPath(value, 'metadata', 'namespace'),
    ...services.map((owner) => valueAtPath(owner, 'service', 'namespace')),
  ]
  return [...new Set(names.filter((name) => typeof name === 'string'))]
}

/**
 * True if a policy with rules can be meant for the pods of an object: it selects them by the object's name, or by a
 * label of the operator's domain. A policy of the same change counts with any selector.
 */
function isForPodsOf(object: RawObject, policy: RawObject, isChanged: boolean): boolean {
  const spec = recordOf(policy.value.spec)
  const home = namespaceOf(policy)
  if (home !== undefined && home !== valueAtPath(object.value, 'metadata', 'namespace')) return false
  const hasRules = [...recordsIn(spec.ingress), ...recordsIn(spec.egress)].length > 0
  const selector = recordOf(spec.podSelector ?? spec.endpointSelector)
  const terms = [
    ...Object.entries(recordOf(selector.matchLabels)).map(([key, value]) => ({ key, values: [value] })),
    ...recordsIn(selector.matchExpressions).map(({ key, values }) => ({ key: String(key), values: [values].flat() })),
  ]
  const domain = object.apiVersion.split('/')[0]?.split('.').slice(-2).join('.') ?? ''
  const { name } = refOfManifest(object)
  return hasRules && (isChanged || terms.some(({ key, values }) => key.includes(`${domain}/`) || values.includes(name)))
}
