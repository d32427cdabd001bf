/** Builds the temporary policies that keep today's access while the others change. */

import { sha256Hex } from '#base/hash'
import { sortedJson } from '#base/json'
import type { Context } from '#diagnosis/context/context'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { gapMayHideKinds } from '#objects/model/gap'
import type { LabelSelector } from '#objects/model/selector'
import { directions } from '#policies/access/access'
import { renderSelector } from '#policies/rules/render-rule'
import { exceptedIn } from '#policies/trial/plan-trials'
import { ruleForRanges } from '#policies/trial/render-trial'
import { bridgeLabel, rolloutLabel, subjectAnnotation, trialLabel, untilAnnotation } from '#policies/trial/trial-marks'
import { workloadsIn } from '#policies/trial/trial-workloads'
import { canOverlap, selectFreePods } from './free-pods'
import { type Owner, withMarks, withOwner } from './ownership'
import { isolatedIn, isolatedNamespaces } from './policy-effect'
import { type PolicyObject, policyObjectsOf, rulesOf } from './policy-object'

/** A copy has only the rules, so that no deployer claims it. */
export function copyPolicies(policies: readonly PolicyObject[], owner: Owner): readonly PolicyObject[] {
  return policyObjectsOf(
    policies.map((policy) =>
      bridgeManifest(policy.manifest, { role: 'copy', namespace: policy.namespace, owner }, rulesOf(policy)),
    ),
  )
}

export type AllowAlls = {
  readonly policies: readonly PolicyObject[]
  /** The namespaces in which they select only the free pods that exist now. */
  readonly inexactNamespaces: readonly string[]
}

type OpenedPods = {
  /** The pods that these isolate stay as they are. */
  readonly protecting: readonly PolicyObject[]
  /** The other pods need an allow-all if one of these can isolate them. */
  readonly isolating: readonly PolicyObject[]
}

/** `context` has every policy beside which the allow-alls must work. */
export function allowFreePods(context: Context, { protecting, isolating }: OpenedPods, owner: Owner): AllowAlls {
  const { cluster } = context
  const manifests: RawObject[] = []
  const inexact = new Set<string>()
  // A namespace that a deployer will create has no access to keep.
  const mayExist = (namespace: string): boolean =>
    cluster.namespaces.has(namespace) || context.gaps.some((gap) => gapMayHideKinds(gap, ['Namespace']))
  for (const namespace of isolatedNamespaces(cluster, isolating).filter(mayExist)) {
    const knownPods = (): readonly PolicyObject['labels'][] =>
      workloadsIn(cluster, namespace).flatMap(({ pods }) => pods.map(({ meta }) => meta.labels))
    for (const direction of directions) {
      const isolated = isolatedIn(cluster, isolating, namespace, direction)
      if (isolated.length === 0) continue
      const { selectors, isExact } = selectFreePods(isolatedIn(cluster, protecting, namespace, direction), knownPods)
      if (!isExact) inexact.add(namespace)
      for (const selector of selectors.filter((free) => isolated.some((one) => canOverlap(free, one)))) {
        const spec = allowAllSpec(context, namespace, direction, selector)
        manifests.push(bridgeManifest(networkPolicy, { role: 'open', namespace, owner }, { spec }))
      }
    }
  }
  return { policies: policyObjectsOf(manifests), inexactNamespaces: [...inexact] }
}

const networkPolicy = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy' }

/** It has one direction, because kube-router applies the rules of a policy with two to both. */
function allowAllSpec(context: Context, namespace: string, direction: Direction, selector: LabelSelector): object {
  const excepted = exceptedIn(context, namespace)?.[direction]
  return {
    podSelector: renderSelector(selector),
    policyTypes: [direction === 'ingress' ? 'Ingress' : 'Egress'],
    [direction]: [{}, ...ruleForRanges(direction === 'ingress' ? 'from' : 'to', excepted)],
  }
}

type BridgePlace = { readonly role: 'copy' | 'open'; readonly namespace: string; readonly owner: Owner }

/**
 * The name depends on the rules, so a later run never replaces a part of an earlier bridge.
 * Deployers apply and kubectl deletes in the order of names. The bridge thus comes first, and its copies go first.
 */
function bridgeManifest(
  { apiVersion, kind }: Pick<RawObject, 'apiVersion' | 'kind'>,
  { role, namespace, owner }: BridgePlace,
  rules: object,
): RawObject {
  const name = `00-bridge-${role}-${sha256Hex(sortedJson([owner.text, rules]), 12).toLowerCase()}`
  const marks = withOwner(
    {
      labels: { [bridgeLabel]: role, [trialLabel]: namespace || clusterWideTrial },
      annotations: namespace === '' ? {} : { [subjectAnnotation]: namespace },
    },
    owner,
  )
  const metadata = { name, ...(namespace !== '' && { namespace }), ...marks }
  return { apiVersion, kind, value: { apiVersion, kind, metadata, ...rules }, origin: { file: '' } }
}

/** No namespace has this name. */
const clusterWideTrial = 'cluster_wide'

/** Makes a policy of the bridge part of a trial. `until` is in RFC 3339. */
export function withDate(policy: PolicyObject, until: string): PolicyObject {
  return withMarks(policy, {
    labels: { ...policy.labels, [rolloutLabel]: 'true' },
    annotations: { ...policy.annotations, [untilAnnotation]: until },
  })
}

export function isOnTrial({ labels }: PolicyObject): boolean {
  return rolloutLabel in labels
}
