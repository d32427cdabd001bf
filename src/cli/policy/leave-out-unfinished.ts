/** Keeps a namespace whose review is unfinished out of `policy print` and `policy apply`, unless that changes nothing for its traffic. */

import { escapeControlCharacters, joinWithLimit } from '#base/text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { defaultDeniesAmong } from '#policies/apply/default-denies'
import type { PolicyObject } from '#policies/apply/policy-object'
import { isClusterWide, keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import { unfinishedNamespacesOf } from '#policies/store/namespace-fields'
import { isOfBridge, subjectAnnotation } from '#policies/trial/trial-marks'
import type { OpenedDirectory } from '#sources/apply/directory-policies'
import { namespacesOfOpened } from '#sources/apply/directory-policies'
import type { Io } from '../io'

export type PresentPolicies = { readonly applied: readonly PolicyObject[]; readonly endsTrial: boolean }

export function unfinishedIn({ entry, wanted }: OpenedDirectory): readonly string[] {
  const namespaces = wanted.length > 0 ? wanted : entry.namespaces
  return unfinishedNamespacesOf(new Map(namespaces.map((name) => [name, entry.store.filesOf(name)])))
}

/** Returns undefined if no namespace remains. */
export function leaveOutUnfinished(
  io: Io,
  opened: OpenedDirectory,
  cluster: PresentPolicies | undefined,
): OpenedDirectory | undefined {
  const unfinished = unfinishedIn(opened).filter((name) => cluster === undefined || !staysIn(opened, name, cluster))
  if (unfinished.length === 0) return opened
  const held = newClusterWideDenies(opened, cluster)
  const policies = opened.policies.filter(
    (policy) => !unfinished.includes(namespaceOf(policy) ?? '') && !held.includes(policy),
  )
  const rest = { ...opened, policies, unfinished }
  const isEmpty = namespacesOfOpened(rest).length === 0 || policies.length === 0
  const names = escapeControlCharacters(joinWithLimit(unfinished, 5))
  const heldNames = escapeControlCharacters(joinWithLimit(held.map(keyOfObject), 3))
  io.err(
    `${isEmpty ? 'portolan' : 'note'}: the policies of ${names} are left out, because no review of them has been READY\n` +
      (held.length > 0 ? `So is ${heldNames}, which would cut their connections.\n` : '') +
      'Finish it with portolan policy review, or deploy them with portolan policy apply --trial 7d.\n',
  )
  return isEmpty ? undefined : rest
}

/** Such a policy would close a namespace without the rules that are left out. */
function newClusterWideDenies(
  { policies }: OpenedDirectory,
  cluster: PresentPolicies | undefined,
): readonly RawObject[] {
  if (!policies.some(isClusterWide)) return []
  const isApplied = (policy: RawObject): boolean =>
    cluster?.applied.some(({ key }) => key === keyOfObject(policy)) === true
  return defaultDeniesAmong(policies).filter((policy) => isClusterWide(policy) && !isApplied(policy))
}

/** A trial keeps the traffic working. Once the cluster enforces the default denies, holding back the rules would only delay a repair. */
function staysIn({ policies }: OpenedDirectory, namespace: string, { applied, endsTrial }: PresentPolicies): boolean {
  const own = applied.filter((policy) => policy.namespace === namespace)
  if (own.some((policy) => isOfBridge(policy) || policy.annotations[subjectAnnotation] === namespace)) return !endsTrial
  const denies = defaultDeniesAmong(policies.filter((policy) => namespaceOf(policy) === namespace))
  return denies.every((deny) => own.some(({ key }) => key === keyOfObject(deny)))
}
