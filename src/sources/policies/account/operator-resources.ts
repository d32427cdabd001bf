/** Lists the custom resources of a repository whose operator may run pods. */

import { memoize } from '#base/memoize'
import { podCreatorOf } from '#objects/manifests/gaps/pod-creator'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { isNetworkPolicy } from '#policies/files/policy-manifest'
import { isDeployed } from '../deployed-objects'
import type { GroupedRepository } from '../group-pieces'
import { relatedPiecesOf } from './differing-files'
import { isOfDeployer } from './judge-deployers'

export const operatorResourcesOf = memoize((repository: GroupedRepository): readonly RawObject[] =>
  relatedPiecesOf(repository).flatMap(({ objects }) => objects.filter(mayHavePods)),
)

export function mayHavePods(object: RawObject): boolean {
  if (isDeployed(object) || isNetworkPolicy(object) || isOfDeployer(object)) return false
  const creator = podCreatorOf(object)
  return creator !== undefined && !creator.isRole
}
