/**
 * States what a selector of any policy kind requires of a pod. A pod's traits are its labels, those of its namespace, and its
 * service account, all in one map.
 */

import { memoize } from '#base/memoize'
import type { SelectorRequirement } from '#network/cilium/identities/endpoint-selector'
import {
  anyLabelSource,
  clusterLabelKey,
  namespaceLabelKey,
  namespaceLabelPrefix,
  serviceAccountLabelKey,
} from '#network/cilium/identities/label'
import { ciliumPeerOf, ciliumSubjectOf } from '#network/cilium/policy/compile/rule'
import type { EndpointClass } from '#network/policy/evaluate/endpoint'
import { expressionsOf } from '#network/policy/lint/covers'
import type { PeerMatch, SubjectMatch } from '#network/policy/rules/policy-rule'
import type { Labels } from '#objects/model/meta'
import type { SelectorExpression } from '#objects/model/selector'

export type Requirements = readonly SelectorExpression[]

/** `opaque` is a selector that has no form as a list of requirements, and `none` one that matches no pod. */
export type PodDemand = Requirements | 'opaque' | 'none'

/** No label key has a space. */
export const namespaceTrait = 'namespace '
export const nameTrait = `${namespaceTrait}kubernetes.io/metadata.name`
export const accountTrait = 'service account'

/**
 * Returns the traits that a pod must have to match.
 * An address block requires no trait, and matches by the pod's address.
 */
export const demandOf = memoize((match: PeerMatch | SubjectMatch): PodDemand => {
  switch (match.kind) {
    case 'pods':
      return [
        ...('name' in match.namespaces
          ? [{ key: nameTrait, operator: 'In', values: [match.namespaces.name] } as const]
          : expressionsOf(match.namespaces.selector).map((one) => ({ ...one, key: namespaceTrait + one.key }))),
        ...expressionsOf(match.pods),
      ]
    case 'own': {
      // Only Cilium's matches have a detail.
      if (match.detail === undefined) return 'opaque'
      const own = ciliumPeerOf(match)
      return own.kind === 'endpoints' || own.kind === 'labels' ? demandOfCilium(own.selector.requirements) : 'none'
    }
    case 'unknown':
      return match.isOutside ? 'none' : []
    case 'addresses':
    case 'everybody':
      return []
    case 'names':
      return match.names.some((name) => /\.cluster\.local\.?$/i.test(name)) ? [] : 'none'
    default:
      return 'none'
  }
})

/** What `fromRequires` and `toRequires` of a Cilium policy demand of every peer. */
export function sharedRequirementsOf(subject: SubjectMatch): Requirements {
  const own = ciliumSubjectOf(subject)
  const demand = demandOfCilium([...(own?.requires ?? []), ...(own?.requiresDeny ?? [])])
  return demand === 'none' ? [] : demand
}

function demandOfCilium(requirements: readonly SelectorRequirement[]): Requirements | 'none' {
  const isOfPod = ({ source }: SelectorRequirement): boolean => source === 'k8s' || source === anyLabelSource
  if (requirements.some((one) => !isOfPod(one) && (one.operator === 'In' || one.operator === 'Exists'))) return 'none'
  return requirements
    .filter((one) => isOfPod(one) && one.key !== clusterLabelKey)
    .map(({ key, operator, values }) => ({ key: traitOfCiliumKey(key), operator, values }))
}

function traitOfCiliumKey(key: string): string {
  if (key === namespaceLabelKey) return nameTrait
  if (key === serviceAccountLabelKey) return accountTrait
  return key.startsWith(namespaceLabelPrefix) ? namespaceTrait + key.slice(namespaceLabelPrefix.length) : key
}

export function traitsOfNamespace(name: string, labels: Labels): Labels {
  const own = Object.entries(labels).map(([key, value]) => [namespaceTrait + key, value])
  return { ...Object.fromEntries(own), [nameTrait]: name }
}

export const traitsOf = memoize(({ namespace = '', namespaceLabels, labels, endpoint }: EndpointClass): Labels => {
  const account = (endpoint.kind === 'pod' && endpoint.pod.serviceAccountName) || 'default'
  return { ...labels, ...traitsOfNamespace(namespace, namespaceLabels), [accountTrait]: account }
})
