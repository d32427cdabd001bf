/** Finds the policies that isolate every pod of a namespace, which must be applied after those that allow its traffic. */

import { printRef } from '#base/finding'
import { recordOf } from '#base/json'
import { createContext } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { emptyDirectory, indexDirectory } from '#flows/directory'
import { resolvedPod } from '#network/policy/audit/flow-endpoints'
import { buildCluster } from '#objects/manifests/build-cluster'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { directions } from '#policies/access/access'
import { podWithoutLabels } from '#policies/assessment/namespace-view'
import { isolatingPolicies } from '#policies/change/isolation'
import { enforcesGuarantee, keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import { defaultDenyLabel } from '#policies/reconcile/own-policies'

export function defaultDeniesAmong(policies: readonly RawObject[]): readonly RawObject[] {
  const { base } = preparedPoliciesOf(createContext({ cluster: buildCluster(policies).value }))
  const namespaces = new Set(policies.map((policy) => namespaceOf(policy) ?? 'default'))
  const isolating = [...namespaces].flatMap((namespace) => {
    const { endpoint } = resolvedPod(base, indexDirectory(emptyDirectory), podWithoutLabels(namespace))
    return directions.flatMap((direction) => isolatingPolicies(base, endpoint, direction))
  })
  const keys = new Set(isolating.map(({ source }) => printRef(source.object)))
  return policies.filter(
    (policy) =>
      !enforcesGuarantee(policy) &&
      (keys.has(keyOfObject(policy)) || hasDefaultDenyLabel(policy) || selectsAll(policy)),
  )
}

/** Kustomize can add its labels to the selector of Portolan's default deny. */
export function hasDefaultDenyLabel({ value }: RawObject): boolean {
  return defaultDenyLabel in recordOf(recordOf(value.metadata).labels)
}

/** This also holds for a kind that Portolan does not evaluate without the cluster's plugin. */
function selectsAll({ value: { spec } }: RawObject): boolean {
  return ['podSelector', 'endpointSelector'].some((key) => JSON.stringify(recordOf(spec)[key]) === '{}')
}
