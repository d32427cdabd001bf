/** The policies of a namespace that depend on more than their platform is known to support. */

import { printRef } from '#base/finding'
import { joinWithLimit } from '#base/text'
import { platformOf } from '#diagnosis/context/platform/detect-platform'
import { firstPortRangeOf } from '#diagnosis/context/platform/skipped-policies'
import { enrolledPodsOf } from '#network/istio/enrollment'
import { refOf } from '#objects/model/meta'
import { namesOfPolicy } from '#objects/model/name-policy'
import { countAddresses } from '#policies/assessment/count-addresses'
import type { Assessed } from '#policies/assessment/namespace-view'
import type { PodOwner } from '#policies/record/pod-owners'

type LimitSources = Pick<
  Assessed,
  'clusterNeeds' | 'context' | 'endpointOf' | 'inventory' | 'namespace' | 'policyIndex' | 'subjects'
>

export function limitNotes(setting: LimitSources): readonly string[] {
  return [...rangeNotes(setting), ...nameNotes(setting)]
}

function rangeNotes({ context: { cluster }, namespace, policyIndex }: LimitSources): readonly string[] {
  const { title, managedCilium } = platformOf(cluster).distribution ?? {}
  const { lacksEntityRules, mayIgnoreEndPort } = policyIndex.semantics.view ?? {}
  if (!managedCilium?.isEndPortUnconfirmed || !lacksEntityRules || mayIgnoreEndPort) return []
  const names = [...cluster.networkPolicies.values()]
    .filter((policy) => policy.meta.namespace === namespace && firstPortRangeOf(policy) !== undefined)
    .map(({ meta }) => printRef(refOf(meta)))
  if (names.length === 0) return []
  return [
    `${title}'s build of Cilium is assumed to honor endPort, so test the last port of the range in ${joinWithLimit(names, 3)}`,
  ]
}

function nameNotes({
  context,
  namespace,
  clusterNeeds,
  subjects,
  inventory: { mesh },
  endpointOf,
}: LimitSources): readonly string[] {
  const hasSidecar = (owner: PodOwner): boolean =>
    mesh !== undefined && enrolledPodsOf(mesh, endpointOf(owner)).some(({ membership }) => membership === 'sidecar')
  return [...context.cluster.namePolicies].flatMap(([name, policy]) => {
    if (policy.meta.namespace !== namespace) return []
    const { platform, maxAddresses = Number.POSITIVE_INFINITY, unsupportedMesh } = policy.type
    const count = countAddresses(clusterNeeds, policy.type, namesOfPolicy(policy))
    return [
      count > maxAddresses &&
        `the names of ${name} had ${count} addresses during the record, and ${platform} allows one policy ${maxAddresses} at a time`,
      unsupportedMesh !== undefined &&
        subjects.get(name)?.some(hasSidecar) &&
        `${name} selects pods with Istio sidecars, and ${platform} does not support that kind with ${unsupportedMesh}`,
    ].filter((message) => typeof message === 'string')
  })
}
