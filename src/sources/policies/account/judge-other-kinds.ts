/** Judges a change to an object that the review does not evaluate. The names of its fields can stop a change, and never prove it harmless. */

import type { RawObject } from '#objects/manifests/text/raw-object'
import type { AccountVerdict } from '#policies/change/account'
import { valueAtPath } from '../../repository/targets'
import { changedFields } from './changed-fields'
import type { ObjectDifference } from './differing-objects'
import { hasRulesForPods, type OtherObjects } from './has-rules-for-pods'
import { mayHavePods } from './operator-resources'

/** The groups of Kubernetes itself that have no object with a pod, a port or an address. */
const harmlessGroup =
  /^(?:autoscaling|policy|(?:rbac\.authorization|storage|snapshot\.storage|scheduling|apiextensions|coordination|certificates|flowcontrol\.apiserver|node|resource|autoscaling)\.k8s\.io)\//

const harmlessCoreKind = /^(?:ServiceAccount|PersistentVolume(?:Claim)?|ResourceQuota|LimitRange|IngressClass)$/

/** The last names of fields, in a custom resource. */
const describesPods = /^(?:replicas|instances|image|imageName|containers|podTemplate|resources|storage|nodeSelector)$/
const describesPort = /^(?:ports?|\w+Port)$/
const describesLabels = /^(?:labels|podLabels|matchLabels)$/

/** The user chooses the keys of a map such as `data` or `stringData`, so they are not fields of the kind. */
const keysOfUser = /\.(?:data|\w+Data|annotations)\..*/

export function judgeOtherKind(
  { before, after, latest: { object } }: ObjectDifference,
  others: OtherObjects,
): AccountVerdict {
  if (isHarmlessKind(object)) return { cause: 'harmless-kind' }
  // Pods that leave need no rule.
  if (after === undefined) return { cause: 'no-pods-or-ports' }
  const fields = changedFields(contentOf(before?.object), contentOf(object))
  const matching = (all: readonly string[], name: RegExp, depth = Number.POSITIVE_INFINITY): readonly string[] =>
    all.filter((field) =>
      field
        .replace(keysOfUser, '')
        .split('.')
        .some((part, at) => at < depth && name.test(part)),
    )
  const createsPods =
    mayHavePods(object) && matching(changedFields(undefined, contentOf(object)), describesPods, maxPodDepth).length > 0
  const namespaces = namespacesOf(object)
  if (createsPods && before === undefined)
    return hasRulesForPods(object, others) ? { cause: 'pods-have-rules' } : { cause: 'may-create-pods', namespaces }
  const details = [...matching(fields, describesPort), ...(createsPods ? matching(fields, describesLabels) : [])]
  return details.length === 0 ? { cause: 'no-pods-or-ports' } : { cause: 'unevaluated-object', details, namespaces }
}

export function isHarmlessKind({ apiVersion, kind }: Pick<RawObject, 'apiVersion' | 'kind'>): boolean {
  return harmlessGroup.test(apiVersion) || harmlessCoreKind.test(kind)
}

/** Deeper fields with these names are usually about something else, such as the resources that a rule matches. */
const maxPodDepth = 3

function contentOf(object: RawObject | undefined): unknown {
  const { metadata: _, status: __, ...content } = object?.value ?? {}
  return content
}

function namespacesOf({ value }: RawObject): readonly string[] {
  const names = [valueAtPath(value, 'metadata', 'namespace'), valueAtPath(value.spec, 'service', 'namespace')]
  return [...new Set(names.filter((name) => typeof name === 'string'))]
}
