/** Decides whether the files show that a policy selects the pods of a custom resource. */

import { type JsonRecord, recordOf, recordsIn } from '#base/json'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { namespaceOf, refOfManifest } from '#policies/files/policy-manifest'
import { valueAtPath } from '../../repository/targets'

/** The policies and the resources of operators after the change. */
export type OtherObjects = Readonly<Record<'policies' | 'resources', readonly RawObject[]>>

/** Every term of the selector must follow from the resource. A rule for all pods, such as that for DNS, does not count. */
export function hasRulesForPods(object: RawObject, { policies, resources }: OtherObjects): boolean {
  return policies.some((policy) => {
    const spec = recordOf(policy.value.spec)
    const terms = termsOf(recordOf(spec.podSelector ?? spec.endpointSelector))
    return (
      (namespaceOf(policy) ?? statedNamespaceOf(object)) === statedNamespaceOf(object) &&
      [spec.ingress, spec.egress].flatMap(recordsIn).length > 0 &&
      terms.length > 0 &&
      terms.every((term) => isMet(term, statedLabelsOf(object)[term.key]) || namesResource(term, object, resources))
    )
  })
}

type Term = { readonly key: string; readonly operator: unknown; readonly values: readonly unknown[] }

function termsOf({ matchLabels, matchExpressions }: JsonRecord): readonly Term[] {
  return [
    ...Object.entries(recordOf(matchLabels)).map(([key, value]) => ({ key, operator: 'In', values: [value] })),
    ...recordsIn(matchExpressions).map(({ key, operator, values }) => ({
      key: String(key),
      operator,
      values: [values].flat(),
    })),
  ]
}

function isMet({ operator, values }: Term, label: unknown): boolean {
  return label !== undefined && (operator === 'Exists' || (operator === 'In' && values.includes(label)))
}

const podLabelPaths = ['template.metadata.labels', 'podTemplate.metadata.labels', 'podMetadata.labels', 'podLabels']

function statedLabelsOf({ value }: RawObject): JsonRecord {
  return Object.fromEntries(
    podLabelPaths.flatMap((path) => Object.entries(recordOf(valueAtPath(value.spec, ...path.split('.'))))),
  )
}

/** True for a label of the operator's domain that has the name or the kind of the resource. */
function namesResource(term: Term, object: RawObject, resources: readonly RawObject[]): boolean {
  if (domainOf(term.key) !== domainOf(object.apiVersion)) return false
  const { name } = refOfManifest(object)
  if (term.key.toLowerCase().endsWith(`/${object.kind.toLowerCase()}`)) return isMet(term, name)
  const isNameShared = resources.some(
    (other) =>
      other.kind !== object.kind &&
      domainOf(other.apiVersion) === domainOf(object.apiVersion) &&
      statedNamespaceOf(other) === statedNamespaceOf(object) &&
      refOfManifest(other).name === name,
  )
  return term.operator === 'In' && (isMet(term, object.kind) || (isMet(term, name) && !isNameShared))
}

/** Takes an `apiVersion` or a label key, which can start with Cilium's source. */
function domainOf(text: string): string | undefined {
  return /([^.:/]+\.[^./]+)\//.exec(text)?.[1]
}

/** `namespaceOf` takes a kind such as `Cluster` for a cluster-wide one. */
function statedNamespaceOf({ value }: RawObject): unknown {
  return valueAtPath(value, 'metadata', 'namespace')
}
