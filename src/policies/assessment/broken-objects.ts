/** Tells the check what each object that could not be read may have been. */

import { addressBitsOf, type Prefix } from '#base/prefix'
import type { Context } from '#diagnosis/context/context'
import { gapMayHidePods, ownerGaps } from '#diagnosis/context/coverage/object-gaps'
import { gapMayHidePolicy } from '#diagnosis/context/coverage/policy-gaps'
import { type Gap, gapMayHideKinds } from '#objects/model/gap'
import type { BrokenObject } from '#policies/check/known-ends'
import { isClusterWide } from '#policies/files/policy-manifest'

export function brokenObjectsOf(context: Context): readonly BrokenObject[] {
  return context.gaps
    .filter((gap) => gap.origin !== undefined && (isBroken(gap) || (gap.isTemplate && gapMayHidePolicy(context, gap))))
    .map((gap) => ({
      file: gap.origin?.file,
      message: gap.message,
      hint: gap.hint,
      roles: rolesOf(context, gap),
      namespace: namespaceOf(gap),
      name: gap.name,
      isNetworkPolicy: gap.kind === 'NetworkPolicy',
      isOwned: gapMayHideKinds(gap, ['Pod', 'ReplicaSet', 'Job']),
      mayHaveAddressIn: (prefix) => isOneAddress(prefix) && ownerGaps([gap], prefix.ip).length > 0,
    }))
}

function isBroken({ reason }: Gap): boolean {
  return reason === 'unparsable' || reason === 'invalid'
}

function rolesOf(context: Context, gap: Gap): BrokenObject['roles'] {
  return [
    ...(gapMayHidePolicy(context, gap) ? ['policy' as const] : []),
    ...(gapMayHidePods(gap) ? ['pods' as const] : []),
    ...(gapMayHideKinds(gap, ['Service']) ? ['service' as const] : []),
    ...(gapMayHideKinds(gap, ['Namespace']) ? ['namespace' as const] : []),
    ...(gapMayHideKinds(gap, ['Node']) ? ['node' as const] : []),
  ]
}

function namespaceOf({ kind = '', namespace, name, policy }: Gap): string | undefined {
  if (kind === 'Namespace') return name
  return policy?.isClusterWide === true || isClusterWide({ kind }) ? undefined : namespace
}

/** Only one address is resolved to the Service or the pod that has it. */
function isOneAddress(prefix: Prefix): boolean {
  return prefix.length === addressBitsOf(prefix.ip.family)
}
