/** Finds the policies that isolate every pod of a namespace, which must be applied after those that allow its traffic. */

import { printRef } from '#base/finding'
import { recordOf } from '#base/json'
import { createContext } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { classOf } from '#network/policy/evaluate/classify'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { CompiledPolicy } from '#network/policy/rules/policy-rule'
import { buildCluster } from '#objects/manifests/build-cluster'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { Cluster } from '#objects/model/cluster'
import { directions } from '#policies/access/access'
import { enforcesGuarantee, keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import { defaultDenyLabel } from '#policies/reconcile/own-policies'
import { unlabeledPod } from '#policies/trial/closed-selectors'

/** `cluster` has the parsed form of the policies. */
export function defaultDeniesAmong(
  policies: readonly RawObject[],
  cluster: Cluster = buildCluster(policies).value,
): readonly RawObject[] {
  const { base } = preparedPoliciesOf(createContext({ cluster }))
  const namespaces = new Set(policies.map((policy) => namespaceOf(policy) ?? 'default'))
  const isolating = [...namespaces].flatMap((namespace) => {
    const subject = classOf(base, { kind: 'pod', pod: unlabeledPod(namespace) })
    return directions.flatMap((direction) =>
      policiesSelecting(base, direction, subject).policies.filter(deniesByDefault),
    )
  })
  const keys = new Set(isolating.map(({ source }) => printRef(source.object)))
  return policies.filter(
    (policy) =>
      !enforcesGuarantee(policy) &&
      (keys.has(keyOfObject(policy)) || hasDefaultDenyLabel(policy) || selectsAll(policy)),
  )
}

/** A denial of the Baseline tier applies only to the pods that no other policy selects yet. */
function deniesByDefault({ isolates, tier, rules }: CompiledPolicy): boolean {
  return isolates || (tier === 'baseline' && rules.some(({ action }) => action === 'deny'))
}

/** Kustomize can add its labels to the selector of Portolan's default deny. */
function hasDefaultDenyLabel({ value }: RawObject): boolean {
  return defaultDenyLabel in recordOf(recordOf(value.metadata).labels)
}

/** This also holds for a kind that Portolan does not evaluate without the cluster's plugin. */
function selectsAll({ value: { spec } }: RawObject): boolean {
  return ['podSelector', 'endpointSelector'].some((key) => JSON.stringify(recordOf(spec)[key]) === '{}')
}
